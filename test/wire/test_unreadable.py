"""Messages that the server cannot read: clients get an error or get them later, and no backup or restore hides a gap."""

import os
import pathlib
import resource
import time
import unittest
from typing import Any

from harness.backup import archive_v2, entry, restore, s2, snapshot
from harness.consumers import ConsumerCase, seqs
from harness.jetstream import Asker, header
from harness.server import is_troupe, server_binary, wait_until

CONFIG = {"name": "S", "subjects": ["s.>"], "storage": "file"}
SNAPSHOT_FAILED, GENERAL_ERROR = 10064, 10051


@unittest.skipUnless(is_troupe(server_binary()), "the files of Troupe")
class Unreadable(ConsumerCase):
    def segment(self) -> pathlib.Path:
        return next(pathlib.Path(self.store).rglob("1.seg"))

    def rest(self) -> pathlib.Path:
        """Restarts the server, and returns the stream's file once it is closed."""
        self.restart()
        return self.closed_segment()

    def closed_segment(self) -> pathlib.Path:
        segment = self.segment()

        def is_closed() -> bool:
            return segment.resolve() not in [link.resolve() for link in pathlib.Path(f"/proc/{self.node.pid}/fd").iterdir()]

        self.state()
        wait_until(is_closed, "the stream to close its file")
        return segment

    def error(self, call: str, body: Any) -> tuple[int, str]:
        found = self.a.api(call, body)["error"]
        return found["err_code"], found["description"]

    def check_gets_fail(self, seq: int) -> None:
        why = f"message {seq} cannot be read from the disk"
        self.assertEqual(self.error("STREAM.MSG.GET.S", {"seq": seq}), (GENERAL_ERROR, why))
        self.assertEqual(self.a.ask("$JS.API.DIRECT.GET.S", {"seq": seq})[0], f"NATS/1.0 500 {why}\r\n\r\n".encode())

    def test_a_missing_file_is_no_missing_message(self) -> None:
        self.stream("abc", allow_direct=True)
        self.consumer()
        segment = self.rest()
        away = segment.rename(segment.with_name("away"))
        self.check_gets_fail(2)
        self.assertEqual(self.error("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"}),
                         (SNAPSHOT_FAILED, "snapshot failed: message 1 cannot be read from the disk"))
        reader = self.reader().pull(batch=3)
        self.node.wait_log("cannot read a message, and tries again: opening")
        away.rename(segment)
        self.assertEqual(seqs(reader.take(3)), [1, 2, 3])

    def test_a_schedule_waits_for_its_file(self) -> None:
        self.stream(allow_msg_schedules=True)
        for delay in 3, 10, 30:  # the file has to go before the occurrence, which would write to it
            due = int(time.time()) + delay
            at = time.strftime("@at %Y-%m-%dT%H:%M:%SZ", time.gmtime(due))
            planned = self.a.publish("s.plan", "tick", header(Nats_Schedule=at, Nats_Schedule_Target="s.ticks"))["seq"]
            segment = self.rest()
            if time.time() < due - 0.5:
                break
        away = segment.rename(segment.with_name("away"))
        while time.time() < due + 0.2:  # a search by time gives up after 2 s
            self.assertEqual(self.error("STREAM.MSG.GET.S", {"start_time": "2001-01-01T00:00:00Z"})[0], GENERAL_ERROR)
        self.assertEqual(self.state()["last_seq"], planned)
        away.rename(segment)
        wait_until(lambda: self.state()["last_seq"] > planned, "the occurrence")

    @unittest.skipIf(os.environ.get("WIRE_SANITIZED"), "the sanitizer needs descriptors of its own for its checks")
    def test_without_descriptors_a_backup_fails(self) -> None:
        self.stream("abc")
        self.rest()
        limits = resource.prlimit(self.node.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(self.node.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        answer = self.a.api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"})
        resource.prlimit(self.node.pid, resource.RLIMIT_NOFILE, limits)
        self.assertEqual(answer["error"]["err_code"], SNAPSHOT_FAILED)

    def test_damage_that_a_read_finds(self) -> None:
        self.stream("a", allow_direct=True)
        self.a.publish("s.b", "second body")
        segment = self.rest()
        with segment.open("r+b") as file:
            file.seek(file.read().index(b"second body"))
            file.write(b"?")
        self.check_gets_fail(2)
        with self.assertRaisesRegex(AssertionError, "500 message 2 cannot be read"):
            snapshot(self.a, "S")

    def test_a_backup_names_lost_messages(self) -> None:
        self.stream()
        for n in range(1, 4):
            self.a.publish("s.a", f"body {n}")
        self.node.stop()
        self.segment().write_bytes(self.segment().read_bytes().replace(b"body 2", b"body ?"))
        self.boot()
        self.assertEqual(self.error("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks", "jsck": True}),
                         (SNAPSHOT_FAILED, "snapshot failed: snapshot check detected 1 bad messages"))
        backup = snapshot(self.a, "S")
        self.node.wait_log("lacks 1 messages that the stream had lost")
        self.assertEqual(restore(Asker(self, self.start()), *backup)["state"]["messages"], 2)


@unittest.skipUnless(is_troupe(server_binary()), "the restore of Troupe")
class Restores(ConsumerCase):
    def test_a_nak_keeps_its_delay(self) -> None:
        self.stream("ab")
        self.consumer(ack_wait=10**8)
        later, _ = self.reader().pull(batch=2).take(2)
        self.ack(later, body='-NAK {"delay": 3600000000000}')
        backup = snapshot(self.a, "S")
        self.a.api("STREAM.DELETE.S")
        restore(self.a, *backup)
        self.assertEqual(seqs(self.reader().pull(batch=2).take(2)), [2, 2])

    def test_a_consumer_follows_the_replicas_of_its_stream(self) -> None:
        consumer = entry("consumers/C", {"config": {"durable_name": "C", "num_replicas": 3}, "state": {}})
        self.assertNotIn("error", restore(self.a, CONFIG, s2(archive_v2(consumer, consumer_count=1))))
        self.assertEqual(self.info()["config"]["num_replicas"], 0)

    def test_an_archive_with_gaps_is_named(self) -> None:
        restore(self.a, CONFIG, s2(archive_v2(entry("s.a", seq=1), messages=9)))
        self.node.wait_log("lacks 8 messages")


if __name__ == "__main__":
    unittest.main()
