"""Streams: what is published stays, is confirmed when it is safe, and can be read, removed and counted."""

import os
import unittest

from harness import Server, wait_until
from harness.jetstream import Asker, StreamCase, header


class Streams(StreamCase):
    def test_info_says_that_there_is_jetstream(self) -> None:
        info = self.client(self.start("server_name: s\n")).info
        self.assertIs(info["jetstream"], True)

    def test_publish_and_get(self) -> None:
        a = Asker(self, self.start())
        created = a.create("S", subjects=["s.>"], allow_direct=True)
        self.assertEqual((created["type"], created["did_create"]), ("io.nats.jetstream.api.v1.stream_create_response", True))
        self.assertEqual(a.publish("s.a", "one"), {"stream": "S", "seq": 1})
        self.assertEqual(a.publish("s.b", "two", header(X="y")), {"stream": "S", "seq": 2})
        got = a.api("STREAM.MSG.GET.S", {"seq": 2})["message"]
        self.assertEqual((got["subject"], got["seq"], got["data"]), ("s.b", 2, "dHdv"))
        headers, body = a.ask("$JS.API.DIRECT.GET.S.s.a")
        self.assertEqual(body, b"one")
        self.assertIn(b"Nats-Subject: s.a\r\nNats-Sequence: 1\r\n", headers)
        state = a.api("STREAM.INFO.S", {"subjects_filter": ">"})["state"]
        self.assertEqual((state["messages"], state["first_seq"], state["last_seq"], state["subjects"]),
                         (2, 1, 2, {"s.a": 1, "s.b": 1}))

    def test_what_was_confirmed_survives_a_kill(self) -> None:
        store = self.folder()
        server = self.start(store=store)
        a = Asker(self, server)
        a.create("S", subjects=["s"])
        for n in range(100):
            a.publish("s", str(n))
        server.kill()
        a = Asker(self, self.start(store=store))
        state = a.api("STREAM.INFO.S")["state"]
        self.assertEqual((state["messages"], state["last_seq"]), (100, 100))
        self.assertEqual(a.publish("s"), {"stream": "S", "seq": 101})

    def test_sequences_never_go_back(self) -> None:
        store = self.folder()
        server = self.start(store=store)
        a = Asker(self, server)
        a.create("S", subjects=["s"])
        for _ in range(3):
            a.publish("s")
        self.assertEqual(a.api("STREAM.PURGE.S")["purged"], 3)
        server.kill()
        a = Asker(self, self.start(store=store))
        self.assertEqual(a.publish("s")["seq"], 4)

    def test_checks_of_headers(self) -> None:
        a = Asker(self, self.start())
        a.create("S", subjects=["s.>"], allow_rollup_hdrs=True)
        a.publish("s.a", "1", header(Nats_Msg_Id="x"))
        for headers, code in ((header(Nats_Expected_Stream="T"), 10060), (header(Nats_Expected_Last_Sequence=9), 10071),
                              (header(Nats_Expected_Last_Subject_Sequence=9), 10071),
                              (header(Nats_Expected_Last_Msg_Id="y"), 10070), (header(Nats_Rollup="most"), 10111),
                              (header(Nats_TTL="5s"), 10166)):
            with self.subTest(headers=headers):
                self.assertEqual(a.publish("s.a", "2", headers)["error"]["err_code"], code)
        self.assertEqual(a.publish("s.a", "1", header(Nats_Msg_Id="x")), {"stream": "S", "seq": 1, "duplicate": True})
        self.assertEqual(a.publish("s.a", "2", header(Nats_Rollup="sub"))["seq"], 2)
        self.assertEqual(a.api("STREAM.INFO.S")["state"]["messages"], 1)

    def test_limits(self) -> None:
        a = Asker(self, self.start())
        a.create("OLD", subjects=["old.>"], max_msgs=3, max_msgs_per_subject=2)
        for subject in ("old.a", "old.a", "old.a", "old.b", "old.c"):
            a.publish(subject)
        state = a.api("STREAM.INFO.OLD", {"subjects_filter": ">"})["state"]
        self.assertEqual((state["first_seq"], state["subjects"]), (3, {"old.a": 1, "old.b": 1, "old.c": 1}))
        a.create("NEW", subjects=["new"], max_msgs=1, discard="new")
        a.publish("new")
        self.assertEqual(a.publish("new")["error"]["description"], "maximum messages exceeded")

    def test_old_messages_go(self) -> None:
        a = Asker(self, self.start())
        a.create("S", subjects=["s"], max_age=100_000_000, duplicate_window=100_000_000)
        a.publish("s")
        wait_until(lambda: a.api("STREAM.INFO.S")["state"]["messages"] == 0, "the message is still there")

    def test_memory_streams_are_gone_after_a_restart(self) -> None:
        store = self.folder()
        server = self.start(store=store)
        a = Asker(self, server)
        a.create("M", subjects=["m"], storage="memory")
        self.assertEqual(a.publish("m"), {"stream": "M", "seq": 1})
        server.kill()
        a = Asker(self, self.start(store=store))
        self.assertEqual(a.api("STREAM.INFO.M")["error"]["err_code"], 10059)

    def test_names_and_lists(self) -> None:
        a = Asker(self, self.start())
        a.create("A", subjects=["a.*"])
        a.create("B", subjects=["b"])
        self.assertEqual(a.api("STREAM.NAMES")["streams"], ["A", "B"])
        self.assertEqual(a.api("STREAM.NAMES", {"subject": "a.x"})["streams"], ["A"])
        self.assertEqual([s["config"]["name"] for s in a.api("STREAM.LIST")["streams"]], ["A", "B"])
        self.assertEqual(a.api("STREAM.CREATE.C", {"name": "C", "subjects": ["a.x"], "storage": "file"})["error"]["err_code"], 10065)
        self.assertTrue(a.api("STREAM.DELETE.A")["success"])
        self.assertEqual(a.api("STREAM.INFO.A")["error"]["err_code"], 10059)
        self.assertEqual(a.api("INFO")["streams"], 1)

    def test_new_subjects_count_at_once(self) -> None:
        a = Asker(self, self.start("reactors: 2\n"))
        created = a.create("S", subjects=["a"])["config"]
        self.assertNotIn("error", a.api("STREAM.UPDATE.S", {**created, "subjects": ["b"]}))
        self.assertEqual(a.publish("b")["seq"], 1)
        self.assertEqual(a.api("STREAM.INFO.S")["config"]["subjects"], ["b"])

    def test_accounts_do_not_see_each_other(self) -> None:
        server = self.start('accounts { A { jetstream: enabled, users: [{user: a, password: a}] }, '
                            'B { jetstream: enabled, users: [{user: b, password: b}] }, '
                            'C { users: [{user: c, password: c}] } }\n')
        a, b = Asker(self, server, user="a", **{"pass": "a"}), Asker(self, server, user="b", **{"pass": "b"})
        a.create("S", subjects=["s"])
        b.create("S", subjects=["s"])
        a.publish("s")
        self.assertEqual(b.api("STREAM.INFO.S")["state"]["messages"], 0)
        c = Asker(self, server, user="c", **{"pass": "c"})
        self.assertEqual(c.api("INFO")["error"]["err_code"], 10039)

    def test_a_second_server_is_refused(self) -> None:
        store = self.folder()
        self.start(store=store)
        with self.assertRaisesRegex(AssertionError, "(?s)ended with 1 before.*" + os.path.join(store, "troupe")):
            Server("-sd", store, config=self.config)


if __name__ == "__main__":
    unittest.main()
