"""The shipped rules in Prometheus: each critical alert fires for its fault, and none in a rolling restart."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "wire"))

from harness import Server, free_port, run_binary, wait_until  # noqa: E402
from harness.certificates import Authority  # noqa: E402
from harness.expiry import before_expiry  # noqa: E402
from harness.held_threads import hung_reactors  # noqa: E402
from harness.jetstream import Asker  # noqa: E402
from harness.jetstream_cluster import Node  # noqa: E402
from harness.nkeys import Operator  # noqa: E402
from harness.older_member import older_member  # noqa: E402
from harness.replica_case import ON, ReplicaCase  # noqa: E402
from harness.server import Timeout  # noqa: E402
from prometheus import Prometheus, instance  # noqa: E402
from test_floor import STORES  # noqa: E402
from test_replicas_old_store import await_witness, put_back  # noqa: E402
from test_stuck_jobs import order  # noqa: E402
from test_supervision import BUDGET, FLAG, await_row, fail  # noqa: E402

FIRING = 'ALERTS{severity="critical", alertstate="firing"}'
Alerts = dict[str, Server]


class Faults(ReplicaCase):
    """Each `fault_` method harms servers of its own, and returns which alerts have to fire for which server.

    All faults last at the same time, so the rules keep their waiting times.
    """

    def test_each_critical_alert_fires(self) -> None:
        cases = [case for name in dir(self) if name.startswith("fault_") for case in getattr(self, name)().items()]
        expected = {(alert, instance(server)) for alert, server in cases}
        prometheus = Prometheus(self, (server for _, server in cases))
        critical = {rule["name"] for group in prometheus.get("rules")["groups"] for rule in group["rules"]
                    if rule["labels"]["severity"] == "critical"}
        self.assertEqual(critical - {alert for alert, _ in cases}, set(), "critical alerts without a fault")
        with contextlib.suppress(Timeout):
            wait_until(lambda: expected <= prometheus.alerts(FIRING), "the alerts", 180)
        self.assertEqual(expected - prometheus.alerts(FIRING), set(), "alerts that do not fire")
        self.assertLessEqual(prometheus.alerts('ALERTS{alertname="TroupeDown"}[1h]'), expected, "a running server has missed a scrape")

    def trio(self) -> list[Node]:
        """A cluster with the replicated stream S, which takes `troupe fail`."""
        for node in self.plan([ON] * 3):
            node.flags = [FLAG, "-m", str(free_port())]  # no later server gets the port of a dead one
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.at(self.stream()).store("s.a")
        self.await_current()
        return self.cluster.nodes

    def single(self, *flags: str, config: str = "") -> Server:
        server = Server(*flags, config=config or None, monitor=True)
        self.addCleanup(server.kill)
        return server

    def stopped(self) -> tuple[Node, Path]:
        """A single server that is down, and the folder of its stream S."""
        (node,) = self.plan([ON])
        node.cluster = ""
        node.start()
        self.at(node).create("S")
        for n in range(3):
            self.at(node).store("S", f"order {n}")
            self.at(node).consumer(f"worker{n}")
        node.stop()
        (folder,) = Path(node.store, "troupe/streams").iterdir()
        return node, folder

    def started(self, node: Node) -> Server:
        node.start()
        return node.server

    def exhaust_restarts(self, server: Server, kind: str, name: str = "") -> Server:
        for n in range(1, BUDGET + 1):
            fail(server, kind, name)
            await_row(server, kind, n)
        fail(server, kind, name)
        return server

    def fault_two_servers_die(self) -> Alerts:
        last, *others = self.trio()
        for node in others:
            node.kill()
        return {"TroupeDown": others[0].server, **dict.fromkeys(["TroupeLinkDown", "TroupeNoMetaLeader", "TroupeNoStreamLeader"], last.server)}

    def fault_reactors_hang(self) -> Alerts:
        server = self.trio()[0].server
        self.enterContext(hung_reactors(server))
        return {"TroupeUnresponsive": server}

    def fault_disk_hangs(self) -> Alerts:
        server = self.trio()[0].server
        order(server, "raft-log", "--hang")
        return {"TroupeStuckJob": server}

    def fault_meta_keeps_failing(self) -> Alerts:
        return {"TroupeMetaFailed": self.exhaust_restarts(self.trio()[0].server, "meta")}

    def fault_upgrade_before_the_level_has_risen(self) -> Alerts:
        (node,) = self.plan([ON])
        subprocess.run(["tar", "-xzf", STORES / "level-2.tar.gz", "-C", Path(node.store).parent], check=True)
        node.start()
        self.enterContext(older_member(node))
        return {"TroupeLevelTooLow": node.server}

    def fault_stream_keeps_failing(self) -> Alerts:
        node, _ = self.stopped()
        node.flags = [FLAG]
        return {"TroupeStreamFailed": self.exhaust_restarts(self.started(node), "stream", "$G > S")}

    def fault_wiped_disk(self) -> Alerts:
        self.trio()
        home = self.stream("LONE", 1)
        home.kill()
        shutil.rmtree(home.store)
        return {"TroupeStreamStartedEmpty": self.started(home)}

    def fault_old_copy_of_a_store(self) -> Alerts:
        node, witness, _ = self.trio()
        node.stop()
        old = shutil.copytree(node.store, self.folder() + "/copy")
        self.cluster.start(node)
        await_witness(witness, node)
        node.stop()
        put_back(old, node)
        return {"TroupeOldStore": self.started(node)}

    def fault_cloned_store(self) -> Alerts:
        node, *others = self.trio()
        node.stop()
        clone = Node("clone", shutil.copytree(node.store, self.folder() + "/copy"), ON)
        clone.routes = others
        self.addCleanup(clone.kill)
        self.cluster.start(node)
        clone.start()
        return {"TroupeDuplicateServer": node.server}

    def fault_peers_never_start(self) -> Alerts:
        return {"TroupeClusterWaiting": self.started(self.plan([ON] * 3)[0])}

    def fault_two_domains(self) -> Alerts:
        servers = [self.started(node) for node in self.plan([ON, "jetstream { domain: apart }"])]
        return {"TroupeSecondJetStream": servers[0]}

    def fault_two_clusters_meet(self) -> Alerts:
        *apart, bridge = self.plan([ON] * 3)
        for node in apart:
            node.routes = [bridge]
            node.start()
            wait_until(lambda n=node: run_binary("cluster", "bootstrap", str(n.server.pid)).returncode == 0, "a cluster of one")
            self.cluster.await_health([node])
            self.at(node).create(node.name)
        bridge.start()
        return {"TroupeClusterConflict": apart[0].server}

    def fault_damaged_message(self) -> Alerts:
        node, folder = self.stopped()
        (folder / "1.seg").write_bytes((folder / "1.seg").read_bytes().replace(b"order 1", b"order ?"))
        return {"TroupeMessagesLost": self.started(node)}

    def fault_lost_cold_object(self) -> Alerts:
        cold = Path(self.folder())
        server = self.single("-sd", "{dir}", config=f'jetstream {{ cold_storage {{ url: "file://{cold}", memory: 16MB }} }}')
        asker = Asker(self, server)
        asker.create("S", duplicate_window=10**8, metadata={"troupe.cold_after": "0s"})
        for _ in range(6):
            asker.publish("S", "x" * 500_000)
        wait_until(lambda: server.json("/jsz")["cold_storage"]["objects"], "an object")
        for one in cold.glob("*/*.seg"):
            one.unlink()
        asker.api("STREAM.MSG.GET.S", {"seq": 1})
        return {"TroupeColdObjectBad": server}

    def fault_cut_consumer_log(self) -> Alerts:
        node, folder = self.stopped()
        os.truncate(folder / "consumers.log", (folder / "consumers.log").read_bytes().index(b"worker2"))
        return {"TroupeConsumersDamaged": self.started(node)}

    def fault_damaged_stream_config(self) -> Alerts:
        node, folder = self.stopped()
        (folder / "meta").write_bytes(b"garbage")
        return {"TroupeStreamQuarantined": self.started(node)}

    def fault_folder_returns(self) -> Alerts:
        node, folder = self.stopped()
        aside = folder.rename(Path(node.store, "aside"))
        Asker(self, self.started(node)).create("S")
        node.stop()
        aside.rename(folder)
        return {"TroupeStreamStoredTwice": self.started(node)}

    def fault_store_of_nats_server(self) -> Alerts:
        store = self.folder()
        theirs = Path(store, "jetstream/$G/streams/ORDERS")
        (theirs / "msgs").mkdir(parents=True)
        (theirs / "meta.inf").write_text('{"name": "ORDERS"}')
        return {"TroupeStreamsNotImported": self.single("-js", "-sd", store)}

    def fault_full_memory(self) -> Alerts:
        server = self.single("-sd", "{dir}", config="jetstream { max_memory_store: 10000 }")
        asker = Asker(self, server)
        asker.create("S", storage="memory")
        asker.publish("S", "x" * 9950)
        return {"TroupeStorageFull": server}

    def fault_too_many_clients(self) -> Alerts:
        server = self.single(config="max_connections: 1")
        self.client(server)
        self.raw(server).wait_closed()
        return {"TroupeConnectionLimit": server}

    def fault_expired_certificate(self) -> Alerts:
        return {"TroupeCertificateExpired": self.single(config=f"tls {{ {Authority().issue('n', days=-1).config} }}")}

    def fault_expired_operator(self) -> Alerts:
        def start(end: int) -> Server:
            op = Operator()
            op.jwt = op.key.jwt(op.key.public, {"type": "operator", "system_account": op.system.public}, name="OP", exp=end)
            return self.single(config=op.config())

        return {"TroupeOperatorExpired": before_expiry(start)}


class RollingRestart(ReplicaCase):
    def test_no_critical_alert_fires(self) -> None:
        nodes = self.plan([ON + 'lame_duck_grace_period: "1s"'] * 3)
        for node in nodes:
            node.flags = ["-m", str(free_port())]
        self.cluster.start()
        self.at(self.stream()).consumer()
        self.stream("MEMORY", storage="memory")
        self.stream("LONE", 1)
        prometheus = Prometheus(self, (node.server for node in nodes), "1s")  # sees short problems too

        def await_calm() -> None:
            """Until each node was scraped and the rules have run since, with no critical alert pending."""
            since = time.time()
            wait_until(lambda: len(prometheus.query(f"timestamp(troupe_healthy) > {since + 2} and troupe_healthy == 1")) == len(nodes)
                       and not prometheus.query('ALERTS{severity="critical", alertstate="pending"}'), "a calm cluster", 60)

        await_calm()
        for node in nodes:
            node.server.signal(signal.SIGUSR2)  # as the systemd unit and the Helm chart do
            self.assertEqual(node.server.wait_exit(60), 0)
            node.kill()
            wait_until(lambda n=node: ("TroupeDown", instance(n.server)) in prometheus.alerts("ALERTS"), "Prometheus to notice", 60)
            # That is long enough for the others to report a server that has crashed.
            missed = f'max_over_time(troupe_link_up{{peer="{node.name}"}}[8s]) == 0'
            wait_until(lambda query=missed: len(prometheus.query(query)) == 2, "the others to miss it", 60)
            self.assertEqual(prometheus.query('troupe_problems{kind=~"jetstream_peer_down|link_down|link_lost"} > 0'), [])
            self.at(self.others()[0]).store("s.a")
            self.cluster.start(node)
            await_calm()
        self.assertEqual(prometheus.alerts(FIRING + "[1h]"), set())


if __name__ == "__main__":
    unittest.main()
