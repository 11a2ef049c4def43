"""A migration loses its copy after the point of no return: the run names the node and the cause, and the next one completes the move."""

import errno
import pathlib
import unittest

from harness import wait_until
from harness.jetstream_cluster import Node
from harness.migration import COMPARISON, OFFER, RELEASE, SERVE, TrappedMigration
from harness.reload_case import troupe_only
from harness.server import server_binary

LIBRARY = pathlib.Path(server_binary()).parent / "test" / "disk_faults.so"
READS = ("preadv", "preadv2")


class ExitCase(TrappedMigration):
    def prepare(self, replicas: int) -> None:
        self.begin()
        self.make("S", num_replicas=replicas)
        self.a.store("s.a", "before")
        self.a.consumer()

    def check_next_run(self) -> None:
        self.assertIn("0 left at nats-server", self.migrate())
        self.go.kill()
        self.a.store("s.a", "after")
        self.assertEqual(self.a.bodies(), {1: b"before", 2: b"after"})
        self.assertEqual(self.a.insist("$JS.API.CONSUMER.INFO.S.C")["num_pending"], 2)


@troupe_only
class CopierLeaves(ExitCase):
    def check(self, text: str) -> None:
        (gone,) = (one for one in self.cluster.nodes if not one.is_up)
        self.assertRegex(text, f'failed A > S: .*server "{gone}": it had the copy, and has left the cluster')
        self.trap.disarm()
        self.cluster.start(gone)
        self.check_next_run()

    def test_before_the_catalog_has_the_stream(self) -> None:
        self.prepare(1)
        self.trap.arm([SERVE, OFFER], lambda: self.copier().kill(), drops=True)
        self.check(self.migrate(code=1))

    def test_before_the_release(self) -> None:
        self.prepare(1)
        self.trap.arm([RELEASE], lambda: self.copier().kill(), drops=True)
        self.check(self.migrate(code=1))

    def test_before_a_late_comparison(self) -> None:
        self.prepare(1)
        self.trap.lost = COMPARISON
        self.await_wait(run := self.start_migrate(), "its answer")
        self.copier().kill()
        text = self.output_of(run, 1)
        self.trap.lost = None
        self.assertIn("it has moved, but was not compared", text)
        self.check(text)


@troupe_only
@unittest.skipUnless(LIBRARY.exists(), "no test/disk_faults.so beside the server")
class DiskFails(ExitCase):
    def before_start(self) -> None:
        super().before_start()
        for node in self.cluster.nodes:
            node.env = {"LD_PRELOAD": str(LIBRARY), "TROUPE_DISK_FAULTS": self.folder()}

    def fail_at(self, patterns: list[bytes], calls: tuple[str, ...], cause: str) -> Node:
        """These calls fail at the copier, which it returns, until the run has ended."""
        def faults() -> list[pathlib.Path]:
            return [pathlib.Path(self.copier().env["TROUPE_DISK_FAULTS"], call) for call in calls]

        def break_disk() -> None:
            for fault in faults():
                fault.write_text(str(errno.EIO))

        self.trap.arm(patterns, break_disk)
        self.assertRegex(self.migrate(code=1), f'failed A > S: server "{self.copier()}": {cause}.*run the command again')
        for fault in faults():
            fault.unlink()
        return self.copier()

    def restart(self, node: Node) -> None:
        node.stop()
        self.cluster.start(node)

    def test_a_lost_copy_is_made_again(self) -> None:
        self.prepare(1)
        self.fail_at([SERVE], READS, "it has lost the copy")
        self.assertEqual(self.served_here(), set())
        self.assertTrue(self.a.has_no_responders("s.a"), "neither side may confirm a message")
        self.check_next_run()

    def test_an_offline_copy_starts_after_a_restart(self) -> None:
        self.prepare(3)
        self.restart(self.fail_at([SERVE, OFFER], READS, "its copy is offline: reading .*restart the server"))
        wait_until(lambda: sum(one["current"] for one in self.group("S").get("replicas", [])) == 2, "the replicas")
        self.check_next_run()

    def test_a_copy_that_is_neither_stored_nor_deleted(self) -> None:
        self.prepare(1)
        self.restart(self.fail_at([SERVE], ("fsync",), "its copy is offline: it could not be deleted.*restart the server"))
        self.check_next_run()


if __name__ == "__main__":
    unittest.main()
