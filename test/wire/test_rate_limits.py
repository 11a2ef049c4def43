"""Rate limits of users and accounts."""

import signal
import socket
import tempfile
import time
import unittest

from harness import RawClient, Server, WireCase, connect_line, pub, wait_until
from harness.callout import SUBJECT, Request, response, user_of
from harness.certificates import client_context
from harness.jetstream import Asker
from harness.mqtt import MqttCase, mqtt_config, publish_packet
from harness.nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from harness.openmetrics import parse
from harness.reload_case import troupe_only
from harness.status_case import problems
from harness.tls_case import CA, tls


def config(user: str = "", account: str = "") -> str:
    return mqtt_config(more=f"""accounts {{ A {{ rate_limit {{ {account} }}
      users: [{{user: slow, password: p, rate_limit: {{ {user} }} }}, {{user: free, password: p}}] }} }}""")


@troupe_only
class RateLimits(MqttCase):
    serve = False

    def begin(self, text: str) -> Server:
        self.node = self.start(config=text, monitor=True)
        self.reader = self.of("free")
        self.reader.send("SUB a 1\r\n").fence()
        return self.node

    def of(self, user: str, name: str = "") -> RawClient:
        return self.client(self.node, name=name, user=user, **{"pass": "p"})

    def read(self, count: int) -> list[bytes]:
        return [self.reader.read_op().split(b"\r\n")[1] for _ in range(count)]

    def test_a_user_is_paced_and_nobody_else(self) -> None:
        self.begin(config("msgs: 200"))
        began, clients = time.monotonic(), [self.of("slow", "importer") for _ in range(2)]
        for k, c in enumerate(clients):
            c.send(b"".join(pub("a", f"{k} {n:03}") for n in range(200)))
        self.of("free").send(pub("b", "x") * 10_000).fence()
        got = self.read(400)
        self.assertGreater(time.monotonic() - began, 0.98)
        self.assertEqual(sorted(got, key=lambda body: body[:1]), sorted(set(got)))
        (found,) = wait_until(lambda: problems(self.node, "rate_limited"), "the problem")
        self.assertEqual((found["user"], found["title"]), ("slow", 'Client "importer" is paced by a rate limit'))
        self.assertIn("its user may publish 200 messages a second", found["reason"])

    def test_messages_that_wait_are_counted(self) -> None:
        self.begin(config("bytes: 1000"))
        self.of("slow").send(pub("a", "x" * 1200) + pub("a", "x") * 50).fence()
        self.of("free").send(pub("b", "x") * 100).fence()
        self.assertEqual(sum(parse(self.node.http("/metrics")[2].decode())["troupe_paced_messages"]["samples"].values()), 50)

    def test_an_account_by_bytes_also_over_mqtt(self) -> None:
        self.begin(config(account="bytes: 10000"))
        device, began = self.device(self.node), time.monotonic()
        device.login("d", user="free", password="p")
        device.send(publish_packet("a", b"x" * 1000) * 16)
        self.read(16)
        self.assertGreater(time.monotonic() - began, 0.49)

    def test_a_reload_changes_the_limit_of_a_client_that_waits(self) -> None:
        self.begin(config("bytes: 1"))
        c = self.of("slow").send(pub("a", "x" * 3000) + pub("a", "behind"))
        self.read(1)
        self.assertEqual(self.reader.read_to_fence(), [])
        self.of("free").send(pub("a", "other")).fence()
        self.assertEqual(self.read(1), [b"other"])
        self.node.reload(config())
        self.assertEqual(self.read(1), [b"behind"])
        c.fence()
        self.node.reload(config("bytes: 1"))
        c.send(pub("a", "x" * 3000) + pub("a", "behind"))
        self.read(1)
        self.assertEqual(self.reader.read_to_fence(), [])

    def test_a_new_connection_waits_and_spares_the_account(self) -> None:
        self.begin(config("bytes: 1", "bytes: 100000"))
        self.of("slow").send(pub("a", "x" * 3000)).close()
        self.read(1)
        large = b"y" * 900_000
        self.of("slow").send(pub("a", large) + pub("a", "behind")).close()
        wait_until(lambda: problems(self.node, "rate_limited"), "the problem")
        self.of("free").send(pub("a", "other") * 2).fence()
        self.assertEqual(self.read(2), [b"other"] * 2)
        self.node.reload(config())
        self.assertTrue(self.read(2) == [large, b"behind"])

    def test_the_input_of_a_client_that_has_left_goes_on_at_its_pace(self) -> None:
        bodies = [b"%02d" % n * 250 for n in range(26)]
        for more, leave in (("", RawClient.close), ("", RawClient.reset), (tls() + "allow_non_tls: true\n", RawClient.reset)):
            with self.subTest(tls=bool(more), leave=leave.__name__):
                c = self.raw(self.begin(more + config("msgs: 20")))
                c.read_info()
                c.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # a reset drops unsent bytes
                if more:
                    c.start_tls(client_context(CA))
                c.send(connect_line(user="slow", **{"pass": "p"})).fence()
                began = time.monotonic()
                c.send(b"".join(pub("a", body) for body in bodies[:22]) + b"PING\r\n" + pub("a", bodies[22]))
                got = self.read(20)
                leave(c.send(b"".join(pub("a", body) for body in bodies[23:])))  # these stay in the socket
                self.assertTrue(got + self.read(6) == bodies)
                self.assertGreater(time.monotonic() - began, 0.29)
                wait_until(lambda: self.node.json("/varz")["connections"] == 1, "its end")

    def test_no_ping_resets_a_closed_socket_that_still_sends(self) -> None:
        c = self.raw(self.begin(config("bytes: 1") + 'ping_interval: "1s", ping_max: 100'))
        c.read_info()
        c.send(connect_line(user="slow", **{"pass": "p"}) + pub("b", "x" * 3000) * 200 + pub("a", "last")).close()
        clock = self.enterContext(RawClient(self.node.port, auto_pong=False)).connect(user="free", **{"pass": "p"})
        clock.expect("PING\r\nPING\r\n")
        self.node.reload(config())
        self.assertEqual(self.read(1), [b"last"])

    def test_clients_that_have_left_get_nothing_and_are_bounded(self) -> None:
        self.begin(config("bytes: 1"))
        self.of("slow").send(pub("b", "x" * 3000)).fence()
        for c in [self.of("slow") for _ in range(130)]:
            c.send("SUB work q 1\r\n").fence().send(pub("a", "waits")).close()
        wait_until(lambda: sorted(c["subscriptions"] for c in self.node.json("/connz")["connections"]) == [0] * 131 + [1], "130 of them")
        self.node.reload(config("bytes: 1") + "max_connections: 4")
        self.of("free").fence()
        late = self.raw(self.node)
        late.read_info()
        late.send(connect_line(user="slow", **{"pass": "p"})).expect("-ERR 'maximum account active connections exceeded'\r\n")
        wait_until(lambda: "is refused by a rate limit" in str(problems(self.node, "rate_limited")), "the refusal")
        self.assertEqual(self.reader.read_to_fence(), [])
        self.node.reload(config())
        self.read(130)

    def test_the_input_of_a_removed_user_is_reported_as_lost(self) -> None:
        self.begin(config("bytes: 1"))
        self.of("slow").send(pub("b", "x" * 3000) * 2)
        self.node.wait_log("Publisher is paced")
        self.node.reload(config().replace("slow", "other"))
        self.node.wait_log("Paced messages may be lost")
        wait_until(lambda: "may have lost messages" in str(problems(self.node, "rate_limited")), "the loss")

    def test_a_stop_publishes_and_stores_the_input_that_waits(self) -> None:
        for how in (signal.SIGINT, signal.SIGUSR2):
            store = self.enterContext(tempfile.TemporaryDirectory())
            text = (f'jetstream {{ store_dir: "{store}" }}\nlame_duck_grace_period: "10ms"\n'
                    + config("bytes: 1").replace("A {", "A { jetstream: enabled,"))
            with self.subTest(how.name):
                self.node = Server(config=text)
                self.addCleanup(self.node.kill)
                owner = Asker(self, self.node, user="free", **{"pass": "p"})
                owner.create("S", subjects=["a"])
                owner.c.close()
                stays = self.of("slow").send(pub("a", "x" * 3000) * 2)
                self.node.wait_log("Publisher is paced")
                stays.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                stays.send(pub("a", "in the socket"))
                self.of("slow").send(pub("a", "left") * 2).close()
                wait_until(lambda: self.node.log().count("Publisher is paced") == 2, "the second client's input")
                self.node.signal(how)
                self.assertEqual(self.node.wait_exit(), 0)
                owner = Asker(self, self.start(config=text), user="free", **{"pass": "p"})
                self.assertEqual(owner.api("STREAM.INFO.S")["state"]["messages"], 5)

    def test_a_takeover_waits_for_the_input_of_the_old_connection(self) -> None:
        self.begin(config("msgs: 20"))
        bodies, began = [b"%d" % n for n in range(51)], time.monotonic()
        old = self.connected("d", self.node, user="slow", password="p")
        old.send(b"".join(publish_packet("a", body) for body in bodies[:-1]))
        self.node.wait_log("Publisher is paced")
        self.connected("d", self.node, user="slow", password="p").send(publish_packet("a", bodies[-1]))
        self.assertEqual([self.reader.read_op().split()[-1] for _ in bodies], bodies)
        self.assertGreater(time.monotonic() - began, 1.5)

    def test_a_refused_message_does_not_count(self) -> None:
        text = config(account="bytes: 1").replace("A {", "A { mappings: {old: a},")
        self.begin(text.replace("user: slow,", 'user: slow, permissions: {publish: {deny: ">"}},'))
        self.assertEqual(len(self.of("slow").send(pub("a", "x" * 3000) + pub("old", "x" * 3000)).read_to_fence()), 2)
        self.of("free").send(pub("a", "other")).fence()

    def begin_with_jetstream(self) -> None:
        self.begin("jetstream { store_dir: data }\n".replace("data", self.enterContext(tempfile.TemporaryDirectory()))
                   + config("bytes: 1").replace("A {", "A { jetstream: enabled,"))

    def test_only_the_acks_of_deliveries_are_free(self) -> None:
        self.begin_with_jetstream()
        owner = Asker(self, self.node, user="free", **{"pass": "p"})
        worker = self.of("slow").send(b"SUB jobs 1\r\n" + pub("b", "x" * 3000)).fence()
        owner.create("S", subjects=["job"], storage="memory")
        owner.api("CONSUMER.DURABLE.CREATE.S.c",
                  {"stream_name": "S", "config": {"durable_name": "c", "ack_policy": "explicit", "deliver_subject": "jobs"}})
        for _ in range(3):
            owner.publish("job")
            ack = pub(worker.read_op().split()[3].decode(), "+ACK")
            worker.send(ack).fence()
        self.assertNotIn("Publisher is paced", self.node.log())
        worker.send(ack)
        self.node.wait_log("Publisher is paced")

    def test_retained_messages_count_when_they_are_read(self) -> None:
        self.begin_with_jetstream()
        device = self.device(self.node)
        device.login("d", user="slow", password="p")
        device.send(publish_packet("a", b"x" * 3000, retain=True) * 5)
        self.read(1)
        self.assertEqual(self.node.json("/varz")["in_client_msgs"], 1)


@troupe_only
class Tags(WireCase):
    def check_shared_limit(self, clients: list[RawClient]) -> None:
        """Of 10 messages a second. Neither of the two reaches it alone."""
        began = time.monotonic()
        for c in clients:
            c.send(pub("a", "") * 7).fence()
        self.assertGreater(time.monotonic() - began, 0.35)

    def test_of_an_account(self) -> None:
        operator, account = Operator(), Key(ACCOUNT)
        server = self.start(config=operator.config((account, operator.account(account, tags=["troupe.rate_msgs:10"]))), monitor=True)
        clients = [self.enterContext(RawClient(server.port)) for _ in range(2)]
        for c in clients:
            user = Key(USER)
            jwt = user_jwt(account, user, tags=["troupe.rate_bytes:1mb"])
            c.send(connect_line(jwt=jwt, sig=user.sign_text(c.read_info()["nonce"]))).fence()
        self.check_shared_limit(clients)
        self.assertIn("1mb", wait_until(lambda: problems(server, "option_ignored"), "the bad tag")[0]["reason"])

    def test_of_a_callouts_user(self) -> None:
        issuer = Key(ACCOUNT)
        server = self.start(config="accounts { AUTH { users: [{user: auth, password: p}] }, APP {} }\n"
                                   f"authorization {{ timeout: 30, auth_callout {{ issuer: {issuer.public}, account: AUTH, auth_users: [auth] }} }}")
        service = self.client(server, user="auth", **{"pass": "p"}, headers=True)
        service.send(f"SUB {SUBJECT} 1\r\n").fence()
        clients = [self.enterContext(RawClient(server.port)) for _ in range(2)]
        for c in clients:
            c.read_info()
            c.send(connect_line(user="bob", **{"pass": "p"}))
            asked = Request(service.read_op())
            service.send(pub(asked.reply, response(issuer, asked, user_of(issuer, asked, "APP", tags=["troupe.rate_msgs:10"]))))
            c.fence()
        self.check_shared_limit(clients)


if __name__ == "__main__":
    unittest.main()
