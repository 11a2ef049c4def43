"""--jetstream of the three tools: the nodes replicate, and a PubAck whose message is gone is counted."""

import json
import re
import sys
import unittest
from typing import Any

from tools import TREE, Server, ToolCase, server_binary, wait_until

sys.path.insert(0, f"{TREE}/deploy/lib")

from faults.address import Address, connect  # noqa: E402
from faults.cluster import Cluster, give_jetstream, plan  # noqa: E402
from faults.pubacks import AckedStream  # noqa: E402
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
    def test_a_missing_and_a_replaced_message(self) -> None:
        with Server("-js", "-sd", "{dir}") as server:
            address = Address("127.0.0.1", server.port)
            workload = Workload({"a": address}, Load(0, 0, 0))
            stream = AckedStream(workload, 200)
            stream.start()
            wait_until(lambda: len(stream.storers[0].acknowledged_at) >= 5, "PubAcks")
            workload.ended.set()
            self.assertEqual(stream.tally().lost, [])
            self.assertTrue(api(address, f"STREAM.MSG.DELETE.{stream.name}", seq=2)["success"])
            stream.storers[0].sequences[4] = 4  # as if two PubAcks had named one sequence
            self.assertEqual(stream.tally().lost, [2, 4])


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
        self.assertRegex(self.upgrade(self.script("next", f'exec {server_binary()} "$@"'), 0), r" [1-9][\d,]* PubAcks, 0 of them lost")

    def test_a_cluster_without_jetstream_stays_as_it_is(self) -> None:
        node = self.start(1).nodes[0]
        self.assertRegex(self.upgrade(self.forgetful(), 2), "cannot be created: n1: .*deploy/cluster --jetstream")
        self.assertTrue(node.alive())


if __name__ == "__main__":
    unittest.main()
