"""Push consumers, retention by acks, and consumers in other accounts and on other servers."""

import time

from harness import hpub, pub, server_binary, wait_until
from harness.cluster_case import ClusterCase
from harness.consumers import LONG, MS, ConsumerCase, Reader, seqs
from harness.jetstream import Asker, StreamCase, header
from harness.peer import go_server
from harness.server import is_troupe
from harness.three_nodes import is_replicated


class Push(ConsumerCase):
    def test_delivers_while_somebody_listens(self) -> None:
        self.stream("ab")
        self.consumer(deliver_subject="d", headers_only=True)
        r = self.reader("d")
        self.assertEqual([(d.subject, d.headers, d.body) for d in r.take(2)], [(s, {"Nats-Msg-Size": "1"}, b"") for s in ("s.a", "s.b")])
        self.assertEqual(r.pull().next().status, "409 Consumer is push based")
        r.c.close()
        wait_until(lambda: "push_bound" not in self.info(), "the end of the interest")
        self.fill("c")
        self.assertEqual(self.reader("d").next().seq, 3)

    def test_the_answer_to_its_creation_comes_first(self) -> None:
        self.stream("a")
        r = self.reader("d")
        r.c.send(pub("$JS.API.CONSUMER.CREATE.S", '{"stream_name": "S", "config": {"deliver_subject": "d"}}', "d"))
        self.assertEqual([d.subject for d in r.take(2)], ["d", "s.a"])

    def test_no_delivery_goes_to_the_api(self) -> None:
        self.stream("a")
        self.assertEqual(self.try_consumer(deliver_subject="$JS.API.STREAM.PURGE.S")["error"]["err_code"], 10112)
        self.consumer()
        self.a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "", "$JS.API.STREAM.PURGE.S"))
        self.assertIn(b"Permissions Violation", self.a.c.read_op())

    def test_a_group_needs_its_name(self) -> None:
        self.stream("a")
        self.consumer(deliver_subject="d", deliver_group="g")
        self.reader("d", "other")
        self.assertEqual(self.info()["num_pending"], 1)
        self.assertEqual(self.reader("d", "g").next().seq, 1)

    def test_flow_control_stops_it_until_the_answer(self) -> None:
        self.stream()
        for _ in range(12):
            self.a.publish("s.a", "x" * 500_000)
        self.consumer(deliver_subject="d", ack_policy="none", flow_control=True, idle_heartbeat=100 * MS)
        r, got = self.reader("d"), 0
        while "Nats-Consumer-Stalled" not in (d := r.next()).headers:
            got += not d.status
        self.assertLess(got, 12)
        while got < 12:
            if answer_to := d.status and d.headers.get("Nats-Consumer-Stalled", d.reply):
                r.c.send(pub(answer_to))
            got += not (d := r.next()).status

    def test_rate_limit(self) -> None:
        self.stream()
        for _ in range(4):
            self.a.publish("s.a", "x" * 500_000)
        r, began = self.reader("d"), time.monotonic()
        self.consumer(deliver_subject="d", rate_limit_bps=8 * 3_000_000)
        r.take(4)
        self.assertGreater(time.monotonic() - began, 0.3)


class SlowReader(ConsumerCase):
    config = "jetstream: enabled\nmax_pending: 8MB\nwrite_deadline: 100s\n"

    def test_the_consumer_waits_instead_of_flooding(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("nats-server closes such a reader")
        self.stream(storage="memory")
        # A route takes 48 MiB, and its sockets more, until the reader's server asks for a pause.
        stored = 500 if is_replicated() else 200
        for _ in range(stored):
            self.a.publish("s.a", "x" * 200_000)
        r = self.reader("d", rcvbuf=65536)
        self.consumer(deliver_subject="d", ack_policy="none")
        # A reader that takes nothing for 4 s is closed as dead, so a slow machine publishes fewer.
        end, more = time.monotonic() + 1, 0
        while more < 200 and time.monotonic() < end:
            self.fill("b")
            more += 1
        self.assertGreater(self.info()["num_pending"], 50 + more)
        self.assertEqual(seqs(r.take(stored + more)), list(range(1, stored + more + 1)))


class Retention(ConsumerCase):
    def test_an_ack_makes_room_in_a_work_queue(self) -> None:
        self.stream("ab", retention="workqueue", max_msgs=2, discard="new")
        self.consumer()
        self.assertEqual(self.try_consumer("D")["error"]["err_code"], 10099)
        self.assertIn("error", self.a.publish("s.c"))
        self.ack(self.reader().drain()[1])
        self.fill("c")

    def test_interest_ends_with_acks_and_with_consumers(self) -> None:
        self.stream("a", retention="interest")
        self.assertEqual((self.state()["messages"], self.state()["last_seq"]), (0, 1))
        self.consumer(filter_subjects=["s.a", "s.b"])
        self.consumer("D", filter_subject="s.b")
        self.fill("abc")
        self.assertEqual(self.state()["messages"], 2)
        self.ack(*self.reader().drain())
        self.assertEqual(self.state()["messages"], 1)
        self.a.api("CONSUMER.DELETE.S.D")
        self.await_messages(0)

    def test_a_message_beyond_max_deliver_stays_over_a_restart(self) -> None:
        self.stream(retention="interest")
        self.consumer(max_deliver=2, ack_wait=20 * MS)
        self.fill("a")
        events = self.reader("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.>")
        self.reader().pull(batch=3)
        events.next()
        self.restart()
        self.assertEqual((self.reader().drain(), self.info()["num_ack_pending"], self.state()["messages"]), ([], 0, 1))

    def test_a_double_ack_survives_a_kill(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("nats-server answers before it writes")
        self.stream("abc")
        self.consumer(ack_wait=LONG)
        self.ack(*self.reader().pull(batch=2).take(2))
        self.restart(kill=True)
        self.assertEqual((self.info()["num_ack_pending"], seqs(self.reader().drain())), (0, [3]))


class OtherAccount(ConsumerCase):
    login = {"user": "a", "pass": "secret-of-a"}
    config = """jetstream: enabled
accounts {
  A { jetstream: enabled, users: [{user: a, password: secret-of-a}]
      exports: [{service: "$JS.API.>", response_type: stream}, {service: "$JS.ACK.>"}, {stream: "d"}, {stream: "e"}]
      imports: [{stream: {account: B, subject: "s.b"}}] }
  B { users: [{user: b, password: secret-of-b}], exports: [{stream: "s.b"}]
      imports: [{service: {account: A, subject: "$JS.API.>"}, to: "A.API.>"},
                {service: {account: A, subject: "$JS.ACK.>"}}, {stream: {account: A, subject: "d"}},
                {stream: {account: A, subject: "e"}, to: "any.*"}] }
}
"""

    def test_publish_pull_push_and_ack_through_imports(self) -> None:
        b = {"user": "b", "pass": "secret-of-b"}
        self.stream()
        self.consumer()
        self.consumer("P", deliver_subject="d")
        r = self.reader(**b)
        r.c.send(pub("s.b", "imported"))
        for name, d in (("C", r.pull(api="A.API").next()), ("P", self.reader("d", **b).next())):
            self.assertEqual((d.subject, d.body), ("s.b", b"imported"))
            r.c.send(pub(d.reply, "", r.inbox))
            r.next()
            self.assertEqual(self.info(name)["ack_floor"]["stream_seq"], 1)

    def test_one_subject_that_is_imported_as_a_filter(self) -> None:
        self.stream("a")
        self.consumer(deliver_subject="e")
        self.assertEqual(self.reader("any.x", user="b", **{"pass": "secret-of-b"}).next().subject, "s.a")

    def test_a_request_ends_with_its_client(self) -> None:
        b = {"user": "b", "pass": "secret-of-b"}
        self.stream()
        self.consumer(ack_policy="none")
        for seq in range(1, 5):
            gone = self.reader(**b).pull(api="A.API")
            self.await_waiting(1)
            gone.c.send("UNSUB 1\r\n").fence()
            self.fill("a")
            # Its subscription arrives together with the request.
            gone.c.send(b"SUB new.%d 2\r\n" % seq + pub("A.API.CONSUMER.MSG.NEXT.S.C", "1", f"new.{seq}"))
            self.assertEqual(gone.next().seq, seq)


class Traces(ConsumerCase):
    def entry(self, **headers: str) -> dict:
        events = self.reader()
        events.c.send(hpub("s.a", header(Nats_Trace_Dest=events.inbox, **headers), ""))
        while not (entries := [e for e in events.document()["events"] if e["type"] == "js"]):
            pass  # each node on the way sends its own
        (found,) = entries
        return {k: v for k, v in found.items() if k not in ("type", "ts")}

    def test_a_trace_tells_what_the_stream_does(self) -> None:
        self.stream(retention="interest", subject_transform={"src": "s.*", "dest": "t.$1"})
        self.assertEqual(self.entry(Nats_Trace_Only="1"), {"stream": "S", "subject": "t.a", "nointerest": True})
        self.consumer()
        self.assertEqual(self.entry(Nats_Msg_Id="1"), {"stream": "S", "subject": "t.a"})
        self.assertEqual(self.entry(Nats_Msg_Id="1"), {"stream": "S", "error": "msgid is duplicate"})
        self.assertEqual(self.entry(Nats_Expected_Stream="X"), {"stream": "S", "error": "expected stream does not match"})
        self.assertEqual(self.state()["last_seq"], 1)

    def test_a_request_that_is_only_traced_has_a_responder(self) -> None:
        self.stream()
        events = self.reader()
        self.a.c.send(hpub("s.a", header(Nats_Trace_Dest=events.inbox, Nats_Trace_Only="1"), "", "_INBOX.a.traced"))
        events.next()
        self.assertEqual(self.a.effects(b"", "s.a"), [])


class OtherServer(ClusterCase):
    folder = StreamCase.folder

    def test_a_delivery_keeps_its_subject_over_a_route(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("nats-server wants JetStream on several servers of a cluster")
        keeper = self.node(more=f'jetstream {{ store_dir: "{self.folder()}" }}')
        a = Asker(self, keeper)
        a.create("S@1", subjects=["s.>"])
        a.api("CONSUMER.CREATE.S@1.C", {"stream_name": "S@1", "config": {"durable_name": "C", "ack_policy": "explicit"}})
        for binary in {None, go_server()}:
            other = self.node([keeper], binary=binary)
            self.joined(keeper, other)
            a.publish("s.x@y", "far")
            r = Reader(self, other)
            d = r.pull("S@1.C").next()
            self.assertEqual((d.subject, d.body, d.pending), ("s.x@y", b"far", 0))
            r.c.send(pub(d.reply, "", r.inbox))
            self.assertEqual((r.next().status, a.api("CONSUMER.INFO.S@1.C")["num_ack_pending"]), ("", 0))
