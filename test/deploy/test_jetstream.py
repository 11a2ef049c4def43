"""--jetstream of the three tools: the nodes replicate, and a PubAck whose message is gone is counted."""

import json
import os
import re
import sys
import unittest
from types import SimpleNamespace
from typing import Any

from tools import TREE, Server, ToolCase, server_binary, wait_until

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.address import Address, connect  # noqa: E402
from faults.cluster import Cluster, give_jetstream, plan  # noqa: E402
from faults.jetstream.trials import Trials  # noqa: E402
from faults.upgrade import Gates, objections  # noqa: E402
from faults.workload import Load, Workload  # noqa: E402
from raw_client import pub  # noqa: E402


def api(address: Address, call: str, **request: Any) -> Any:
    """None while no JetStream answers."""
    with connect(address, "test", 10) as client:
        client.send(b"SUB answer 1\r\n" + pub(f"$JS.API.{call}", json.dumps(request), "answer"))
        while not (op := client.read_op()).startswith((b"MSG ", b"HMSG ")):
            pass
        return json.loads(op.split(b"\r\n")[1]) if op.startswith(b"MSG ") else None


class JetStreamCase(ToolCase):
    def forgetful(self) -> str:
        """A server that starts without the streams that it had."""
        return self.script("forgetful", f'[ "$1" != -c ] || rm -rf "${{2%.conf}}.store"\nexec {server_binary()} "$@"')

    def start(self, nodes: int, *args: str) -> Cluster:
        self.cluster("-n", str(nodes), "--port", "0", "--server", server_binary(), *args)
        return Cluster.load(self.cluster_folder)


class LocalCluster(JetStreamCase):
    def test_three_nodes_replicate_and_keep_their_streams(self) -> None:
        cluster = self.start(3, "--jetstream")
        self.assertNotIn("error", api(cluster.nodes[1].address, "STREAM.CREATE.S", name="S", num_replicas=3))
        self.assertEqual(re.findall(r"^(n\d) .* has JetStream$", self.cluster("status", code=None).stdout, re.M), ["n1", "n2", "n3"])
        leader = api(cluster.nodes[0].address, "STREAM.INFO.S")["cluster"]["leader"]
        self.assertEqual(self.cluster("kill", "--leader-of", "S").stdout, f"{leader}  killed\n")
        self.assertIn(f"{leader}  stopped", self.cluster("status", code=1).stdout)
        self.assertIn("does not run", self.cluster("kill", leader, code=2).stderr)
        self.assertIn("no running node leads", self.cluster("kill", "--leader-of", "T", code=2).stderr)
        self.assertRegex(self.cluster("revive").stdout, f"^{leader}  nats://[^\n]*\n$")
        self.cluster("status")
        self.cluster("stop")
        self.assertEqual(api(self.start(3, "--jetstream").nodes[0].address, "STREAM.NAMES")["streams"], ["S"])

    def test_of_a_mix_troupe_gets_it(self) -> None:
        other = self.script("other", "echo nats-server: v2.15.4")
        for servers, chosen in ([other, server_binary()], [False, True]), ([other, other], [True, True]):
            give_jetstream(nodes := plan(servers, 2, 0))
            self.assertEqual([node.jetstream for node in nodes], chosen)

    def test_nats_server_is_refused_alone_and_as_a_successor(self) -> None:
        other = self.script("other", "echo nats-server: v2.15.4")
        done = self.cluster("--jetstream", "-n", "1", "--port", "0", "--server", other, code=2)
        self.assertIn("is nats-server, which needs JetStream on several", done.stderr)
        node = self.start(1, "--jetstream").nodes[0]
        done = self.run_tool("rolling-upgrade", "--dir", self.cluster_folder, "--server", other, code=2)
        self.assertIn("nothing was changed: n1 has JetStream", done.stderr)
        self.assertTrue(node.alive())


class Count(unittest.TestCase):
    def run_load(self, **rates: float) -> Any:
        """The one trial, when its clients have ended."""
        self.address = Address("127.0.0.1", self.enterContext(Server("-js", "-sd", "{dir}")).port)
        load = Load(0, 0, 0, **rates)
        workload = Workload({"a": self.address}, load)
        self.trials = Trials(workload, load)
        self.trials.start()
        (trial,) = self.trials.running
        wait_until(lambda: len(list(trial.clients[0].acknowledged())) >= 5, "PubAcks")
        workload.stop()
        return trial

    def test_a_missing_and_a_replaced_message(self) -> None:
        stream = self.run_load(jetstream=200)
        self.assertEqual(self.trials.tally()["jetstream"].lost, [])
        self.assertTrue(api(self.address, f"STREAM.MSG.DELETE.{stream.name}", seq=2)["success"])
        stream.clients[0].sequences[4] = 4  # as if two PubAcks had named one sequence
        tally = self.trials.tally()["jetstream"]
        self.assertEqual(tally.lost, [2, 4])
        self.assertIn("differ in 1 message (sequences 2)", tally.differences[0])
        self.assertIn("two writes got revision 4", tally.contradictions)

    def test_a_job_that_comes_again_and_one_that_never_comes(self) -> None:
        publisher = self.run_load(work_queue=200).clients[0]
        tally = self.trials.tally()["work_queue"]
        self.assertEqual((tally.lost, tally.came_again), ([], []))
        self.trials.api.retry(lambda session: session.request_all(publisher.subject, [publisher.body(1)]), 0)
        publisher.sequences.append(1 << 40)
        publisher.connections.append(publisher.connection)
        tally = self.trials.tally()["work_queue"]
        self.assertEqual((tally.lost, tally.came_again), ([f"a/{len(publisher.sent)}"], ["a/1"]))


class Faults(JetStreamCase):
    def faults(self, scenario: str, code: int) -> tuple[str, Any]:
        done = self.run_tool("faults", self.write("s.toml", scenario), "--jetstream", "--server", server_binary(),
                             "--out", self.path("report.json"), code=code)
        with open(self.path("report.json"), encoding="utf-8") as f:
            return done.stdout, json.load(f)["jetstream"]

    def test_a_kill_loses_no_puback(self) -> None:
        text, counts = self.faults('nodes = 3\nfault = [ { at = "300ms", kill = "n1", for = "300ms" } ]\nduration = "3s"', 0)
        self.assertRegex(text, r"JetStream: \d+ messages, \d+ PubAcks, 0 of them lost")
        self.assertRegex(text, r"\n +core n\d -> n\d: ")
        self.assertTrue(0 < counts["pubacks"] <= counts["messages"], counts)

    def test_the_gap_of_a_lone_node_is_measured(self) -> None:
        _, counts = self.faults('nodes = 1\nfault = [ { at = "300ms", kill = "n1", for = "300ms" } ]\nduration = "2s"', 0)
        self.assertGreater(counts["longest_gap_seconds"], 0.2)

    def test_a_gap_that_lasts_to_the_end_is_measured(self) -> None:
        text, _ = self.faults('nodes = 1\nfault = [ { at = 0, kill = "n1", for = "1s" } ]\nduration = "1001ms"\nexpect.served_within = "700ms"', 1)
        self.assertIn("FAILED  served_within", text)

    def test_a_lost_store_fails(self) -> None:
        text, counts = self.faults(f'nodes = 1\nfault = [ {{ at = 0, restart = "n1", server = "{self.forgetful()}" }} ]\nduration = "1s"', 1)
        self.assertIn("FAILED  lost_pubacks = 0: there were", text)
        self.assertEqual(counts["lost_pubacks"], counts["pubacks"])

    def test_a_refused_login_is_named(self) -> None:
        with Server(config="authorization { user: me, password: pa55-geheim }") as server:
            done = self.run_tool("faults", self.write("s.toml", f'[node.a]\nurl = "me:wrong@127.0.0.1:{server.port}"'), code=2)
        self.assertRegex(done.stderr, "a takes no client at .*: Authorization Violation")


class Upgrade(JetStreamCase):
    def upgrade(self, server: str, code: int) -> str:
        done = self.run_tool("rolling-upgrade", "--dir", self.cluster_folder, "--jetstream", "--no-spread", "--server", server, code=code)
        return done.stdout + done.stderr

    def test_pubacks_are_counted(self) -> None:
        address = self.start(1, "--jetstream").nodes[0].address
        self.assertRegex(self.upgrade(self.script("next", f'exec {server_binary()} "$@"'), 0), r" [1-9]\d* PubAcks, 0 of them lost")
        self.assertFalse(api(address, "STREAM.NAMES")["streams"])
        self.assertRegex(self.upgrade(self.forgetful(), 1), r"(?s) [1-9]\d* of them lost.*the same store_dir")

    def test_three_replicating_nodes_are_upgraded(self) -> None:
        self.start(3, "--jetstream")
        said = self.upgrade(self.script("next", f'exec {server_binary()} "$@"'), 0)
        self.assertRegex(said, r"(?s) [1-9][\d,]* PubAcks, 0 of them lost.* [1-9][\d,]* deliveries, 0 repeated")
        self.assertEqual(said.count(" 0 failed; read from n1, n2, n3"), 2, said)

    def test_a_cluster_without_jetstream_stays_as_it_is(self) -> None:
        node = self.start(1).nodes[0]
        self.assertRegex(self.upgrade(self.forgetful(), 2), "cannot be created: n1: .*deploy/cluster --jetstream")
        self.assertTrue(node.alive())


class UpgradeGates(JetStreamCase):
    def setUp(self) -> None:
        super().setUp()
        self.nodes = self.start(3, "--jetstream").nodes

    def upgrade(self, *args: str, code: int, restart: str = "true") -> str:
        """As the user's own nodes. Each restart leaves a mark."""
        text = "".join(f'[node.{n.name}]\nurl = "{n.address}"\nmonitor = "{n.monitor}"\n'
                       f'restart = "touch {self.path(n.name)}; {restart}"\n' for n in self.nodes)
        return self.run_tool("rolling-upgrade", self.write("nodes.toml", text), "--wait", "1", *args, code=code).stderr

    def restarted(self) -> list[str]:
        return [node.name for node in self.nodes if os.path.exists(self.path(node.name))]

    def test_no_mix_and_no_certain_downtime(self) -> None:
        self.assertIn("n1 replicates with n2, n3 by Troupe's protocol", self.upgrade("--to-nats-server", code=2))
        self.assertNotIn("error", api(self.nodes[0].address, "STREAM.CREATE.S", name="S", num_replicas=2))
        self.assertIn("the stream $G > S needs 2 of its 2 servers", self.upgrade(code=2))
        self.assertEqual(self.restarted(), [])
        self.upgrade("--allow-downtime", "--wait", "30", code=0)
        self.assertEqual(self.restarted(), ["n1", "n2", "n3"])

    def test_a_memory_stream_is_destroyed_only_on_request(self) -> None:
        self.assertNotIn("error", api(self.nodes[0].address, "STREAM.CREATE.M", name="M", storage="memory"))
        for flags in ((), ("--allow-downtime",)):
            self.assertIn("the stream $G > M has its only replica in memory", self.upgrade(*flags, code=2))
        self.assertEqual(self.restarted(), [])
        self.upgrade("--allow-memory-loss", "--wait", "30", code=0)
        self.assertEqual(self.restarted(), ["n1", "n2", "n3"])

    def test_a_repair_takes_no_second_node_down(self) -> None:
        self.cluster("kill", "n3")
        self.assertRegex(self.upgrade("--repair", code=1), r"stopped before n1, .* the meta group needs 2 .* \(n3: down or behind\)")
        self.assertEqual(self.restarted(), [])

    def test_a_monitor_without_an_answer_opens_no_gate(self) -> None:
        nodes = SimpleNamespace(addresses={n.name: n.address for n in self.nodes}, monitors={n.name: n.monitor for n in self.nodes})
        nodes.monitors["n1"] += "/nothing"
        self.assertIn("/jsz of n1 does not list its streams", "".join(objections(nodes, "n1", Gates(0))))

    def test_healthz_gates_the_next_node(self) -> None:
        others = " ".join(str(node.process.pid) for node in self.nodes[1:])
        said = self.upgrade(code=1, restart=f"kill -KILL {others}; while curl -fso /dev/null {self.nodes[0].monitor}/healthz; do sleep 0.1; done")
        self.assertIn("stopped at n1: /healthz of n1: JetStream", said)
        self.assertEqual(self.restarted(), ["n1"])


if __name__ == "__main__":
    unittest.main()
