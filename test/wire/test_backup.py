"""Snapshots and restores: within Troupe, from and to nats-server, and with hostile archives."""

import glob
import json
import os
import pathlib
import random
import tarfile
import unittest
from typing import Any

from harness import pub, wait_until
from harness.backup import archive_v1, archive_v2, chunks, entry, number, restore, s2, snapshot
from harness.jetstream import Asker, header
from harness.jetstream_accounts import AccountCase, accounts, code, next_json
from harness.peer import recent_go_server
from harness.reload_case import troupe_only

ON = "jetstream: enabled\n"
USUAL = ON + accounts(A=ON, B=ON, SMALL="jetstream { max_mem: 5000, max_file: 5000 }")
CONFIG = {"name": "S", "subjects": ["s.>"], "storage": "file"}
GOLDEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "golden")


def pull(a: Asker, ack: str | None = None) -> list[str]:
    """Count of deliveries and sequence of the next message of the consumer."""
    a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.c", "1", "_INBOX.a.pull"))
    reply = a.c.read_op().split()[3].decode()
    if ack:
        a.ask(reply, ack)
    return reply.split(".")[4:6]


def fill(a: Asker, storage: str = "file") -> None:
    """Messages 3 to 9 without 6, of ten. A consumer has acknowledged 3 and 5, and got 4 twice."""
    a.create("S", subjects=["s.>"], storage=storage)
    for n in range(1, 11):
        a.publish(f"s.{n % 3}", f"message {n}", header(Number=n) if n % 2 else None)
    a.api("STREAM.PURGE.S", {"seq": 3})
    for seq in (6, 10):
        a.api("STREAM.MSG.DELETE.S", {"seq": seq, "no_erase": seq == 6})
    config = {"durable_name": "c", "ack_policy": "explicit", "ack_wait": 10**18}
    a.api("CONSUMER.DURABLE.CREATE.S.c", {"stream_name": "S", "config": config})
    for ack in ("+ACK", "-NAK", None, "+ACK"):
        pull(a, ack)


def messages(a: Asker) -> list[Any]:
    return [a.api("STREAM.MSG.GET.S", {"seq": seq}).get("message") for seq in range(1, 11)]


class BackupCase(AccountCase):
    def setUp(self) -> None:
        self.store = self.folder()
        self.node = self.server_with(USUAL, self.store)
        self.a, self.b = self.user(self.node, "A"), self.user(self.node, "B")

    def check_filled(self, a: Asker) -> None:
        self.assertEqual([m["seq"] for m in messages(a) if m], [3, 4, 5, 7, 8, 9])
        info = a.api("CONSUMER.INFO.S.c")
        self.assertEqual([info[key] for key in ("num_pending", "num_ack_pending", "num_redelivered")], [3, 1, 1])
        self.assertEqual(pull(a), ["1", "7"])
        self.assertEqual(a.publish("s.new", "x")["seq"], 11)

    def copy(self, source: Asker, target: Asker, storage: str) -> None:
        fill(source, storage)
        self.assertIsNone(code(restore(target, *snapshot(source, "S"), piece=100)))
        self.assertEqual(messages(target), messages(source))
        self.check_filled(target)
        for client in (source, target):
            client.api("STREAM.DELETE.S")

    def leftovers(self) -> list[str]:
        return glob.glob(self.store + "/**/troupe/streams/*", recursive=True)


class RoundTrips(BackupCase):
    def test_with_consumers_and_advisories(self) -> None:
        events = [self.listener(self.node, name, f"$JS.EVENT.ADVISORY.STREAM.{kind}_{step}.S")
                  for name, kind in [("A", "SNAPSHOT"), ("B", "RESTORE")] for step in ("CREATE", "COMPLETE")]
        for storage in ("file", "memory"):
            self.copy(self.a, self.b, storage)
        self.assertEqual([next_json(c)[1]["client"]["user"] for c in events], list("AABB"))

    @unittest.skipUnless(recent_go_server(), "no recent nats-server")
    def test_from_and_to_nats_server(self) -> None:
        go = self.user(self.server_with(USUAL, binary=recent_go_server()), "A")
        self.copy(go, self.a, "file")
        self.copy(self.a, go, "file")

    def test_archives_that_nats_server_wrote(self) -> None:
        """Each is the snapshot of `fill`."""
        for version in ("2.9.10", "2.11.9", "2.15.3"):
            with self.subTest(version), open(f"{GOLDEN}/backup-{version}.s2", "rb") as f:
                self.a.api("STREAM.DELETE.S")
                self.assertIsNone(restore(self.a, CONFIG, f.read()).get("error"))
                self.check_filled(self.a)

    def test_empty_sealed_and_without_consumers(self) -> None:
        fill(self.a)
        self.a.api("STREAM.PURGE.S")
        self.a.api("STREAM.UPDATE.S", {**CONFIG, "sealed": True})
        info = restore(self.b, *snapshot(self.a, "S", no_consumers=True))
        self.assertEqual([info["state"][key] for key in ("messages", "first_seq", "last_seq", "consumer_count")], [0, 11, 10, 0])
        self.assertTrue(info["config"]["sealed"])

    @troupe_only
    def test_waits_for_acks_and_keeps_what_is_removed_meanwhile(self) -> None:
        self.a.create("S", subjects=["s.>"])
        self.a.c.send(b"".join(pub("s.x", random.randbytes(60)) for _ in range(4999)))
        self.a.publish("s.x", "last")
        self.a.c.send("SUB chunks 2\r\n")
        self.a.api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks", "chunk_size": 4096, "window_size": 1})
        first = self.a.c.read_op()
        self.assertEqual(self.a.api("STREAM.PURGE.S")["purged"], 5000)
        self.a.c.fence().send(pub(first.split()[3].decode(), ""))
        self.assertIsNone(code(restore(self.b, {**CONFIG, "name": "T"}, Asker.parts(first)[1] + chunks(self.a))))
        self.node.kill()
        self.assertEqual(self.user(self.server_with(USUAL, self.store), "B").api("STREAM.INFO.T")["state"]["messages"], 5000)

    def test_a_source_goes_on_where_it_was(self) -> None:
        self.a.create("O")
        self.a.create("S", sources=[{"name": "O"}])
        self.a.publish("O", "one")
        wait_until(lambda: messages(self.a)[0], "the first copy")
        backup = snapshot(self.a, "S")
        self.a.api("STREAM.DELETE.S")
        restore(self.a, *backup)
        self.a.publish("O", "two")
        self.assertEqual(wait_until(lambda: messages(self.a)[1], "the second copy")["data"], "dHdv")

    def test_with_lower_limits(self) -> None:
        fill(self.a)
        archive = snapshot(self.a, "S")[1]
        for limit, left in [({"max_msgs": 2}, 2), ({"max_msgs_per_subject": 1}, 3)]:
            restore(self.b, {**CONFIG, **limit}, archive)
            wait_until(lambda n=left: self.b.api("STREAM.INFO.S")["state"]["messages"] == n, str(limit))
            self.b.api("STREAM.DELETE.S")

    def test_into_an_encrypted_store(self) -> None:
        config, store = "jetstream { key: key-of-the-store }\n" + accounts(A=ON), self.folder()
        server = self.server_with(config, store)
        fill(self.a)
        restore(self.user(server, "A"), *snapshot(self.a, "S"))
        server.stop()
        stored = b"".join(path.read_bytes() for path in pathlib.Path(store).rglob("*") if path.is_file())
        self.assertFalse(b"message 7" in stored or b"durable_name" in stored)
        encrypted = self.user(self.server_with(config, store), "A")
        restore(self.b, *snapshot(encrypted, "S"))
        self.check_filled(self.b)

    def test_24_37_refusals(self) -> None:
        self.a.create("S")
        self.assertEqual(code(self.b.api("STREAM.SNAPSHOT.S", {"deliver_subject": "x"})), 10059)
        for subject in ("", "a.*", "a b", "$JS.API.STREAM.DELETE.S", "$JS.hub.API.INFO"):
            self.assertEqual(code(self.a.api("STREAM.SNAPSHOT.S", {"deliver_subject": subject})), 10015, subject)
        for call, body, expected in [("SNAPSHOT.S", "", 10003), ("RESTORE.T", "", 10003), ("RESTORE.T", "{", 10025),
                                     ("RESTORE.T", {"config": CONFIG}, 10056), ("RESTORE.S", {"config": CONFIG}, 10130),
                                     ("RESTORE.a/b", {"config": {"name": "a/b"}}, 10128)]:
            self.assertEqual(code(self.a.api("STREAM." + call, body)), expected, call)


def with_consumer(name: str, **config: Any) -> bytes:
    return archive_v2(entry("consumers/" + name, {"config": {"durable_name": name, **config}, "state": {}}), consumer_count=1)


@troupe_only
class Hostile(BackupCase):
    def test_29_archives_leave_nothing(self) -> None:
        for plain, why in [
            (b"", "truncated"), (archive_v2()[:-1], "truncated"), (archive_v2(consumer_count=2**40), "truncated"),
            (b"NATSARC1" + b"\xff" * 99, "damaged entry"), (b"NATSARC1" + entry("x"), "state.json first"),
            (b"NATSARC1" + entry("state.json", b"[" * 20000), "invalid JSON"), (archive_v2(last_seq=2**64 - 1), "inconsistent"),
            (archive_v2(bytes(4) + number(2**63)), "too large"), (archive_v2(entry("s.a", seq=2) * 2), "out of order"),
            (archive_v2(entry("s.a 1 0\r\nPING", seq=1)), "invalid subject"), (archive_v2(entry("s.a", seq=1, time=2**63 - 1)), "time"),
            (with_consumer("../c"), "invalid or repeated name"), (with_consumer("c", deliver_subject="s.loop"), "cycle"),
            (archive_v1("../../escaped"), "unexpected"), (archive_v1(self.store + "/escaped"), "unexpected"),
            (archive_v1("msgs/" + "./" * 99 + "../../../escaped"), "unexpected"),
            (archive_v1("obs/../meta.inf", b'{"Created":"2024-01-01T00:00:00Z"}'), "name"),
            (archive_v1("msgs/1.blk", kind=tarfile.SYMTYPE), "regular"), (archive_v1("msgs/1.blk", b"x" * 99), "1.blk"),
            (b"x" * 512, "tar header"),
        ]:
            with self.subTest(why):
                answer = restore(self.a, CONFIG, s2(plain))
                self.assertEqual(code(answer), 10062)
                self.assertIn(why, answer["error"]["description"])
        self.assertEqual(code(restore(self.a, CONFIG, b"no S2 at all")), 10062)
        self.assertEqual(self.leftovers() + glob.glob(self.store + "/**/escaped", recursive=True), [])
        self.assertEqual([self.a.api("INFO")[key] for key in ("streams", "storage")], [0, 0])

    def test_huge_gaps_cost_nothing(self) -> None:
        plain = archive_v2(entry("s.a", seq=1, time=1), entry("s.a", seq=2**60, time=2), last_seq=2**61)
        restore(self.a, CONFIG, s2(plain))
        state = restore(self.b, *snapshot(self.a, "S"))["state"]
        self.assertEqual((state["messages"], state["last_seq"]), (2, 2**61))

    def test_the_limits_of_the_account_hold(self) -> None:
        small, archive = self.user(self.node, "SMALL"), s2(archive_v2(*(entry("s.a", bytes(900), n) for n in range(1, 9))))
        self.assertEqual([code(restore(small, {**CONFIG, "storage": kind}, archive)) for kind in ("file", "memory")], [10047, 10028])
        self.assertEqual([small.api("INFO")[key] for key in ("streams", "storage", "memory")], [0, 0, 0])

    def test_unfinished_restores(self) -> None:
        def begin(name: str) -> Any:
            return self.a.api(f"STREAM.RESTORE.{name}", json.dumps({"config": {"name": name, "storage": "file"}}))

        subject = begin("S")["deliver_subject"]
        self.a.ask(subject, s2(archive_v2()))
        self.assertEqual((code(begin("S")), code(self.a.api("STREAM.INFO.S"))), (10130, 10194))
        self.a.api("STREAM.DELETE.S")
        self.assertIn("deleted", self.a.publish(subject)["error"]["description"])
        self.a.c.send(pub(begin("S")["deliver_subject"], "no reply subject"))
        wait_until(lambda: not self.leftovers(), "the removal")
        self.assertIn(10062, [code(begin(f"S{n}")) for n in range(9)])
        self.node.stop()
        self.assertEqual(self.server_with(USUAL, self.store).json("/jsz")["streams"], 0)
        self.assertEqual(self.leftovers(), [])


if __name__ == "__main__":
    unittest.main()
