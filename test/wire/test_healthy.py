"""A sound cluster does all kinds of ordinary work, and no probe, problem or alert fires. Add each new feature here."""

import contextlib
import json
import os
import pathlib
import re
import threading
import time
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import Server, connect_line, free_port, wait_until
from harness.backup import restore, snapshot
from harness.certificates import client_context
from harness.client import RawClient
from harness.commands import command
from harness.consumers import LONG, MS
from harness.jetstream import Asker, header
from harness.jetstream_accounts import accounts
from harness.jetstream_cluster import Node
from harness.leaf_case import remote
from harness.member_case import MemberCase
from harness.mqtt import MqttClient, mqtt_port
from harness.mqtt_cluster import block
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller
from harness.status_case import metric
from harness.tls_case import CA, tls

# The steady load lasts so long. Some problems show only after a minute.
SECONDS = float(os.environ.get("TROUPE_HEALTHY_SECONDS", "0"))
PROBE_PAUSE = 0.5 if os.environ.get("WIRE_SANITIZED") else 0.025  # the probes must not overload the nodes
ALERTS = pathlib.Path(__file__).parents[2] / "deploy/observe/alerts.yml"
CONFIG = ON + block() + 'leafnodes { listen: "127.0.0.1:-1" }\n' + accounts(
    A=ON + 'exports: [{service: "s.>"}], mappings: {alias: "s.mapped"}, rate_limit { msgs: 100000 }',
    B='imports: [{service: {account: A, subject: "s.>"}}]')


def is_about_the_machine(problem: Any) -> bool:
    return bool(problem["kind"] == "disk_slow" or problem["title"] == "The disk of the store is nearly full")


@troupe_only
class OrdinaryWork(MemberCase):
    def watch(self, done: threading.Event) -> set[str]:
        found, is_last = set(), False
        while not is_last:
            is_last = done.wait(PROBE_PAUSE)
            for node in self.cluster.nodes:
                status = node.server.json("/statusz")
                found |= {f"{p['title']}: {p['reason']}" for p in status["problems"] if not is_about_the_machine(p)}
                found.add(node.trouble())
        return found - {""}

    def ok(self, subject: str, body: Any = "", **headers: Any) -> Any:
        answer = self.a.insist(subject, body, header(**headers) if headers else None)
        self.assertNotIn("error", answer)
        return answer

    def await_messages(self, stream: str, count: int) -> None:
        wait_until(lambda: self.ok(f"$JS.API.STREAM.INFO.{stream}")["state"]["messages"] == count, f"{count} messages in {stream}")

    def use_streams(self) -> None:
        self.stream(allow_msg_ttl=True, allow_msg_schedules=True, allow_atomic=True, compression="s2", republish={"src": "s.>", "dest": "copy.>"})
        self.a.create("MIRROR", mirror={"name": "S"}, num_replicas=3)
        self.ok("alias", Nats_TTL="1s")
        self.ok("s.plan", Nats_Schedule="@every 1s", Nats_Schedule_Target="s.tick")
        self.ok("s.batch", Nats_Batch_Id="b", Nats_Batch_Sequence=1, Nats_Batch_Commit=1)
        self.ok("$JS.API.STREAM.MSG.DELETE.S", {"seq": self.a.store("s.secret")})
        self.stream("KV", max_msgs_per_subject=1, discard="new", allow_direct=True, allow_rollup_hdrs=True, metadata={"troupe.linearizable": "true"})
        self.ok("kv.key", "value", Nats_Rollup="sub")
        self.assertEqual(self.a.ask("$JS.API.DIRECT.GET.KV.kv.key")[1], b"value")
        for replicas, storage in ((1, "file"), (2, "file"), (3, "memory"), (3, "file")):
            self.stream("BRIEF", replicas, storage=storage, allow_msg_counter=True)
            self.ok("brief.n", Nats_Incr="+1")
            self.ok("$JS.API.STREAM.PURGE.BRIEF")
            self.ok("$JS.API.STREAM.DELETE.BRIEF")

    def use_jobs(self, node: Node) -> None:
        self.stream("JOBS", retention="workqueue")
        self.stream("DEAD")
        self.a.consumer(stream="JOBS", backoff=[50 * MS, LONG],
                        metadata={"troupe.dead_letter": "dead.jobs", "troupe.order_by": "2", "troupe.nak_backoff": "true"})
        self.a.store("jobs.a")
        worker = self.reader(node)
        for verdict in ("-NAK", "+TERM"):
            self.a.ask(worker.pull("JOBS.C").next().reply, verdict)
        self.await_messages("DEAD", 1)
        command(node.server, "redrive", "DEAD", "--account", "A")
        self.a.ask(worker.pull("JOBS.C").next().reply)
        self.await_messages("JOBS", 0)

    def use_other_ways_in(self, node: Node) -> None:
        Caller(self, node.server, **self.login | {"user": "B"}).store("s.imported")
        leaf = Server(config=f"leafnodes {{ remotes: [{remote(node.server, login='A:p')}] }}")
        self.addCleanup(leaf.stop)
        Caller(self, leaf).store("s.leaf")
        raw = RawClient(mqtt_port(node.server))
        self.addCleanup(raw.close)
        device = MqttClient(raw)
        self.assertEqual(device.login("device", clean=False, user="A", password="p"), 0)
        device.publish("lamp", b"on", qos=2, retain=True)
        device.subscribe("lamp", options=1)
        self.assertEqual(device.receive().payload, b"on")

    def operate(self, node: Node) -> None:
        self.ok("$JS.API.STREAM.UPDATE.S", self.ok("$JS.API.STREAM.INFO.S")["config"] | {"max_msgs": 1000})
        command(node.server, "backup", os.path.join(self.folder(), "backup"))
        system = Caller(self, node.server, **self.login | {"user": "SYS"})
        for one in self.cluster.nodes:
            self.lead(one)
            one.reload(CONFIG + "max_connections: 1000\n")
            before = one.meta()["leader"]
            self.assertNotIn("error", system.insist("$JS.API.META.LEADER.STEPDOWN"))
            wait_until(lambda old=before: all(n.meta().get("leader") not in (None, "", old) for n in self.cluster.nodes), "a new meta leader")

    def keep_working(self, node: Node) -> None:
        self.stream("IN", retention="interest")
        self.a.create("ALL", sources=[{"name": "IN"}], num_replicas=3)
        watcher, worker = self.reader(node), self.reader(node)
        self.a.consumer("PUSH", "IN", ack_policy="none", deliver_subject=watcher.inbox)
        self.a.consumer("PULL", "IN", filter_subject="in.a")
        self.a.consumer("PAUSED", "IN", pause_until="2200-01-01T00:00:00Z")
        end, count = time.monotonic() + SECONDS, 0
        while count < 5 or time.monotonic() < end:
            count = self.a.store("in.a")
            self.a.ask(worker.pull("IN.PULL").next().reply)
            self.assertEqual(watcher.next().seq, count)
            time.sleep(0.1)  # the rate: the source neither rests nor fills its window, so it does not ack
        self.await_messages("ALL", count)

    def form_two_regions(self) -> list[Node]:
        """With TLS for routes, gateways and clients."""
        secure = tls(f'ca_file: "{CA.file}"', "timeout: 10")
        nodes = self.plan([CONFIG + secure + "allow_non_tls: true\n"] * 6)
        regions, at = {"west": nodes[:3], "east": nodes[3:]}, {node: f"127.0.0.1:{free_port()}" for node in nodes}
        remotes = json.dumps([{"name": name, "urls": [f"nats://{at[node]}" for node in region]} for name, region in regions.items()])
        for name, region in regions.items():
            for node in region:
                node.cluster, node.routes, node.cluster_options = name, region, secure
                node.config += f'gateway {{ name: {name}, listen: "{at[node]}", gateways: {remotes}\n{secure} }}\n'
        self.cluster.start()
        wait_until(lambda: all(node.server.json("/gatewayz")["outbound_gateways"] for node in nodes), "all gateways")
        return nodes

    def use_tls(self, node: Node) -> None:
        port_check, client = self.raw(node.server), self.raw(node.server)
        port_check.read_info()
        port_check.close()
        client.read_info()
        client.start_tls(client_context(CA)).send(connect_line(**self.login) + b"PING\r\n").expect("PONG\r\n")
        node.reload(node.config + "max_connections: 1000\n")
        client.fence().close()

    def scale_and_move(self) -> None:
        self.stream("S", 1, placement={"cluster": "west"})
        self.a.create("MIRROR", mirror={"name": "S"}, num_replicas=3, placement={"cluster": "east"})
        self.a.consumer()
        self.a.store("s.a")
        self.await_messages("MIRROR", 1)
        for seq, (replicas, region) in enumerate(((3, "west"), (1, "west"), (1, "east"), (3, "east"), (3, "west")), 1):
            self.assertNotIn("error", self.update(num_replicas=replicas, placement={"cluster": region}))
            self.assertEqual({self.named(name).cluster for name in self.settled(replicas)}, {region})
            leader = self.leader()
            self.at(leader).store("s.a")
            job = self.reader(leader).pull().next()
            self.assertEqual(job.seq, seq)
            self.at(leader).ask(job.reply)
        self.ok("$JS.API.CONSUMER.DELETE.S.C")

    def save_and_restore(self, node: Node) -> None:
        self.stream("KEPT")
        self.a.store("kept.a")
        client, folder = Asker(self, node.server, **self.login), os.path.join(self.folder(), "backup")
        config, archive = snapshot(client, "KEPT")
        command(node.server, "backup", folder, "--account", "A", "--stream", "KEPT")
        for by_command in (False, True):
            self.ok("$JS.API.STREAM.DELETE.KEPT")
            wait_until(lambda: not self.holders("KEPT"), "the deletion")
            if by_command:
                command(node.server, "restore", folder)
            else:
                self.assertNotIn("error", restore(client, config, archive))
            self.settled(3, "KEPT")
            self.await_messages("KEPT", 1)

    def check_alerts(self, server: Server) -> None:
        """Those that do not repeat a problem."""
        self.assertEqual(re.findall(r"alert: (\w+)\s+expr: (?!troupe_problems)", ALERTS.read_text()),
                         ["TroupeDown", "TroupeFollowerLags", "TroupeLeadersFlap", "TroupeBackupOld"])

        def total(name: str) -> float:
            values = re.findall(rf"^{name}(?:{{.*}})? (\S+)$", server.http("/metrics")[2].decode(), re.MULTILINE)
            self.assertTrue(values, name)
            return sum(map(float, values))

        wait_until(lambda: total("troupe_raft_peer_groups_behind") == 0, "current followers")
        self.assertLessEqual(total("troupe_raft_elections_won_total"), 3 * total("troupe_raft_groups"))
        self.assertEqual(metric(server, "troupe_healthy"), 1)

    @contextlib.contextmanager
    def nothing_fires(self) -> Iterator[None]:
        self.a, done = self.at(self.cluster.nodes[0]), threading.Event()
        with ThreadPoolExecutor() as pool:
            complaints = pool.submit(self.watch, done)
            try:
                yield
            finally:
                done.set()
        self.assertEqual(complaints.result(), set())
        for node in self.cluster.nodes:
            self.check_alerts(node.server)

    def test_nothing_fires(self) -> None:
        _, n1, n2 = self.form(CONFIG)
        with self.nothing_fires():
            self.use_streams()
            self.use_jobs(n1)
            self.use_other_ways_in(n2)
            self.operate(n1)
            self.keep_working(n2)

    def test_nothing_fires_while_streams_move_between_regions(self) -> None:
        nodes = self.form_two_regions()
        with self.nothing_fires():
            self.use_tls(nodes[2])
            self.scale_and_move()
            self.save_and_restore(nodes[1])


if __name__ == "__main__":
    unittest.main()
