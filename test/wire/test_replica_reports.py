"""What the nodes of a JetStream cluster tell clients and each other: advisories, usage, alternates and /streamz."""

import unittest
from typing import Any

from harness import wait_until
from harness.consumers import Reader
from harness.jetstream import Asker
from harness.jetstream_accounts import TokenAsker, accounts, code
from harness.jetstream_cluster import Node
from harness.nkeys import ACCOUNT, Key, Operator
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase
from harness.status_case import problems

ADVISORY = "$JS.EVENT.ADVISORY"
SYSTEM = {"user": "SYS", "pass": "p"}
OVERHEAD = 31  # of a message in a file, with a subject of one letter


def on(node: Node) -> dict[str, Any]:
    return {"placement": {"tags": [node.name]}}


class TaggedCase(ReplicaCase):
    login = {"user": "A", "pass": "p"}

    def tagged(self, config: str = ON + accounts(A=ON, B=ON)) -> list[Node]:
        nodes = self.plan(f"{config}\nserver_tags: [n{n}]" for n in range(3))
        self.cluster.start()
        return nodes


@troupe_only
class Advisories(TaggedCase):
    def listen(self, node: Node, subject: str) -> list[Reader]:
        """In the stream's account and in the system account; all nodes know of both."""
        readers = [Reader(self, node.server, subject, **login) for login in (self.login, SYSTEM)]
        for other in self.others(node):
            wait_until(lambda o=other: sum(route.get("subscriptions_list", []).count(subject)
                                           for route in o.server.json("/routez?subs=1")["routes"]) == 2, "the interest")
        return readers

    def heard(self, readers: list[Reader], count: int) -> list[Any]:
        own, system = ([reader.document() for _ in range(count)] for reader in readers)
        self.assertEqual([(one["id"], one["account"]) for one in system], [(one["id"], "A") for one in own])
        for one in own:
            self.assertNotIn("account", one)
            self.assertEqual([replica["name"] for replica in one["replicas"]], ["n0", "n1", "n2"])
        return own

    def test_leaders_of_a_stream_and_of_many_consumers(self) -> None:
        node = self.tagged()[0]
        readers = self.listen(node, f"{ADVISORY}.*.LEADER_ELECTED.>")
        stranger = Reader(self, node.server, f"{ADVISORY}.>", user="B", **{"pass": "p"})
        self.stream("LONE", 1)
        first = self.stream()
        self.at(first).consumer("A_SINGLE_ONE", num_replicas=1)
        names = [f"C{n:03}" for n in range(140)]
        for name in names:
            self.at(first).consumer(name)
        expected = [("stream_leader_elected", None)] + [("consumer_leader_elected", name) for name in names]
        for leader in first, self.others(first)[0]:
            self.lead(leader)
            heard = self.heard(readers, len(expected))
            self.assertEqual([(one["type"].removeprefix("io.nats.jetstream.advisory.v1."), one.get("consumer")) for one in heard], expected)
            self.assertEqual({(one["stream"], one["leader"]) for one in heard}, {("S", leader.name)})
        stranger.c.send("PING\r\n").expect("PONG\r\n")

    def test_a_lost_quorum(self) -> None:
        self.tagged()
        last = self.stream()
        self.at(last).consumer()
        readers = self.listen(last, f"{ADVISORY}.*.QUORUM_LOST.>")
        self.kill(*self.others(last))
        stream, consumer = self.heard(readers, 2)
        self.assertEqual([stream["type"], consumer["type"], consumer["consumer"], "leader" in stream],
                         [f"io.nats.jetstream.advisory.v1.{of}_quorum_lost" for of in ("stream", "consumer")] + ["C", False])
        self.assertEqual([replica["name"] for replica in stream["replicas"] if not replica.get("offline")], [last.name])
        wait_until(lambda: "'A > S' has NO quorum" in last.server.log(), "the warning")

    def test_the_meta_leader(self) -> None:
        old = self.named(self.tagged("jetstream { domain: hub }\n" + accounts(A=ON))[0].meta()["leader"])
        node = self.others(old)[0]
        _, system = self.listen(node, f"{ADVISORY}.DOMAIN.LEADER_ELECTED")
        self.kill(old)
        heard = system.document()
        self.cluster.await_health()
        self.assertEqual([heard[f] for f in ("type", "leader", "cluster", "domain")],
                         ["io.nats.jetstream.advisory.v1.domain_leader_elected", node.meta()["peer"], "west", "hub"])


@troupe_only
class Usage(TaggedCase):
    def await_room(self, a: Asker, stream: str, room: int) -> None:
        """Until exactly so many bytes fit into this empty stream."""
        def fits(size: int) -> bool:
            error = code(a.publish(stream, "x" * (size - OVERHEAD)))
            self.assertIn(error, (None, 10002))
            a.api(f"STREAM.PURGE.{stream}")
            return error is None

        wait_until(lambda: fits(room) and not fits(room + 1), f"room for {room} bytes in {stream}")

    def test_a_plain_limit_counts_every_replica_on_every_server(self) -> None:
        n0, n1, _ = self.tagged(ON + accounts(A="jetstream { max_file: 9000, max_mem: 9000 }", B=ON))
        a, b = self.at(n0), Caller(self, n0.server, user="B", **{"pass": "p"})
        a.create("H", **on(n0))
        a.create("R", num_replicas=3)
        for caller, name, storage in (a, "F", "file"), (a, "M", "memory"), (b, "F", "file"):
            caller.create(name, storage=storage, **on(n1))
            caller.publish(name, "x" * (3000 - OVERHEAD))
        self.await_room(a, "R", 2000)
        a.publish("R", "x" * (1000 - OVERHEAD))
        self.await_room(a, "H", 3000)
        n0.stop()
        self.cluster.start(n0)
        a = self.at(n0)
        self.await_room(a, "H", 3000)
        self.kill(n1)
        self.cluster.await_health()
        self.await_room(a, "H", 3000)
        self.assertTrue(a.insist("$JS.API.STREAM.DELETE.F")["success"])
        self.await_room(a, "H", 6000)

    def test_usage_follows_a_stream_that_scales_and_moves(self) -> None:
        n0, n1, n2 = self.tagged(ON + accounts(A="jetstream { max_file: 9000 }"))
        a = self.at(n0)
        a.create("H", **on(n0))
        a.create("F", **on(n1))
        a.publish("F", "x" * (2000 - OVERHEAD))
        for change, servers in (on(n2), ["n2"]), ({}, ["n2"]), ({"num_replicas": 3}, ["n0", "n1", "n2"]):
            self.assertNotIn("error", a.insist("$JS.API.STREAM.UPDATE.F", {"name": "F", **change}))
            wait_until(lambda s=servers: [one["name"] for one in n0.server.json("/streamz")["streams"][0]["servers"]] == s
                       and "desired" not in self.group("F"), "the change")
            self.await_room(a, "H", 9000 - 2000 * len(servers))

    def test_a_tier_counts_its_own_streams_once(self) -> None:
        op, key = Operator(), Key(ACCOUNT)
        tiers = {"R1": {"disk_storage": 5000}, "R3": {"disk_storage": 4000}}
        n0, n1, _ = self.tagged(ON + op.config((key, op.account(key, {"tiered_limits": tiers}))) + f"system_account: {op.system.public}")
        a = TokenAsker(self, n0.server, key)
        for name, config in {"H": on(n0), "F": on(n1), "R": {"num_replicas": 3}, "S": {"num_replicas": 3}}.items():
            a.create(name, **config)
        for name in "FS":
            a.publish(name, "x" * (3000 - OVERHEAD))
        self.await_room(a, "H", 2000)
        self.await_room(a, "R", 1000)
        wait_until(lambda: "error" not in a.publish("F", "x" * (2000 - OVERHEAD)), "n1 to learn that H is empty")
        wait_until(lambda: [one["account"] for one in problems(n0.server, "storage_full")] == [key.public], "the problem")
        a.api("STREAM.PURGE.F")
        self.await_room(a, "H", 5000)

    def test_replication_counts_as_traffic_of_the_account(self) -> None:
        self.tagged()
        leader = self.stream()

        def sent() -> Any:
            return next(one["sent"]["routes"] for one in leader.server.json("/accstatz?unused=1")["account_statz"] if one["acc"] == "A")

        self.at(leader).store("s.a")
        before = sent()
        self.at(leader).api("STREAM.PURGE.S", {"seq": 1000})
        self.at(leader).store("s.a", "x" * 100_000)
        self.assertIn(sent()["msgs"] - before["msgs"], range(2, 10))  # a late answer of the API may count too
        self.assertIn(sent()["bytes"] - before["bytes"], range(200_000, 210_000))

    def test_each_node_lists_all_streams(self) -> None:
        n0, n1, n2 = self.tagged()
        a = self.at(n0)
        a.create("F", storage="memory", **on(n1))
        a.consumer(stream="F")
        a.publish("F", "x")
        self.stream()
        self.lead(n1)
        lone = {"account": "A", "name": "F", "subjects": ["F"], "storage": "memory", "messages": 1,
                "bytes": a.api("STREAM.INFO.F")["state"]["bytes"], "consumers": 1}
        for node in n0, n1, n2:
            wait_until(lambda n=node: n.server.json("/streamz?limit=1")
                       == {"streams": [{**lone, "leader": "n1", "servers": [{"name": "n1"}]}], "total": 2}, "the figures")
        self.kill(n1)
        wait_until(lambda: n0.server.json("/streamz?acc=A&offset=1")["streams"][0].get("leader") == self.leader().name, "the new leader")
        self.assertEqual(n0.server.json("/streamz")["streams"][0], {**lone, "servers": [{"name": "n1", "offline": True}]})
        self.assertEqual([n0.server.json("/streamz?acc=B"), n0.server.http("/streamz?limit=-1")[0]], [{"streams": [], "total": 0}, 400])


@troupe_only
class Consumers(ReplicaCase):
    def await_everywhere(self, field: str, expected: list[Any]) -> None:
        """This field of `delivered` and `ack_floor`, in each replica's /jsz."""
        def shown(node: Node) -> list[Any]:
            (stream,) = node.server.json("/jsz?consumers=1")["account_details"][0]["stream_detail"]
            return [one[part].get(field) for one in stream.get("consumer_detail", []) for part in ("delivered", "ack_floor")]
        wait_until(lambda: all(shown(node) == expected for node in self.cluster.nodes), f"{field} {expected}")

    def test_a_create_can_be_repeated(self) -> None:
        self.form()
        a = self.at(self.stream())
        self.assertEqual([code(a.api("CONSUMER.CREATE.S.C", {"stream_name": "S", "action": "create", "config": {"name": "C", **more}}))
                          for more in ({}, {}, {"description": "another"})], [None, None, 10148])

    def test_the_shown_configuration_is_taken_after_each_update_of_the_stream(self) -> None:
        self.form()
        a = self.at(self.stream())
        a.consumer(num_replicas=1)
        config = a.api("STREAM.INFO.S")["config"]
        for change in ({"retention": "interest"}, {"num_replicas": 1}):
            config |= change
            self.assertNotIn("error", a.api("STREAM.UPDATE.S", config))
            shown = a.insist("$JS.API.CONSUMER.INFO.S.C")["config"]
            self.assertEqual(shown["num_replicas"], config["num_replicas"])
            self.assertNotIn("error", a.insist("$JS.API.CONSUMER.CREATE.S.C", {"stream_name": "S", "config": shown | {"description": str(change)}}))

    def test_last_active_outlives_all_leaders(self) -> None:
        self.form()
        leader = self.stream()
        a = self.at(leader)
        a.consumer()
        a.store("s.a")
        a.ask(self.reader(leader).pull().next().reply)
        times = [a.api("CONSUMER.INFO.S.C")[part]["last_active"] for part in ("delivered", "ack_floor")]
        self.cluster.kill()
        self.cluster.start()
        self.await_everywhere("last_active", times)

    def test_a_filtered_consumer_with_nothing_to_do_stands_at_the_end(self) -> None:
        self.form()
        leader = self.stream()
        a, reader = self.at(leader), self.reader(leader)
        a.consumer(filter_subject="s.a")
        for letter in "abbb":
            a.store(f"s.{letter}")
        a.ask(reader.pull().next().reply)
        reader.pull()
        self.await_everywhere("stream_seq", [4, 1])


@troupe_only
class Copies(TaggedCase):
    def test_alternates(self) -> None:
        n0, n1, n2 = self.tagged()
        a = self.at(n0)
        a.create("S", **on(n1))
        a.create("M", mirror={"name": "S"}, **on(n2))
        a.create("COPY", sources=[{"name": "S"}])
        wait_until(lambda: a.api("STREAM.INFO.S").get("alternates") == [{"name": name, "cluster": "west"} for name in "SM"], "the mirror")
        self.assertNotIn("alternates", a.api("STREAM.INFO.M"))
        a.api("STREAM.DELETE.M")
        wait_until(lambda: "alternates" not in a.api("STREAM.INFO.S"), "the end of the mirror")

    def test_each_node_fails_in_turn_while_messages_are_copied(self) -> None:
        nodes = self.tagged()
        self.stream()
        self.stream("T", 1, **on(nodes[0]))
        a = self.at(nodes[0])
        a.create("LONE", mirror={"name": "S"}, **on(nodes[1]))
        a.create("MIRROR", mirror={"name": "T"}, num_replicas=3)
        a.create("BOTH", sources=[{"name": "S"}, {"name": "T"}], num_replicas=3)
        sent: dict[str, list[bytes]] = {"s": [], "t": []}

        def send(via: Node, streams: str) -> None:
            for to in streams * 5:
                sent[to].append(f"{to}{len(sent[to])}".encode())
                self.at(via).store(f"{to}.a", sent[to][-1].decode())

        for node in nodes:
            via = self.others(node)[0]
            for copy in "MIRROR", "BOTH":
                self.lead(node, copy)
            send(via, "st")
            self.kill(node)
            send(via, "s")
            self.cluster.start(node)
        a = self.at(nodes[0])
        wait_until(lambda: [a.api(f"STREAM.INFO.{name}")["state"]["messages"] for name in ("LONE", "MIRROR", "BOTH")] == [30, 15, 45], "the copies", 30)
        self.assertEqual([list(a.bodies(name).values()) for name in ("LONE", "MIRROR")], [sent["s"], sent["t"]])
        self.assertEqual(sorted(a.bodies("BOTH").values(), key=lambda body: body[0]), sent["s"] + sent["t"])


if __name__ == "__main__":
    unittest.main()
