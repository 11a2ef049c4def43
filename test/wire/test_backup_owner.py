"""`troupe backup` as root, in the directory of another user."""

import os
import pathlib
import shutil
import subprocess
import unittest

from harness import server_binary, wait_until
from harness.backup_case import BackupCase
from harness.commands import command, start_as
from harness.reload_case import troupe_only

USER = 65534


@troupe_only
@unittest.skipIf(os.geteuid() != 0 or os.environ.get("WIRE_SANITIZED"), "needs root, and a binary that any user can run")
class AsRoot(BackupCase):
    def setUp(self) -> None:
        super().setUp()
        self.home = self.to.parent
        os.chown(self.home, USER, USER)
        self.server, a = self.single()
        a.create("S")
        a.store("S")

    def as_user(self, *args: object) -> "subprocess.Popen[str]":
        return start_as(USER, *args, cwd=self.home)

    def scheduled(self, *args: object) -> tuple[int, str]:
        with self.as_user("backup", self.to, *args) as run:
            output = run.communicate(timeout=60)[0]
        return run.returncode, output

    def service(self) -> int:
        """Starts a server of the user, who then makes the first run. Returns its pid."""
        server = self.enterContext(self.as_user("-js", "-sd", "store", "-a", "127.0.0.1", "-p", "-1"))
        self.addCleanup(server.kill)
        wait_until(lambda: self.scheduled(server.pid)[0] == 0, "the user's first run")
        return server.pid

    def owners(self) -> set[int]:
        return {path.lstat().st_uid for path in self.to.rglob("*")}

    def test_the_files_belong_to_the_owner_also_after_a_kill(self) -> None:
        self.backup(self.server)
        with self.stalled_backup(self.server, 2):
            pass
        self.assertEqual((self.to.stat().st_uid, self.owners(), self.scheduled("--verify")[0]), (USER, {USER}, 0))

    def test_a_directory_that_its_owner_cannot_reach(self) -> None:
        self.to = pathlib.Path(self.folder(), "volume")
        self.to.mkdir()
        os.chown(self.to, USER, 0)
        self.backup(self.server)
        self.assertEqual({(path.stat().st_uid, path.stat().st_gid) for path in self.to.rglob("*")}, {(USER, USER)})

    def test_a_shared_directory_of_root_stays_with_the_server_s_user_and_goes_to_no_other(self) -> None:
        self.to.mkdir()
        os.chown(self.to, 0, USER)
        self.to.chmod(0o770)
        command(None, "backup", str(self.to), str(self.service()))
        self.assertEqual((self.owners(), (self.to / "2.run").exists()), ({USER}, True))
        self.assertIn("belongs neither to root nor", command(self.server, "backup", str(self.to), code=1)[0]["error"])

    def test_the_first_run_in_a_shared_directory_goes_to_the_server_s_user_if_that_may_write(self) -> None:
        service = self.service()
        for group, inner, owner in (USER, "", USER), (USER, "new", USER), (USER - 1, "", 0):
            with self.subTest(group=group, inner=inner):
                shared = self.home / f"shared-{group}{inner}"
                shared.mkdir()
                os.chown(shared, 0, group)
                shared.chmod(0o775)
                self.to = shared / inner
                command(None, "backup", str(self.to), str(service))
                self.assertEqual((self.owners(), self.scheduled(service)[0]), ({owner}, 0 if owner else 1))

    def test_root_follows_no_link_that_appears_in_a_shared_directory_during_its_run(self) -> None:
        outside = pathlib.Path(self.folder())
        self.to.mkdir()
        self.to.chmod(0o777)
        for _ in range(2):
            self.backup(self.server, "--keep", "1")
        with self.stalled_backup(self.server, 3) as finish:
            (self.to / "3.run").rename(outside / "moved")
            (self.to / "3.run").symlink_to(outside / "moved")
            self.assertEqual(finish(), 1)
        self.assertEqual([path.name for path in (outside / "moved").iterdir()], ["1.s2"])

    def test_the_next_run_of_root_hands_its_files_over(self) -> None:
        service = self.service()
        for _ in range(2):
            self.backup(self.server)
        for path in self.to / "3.run", *self.to.glob("3.run/*"):
            os.chown(path, 0, 0)
        self.assertEqual(self.scheduled(service)[0], 1)
        self.backup(self.server)
        self.assertEqual((self.owners(), self.scheduled(service, "--keep", 1)[0]), ({USER}, 0))

    def test_root_without_the_right_to_change_its_user_writes_nothing(self) -> None:
        done = subprocess.run(["setpriv", "--bounding-set=-setuid,-setgid", server_binary(), "backup", self.to, str(self.server.pid)],
                              capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, self.to.exists()), (1, False))
        self.assertIn(f"belongs to the user {USER}, and root cannot act as that user; run the backup as that user", done.stdout + done.stderr)

    def test_links_lead_root_nowhere(self) -> None:
        outside = pathlib.Path(self.folder())
        outside.chmod(0o775)
        (outside / "precious").write_text("kept")
        links = (("lock", outside / "new"), ("2.run", outside), ("2.run/1.s2", outside / "precious"), ("1.run/link", outside))
        for name, target in links:
            with self.subTest(name):
                self.backup(self.server)
                (self.to / "notes").touch()
                os.chown(self.to / "1.run", 0, 0)
                os.link(outside / "precious", self.to / "1.run/hard")
                (self.to / name).parent.mkdir(exist_ok=True)
                (self.to / name).unlink(missing_ok=True)
                (self.to / name).symlink_to(target)
                command(self.server, "backup", str(self.to), code=0 if "/" in name else 1)
                self.assertEqual([(path.name, path.read_text()) for path in outside.iterdir()], [("precious", "kept")])
                self.assertEqual({path.stat().st_uid for path in (outside, outside / "precious", self.to / "notes")}, {0})
            shutil.rmtree(self.to)


if __name__ == "__main__":
    unittest.main()
