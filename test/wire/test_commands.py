"""What all commands share: their place on the command line, help, exit codes and ways to name a server."""

import json
import pathlib
import unittest

from harness import run_binary, server_binary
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

    def test_backup_list_makes_no_directory(self) -> None:
        server = self.start()
        Asker(self, server).create("S")
        self.expect(2, "the flag --list", "backup", "list", server.pid)
        self.assertEqual(list(self.here.iterdir()), [])
        self.expect(0, "Run 1", "backup", "./list", server.pid)
        self.expect(0, "Run 2", "backup", "list", server.pid, "--timeout", "1m")


if __name__ == "__main__":
    unittest.main()
