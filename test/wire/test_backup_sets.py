"""The directory of `troupe backup`: encryption, `--keep`, earlier releases; and the metrics of backups."""

import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import time
import unittest
from typing import Any

from harness import Server, run_binary, wait_until
from harness.backup_case import ACCOUNTS, BackupCase
from harness.commands import command, texts
from harness.consumers import Reader, seqs
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.server import server_binary
from harness.status_case import metric
from harness.stored import files_of, streams_of

KEY = "dGhpcyBrZXkgb3BlbnMgb25seSBhIHRlc3QncyBkYXQ="
TIME, AGE = "troupe_jetstream_backup_time_seconds", "troupe_jetstream_backup_age_seconds"


@troupe_only
class Sets(BackupCase):
    def key(self, text: str = KEY, encoding: str = "ascii") -> tuple[str, str]:
        path = self.to.parent / "key"
        path.write_bytes(text.encode(encoding))
        return "--key-file", str(path)

    def runs(self) -> list[int]:
        return sorted(int(path.parent.stem) for path in self.to.glob("*/manifest.json"))

    def refusal(self, *args: str) -> str:
        return str(self.restore(None, "--dry-run", *args, code=1)[0])

    def test_an_encrypted_backup_shows_nothing_and_needs_its_key(self) -> None:
        server, a = self.single()
        a.create("SALARIES", subjects=["salaries.>"])
        a.consumer("auditors", "SALARIES")
        for _ in range(2):
            a.store("salaries.board", "a fortune")
            self.assertIn("1 of them new", self.backup(server, *self.key())["A SALARIES"])
        files = files_of(str(self.to))
        self.assertNotRegex(str(files), "SALARIES|salaries|auditors|fortune|S2sTwO")
        self.assertIn("give its key with --key-file", self.refusal())
        self.assertIn("another key", self.refusal(*self.key(KEY.lower())))
        self.assertIn("line 1 has other", self.refusal(*self.key(f"key: {KEY}")))
        self.assertNotIn(KEY, self.refusal("--key-file", KEY))
        for wrong in ((), self.key(KEY.lower())):
            self.backup(server, "--keep", "1", *wrong, code=1)
        self.assertEqual(files_of(str(self.to)), files)
        fresh, there = self.single()
        self.restore(fresh, *self.key(KEY + "\r\n", "utf-16"))
        self.assertEqual(streams_of(there), streams_of(a))
        (self.to / "2.run/manifest.json").write_text(json.dumps({"format": 1}))
        self.assertIn("is not encrypted", self.refusal(*self.key()))
        shutil.copy(self.to / "1.run/manifest.json", self.to / "2.run")
        self.assertIn("belongs to another run", self.refusal(*self.key()))

    def test_a_changed_file_is_found_and_the_next_run_does_without_it(self) -> None:
        server, a = self.single()
        for name in "ST":
            a.create(name)
            a.store(name, os.urandom(300_000).hex())
            a.store(name)
        for key, suffix, block in (((), "s2", 256 << 10), (self.key(), "sealed", (256 << 10) + 29)):
            self.backup(server, *key)
            part = self.to / f"1.run/1.{suffix}"
            own, other = part.read_bytes(), part.with_stem("2").read_bytes()
            for bad in (own[:block], own + b"\0", own[block:2 * block] + own[:block] + own[2 * block:], other,
                        own[:-1] + bytes([own[-1] ^ 1])):
                part.write_bytes(bad)
                self.assertIn(str(part), str(texts(self.restore(None, "--dry-run", *key, code=1), "failed")))
            self.assertIn(str(part), str(texts(command(server, "backup", str(self.to), *key), "warning")))
            self.restore(None, "--dry-run", *key)
            shutil.rmtree(self.to)

    def offline(self, *args: str, code: int = 0) -> list[Any]:
        return command(None, "backup", str(self.to), *args, code=code)

    def test_the_runs_are_listed_without_a_server(self) -> None:
        self.assertIn("no such file", self.offline("--list", code=1)[0]["error"])
        self.assertFalse(self.to.exists())
        for key in (), self.key():
            server, a = self.single()
            self.backup(server, *key)
            a.create("S", subjects=["s.>"])
            a.consumer()
            self.fill(a, 3)
            saved, summary = command(server, "backup", str(self.to), *key)
            self.assertEqual((saved["messages"], saved["new_messages"], saved["consumers"], summary["run"]), (3, 3, 1, 2))
            self.fill(a, 2)
            self.backup(server, "--stream", "S", *key)
            self.fill(a, 2, 50_000)
            self.assertIn("1 FAILED", self.backup_of_small_files(server, *key))
            server.kill()
            (self.to / "5.run").mkdir()
            runs = self.offline("--list", *key)
            self.assertEqual([[run.get(name) for name in ("run", "state", "streams", "messages", "consumers", "failed")] for run in runs],
                             [[1, "empty", 0, 0, 0, 0], [2, "complete", 1, 3, 1, 0], [3, "partial", 1, 5, 1, 0], [4, "failed", 1, 5, 1, 1],
                              [5, "unfinished", None, None, None, None]])
            sizes = [next(self.to.glob(f"{run}.run/1.s*")).stat().st_size for run in (2, 3)]
            self.assertEqual((summary["written_bytes"], runs[2]["written_bytes"], runs[2]["bytes"]), (sizes[0], sizes[1], sum(sizes)))
            self.assertIn(f"\nRun 2 of {runs[1]['time']}: complete; 1 stream, 3 messages, ", run_binary("backup", self.to, "--list", *key).stdout.decode())
            (self.to / "1.run/manifest.json").unlink()  # as --keep frees it
            (self.to / "2.run/manifest.json").write_text("{")
            self.assertEqual([run["state"] for run in self.offline("--list", *key, code=1)], ["unreadable", "partial", "failed", "unfinished"])
            (refusal,) = self.offline("--list", *(() if key else self.key()), code=1)
            self.assertIn("--key-file", refusal["error"])
            shutil.rmtree(self.to)

    def test_a_run_is_verified_without_a_server(self) -> None:
        for key in (), self.key():
            server, a = self.single()
            a.create("S", subjects=["s.>"])
            for _ in range(2):
                self.fill(a, 3, 200_000)
                self.backup(server, *key)
            server.kill()
            line, summary = self.offline("--verify", *key)
            self.assertEqual((line["messages"], summary["run"], summary["streams"], summary["failed"]), (6, 2, 1, 0))
            for run in 1, 2:
                part = next(self.to.glob(f"{run}.run/1.s*"))
                own = part.read_bytes()
                for bad in None, b"", own[:-1], own[:1000] + bytes([own[1000] ^ 1]) + own[1001:]:
                    part.unlink()
                    if bad is not None:
                        part.write_bytes(bad)
                    self.assertIn(str(part), texts(self.offline("--verify", *key, code=1), "failed")["A S"])
                    self.offline("--verify", "--run", "1", *key, code=2 - run)
                    part.write_bytes(own)
            (self.to / "2.run/manifest.json").unlink()
            self.assertIn("run 2 has no manifest", self.offline("--verify", *key)[0]["text"])
            self.offline("--verify", "--run", "2", *key, code=1)
            shutil.rmtree(self.to)

    def test_options_that_do_not_go_together(self) -> None:
        for wrong in ("--list --verify", "--verify --forget", "--run 1", "--list --run 1", "--verify --keep 1", "--list --stream S", "--list 1"):
            self.assertEqual(run_binary("backup", self.to, *wrong.split()).returncode, 2, wrong)
        self.assertEqual(run_binary("backup", "list", str(self.single()[0].pid), cwd=self.to.parent).returncode, 0)
        self.assertTrue((self.to.parent / "list/1.run/manifest.json").exists())

    def test_a_plain_backup_of_an_encrypted_store_warns(self) -> None:
        def warnings(server: Server, *args: str) -> list[str]:
            return [line["text"] for line in command(server, "backup", self.folder(), *args) if line["event"] == "warning"]

        server, (plain, a) = self.start(ACCOUNTS + "jetstream { key: secret }\n"), self.single()
        for one in Caller(self, server), a:
            one.create("S")
        self.assertIn("this backup is NOT", warnings(server)[0])
        self.assertEqual(warnings(server, *self.key()) + warnings(plain), [])

    def test_keep_bounds_a_bucket_with_a_key_that_never_changes(self) -> None:
        server, a = self.single()
        a.create("S", subjects=["s.>"], max_msgs_per_subject=1)
        states = {}
        for run in range(1, 21):
            a.store(f"s.once.{run}")
            self.fill(a, 8, 10_000)
            states[run] = streams_of(a) if run > 18 else None
            self.backup(server, "--keep", "2")
            self.assertLess(sum(map(len, files_of(str(self.to)).values())), 4 * 70_000)
        self.assertEqual((self.runs(), json.loads((self.to / "20.run/manifest.json").read_text())["format"]), ([19, 20], 1))
        self.assertLess(len(list(self.to.iterdir())), 5)
        for run in self.runs():
            fresh, there = self.single()
            self.restore(fresh, "--run", str(run))
            self.assertEqual(streams_of(there), states[run])
        self.assertIn("run 18 was freed", self.refusal("--run", "18"))

    def test_partial_and_empty_runs_push_no_complete_one_out(self) -> None:
        server, a = self.single()
        a.create("S")
        self.backup(server)
        self.backup(server, "--keep", "1", "--stream", "S")
        self.backup(self.single()[0], "--keep", "1")
        self.assertEqual(self.runs(), [1, 3])

    def test_a_run_stays_while_a_restore_reads_it(self) -> None:
        server, a = self.single()
        for number in range(40):
            a.create(f"{number}{'S' * 240}", storage="memory")
        self.backup(server)
        source, sink = os.pipe()
        fcntl.fcntl(sink, fcntl.F_SETPIPE_SZ, 4096)  # its lines hold the restore up
        with subprocess.Popen([server_binary(), "restore", self.to, "--dry-run"], stdout=sink) as reading, open(source, "rb", 0) as lines:
            os.close(sink)
            lines.read(1)
            self.restore(None, "--dry-run")
            server, a = self.single()
            a.create("S")
            self.assertIn("run 1 stays", command(server, "backup", str(self.to), "--keep", "1")[-1]["text"])
            lines.readall()
        self.assertEqual(reading.returncode, 0)
        self.backup(server, "--keep", "1")
        self.assertEqual(self.runs(), [3])

    def check_stored(self, name: str, *key: str) -> None:
        """Two runs of S, its copy and its consumer, which has acknowledged the second of two deliveries."""
        self.unpack(name)
        server, a = self.single()
        self.restore(server, *key)
        self.assertEqual((a.bodies(), len(a.bodies("COPY"))), ({1: b"1", 2: b"2", 4: b"4", 5: b"5"}, 5))
        self.assertEqual(seqs(Reader(self, server).drain()), [4, 5])
        for run, keep in ((3, ()), (4, ("--keep", "1"))):
            a.store("s.a", "new")
            self.assertEqual(self.backup(server, *key, *keep)["A S"], f"{run + 2} messages, 1 of them new; 1 consumer")
            fresh, there = self.single()
            self.restore(fresh, *key)
            self.assertEqual((there.bodies(), there.api("CONSUMER.INFO.S.C")["num_ack_pending"]), (a.bodies(), 3))

    def test_a_directory_of_the_first_release_is_restored_and_continued(self) -> None:
        self.check_stored("backup-221aea66")

    def test_a_directory_of_format_2_is_restored_and_continued(self) -> None:
        self.check_stored("backup-2", *self.key())

    def test_stored_positions_of_sources_and_skipped_sequences_hold(self) -> None:
        """O was saved with two jobs and has `skip_to` 3. The queue S had copied three, and finished the last two."""
        self.unpack("backup-sources-1")
        server, a = self.single()
        self.restore(server)
        self.assertEqual(a.publish("O", "new")["seq"], 4)
        wait_until(lambda: b"new" in a.bodies().values(), "the next copy")
        self.assertEqual(a.bodies(), {1: b"1", 4: b"new"})

    def test_the_stored_time_of_a_backup_is_read(self) -> None:
        store = self.folder()
        self.start(ACCOUNTS, store).kill()
        shutil.copy(pathlib.Path(__file__).parent / "golden/stores/last_backup-1", f"{store}/troupe/last_backup")
        server = self.launch(self.config + ACCOUNTS, store, monitor=True)
        self.addCleanup(server.kill)
        self.assertEqual(metric(server, TIME), 1798700000)

    def test_only_a_whole_and_good_run_counts_in_the_metrics(self) -> None:
        self.form(ACCOUNTS + "jetstream: enabled\n")
        lone = self.stream("LONE", replicas=1)
        via, other = self.others(lone)

        def has_sample(server: Server, family: str) -> bool:
            return f"\n{family}{{" in server.http("/metrics")[2].decode()

        self.backup(via.server, "--account", "A")
        self.assertFalse(has_sample(via.server, TIME))
        Caller(self, via.server).store("lone.a", os.urandom(50_000).hex())
        self.assertIn("1 FAILED", self.backup_of_small_files(via.server))
        self.assertEqual((metric(via.server, TIME), has_sample(via.server, AGE)), (0, False))
        began = int(time.time())
        self.backup(via.server)
        self.backup(via.server, *self.key(), code=1)
        via.kill()
        via.start()
        self.assertTrue(began <= metric(via.server, TIME, cluster_name=via.server.json("/varz")["cluster"]["name"]) <= time.time())
        self.assertLessEqual(metric(via.server, AGE), time.time() - began)
        self.assertFalse(has_sample(other.server, TIME))


if __name__ == "__main__":
    unittest.main()
