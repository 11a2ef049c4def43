"""A sound JetStream cluster: one answer through any node, placement and step-downs."""

import collections
import json
import signal
import unittest
from typing import Any

from harness import Server, free_port, pub, wait_until
from harness.consumers import Reader, seqs
from harness.jetstream_accounts import accounts, code, next_json
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase


def reason(answer: Any) -> tuple[int | None, str]:
    return code(answer), answer.get("error", {}).get("description", "")


@troupe_only
class Answers(ReplicaCase):
    def test_one_for_each_request_through_each_node_and_a_plain_one(self) -> None:
        nodes = self.plan([ON, ON, ON, ""])
        nodes[3].start()
        for node in nodes[:3]:
            node.start()
        self.cluster.await_health(nodes[:3])
        self.at(nodes[3]).insist("$JS.API.INFO")
        answers: collections.Counter[str] = collections.Counter()
        clients = [self.client(node.server).send(f"SUB r.{node}.* 1\r\n") for node in nodes]
        for node, c in zip(nodes, clients, strict=True):
            for name, replicas in ((f"A{node}", 1), (f"B{node}", 3)):
                config = {"name": name, "num_replicas": replicas}
                consumer = {"stream_name": name, "config": {"durable_name": "C"}}
                for subject, body, expected in [
                    (f"$JS.API.STREAM.INFO.{name}", "", 10059), (f"$JS.API.STREAM.CREATE.{name}", config, None), (name, "x", None),
                    (f"$JS.API.STREAM.CREATE.{name}", config, None), (f"$JS.API.STREAM.CREATE.{name}", {**config, "max_msgs": 1}, 10058),
                    (f"$JS.API.STREAM.UPDATE.{name}", {**config, "max_msgs": 9}, None), (f"$JS.API.STREAM.INFO.{name}", "", None),
                    (f"$JS.API.STREAM.MSG.GET.{name}", {"seq": 1}, None), (f"$JS.API.CONSUMER.CREATE.{name}.C", consumer, None),
                    (f"$JS.API.CONSUMER.INFO.{name}.C", "", None), (f"$JS.API.CONSUMER.LIST.{name}", "", None),
                    (f"$JS.API.CONSUMER.DELETE.{name}.C", "", None), (f"$JS.API.CONSUMER.INFO.{name}.C", "", 10014),
                    ("$JS.API.STREAM.NAMES", "", None), ("$JS.API.STREAM.LIST", "", None), ("$JS.API.INFO", "", None),
                    (f"$JS.API.STREAM.PURGE.{name}", "", None), (f"$JS.API.STREAM.DELETE.{name}", "", None),
                    (f"$JS.API.STREAM.DELETE.{name}", "", 10059),
                ]:
                    reply = f"r.{node}.{len(answers)}"
                    to, answer = next_json(c.send(pub(subject, body and json.dumps(body), reply)))
                    answers[to] += 1
                    self.assertEqual((to, code(answer)), (reply, expected), (subject, answer))
        for node in nodes[:3]:
            node.stop()  # a late second answer is out by now
        self.assertEqual([[op for op in c.wait_closed().split(b"\r\n") if op.startswith(b"MSG")] for c in clients[:3]], [[]] * 3)
        clients[3].fence()

    def test_a_request_follows_the_publishes_before_it(self) -> None:
        nodes = self.form()
        self.stream()
        self.stream("T", 1)
        for name in "ST":
            for n, node in enumerate(nodes * 5, 1):
                self.at(node).c.send(pub(name.lower() + ".a") * 20)
                self.assertEqual(self.at(node).api(f"STREAM.INFO.{name}")["state"]["messages"], 20 * n)

    def test_rival_requests_through_all_nodes(self) -> None:
        nodes = self.form()

        def race(call: str, **config: Any) -> list[int]:
            for n, node in enumerate(nodes):
                body = json.dumps({"name": "S", "num_replicas": 3, "max_msgs": n + 1, **config}) if config else ""
                self.at(node).c.send(pub(f"$JS.API.STREAM.{call}.S", body, self.at(node).inbox + ".race"))
            return sorted(code(next_json(self.at(node).c)[1]) or 0 for node in nodes)

        for storage in ("file", "memory") * 3:
            self.assertEqual(race("CREATE", storage=storage), [0, 10058, 10058])
            self.assertEqual(race("UPDATE", storage=storage), [0, 0, 0])
            self.assertEqual([self.at(node).publish("S")["seq"] for node in nodes], [1, 2, 3])
            self.assertEqual(race("DELETE"), [0, 10059, 10059])

    def test_one_three_and_five_replicas(self) -> None:
        nodes = self.form(size=5)
        for replicas in (1, 3, 5):
            name = f"R{replicas}"
            leader = self.stream(name, replicas)
            group = self.group(name)
            names = [peer["name"] for peer in group.get("replicas", [])]
            self.assertEqual((group["name"], len(names), names), ("west", replicas - 1, sorted(set(names) - {leader.name})))
            self.assertRegex(group.get("raft_group", ""), rf"^S-R{replicas}F-\w{{8}}$" if replicas > 1 else "^$")
            self.assertEqual([self.at(node).store(f"r{replicas}.a", node.name) for node in nodes], [1, 2, 3, 4, 5])
            self.assertEqual(self.at(nodes[4]).consumer(stream=name)["cluster"]["leader"], leader.name)
            self.assertEqual(seqs(self.reader(nodes[2]).drain(f"{name}.C")), [1, 2, 3, 4, 5])
        used = sum(s["state"]["bytes"] * s["config"]["num_replicas"] for s in self.at(nodes[0]).api("STREAM.LIST")["streams"])
        wait_until(lambda: self.at(nodes[3]).api("INFO")["storage"] == used, "the usage of all replicas")
        for seq in (6, 7):
            self.kill(self.leader("R5"))
            self.assertEqual(self.at(self.others()[0]).store("r5.a"), seq)

    def test_max_payload_bounds_messages_and_not_replication(self) -> None:
        for size in (2000, 4_000_000):
            nodes = self.form(f"{ON}max_payload: {size}")
            self.stream()
            self.at(nodes[0]).c.send(pub("s.a", bytes(size)) * 2)
            self.assertEqual(self.at(nodes[0]).publish("s.a", bytes(size))["seq"], 3)
            for node in nodes:
                # A sanitized server may need more than a request's 3 s for these bytes.
                self.assertEqual(self.at(node).insist("$JS.API.STREAM.INFO.S", "{}".center(size))["state"]["messages"], 3)
            for node in nodes:
                self.lead(node).consumer(node.name)
                self.assertEqual([len(d.body) for d in self.reader(nodes[0]).drain(f"S.{node}")], [size] * 3)
            self.cluster.stop()


@troupe_only
class Subscriptions(ReplicaCase):
    def test_an_account_that_reloads_add_node_by_node(self) -> None:
        def config(*names: str) -> str:
            return ON + "accounts {" + "".join(f"{n} {{ jetstream: enabled, users: [{{user: {n}, password: p}}] }}\n" for n in names) + "}"

        nodes = self.form(config("A"))
        for node in nodes:
            node.reload(config("A", "B"))
        self.login = {"user": "B", "pass": "p"}
        self.at(nodes[0]).insist("$JS.API.STREAM.CREATE.S", {"name": "S", "num_replicas": 3})
        self.lead(nodes[0])
        for node in nodes:
            self.assertEqual(code(self.at(node).api("STREAM.MSG.GET.S", {"seq": 1})), 10037)

    def test_a_stream_that_stores_acks_leaves_them_to_its_consumer_too(self) -> None:
        a = self.at(self.form()[0])
        a.create("S", subjects=["s", "$JS.ACK.>"], no_ack=True, num_replicas=3)
        a.consumer(filter_subject="s")
        a.c.send(pub("s"))
        a.c.send(pub(self.reader(self.others()[1]).pull().next().reply, "+ACK"))
        wait_until(lambda: a.api("CONSUMER.INFO.S.C")["ack_floor"]["consumer_seq"] == 1, "the ack")
        self.assertEqual(a.bodies(), {1: b"", 2: b"+ACK"})

    def test_a_push_consumer_delivers_into_a_stream(self) -> None:
        a = self.at(self.form()[0])
        for name in "ST":
            a.create(name, num_replicas=3)
        a.publish("S", "x")
        a.consumer(deliver_subject="T", ack_policy="none")
        wait_until(lambda: a.bodies("T") == {1: b"x"}, "the delivery")


@troupe_only
class Links(ReplicaCase):
    def check_failover(self, far: Server, entry: Node, api: str = "$JS.API") -> Caller:
        """A client of that server uses a replicated stream, whose leader ends."""
        a = Caller(self, far)
        self.assertNotIn("error", a.insist(f"{api}.STREAM.CREATE.S", {"name": "S", "num_replicas": 3}))
        self.assertNotIn("error", a.insist(f"{api}.CONSUMER.CREATE.S.C", {"stream_name": "S", "config": {"durable_name": "C"}}))
        self.assertEqual(a.publish("S")["seq"], 1)
        old = self.others(entry)[0]
        self.lead(old)
        self.kill(old)
        self.leader()
        self.assertEqual(a.store("S"), 2)
        self.assertEqual(seqs(Reader(self, far).pull(api=api, batch=2).take(2)), [1, 2])
        return a

    def test_a_plain_node_turns_away_from_a_silent_one(self) -> None:
        nodes = self.form()
        plain = self.server_with(f'cluster {{ name: west, listen: "127.0.0.1:-1", routes: ["{nodes[0].url}"] }}')
        a = Caller(self, plain)
        wait_until(lambda: len({route["remote_name"] for route in plain.json("/routez")["routes"]}) == 3, "its routes")
        for _ in range(20):
            a.insist("$JS.API.INFO")
        chosen = max(nodes, key=lambda node: node.server.json("/jsz")["api"]["total"])

        def is_answered() -> bool:
            return any(b'"streams"' in op for op in a.c.send(pub("$JS.API.INFO", "", f"{a.inbox}.late")).read_to_fence())

        chosen.server.signal(signal.SIGSTOP)
        wait_until(is_answered, "an answer of another node")

    def test_a_leaf_node_with_its_own_domain_uses_and_mirrors_a_stream(self) -> None:
        ports = [free_port() for _ in range(3)]
        hub = self.plan(f'jetstream {{ domain: hub }}\nleafnodes {{ listen: "127.0.0.1:{port}" }}' for port in ports)[0]
        self.cluster.start()
        url = f"nats://127.0.0.1:{ports[0]}"
        a = self.check_failover(self.server_with(f'jetstream {{ domain: edge }}\nleafnodes {{ remotes: [{{url: "{url}"}}] }}'), hub, "$JS.hub.API")
        a.create("M", mirror={"name": "S", "external": {"api": "$JS.hub.API"}})
        wait_until(lambda: len(a.bodies("M")) == 2, "the copy")
        self.assertEqual(self.at(hub).api("STREAM.NAMES")["streams"], ["S"])

    def test_a_cluster_without_jetstream_behind_a_gateway(self) -> None:
        ports = [free_port() for _ in range(3)]
        west = self.plan(f'{ON}gateway {{ name: west, listen: "127.0.0.1:{port}" }}' for port in ports)[0]
        self.cluster.start()
        far = self.server_with(f'gateway {{ name: east, listen: "127.0.0.1:-1", gateways: [{{name: west, url: "nats://127.0.0.1:{ports[0]}"}}] }}')
        for node in self.cluster.nodes:
            wait_until(lambda n=node: n.server.json("/gatewayz")["outbound_gateways"], "the way back")
        self.check_failover(far, west)


@troupe_only
class Placement(ReplicaCase):
    def test_tags_room_and_their_errors(self) -> None:
        nodes = self.plan(f'server_tags: [all, "own:{n}"]\njetstream {{ max_mem: {10_000 * (n + 1)} }}' for n in range(3))
        self.cluster.start()
        for n, node in enumerate(nodes):
            self.assertIs(self.stream(f"T{n}", 1, placement={"tags": [f"own:{n}"]}), node)
        self.assertIs(self.stream("M", 1, storage="memory", max_bytes=25_000), nodes[2])
        self.stream("ALL", placement={"cluster": "west", "tags": ["all"]})
        refused: list[tuple[dict[str, Any], str]] = [
            ({"num_replicas": 5}, ""), ({"placement": {"cluster": "east"}}, ""),
            ({"placement": {"tags": ["x"]}}, ", tags not matched ['x']"), ({"placement": {"tags": ["!all"]}}, ", tags excluded ['all']"),
            ({"num_replicas": 3, "placement": {"tags": ["own:1"]}}, ", tags not matched ['own:1']"),
            ({"num_replicas": 3, "storage": "memory", "max_bytes": 8000}, ", insufficient storage")]
        for config, why in refused:
            with self.subTest(config):
                self.assertEqual(reason(self.at(nodes[1]).api("STREAM.CREATE.X", {"name": "X", **config})),
                                 (10005, "no suitable peers for placement" + why))
        for config in ({"placement": {"preferred": "n1"}}, {"num_replicas": 3, "persist_mode": "async"}):
            self.assertEqual(code(self.at(nodes[1]).api("STREAM.CREATE.X", {"name": "X", **config})), 10052)
        too_many = {"stream_name": "T0", "config": {"durable_name": "C", "num_replicas": 3}}
        self.assertEqual(code(self.at(nodes[1]).api("CONSUMER.CREATE.T0.C", too_many)), 10126)

    def test_unique_tag_by_reload(self) -> None:
        zones = [f'server_tags: ["az:{zone}"]\n' for zone in "aab"]
        nodes = self.plan(tags + ON for tags in zones)
        self.cluster.start()
        self.stream("BEFORE")
        for node, tags in zip(nodes, zones, strict=True):
            node.reload(tags + 'jetstream { unique_tag: "az:" }\n')
        a, names = self.at(nodes[0]), (f"X{n}" for n in range(10_000))

        def is_refused() -> bool:
            name = next(names)
            answer = a.api(f"STREAM.CREATE.{name}", {"name": name, "num_replicas": 3, "storage": "memory"})
            return "error" in answer and reason(answer) == (10005, "no suitable peers for placement, server tag not unique")

        wait_until(is_refused, "the meta leader to apply the tag")
        self.stream("APART", 2)
        self.assertIn("n2", [self.group("APART")["leader"], self.group("APART")["replicas"][0]["name"]])

    def test_streams_and_leaders_are_spread(self) -> None:
        nodes = self.form()
        self.assertCountEqual([self.stream(f"A{n}", 1) for n in range(6)], nodes * 2)
        self.assertCountEqual([self.stream(f"B{n}") for n in range(3)], nodes)


@troupe_only
class Operations(ReplicaCase):
    login = {"user": "A", "pass": "p"}

    def setUp(self) -> None:
        self.nodes = self.form(ON + accounts(A=ON))
        self.a = self.at(self.nodes[0])
        self.system = Caller(self, self.nodes[1].server, user="SYS", **{"pass": "p"})

    def check_refusals(self, caller: Caller, call: str, leader: str) -> None:
        for placement, why in [({"preferred": leader}, f'preferred server "{leader}" is already leader'),
                               ({"preferred": "x"}, 'preferred server "x" not known'), ({"tags": ["x"]}, "no replacement peer connected"),
                               ({"cluster": "east"}, "no replacement peer connected")]:
            self.assertEqual(reason(caller.api(call, {"placement": placement})), (10005, why))
        self.assertEqual(code(caller.api(call, "{")), 10025)

    def test_step_down_of_a_stream_and_of_its_consumer(self) -> None:
        elected = self.reader(self.nodes[0], "$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.S")
        leader = self.stream()
        self.a.consumer()
        self.assertEqual(elected.document()["leader"], leader.name)
        for seq, call in enumerate(("STREAM.LEADER.STEPDOWN.S", "CONSUMER.LEADER.STEPDOWN.S.C") * 2, 1):
            self.await_current()
            self.check_refusals(self.a, call, leader.name)
            wanted = self.others(leader)[-1] if seq > 2 else None
            self.assertTrue(self.a.api(call, {"placement": {"preferred": wanted.name}} if wanted else "")["success"])
            before, leader = leader, self.named(elected.document()["leader"])
            self.assertIn(leader, [wanted] if wanted else self.others(before))
            self.assertEqual([self.a.api(info)["cluster"]["leader"] for info in ("STREAM.INFO.S", "CONSUMER.INFO.S.C")], [leader.name] * 2)
            self.assertEqual(self.a.store("s.a"), seq)
        self.assertEqual([code(self.a.api(call)) for call in ("STREAM.LEADER.STEPDOWN.X", "CONSUMER.LEADER.STEPDOWN.S.X")], [10059, 10014])
        only = self.stream("T", 1)
        self.assertTrue(self.a.api("STREAM.LEADER.STEPDOWN.T")["success"])
        self.assertIs(self.leader("T"), only)

    def test_step_down_of_the_meta_leader(self) -> None:
        for n in range(2):
            before = self.nodes[0].meta()["leader"]
            self.check_refusals(self.system, "META.LEADER.STEPDOWN", before)
            allowed = [node.name for node in self.others(self.named(before))][n:]
            self.assertTrue(self.system.api("META.LEADER.STEPDOWN", {"placement": {"preferred": allowed[0]}} if n else "")["success"])
            self.stream(f"S{n}")
            wait_until(lambda names=allowed: all(node.meta().get("leader") in names for node in self.nodes), "the new meta leader")
        leader = self.nodes[0].meta()["leader"]
        self.assertTrue(self.a.has_no_responders("$JS.API.META.LEADER.STEPDOWN") or "error" in self.a.api("META.LEADER.STEPDOWN"))
        self.stream()
        self.assertEqual(self.nodes[0].meta()["leader"], leader)


if __name__ == "__main__":
    unittest.main()
