"""Requests that take several turns in a stream of many subjects."""

import json

from harness import pub
from harness.consumers import ConsumerCase

KEYS = 12_000


class ManySubjects(ConsumerCase):
    def setUp(self) -> None:
        super().setUp()
        self.stream(storage="memory", allow_direct=True)
        self.a.c.send(b"".join(pub(f"s.{i}.new", "x") for i in range(KEYS - 1)))
        self.assertEqual(self.a.publish("s.last.new", "x")["seq"], KEYS)

    @staticmethod
    def watcher(name: str, reply: str, **more: str) -> bytes:
        config = {"filter_subject": "s.*.new", "deliver_policy": "last_per_subject", **more}
        return pub(f"$JS.API.CONSUMER.CREATE.S.{name}", json.dumps({"stream_name": "S", "config": config}), reply)

    def test_the_answer_to_a_creation_comes_first_and_has_the_count(self) -> None:
        r = self.reader("d")
        r.c.send(self.watcher("W", "d", deliver_subject="d", ack_policy="explicit"))
        self.assertEqual(r.document()["num_pending"], KEYS)
        self.assertEqual([(d.seq, d.pending) for d in r.take(2)], [(1, KEYS - 1), (2, KEYS - 2)])

    def test_a_get_overtakes_new_watchers_but_not_a_purge(self) -> None:
        r = self.reader()
        get = pub("$JS.API.DIRECT.GET.S.s.7.new", "", r.inbox)
        r.c.send(b"".join(self.watcher(f"W{n}", r.inbox) for n in range(3)) + get
                 + pub("$JS.API.STREAM.PURGE.S", '{"filter": "s.7.*"}', r.inbox) + get)
        first, *rest = r.take(6)
        self.assertEqual(first.headers["Nats-Sequence"], "8")
        self.assertEqual([d.status for d in rest if d.status], ["404 Message Not Found"])

    def test_counts_are_exact_after_a_purge(self) -> None:
        self.consumer(filter_subject="s.*.new")
        r = self.reader()
        r.pull(batch=3).take(3)
        self.assertEqual(self.a.api("STREAM.PURGE.S", {"seq": 5001})["purged"], 5000)
        info = self.info()
        self.assertEqual((info["num_pending"], info["num_ack_pending"], info["ack_floor"]["stream_seq"]), (KEYS - 5000, 0, 5000))
        self.assertEqual(self.state()["num_subjects"], KEYS - 5000)
        self.assertEqual(self.a.api("STREAM.PURGE.S", {"filter": "s.*.new", "keep": 2})["purged"], KEYS - 5002)
        self.assertEqual([(d.seq, d.pending) for d in r.drain()], [(KEYS - 1, 1), (KEYS, 0)])
