"""Logins and identities across a route: an auth callout service on another server, and the attack cases."""

import json
import unittest

from harness import RawClient, Server, connect_line, hpub, msg, pub, server_binary
from harness.callout import SUBJECT, VIOLATION, Request, response, user_of
from harness.cluster_case import ClusterCase
from harness.nkeys import ACCOUNT, Key
from harness.peer import recent_go_server

ACCOUNTS = """accounts {
  OWNER { users: [{user: owner, password: pw}], exports: [{service: ask}] }
  GUEST { users: [{user: guest, password: pw}, {user: web, password: pw, allowed_connection_types: [WEBSOCKET]},
                  {user: limited, password: pw, permissions: {publish: {deny: "admin.>"}}}]
          imports: [{service: {account: OWNER, subject: ask}}] }
}
"""
LOGIN = "authorization { user: east, password: secret }"


class AuthCase(ClusterCase):
    def user(self, server: Server, name: str, **options: str) -> RawClient:
        return self.client(server, user=name, headers=True, **{"pass": "pw", **options})


class Callout(AuthCase):
    def binary(self) -> str | None:
        return server_binary()

    def test_the_service_is_on_another_server(self) -> None:
        issuer = Key(ACCOUNT)
        config = ("accounts { AUTH { users: [{user: auth, password: pw}] }, APP {} }\n"
                  f"authorization {{ timeout: 30, auth_callout {{ issuer: {issuer.public}, account: AUTH, auth_users: [auth] }} }}")
        one = self.node(more=config)
        two = self.node([one], more=config, binary=self.binary())
        for near, far in ((one, two), (two, one)):
            service = self.user(far, "auth").send(f"SUB {SUBJECT} 1\r\n")
            self.reaches(self.user(near, "auth"), service, "met")
            for name, verdict in (("bob", "PONG\r\n"), ("eve", VIOLATION)):
                client = self.raw(near)
                client.read_info()
                client.send(connect_line(user=name) + b"PING\r\n")
                asked = Request(service.read_op())
                self.assertEqual((asked.server, asked.nats["connect_opts"]["user"]), (client.info["server_id"], name))
                said = {"jwt": user_of(issuer, asked, "APP")} if name == "bob" else {"error": "unknown"}
                service.send(pub(asked.reply, response(issuer, asked, **said)))
                client.expect(verdict)


@unittest.skipIf(recent_go_server() is None, "no recent Go server: set NATS_SERVER or install Go")
class CalloutBesideGo(Callout):
    def binary(self) -> str | None:
        return recent_go_server()


class Attacks(AuthCase):
    def pair(self) -> tuple[Server, Server]:
        one = self.node(more=ACCOUNTS)
        return one, self.node([one], more=ACCOUNTS)

    def test_10_11_no_auth_user_opens_no_route(self) -> None:
        for name in ("guest", "web"):
            server = self.node(more=ACCOUNTS + f"no_auth_user: {name}", cluster=LOGIN)
            watcher = self.user(server, "guest").send("SUB > 1\r\n").fence()
            for first in ("", "PING\r\n", "RS+ GUEST >\r\n", "PUB x 0\r\n\r\n"):
                peer = self.route_peer(server)
                peer.wire.read_info()
                self.assertRegex(peer.wire.send(first + "RMSG GUEST x 0\r\n\r\nPING\r\n").wait_closed(), rb"\A-ERR [^\r]*\r\n\Z")
            for login in ({}, {"user": name, "pass": "pw"}):
                self.assertIn(VIOLATION.encode(), self.route_peer(server, **login).hello().wire.wait_closed())
            watcher.fence()

    def test_14_a_client_names_another_account_or_speaks_as_a_route(self) -> None:
        one, two = self.pair()
        owner, near = self.user(two, "owner").send("SUB private 1\r\n"), self.user(one, "owner")
        self.reaches(near, owner, "met")
        for fields, line in (({"account": "OWNER"}, "PUB private 0"), ({"cluster": "west"}, "RMSG OWNER private 0")):
            guest = self.raw(one)
            guest.read_info()
            guest.send(connect_line(user="guest", **{"pass": "pw"}, **fields) + f"{line}\r\n\r\nEND\r\n".encode()).wait_closed()
        near.send(pub("private", "own"))
        owner.expect(msg("private", 1, "own"))

    def test_26_another_server_publishes_no_trace_where_the_client_may_not(self) -> None:
        one, two = self.pair()
        watcher, limited = self.user(two, "guest").send("SUB admin.> 1\r\nSUB work 2\r\nSUB traces 3\r\n"), self.user(one, "limited")
        self.reaches(limited, watcher, "met")
        for fields in ("Nats-Trace-Dest: admin.stop", "nats-trace-dest: admin.stop", "Nats-Trace-Dest: admin.stop\r\nNats-Trace-Hop: 1",
                       "Nats-Trace-Dest: fine\r\nNats-Trace-Dest: admin.stop",
                       "Nats-Trace-Dest: trace disabled\r\nNats-Trace-Dest: admin.stop", "Nats-Trace-Dest: traces"):
            limited.send(hpub("work", f"NATS/1.0\r\n{fields}\r\n\r\n"))
        subjects: list[bytes] = []
        while subjects.count(b"traces") < 2:  # one event of each server
            subjects.append(watcher.read_op().split()[1])
        self.assertNotIn(b"admin.stop", subjects)

    def test_26_a_client_cannot_name_the_account_of_a_trace(self) -> None:
        one, two = self.pair()
        owner = self.user(two, "owner").send("SUB traces 1\r\n").fence()
        watcher, guest = self.user(two, "guest").send("SUB work 2\r\nSUB done 3\r\n"), self.user(one, "guest")
        self.reaches(guest, watcher, "met")
        guest.send(hpub("work", "NATS/1.0\r\nNats-Trace-Dest: traces\r\nNats-Trace-Origin-Account: OWNER\r\n\r\n"))
        guest.send(hpub("work", "NATS/1.0\r\nNats-Trace-Dest: done\r\n\r\n"))
        self.assertEqual(sorted(watcher.read_op().split()[1] for _ in range(4)), [b"done", b"done", b"work", b"work"])
        owner.fence()

    def test_27_a_service_on_another_server_sees_the_real_requester(self) -> None:
        one, two = self.pair()
        owner = self.user(two, "owner").send("SUB ask 1\r\n")
        self.reaches(self.user(one, "owner"), owner, "met")
        forged = 'Nats-Request-Info: {"acc":"OWNER"}\r\n'
        self.user(one, "guest").send(hpub("ask", f"NATS/1.0\r\n{forged}{forged.lower()}{forged}\r\n", reply="inbox"))
        told = [line.split(b":", 1)[1] for line in owner.read_op().split(b"\r\n") if line.lower().startswith(b"nats-request-info")]
        self.assertEqual([json.loads(text)["acc"] for text in told], ["GUEST"])
