"""A worker's acks reach its stream's next leader, and its pulls are served or ended."""

import signal
import time
from typing import Any

from harness import wait_until
from harness.client import pub
from harness.consumers import LONG, Delivery, Reader
from harness.jetstream_cluster import Node
from harness.regions import ACCOUNTS, RegionCase
from harness.reload_case import troupe_only
from harness.replica_case import ON, ReplicaCase


class WorkerCase(ReplicaCase):
    """The consumer gives out one job at a time, and waits ten minutes for its ack."""

    def begin(self) -> None:
        self.old = self.stream()
        self.via = self.others(self.old)[0]
        self.a = self.at(self.via)
        self.create_consumer()
        for _ in range(2):
            self.a.store("s.a")
        self.await_current()

    def create_consumer(self) -> None:
        self.a.consumer(max_ack_pending=1)
        self.created = time.monotonic()

    def first_job(self, worker: Reader, api: str = "$JS.API") -> Delivery:
        job = worker.pull(api=api, expires=LONG).next()
        self.assertEqual(job.seq, 1)
        # A leader ignores an ack that it cannot tell from one for an earlier consumer of that name.
        wait_until(lambda: time.monotonic() > self.created + 0.5, "a consumer that is older than a slow round trip")
        return job

    def info(self) -> Any:
        return self.a.insist("$JS.API.CONSUMER.INFO.S.C")

    def leaders_at(self, *nodes: Node) -> set[str]:
        """Asks the replicas themselves, since a request would wait for a leader."""
        return {name for node in nodes for account in node.server.json("/jsz?streams=1").get("account_details", [])
                for one in account.get("stream_detail", []) if (name := one.get("cluster", {}).get("leader"))}

    def await_successor(self) -> None:
        wait_until(lambda: self.leaders_at(*self.others(self.old)) - {self.old.name}, "another leader")

    def assert_second_job_follows(self) -> None:
        wait_until(lambda: self.info()["ack_floor"]["stream_seq"] == 1, "the ack")
        self.assertEqual(self.reader(self.via).pull(expires=LONG).next().seq, 2)

    def ack_into_silence(self, worker: Reader) -> None:
        job = self.first_job(worker)
        self.old.server.signal(signal.SIGSTOP)
        worker.c.send(pub(job.reply, "+ACK")).fence()


@troupe_only
class ThreeNodes(WorkerCase):
    def setUp(self) -> None:
        self.form()
        self.begin()

    def test_an_ack_and_a_pull_that_went_into_a_silent_leader(self) -> None:
        observer, waiting = self.reader(self.via, "$JS.ACK.>"), self.reader(self.via)
        self.ack_into_silence(self.reader(self.via))
        waiting.pull(batch=7, expires=LONG, idle_heartbeat=LONG // 2)
        end = waiting.next()
        self.assertEqual((end.status, end.headers["Nats-Pending-Messages"]), ("408 Request Timeout", "7"))
        self.kill(self.old)
        self.assert_second_job_follows()
        self.assertEqual(len(observer.c.read_to_fence()), 1)
        self.assertEqual(waiting.c.read_to_fence(), [])

    def test_a_worker_on_the_paused_leader(self) -> None:
        worker = self.reader(self.old)
        job = self.first_job(worker)
        self.old.server.signal(signal.SIGSTOP)
        worker.c.send(pub(job.reply, "+ACK"))
        self.await_successor()
        self.old.server.signal(signal.SIGCONT)
        self.assert_second_job_follows()

    def test_an_ack_between_two_leaders(self) -> None:
        job = self.first_job(self.reader(self.old))
        away = self.others(self.via)
        self.kill(*away)
        self.assertTrue(self.a.has_no_responders(job.reply))
        self.cluster.start(*away)
        self.assert_second_job_follows()

    def test_a_lost_quorum(self) -> None:
        worker, waiting = self.reader(self.old), self.reader(self.old)
        job = self.first_job(worker)
        waiting.pull(batch=7, expires=LONG, idle_heartbeat=LONG // 2)
        wait_until(lambda: self.info()["num_waiting"] == 1, "the pull")
        followers = self.others(self.old)
        self.kill(*followers)
        wait_until(lambda: not self.leaders_at(self.old), "the leader's resignation")
        worker.c.send(pub(job.reply, "+ACK")).fence()
        self.cluster.start(*followers)
        while (answer := waiting.next()).status:
            if not answer.status.startswith("100"):
                waiting.pull(expires=LONG)
        self.assertEqual(answer.seq, 2)

    def test_no_ack_counts_for_a_consumer_that_was_created_again(self) -> None:
        worker = self.reader(self.via)
        job = self.first_job(worker)
        self.assertEqual(self.a.ask(job.reply, "+ACK"), (b"", b""))
        self.assertNotIn("error", self.a.api("CONSUMER.DELETE.S.C"))
        self.create_consumer()
        self.assertEqual(self.first_job(worker).reply, job.reply)
        lost = self.reader(self.via)
        self.old.server.signal(signal.SIGSTOP)
        # The repeats of a shard arrive together, so the end of this pull follows the repeated ack.
        self.a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", lost.inbox))
        self.assertEqual(lost.next().status, "409 Leadership Change")
        self.kill(self.old)
        self.assertEqual(self.info()["num_ack_pending"], 1)


@troupe_only
class WithoutJetStream(WorkerCase):
    def test_an_ack_that_died_with_the_leader(self) -> None:
        *nodes, plain = self.plan([ON, ON, ON, ""])
        for node in self.cluster.nodes:
            node.start()
        self.cluster.await_health(nodes)
        wait_until(lambda: len({one["remote_name"] for one in plain.server.json("/routez")["routes"]}) == 3, "the routes")
        self.begin()
        self.ack_into_silence(self.reader(plain))
        self.kill(self.old)
        self.assert_second_job_follows()


@troupe_only
class AtALeafNode(WorkerCase, RegionCase):
    def test_an_ack_that_went_into_a_silent_leader(self) -> None:
        hub, (edge,) = self.regions(hub=3, edge=1)
        self.set_jetstream(hub, "domain: hub")
        edge.config = ACCOUNTS.replace("jetstream: enabled, ", "")
        self.add_leaf(hub[:1], [edge], "A")
        self.start_regions(hub)
        self.begin()
        self.lead(hub[1])
        self.old, self.via, self.a = hub[1], hub[0], self.at(hub[0])
        edge.start()
        wait_until(lambda: self.at(edge).attempt("$JS.hub.API.CONSUMER.INFO.S.C"), "the leaf connection")
        worker = self.reader(edge)
        job = self.first_job(worker, "$JS.hub.API")
        self.old.server.signal(signal.SIGSTOP)
        worker.c.send(pub(job.reply, "+ACK"))
        self.await_successor()
        self.old.kill()
        self.assert_second_job_follows()
