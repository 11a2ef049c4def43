"""The server that holds publishes for a stream's leader: its limits, and its routes' permissions."""

import json
import signal

from harness.client import pub
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.replica_case import ON, Caller, ReplicaCase
from harness.server import wait_until

MIB = 1 << 20


class Senders(ReplicaCase):
    def entry_and_leader(self) -> tuple[Node, Node]:
        """Returns the entry, and the server of a stream with one replica."""
        self.lines = self.plan_behind_lines([ON + "reactors: 1\nmax_payload: 64MB\nmax_pending: 256MB\n"] * 3)
        self.cluster.start()
        leader = self.stream(replicas=1, max_msg_size=1024)
        entry = self.others(leader)[0]
        self.at(entry).store("s.a")
        return entry, leader

    def test_a_publisher_pauses_until_its_publishes_are_confirmed(self) -> None:
        entry, leader = self.entry_and_leader()
        leader.server.signal(signal.SIGSTOP)
        a, watcher = self.at(entry), self.reader(entry, "s.last")
        a.c.send(pub("s.a", "") * 50_001 + pub("s.last", ""))
        watcher.next()
        a.c.send(pub("s.last", "", a.inbox + ".last"))
        for _ in range(20):
            watcher.c.fence()
        leader.server.signal(signal.SIGCONT)
        self.assertEqual(json.loads(a.parts(a.c.read_op())[1])["seq"], 50_004)

    def test_many_publishers_are_refused_beyond_the_budget(self) -> None:
        entry, _ = self.entry_and_leader()
        large = pub("s.a", "x" * (43 * MIB))
        # A held publish expires after 15 s at most, so the slow uploads come first, but for their ends.
        publishers = [Caller(self, entry.server).c.send(large[:-3]) for _ in range(3)]
        for line in self.lines:
            line.rate = MIB
        for publisher in publishers:
            publisher.send(large[-3:])
        wait_until(lambda: sum(one["in_bytes"] for one in entry.server.json("/connz")["connections"]) >= 129 * MIB, "the publishes")
        head, text = self.at(entry).ask("s.a")
        self.assertTrue(head.startswith(b"NATS/1.0 429"), text)
        self.assertIn(b"too many publishes wait", text)
        for line in self.lines:
            line.rate = 0
        a, answers = self.at(entry), []

        def is_stored() -> bool:
            head, text = a.ask("s.a", str(len(answers)))
            answers.append({"refused": True} if head else json.loads(text))
            return bool(answers[-1].get("seq"))

        wait_until(is_stored, "room")
        # On a slow machine a try can end with 10008 behind the large ones, which leaves open whether it is stored.
        unknown = [b"%d" % n for n, answer in enumerate(answers) if code(answer) == 10008]
        _, *stored = a.bodies().values()
        self.assertEqual(stored, [body for body in unknown if body in stored] + [b"%d" % (len(answers) - 1)], answers[-5:])

    def test_a_subject_that_routes_deny_holds_up_no_other(self) -> None:
        rule = '{ allow: ["s.>", "_INBOX.>", "$JS.>", "$SYS.>", "$NRG.>"], deny: "s.denied" }'
        for node in self.plan([ON] * 3):
            node.cluster_options = f"permissions {{ import: {rule}, export: {rule} }}"
        self.cluster.start()
        leader = self.stream()
        self.await_current()
        a = self.at(self.others(leader)[0])
        a.store("s.a")
        a.c.send(pub("s.denied", ""))
        self.assertEqual(a.publish("s.a")["seq"], 2)
        leader.kill()
        self.assertEqual(a.publish("s.a")["seq"], 3)

    def test_a_server_that_no_receipt_may_reach_gets_plain_answers(self) -> None:
        *members, plain = self.plan([ON] * 3 + [""])
        plain.cluster_options = 'permissions { import: ["_INBOX.>", "$SYS.>"], export: ">" }'
        plain.start()
        for node in members:
            node.routes = members
            node.start()
        self.cluster.await_health(members)
        self.stream()
        a = self.at(plain)
        a.store("s.a")
        self.assertEqual(a.publish("s.a")["seq"], 2)
