"""A server that falls silent, or whose disk hangs, harms no client of the others. Its own clients get no old values."""

import json
import signal
import time

from harness import pub, run_binary, wait_until
from harness.balancer import Balancer
from harness.consumers import Reader
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.lane_case import FLAG
from harness.regions import RegionCase
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase

MB = 1 << 20
GET = "$JS.API.DIRECT.GET.S.s.key"


def route_ids(node: Node) -> set[int]:
    return {route["rid"] for route in node.server.json("/routez")["routes"]}


def readiness(node: Node) -> int:
    return node.server.http("/healthz?js-server-only=1")[0]


def await_interest(sender: Caller, reader: Reader) -> None:
    def has_arrived() -> bool:
        sender.c.send(pub(reader.inbox, "probe")).fence()
        return bool(reader.c.read_to_fence())

    wait_until(has_arrived, f"the interest in {reader.inbox}")


def leader_known_to(node: Node) -> str:
    (account,) = node.server.json("/jsz?streams=1")["account_details"]
    return account["stream_detail"][0]["cluster"].get("leader", "")


@troupe_only
class Silent(ReplicaCase):
    def test_queue_groups_gets_and_calls_avoid_it_and_a_pause_costs_nothing(self) -> None:
        *servers, plain = self.plan([ON] * 4 + [""])
        for node in servers:
            node.routes = servers
        self.cluster.start(*servers)
        plain.start()
        leader = self.stream(allow_direct=True)
        self.at(leader).store("s.key", "value")
        self.await_current()
        followers = [self.named(peer["name"]) for peer in self.group()["replicas"]]
        (outsider,) = self.others(leader, plain, *followers)
        silent = followers[0]
        worker, watcher = Reader(self, leader.server, "jobs", "q"), self.reader(silent, "events")
        absent = Reader(self, silent.server, "jobs", "q")
        for entry in outsider, plain:
            for reader in watcher, absent:
                await_interest(self.at(entry), reader)
            wait_until(lambda entry=entry: len(entry.server.json("/routez")["routes"]) == 16, "all routes")
        before = [route_ids(node) for node in self.others(silent)]
        silent.server.signal(signal.SIGSTOP)
        for entry in outsider, plain:
            a = self.at(entry)

            def reaches_only_the_worker(a: Caller = a) -> bool:
                job = f"{a.inbox}.{a.n}"
                a.c.send(pub("jobs", job) * 40)
                a.store("s.mark")  # on the same route, behind the jobs
                return sum(op.endswith(f"{job}\r\n".encode()) for op in worker.c.read_to_fence()) == 40

            wait_until(reaches_only_the_worker, f"the verdict of {entry}")
            self.assertEqual({a.ask(GET)[1] for _ in range(40)}, {b"value"})
            self.assertEqual(a.insist("$JS.API.STREAM.NAMES")["streams"], ["S"])
            a.c.send(pub("events", entry.name) * 100).fence()
        silent.server.signal(signal.SIGCONT)
        left = 200
        while left:
            left -= watcher.next().body != b"probe"
        self.assertEqual([route_ids(node) for node in self.others(silent)], before)

    def test_its_stream_stops_no_subscriber(self) -> None:
        self.form()
        silent = self.stream(replicas=1)
        entry = self.others(silent)[0]
        a, watcher = self.at(entry), self.reader(entry, "s.last")
        a.store("s.a")
        silent.server.signal(signal.SIGSTOP)
        began = time.monotonic()
        a.c.send(pub("s.a", "x", f"{a.inbox}.held"))
        a.c.send(pub("s.a", "x" * (MB // 4)) * 400 + pub("s.last", ""))
        watcher.next()
        self.assertEqual(code(json.loads(a.parts(a.c.read_op())[1])), 10008)
        self.assertLess(time.monotonic() - began, 12, "the publisher has waited as for a slow route, or more than once")
        wait_until(lambda: "handover_failed" in entry.problems(), "the loss in /statusz")
        silent.server.signal(signal.SIGCONT)
        a.store("s.a")


@troupe_only
class BehindGateway(RegionCase):
    def test_the_gateway_moves_to_another_server(self) -> None:
        west, east = self.regions(west=2, east=3)
        self.add_gateways(west, east)
        self.start_regions(west, east)
        self.make(east[0], "S")
        a = self.at(west[0])
        a.store("s.a")

        def far_end() -> str:
            outbound = west[0].server.json("/gatewayz").get("outbound_gateways", {})
            return outbound.get("east", {}).get("connection", {}).get("name", "")

        silent = next(node for node in east if node.server.json("/varz")["server_id"] == far_end())
        silent.server.signal(signal.SIGSTOP)
        before = far_end()
        wait_until(lambda: far_end() not in ("", before), "a gateway to another server")
        self.assertEqual(a.store("s.a"), 2)


@troupe_only
class HangingDisk(ReplicaCase):
    def begin(self) -> list[Node]:
        for node in self.plan([ON] * 3):
            node.flags = [FLAG]
        self.cluster.start()
        return self.cluster.nodes

    def order(self, node: Node, what: str) -> None:
        done = run_binary("fail", "lane", str(node.server.pid), "--name", "raft-log", what)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_its_clients_are_served_by_the_others(self) -> None:
        self.begin()
        leader = self.stream(allow_direct=True)
        self.at(leader).store("s.key", "old")
        self.await_current()
        sick = self.others(leader)[0]
        a = self.at(sick)
        self.order(sick, "--hang")
        try:
            a.store("s.key", "new")
            wait_until(lambda: readiness(sick) == 503, "a bad readiness probe", 15)
            self.assertNotEqual(sick.trouble(), "")
            self.assertEqual(sick.server.http("/healthz?js-enabled-only=1")[0], 200)
            wait_until(lambda: not leader_known_to(sick), "a replica without a leader", 30)
            self.assertEqual({a.ask(GET)[1] for _ in range(20)}, {b"new"})
            a.create("OTHER", num_replicas=2)
            self.assertEqual(a.api("STREAM.NAMES")["streams"], ["OTHER", "S"])
            self.assertEqual([(readiness(node), node.trouble()) for node in self.others(sick)], [(200, "")] * 2)
            wait_until(lambda: "its disk does not answer" in json.dumps(leader.server.json("/statusz")), "the leader's report", 30)
            self.assertIn("replicas are out of service", json.dumps(sick.server.json("/statusz")))
            self.assertFalse({"no_stream_leader", "no_meta_leader"} & set(sick.problems()))
            self.assertNotIn("NO quorum", sick.server.log())
        finally:
            self.order(sick, "--release")
        self.cluster.await_health()
        self.assertEqual(readiness(sick), 200)

    def test_a_memory_stream_of_two_keeps_its_sick_leader(self) -> None:
        self.begin()
        sick = self.stream(replicas=2, storage="memory")
        self.await_current()
        a = self.at(self.others(sick)[0])
        self.order(sick, "--hang")
        try:
            wait_until(lambda: a.store("s.a") and readiness(sick) == 503, "a bad readiness probe", 15)
            wait_until(lambda: a.store("s.a") and "stuck_job" in sick.problems(), "the report of its disk", 30)
            self.assertEqual(self.group()["leader"], sick.name)
        finally:
            self.order(sick, "--release")

    def test_memory_streams_need_no_disk(self) -> None:
        nodes = self.begin()
        leader = self.stream(storage="memory")
        self.await_current()
        a = self.at(self.others(leader)[0])
        a.store("s.a")
        for node in nodes:
            self.order(node, "--hang")
        try:
            def are_all_unfit() -> bool:
                self.assertNotIn("error", a.publish("s.a"))
                return all(node.server.log().count("reports a stalled") == 2 for node in nodes)

            wait_until(are_all_unfit, "the verdicts", 15)
            last = a.publish("s.a")["seq"]
            self.assertEqual(a.insist("$JS.API.STREAM.INFO.S")["state"]["last_seq"], last)
            self.assertEqual([readiness(node) for node in nodes], [200] * 3, "no server is better off")
        finally:
            for node in nodes:
                self.order(node, "--release")


@troupe_only
class CatchingUp(ReplicaCase):
    def test_healthy_means_near_the_present_commit(self) -> None:
        leader, other, late = nodes = self.plan([ON] * 3)
        leader.routes = other.routes = [leader, other]  # they reach the third only at the address that it advertises
        self.cluster.start()
        self.stream()
        a = self.lead(leader)
        late.stop()

        def held() -> int:
            accounts = late.server.json("/jsz?streams=1").get("account_details", [])
            return sum(one["state"]["last_seq"] for account in accounts for one in account.get("stream_detail", []))

        for _ in range(80):
            a.store("s.a", "x" * 100_000)
        lines = [self.enterContext(Balancer(2 * MB)).serve(int(node.url.rsplit(":")[-1])) for node in nodes]
        late.routes = [Node(node.name, "", "") for node in nodes[:2]]
        for front, line in zip(late.routes, lines, strict=False):
            front.url = f"nats://127.0.0.1:{line.port}"
        late.cluster_options = f'advertise: "127.0.0.1:{lines[2].port}", compression: off'
        late.start()
        wait_until(held, "the first messages")
        last = 80
        while (now := held()) < 82:  # writes keep it 4 s behind, until it has what was committed at its start
            while last < now + 80:
                last = a.store("s.a", "x" * 100_000)
        self.assertIn("catching up", late.trouble())
        for line in lines:
            line.rate = 0
        self.cluster.await_health()
