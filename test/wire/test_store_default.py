"""Where a server without store_dir keeps its streams."""

import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile

from harness import Server, server_binary
from harness.jetstream import Asker
from harness.status_case import StatusCase, problems

MOUNTS = ["unshare", "-m" if os.geteuid() == 0 else "-rm"]
WARNING = "Temporary storage directory used"


def file_system_of(folder: object) -> str:
    return subprocess.check_output(["stat", "-fc", "%T", str(folder)], text=True).strip()


class DefaultStore(StatusCase):
    def setUp(self) -> None:
        super().setUp()
        outside_the_layer = "/dev/shm" if file_system_of(tempfile.gettempdir()) == "overlayfs" else None  # in a container
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-js-", dir=outside_the_layer)))
        self.state, self.temporary = self.top / "state", self.top / "tmp"
        self.old = self.temporary / "nats" / "jetstream"
        self.state.mkdir()
        self.temporary.mkdir()

    def boot(self, state: str | None = None, *args: str, binary: str | None = None) -> Server:
        env = {"TMPDIR": str(self.temporary), "STATE_DIRECTORY": str(self.state) if state is None else state}
        server = Server("-js", *args, monitor=True, env=env, binary=binary)
        self.addCleanup(server.kill)
        return server

    def after_mount(self, *words: object) -> str:
        """A program that runs the server where `mount` has run with these words."""
        command = shlex.join(["mount", *map(str, words)])
        if subprocess.run([*MOUNTS, "sh", "-c", command], capture_output=True, check=False).returncode:
            self.skipTest("no mounts in a namespace")
        script = self.top / "troupe"
        script.write_text(f"#!/bin/sh\nexec {shlex.join([*MOUNTS, 'sh', '-c', command + ' && exec $0 $@', server_binary()])} \"$@\"\n")
        script.chmod(0o755)
        return str(script)

    def store_one(self, server: Server) -> None:
        client = Asker(self, server)
        client.create("S")
        self.assertEqual(client.publish("S", "kept")["seq"], 1)

    def assert_store(self, server: Server, folder: pathlib.Path, messages: int | None = None) -> None:
        self.assertEqual(server.json("/jsz")["config"]["store_dir"], str(folder / "troupe"))
        if messages is not None:
            self.assertEqual(Asker(self, server).api("STREAM.INFO.S")["state"]["messages"], messages)

    def test_a_new_store_outlives_the_temporary_folder(self) -> None:
        server = self.boot(f"{self.state}:{self.top}")
        self.store_one(server)
        self.assertNotIn(WARNING, server.log())
        self.assertEqual(problems(server, "temporary_store"), [])
        server.stop()
        self.assertEqual(list(self.temporary.iterdir()), [])
        for args in ((), ("-sd", str(self.state))):
            server = self.boot(None, *args)
            self.assert_store(server, self.state, messages=1)
            server.stop()

    def test_a_store_in_the_old_place_stays_and_is_a_problem(self) -> None:
        server = self.boot("")
        self.assertIn(WARNING, server.log())
        client = Asker(self, server)
        client.create("M", storage="memory")
        client.publish("M", "no store_dir would keep this")
        self.assertEqual(problems(server, "temporary_store"), [])
        client.create("EMPTY")
        self.problem(server, "temporary_store")
        self.store_one(server)
        server.stop()
        server = self.boot()
        self.assert_store(server, self.old, messages=1)
        self.assertIn(f"they are in {self.old}/troupe;", self.problem(server, "temporary_store")["reason"])

    def test_streams_of_nats_server_keep_the_old_place(self) -> None:
        (self.old / "$G" / "streams").mkdir(parents=True)
        self.assert_store(self.boot(), self.old)

    def test_a_stray_file_hides_no_store(self) -> None:
        server = self.boot()
        self.store_one(server)
        server.stop()
        self.old.mkdir(parents=True)
        (self.old / "stray").touch()
        self.assert_store(self.boot(), self.state, messages=1)

    def test_two_stores_need_a_choice_unless_the_old_one_is_on_a_volume(self) -> None:
        self.boot().stop()
        self.boot("").stop()
        with self.assertRaisesRegex(AssertionError, "have a store: set store_dir to one of them"):
            self.boot()
        server = self.boot(binary=self.after_mount("--bind", self.old, self.old))
        self.assert_store(server, self.old)
        self.assertIn(f'both "{self.state}" and "{self.old}" have a store', server.log())

    def test_the_layer_of_a_container_is_temporary(self) -> None:
        for name in ("lower", "upper", "work", "root"):
            (self.top / name).mkdir()
        for name in ("state", "tmp"):
            (self.top / "lower" / name).mkdir()
        layers = f"lowerdir={self.top}/lower,upperdir={self.top}/upper,workdir={self.top}/work"
        binary = self.after_mount("-t", "overlay", "-o", layers, "overlay", self.top / "root")
        self.state = self.top / "root" / "state"
        if file_system_of(self.top) != "tmpfs":
            server = self.boot(binary=binary)  # the temporary folder may be a volume
            self.assert_store(server, self.old)
            self.assertIn(WARNING, server.log())
            server.stop()
        self.temporary = self.top / "root" / "tmp"
        server = self.boot(binary=binary)
        self.store_one(server)
        self.assert_store(server, self.state)
        self.assertIn(WARNING, server.log())
        self.problem(server, "temporary_store")
        server.stop()
        server = self.boot(None, "-sd", str(self.top / "root" / "given" / "store"), binary=binary)
        self.store_one(server)
        self.assertIn("is on no volume", server.log())
        self.assertIn("given/store", self.problem(server, "temporary_store")["reason"])

    def test_a_state_directory_that_cannot_be_used(self) -> None:
        for state in (str(self.top / "missing"), "relative"):
            with self.subTest(state):
                server = self.boot(state)
                self.assert_store(server, self.old)
                server.stop()
                shutil.rmtree(self.old)
        self.assert_store(self.boot(binary=self.after_mount("--bind", "-o", "ro", self.state, self.state)), self.old)

    def test_a_store_that_has_become_read_only_fails_the_start(self) -> None:
        self.boot().stop()
        binary = self.after_mount("--bind", "-o", "ro", self.state, self.state)
        with self.assertRaisesRegex(AssertionError, "[Rr]ead-only"):
            self.boot(binary=binary)

    def test_a_volume_in_the_old_place_is_used_and_no_problem(self) -> None:
        for number, place in enumerate((self.old, self.old.parent)):
            with self.subTest(place):
                volume = self.top / f"volume{number}"
                volume.mkdir()
                self.old.mkdir(parents=True, exist_ok=True)
                server = self.boot(binary=self.after_mount("--bind", volume, place))
                self.store_one(server)
                self.assert_store(server, self.old)
                self.assertNotIn(WARNING, server.log())
                self.assertEqual(problems(server, "temporary_store"), [])
                server.stop()
