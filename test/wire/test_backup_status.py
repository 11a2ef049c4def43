"""What /statusz, `troupe status` and the dashboard show of `troupe backup`."""

import contextlib
import os
import pathlib
import shutil
import time
import unittest
from typing import Any

from harness import Server, browser, run_binary, wait_until
from harness.backup_case import ACCOUNTS, B, BackupCase
from harness.commands import command
from harness.reload_case import troupe_only
from harness.replica_case import Caller
from harness.status_case import metric, problems

TIME = "troupe_jetstream_backup_time_seconds"


def status(server: Server) -> str:
    done = run_binary("status", str(server.monitor_port))
    assert done.returncode == 0, done
    return str(done.stdout.decode())


@troupe_only
class Status(BackupCase):
    def setUp(self) -> None:
        super().setUp()
        self.store = self.folder()

    def serve(self) -> Server:
        server = self.launch(self.config + ACCOUNTS, self.store, monitor=True)
        self.addCleanup(server.kill)
        return server

    def with_streams(self) -> Server:
        server = self.serve()
        Caller(self, server).create("S", subjects=["s.>"])
        Caller(self, server, **B).create("T")
        return server

    def fails(self, server: Server, *reasons: str) -> list[dict[str, Any]]:
        """Waits until there is one problem for each reason."""
        def has_them() -> bool:
            found = [p["reason"] for p in problems(server, "backup_failed")]
            return len(found) == len(reasons) and all(any(reason in one for one in found) for reason in reasons)

        wait_until(has_them, f"failures with {reasons}")
        return problems(server, "backup_failed")

    def directories(self, server: Server) -> list[str]:
        return [one["state"] for one in server.json("/statusz").get("backup", {}).get("directories", [])]

    def test_each_kind_of_failure_is_a_problem_until_a_run_succeeds(self) -> None:
        server, key = self.with_streams(), self.to.parent / "key"
        self.assertNotIn("Backup", status(server))
        self.to.write_text("no directory")
        self.backup(server, code=1)
        (first,) = self.fails(server, "file exists")
        self.assertEqual((first["title"], metric(server, "troupe_problems", kind="backup_failed")), (f'A backup has failed: "{self.to}"', 1))
        self.assertRegex(status(server), r"(?s): warning .*A backup has failed.*Backup     no good run")
        server.wait_log(f'The backup to "{self.to}" has failed')
        self.to.unlink()
        began = int(time.time())
        self.assertEqual(run_binary("backup", "./backups/", str(server.pid), cwd=self.to.parent).returncode, 0)
        self.fails(server)
        good = server.json("/statusz")["backup"]
        self.assertTrue(began <= good["last_good_unix"] <= time.time())
        self.backup(server, "--key-file", str(key), code=1)
        self.fails(server, "cannot use the file of --key-file")
        key.write_text("a" * 32)
        self.backup(server, "--key-file", str(key), code=1)
        self.fails(server, "is not encrypted")
        Caller(self, server).store("s.a", os.urandom(50_000).hex())
        self.backup_of_small_files(server)
        self.fails(server, "could not save A > S: ")
        self.assertIn(f"Backup     last good run {good['last_good']} (", status(server))
        self.backup(server)
        self.fails(server)
        self.assertRegex(status(server), f'(?s): ok .*"{self.to}": ok; last good run')

    def test_a_killed_command_has_failed_and_a_slow_one_has_not(self) -> None:
        server = self.with_streams()
        with self.stalled_backup(server, 1):
            wait_until(lambda: self.directories(server) == ["running"], "the run in /statusz")
            self.fails(server)
        self.fails(server, "interrupted")
        shutil.rmtree(self.to)
        with self.stalled_backup(server, 1):
            self.fails(server, "interrupted")
            self.backup(server, code=1)
            self.fails(server, "another backup is writing")
        self.backup(server)
        self.fails(server)
        self.assertEqual(self.directories(server), ["ok"])

    def test_a_run_that_the_server_refuses_has_failed(self) -> None:
        server, parent = self.with_streams(), self.to.parent
        with contextlib.ExitStack() as runs:
            for name in "abcdefgh":
                self.to = parent / name
                runs.enter_context(self.stalled_backup(server, 1))
            self.to = parent / "ninth"
            self.backup(server, code=1)
            self.fails(server, "eight such commands are under way")

    def test_a_restart_keeps_a_failure_and_fails_a_run_under_way(self) -> None:
        server = self.with_streams()
        command(server, "backup", self.folder(), "--stream", "MISSING", code=1)
        (before,) = self.fails(server, "no such stream")
        with self.stalled_backup(server, 1):
            server.kill()
        server = self.serve()
        self.assertIn((before["title"], before["since"]), [(p["title"], p["since"]) for p in self.fails(server, "no such stream", "interrupted")])
        self.backup(server)
        server.kill()
        self.fails(self.serve(), "no such stream")

    def test_a_good_run_ends_only_the_failures_that_it_covers(self) -> None:
        server, other = self.with_streams(), self.folder()
        missing = "--key-file", str(self.to.parent / "key")
        self.backup(server, "--account", "A", *missing, code=1)
        command(server, "backup", other, "--stream", "MISSING", code=1)
        self.backup(server, "--account", "../B")
        self.backup(server, "--account", "A", "--stream", "S")
        command(server, "backup", self.folder())
        self.assertIn(f'A backup has failed: "{self.to}", account "A"', [p["title"] for p in self.fails(server, "--key-file", "no such stream")])
        self.backup(server)
        self.fails(server, "no such stream")
        command(server, "backup", other, "--forget")
        self.fails(server)
        self.assertIn("no such backup", command(server, "backup", other, "--forget", code=1)[0]["error"])
        server.kill()
        self.fails(self.serve())

    def test_the_next_good_run_of_a_schedule_with_dated_directories_ends_its_failure(self) -> None:
        server = self.with_streams()
        command(server, "backup", str(self.to / "2027-01-04"))
        command(server, "backup", str(self.to / "2027-01-05"), "--key-file", str(self.to / "key"), code=1)
        self.fails(server, "--key-file")
        command(server, "backup", str(self.to / "2027-01-06"))
        self.fails(server)
        self.assertEqual(self.directories(server), ["ok"])

    def test_a_run_without_streams_exits_with_0_and_is_no_good_one(self) -> None:
        server = self.serve()
        self.assertIn("found no stream", command(server, "backup", str(self.to))[-1]["text"])
        self.fails(server, "found no stream")
        self.assertEqual(metric(server, TIME), 0)

    def test_a_store_that_cannot_be_written_hides_no_failure(self) -> None:
        server = self.with_streams()
        pathlib.Path(self.store, "troupe/backup_history.new").mkdir()
        self.backup(server, "--stream", "MISSING", code=1)
        self.fails(server, "no such stream")
        self.assertIn("only until it restarts", command(server, "backup", str(self.to))[-1]["text"])
        self.fails(server)

    def test_a_stored_history_is_read_and_a_damaged_one_is_logged(self) -> None:
        self.serve().kill()
        path = pathlib.Path(self.store, "troupe/backup_history")
        shutil.copy(pathlib.Path(__file__).parent / "golden/stores/backup_history-1", path)
        server = self.serve()
        self.fails(server, "no such stream", "interrupted")
        self.assertEqual([(one.get("account"), one.get("stream"), one["state"], "last_good" in one) for one in server.json("/statusz")["backup"]["directories"]],
                         [(None, None, "ok", True), ("A", "MISSING", "failed", False), (None, None, "failed", True)])
        server.kill()
        path.write_text(path.read_text()[:-9])
        server = self.serve()
        self.fails(server)
        server.wait_log("The results of earlier backups")

    def good_and_failed_in_a_cluster(self) -> list[Server]:
        servers = [node.server for node in self.form(ACCOUNTS + "jetstream: enabled\n")]
        self.stream()
        self.backup(servers[0])
        self.backup(servers[1], "--stream", "MISSING", code=1)
        return servers

    def test_each_server_of_a_cluster_shows_them(self) -> None:
        for server in self.good_and_failed_in_a_cluster():
            wait_until(lambda s=server: " ago) on n0\n           a run on n1 has FAILED\n" in status(s), "both runs")
            self.assertRegex(status(server), r"^n1: warning \(|^n[02]: warning, a backup has failed on n1 \(")

    def test_the_dashboard_shows_them(self) -> None:
        browser.require()
        _, failed, other = self.good_and_failed_in_a_cluster()
        with browser.Browser() as page:
            page.open(f"http://127.0.0.1:{other.monitor_port}/ui")
            page.shows("#problems", "A backup has failed", "n1", "no such stream", "--forget")
            page.shows("#backups", "ago) on n0", "Failed on")
            page.shows("#health", "1 problem")
            page.open(f"http://127.0.0.1:{failed.monitor_port}/ui")
            page.shows("#problems", "A backup has failed", "no such stream", "--forget")
            page.shows("#backups", "ago) on n0", f"{self.to}, stream MISSING: failed; last good run none")
            page.save("backups")
            self.assertEqual(page.events, [])


if __name__ == "__main__":
    unittest.main()
