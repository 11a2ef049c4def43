"""JetStream's API as a whole: one answer for each request, advisories, domains, imports, other nodes."""

import collections
import glob
import json
import os
import unittest

from harness import pub, wait_until
from harness.cluster_case import ClusterCase
from harness.jetstream import Asker
from harness.jetstream_accounts import AccountCase, accounts, code, next_json
from harness.reload_case import IS_TROUPE, troupe_only

ON = "jetstream: enabled\n"
REACTORS = "reactors: 3\n" if IS_TROUPE else ""
USUAL = ON + REACTORS + accounts(A=ON, B=ON, PLAIN="")


class Answers(AccountCase):
    def test_calls_that_no_stream_answers(self) -> None:
        server = self.server_with(USUAL)
        a, plain, system = (self.user(server, name) for name in ("A", "PLAIN", "SYS"))
        consumer = {"stream_name": "X", "config": {"durable_name": "c"}}
        for call, body in [("STREAM.INFO.X", ""), ("STREAM.PURGE.X", ""), ("STREAM.DELETE.X", ""), ("CONSUMER.NAMES.X", ""),
                           ("STREAM.MSG.GET.X", {"seq": 1}), ("STREAM.UPDATE.X", {"name": "X"}), ("CONSUMER.LIST.X", ""),
                           ("CONSUMER.INFO.X.c", ""), ("CONSUMER.DELETE.X.c", ""), ("CONSUMER.PAUSE.X.c", ""),
                           ("CONSUMER.CREATE.X.c", consumer), ("CONSUMER.DURABLE.CREATE.X.c", consumer)]:
            with self.subTest(call):
                self.assertEqual((code(a.api(call, body)), code(plain.api(call, body))), (10059, 10039))
        self.assertEqual([code(c.api(call)) for c in (plain, system) for call in ("INFO", "STREAM.NAMES")], [10039] * 4)
        for call in ("CONSUMER.MSG.NEXT.X.c", "DIRECT.GET.X", "DIRECT.GET.X.key"):
            self.assertTrue(a.ask("$JS.API." + call)[0].startswith(b"NATS/1.0 503"), call)

    def test_calls_that_need_a_cluster(self) -> None:
        a = self.user(self.server_with(USUAL), "A")
        for call, kind in [("STREAM.LEADER.STEPDOWN.X", "stream_leader_stepdown"), ("STREAM.PEER.REMOVE.X", "stream_remove_peer"),
                           ("STREAM.PEER.EVACUATE.X", "stream_evacuate_peer"), ("STREAM.CANCEL_MOVE.X", "stream_cancel_move"),
                           ("CONSUMER.LEADER.STEPDOWN.X.c", "consumer_leader_stepdown"),
                           ("CONSUMER.PEER.REMOVE.X.c", "consumer_remove_peer")]:
            with self.subTest(call):
                answer = a.api(call)
                self.assertEqual((code(answer), answer["type"]), (10010, f"io.nats.jetstream.api.v1.{kind}_response"))

    @troupe_only
    def test_one_answer_while_streams_come_and_go(self) -> None:
        server = self.server_with(USUAL)
        owner, clients = self.user(server, "A"), [self.listener(server, "A", f"r{i}.*") for i in range(3)]
        for turn in range(60):
            name = f"S{turn // 2 % 5}"
            call, body = ("DELETE", "") if turn % 2 else ("CREATE", json.dumps({"name": name, "num_replicas": owner.c.replicas}))
            owner.c.send(pub(f"$JS.API.STREAM.{call}.{name}", body, "_INBOX.a.x"))
            for n in range(10):
                for i, c in enumerate(clients):
                    c.send(pub(f"$JS.API.STREAM.INFO.{name}", "", f"r{i}.{turn}-{n}"))
            self.assertIsNone(code(next_json(owner.c)[1]))
            for i, c in enumerate(clients):
                answers = dict(next_json(c) for _ in range(10))
                self.assertEqual(set(answers), {f"r{i}.{turn}-{n}" for n in range(10)})
                self.assertLessEqual({code(answer) for answer in answers.values()}, {None, 10059})
        self.assertEqual(owner.api("INFO")["api"]["total"], 60 * 31)

    @troupe_only
    def test_a_full_queue_refuses_and_says_so(self) -> None:
        server = self.server_with("jetstream { request_queue_limit: 2 }\n" + accounts(A=ON))
        events, a = self.listener(server, "SYS", "$JS.EVENT.ADVISORY.API.LIMIT_REACHED"), self.user(server, "A")
        a.c.send(b"".join(pub(f"$JS.API.STREAM.CREATE.S{n}", json.dumps({"name": f"S{n}"}), "_INBOX.a.x") for n in range(200)))
        codes = collections.Counter(code(next_json(a.c)[1]) for _ in range(200))
        self.assertEqual(set(codes), {None, 10008})
        self.assertEqual(a.api("INFO")["streams"], codes[None])
        self.assertGreater(next_json(events)[1]["dropped"], 0)

    def test_counts_audits_and_advisories(self) -> None:
        server = self.server_with(USUAL)
        audits = self.listener(server, "A", "$JS.EVENT.ADVISORY.API")
        events, other = self.listener(server, "A", "$JS.EVENT.ADVISORY.STREAM.>"), self.listener(server, "B", "$JS.>")
        a = self.user(server, "A")
        for call, body in [("CREATE", '{"name":"S","metadata":{"error":"x"}}'), ("INFO", ""), ("MSG.GET", '{"seq":1}'),
                           ("UPDATE", '{"name":"S","max_msgs":1}'), ("DELETE", ""), ("INFO", "")]:
            answer, audit = a.api(f"STREAM.{call}.S", body), next_json(audits)[1]
            self.assertEqual((audit["subject"], audit.get("request", "")), (f"$JS.API.STREAM.{call}.S", body))
            self.assertEqual(json.loads(audit["response"]), answer)
            self.assertEqual([audit["client"][key] for key in ("acc", "user", "name")], ["A", "A", "tester"])
        for event, action in [("CREATED", "create"), ("UPDATED", "modify"), ("DELETED", "delete")]:
            subject, advisory = next_json(events)
            self.assertEqual((subject, advisory["action"]), (f"$JS.EVENT.ADVISORY.STREAM.{event}.S", action))
        self.assertEqual(a.api("INFO")["api"], {"level": 5, "total": 6, "errors": 2})
        other.fence()

    def test_an_update_respects_the_consumers(self) -> None:
        a = self.user(self.server_with(USUAL), "A")
        a.create("S")
        a.api("CONSUMER.CREATE.S.c", {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        low, high = (a.api("STREAM.UPDATE.S", {"name": "S", "consumer_limits": {"max_ack_pending": n}}) for n in (999, 1000))
        self.assertEqual((code(low), low["error"]["description"], code(high)), (10069, "change to limits violates consumers: c", None))
        self.assertEqual(a.api("INFO")["consumers"], 1)
        a.api("STREAM.DELETE.S")
        self.assertEqual(a.api("INFO")["consumers"], 0)

    def test_subjects_overlap_and_select(self) -> None:
        a = self.user(self.server_with(USUAL), "A")
        for name, subject in [("P", "a.b.>"), ("Q", "a.bc"), ("R", "a.*.x"), ("S", "b.*.y"), ("T", "a.b")]:
            self.assertEqual(code(a.api(f"STREAM.CREATE.{name}", {"name": name, "subjects": [subject]})),
                             10065 if name == "R" else None)
        for subject, names in [("a.b.c.d", "P"), ("a.*", "QT"), ("*.*.y", "PS"), (">", "PQST"), ("b.x.z", "")]:
            self.assertEqual(a.api("STREAM.NAMES", {"subject": subject})["streams"] or [], list(names))
        a.api("STREAM.UPDATE.P", {"name": "P", "subjects": ["c"]})
        a.create("R", subjects=["a.*.x"])

    def test_pages_of_many_streams_after_a_restart(self) -> None:
        store, names = self.folder(), [f"S{n:03}" for n in range(270)]
        server = self.server_with(USUAL, store)
        a = self.user(server, "A")
        for name in names[::9]:
            a.create(name)
        server.stop()
        a = self.user(self.server_with(USUAL, store), "A")
        for name in set(names) - set(names[::9]):
            a.create(name, storage="memory")
        pages = [a.api("STREAM.LIST", {"offset": offset})["streams"] for offset in (0, 256, 999)]
        self.assertEqual([info["config"]["name"] for page in pages for info in page], names)


class Reach(AccountCase):
    def test_25_27_accounts_are_apart_until_the_system_purges_one(self) -> None:
        server = self.server_with(USUAL)
        a, b = self.user(server, "A"), self.user(server, "B")
        a.create("S")
        a.publish("S", "secret")
        forged = 'NATS/1.0\r\nNats-Request-Info: {"acc":"A","svc":"A"}\r\n\r\n'
        self.assertEqual(code(b.publish("$JS.API.STREAM.MSG.GET.S", {"seq": 1}, forged)), 10059)
        b.c.send(pub("$JS.API.ACCOUNT.PURGE.A", ""))
        self.assertEqual(b.create("S")["state"]["messages"], 0)
        self.assertEqual(a.api("INFO")["streams"], 1)
        self.assertTrue(self.user(server, "SYS").api("ACCOUNT.PURGE.A")["initiated"])
        self.assertEqual([c.api("INFO")["streams"] for c in (a, b)], [0, 1])

    def test_through_service_imports(self) -> None:
        service = '{account: A, subject: "$JS.API.>"}'
        server = self.server_with(ON + REACTORS + accounts(
            A=ON + 'exports: [{service: "$JS.API.>", response: stream}, {service: "$JS.ACK.>"}]',
            B=ON + f'imports: [{{service: {service}, to: "a.API.>"}}, {{service: {{account: A, subject: "$JS.ACK.S.>"}}}}]',
            PLAIN=f"imports: [{{service: {service}}}]"))
        audits = self.listener(server, "A", "$JS.EVENT.ADVISORY.API")
        b, plain = self.user(server, "B"), self.user(server, "PLAIN")
        self.assertIsNone(code(b.publish("a.API.STREAM.CREATE.S", {"name": "S"})))
        self.assertEqual(next_json(audits)[1]["client"]["acc"], "B")
        self.assertEqual(code(b.api("STREAM.INFO.S")), 10059)
        self.assertEqual(plain.api("STREAM.INFO.S")["config"]["name"], "S")
        self.assertEqual(plain.api("INFO")["streams"], 1)
        self.user(server, "A").publish("S", "hello")
        b.publish("a.API.CONSUMER.CREATE.S.c", {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit"}})
        _, subject, _, ack, _, body = b.c.send(pub("a.API.CONSUMER.MSG.NEXT.S.c", "1", "_INBOX.a.pull")).read_op().split()
        self.assertEqual((subject, body), (b"S", b"hello"))
        b.ask(ack.decode(), "+ACK")
        self.assertEqual(plain.api("CONSUMER.INFO.S.c")["ack_floor"]["stream_seq"], 1)

    def test_domain(self) -> None:
        a = Asker(self, self.server_with("jetstream { domain: hub }\n"))
        config = {"name": "KV_b", "subjects": ["$KV.b.>"], "allow_direct": True}
        self.assertIsNone(code(a.publish("$JS.hub.API.STREAM.CREATE.KV_b", config)))
        self.assertEqual(a.publish("$JS.hub.API.$KV.b.key", "v"), {"stream": "KV_b", "domain": "hub", "seq": 1})
        self.assertEqual(a.ask("$JS.hub.API.DIRECT.GET.KV_b.$KV.b.key")[1], b"v")
        self.assertEqual(a.api("INFO")["domain"], "hub")
        self.assertTrue(a.ask("$JS.other.API.INFO")[0].startswith(b"NATS/1.0 503"))

    def test_which_answers_name_the_domain(self) -> None:
        a = Asker(self, self.server_with("jetstream { domain: hub }\n"))
        created, updated = (a.api(f"STREAM.{call}.S", {"name": "S"}) for call in ("CREATE", "UPDATE"))
        self.assertEqual((created["did_create"], created.get("domain")), (True, None))
        self.assertEqual(updated.get("domain"), None if "cluster" in updated else "hub")
        self.assertEqual(a.api("STREAM.INFO.S")["domain"], "hub")

    def test_default_domain(self) -> None:
        server = self.server_with(accounts(A="") + "default_js_domain { A: hub }\n")
        there = self.listener(server, "A", "$JS.hub.>")
        self.user(server, "A").c.send(pub("$JS.API.STREAM.INFO.S", "1") + pub("$KV.b.k", "2"))
        self.assertEqual([next_json(there) for _ in range(2)], [("$JS.hub.API.STREAM.INFO.S", 1), ("$JS.hub.API.$KV.b.k", 2)])


@troupe_only
class Stored(AccountCase):
    def test_a_stream_that_cannot_be_opened_is_offline(self) -> None:
        store = self.folder()
        server = self.server_with(USUAL, store)
        a = self.user(server, "A")
        a.create("BAD")
        a.publish("BAD", "x")
        (segment,) = glob.glob(store + "/troupe/streams/*/*.seg")
        a.create("GOOD")
        server.stop()
        os.remove(segment)
        os.symlink(segment, segment)
        server = self.server_with(USUAL, store)
        a = self.user(server, "A")
        listed = a.api("STREAM.LIST")
        self.assertEqual(([s["config"]["name"] for s in listed["streams"]], listed["missing"]), (["GOOD"], ["BAD"]))
        self.assertIn(os.path.basename(segment), listed["offline"]["BAD"])
        for call, body in [("STREAM.INFO.BAD", ""), ("CONSUMER.NAMES.BAD", ""), ("STREAM.CREATE.BAD", {"name": "BAD"})]:
            self.assertEqual(code(a.api(call, body)), 10194)
        self.assertEqual(code(a.api("STREAM.CREATE.NEW", {"name": "NEW", "subjects": ["BAD"]})), 10065)
        self.assertEqual(server.json("/jsz?acc=A&streams=1")["account_details"][0]["offline"], listed["offline"])
        self.assertEqual([server.http("/healthz?" + query)[0] for query in ("", "js-enabled-only=1", "account=A&stream=GOOD")],
                         [503, 200, 200])
        self.assertTrue(a.api("STREAM.DELETE.BAD")["success"])
        self.assertEqual(server.http("/healthz")[0], 200)

    def test_names_the_streams_of_nats_server_that_are_not_imported(self) -> None:
        store = self.folder()
        os.makedirs(store + "/jetstream/A/streams/S/msgs")
        server = self.server_with(USUAL, store)
        server.wait_log("troupe store import")
        self.user(server, "A").create("S")
        server.stop()
        server = self.server_with(USUAL, store)
        server.wait_log("Server is ready")
        self.assertNotIn("troupe store import", server.log())


@troupe_only
class InACluster(ClusterCase, AccountCase):
    def test_clients_of_another_node(self) -> None:
        home = self.node(more=REACTORS + f'jetstream {{ store_dir: "{self.folder()}", domain: hub }}')
        a = Asker(self, self.node([home], more="jetstream { enabled: false, domain: hub }"))
        wait_until(lambda: a.ask("$JS.hub.API.INFO")[1], "the route")
        for name in "PQRS":
            a.create(name)
            self.assertEqual(a.publish(name, "x")["seq"], 1)
            self.assertEqual(a.api("STREAM.INFO." + name)["state"]["messages"], 1)
        self.assertNotIn("both here and on server", home.log())

    def test_two_nodes_that_cannot_replicate_warn(self) -> None:
        one = self.node(name="one", more=f'jetstream {{ store_dir: "{self.folder()}" }}')
        two = self.node([one], name="two", more=f'jetstream {{ store_dir: "{self.folder()}", domain: apart }}')
        one.wait_log('both here and on server "two"')
        two.wait_log('both here and on server "one"')


if __name__ == "__main__":
    unittest.main()
