"""The lead of a stream moves without a failed publish or a repeated delivery; followers answer direct gets."""

import json
import signal
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.client import pub
from harness.jetstream import header
from harness.jetstream_cluster import Node
from harness.replica_case import Caller, ReplicaCase
from harness.server import wait_until

WINDOW = 20


class Handover(ReplicaCase):
    def publish(self, a: Caller, done: threading.Event) -> int:
        """Keeps a window of publishes under way, and repeats none."""
        stored, sent = {}, 0
        while not done.is_set() or len(stored) < sent:
            if not done.is_set() and sent - len(stored) < WINDOW:
                sent += 1
                a.c.send(pub("s.a", "x", f"{a.inbox}.{sent}"))
                continue
            op = a.c.read_op()
            self.assertIn(b'"seq"', op)
            stored[int(op.split()[1].rsplit(b".", 1)[1])] = json.loads(a.parts(op)[1])["seq"]
        in_order = [stored[n] for n in range(1, sent + 1)]
        self.assertTrue(in_order == sorted(in_order), "a publisher's messages were reordered")
        return sent

    def consume(self, node: Node) -> list[int]:
        """Plain acks, up to the message `end`."""
        reader, got = self.reader(node, "pushed"), []
        while True:
            one = reader.next()
            reader.c.send(pub(one.reply, "+ACK"))
            got.append(one.seq)
            if one.body == b"end":
                return got

    def under_load(self, clients: list[Node], *steps: Callable[[], object]) -> None:
        a, done = self.at(clients[0]), threading.Event()
        a.consumer(deliver_subject="pushed")

        def await_progress() -> None:
            before = a.api("STREAM.INFO.S")["state"]["last_seq"]
            wait_until(lambda: a.api("STREAM.INFO.S")["state"]["last_seq"] > before + 5 * WINDOW or any(p.done() for p in publishers), "publishes")

        with ThreadPoolExecutor(len(clients) + 1) as pool:
            publishers = [pool.submit(self.publish, Caller(self, node.server), done) for node in clients]
            consumer = pool.submit(self.consume, clients[-1])
            try:
                for step in steps:
                    await_progress()
                    step()
                await_progress()
            finally:
                done.set()
            count = sum(one.result() for one in publishers) + 1
            self.assertEqual(a.publish("s.a", "end")["seq"], count)
            self.assertTrue(sorted(consumer.result()) == list(range(1, count + 1)), "a delivery was lost or repeated")
        wait_until(lambda: a.api("CONSUMER.INFO.S.C")["ack_floor"]["stream_seq"] == count, "all acks")

    def test_step_downs(self) -> None:
        nodes = self.form()
        self.stream()
        self.under_load(nodes, *[lambda node=node: self.lead(node) for node in nodes * 2])

    def restart(self, node: Node) -> None:
        self.lead(node)
        node.stop()
        self.cluster.start(node)

    def test_restarts_of_the_leader(self) -> None:
        nodes = self.form()
        self.stream()
        self.under_load(nodes[:1], *[lambda node=node: self.restart(node) for node in nodes[1:]])

    def test_restarts_with_a_memory_stream(self) -> None:
        nodes = self.form()
        self.stream(storage="memory")
        self.under_load(nodes[:1], *[lambda node=node: self.restart(node) for node in nodes[1:]])

    def test_a_lame_duck_hands_over_before_it_closes_its_clients(self) -> None:
        nodes = self.form()
        self.stream()
        duck = self.named(nodes[0].meta()["leader"])
        self.lead(duck)
        self.addCleanup(duck.kill)

        def announce() -> None:
            duck.server.signal(signal.SIGUSR2)
            other = self.others(duck)[0]
            wait_until(lambda: self.leader(via=other) is not duck and other.meta().get("leader") not in (None, duck.name), "other leaders")
            self.assertNotIn("Closing existing clients", duck.server.log())

        self.under_load(self.others(duck), announce)

    def test_the_leader_goes_on_if_its_successor_stalls(self) -> None:
        self.form()
        leader = self.stream()
        stalled = self.others(leader)[0]

        def step_down_in_vain() -> None:
            stalled.server.signal(signal.SIGSTOP)
            self.assertTrue(self.at(leader).api("STREAM.LEADER.STEPDOWN.S", {"placement": {"preferred": stalled.name}})["success"])
            leader.server.wait_log("has not taken over in time")

        self.under_load([leader, *self.others(leader, stalled)], step_down_in_vain)

    def test_messages_that_no_leader_takes_are_a_problem(self) -> None:
        self.form()
        leader = self.stream()
        self.await_current()
        a = self.at(leader)
        a.consumer()
        for node in self.others(leader):
            node.server.signal(signal.SIGSTOP)
        a.c.send(pub("$JS.API.STREAM.LEADER.STEPDOWN.S", ""))
        leader.server.wait_log("hands the lead over on request")  # a pull can overtake the request
        self.kill(*self.others(leader))  # their silence may be noticed only after the leader has given the handover up
        wait_until(lambda: a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", "pulled")) and "handover_failed" in leader.problems(), "the problem")
        leader.server.wait_log("during a change of its leader")

    def test_a_fast_batch_goes_on(self) -> None:
        nodes = self.form()
        a = Caller(self, self.stream(allow_batched=True).server)
        for node, step in zip(nodes, ("1.0", "2.1", "3.2"), strict=True):
            self.lead(node)
            answers = a.effects(pub("s.a", "", f"{a.inbox}.id.10.fail.{step}.$FI"), "s.a")
        self.assertEqual(json.loads(answers[-1][1]), {"stream": "S", "seq": 3, "batch": "id", "count": 3})

    def test_an_atomic_batch_goes_on(self) -> None:
        self.form('jetstream { limits { batch { timeout: "2m" } } }\n')
        home = self.stream(allow_atomic=True)
        a, (second, third) = self.at(home), self.others(home)
        a.store("s.a", "part 0")
        for seq, step in enumerate((lambda: self.lead(second), lambda: self.lead(third), third.stop), 1):
            self.assertEqual(a.ask("s.a", f"part {seq}", header(Nats_Batch_Id="b", Nats_Batch_Sequence=seq))[1], b"")
            step()
        self.assertNotIn("error", a.publish("s.a", "part 4", header(Nats_Batch_Id="b", Nats_Batch_Sequence=4, Nats_Batch_Commit=1)))
        self.assertEqual(list(a.bodies().values()), [b"part %d" % seq for seq in range(5)])

    def test_servers_that_stop_together_do_not_wait_for_each_other(self) -> None:
        nodes = self.form()
        for n in range(30):
            self.stream(f"S{n}")
        for node in nodes:
            node.server.signal(signal.SIGTERM)
        for node in nodes:
            self.addCleanup(node.kill)
            self.assertEqual(node.server.wait_exit(), 0)
            self.assertNotIn("has not taken over in time", node.server.log())


class DirectGets(ReplicaCase):
    def test_a_client_reads_its_own_writes_at_any_replica(self) -> None:
        nodes = self.form()
        self.stream(allow_direct=True, max_msgs_per_subject=1)
        for n in range(150):
            a = self.at(nodes[n % 3])
            a.publish("s.key", str(n))
            if n % 50 == 25:
                a.api("STREAM.LEADER.STEPDOWN.S")
            self.assertEqual(a.ask("$JS.API.DIRECT.GET.S.s.key")[1], b"%d" % n)

    def test_they_go_on_without_a_quorum_but_not_after_a_start(self) -> None:
        self.form()
        leader = self.stream(allow_direct=True)
        self.at(leader).publish("s.key", "value")
        last = self.others(leader)[0]
        wait_until(lambda: last.server.json("/jsz")["messages"] == 1, "the commit")
        self.kill(*self.others(last))
        self.assertEqual(self.at(last).ask("$JS.API.DIRECT.GET.S.s.key")[1], b"value")
        last.stop()
        last.start()
        self.assertTrue(self.at(last).has_no_responders("$JS.API.DIRECT.GET.S.s.key"))

    def test_a_silent_follower_swallows_none_of_another_replica(self) -> None:
        self.form()
        leader = self.stream(allow_direct=True)
        self.at(leader).publish("s.key", "value")
        self.cluster.await_health()
        silent, follower = self.others(leader)
        wait_until(lambda: follower.server.json("/jsz")["messages"] == 1, "the commit")
        silent.server.signal(signal.SIGSTOP)
        for node in [leader, follower] * 20:
            self.assertEqual(self.at(node).ask("$JS.API.DIRECT.GET.S.s.key")[1], b"value")
