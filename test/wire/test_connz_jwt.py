"""Whose JWT /connz shows, and to whom. The harness looks for each JWT in the logs, and in the pages that `Server.http` gets."""

import http.client
import json
import unittest
from contextlib import closing
from typing import Any

from harness import DEADLINE, RawClient, Server, connect_line, pub, wait_until
from harness.callout import OperatorCalloutCase, Request, response, user_of
from harness.issuer import Issuer
from harness.leaf_case import LeafPeer, leaf_port
from harness.mqtt import MqttCase
from harness.nkeys import ACCOUNT, NO_LIMITS, USER, Key, Operator, user_jwt
from harness.reload_case import troupe_only
from harness.token_case import TokenCase

LOGIN = "identity { monitoring { login: true, %s } }\n"
ALL = "/connz?auth=1&state=any"
SERVER_CONNZ = "$SYS.REQ.SERVER.PING.CONNZ"


def page(server: Server, path: str, token: str = "", **headers: str) -> list[Any]:
    with closing(http.client.HTTPConnection(server.host, server.monitor_port, timeout=DEADLINE)) as c:
        c.request("GET", path, headers=headers | ({"Authorization": f"Bearer {token}"} if token else {}))
        return json.load(c.getresponse())["connections"]


def asked(c: RawClient, subject: str = SERVER_CONNZ, **options: object) -> list[Any]:
    c.send(b"SUB answer 9\r\nUNSUB 9 1\r\n" + pub(subject, json.dumps({"auth": True, "state": 2} | options), "answer"))
    return json.loads(c.read_op().split(b"\r\n", 1)[1])["data"]["connections"]


def asked_by_leaf(peer: LeafPeer, reply: str) -> list[Any]:
    body = '{"auth":true}'
    peer.send(f"LS+ {reply}\r\nLMSG {SERVER_CONNZ} {reply} {len(body)}\r\n{body}\r\n")
    return json.loads(peer.line_with("{"))["data"]["connections"]


def jwts(rows: list[Any]) -> dict[str, str | None]:
    """By the names of the connections that have one. A closed connection's name begins with "closed"."""
    return {("closed " if "stop" in row else "") + name: row.get("jwt") for row in rows if (name := row.get("name") or row.get("mqtt_client"))}


@troupe_only
class OperatorMode(MqttCase):
    serve = False

    def begin(self, more: str = LOGIN % "", **system_claims: object) -> None:
        self.op, self.a, self.scoped = Operator(), Key(ACCOUNT), Key(ACCOUNT)
        self.op.system_jwt = self.op.account(self.op.system, name="SYS", **system_claims)
        scope = {"kind": "user_scope", "key": self.scoped.public, "role": "r", "template": {**NO_LIMITS, "bearer_token": True}}
        imports = [{"subject": SERVER_CONNZ, "account": self.op.system.public, "local_subject": "all", "type": "service"}]
        self.claims = self.op.account(self.a, signing_keys=[scope], imports=imports if system_claims else [])
        self.config = self.op.config((self.a, self.claims)) + more
        self.node = self.enterContext(Server(config=self.config, monitor=True))
        self.token = user_jwt(self.op.system, Key(USER), bearer_token=True)
        self.system = self.client(self.node, jwt=self.token)

    def signed(self, name: str, **claims: Any) -> tuple[RawClient, str]:
        user, c = Key(USER), self.raw(self.node)
        jwt = user_jwt(self.a, user, **claims)
        c.send(connect_line(name=name, jwt=jwt, sig=user.sign_text(c.read_info()["nonce"])) + b"PING\r\n").expect("PONG\r\n")
        return c, jwt

    def hang_up(self, c: RawClient, name: str) -> None:
        c.close()
        wait_until(lambda: "closed " + name in jwts(asked(self.system)), f"the end of {name}")

    def both(self) -> dict[str, str | None]:
        """Makes an open and a closed connection with proven JWTs."""
        gone, gone_jwt = self.signed("gone")
        self.hang_up(gone, "gone")
        self.user, jwt = self.signed("here")
        return {"here": jwt, "closed gone": gone_jwt}

    def assert_shown(self, wanted: dict[str, str | None]) -> None:
        for rows in page(self.node, ALL, self.token), asked(self.system), asked(self.system, f"$SYS.REQ.ACCOUNT.{self.a.public}.CONNZ"):
            self.assertEqual(jwts(rows), wanted)

    def test_the_system_account_and_a_login_see_it(self) -> None:
        self.begin()
        wanted = self.both()
        self.assert_shown(wanted)
        self.node.reload(self.config.replace(self.claims, self.op.account(self.a, name="renewed")))
        self.assert_shown(wanted)
        for rows in page(self.node, "/connz?state=any", self.token), asked(self.system, auth=False):
            self.assertEqual(jwts(rows), dict.fromkeys(wanted))

    def test_a_closed_connection_of_a_signing_key_keeps_none(self) -> None:
        """The account can make that key's users bearers later."""
        self.begin()
        key = Key(ACCOUNT)
        self.node.reload(self.config.replace(self.claims, self.op.account(self.a, signing_keys=[key.public])))
        c, jwt = self.signed("delegated", signer=key)
        self.assert_shown({"delegated": jwt})
        self.hang_up(c, "delegated")
        self.assert_shown({"closed delegated": None})

    def test_a_port_without_a_login_does_not(self) -> None:
        self.begin("")
        hidden = dict.fromkeys(self.both())
        for token in "", self.token:
            self.assertEqual(jwts(page(self.node, ALL + "&may_see_jwts=1", token)), hidden)

    def test_open_to_does_not(self) -> None:
        self.begin(LOGIN % 'open_to: ["127.0.0.1/32"]')
        wanted = self.both()
        for token in "", "wrong", self.token:
            self.assertEqual(jwts(page(self.node, ALL, token)), dict.fromkeys(wanted))
        self.assertEqual(jwts(page(self.node, ALL, self.token, **{"X-Forwarded-For": "192.0.2.1"})), wanted)

    def test_the_users_own_account_does_not(self) -> None:
        self.begin(exports=[{"subject": SERVER_CONNZ, "type": "service"}])
        hidden = dict.fromkeys(self.both())
        for subject in SERVER_CONNZ, "$SYS.REQ.ACCOUNT.PING.CONNZ", "all":
            self.assertEqual(jwts(asked(self.user, subject, may_see_jwts=True)), hidden, subject)

    def test_an_import_on_another_server_does_not(self) -> None:
        """An import names no requester for a message of the server itself, so only the reply subject shows it."""
        self.begin('leafnodes { listen: "127.0.0.1:-1" }\n')
        jwt = self.signed("here")[1]
        peer = self.enterContext(LeafPeer(leaf_port(self.node))).join(jwt=self.token)
        for reply, wanted in ("answer", jwt), ("_R_.a.b", None):
            self.assertEqual(jwts(asked_by_leaf(peer, reply))["here"], wanted)

    def test_events_do_not(self) -> None:
        self.begin()
        self.system.send("SUB $SYS.ACCOUNT.*.CONNECT 1\r\nSUB $SYS.ACCOUNT.*.DISCONNECT 2\r\n").fence()
        c, jwt = self.signed("brief")
        c.close()
        events = self.system.read_op() + self.system.read_op()
        self.assertEqual((events.count(b'"brief"'), jwt.encode() in events), (2, False))

    def test_never_a_bearer_token_even_with_a_signature(self) -> None:
        self.begin()
        clients = {"plain": self.client(self.node, name="plain", jwt=user_jwt(self.a, Key(USER), bearer_token=True)),
                   "signed": self.signed("signed", bearer_token=True)[0],
                   "scoped": self.signed("scoped", signer=self.scoped, scoped=True)[0]}
        self.assert_shown(dict.fromkeys(clients))
        for name, c in clients.items():
            self.hang_up(c, name)
        self.assert_shown({"closed " + name: None for name in clients})

    def test_never_a_refused_one(self) -> None:
        self.begin()
        c = self.raw(self.node)
        c.send(connect_line(name="thief", jwt=user_jwt(self.a, Key(USER)), sig=Key(USER).sign_text(c.read_info()["nonce"]))).wait_closed()
        self.hang_up(c, "thief")
        self.assertEqual(jwts(page(self.node, ALL, self.token)), {"closed thief": None})

    def test_never_that_of_a_device(self) -> None:
        self.begin(LOGIN % "" + 'mqtt { listen: "127.0.0.1:-1" }\n')
        device = self.connected("dev", self.node, user="any", password=user_jwt(self.a, Key(USER), bearer_token=True))
        self.assert_shown({"dev": None})
        self.hang_up(device.raw, "dev")
        self.assert_shown({"closed dev": None})

    def test_a_leaf_node(self) -> None:
        self.begin(LOGIN % "" + 'leafnodes { listen: "127.0.0.1:-1" }\n')
        user, peer = Key(USER), self.enterContext(LeafPeer(leaf_port(self.node)))
        jwt = user_jwt(self.a, user)
        peer.join(name="edge", jwt=jwt, sig=user.sign_text(peer.read_info()["nonce"]))
        self.assert_shown({"edge": jwt})
        self.assertEqual(jwts(asked_by_leaf(peer, "answer")), {"edge": None})
        self.hang_up(peer, "edge")
        self.assert_shown({"closed edge": jwt})


@troupe_only
class Callout(OperatorCalloutCase):
    def test_never_the_jwts_of_a_placed_user(self) -> None:
        service = self.service()
        c = self.login(self.user, user_jwt(self.auth, self.user), name="placed")
        r = Request(service.read_op())
        self.answer(service, r, response(self.auth, r, user_of(self.app, r, None)))
        c.expect("PONG\r\n")
        system = self.client(jwt=user_jwt(self.op.system, Key(USER), bearer_token=True))
        self.assertEqual(jwts(asked(system)), {"placed": None})
        self.assertEqual([row["authorized_user"] for row in asked(system) if "jwt" in row], [self.nkey.public])  # the service
        c.close()
        self.assertEqual(wait_until(lambda: jwts(asked(system, state=1)), "its end"), {"closed placed": None})


@troupe_only
class Issuers(TokenCase):
    def test_never_an_issuers_token(self) -> None:
        issuer = self.enterContext(Issuer())
        server = self.start(config=f"""
            accounts {{ A {{}} }}
            identity {{
              roles {{ ops {{ monitor: true }} }}
              monitoring {{ login: true }}
              issuers {{ corp {{ {issuer.config}, rules: [{{account: A, roles: [ops]}}] }} }}
            }}""", monitor=True)
        server.wait_log("signing keys: ")
        token = issuer.token()
        c = self.client(server, name="app", auth_token=token, jwt=token)
        self.assertEqual(jwts(page(server, ALL, token)), {"app": None})
        c.close()
        self.assertEqual(wait_until(lambda: jwts(page(server, "/connz?auth=1&state=closed", token)), "its end"), {"closed app": None})


if __name__ == "__main__":
    unittest.main()
