"""`troupe store import` of directories that a recent nats-server and Debian's 2.9 have written."""

import pathlib
import unittest
from typing import Any

from harness.commands import command
from harness.jetstream import Asker, StreamCase, header
from harness.peer import debian_go_server, go_server, recent_go_server
from harness.server import Server, is_troupe, server_binary, wait_until
from harness.stored import add_consumer, dump, fetch_one, files_of, store_tool, streams_of


def fill(a: Asker, compressed: bool) -> None:
    a.create("ORDERS", subjects=["o.*"], max_bytes=120_000, **({"compression": "s2"} if compressed else {}))  # small blocks
    for i in range(1, 101):
        a.publish(f"o.{i % 5}", "x" * (800 + i), header(Nats_Msg_Id=i) if i % 3 == 0 else None)
    a.api("STREAM.PURGE.ORDERS", {"seq": 5})
    a.api("STREAM.PURGE.ORDERS", {"filter": "o.4"})
    for seq, no_erase in ((20, True), (50, True), (97, False), (100, True)):
        assert a.api("STREAM.MSG.DELETE.ORDERS", {"seq": seq, "no_erase": no_erase})["success"]
    add_consumer(a, "ORDERS", "late", deliver_policy="by_start_sequence", opt_start_seq=60)
    add_consumer(a, "ORDERS", "busy")
    acks = [fetch_one(a, "ORDERS", "busy") for _ in range(4)]
    for ack, answer in zip(acks, ("+ACK", "-NAK", "+ACK"), strict=False):
        a.ask(ack, answer)
    fetch_one(a, "ORDERS", "busy")

    a.create("KV", subjects=["k.*"], max_msgs_per_subject=1)
    a.create("LAST", subjects=["last"], max_msgs=3)
    a.create("PURGED", subjects=["purged"])
    a.create("NEW", subjects=["new"])
    a.publish("k.once", "1")
    for i in range(10):
        for subject in (f"k.{i % 2}", "last", "purged"):
            a.publish(subject, str(i))
    a.api("STREAM.PURGE.PURGED")

    a.create("WORK", subjects=["work"], retention="workqueue")
    add_consumer(a, "WORK", "worker")
    for i in range(3):
        a.publish("work", str(i))
    a.ask([fetch_one(a, "WORK", "worker") for _ in range(2)][1], "+ACK")
    wait_until(lambda: a.api("STREAM.INFO.WORK")["state"]["messages"] == 2, "the removal")


@unittest.skipUnless(is_troupe(server_binary()), "a command of Troupe")
class Import(StreamCase):
    def written_by(self, binary: str | None, compressed: bool = False, config: str = StreamCase.config) -> tuple[str, Any]:
        if binary is None:
            self.skipTest("no such Go server")
        store = self.folder()
        with Server("-sd", store, config=config, binary=binary) as server:
            a = Asker(self, server)
            fill(a, compressed)
            if compressed:
                block = pathlib.Path(store, "jetstream/$G/streams/ORDERS/msgs/1.blk")
                wait_until(lambda: block.read_bytes().startswith(b"cmp"), "a compressed block")
            return store, streams_of(a)

    def check_import(self, store: str, expected: Any) -> None:
        before = files_of(store + "/jetstream")
        for said in ("$G > LAST: imported 3 messages", "$G > LAST: left out"):
            done = store_tool("import", store)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            self.assertIn(said, done.stdout)
        self.assertEqual(files_of(store + "/jetstream"), before)
        a = Asker(self, self.start(store=store))
        found = streams_of(a)
        for name, stream in expected.items():
            for part in stream:
                with self.subTest(stream=name, part=part):
                    self.assertEqual(found[name][part], stream[part])
        self.assertEqual(a.publish("purged")["seq"], 11)
        self.assertTrue(a.publish("o.1", "", header(Nats_Msg_Id=96))["duplicate"])

    def test_recent_server(self) -> None:
        self.check_import(*self.written_by(recent_go_server(), compressed=True))

    def test_json_has_the_counts(self) -> None:
        store, _ = self.written_by(recent_go_server())
        for event in "imported", "present":
            lines = {one.get("stream"): one for one in command(None, "store", "import", store)}
            self.assertEqual([lines["WORK"][name] for name in ("event", "messages", "consumers")], [event, 2, 1])

    def test_server_of_debian(self) -> None:
        self.check_import(*self.written_by(debian_go_server()))

    def test_a_work_queue_keeps_what_has_reached_max_deliver(self) -> None:
        if recent_go_server() is None:
            self.skipTest("no recent Go server")
        store = self.folder()
        with Server("-js", "-sd", store, binary=recent_go_server()) as server:
            a = Asker(self, server)
            a.create("W", retention="workqueue")
            add_consumer(a, "W", "worker", max_deliver=2)
            for _ in range(3):
                a.publish("W", "private")
            for answer in ("-NAK", "-NAK", "+ACK"):
                a.ask(fetch_one(a, "W", "worker"), answer)
            expected = streams_of(a)
        self.assertEqual([message["seq"] for message in expected["W"]["messages"]], [1, 3])
        self.config = "jetstream { key: key-of-the-import }"
        keys = pathlib.Path(self.folder(), "keys.conf")
        keys.write_text(self.config)
        self.assertEqual(store_tool("import", store, "-c", str(keys)).returncode, 0)
        self.assertFalse(b"private" in b"".join(files_of(store + "/troupe").values()))
        self.assertEqual(streams_of(Asker(self, self.start(store=store))), expected)

    def test_damage_is_named_and_the_rest_imported(self) -> None:
        store, _ = self.written_by(go_server())
        streams = pathlib.Path(store, "jetstream/$G/streams")
        block = streams / "LAST/msgs/1.blk"
        block.write_bytes(block.read_bytes().replace(b"last9", b"last!"))
        (streams / "KV/meta.inf").write_text("{")
        (streams / "WORK/obs/worker/o.dat").write_text("nonsense")
        into = self.folder()
        done = store_tool("import", store + "/jetstream", into)
        self.assertEqual(done.returncode, 1)
        for text in ("LAST/msgs/1.blk: damaged from byte", "KV: not imported", "WORK: not imported"):
            self.assertIn(text, done.stderr)
        self.assertEqual([line["name"] for line in dump(into) if line["type"] == "stream"], ["LAST", "NEW", "ORDERS", "PURGED"])
        self.assertEqual([line["seq"] for line in dump(into, "LAST")[1:]], [8, 9])

    def test_encrypted_streams_are_refused(self) -> None:
        store, _ = self.written_by(go_server(), config="jetstream { key: key-of-the-go-server }")
        done = store_tool("import", store)
        self.assertEqual(done.returncode, 1)
        self.assertIn("nats backup stream", done.stderr)
        self.assertEqual(dump(store), [])
