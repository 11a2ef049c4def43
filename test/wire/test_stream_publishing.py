"""Published messages in streams: transforms, TTLs, counters, batches, schedules, and hostile input."""

import json
import pathlib
import unittest
from typing import Any

from harness import hpub, pub, server_binary, wait_until
from harness.jetstream import Asker, StreamCase, header
from harness.server import is_troupe
from harness.three_nodes import is_replicated

IMPORTS = """accounts {
  A { jetstream: enabled, users: [{user: a, password: pw-of-a}], exports: [{service: "s.>", response_type: stream}] }
  B { jetstream: enabled, users: [{user: b, password: pw-of-b}], imports: [{service: {account: A, subject: "s.>"}}] }
}
"""
only_troupe = unittest.skipUnless(is_troupe(server_binary()), "nats-server differs")


def last(a: Asker, subject: str) -> bytes:
    return b"".join(a.ask("$JS.API.DIRECT.GET.S." + subject))


def state(a: Asker) -> Any:
    return a.api("STREAM.INFO.S")["state"]


def in_batch(batch: str, seq: int, **more: Any) -> str:
    return header(Nats_Batch_Id=batch, Nats_Batch_Sequence=seq, **more)


class PublishCase(StreamCase):
    def stream(self, **config: Any) -> Asker:
        self.store = self.folder()
        self.node = self.start(store=self.store)
        a = Asker(self, self.node)
        a.create("S", **{"subjects": ["s.>"], "allow_direct": True, **config})
        return a

    def after_a_kill(self) -> Asker:
        self.node.kill()
        return Asker(self, self.start(store=self.store))

    def owner_and_importer(self, **config: Any) -> tuple[Asker, Asker]:
        server = self.start(IMPORTS)
        a, b = (Asker(self, server, **{"user": name, "pass": "pw-of-" + name}) for name in "ab")
        a.create("S", subjects=["s.>"], allow_direct=True, **config)
        return a, b


class Features(PublishCase):
    def test_transform_then_republish(self) -> None:
        a = self.stream(subject_transform={"src": "s.*.*", "dest": "t.$2.$1"}, republish={"src": "t.>", "dest": "_INBOX.a.r.>"})
        a.publish("s.a.b", "one")
        (headers, body), _ = a.effects(pub("s.a.b", "two", "_INBOX.a.ack"), "s.a")
        self.assertEqual(body, b"two")
        self.assertRegex(headers, rb"Subject: t.b.a\r\nNats-Sequence: 2\r\n.*\nNats-Last-Sequence: 1\r\n")
        self.assertEqual(len(a.effects(pub("s.other", "", "_INBOX.a.ack"), "s.a")), 1)

    def test_ttls_markers_and_schedules_survive_a_kill(self) -> None:
        a = self.stream(subject_delete_marker_ttl=3600 * 10**9, max_msgs_per_subject=1, allow_msg_schedules=True)
        a.publish("s.key", "value", header(Nats_TTL="1s"))
        a.publish("s.cron", "tick", header(Nats_Schedule="* * * * * *", Nats_Schedule_Target="s.t", Nats_Schedule_Time_Zone="UTC"))
        a = self.after_a_kill()
        before = last(a, "s.t")
        wait_until(lambda: b"Nats-Marker-Reason: MaxAge\r\nNats-TTL: 1h0m0s" in last(a, "s.key"), "the marker")
        wait_until(lambda: last(a, "s.t") != before, "a scheduled message")
        self.assertRegex(last(a, "s.t"), rb"(?s)^NATS/1.0\r\nNats-Scheduler: s.cron\r\nNats-Schedule-Next: 2.*tick$")

    def test_an_idle_stream_wakes_up_for_an_expiry(self) -> None:
        a = self.stream(max_age=10**8, subject_delete_marker_ttl=10**9, republish={"dest": "_INBOX.a.>"})
        a.publish("s.a")
        self.assertIn(b"Nats-Marker-Reason: MaxAge", a.c.read_op())

    def test_a_counter_survives_a_kill(self) -> None:
        self.stream(allow_msg_counter=True).publish("s.n", "", header(Nats_Incr="9" * 30))
        self.assertEqual(self.after_a_kill().publish("s.n", "", header(Nats_Incr="+1"))["val"], str(10**30))

    def test_only_committed_batches_are_stored(self) -> None:
        a = self.stream(allow_atomic=True)
        for batch in ("open", "refused", "whole"):
            self.assertEqual(a.ask("s.a", batch, in_batch(batch, 1)), (b"", b""))
        self.assertIn("error", a.publish("s.b", "", in_batch("refused", 2, Nats_Batch_Commit=1, Nats_Expected_Stream="T")))
        self.assertEqual(a.publish("s.b", "", in_batch("whole", 2, Nats_Batch_Commit=1)),
                         {"stream": "S", "seq": 2, "batch": "whole", "count": 2})
        self.assertEqual(state(self.after_a_kill())["messages"], 2)

    def test_configured_batch_limits(self) -> None:
        self.config = 'jetstream { limits { batch { max_msgs: 2, max_inflight_per_stream: 1, timeout: "1s" } } }\n'
        a = self.stream(allow_atomic=True)
        watcher = self.client(self.node)
        watcher.send("SUB $JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED.S 1\r\n")
        watcher.fence()
        sent = [("a", 1), ("b", 1), ("a", 2), ("a", 3), ("c", 1)]
        answers = a.effects(b"".join(hpub("s.a", in_batch(*one), "", "_INBOX.a.r") for one in sent), "s.a")
        self.assertEqual([json.loads(body)["error"]["err_code"] if body else 0 for _, body in answers], [0, 10210, 0, 10199, 0])
        for batch, reason in ("a", "large"), ("c", "timeout"):
            event = json.loads(Asker.parts(watcher.read_op())[1])
            self.assertEqual((event["type"], event["batch"], event["reason"]),
                             ("io.nats.jetstream.advisory.v1.stream_batch_abandoned", batch, reason))

    def fast_batch(self, publisher: Asker) -> None:
        sent = b"".join(pub("s.a", "", f"_INBOX.a.id.2.ok.{step}.$FI") for step in ("1.0", "2.1", "4.1", "5.3"))
        self.assertEqual([json.loads(body) for _, body in publisher.effects(sent, "s.a")], [
            {"type": "ack", "seq": 0, "msgs": 2}, {"type": "ack", "seq": 2, "msgs": 2}, {"type": "gap", "last_seq": 3, "seq": 4},
            {"type": "ack", "seq": 4, "msgs": 2}, {"stream": "S", "seq": 3, "batch": "id", "count": 4}])

    def test_fast_batch(self) -> None:
        self.fast_batch(self.stream(allow_batched=True))

    def test_fast_batch_through_an_import(self) -> None:
        self.fast_batch(self.owner_and_importer(allow_batched=True)[1])

    @only_troupe
    def test_direct_get_needs_allow_direct(self) -> None:
        a = self.stream(allow_direct=False)
        a.publish("s.a", "value")
        for allowed in (False, True, False):
            a.api("STREAM.UPDATE.S", {"name": "S", "subjects": ["s.>"], "storage": "file", "allow_direct": allowed})
            if is_replicated() and not allowed:
                self.node.await_no_interest("$JS.API.DIRECT.GET.S")
            self.assertIn(b"value" if allowed else b"NATS/1.0 503", last(a, "s.a"))

    @only_troupe
    def test_info_names_lost_messages(self) -> None:
        a = self.stream()
        for body in ("one", "two, to be damaged", "three", "four"):
            a.publish("s.a", body)
        self.node.stop()
        (segment,) = pathlib.Path(self.store).rglob("*.seg")
        segment.write_bytes(segment.read_bytes().replace(b"to be damaged", b"TO BE DAMAGED"))
        found = state(Asker(self, self.start(store=self.store)))
        self.assertEqual((found["messages"], found["lost"]["msgs"]), (3, [2]))


class Attacks(PublishCase):
    def test_24_29_33_names_and_replicas(self) -> None:
        a = self.stream()
        for call in ("CREATE", "UPDATE"):
            self.assertEqual(a.api(f"STREAM.{call}.T", {"name": "S"})["error"]["err_code"], 10056)
            for replicas in (-1, 6, 2**63 - 1, 2**64):
                self.assertIn("error", a.api(f"STREAM.{call}.S", {"name": "S", "subjects": ["s.>"], "num_replicas": replicas}))
        for name in ("a/b", "a\\b"):
            self.assertIn("error", a.api("STREAM.CREATE." + name, {"name": name}))
        self.assertEqual(a.api("STREAM.NAMES")["streams"], ["S"])

    def test_29_a_time_zone_is_no_path(self) -> None:
        a = self.stream(allow_msg_schedules=True)
        for zone in ("../zoneinfo/UTC", "/usr/share/zoneinfo/UTC", "A" * 5000):
            answer = a.publish("s.a", "", header(Nats_Schedule="@daily", Nats_Schedule_Target="s.t", Nats_Schedule_Time_Zone=zone))
            self.assertEqual(answer["error"]["err_code"], 10223)

    def test_25_27_a_forged_requester_reaches_no_other_account(self) -> None:
        a, b = self.owner_and_importer()
        forged = header(Nats_Request_Info='{"acc":"A"}')
        b.publish("s.a", "value", forged)
        for call in ("PURGE", "MSG.DELETE", "MSG.GET"):
            self.assertEqual(b.publish(f"$JS.API.STREAM.{call}.S", {"seq": 1}, forged)["error"]["err_code"], 10059)
        self.assertNotIn("hdrs", a.api("STREAM.MSG.GET.S", {"seq": 1})["message"])

    def test_25_republish_makes_no_api_requests(self) -> None:
        a = self.stream(subjects=["s.*.*.*.*.*"], republish={"src": "s.*.*.*.*.*", "dest": "$1.$2.$3.$4.$5"})
        a.c.send("SUB *.API.STREAM.PURGE.S 2\r\n")
        self.assertEqual(len(a.effects(pub("s.x.API.STREAM.PURGE.S", ""), "s.a.a.a.a.a")), 1)
        self.assertEqual(a.effects(pub("s.$JS.API.STREAM.PURGE.S", ""), "s.a.a.a.a.a"), [])
        self.assertEqual(state(a)["messages"], 2)

    def test_stored_messages_carry_no_status_and_no_trace(self) -> None:
        a = self.stream()
        a.publish("s.a", "", "NATS/1.0 409 Consumer Deleted\r\nOwn: 1\r\n\r\n")
        self.assertRegex(last(a, "s.a"), rb"^NATS/1.0\r\nOwn: 1\r\n")
        a.publish("s.a", "", header(Nats_Trace_Dest="t"))
        self.assertRegex(last(a, "s.a"), rb"^NATS/1.0\r\nNats-Trace-Dest: trace disabled\r\n")

    @only_troupe
    def test_37_extreme_numbers_change_nothing(self) -> None:
        a = self.stream(allow_atomic=True)
        a.publish("s.a")
        for n in (-2**63, 2**63 - 1, 2**64 - 1, 2**64):
            a.api("STREAM.INFO.S", {"subjects_filter": ">", "offset": n})
            a.api("STREAM.PURGE.S", {"keep": n})
            self.assertIn("error", a.api("STREAM.MSG.DELETE.S", {"seq": n}))
            self.assertIn("error", a.api("STREAM.MSG.GET.S", {"seq": n, "next_by_subj": ">"}))
            self.assertIn("error", a.publish("s.a", "", in_batch("b", n, Nats_Batch_Commit=1)))
            for field in ("seq", "batch", "max_bytes", "up_to_seq"):
                a.ask("$JS.API.DIRECT.GET.S", {"seq": 1, "batch": 1, field: n})
                a.ask("$JS.API.DIRECT.GET.S", {"multi_last": [">", "", ".."], field: n})
        self.assertIn("error", a.api("STREAM.PURGE.S", {"seq": 2**64 - 1}))
        self.assertEqual(a.publish("s.a", "", header(Big="x" * 66_000))["error"]["err_code"], 10097)
        self.assertEqual((a.publish("s.a")["seq"], state(a)["messages"]), (2, 2))

    @only_troupe
    def test_37_sequences_do_not_wrap(self) -> None:
        a = self.stream(first_seq=2**64 - 3)
        self.assertEqual(a.publish("s.a")["seq"], 2**64 - 3)
        self.assertEqual(a.publish("s.a")["error"]["err_code"], 10077)


if __name__ == "__main__":
    unittest.main()
