"""Message ids outlive their messages, and durable consumers the memory of their stream."""

import json
import pathlib
import shutil
import subprocess
from typing import Any

from harness import wait_until
from harness.client import pub
from harness.consumers import seqs
from harness.jetstream import header
from harness.jetstream_accounts import code
from harness.jetstream_cluster import Node
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase

CONFIGS = [ON, ON, "jetstream { key: first-store-key }\n"]
CENTURY = 100 * 365 * 86400 * 10**9


@troupe_only
class Durable(ReplicaCase):
    @property
    def a(self) -> Caller:
        return self.at(self.others()[0])

    def restart_all(self) -> None:
        self.cluster.kill()
        self.cluster.start()

    def send_orders(self, stream: str) -> None:
        """They get the same sequences each time."""
        acks = [self.a.insist(f"{stream.lower()}.a", "x" * 500, header(Nats_Msg_Id=f"order-{n}")) for n in range(8)]
        self.assertEqual([ack["seq"] for ack in acks], list(range(1, 9)), stream)

    def purged_stream(self, name: str, replicas: int) -> None:
        self.stream(name, replicas, duplicate_window=CENTURY)
        self.send_orders(name)
        self.a.api(f"STREAM.PURGE.{name}")

    def id_files(self, *nodes: Node) -> list[pathlib.Path]:
        """Those whose first segment is gone."""
        return [path for node in nodes for path in pathlib.Path(node.store).rglob("ids") if not path.with_name("1.seg").exists()]

    def consumers(self, stream: str) -> Any:
        return {c["name"]: (c["created"], c["config"]) for c in self.a.insist(f"$JS.API.CONSUMER.LIST.{stream}")["consumers"]}

    def test_ids_outlive_restarts_a_lost_file_and_a_lost_disk(self) -> None:
        nodes = self.plan(CONFIGS)
        self.cluster.start()
        for replicas in 1, 3:
            self.purged_stream(f"P{replicas}", replicas)
            self.stream(f"I{replicas}", replicas, retention="interest")
            self.send_orders(f"I{replicas}")
        wait_until(lambda: len(self.id_files(*nodes)) >= 4, "the deletion of the segments")
        self.restart_all()
        for stream in "P1", "I1", "P3", "I3":
            self.send_orders(stream)
        for stream in "P1", "I1":
            self.assertEqual(code(self.a.publish(f"{stream.lower()}.a", "", header(Nats_Expected_Last_Msg_Id="order-6"))), 10070)
            self.assertEqual(self.a.publish(f"{stream.lower()}.a", "", header(Nats_Expected_Last_Msg_Id="order-7"))["seq"], 9)
            self.a.api(f"STREAM.DELETE.{stream}")
        self.kill(nodes[1])
        for path in self.id_files(nodes[1]):
            path.unlink()
        self.cluster.start(nodes[1])
        nodes[1].server.wait_log("P3': this replica is repaired")
        self.kill(nodes[2])
        shutil.rmtree(f"{nodes[2].store}/troupe")
        self.cluster.start(nodes[2])
        self.restart_all()
        for node in nodes[1:]:
            for stream in "P3", "I3":
                self.lead(node, stream)
                self.send_orders(stream)

    def test_lost_ids_without_a_peer_are_a_problem(self) -> None:
        (node,) = self.plan([ON])
        node.cluster = ""
        node.start()
        self.a.create("S", subjects=["s.>"])
        self.send_orders("S")
        self.a.api("STREAM.PURGE.S")
        (path,) = wait_until(lambda: self.id_files(node), "the deletion of the segment")
        node.stop()
        path.unlink()
        node.start()
        wait_until(lambda: "ids_lost" in node.problems(), "the problem")

    def test_the_damaged_id_of_a_removed_message_is_a_problem(self) -> None:
        (node,) = self.plan([ON])
        node.cluster = ""
        node.start()
        self.a.create("S", subjects=["s.>"])
        for headers in (None, header(Nats_Msg_Id="order-1"), None):
            self.a.publish("s.a", "job", headers)
        self.a.api("STREAM.MSG.DELETE.S", {"seq": 2, "no_erase": True})
        node.stop()
        (path,) = pathlib.Path(node.store).rglob("1.seg")
        path.write_bytes(path.read_bytes().replace(b"order-1", b"order-X"))
        node.start()
        wait_until(lambda: "ids_lost" in node.problems(), "the problem")

    def test_durable_consumers_return_as_last_confirmed(self) -> None:
        self.form()
        expected = {}
        for name, replicas, storage in ("F", 1, "file"), ("M", 1, "memory"), ("R", 3, "memory"):
            self.stream(name, replicas, storage=storage, retention="interest")
            for consumer in "C", "deleted":
                self.a.consumer(consumer, name, mem_storage=True)
            self.a.consumer("C", name, mem_storage=True, description="updated")
            self.a.consumer("ephemeral", name, mem_storage=True, durable_name="", inactive_threshold=CENTURY)
            expected[name] = {"C": self.consumers(name)["C"]}
            self.assertTrue(self.a.api(f"CONSUMER.DELETE.{name}.deleted")["success"])
        self.restart_all()
        for name, consumers in expected.items():
            seq = self.a.store(f"{name.lower()}.a")
            self.assertEqual(self.consumers(name), consumers)
            self.assertEqual(seqs(self.reader(self.others()[0]).pull(f"{name}.C", batch=1).take(1)), [seq])
        self.a.api("STREAM.DELETE.M")
        self.stream("M", 1, storage="memory")
        self.assertEqual(self.consumers("M"), {})

    def test_a_push_consumer_starts_after_its_response(self) -> None:
        self.form()
        for name, replicas in ("M", 1), ("R", 3):
            reader = self.reader(self.stream(name, replicas, storage="memory"), f"to.{name}")
            self.a.store(f"{name.lower()}.a", "first")
            request = {"stream_name": name, "config": {"durable_name": "C", "deliver_subject": reader.inbox}}
            reader.c.send(pub(f"$JS.API.CONSUMER.CREATE.{name}.C", json.dumps(request), reader.inbox))
            self.assertIn(b'"num_pending":1', reader.next().body)
            self.assertEqual(reader.next().body, b"first")

    def test_no_change_is_confirmed_without_the_catalog(self) -> None:
        self.form()
        home = self.stream("S", 1, storage="memory")
        self.a.consumer("C")
        away = self.others(home)
        self.kill(*away)
        self.a.consumer("ephemeral", durable_name="")
        self.assertEqual(code(self.a.api("CONSUMER.DELETE.S.C")), 10008)
        self.cluster.start(*away)
        self.assertEqual(code(self.a.insist("$JS.API.CONSUMER.DELETE.S.C")), 10014)
        self.restart_all()
        self.assertEqual(self.consumers("S"), {})

    def test_stored_ids_and_consumers_are_read(self) -> None:
        """The archive is never written again. P is purged, I has skipped its messages, and M is in memory."""
        nodes = self.plan(CONFIGS)
        archive = pathlib.Path(__file__).parent / "golden/stores/ids-1.tar.gz"
        subprocess.run(["tar", "-xzf", archive, "-C", pathlib.Path(nodes[0].store).parent], check=True)
        self.cluster.start()
        self.assertEqual(list(self.consumers("M")), ["C"])
        for node in nodes[1:]:
            for stream in "PI":
                self.lead(node, stream)
                self.send_orders(stream)
        self.assertNotIn("damaged", self.cluster.log())
