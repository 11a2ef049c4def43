"""The disk faults do what they say, and only to stores that the tool has created."""

import os
import subprocess
import sys
import unittest
from pathlib import Path

from scenario_case import need_seccomp
from tools import SECONDS, TREE, ToolCase, server_binary, wait_until

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.disk.drive import Drive  # noqa: E402
from faults.disk.store import Store  # noqa: E402
from faults.scenario import read  # noqa: E402
from faults.text import Problem  # noqa: E402

PRELUDE = "from os import *\ndef new(name, flags=0): return open(name, O_CREAT | O_WRONLY | flags)\n"


class StoreCase(ToolCase):
    def setUp(self) -> None:
        super().setUp()
        self.store = Store(self.path("store"))

    def content(self, *names: str) -> list[bytes]:
        return [Path(self.store.path, name).read_bytes() for name in names]


class Drives(StoreCase):
    def setUp(self) -> None:
        super().setUp()
        need_seccomp()
        self.drive = Drive(self.store)
        self.addCleanup(self.drive.close)

    def tearDown(self) -> None:
        self.assertEqual(self.drive.failure, "")

    def start(self, code: str) -> subprocess.Popen[str]:
        return self.enterContext(subprocess.Popen([sys.executable, "-Sc", PRELUDE + code], cwd=self.store.path, text=True,
                                                  preexec_fn=self.drive.attach, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))

    def output(self, code: str) -> str:
        return self.start(code).communicate(timeout=SECONDS)[0]

    def test_a_power_cut_keeps_exactly_what_was_synced(self) -> None:
        self.assertEqual(self.output("""
f = new("appended", O_APPEND); write(f, b"kept"); fsync(f); writev(f, [b"lo", b"st"])
f = new("overwritten"); write(f, b"a" * 9000); fdatasync(f); pwritev(f, [b"b" * 100, b"c" * 5000], 4000); pwrite(f, b"d", 4001)
write(new("new"), b"lost"); rename("new", "renamed")
write(new("through", O_SYNC), b"kept")
write(new("later"), b"kept")
write(new("../store-not"), b"kept")
"""), "")
        self.output('fsync(new("later"))')
        self.assertEqual(self.content("appended"), [b"keptlost"])
        self.assertEqual(self.drive.cut_power(), 4 + 5101 + 4)
        self.assertEqual(self.content("appended", "overwritten", "renamed", "through", "later", "../store-not"),
                         [b"kept", b"a" * 9000, b"", b"kept", b"kept", b"kept"])

    def test_a_slow_sync_counts_only_at_its_end(self) -> None:
        self.drive.delay = 0.2
        self.assertGreater(float(self.output('import time; t = time.monotonic(); fsync(new("f")); print(time.monotonic() - t)')), 0.2)
        self.drive.delay = SECONDS
        writer = self.start('f = new("f"); write(f, b"lost"); fsync(f)')
        wait_until(lambda: self.drive.delayed == 2, "the sync")
        writer.kill()
        writer.wait()
        self.assertEqual((self.drive.cut_power(), self.content("f")), (4, [b""]))

    def test_a_hanging_disk_blocks_writes_and_syncs_until_it_ends(self) -> None:
        self.drive.set_hanging(True)
        try:
            writers = [self.start('write(new("../outside"), b"x"); f = new("f"); write(f, b"kept"); fsync(f)'), self.start('fsync(new("g"))')]
            wait_until(lambda: self.drive.blocked == 2, "a write and a sync")
            self.assertEqual((self.content("../outside", "f"), [writer.poll() for writer in writers]), ([b"x", b""], [None, None]))
        finally:
            self.drive.set_hanging(False)
        self.assertEqual([writer.wait(SECONDS) for writer in writers], [0, 0])
        self.assertEqual((self.drive.cut_power(), self.content("f")), (0, [b"kept"]))

    def test_a_disk_with_errors_neither_writes_nor_syncs(self) -> None:
        self.output('write(new("f"), b"lost")')
        self.drive.fails = True
        for code in ('write(new("g"), b"x")', 'fdatasync(new("f"))'):
            self.assertIn("Input/output error", self.output(code))
        self.assertEqual(self.output('write(new("../outside"), b"x")'), "")
        self.drive.fails = False
        self.assertEqual(self.output('f = new("h"); write(f, b"kept"); fsync(f)'), "")
        self.assertEqual((self.drive.errors, self.drive.cut_power(), self.content("f", "g", "h")), (2, 4, [b"", b"", b"kept"]))

    def test_a_full_disk_has_room_for_what_is_deleted(self) -> None:
        self.write("store/spare", "x" * 8192)
        self.drive.set_full(True)
        for code in ('write(new("f"), b"x")', 'posix_fallocate(new("f"), 0, 1)'):
            self.assertIn("No space left on device", self.output(code))
        self.assertEqual(self.output('write(new("spare"), b"y"); write(new("../outside"), b"y"); print(statvfs(getcwd()).f_bavail)'), "0\n")
        self.assertEqual(self.output('remove("spare"); write(new("f"), b"x" * 8192)'), "")
        self.drive.set_full(False)
        self.assertEqual((self.output('write(new("g"), b"x")'), self.drive.refused), ("", 2))


class Damage(StoreCase):
    def test_it_hits_written_bytes(self) -> None:
        self.write("store/f", "x" * 100 + "\0" * 100_000)
        self.store.damage("all", cut=False)
        self.assertEqual(sum((byte ^ ord("x")).bit_count() for byte in self.content("f")[0][:100]), 1)
        self.store.damage("all", cut=True)
        self.assertLess(len(self.content("f")[0]), 100)

    def test_links_lead_nowhere(self) -> None:
        os.symlink(self.write("mine", "precious"), self.path("store/file"))
        os.symlink(self.folder, self.path("store/folder"))
        with self.assertRaisesRegex(Problem, "has no files"):
            self.store.damage("all", cut=True)
        self.store.wipe()
        self.assertEqual((os.listdir(self.store.path), self.content("../mine")), ([], [b"precious"]))

    def test_a_store_from_before_is_refused(self) -> None:
        self.cluster("-n", "1", "--jetstream", "--port", "0", "--server", server_binary())
        self.cluster("stop")
        files = {path: path.read_bytes() for path in Path(self.cluster_folder).rglob("*") if path.is_file()}
        scenario = self.write("s.toml", 'nodes = 1\nfault = [{at = 0, wipe = "n1"}]')
        done = self.run_tool("faults", scenario, "--jetstream", "--server", server_binary(), "--dir", self.cluster_folder, code=2)
        self.assertIn("runs only on those that it creates", done.stderr)
        self.assertEqual([path for path, content in files.items() if not path.exists() or path.read_bytes() != content], [])

    def test_mistakes_in_a_scenario(self) -> None:
        own = {"node": {"a": {"url": "127.0.0.1"}}}
        for message, fault, rest in (("is for local nodes", {"wipe": "a"}, own), ("is for local nodes", {"remove_server": "a"}, own),
                                     ("files is one of", {"flip": "n1", "files": "../*"}, {}), ("scale is from 1 to 5", {"scale": 0}, {}),
                                     ("needs a workload with", {"full": "all"}, {"workload": {"core": 1}})):
            with self.assertRaisesRegex(Problem, message):
                read({"workload": {"kv": 1}, "fault": [{"at": 0, **fault}], **rest})


if __name__ == "__main__":
    unittest.main()
