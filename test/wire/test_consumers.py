"""Pull consumers: deliveries, acks, statuses, priority groups, and the API that manages consumers."""

from datetime import UTC, datetime, timedelta
from typing import Any

from harness import pub, wait_until
from harness.consumers import LONG, MS, ConsumerCase, seqs
from harness.server import is_troupe, server_binary


class Pulls(ConsumerCase):
    def test_a_delivery_shows_its_subject_and_numbers(self) -> None:
        self.stream("abc")
        self.assertEqual(self.consumer()["num_pending"], 3)
        got = self.reader().drain()
        self.assertEqual([(d.subject, d.body, d.seq, d.consumer_seq, d.deliveries, d.pending) for d in got],
                         [("s.a", b"a", 1, 1, 1, 2), ("s.b", b"b", 2, 2, 1, 1), ("s.c", b"c", 3, 3, 1, 0)])
        self.ack(got[1])
        self.assertEqual(self.info()["ack_floor"]["stream_seq"], 0)
        self.ack(got[0])
        self.assertEqual((self.info()["ack_floor"]["stream_seq"], self.info()["num_ack_pending"]), (2, 1))

    def test_deliver_policies_and_filters(self) -> None:
        self.stream("abacb")
        third = self.a.api("STREAM.MSG.GET.S", {"seq": 3})["message"]["time"]
        cases: list[tuple[dict[str, Any], list[int]]] = [
            ({"deliver_policy": "last"}, [5]), ({"deliver_policy": "new"}, []),
            ({"deliver_policy": "last", "filter_subject": "s.a"}, [3]),
            ({"deliver_policy": "by_start_sequence", "opt_start_seq": 4}, [4, 5]),
            ({"deliver_policy": "by_start_time", "opt_start_time": third}, [3, 4, 5]),
            ({"deliver_policy": "last_per_subject", "filter_subject": "s.*"}, [3, 4, 5]),
            ({"filter_subjects": ["s.a", "s.c"]}, [1, 3, 4])]
        for n, (config, expected) in enumerate(cases):
            with self.subTest(config):
                self.assertEqual(self.consumer(f"C{n}", **config)["num_pending"], len(expected))
                self.assertEqual(seqs(self.reader().drain(f"S.C{n}")), expected)

    def test_a_start_by_time_is_right_before_the_first_match(self) -> None:
        self.stream("abcbc")
        start = {"deliver_policy": "by_start_time", "opt_start_time": "2001-01-01T00:00:00Z"}
        self.assertEqual(self.consumer(filter_subjects=["s.b", "s.c"], **start)["delivered"]["stream_seq"], 1)
        self.assertEqual(seqs(self.reader().drain()), [2, 3, 4, 5])

    def test_a_start_by_time_does_not_search_many_subjects(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("nats-server searches them")
        self.stream()
        self.reader().c.send(b"".join(pub(f"s.{i}") for i in range(4097))).fence()
        wait_until(lambda: self.a.api("STREAM.INFO.S")["state"]["messages"] == 4097, "all messages")
        start = {"deliver_policy": "by_start_time", "opt_start_time": "2001-01-01T00:00:00Z"}
        self.assertEqual(self.consumer(filter_subject="s.7", **start)["delivered"]["stream_seq"], 0)
        self.assertEqual(seqs(self.reader().drain()), [8])

    def test_how_a_request_ends(self) -> None:
        self.stream()
        self.consumer(max_batch=10, max_waiting=1)
        r = self.reader()
        self.assertEqual(r.pull(no_wait=True).next().status, "404 No Messages")
        late = r.pull(batch=3, expires=10 * MS).next()
        self.assertEqual((late.status, late.headers["Nats-Pending-Messages"]), ("408 Request Timeout", "3"))
        self.assertEqual(r.pull(batch=11).next().status, "409 Exceeded MaxRequestBatch of 10")
        self.assertTrue(r.pull(batch="x").next().status.startswith("400 Bad Request"))
        self.fill("a")
        self.assertEqual(r.pull(max_bytes=5).next().status, "409 Message Size Exceeds MaxBytes")
        self.assertEqual([d.status for d in r.pull(max_bytes=500).take(2)], ["", "409 Batch Completed"])
        self.assertEqual(r.pull().pull().next().status, "409 Exceeded MaxWaiting")
        self.assertTrue(self.a.api("CONSUMER.DELETE.S.C")["success"])
        self.assertEqual(r.next().status, "409 Consumer Deleted")
        self.assertEqual(r.pull().next().status, "503")

    def test_heartbeats_while_a_request_waits(self) -> None:
        self.stream("a")
        self.consumer()
        _, beat = self.reader().pull(batch=2, expires=LONG, idle_heartbeat=100 * MS).take(2)
        self.assertEqual((beat.status, beat.headers), ("100 Idle Heartbeat", {"Nats-Last-Consumer": "1", "Nats-Last-Stream": "1"}))

    def test_the_request_of_a_client_that_left_gets_nothing(self) -> None:
        self.stream()
        self.consumer()
        gone = self.reader().pull()
        self.await_waiting(1)
        gone.c.send("UNSUB 1\r\n").fence()
        r = self.reader().pull()
        self.fill("a")
        self.assertEqual(r.next().deliveries, 1)

    def test_the_end_of_the_stream_ends_waiting_requests(self) -> None:
        self.stream()
        self.consumer()
        r = self.reader().pull()
        self.await_waiting(1)
        self.a.api("STREAM.DELETE.S")
        self.assertEqual(r.next().status, "409 Consumer Deleted")

    def test_the_end_of_the_server_ends_waiting_requests(self) -> None:
        self.stream()
        self.consumer()
        r = self.reader().pull()
        self.await_waiting(1)
        self.restart()
        end = r.next()
        self.assertEqual((end.status, end.headers), ("409 Server Shutdown", {"Nats-Pending-Messages": "1", "Nats-Pending-Bytes": "0"}))


class Acks(ConsumerCase):
    def test_redeliveries_end_at_max_deliver(self) -> None:
        self.stream("ab")
        self.consumer(ack_wait=30 * MS, max_deliver=2, max_ack_pending=1)
        events = self.reader("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.C")
        got = self.reader().pull(batch=5).take(4)
        self.assertEqual([(d.seq, d.deliveries) for d in got], [(1, 1), (1, 2), (2, 1), (2, 2)])
        self.assertEqual([(e["stream_seq"], e["deliveries"]) for e in (events.document(), events.document())], [(1, 2), (2, 2)])

    def test_the_floor_passes_a_message_beyond_max_deliver_with_the_next_ack(self) -> None:
        self.stream("a")
        self.consumer("D", ack_wait=20 * MS, max_deliver=1)
        events = self.reader("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.D")
        self.reader().drain("S.D")
        events.next()
        self.assertEqual((self.info("D")["ack_floor"]["stream_seq"], self.info("D")["num_ack_pending"]), (0, 0))
        self.consumer("D", ack_wait=LONG, max_deliver=1)
        self.fill("b")
        self.ack(*self.reader().drain("S.D"))
        self.assertEqual(self.info("D")["ack_floor"]["stream_seq"], 2)
        self.restart()
        self.assertEqual(self.info("D")["ack_floor"]["stream_seq"], 2)

    def test_a_lowered_max_deliver_holds_for_messages_that_are_due(self) -> None:
        self.stream("ab")
        self.consumer(ack_wait=LONG)
        events, r = self.reader("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.C"), self.reader()
        self.ack(r.pull().next(), body="-NAK")
        self.consumer(ack_wait=LONG, max_deliver=1)
        self.assertEqual((r.pull().next().seq, events.document()["stream_seq"]), (2, 1))

    def test_nak_term_and_next(self) -> None:
        self.stream("abcd")
        self.consumer(ack_wait=LONG, sample_freq="100%")
        events, samples, r = self.reader("$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.>"), self.reader("$JS.EVENT.METRIC.>"), self.reader()
        one, two, three = r.pull(batch=3).take(3)
        self.ack(one, body="-NAK 1h")
        self.ack(two, body="-NAK")
        self.ack(three, body="+TERM poison")
        self.assertEqual(events.document()["reason"], "poison")
        again = r.pull().next()
        self.assertEqual((again.seq, again.deliveries), (2, 2))
        r.c.send(pub(again.reply, "+NXT", r.inbox))
        self.assertEqual(r.next().seq, 4)
        self.assertEqual(samples.document()["stream_seq"], 2)
        self.ack(one, body='-NAK {"delay": 1000000}')
        self.assertEqual(r.pull().next().seq, 1)

    def test_one_ack_for_all(self) -> None:
        self.stream("abc")
        self.consumer(ack_policy="all")
        self.ack(self.reader().drain()[1])
        self.assertEqual(self.info()["num_ack_pending"], 1)

    def test_made_up_acks_and_huge_numbers_change_nothing(self) -> None:
        self.stream("ab")
        self.consumer(ack_wait=2**62)
        r = self.reader()
        first = r.pull(expires=2**63 - 1).next()
        for tail in ("1.2.2.0.0", "1.0.0.0.0", f"1.{2**64 - 1}.1.0.0", "x.y.z.0.0", "1.1"):
            for body in ("", "-NAK", "+TERM", "+WPI"):
                self.a.c.send(pub(f"$JS.ACK.S.C.{tail}", body))
        self.ack(first, body="nonsense")
        self.assertEqual((self.info()["num_ack_pending"], seqs(r.drain())), (1, [2]))

    def test_state_survives_a_restart(self) -> None:
        self.stream("abcd")
        self.consumer(ack_wait=LONG, description="kept")
        one, two, three = self.reader().pull(batch=3).take(3)
        self.ack(one, three)
        self.restart()
        info = self.info()
        self.assertEqual((info["config"]["description"], info["ack_floor"]["stream_seq"], info["num_ack_pending"]), ("kept", 1, 1))
        self.ack(two, body="-NAK")
        self.assertEqual([(d.seq, d.consumer_seq) for d in self.reader().drain()], [(2, 4), (4, 5)])


class Priorities(ConsumerCase):
    def grouped(self, policy: str) -> None:
        self.stream()
        self.consumer(priority_policy=policy, priority_groups=["g"])

    def test_overflow(self) -> None:
        self.grouped("overflow")
        r = self.reader().pull(batch=9, group="g", min_pending=3)
        self.await_waiting(1)
        self.fill("abc")
        self.assertEqual((r.next().pending, self.info()["num_pending"]), (2, 2))

    def test_the_lowest_number_comes_first(self) -> None:
        self.grouped("prioritized")
        far, near = self.reader().pull(group="g", priority=5), self.reader().pull(batch=2, group="g", priority=1)
        self.await_waiting(2)
        self.fill("abc")
        self.assertEqual((seqs(near.take(2)), far.next().seq), ([1, 2], 3))

    def test_a_pinned_client_gets_all_until_it_is_unpinned(self) -> None:
        self.grouped("pinned_client")
        self.fill("abc")
        first, second = self.reader(), self.reader()
        pin = first.pull(group="g").next().headers["Nats-Pin-Id"]
        second.pull(group="g")
        self.await_waiting(1)
        self.assertEqual(first.pull(group="g", id=pin).next().seq, 2)
        self.assertNotIn("error", self.a.api("CONSUMER.UNPIN.S.C", {"group": "g"}))
        self.assertNotEqual(second.next().headers["Nats-Pin-Id"], pin)
        self.assertEqual(first.pull(group="g", id=pin).next().status, "423 Nats-Pin-Id mismatch")


class Management(ConsumerCase):
    def test_lists_limits_and_refusals(self) -> None:
        self.stream(max_consumers=2)
        self.consumer("B")
        self.consumer("A")
        self.assertEqual(self.a.api("CONSUMER.NAMES.S")["consumers"], ["A", "B"])
        self.assertEqual([c["name"] for c in self.a.api("CONSUMER.LIST.S", {"offset": 1})["consumers"]], ["B"])
        self.assertEqual(self.state()["consumer_count"], 2)
        for answer, code in ((self.try_consumer(), 10026), (self.try_consumer("A", ack_policy="all"), 10012),
                             (self.try_consumer("x/y"), 10127), (self.info("none"), 10014),
                             (self.a.api("CONSUMER.CREATE.S.D", "[" * 20_000), 10025)):
            self.assertEqual(answer["error"]["err_code"], code)

    def test_pause_and_reset(self) -> None:
        self.stream("ab")
        self.consumer()
        self.assertTrue(self.a.api("CONSUMER.PAUSE.S.C", {"pause_until": "2200-01-01T00:00:00Z"})["paused"])
        r = self.reader().pull(batch=2)
        self.await_waiting(1)
        self.assertEqual(self.info()["num_pending"], 2)
        self.a.api("CONSUMER.PAUSE.S.C")
        self.ack(*r.take(2))
        self.assertEqual(self.a.api("CONSUMER.RESET.S.C", {"seq": 2})["reset_seq"], 2)
        self.assertEqual([(d.seq, d.consumer_seq) for d in r.drain()], [(2, 1)])

    def test_the_end_of_a_pause_is_announced(self) -> None:
        self.stream()
        events = self.reader("$JS.EVENT.ADVISORY.CONSUMER.PAUSE.S.C")
        self.consumer(pause_until=(datetime.now(UTC) + timedelta(seconds=2)).isoformat())
        began, ended = events.document(), events.document()
        self.assertEqual((began["paused"], ended["paused"]), (True, False))

    def test_a_purge_of_all_its_subjects_moves_a_consumer_to_the_end(self) -> None:
        self.stream("abab")
        for name in "ab":
            self.consumer(name, filter_subject=f"s.{name}")
        self.a.api("STREAM.PURGE.S", {"filter": "s.a"})
        self.assertEqual((self.info("a")["ack_floor"]["stream_seq"], self.info("b")["num_pending"]), (4, 2))
        self.consumer("a", filter_subject="s.*")
        self.fill("a")
        self.assertEqual(seqs(self.reader().drain("S.a")), [5])

    def test_a_wrong_body_is_named_before_a_missing_stream_or_consumer(self) -> None:
        self.stream()
        for call, code in (("STREAM.INFO.X", 10025), ("STREAM.PURGE.X", 10025), ("STREAM.MSG.GET.X", 10025), ("STREAM.MSG.DELETE.X", 10025),
                           ("CONSUMER.LIST.X", 10025), ("CONSUMER.NAMES.X", 10025), ("CONSUMER.PAUSE.X.C", 10025), ("CONSUMER.PAUSE.S.C", 10025),
                           ("CONSUMER.UNPIN.S.C", 10025), ("CONSUMER.INFO.X.C", 10038), ("CONSUMER.DELETE.X.C", 10038)):
            with self.subTest(call):
                self.assertEqual(self.a.api(call, {"unknown": 1})["error"]["err_code"], code)

    def test_an_unused_consumer_goes(self) -> None:
        self.stream()
        events = self.reader("$JS.EVENT.ADVISORY.CONSUMER.>")
        self.a.api("CONSUMER.CREATE.S", {"stream_name": "S", "config": {"inactive_threshold": 10 * MS}})
        self.assertEqual([events.document()["action"] for _ in range(2)], ["create", "delete"])
        wait_until(lambda: self.state()["consumer_count"] == 0, "the consumer's end")
