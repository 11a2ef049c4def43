"""The console's publishes, its changes of streams and consumers, and the closing of clients, at `/ui/request`."""

import base64
import json
import re
import select
import signal

from harness import Server, pub, wait_until
from harness.reload_case import troupe_only
from harness.replica_case import Caller, ReplicaCase
from harness.tls_case import CA, tls
from test_monitor_login import APP, PASSWORD, LoginCase, ask, audited, basic, begin, call, console

CONFIG = """
    jetstream: enabled
    identity {
      roles {
        ops { monitor: true, publish: "s.>", streams { "*" { manage: true } } }
        watcher { monitor: true }
        reader { streams { S { read: ">" } } }
        europe { publish: ["s.eu.>", "old.>"], buckets { b { write: "own" } } }
        bouncer { publish: "$SYS.REQ.SERVER.*.KICK" }
      }
      monitoring { login: true, open_to: ["127.0.0.1/32"] }
      audit { file: audit.log }
    }
    accounts {
      A { jetstream: enabled, limits { max_payload: 2000 }
          mappings { "old.eu": "s.eu.mapped", "old.us": "s.us.mapped", "old.purge": "$JS.API.STREAM.PURGE.S" }
          exports: [{service: "$JS.API.>"}]
          users: [{user: app, PW}, {user: ops, PW, roles: [ops]}, {user: reader, PW, roles: [reader]}, {user: europe, PW, roles: [europe]}
                  {user: watcher, PW, roles: [watcher]}, {user: listed, PW, permissions: {publish: "s.a", subscribe: {deny: ">"}}}
                  {user: slow, PW, rate_limit: {bytes: 100}}] }
      B { jetstream: enabled, rate_limit: {bytes: 100}, imports: [{service: {account: A, subject: "$JS.API.>"}, to: "a.>"}]
          users: [{user: other, PW}, {user: poser, PW, roles: [bouncer, ops]}] }
      SYS { users: [{user: sys, PW}, {user: bouncer, PW, roles: [bouncer]}, {user: syswatcher, PW, roles: [watcher]}
                    {user: pinger, PW, permissions: {publish: "$SYS.REQ.SERVER.PING.>"}}] }
    }
    system_account: SYS
    """.replace("PW", f'password: "{PASSWORD}"')


def publication(subject, data=b"", **more):
    return {"publish": {"subject": subject, "data": base64.b64encode(data).decode(), **more}}


def publish(server, user, *args, **more):
    return console(server, user, publication(*args, **more))


def address_of(client):
    return {"server_id": client.info["server_id"], "cid": client.info["client_id"]}


def close(server, user, address):
    return console(server, user, {"close_client": address})


def code(answer):
    return answer.get("error", {}).get("code")


@troupe_only
class OneNode(LoginCase):
    def listener(self, server, subject=">"):
        client = self.client(server, headers=True, **APP)
        client.send(f"SUB {subject} 1\r\n").fence()
        return client

    def test_a_publish_arrives_as_it_was_given_and_only_in_its_account(self):
        s = self.node(CONFIG)
        self.assertEqual(publish(s, "app", "s.a"), {"subject": "s.a", "received": False})
        spy = self.listener(s)
        publish(s, "other", "s.a", b"foreign")
        data = b"s3cr3t\r\nPUB x 0\r\n\r\n\x00\xff"
        self.assertTrue(publish(s, "ops", "s.a", data, headers={"Key": "s3cr3t: \u20ac"})["received"])
        head = "NATS/1.0\r\nKey: s3cr3t: \u20ac\r\n\r\n".encode()
        spy.expect(b"HMSG s.a 1 %d %d\r\n%b%b\r\n" % (len(head), len(head + data), head, data))
        audited(s, action="console.publish", name="ops", account="A", object="s.a", outcome="done", details={"bytes": len(head + data)})

    def test_a_publish_passes_mappings_and_then_the_rights_of_its_user(self):
        s = self.node(CONFIG)
        spy = self.listener(s)
        for user, subject, why in (("reader", "s.a", "lacks publish"), ("watcher", "s.a", "lacks publish"), ("europe", "s.us.a", "lacks publish"),
                                   ("europe", "old.us", "s.us.mapped"), ("europe", "$KV.b.other", "lacks write"), ("listed", "s.b", "permission")):
            error = publish(s, user, subject)["error"]
            self.assertEqual(error["code"], 403, (user, subject))
            self.assertIn(why, error["description"])
            audited(s, action="console.publish", name=user, object=subject, result="refused")
        self.assertIn("_INBOX", publish(s, "listed", "s.a", jetstream=True)["error"]["description"])
        self.assertIn("max_payload of 2000", publish(s, "app", "s.a", b"x" * 1990, headers={"A": "b"})["error"]["description"])
        self.assertEqual(code(publish(s, "reader", "_INBOX.s3cr3t.1")), 403)  # `audited` fails on that name
        for user, subject in (("europe", "old.eu"), ("europe", "$KV.b.own"), ("listed", "s.a")):
            publish(s, user, subject)
        self.assertEqual([spy.read_op().split()[1] for _ in range(3)], [b"s.eu.mapped", b"$KV.b.own", b"s.a"])
        audited(s, action="console.publish", object="old.eu", details={"mapped_to": "s.eu.mapped"})

    def test_a_publish_reaches_no_api(self):
        s = self.node(CONFIG)
        a = Caller(self, s, **APP)
        a.create("S", subjects=["s.>"])
        a.publish("s.a")
        for user, subject in (("app", "$JS.API.STREAM.PURGE.S"), ("app", "old.purge"), ("other", "a.STREAM.PURGE.S"), ("app", "$JS.ACK.S.C.1.1.1.1.0"),
                              ("app", "hub.STREAM.PURGE.S"), ("app", "CONSUMER.CREATE.S"), ("app", "_GR_.x"), ("sys", "$SYS.REQ.SERVER.PING.RELOAD")):
            self.assertIn("belongs to the server or to an API", publish(s, user, subject)["error"]["description"], subject)
        self.assertEqual(list(a.bodies()), [1])

    def test_invalid_requests(self):
        s = self.node(CONFIG)
        spy = self.listener(s)
        here = address_of(spy)
        headers = ({"A": "s3cr3t\r\nNats-Rollup: all"}, {"A\r\nB": ""}, {"A:": ""}, {"": ""}, {"A": 1}, ["A"], "A: b", None, {"Nats-Rollup": "all"},
                   {"Nats-Trace-Dest": "x"}, {"Nats-Request-Info": "{}"}, {"Troupe-Dead-Subject": "x"}, {"Troupe-Scope": "x"},
                   {"nats-request-info": "{}"}, {"Nats-Batch-Id": "x"}, {"Nmqtt-Pub": "1"})
        addresses = ({**here, "server_id": "PING"}, {**here, "server_id": "*"}, {**here, "cid": 0}, {**here, "cid": "1"}, {**here, "all": True}, {}, 1)
        for body in (*(publication(one) for one in ("", "a b", "a\r\nPUB", "a..b", "a.*", ">", "x" * 1025)),
                     *(publication("s.a", headers=one) for one in headers), publication("s.a", reply="x"), publication("s.a", jetstream="yes"),
                     {"publish": {"subject": "s.a", "data": "s3cr3t!"}}, {"publish": 1}, {**publication("s.a"), "close_client": here},
                     *({"close_client": one} for one in addresses)):
            answer = ask(s, "/ui/request", basic("sys" if "close_client" in body else "app"), body)
            self.assertEqual(answer.status, 400, body)
            self.assertNotIn("s3cr3t", answer.text)
        self.assertEqual(ask(s, "/ui/request", None, publication("s.a")).status, 401)
        self.assertEqual(spy.read_to_fence(), [])

    def test_a_publish_shares_the_rate_limits_of_clients(self):
        s = self.node(CONFIG)
        spy = self.listener(s)
        for user, limit in (("slow", "its user"), ("other", "its account")):
            # A refused publish leaves no debt. That of the client lasts 19 s.
            self.assertEqual(code(publish(s, user, "$SYS.x", b"x" * 1900)), 403)
            self.assertNotIn("error", publish(s, user, "s.a", b"x" * 100))
            self.assertNotIn("error", publish(s, user, "s.a", b"x" * 50))
            self.client(s, user=user, **{"pass": PASSWORD}).send(pub("s.a", "x" * 1900)).fence()
            error = publish(s, user, "s.a", b"x")["error"]
            self.assertEqual(error["code"], 429)
            self.assertIn(f"{limit} may publish 100 B a second", error["description"])
            audited(s, action="console.publish", name=user, reason=error["description"])
        self.assertEqual({spy.read_op().split()[3] for _ in range(3)}, {b"100", b"50", b"1900"})
        spy.fence()

    def test_a_publish_is_charged(self):
        s = self.node(CONFIG)
        self.assertEqual([code(publish(s, "slow", "s.a", b"x" * 1900)) for _ in range(2)], [None, 429])

    def test_no_password_publishes_where_clients_need_a_certificate(self):
        s = self.node(CONFIG + tls(f'ca_file: "{CA.file}"', "verify: true"))
        for user in ("app", "ops", "sys"):
            self.assertIn("need a certificate, so the console cannot publish", publish(s, user, "s.a")["error"]["description"])
        audited(s, action="console.publish", name="ops", result="refused")

    def test_neither_publish_nor_close_needs_jetstream(self):
        s = self.node(CONFIG.replace("jetstream: enabled,", "").replace("jetstream: enabled", ""))
        spy = self.listener(s)
        publish(s, "app", "s.a", b"hello")
        spy.expect("MSG s.a 1 5\r\nhello\r\n")
        self.assertEqual(close(s, "sys", address_of(spy)), {"success": True})
        spy.expect_closed()

    def test_a_service_of_another_account_learns_who_publishes(self):
        s = self.node(CONFIG.replace("exports: [", 'exports: [{service: svc}, ').replace("imports: [", "imports: [{service: {account: A, subject: svc}, share: true}, "))
        service = self.listener(s, "svc")
        publish(s, "other", "svc")
        told = json.loads(re.search(rb"Nats-Request-Info: (.*)\r\n", service.read_op())[1])
        self.assertEqual((told["acc"], told["user"], told["host"]), ("B", "other", "127.0.0.1"))

    def test_waiting_publishes_do_not_delay_a_close(self):
        s = self.node(CONFIG)
        spy = self.listener(s)
        waiting = [begin(s, "/ui/request", basic("app"), publication("s.a", jetstream=True)) for _ in range(24)]
        for one in waiting:
            self.addCleanup(one.close)
        spy.read_op()
        self.assertEqual(close(s, "sys", address_of(spy)), {"success": True})
        self.assertLess(len(select.select([one.sock for one in waiting], [], [], 0)[0]), 8, "it has waited for the eight publishes that run")

    def test_a_server_stops_cleanly_while_a_publish_waits_for_its_stream(self):
        s = Server("-sd", self.folder(), config=CONFIG, monitor=True)
        self.addCleanup(s.kill)
        spy = self.listener(s)
        waiting = begin(s, "/ui/request", basic("app"), publication("s.a", jetstream=True))
        self.addCleanup(waiting.close)
        self.assertIn(b" _INBOX.", spy.read_op())
        s.signal(signal.SIGINT)
        self.assertEqual(s.wait_exit(), 0)
        self.assertNotIn("[ERR]", s.log())


@troupe_only
class ThreeNodes(ReplicaCase):
    login = APP

    def test_a_node_without_the_stream_publishes_rewinds_deletes_and_purges(self):
        self.form(CONFIG)
        home = self.stream(replicas=1)
        a, here = self.at(home), self.others(home)[0].server
        a.consumer()
        wait_until(lambda: code(publish(here, "ops", "s.a", b"1", jetstream=True)) != 404, "the stream's interest")
        stored = [publish(here, "europe", "old.eu", b"2", headers={"Nats-Msg-Id": "x"}, jetstream=True) for _ in range(2)]
        self.assertEqual(stored, [{"subject": "s.eu.mapped", "received": True, "stream": "S", "seq": 2, **more} for more in ({}, {"duplicate": True})])
        self.assertIn("wrong last", publish(here, "ops", "s.a", headers={"Nats-Expected-Last-Sequence": "9"}, jetstream=True)["error"]["description"])
        self.assertEqual(code(publish(here, "app", "nowhere", jetstream=True)), 404)
        self.assertEqual(a.bodies(), {1: b"1", 2: b"2"})
        self.reader(home).pull(batch=2).take(2)
        changes = ("CONSUMER.RESET.S.C", "CONSUMER.DELETE.S.C", "STREAM.PURGE.S")
        for user, status in (("reader", 403), ("watcher", 403), ("europe", 403), ("listed", 403), ("other", 404)):
            self.assertEqual([code(call(here, user, what)) for what in changes], [status] * 3, user)
        self.assertEqual(a.api("CONSUMER.INFO.S.C")["num_ack_pending"], 2)
        self.assertEqual(call(here, "ops", changes[0], seq=2)["reset_seq"], 2)
        self.assertEqual(self.reader(home).pull().next().body, b"2")
        self.assertTrue(call(here, "ops", changes[1])["success"])
        self.assertEqual(code(a.api("CONSUMER.INFO.S.C")), 404)
        self.assertEqual(call(here, "ops", changes[2], keep=1)["purged"], 1)
        for action, details in (("consumer.reset", {"consumer": "C", "seq": 2}), ("consumer.delete", {"consumer": "C"}), ("stream.purge", {"keep": 1, "purged": 1})):
            audited(here, action="console." + action, name="ops", outcome="done", details={"stream": "S", **details})
            audited(here, action="console." + action, name="reader", result="refused")

    def test_each_node_changes_a_replicated_stream(self):
        nodes = self.form(CONFIG)
        a = self.at(self.stream())
        for seq, node in enumerate(nodes, 1):
            a.consumer()
            answer = wait_until(lambda node=node: (got := publish(node.server, "ops", "s.a", jetstream=True)) and code(got) != 404 and got, "interest")
            self.assertEqual(answer["seq"], seq)
            self.assertEqual(call(node.server, "ops", "CONSUMER.RESET.S.C", seq=seq + 1)["num_pending"], 0)
            self.assertTrue(call(node.server, "ops", "CONSUMER.DELETE.S.C")["success"])
            self.assertEqual(call(node.server, "ops", "STREAM.PURGE.S")["purged"], 1)

    def test_only_a_system_user_with_kick_closes_a_client_of_any_server(self):
        nodes = self.form(CONFIG)
        here = nodes[0].server
        clients = [self.client(node.server, **APP) for node in nodes]
        for user in ("app", "ops", "watcher", "poser", "syswatcher", "pinger"):
            self.assertEqual([code(close(here, user, address_of(one))) for one in clients], [403] * 3, user)
            audited(here, action="console.client.close", name=user, result="refused")
        for user, client in zip(("sys", "bouncer", "sys"), clients, strict=True):
            client.fence()
            address = address_of(client)
            self.assertEqual(close(here, user, address), {"success": True})
            client.expect_closed()
            audited(here, action="console.client.close", name=user, outcome="done", details={"server": address["server_id"], "cid": address["cid"]})
        self.assertIn("no such client", close(here, "sys", {**address, "cid": 10**9})["error"]["description"])
        nodes[2].server.signal(signal.SIGSTOP)
        answer = ask(here, "/ui/request", basic("sys"), {"close_client": address})
        self.assertEqual(answer.status, 504, answer.text)
        audited(here, action="console.client.close", outcome="unknown")
        nodes[2].kill()
        wait_until(lambda: "out of reach" in ask(here, "/ui/request", basic("sys"), {"close_client": address}).text, "the end of its route")
