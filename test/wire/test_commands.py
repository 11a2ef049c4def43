"""What all commands share: their place on the command line, help, exit codes and ways to name a server."""

import json
import pathlib
import shutil
import socket
import subprocess
import unittest

from harness import Server, run_binary, server_binary
from harness.commands import command
from harness.jetstream import Asker, StreamCase
from harness.server import is_troupe


@unittest.skipUnless(is_troupe(server_binary()), "the commands of Troupe")
class Commands(StreamCase):
    def setUp(self) -> None:
        self.here = pathlib.Path(self.folder())

    def troupe(self, *args: object) -> tuple[int, str]:
        done = run_binary(*map(str, args), cwd=self.here)
        return done.returncode, (done.stdout + done.stderr).decode()

    def expect(self, code: int, text: str, *args: object) -> None:
        got = self.troupe(*args)
        self.assertEqual((got[0], text in got[1]), (code, True), (args, got))

    def isolated(self, script: str, *flags: str) -> str:
        """Runs `script` beside a server that has a network to itself, and returns the output of both."""
        alone = ["unshare", "--map-root-user", "--net", "--pid", "--fork", "--mount-proc"]
        if not shutil.which("unshare") or subprocess.run([*alone, "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("needs namespaces")
        start = 'exec 2>&1 3< <("$0" "$@" 2>&1); sed "/Server is ready/q" <&3; '
        return subprocess.run([*alone, "bash", "-c", start + script, server_binary(), *flags], cwd=self.here,
                              capture_output=True, text=True, timeout=60, check=False).stdout

    def test_flags_may_stand_before_the_command(self) -> None:
        server = self.start()
        a = Asker(self, server)
        a.create("backup")
        for _ in range(37):
            a.publish("backup", "x")
        for verb in "backup", "restore":
            code, text = self.troupe("--json", "--stream", "backup", verb, "saved", server.pid)
            self.assertEqual((code, json.loads(text.splitlines()[0])["messages"]), (0, 37), text)

    def test_a_command_that_did_not_run_fails(self) -> None:
        for words in "backup to", "restore from", "migrate", "redrive DEAD", "store check from", "cluster upgrade":
            for flags, code in ("--nope", 2), ("--nope 1", 2), ("-p x", 2), ("-v", 1), ("-D", 1):
                self.assertEqual(self.troupe(*flags.split(), *words.split())[0], code, (flags, words))
        self.expect(1, "Begin with `troupe backup`", "-c", "a.conf", "backup", "to")
        self.expect(1, 'unrecognized command: "save"', "--json", "save", "to")
        self.assertNotIn("hunter2", self.troupe("--pass=hunter2", "--json", "backup", "to")[1])
        self.assertEqual(list(self.here.iterdir()), [])

    def test_an_unknown_flag_without_a_command_exits_with_0(self) -> None:
        for args in "--json", "--nope -sd store", "--nope word", "--json --nope word", "--json help backup":
            self.expect(0, "flag provided but not defined", *args.split())

    def test_help_of_a_command(self) -> None:
        for name in "backup", "store", "cluster":
            self.expect(0, f"Usage: troupe {name} ", "help", name)
            self.assertEqual([self.troupe("help", name), self.troupe("-h", name)], [self.troupe(name, "--help")] * 2)

    def test_store_prints_json(self) -> None:
        store = self.folder()
        with self.start(store=store) as server:
            a = Asker(self, server)
            a.create("S")
            for _ in range(3):
                a.publish("S", "x")
        checked, summary = command(None, "store", "check", store)
        self.assertEqual([checked[name] for name in ("event", "stream", "messages", "last_seq", "consumers")], ["checked", "S", 3, 3, 0])
        self.assertEqual((summary["event"], summary["failed"]), ("summary", 0))
        failed, summary = command(None, "store", "check", str(self.here), code=1)
        self.assertEqual((failed["event"], "name the store_dir" in failed["text"], summary["failed"]), ("failed", True, 1))
        self.expect(2, "Did you mean `check`?", "store", "chek", store)

    def test_backup_list_says_that_it_names_a_directory(self) -> None:
        server = self.start()
        Asker(self, server).create("S")
        self.expect(0, "Did you mean `troupe backup DIR --list`?", "backup", "list", server.pid)
        self.expect(0, "Run 2", "backup", "list", server.pid, "--timeout", "1m")

    def test_an_address_names_a_server_for_every_command(self) -> None:
        for server in [self.enterContext(Server(config="", monitor=True)) for _ in range(2)]:
            for address in f"127.0.0.1:{server.monitor_port}", f"http://localhost:{server.monitor_port}/":
                self.expect(0, f"process {server.pid} ", "reload", address)
                self.expect(0, ": ok", "cluster", "status", address)
        self.expect(1, "nothing on this machine listens at 127.0.0.9:", "reload", f"127.0.0.9:{server.port}")
        other = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        code, text = self.troupe("reload", f"http://ops:hunter2@127.0.0.1:{other.getsockname()[1]}")
        self.assertEqual((code, "cannot find the server at" in text, "hunter2" in text), (1, True, False), text)
        self.expect(1, "cannot read the pid file: open gone.pid: no such file", "reload", "gone.pid")

    def test_a_port_is_not_taken_for_a_pid(self) -> None:
        said = self.isolated('"$0" reload 4222; "$0" reload 4223')
        self.assertEqual((said.count("For the port write"), "write 127.0.0.1:4222" in said, "Reloaded" in said), (1, True, False), said)

    def test_a_server_on_all_addresses_is_not_that_of_another_machine(self) -> None:
        (self.here / "a.conf").write_text("port: 4222")
        said = self.isolated('"$0" reload 127.0.0.1:4222; "$0" reload 192.0.2.1:4222', "-c", "a.conf")
        self.assertEqual(said.count("Reloaded the configuration"), 1, said)
        self.assertIn("nothing on this machine listens at 192.0.2.1:4222", said)

    def test_an_open_port_without_logins_is_logged(self) -> None:
        (self.here / "system.conf").write_text("accounts { $SYS { users: [{user: ops, password: p}] } }")
        for flags, is_open in ("", True), ("-c system.conf", True), ("-a 127.0.0.1", False), ("--auth token", False):
            said = self.isolated("", *flags.split())
            self.assertEqual(("Server is ready" in said, "[WRN] Clients need no login" in said), (True, is_open), said)


if __name__ == "__main__":
    unittest.main()
