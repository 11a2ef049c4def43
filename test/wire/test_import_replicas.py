"""A JetStream cluster of nats-server stops, each server imports its own store, and the cluster goes on as Troupe's."""

import json
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from harness import Server, pub, wait_until
from harness.jetstream import header
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.peer import recent_go_server
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.server import server_binary
from harness.stored import store_tool

CONFIG = "jetstream: enabled\n"
STREAMS = ("S", "JOBS", "ONE", "MIRROR", "SUM")
GO_RETRY = 170  # seconds; nats-server looks for acknowledged jobs that it has not removed every 120 to 150


def view(a: Caller) -> dict[str, Any]:
    """What a client sees of all streams, whichever server it is."""
    found = {}
    for name in STREAMS:
        info = a.insist(f"$JS.API.STREAM.INFO.{name}")
        consumers = {c["name"]: (c["config"]["num_replicas"], c["delivered"]["stream_seq"], c["num_ack_pending"], c["num_pending"])
                     for c in a.insist(f"$JS.API.CONSUMER.LIST.{name}")["consumers"]}
        found[name] = (info["config"]["num_replicas"], info["state"]["last_seq"], info["state"]["last_ts"], a.bodies(name), consumers)
    return found


@troupe_only
class ImportOnEachServer(ReplicaCase):
    stores: str | None = None
    before: dict[str, Any]

    def take(self, a: Caller, stream: str, consumer: str, acks: int, open_acks: int = 0) -> None:
        def pull() -> str:
            """A new consumer of nats-server may have no responders yet."""
            a.c.send(pub(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{consumer}", "1", "pulled"))
            word = a.c.read_op().split()[3].decode()
            return word if word.startswith("$JS.ACK.") else ""

        for n in range(acks + open_acks):
            reply = wait_until(pull, f"a message of {consumer}")
            if n < acks:
                a.ask(reply, "+ACK")

    def run_go(self, nodes: list[Node]) -> Caller:
        for node in nodes:
            node.binary = recent_go_server() or self.skipTest("no recent Go server")
            node.start()
        wait_until(lambda: not any(node.trouble() for node in nodes) and nodes[0].meta().get("leader"), "Go's cluster", 60)
        return self.at(nodes[0])

    def create_in_go(self, a: Caller, name: str, **config: Any) -> None:
        wait_until(lambda: "error" not in a.api(f"STREAM.CREATE.{name}", {"name": name, "num_replicas": 3, **config}), name, 30)

    def fill(self, a: Caller) -> None:
        a.c.send("SUB pulled 99\r\n")
        self.create_in_go(a, "S", subjects=["s.>"])
        self.create_in_go(a, "JOBS", subjects=["job"], retention="workqueue")
        self.create_in_go(a, "ONE", subjects=["one"], num_replicas=1)
        for n in range(10):
            for subject in ("s.a", "job", "one"):
                a.insist(subject, str(n), header(Nats_Msg_Id=f"id{n}"))
        a.consumer("work", "JOBS")
        self.take(a, "JOBS", "work", 4, 2)
        a.consumer("three", num_replicas=3)
        self.take(a, "S", "three", 3, 1)
        for n in range(8):  # they spread over the servers
            a.consumer(f"lone{n}", num_replicas=1)
            self.take(a, "S", f"lone{n}", n)
        # Last, when all servers run S: nats-server repeats an unanswered request for a copy's consumer only after 30 s and a back-off.
        self.create_in_go(a, "MIRROR", mirror={"name": "S"})
        self.create_in_go(a, "SUM", sources=[{"name": "S"}], num_replicas=2)
        for name, count in (("MIRROR", 10), ("SUM", 10), ("JOBS", 6)):
            wait_until(lambda n=name, c=count: len(a.bodies(n)) == c, f"{count} messages in {name} of nats-server", GO_RETRY)

    def make_stores(self) -> str:
        """n0 to n2, and `early`: the store of n2 before the last messages and acks."""
        folder = tempfile.mkdtemp()
        self.addClassCleanup(shutil.rmtree, folder)
        nodes = self.plan([CONFIG] * 3)
        a = self.run_go(nodes)
        self.fill(a)
        nodes[2].server.signal(signal.SIGSTOP)
        shutil.copytree(nodes[2].store, f"{folder}/early")
        nodes[2].server.signal(signal.SIGCONT)
        a.store("s.a", "late")
        self.take(a, "S", "three", 2)
        wait_until(lambda: all(len(a.bodies(name)) == 11 for name in ("MIRROR", "SUM")), "the copies")
        type(self).before = view(a)
        self.cluster.stop()
        for node in nodes:
            shutil.copytree(node.store, f"{folder}/{node.name}")
        return folder

    def imported(self, *sources: str, config: str = CONFIG) -> list[Node]:
        """Each source names the stores of one node."""
        if self.stores is None:
            type(self).stores = self.make_stores()
        nodes = self.plan([config] * len(sources))
        for node, names in zip(nodes, sources, strict=True):
            for name in names.split():
                done = store_tool("import", f"{self.stores}/{name}", node.store)
                self.assertEqual(done.returncode, 0, done.stderr)
        return nodes

    def check_whole(self, nodes: list[Node]) -> Caller:
        self.cluster.await_health()
        a = self.at(nodes[0])
        for name in STREAMS:
            wait_until(lambda n=name: "desired" not in self.group(n)
                       and len(self.group(n).get("replicas", [])) == self.before[n][0] - 1, f"the replicas of {name}")
        self.assertEqual(view(a), self.before)
        for node in nodes:
            self.assertEqual(list(pathlib.Path(node.store).glob("troupe/streams/*/origin")), [])
            self.assertEqual(list(pathlib.Path(node.store).glob("troupe/quarantine/*")), [])
            self.assertNotRegex(node.server.log(), r"\[ERR\] (?!Error trying to connect)")
        return a

    def test_all_streams_replicas_and_consumers_are_there(self) -> None:
        nodes = self.imported("n0", "n1", "n2")
        self.cluster.start()
        a = self.check_whole(nodes)
        self.assertEqual(a.publish("s.a", "again", header(Nats_Msg_Id="id3")), {"stream": "S", "seq": 4, "duplicate": True})
        self.assertEqual(a.store("s.a", "new"), 12)
        wait_until(lambda: all(a.bodies(name).get(12) == b"new" for name in ("MIRROR", "SUM")), "the copies")
        self.assertEqual(len(a.bodies("SUM")), 12)
        self.kill(self.leader("JOBS"))
        self.leader("JOBS")
        self.assertEqual(self.reader(self.others()[0]).pull("JOBS.work").next().body, b"6")

    def test_a_copy_that_lags_does_not_go_on(self) -> None:
        nodes = self.imported("early", "n0", "n1")
        self.cluster.start()
        a = self.at(nodes[0])
        self.assertEqual(a.bodies()[11], b"late")
        consumers = view(a)["S"][4]  # those with one replica in the early store have its state
        self.assertEqual((consumers.keys(), consumers["three"]), (self.before["S"][4].keys(), self.before["S"][4]["three"]))
        self.assertIn("'$G > S': the copies of nats-server differ", self.cluster.log())

    def test_a_stream_waits_for_a_late_server_through_a_restart(self) -> None:
        nodes = self.imported("n0", "n1", "n2")
        for node in nodes[:2]:
            node.routes = nodes[:2]
            node.start()
        nodes[0].server.wait_log("is waiting for the other imported copies", deadline=30)
        self.assertIn("stream_failed", nodes[0].problems())
        self.assertTrue(nodes[0].trouble())
        self.assertTrue(self.at(nodes[0]).has_no_responders("s.a"))
        self.assertEqual(code(self.at(nodes[0]).api("STREAM.CREATE.S", {"name": "S"})), 10008)
        nodes[1].kill()
        nodes[1].start()
        nodes[2].start()
        self.check_whole(nodes)

    def test_a_rescue_goes_on_without_a_lost_store(self) -> None:
        nodes = self.imported("n0", "n1", "")
        for node in nodes:
            node.start()
        nodes[0].server.wait_log("troupe cluster rescue --all", deadline=30)
        done = subprocess.run([server_binary(), "cluster", "rescue", "S", str(nodes[0].server.process.pid)], capture_output=True, text=True)
        self.assertIn("other imported copies of 1 stream.", done.stdout, done.stderr)
        a = self.at(nodes[2])
        self.assertEqual(wait_until(lambda: a.attempt("s.a", "new"), "the stream")["seq"], 12)
        self.assertTrue(a.has_no_responders("job"))

    def test_a_server_alone_serves_its_copy_with_one_replica(self) -> None:
        store = self.imported("n0")[0].store
        with Server("-js", "-sd", store) as server:
            info = json.loads(Caller(self, server).ask("$JS.API.STREAM.INFO.S")[1])
            self.assertEqual((info["config"]["num_replicas"], info["state"]["messages"]), (1, 11))
            server.wait_log("had 3 replicas in nats-server")
        self.assertEqual(list(pathlib.Path(store).glob("troupe/streams/*/origin")), [])

    def test_a_damaged_origin_keeps_its_stream_closed(self) -> None:
        node = self.imported("n0")[0]
        for origin in pathlib.Path(node.store).glob("troupe/streams/*/origin"):
            origin.write_bytes(origin.read_bytes()[:-1])
        node.start()
        node.server.wait_log("'$G > S' is offline: ")
        self.assertRegex(node.server.log(), r"'\$G > S' is offline: .*/origin: .*import it into an empty folder again")

    def test_one_node_may_import_all_stores(self) -> None:
        nodes = self.imported("n0 n1 n2", "", "")
        self.cluster.start()
        self.check_whole(nodes)


if __name__ == "__main__":
    unittest.main()
