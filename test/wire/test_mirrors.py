"""Mirrors and sources: streams that copy others."""

import base64
import json
from typing import Any

from harness import hpub, pub, wait_until
from harness.consumers import ConsumerCase
from harness.jetstream import Asker, header


class CopyCase(ConsumerCase):
    def message(self, stream: str, seq: int) -> Any:
        return self.a.api(f"STREAM.MSG.GET.{stream}", {"seq": seq})["message"]

    def await_last(self, seq: int, stream: str) -> None:
        wait_until(lambda: self.state(stream)["last_seq"] >= seq, f"message {seq} in {stream}")


class Mirrors(CopyCase):
    def test_keeps_sequences_and_times_over_gaps_and_a_restart(self) -> None:
        self.stream("aba")
        self.a.create("M", mirror={"name": "S", "filter_subject": "s.a"})
        self.await_last(3, "M")
        self.restart()
        self.fill("ba")
        self.await_last(5, "M")
        self.assertEqual([self.message("M", n) for n in (1, 3, 5)], [self.message("S", n) for n in (1, 3, 5)])
        info = self.a.api("STREAM.INFO.M")
        self.assertEqual((info["state"]["messages"], info["mirror"]["name"], info["mirror"]["lag"]), (3, "S", 0))
        self.assertEqual(self.a.api("CONSUMER.NAMES.S")["consumers"], [])

    def test_names_a_missing_origin_and_waits_for_it(self) -> None:
        self.a.create("M", mirror={"name": "S"})
        error = wait_until(lambda: self.a.api("STREAM.INFO.M")["mirror"].get("error"), "the mirror's error")
        self.assertEqual(error["err_code"], 10059)
        self.stream("a")
        self.await_messages(1, "M")

    def test_says_when_its_answers_to_flow_control_do_not_arrive(self) -> None:
        origin = self.client(self.node, headers=True)
        origin.send("SUB far.API.> 1\r\n").fence()
        self.a.create("M", mirror={"name": "S", "external": {"api": "far.API"}})
        request = origin.read_op()
        config = json.loads(Asker.parts(request)[1])["config"]
        origin.send(pub(request.split()[3].decode(), json.dumps({"config": config, "delivered": {"stream_seq": 0}})))

        def error_after(heartbeats: int, **fields: str) -> Any:
            beat = header(Nats_Last_Consumer=0, **fields).replace("NATS/1.0", "NATS/1.0 100 Idle Heartbeat")
            origin.send(hpub(config["deliver_subject"], beat) * heartbeats).fence()
            return self.a.api("STREAM.INFO.M")["mirror"].get("error", {}).get("err_code")

        wait_until(lambda: error_after(3, Nats_Consumer_Stalled="$JS.FC.S.c.1") == 10228, "the error of a stall")
        wait_until(lambda: error_after(1) is None, "its end")

    def test_more_than_the_window_of_flow_control(self) -> None:
        self.stream()
        for _ in range(40):
            self.a.publish("s.a", "x" * 300_000)
        self.a.create("M", mirror={"name": "S", "opt_start_seq": 3})
        self.await_messages(38, "M")

    def test_answers_direct_gets_of_its_origin(self) -> None:
        self.stream("a", allow_direct=True)
        self.a.create("M", mirror={"name": "S"}, mirror_direct=True)
        wait_until(lambda: b"Nats-Stream: M" in self.a.ask("$JS.API.DIRECT.GET.S.s.a")[0], "an answer of the mirror")


class Sources(CopyCase):
    def test_joins_streams_and_says_where_messages_came_from(self) -> None:
        self.stream()
        self.a.publish("s.a", "", header(Nats_Expected_Stream="S"))
        self.a.create("T", subjects=["t"])
        self.a.create("ALL", sources=[{"name": "S", "subject_transforms": [{"src": "s.*", "dest": "x.$1"}]}, {"name": "T"}])
        self.await_messages(1, "ALL")
        self.a.publish("t")
        self.await_messages(2, "ALL")
        first = self.message("ALL", 1)
        self.assertEqual(first["subject"], "x.a")
        self.assertRegex(base64.b64decode(first["hdrs"]), rb"^NATS/1.0\r\nNats-Stream-Source: S 1 s\.\* x\.\$1 s\.a \w{8}\r\n\r\n$")

    def test_copies_nothing_twice_after_a_kill_or_a_purge(self) -> None:
        self.stream("ab")
        self.a.create("ALL", sources=[{"name": "S"}])
        self.await_last(2, "ALL")
        for seq, letter, kill in ((3, "c", True), (4, "d", False)):
            self.restart(kill)
            self.fill(letter)
            self.await_last(seq, "ALL")
            self.assertEqual(self.message("ALL", seq)["subject"], f"s.{letter}")
            self.a.api("STREAM.PURGE.ALL")

    def test_an_origin_that_was_created_anew_is_copied_from_its_start(self) -> None:
        self.stream("ab")
        self.a.create("ALL", sources=[{"name": "S"}])
        self.await_messages(2, "ALL")
        self.a.api("STREAM.DELETE.S")
        self.stream("c")
        self.restart()
        self.await_messages(3, "ALL")

    def test_a_work_queue_keeps_what_the_copy_has_no_room_for(self) -> None:
        self.stream("abc", retention="workqueue")
        self.a.create("ALL", sources=[{"name": "S"}], max_msgs=2, discard="new")
        self.await_messages(2, "ALL")
        self.assertEqual(self.message("S", 3)["subject"], "s.c")
        self.a.api("STREAM.PURGE.ALL")
        self.await_messages(0)
        self.assertEqual(self.message("ALL", 3)["subject"], "s.c")
        self.a.api("STREAM.DELETE.ALL")
        wait_until(lambda: self.state()["consumer_count"] == 0, "the end of the source's consumer")

    def test_a_confirmed_new_source_copies_all_after_a_kill(self) -> None:
        self.stream("abc")
        for name in (f"T{n}" for n in range(8)):
            config = self.a.create(name, first_seq=10, subjects=[name])["config"]
            self.a.publish(name, "x")
            self.assertNotIn("error", self.a.api(f"STREAM.UPDATE.{name}", {**config, "sources": [{"name": "S"}]}))
            self.restart(kill=True)
            self.await_messages(4, name)


class OtherAccount(CopyCase):
    login = {"user": "a", "pass": "secret-of-a"}
    config = """jetstream: enabled
accounts {
  A { jetstream: enabled, users: [{user: a, password: secret-of-a}]
      exports: [{service: "$JS.API.CONSUMER.>"}, {service: "$JS.FC.>"}, {stream: "copy.>"}] }
  B { jetstream: enabled, users: [{user: b, password: secret-of-b}]
      imports: [{service: {account: A, subject: "$JS.API.CONSUMER.>"}, to: "A.API.CONSUMER.>"},
                {service: {account: A, subject: "$JS.FC.>"}}, {stream: {account: A, subject: "copy.>"}}] }
}
"""

    def test_a_mirror_through_imports(self) -> None:
        self.stream()
        for _ in range(20):
            self.a.publish("s.a", "x" * 300_000)
        self.a = Asker(self, self.node, **{"user": "b", "pass": "secret-of-b"})
        self.a.create("M", mirror={"name": "S", "external": {"api": "A.API", "deliver": "copy"}})
        self.await_messages(20, "M")
        self.assertEqual(self.message("M", 20)["subject"], "s.a")
