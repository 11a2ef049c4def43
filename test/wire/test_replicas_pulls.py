"""Pull requests that wait while their stream gets another leader."""

from harness import wait_until
from harness.consumers import LONG, seqs
from harness.reload_case import troupe_only
from harness.replica_case import ReplicaCase


@troupe_only
class WaitingPulls(ReplicaCase):
    def setUp(self) -> None:
        self.form()
        self.old = self.stream()
        self.via = self.others(self.old)[0]
        self.a, self.r = self.at(self.via), self.reader(self.via)
        self.a.consumer()
        self.await_current()

    def waiting(self) -> int:
        return int(self.a.insist("$JS.API.CONSUMER.INFO.S.C")["num_waiting"])

    def test_a_pull_gets_just_the_rest_of_its_batch_over_step_downs(self) -> None:
        self.r.pull(batch=3, expires=LONG)
        for node in (*self.others(self.old), self.old):
            self.assertEqual(self.a.store("s.a"), self.r.next().seq)
            self.lead(node)
        self.assertEqual([self.a.store("s.a")], seqs(self.reader(self.via).drain()))

    def test_a_pull_gets_just_the_rest_of_its_bytes_after_a_stop(self) -> None:
        self.r.pull(batch=9, max_bytes=2500)
        self.assertEqual(self.a.store("s.a", "x" * 1000), self.r.next().seq)
        self.old.stop()
        self.kill(self.old)
        self.assertEqual(self.a.store("s.a", "x" * 1000), self.r.next().seq)
        self.a.store("s.a", "x" * 1000)
        end = self.r.next()
        self.assertEqual((end.status, end.headers["Nats-Pending-Messages"]), ("409 Message Size Exceeds MaxBytes", "7"))

    def test_a_resumed_pull_gets_a_heartbeat_at_once(self) -> None:
        self.r.pull(expires=LONG, idle_heartbeat=LONG // 2)
        wait_until(self.waiting, "the pull")
        self.kill(self.old)
        self.assertEqual(self.r.next().status, "100 Idle Heartbeat")
        self.assertEqual(self.a.store("s.a"), self.r.next().seq)

    def test_a_pull_that_was_served_gets_nothing_after_a_crash(self, resets: bool = False) -> None:
        self.r.pull()
        self.assertEqual(self.a.store("s.a"), self.r.next().seq)
        if resets:
            self.assertNotIn("error", self.a.api("CONSUMER.RESET.S.C"))
        self.kill(self.old)
        self.a.store("s.a")
        self.assertEqual(seqs(self.reader(self.via).drain()), [1, 2] if resets else [2])

    def test_nor_if_its_consumer_was_reset(self) -> None:
        self.test_a_pull_that_was_served_gets_nothing_after_a_crash(resets=True)
