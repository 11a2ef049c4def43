"""Publishes wait for the next leader: none fails, none is stored twice, and each connection's order holds."""

import json
import signal
import threading
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.client import pub
from harness.jetstream_accounts import accounts, code
from harness.jetstream_cluster import Node
from harness.member_case import CONFIG, MemberCase
from harness.regions import ACCOUNTS, RegionCase
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import wait_until

WINDOW = 10
FILTERS = {"a": "e.*", "b": "e.>"}  # of the imports, by prefix


class Steady(ReplicaCase):
    def publish(self, a: Caller, stored: dict[int, int], done: threading.Event) -> None:
        """Keeps a window of publishes without ids under way, and repeats none."""
        sent = 0
        while not done.wait(0.002) or len(stored) < sent:
            if not done.is_set() and sent - len(stored) < WINDOW:
                a.c.send(pub("s.a", "x", f"{a.inbox}.{sent}"))
                sent += 1
                continue
            op = a.c.read_op()
            self.assertIn(b'{"stream":"S"', op)
            number = int(op.split()[1].rsplit(b".", 1)[1])
            self.assertNotIn(number, stored)
            stored[number] = json.loads(a.parts(op)[1])["seq"]

    def publish_during(self, clients: list[Node], *steps: Callable[[], object]) -> None:
        done, stored = threading.Event(), [{} for _ in clients]
        for node in clients:
            before = self.at(node).store("s.a")
        with ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(self.publish, Caller(self, node.server, **self.login), own, done) for node, own in zip(clients, stored, strict=True)]
            try:
                for step in (*steps, done.set):
                    for own, one in zip(stored, running, strict=True):
                        goal = len(own) + WINDOW + 1
                        wait_until(lambda own=own, one=one, goal=goal: len(own) > goal or one.done(), "PubAcks")
                    step()
            finally:
                done.set()
            for one in running:
                one.result()
        for own in stored:
            self.assertTrue(sorted(own, key=own.get) == sorted(own), "a publisher's messages were reordered")
        expected = list(range(before + 1, self.at(clients[0]).store("s.a")))
        self.assertTrue(sorted(seq for own in stored for seq in own.values()) == expected, "a message was lost or stored twice")


class StreamImports(ReplicaCase):
    """The stream of account A stores what is published in account E, under two prefixes."""

    login = {"user": "A", "pass": "p"}

    def accounts(self, prefixes: str = "ab") -> str:
        imports = ", ".join(f"{{stream: {{account: E, subject: {FILTERS[one]}}}, prefix: s.{one}}}" for one in prefixes)
        return ON + accounts(A=ON + f"imports: [{imports}]", E="exports: [{stream: e.>}]")

    def setUp(self) -> None:
        super().setUp()
        self.form(self.accounts())
        self.sent = 0

    def publish_during(self, stream_at: Node, *steps: Callable[[], object]) -> None:
        """Publishes in the account E on another node, and requires each message once for each prefix, and in order."""
        node, done = self.others(stream_at)[0], threading.Event()
        exporter, reader = Caller(self, node.server, user="E", **{"pass": "p"}), self.at(node)
        exporter.c.send("SUB answer 9\r\n")

        def count() -> int:
            return (reader.attempt("$JS.API.STREAM.INFO.S") or {}).get("state", {}).get("messages", 0)

        def publish() -> None:
            while not done.wait(0.002):
                exporter.c.send(pub("e.x", str(self.sent), "answer"))
                self.sent += 1

        wait_until(lambda: exporter.c.send(pub("e.first", "")) and len({one.split(".")[1] for one in self.subjects(reader)}) == 2, "the interest")
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(publish)
            try:
                for step in (*steps, done.set):
                    wait_until(lambda goal=2 * self.sent + 20: count() > goal, "imported messages")
                    step()
            finally:
                done.set()
            running.result()
        wait_until(lambda: self.subjects(reader).get("s.a.e.x") == self.subjects(reader).get("s.b.e.x") == self.sent, "all messages")
        numbers = [int(body) for body in reader.bodies().values() if body]
        seen = Counter()
        for number in numbers:
            seen[number] += 1
            self.assertLessEqual(seen[number], seen[number - 1] if number else 2, f"{number} has overtaken another message")
        exporter.c.send("PING\r\n")
        self.assertEqual(exporter.c.read_op().strip(), b"PONG", "an answer has reached the exporter")

    def subjects(self, reader: Caller) -> dict[str, int]:
        return (reader.attempt("$JS.API.STREAM.INFO.S", {"subjects_filter": ">"}) or {}).get("state", {}).get("subjects", {})

    def finds_no_responders(self, exporter: Caller) -> bool:
        exporter.c.send(pub("e.x", "", exporter.inbox + ".1")).send("PING\r\n")
        return any(b"NATS/1.0 503" in op for op in list(iter(exporter.c.read_op, b"PONG\r\n")))

    def test_an_election_loses_no_message(self) -> None:
        leader = self.stream()
        self.await_current()
        self.publish_during(leader, lambda: self.lead(self.others(leader)[1]), lambda: self.lead(leader), leader.kill)

    def test_a_scaling_loses_no_message(self) -> None:
        holder = self.stream(replicas=1)

        def scale(count: int) -> None:
            self.at(holder).api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "num_replicas": count})
            wait_until(lambda: "desired" not in self.group(), "the end of the scaling")

        self.publish_during(holder, lambda: scale(3), lambda: scale(1))

    def test_a_stream_without_a_leader_does_not_pause_the_exporter(self) -> None:
        holder = self.stream(replicas=1)
        self.publish_during(holder)
        node = self.others(holder)[0]
        exporter = Caller(self, node.server, user="E", **{"pass": "p"})
        holder.kill()
        exporter.c.send(pub("e.x", "x" * 100_000) * 200).send("PING\r\n")
        self.assertEqual(exporter.c.read_op().strip(), b"PONG")
        self.assertNotIn("has given up", node.server.log(), "the publisher has waited for that")
        node.server.wait_log('of account "E", for a stream of an account that imports them')

    def test_messages_for_an_absent_stream_are_bounded_and_their_loss_is_reported(self) -> None:
        # The messages wait for 4 s only, in which a slow server would not read up to the usual bound of 64 MiB.
        self.cluster.stop()
        for node in self.cluster.nodes:
            node.env = {"GOMEMLIMIT": "128MiB"}  # makes it 4 MiB
        self.cluster.start()
        holder = self.stream(replicas=1)
        self.publish_during(holder)
        node = self.others(holder)[0]
        exporter = Caller(self, node.server, user="E", **{"pass": "p"})
        holder.kill()
        exporter.c.send(pub("e.x", "x" * 500_000) * 16).send("PING\r\n")
        self.assertEqual(exporter.c.read_op().strip(), b"PONG")
        node.server.wait_log('imports them, the last on "e.x": too many publishes wait for their streams')
        wait_until(lambda: "handover_failed" in node.problems(), "the loss in /statusz")
        self.cluster.start(holder)
        wait_until(lambda: exporter.c.send(pub("e.last", "")) and "s.a.e.last" in self.subjects(self.at(node)), "the next message")

    def test_a_message_that_the_import_refuses_delays_no_other(self) -> None:
        for node in self.cluster.nodes:
            node.reload(ON + accounts(A=ON + 'imports: [{stream: {account: E, subject: e.>}, to: ">"}]', E="exports: [{stream: e.>}]"))
        a = self.at(self.cluster.nodes[0])
        holder = self.named(a.create("S", subjects=[">"], no_ack=True)["cluster"]["leader"])
        node = self.others(holder)[0]
        exporter = Caller(self, node.server, user="E", **{"pass": "p"})
        wait_until(lambda: exporter.c.send(pub("e.first", "")) and "first" in self.subjects(a), "the interest")
        exporter.c.send(pub("e.$NRG.T.P.1", "") + pub("e.last", ""))
        wait_until(lambda: "last" in self.subjects(a), "the next message")
        self.assertNotIn("has given up", node.server.log())

    def test_the_end_of_an_import_or_of_the_stream_leaves_no_interest(self) -> None:
        leader = self.stream()
        self.publish_during(leader)
        exporter = Caller(self, self.others(leader)[0].server, user="E", **{"pass": "p"})
        for prefixes in "", "a":
            for node in self.cluster.nodes:
                node.reload(self.accounts(prefixes))
            if prefixes:
                wait_until(lambda: exporter.c.send(pub("e.again", "")) and "s.a.e.again" in self.subjects(self.at(leader)), "the new import")
                self.at(leader).api("STREAM.DELETE.S")
            # A standby would keep the interest for 4 s.
            wait_until(lambda: self.finds_no_responders(exporter), "the end of the interest", 3)


class OneCluster(Steady, MemberCase):
    def test_a_killed_leader(self) -> None:
        self.begin("", "", "")
        leader = self.stream()
        self.await_current()
        self.publish_during(self.others(leader), leader.kill)

    def test_a_paused_leader_also_for_its_own_clients(self) -> None:
        nodes = self.begin("", "", "")
        leader = self.stream()
        self.await_current()

        def pause() -> None:
            leader.server.signal(signal.SIGSTOP)
            wait_until(lambda: self.leader(via=self.others(leader)[0]) is not leader, "another leader")
            leader.server.signal(signal.SIGCONT)

        self.publish_during(nodes, pause)

    def test_republish_leaves_nothing_out(self) -> None:
        nodes = self.begin("", "", "")
        leader = self.stream(republish={"src": "s.>", "dest": "again.>"}, max_msgs_per_subject=1)
        home = self.others(leader)[0]
        reader = self.reader(home, "again.>")
        for node in nodes:
            wait_until(lambda node=node: self.at(node).c.send(pub("again.probe", node.name)) and
                       any(op.endswith(f"{node.name}\r\n".encode()) for op in reader.c.read_to_fence()), "the interest")
        seen: list[int] = []

        def read_all() -> None:
            missing = set(range(1, self.at(home).store("s.a") + 1)) - set(seen)
            while missing:
                if headers := reader.next().headers:
                    seen.append(int(headers["Nats-Sequence"]))
                    self.assertEqual(int(headers["Nats-Last-Sequence"]), seen[-1] - 1)
                    missing.discard(seen[-1])

        def pause() -> None:
            leader.server.signal(signal.SIGSTOP)
            wait_until(lambda: self.leader(via=home) is not leader, "another leader")
            leader.server.signal(signal.SIGCONT)

        self.publish_during(nodes, lambda: self.lead(home), lambda: self.lead(leader))
        read_all()
        self.assertEqual(len(seen), len(set(seen)), "a step-down has repeated a message")
        self.publish_during(nodes, pause)
        read_all()

    def test_scaling_from_and_to_one_replica(self) -> None:
        nodes = self.begin("", "", "")
        self.stream(replicas=1)
        self.publish_during(nodes, *[lambda n=n: (self.update(num_replicas=n), self.settled(n)) for n in (3, 1)])

    def test_a_fast_batch_goes_on_after_scaling(self) -> None:
        self.begin("", "", "")
        fast = Caller(self, self.stream(replicas=1, allow_batched=True).server, **self.login).c
        fast.send("SUB fast.> 9\r\n").send(pub("s.a", "x", "fast.b.10.fail.1.0.$FI")).read_op()
        self.update(num_replicas=3)
        self.assertIn(b'"count":2', fast.send(pub("s.a", "x", "fast.b.10.fail.2.2.$FI")).read_op())

    def test_a_pull_during_the_election(self) -> None:
        self.begin("", "", "")
        leader = self.stream()
        entry, other = self.others(leader)
        a = self.at(entry)
        a.consumer()
        a.store("s.a", "job")
        self.await_current()
        other.server.signal(signal.SIGSTOP)
        leader.kill()
        wait_until(lambda: leader.name not in {r["remote_name"] for r in entry.server.json("/routez")["routes"]}, "closed routes")
        a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", a.inbox + ".pull")).fence()
        other.server.signal(signal.SIGCONT)
        self.assertEqual(a.parts(a.c.read_op())[1], b"job")

    def test_more_publishes_wait_than_the_next_leader_buffers(self) -> None:
        self.form(CONFIG.replace("jetstream: enabled", "jetstream { max_buffered_msgs: 500 }", 1), 4)
        leader = self.stream()
        self.await_current()
        (entry,) = self.others(leader, *(self.named(peer["name"]) for peer in self.group()["replicas"]))
        a = self.at(entry)
        a.store("s.a")
        leader.server.signal(signal.SIGSTOP)
        a.c.send(pub("s.a", "x") * 3000).fence()
        leader.kill()
        self.assertEqual(a.publish("s.a")["seq"], 3002)

    def test_a_server_that_stops_waits_for_the_next_leader(self) -> None:
        self.form(CONFIG, 4)
        leader = self.stream()
        self.await_current()
        (entry,) = self.others(leader, *(self.named(peer["name"]) for peer in self.group()["replicas"]))
        a = self.at(entry)
        a.store("s.a")
        leader.server.signal(signal.SIGSTOP)
        a.c.send(pub("s.a", "x") * 10).fence()
        self.addCleanup(entry.kill)
        entry.server.signal(signal.SIGTERM)
        a.c.wait_closed()
        a.c.close()
        leader.kill()
        self.assertEqual(entry.server.wait_exit(), 0)
        self.assertEqual(self.at(self.others(entry)[0]).store("s.a"), 12)

    def test_subjects_that_are_gone_have_no_responders_at_once(self) -> None:
        nodes = self.begin("", "", "")
        for replicas in 1, 3:
            self.stream(replicas=replicas)
            self.a.store("s.a")
            self.update(subjects=["t.>"])
            self.assertEqual(self.a.store("t.a"), 2)
            self.assertTrue(self.a.has_no_responders("s.a"))
            self.assertTrue(self.at(nodes[1]).api("STREAM.DELETE.S")["success"])
            self.assertTrue(self.at(nodes[1]).has_no_responders("t.a"))

    def test_a_long_outage_fails_the_put_of_an_object(self) -> None:
        entry, *others = self.begin("", "", "")
        self.a.create("S", subjects=["$O.B.C.>"], num_replicas=3)
        self.stream("AUDIT", no_ack=True)
        self.lead(others[0], "AUDIT")
        self.lead(others[0])
        self.a.store("$O.B.C.first")
        self.kill(others[1])
        self.kill(others[0])
        asker = Caller(self, entry.server, **self.login)
        asker.c.send(pub("audit.request", "for a service", asker.inbox + ".1")).fence()
        self.assertEqual(code(self.a.publish("$O.B.C.first")), 10008)
        wait_until(lambda: "handover_failed" in entry.problems(), "the problem")
        self.assertEqual(asker.c.read_to_fence(), [])
        entry.server.wait_log("no leader of the stream has confirmed")
        self.assertTrue(self.a.has_no_responders("$O.B.C.second"))
        self.cluster.start(*others)
        self.assertEqual(self.a.store("$O.B.C.third"), 2)
        self.assertIn("put the object again", self.a.publish("$O.B.C.second")["error"]["description"])


class Elsewhere(Steady, RegionCase):
    def test_clients_of_a_leaf_node_and_of_a_server_without_jetstream(self) -> None:
        hub, (leaf,) = self.regions(hub=4, edge=1)
        plain = hub[3]
        plain.config = leaf.config = ACCOUNTS
        self.add_leaf([plain], [leaf], "A")
        plain.start()
        leaf.start()
        self.start_regions(hub[:3])
        self.make(hub[0], "S")
        self.publish_during([leaf, plain], lambda: self.lead(hub[1]), lambda: self.lead(hub[2]), hub[2].kill)

    def test_a_move_across_a_leaf_connection(self) -> None:
        hub, edge = self.regions(hub=3, edge=3)
        self.add_leaf(hub, edge, "SYS", "A")
        self.start_regions(hub, edge)
        self.make(hub[0], "S")
        self.publish_during(hub[:2], lambda: self.send_to(self.at(hub[0]), "S", edge))

    def test_a_move_across_gateways(self) -> None:
        east, west = self.regions(east=3, west=3)
        self.add_gateways(east, west)
        self.start_regions(east, west)
        self.make(east[0], "S")
        self.between(east, west, "delay", 0.03)
        self.publish_during([east[0], west[0]], lambda: self.send_to(self.at(east[0]), "S", west))
