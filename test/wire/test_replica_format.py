"""The stores of clusters in format 2. The archives are never written again: a failure here is a broken promise."""

import hashlib
import json
import pathlib
import signal
import subprocess
import unittest
from typing import Any

from harness.client import pub
from harness.jetstream import header
from harness.jetstream_accounts import accounts
from harness.jetstream_cluster import Node
from harness.replica_case import ON, ReplicaCase
from harness.server import is_troupe, server_binary, wait_until
from harness.stored import streams_of

STORES = pathlib.Path(__file__).parent / "golden/stores"
CONFIGS = [ON, ON, "jetstream { key: first-store-key }\n"]
IMPORTS = ON + accounts(A=ON + "imports: [{stream: {account: E, subject: e.*}, prefix: s}]", E="exports: [{stream: e.*}]")


@unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
class Released(ReplicaCase):
    def unpack(self, archive: str) -> Any:
        folder = pathlib.Path(self.cluster.nodes[0].store).parent
        subprocess.run(["tar", "-xzf", STORES / archive, "-C", folder], check=True)
        return json.loads((folder / "expected.json").read_text())

    def test_a_repair_a_scaling_and_a_removal_go_on(self) -> None:
        """n0 has a hole in S, JOBS waits for its third replica on n2, and n3 was removed."""
        *nodes, removed = self.plan([*CONFIGS, ON])
        expected = self.unpack("format-2-changing.tar.gz")
        removed.start()
        removed.server.wait_log("JetStream being DISABLED")
        removed.stop()
        self.cluster.start(*nodes)
        nodes[0].server.wait_log("this replica is repaired")
        wait_until(lambda: "desired" not in self.group("JOBS"), "the end of the scaling")
        self.assertEqual(nodes[0].meta()["cluster_size"], 3)
        self.compare(nodes, expected)

    def test_imported_copies_come_together(self) -> None:
        """Three servers of nats-server were imported, and have not run since."""
        nodes = self.plan([ON] * 3)
        expected = self.unpack("imported-1.tar.gz")
        self.cluster.start()
        for stream in ("S", "JOBS"):
            wait_until(lambda s=stream: len(self.group(s).get("replicas", [])) == 2 and "desired" not in self.group(s), "the replicas")
        self.compare(nodes, expected)

    def test_a_cluster_of_level_2(self) -> None:
        """Its files have a restore of R on n1, and S and JOBS evacuated from n2. Only the logs have the stream LATE."""
        nodes = self.plan([ON] * 3)
        expected = self.unpack("level-2.tar.gz")
        self.cluster.start()
        self.assertNotIn("error", self.at(nodes[0]).insist("$JS.API.STREAM.INFO.LATE"))
        for stream in ("S", "JOBS"):
            wait_until(lambda s=stream: len(self.group(s).get("replicas", [])) == 2 and "desired" not in self.group(s), "the replicas")
        self.compare(nodes, expected)
        self.assertEqual([node.server.json("/statusz")["jetstream"]["releases"]["level"] for node in nodes], [3] * 3)
        self.assertNotIn("file of the catalog", self.cluster.log())
        self.stream("R")

    def test_a_cluster_of_level_3(self) -> None:
        """S has messages and senders of a stream import."""
        self.login = {"user": "A", "pass": "p"}
        nodes = self.plan([IMPORTS] * 3)
        expected = self.unpack("level-3.tar.gz")
        self.cluster.start()
        self.compare(nodes, expected)
        self.assertEqual([node.server.json("/statusz")["jetstream"]["releases"]["level"] for node in nodes], [3] * 3)

    def test_lazy_logs(self) -> None:
        """All three were killed before they had synced the last frames of S and JOBS."""
        nodes = self.plan(CONFIGS)
        expected = self.unpack("lazy-1.tar.gz")
        self.cluster.start()
        self.compare(nodes, expected)
        self.assertNotIn("damaged", self.cluster.log())

    def test_drafts(self) -> None:
        """On each killed node, S has adopted one draft. Its last messages are only in an open one, behind the checkpoint."""
        nodes = self.plan([ON] * 3)
        expected = self.unpack("drafts-1.tar.gz")
        self.cluster.start()
        self.compare(nodes, expected)
        self.assertNotRegex(self.cluster.log(), r"\[ERR\] (?!Error trying to connect)|damaged|copies what it lacks")

    def test_a_cluster_of_release_0_3_0(self) -> None:
        """That release wrote it, and was killed. BIG has drafts. `state.json` has a digest of its answer for each message."""
        nodes = self.plan([ON] * 3)
        folder = pathlib.Path(nodes[0].store).parent
        subprocess.run(["tar", "-xJf", STORES / "cluster-aa285a15.tar.xz", "-C", folder], check=True)
        state = json.loads((folder / "state.json").read_text())
        for node in nodes:
            node.store, node.cluster = str(folder / "store" / node.name), "c"
        self.cluster.start()
        for node, stream in zip(nodes * 2, ("BIG", "LOG", "JOBS", "KEYS", "LAZY", "BIG"), strict=True):
            a = self.lead(node, stream)
            self.assertEqual(a.api(f"STREAM.INFO.{stream}")["state"]["messages"], state[f"{stream} messages"])
            for seq in range(state[f"{stream} first_seq"], state[f"{stream} last_seq"] + 1):
                message = a.api(f"STREAM.MSG.GET.{stream}", {"seq": seq}).get("message")
                digest = message and hashlib.sha256(json.dumps(message, sort_keys=True).encode()).hexdigest()[:12]
                self.assertEqual(digest, state[f"{stream} {seq}"], (stream, seq))
        self.assertNotRegex(self.cluster.log(), "damaged|copies what it lacks")

    def test_votes_of_a_memory_stream_and_fences_of_acks(self) -> None:
        """M has had seven terms. The consumer C of S has two jobs out, and its namesake had delivered the first."""
        nodes = self.plan([ON] * 3)
        expected = self.unpack("survivors-1.tar.gz")
        self.cluster.start()
        self.compare(nodes, expected["streams"])
        name = self.group("M")["raft_group"]
        term = self.leader("M").server.json(f"/raftz?acc=$G&group={name}")["$G"][name]["term"]
        self.assertGreater(term, expected["term"])  # without the votes it would begin anew
        silent, a, lost = nodes[-1], self.at(nodes[0]), self.reader(nodes[0])
        silent.server.signal(signal.SIGSTOP)
        # The repeats of a shard arrive together, so the end of the pull follows the repeated acks.
        a.c.send(b"".join(pub(reply, "+ACK") for reply in expected["acks"]) + pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", lost.inbox))
        self.assertEqual(lost.next().status, "409 Leadership Change")
        self.kill(silent)
        info = a.insist("$JS.API.CONSUMER.INFO.S.C")
        self.assertEqual((info["num_ack_pending"], info["ack_floor"]["stream_seq"]), (1, 0))

    def test_the_file_peers_shows_stores_from_before_it(self) -> None:
        """It is that of n0, and has marks of n1 and n2."""
        nodes = self.plan(CONFIGS)
        expected = self.unpack("format-2.tar.gz")
        pathlib.Path(nodes[0].store, "troupe/peers").write_bytes((STORES / "peers-1").read_bytes())
        self.cluster.start()
        self.assertEqual(["an old copy of its store" in node.server.log() for node in nodes], [False, True, True])
        self.compare(nodes, expected)

    def compare(self, nodes: list[Node], expected: Any) -> None:
        for node in nodes:
            for stream in ("S", "JOBS"):
                self.lead(node, stream)
            self.assertEqual(streams_of(self.at(node)), expected, node)

    def test_each_replica_has_all(self) -> None:
        nodes = self.plan(CONFIGS)
        expected = self.unpack("format-2.tar.gz")
        self.cluster.start()
        self.compare(nodes, expected)
        self.assertNotRegex(self.cluster.log(), r"\[ERR\] (?!Error trying to connect)|copies what it lacks")
        a = self.at(nodes[0])
        self.assertEqual(a.publish("s.new")["seq"], expected["S"]["state"][3] + 1)
        self.assertEqual(a.publish("s.a", "", header(Nats_Msg_Id="first"))["seq"], 1)
