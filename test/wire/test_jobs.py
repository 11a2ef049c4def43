"""The options `troupe.*` of streams and consumers, and `troupe redrive`."""

import json
import pathlib
import signal
import subprocess
import time
import unittest
from typing import Any

from harness import Server, Timeout, hpub, pub, wait_until
from harness.commands import command, texts
from harness.consumers import LONG, MS, ConsumerCase, seqs
from harness.jetstream import header
from harness.jetstream_accounts import code
from harness.leaf_case import remote
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.status_case import problems

LETTERS = {"troupe.dead_letter": "dead.s"}
ORDER = {"troupe.order_by": "2"}
TENANTS = """jetstream { domain: hub }
leafnodes { listen: "127.0.0.1:-1" }
accounts {
  A { jetstream: enabled, exports: [{service: "$JS.API.CONSUMER.>"}, {service: "dead.pay"}]
      imports: [{stream: {account: B, subject: feed}, to: "dead.feed"}]
      mappings: {"dead.mapped": [{destination: "pay.out", weight: 1}], make: "$JS.API.CONSUMER.CREATE.S.C"}
      users: [{user: owner, password: p}, {user: worker, password: p, permissions: {publish: {deny: "pay.>"}}}] }
  B { jetstream: enabled, users: [{user: importer, password: p}], exports: [{stream: feed}]
      imports: [{service: {account: A, subject: "$JS.API.CONSUMER.>"}, to: "THEIRS.CONSUMER.>"}, {service: {account: A, subject: "dead.pay"}}] }
}
"""


@troupe_only
class OneServer(ConsumerCase):
    def launch(self, config: str, store: str | None, binary: str | None = None, monitor: bool = False) -> Server:
        return super().launch(config, store, binary, True)

    def problem(self, kind: str) -> Any:
        return wait_until(lambda: problems(self.node, kind), kind)[0]

    def test_a_dead_letter_waits_for_its_stream_and_comes_back(self) -> None:
        self.stream(retention="workqueue")
        self.a.publish("s.a", "job", header(Trace="t", Nats_Msg_Id="1", Nats_Expected_Stream="S"))
        self.consumer(metadata=LETTERS, max_deliver=2, ack_wait=20 * MS)
        r = self.reader()
        self.assertEqual([one.deliveries for one in r.pull(batch=2).take(2)], [1, 2])
        self.assertIn("no stream takes that subject", self.problem("dead_letters")["reason"])
        self.node.wait_log("dead letters wait")
        self.assertIn("dead letters wait", self.a.api("CONSUMER.RESET.S.C")["error"]["description"])
        self.restart(kill=True)
        self.assertEqual(self.state()["messages"], 1)
        self.a.create("D", subjects=["dead.>"])
        self.await_messages(0)
        self.consumer(stream="D")
        letter = self.reader().pull("D.C").next()
        self.assertLessEqual({"Trace": "t", "Troupe-Own-Nats-Msg-Id": "1", "Troupe-Dead-Stream": "S", "Troupe-Dead-Consumer": "C",
                              "Troupe-Dead-Subject": "s.a", "Troupe-Dead-Sequence": "1", "Troupe-Dead-Deliveries": "2",
                              "Troupe-Dead-Reason": "max_deliver"}.items(), letter.headers.items())
        self.assertEqual(texts(command(self.node, "redrive", "D", "--dry-run"), "would_send"), {"$G S": "1 dead letter"})
        self.assertEqual(texts(command(self.node, "redrive", "D", "--subject", "dead.other"), "sent"), {})
        sent, summary = lines = command(self.node, "redrive", "D")
        self.assertEqual(texts(lines, "sent"), {"$G S": "1 dead letter"})
        self.assertEqual((sent["letters"], summary["letters"], summary["failed"]), (1, 1, 0))
        back = self.reader().pull().next()
        self.assertEqual((back.subject, back.body, back.seq, back.deliveries, back.headers["Trace"]), ("s.a", b"job", 2, 1, "t"))
        self.assertEqual(self.state("D")["messages"], 0)

    def test_redrive_obeys_no_forged_letter(self) -> None:
        self.stream("a")
        self.a.create("D", subjects=["dead.>"])
        for stream, subject in (("S", "$JS.API.STREAM.DELETE.S"), ("S", "elsewhere"), ("GONE", "s.a"), ("D", "dead.s"), ("S >", "s.a")):
            self.a.publish("dead.s", "", header(Troupe_Dead_Stream=stream, Troupe_Dead_Subject=subject))
        self.a.publish("dead.s", "plain")
        self.a.create("T", subjects=["t.>"], subject_transform={"src": "t.>", "dest": "t.x.>"})
        self.a.publish("dead.s", "", header(Troupe_Dead_Stream="T", Troupe_Dead_Subject="t.x.a"))
        self.assertEqual(command(self.node, "redrive", "D", code=1)[-1]["text"], "0 dead letters sent back; 7 FAILED, and stay")
        self.assertEqual((self.state()["messages"], self.state("D")["messages"]), (1, 7))
        self.assertIn("stream not found", command(self.node, "redrive", "X", code=1)[0]["error"])

    def test_redrive_needs_a_consumer_that_can_have_sent_the_letter_or_the_origin(self) -> None:
        self.stream()
        self.a.create("D", subjects=["dead.>"])
        self.consumer(metadata=LETTERS, filter_subject="s.a")
        self.consumer("PLAIN")
        for to, consumer, subject in (("s", "C", "s.a"), ("x", "C", "s.a"), ("s", "C", "s.b"), ("s", "PLAIN", "s.a"), ("s", "GONE", "s.a")):
            self.a.publish(f"dead.{to}", "", header(Troupe_Dead_Stream="S", Troupe_Dead_Consumer=consumer, Troupe_Dead_Subject=subject))
        self.assertEqual(command(self.node, "redrive", "D", code=1)[-1]["text"], "1 dead letter sent back; 4 FAILED, and stay")
        self.assertEqual([texts(command(self.node, "redrive", "D", "--origin", name), "sent") for name in "TS"], [{}, {"$G S": "4 dead letters"}])
        self.a.create("KV_b", subjects=["$KV.b.>"])
        self.consumer(stream="KV_b", metadata=LETTERS)
        self.a.publish("dead.s", "", header(Troupe_Dead_Stream="KV_b", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="$KV.b.key"))
        self.assertIn("needs --origin", command(self.node, "redrive", "D", code=1)[0]["text"])

    def test_redrive_of_a_count_and_from_a_stream_that_denies_deletions(self) -> None:
        self.stream()
        for name, more in (("D", {}), ("KEPT", {"deny_delete": True})):
            self.a.create(name, subjects=[name], **more)
            for _ in range(3):
                self.a.publish(name, "", header(Troupe_Dead_Stream="S", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="s.a"))
        self.consumer(metadata={"troupe.dead_letter": "D"})
        command(self.node, "redrive", "D", "--count", "2")
        self.assertIn("denies deletions", command(self.node, "redrive", "KEPT", code=1)[0]["error"])
        self.assertEqual([self.state(name)["messages"] for name in ("S", "D", "KEPT")], [2, 1, 3])

    def test_a_letter_follows_mappings_but_not_into_the_api_or_its_own_stream(self) -> None:
        self.config += 'mappings { "to.D": "dead.s", "to.API": "$JS.API.STREAM.DELETE.D", "to.OWN": "s.loop" }\n'
        self.restart()
        self.stream("a")
        self.a.create("D", subjects=["dead.>"])
        for name in ("API", "OWN", "D"):
            self.consumer(name, metadata={"troupe.dead_letter": f"to.{name}"})
            self.ack(self.reader().pull(f"S.{name}").next(), body="+TERM")
        self.await_messages(1, "D")
        self.node.wait_log("a mapping drops it")
        self.node.wait_log("own stream has that subject")
        command(self.node, "redrive", "D", "--dry-run")

    def test_a_letter_beyond_max_payload_waits(self) -> None:
        self.stream(retention="workqueue")
        self.a.create("D", subjects=["dead.>"])
        self.a.publish("s.a", "x" * (2**20 - 50))
        self.consumer(metadata=LETTERS)
        self.a.ask(self.reader().pull().next().reply, "+TERM")
        self.assertIn("message 1 is larger than max_payload", self.problem("dead_letters")["reason"])
        self.assertEqual((self.state()["messages"], self.state("D")["messages"]), (1, 0))

    def test_options_are_checked(self) -> None:
        self.stream("aa")
        for key, value, more in (("order_by", "first", {}), ("dead_letter", "s.dead", {}), ("nak_backoff", "yes", {}),
                                 ("order_by", "1", {"ack_policy": "all"})):
            self.assertIn(f"metadata troupe.{key} ", self.try_consumer(metadata={f"troupe.{key}": value}, **more)["error"]["description"])
        self.assertIn("troupe.linearizable must be",
                      self.a.api("STREAM.CREATE.T", {"name": "T", "metadata": {"troupe.linearizable": "1"}})["error"]["description"])
        self.consumer("IDLE", deliver_policy="new", metadata={"troupe.order": "2"})
        found = self.problem("option_ignored")
        self.assertEqual((found["consumer"], found["reason"]), ("IDLE", '"troupe.order" is unknown'))
        self.consumer()
        self.consumer(metadata=ORDER)
        r = self.reader()
        (first,) = r.drain()
        self.assertIn("while messages wait", self.try_consumer()["error"]["description"])
        self.ack(first)
        self.assertEqual(seqs(r.drain()), [2])
        self.consumer()

    def test_an_interest_stream_keeps_what_waits_for_its_key(self) -> None:
        self.stream(retention="interest")
        self.consumer(metadata=ORDER, ack_wait=LONG)
        self.consumer("OTHER", ack_policy="none")
        self.fill("aaab")
        got = self.reader().drain()
        self.assertEqual((seqs(got), got[1].pending), ([1, 4], 2))
        self.restart()
        self.assertEqual(len(self.reader().drain("S.OTHER")), 4)
        for seq in (2, 3):
            self.ack(got[0])
            got = self.reader().drain()
            self.assertEqual(seqs(got), [seq])
        self.await_messages(2)

    def test_a_stored_consumer_with_held_messages(self) -> None:
        self.open_held("held-1")

    def test_a_stored_consumer_with_held_messages_and_their_mark(self) -> None:
        self.open_held("held-1-marked")

    def open_held(self, archive: str) -> None:
        """The archives are never written again. Of a1 a2 b1 a3 b2, the first of each key is delivered."""
        self.node.stop()
        self.store = self.folder()
        subprocess.run(["tar", "-xzf", pathlib.Path(__file__).parent / f"golden/stores/{archive}.tar.gz", "-C", self.store], check=True)
        self.boot()
        self.a.api("STREAM.MSG.DELETE.S", {"seq": 2})
        self.a.api("STREAM.MSG.DELETE.S", {"seq": 1})
        self.a.api("STREAM.MSG.DELETE.S", {"seq": 3})
        self.assertEqual([one.body for one in self.reader().drain()], [b"a3", b"b2"])


@troupe_only
class Replicas(ReplicaCase):
    def test_keys_and_letters_survive_the_leader(self) -> None:
        self.form()
        leader = self.stream(retention="workqueue")
        via = self.others(leader)[0]
        a = self.at(via)
        a.consumer(metadata=LETTERS | ORDER)
        for key in "aaabb":
            a.store(f"s.{key}.x", key)
        got = self.reader(via).drain()
        self.assertEqual(seqs(got), [1, 4])
        a.ask(got[0].reply, "+TERM")
        self.kill(leader)
        self.leader()
        self.assertEqual(seqs(self.reader(via).drain()), [2])
        self.stream("DEAD", replicas=2)
        wait_until(lambda: a.bodies("DEAD") == {1: b"a"} and 1 not in a.bodies(), "the letter")
        command(via.server, "redrive", "DEAD")
        self.assertEqual((list(a.bodies()), a.bodies("DEAD")), ([2, 3, 4, 5, 6], {}))

    def test_the_subject_of_dead_letters_needs_the_right_to_publish_there(self) -> None:
        self.login = {"user": "owner", "pass": "p"}
        self.form(TENANTS)
        leader = self.stream()
        via = self.others(leader)[0].server
        worker, importer = (Caller(self, via, **self.login | {"user": user}) for user in ("worker", "importer"))
        leaf = Server(config=f"leafnodes {{ remotes: [{remote(via, login='worker:p')}] }}")
        self.addCleanup(leaf.stop)

        def request(subject: str) -> Any:
            return {"stream_name": "S", "config": {"durable_name": "C", "ack_policy": "explicit", "metadata": {"troupe.dead_letter": subject}}}

        for caller, api, expected in ((worker, "$JS.API", {"pay.set": None, "pay.out": 10094, "dead.mapped": 10094, "dead.s": None}),
                                      (Caller(self, leaf), "$JS.hub.API", {"pay.set": None, "pay.out": 10094, "dead.s": None}),
                                      (importer, "THEIRS", {"pay.set": None, "dead.s": 10094})):
            self.at(leader).consumer(metadata={"troupe.dead_letter": "pay.set"})
            self.assertEqual({subject: code(caller.insist(f"{api}.CONSUMER.CREATE.S.C", request(subject))) for subject in expected}, expected)
        self.assertEqual([code(Caller(self, leaf).insist("make", request(subject))) for subject in ("pay.set", "pay.out")], [None, 10094])
        # The importer's own stream sends the request.
        audit = self.reader(leader, "$JS.EVENT.ADVISORY.API")
        importer.create("RELAY", subjects=["relay"], republish={"src": "relay", "dest": "THEIRS.CONSUMER.CREATE.S.C"})
        importer.store("relay", request("pay.out"))
        self.assertEqual(code(json.loads(audit.document()["response"])), 10094)

    def test_redrive_publishes_only_where_the_sender_of_a_letter_may(self) -> None:
        self.login = {"user": "owner", "pass": "p"}
        self.form(TENANTS)
        self.stream("PAY")
        leader = self.stream("DEAD")
        owner, via = self.at(leader), self.others(leader)[0].server
        leaf = Server(config=f"leafnodes {{ remotes: [{remote(via, login='worker:p')}] }}")
        self.addCleanup(leaf.stop)
        worker, importer = (Caller(self, at, **self.login | {"user": user}) for at, user in ((via, "worker"), (leader.server, "importer")))
        worker.consumer(stream="PAY", metadata={"troupe.dead_letter": "dead.pay"})
        letter = header(Troupe_Dead_Stream="PAY", Troupe_Dead_Consumer="C", Troupe_Dead_Subject="pay.out")
        for caller in (owner, worker, importer, Caller(self, leaf)):
            caller.insist("dead.pay", "allowed" if caller is owner else "forged", letter)
        importer.c.send(hpub("feed", letter, "forged"))
        wait_until(lambda: len(owner.bodies("DEAD")) == 5, "the imported letter")
        redrive = ("redrive", "DEAD", "--account", "A")
        for more in ((), ("--origin", "PAY")):
            lines = command(via, *redrive, *more, code=1)
            self.assertEqual((sum("may be forged" in one["text"] for one in lines), owner.bodies("PAY")), (4, {1: b"allowed"}))
            self.assertEqual(([one["seq"] for one in lines if one["event"] == "failed"], lines[-1]["failed"]), ([2, 3, 4, 5], 4))
        self.assertIn('with --account, such as "A"', command(via, "redrive", "DEAD", code=1)[0]["error"])
        self.assertIn("needs --origin", command(via, *redrive, "--force", code=1)[0]["error"])
        self.assertEqual(texts(command(via, *redrive, "--origin", "PAY", "--force"), "sent"), {"A PAY": "4 dead letters"})

    def test_a_linearizable_get_needs_a_majority(self) -> None:
        self.form()
        leader = self.stream(allow_direct=True, metadata={"troupe.linearizable": "true"})
        mirror = self.at(leader).create("M", mirror={"name": "S"})
        self.assertFalse(mirror["config"].get("mirror_direct"))
        self.at(leader).store("s.a", "one")
        for node in self.cluster.nodes:
            wait_until(lambda n=node: self.at(n).ask("$JS.API.DIRECT.GET.S.s.a")[1] == b"one", "the value")
        r = self.reader(leader)
        for node in self.others(leader):
            node.server.signal(signal.SIGSTOP)
            self.addCleanup(node.server.signal, signal.SIGCONT)
        r.c.send(pub("$JS.API.DIRECT.GET.S", json.dumps({"last_by_subj": "s.a"}), r.inbox))
        with self.assertRaises(Timeout):
            r.c.read_op(time.monotonic() + 0.5)


if __name__ == "__main__":
    unittest.main()
