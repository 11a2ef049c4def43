"""Operator mode over several servers: accounts that one of them has not met yet, and resolvers that ask each other."""

import os
import time
import unittest

from harness import RawClient, Server, connect_line, pub, server_binary, wait_until
from harness.callout import VIOLATION
from harness.cluster_case import ClusterCase
from harness.nkeys import ACCOUNT, USER, Key, Operator, user_jwt
from harness.peer import go_server
from harness.route_peer import RoutePeer

FULL = "type: full, interval: '200ms'"
CACHE = "type: cache, timeout: '30s'"


def stored(server: Server, account: Key) -> str | None:
    try:
        with open(os.path.join(server.dir, "jwt", account.public + ".jwt"), encoding="ascii") as f:
            return f.read()
    except FileNotFoundError:
        return None


class OperatorCase(ClusterCase):
    def setUp(self) -> None:
        self.operator, self.account, self.user = Operator(), Key(ACCOUNT), Key(USER)
        self.jwt = self.operator.account(self.account)

    def config(self, resolver: str, *accounts: tuple[Key, str]) -> str:
        return (self.operator.config(*accounts, resolver=f"{{dir: jwt, {resolver}}}")
                + f"system_account: {self.operator.system.public}\nauthorization {{ timeout: 30 }}\n")

    def login(self, server: Server, account: Key) -> RawClient:
        client = self.raw(server)
        nonce = client.read_info()["nonce"]
        return client.send(connect_line(jwt=user_jwt(account, self.user), sig=self.user.sign_text(nonce)) + b"PING\r\n")


class Accounts(OperatorCase):
    def test_the_first_publish_in_an_account_arrives(self) -> None:
        """Another server has told of its interest before anybody of the account was here."""
        server = self.node(more=self.operator.config((self.account, self.jwt)))
        peer = self.route_peer(server).join()
        peer.wire.send(f"RS+ {self.account.public} first.>\r\n")
        peer.lines_to_fence()
        self.login(server, self.account).send("PUB first.word 2\r\nhi\r\n")
        self.assertEqual(peer.line_with("RMSG"), ["RMSG", self.account.public, "first.word", "2"])

    def test_the_first_subscription_in_an_account_is_told_at_once(self) -> None:
        accounts = [Key(ACCOUNT) for _ in range(5)]
        server = self.node(more=self.operator.config(*((a, self.operator.account(a)) for a in accounts)))
        peer, took = self.route_peer(server).join(), []
        for account in accounts:
            self.login(server, account).expect("PONG\r\n").send("SUB first 1\r\n").fence()
            began = time.monotonic()
            peer.line_with(f"RS+ {account.public} first")
            took.append(time.monotonic() - began)
        self.assertLess(sorted(took)[1], 0.3)


class Resolvers(OperatorCase):
    def binaries(self) -> tuple[str | None, str | None]:
        """Of the server that has the account, and of the one that asks."""
        return server_binary(), server_binary()

    def test_a_server_that_was_away_gets_new_accounts_and_revocations(self) -> None:
        has, asks = self.binaries()
        other = Key(ACCOUNT)
        others = self.operator.account(other)
        late = self.node(more=self.config(FULL, (self.account, self.jwt)), binary=asks)
        session = self.login(late, self.account).expect("PONG\r\n")
        later = int(time.time()) + 5
        limits = {"subs": -1, "data": -1, "payload": -1, "conn": -1}
        revoking = self.operator.key.jwt(self.account.public, {"type": "account", "limits": limits, "revocations": {"*": later}},
                                         iat=later)
        current = self.node([late], more=self.config(FULL, (self.account, revoking), (other, others)), binary=has)
        self.assertIn(b"Revoked", session.wait_closed())
        wait_until(lambda: stored(late, other) == others, "the new account")
        self.assertEqual([stored(s, self.account) for s in (late, current)], [revoking] * 2)

    def test_a_cache_looks_accounts_up(self) -> None:
        has, asks = self.binaries()
        full = self.node(more=self.config(FULL, (self.account, self.jwt)), binary=has)
        servers = [full, self.node([full], more=self.config(CACHE)), self.node([full], more=self.config(CACHE), binary=asks)]
        *others, here = (self.login(s, self.operator.system).expect("PONG\r\n") for s in servers)
        for i, there in enumerate(others):
            self.reaches(here, there, f"met.{i}")
        self.login(servers[2], self.account).expect("PONG\r\n")
        self.assertEqual([stored(s, self.account) for s in servers], [self.jwt, None, self.jwt])
        if asks == server_binary() and has == asks:  # long before the timeout, since all have answered
            self.login(servers[2], Key(ACCOUNT)).expect_closed(VIOLATION)


@unittest.skipIf(go_server() is None, "no Go server")
class AsksGo(Resolvers):
    def binaries(self) -> tuple[str | None, str | None]:
        return go_server(), server_binary()


@unittest.skipIf(go_server() is None, "no Go server")
class AskedByGo(Resolvers):
    def binaries(self) -> tuple[str | None, str | None]:
        return server_binary(), go_server()


class ScriptedPeer(OperatorCase):
    def resolver(self, options: str) -> tuple[Server, RoutePeer]:
        self.system = self.operator.system.public
        server = self.node(more=self.config(options))
        peer = self.route_peer(server).join()
        peer.wire.send(f"RS+ {self.system} $SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP\r\nRS+ {self.system} $SYS.REQ.CLAIMS.PACK responder 1\r\n")
        peer.lines_to_fence()
        return server, peer

    def reply(self, peer: RoutePeer, subject: str, body: str) -> None:
        peer.wire.send(f"RMSG {self.system} {subject} {len(body)}\r\n{body}\r\n")

    def bad_tokens(self) -> list[str]:
        return ["nonsense", self.jwt[:-5], Operator().account(self.account), self.operator.account(Key(ACCOUNT))]

    def test_29_a_pack_brings_only_what_the_operator_signed(self) -> None:
        server, peer = self.resolver(FULL)
        inbox = peer.line_with(f"RMSG {self.system} $SYS.REQ.CLAIMS.PACK")[4]
        bad = ["|", self.account.public, f"../escaped|{self.jwt}", *(f"{self.account.public}|{t}" for t in self.bad_tokens())]
        for pack in bad:
            self.reply(peer, inbox, pack)
        wait_until(lambda: server.log().count("Merging resulted in error") == len(bad), "an error for each")
        self.assertEqual(os.listdir(os.path.join(server.dir, "jwt")), [self.system + ".jwt"])
        self.assertNotIn("escaped.jwt", os.listdir(server.dir))
        self.reply(peer, inbox, f"{self.system}|{self.operator.system_jwt}\n\n{self.account.public}|{self.jwt}")
        wait_until(lambda: stored(server, self.account) == self.jwt, "the account")

    def test_a_lookup_brings_only_what_the_operator_signed(self) -> None:
        server, peer = self.resolver(CACHE)
        for token in ["", *self.bad_tokens(), self.jwt]:
            self.assertIsNone(stored(server, self.account))
            client = self.login(server, self.account)
            self.reply(peer, peer.line_with(f"RMSG {self.system} $SYS.REQ.ACCOUNT.")[3], token)
            client.expect("PONG\r\n" if token == self.jwt else VIOLATION)

    def test_a_lookup_times_out(self) -> None:
        server, _ = self.resolver("type: cache, timeout: '100ms'")
        self.login(server, self.account).expect_closed(VIOLATION)
        server.wait_log("fetching jwt timed out")

    def test_a_pending_lookup_holds_up_neither_logins_nor_the_stop(self) -> None:
        server, peer = self.resolver("type: full, timeout: '10m'")
        self.login(server, Key(ACCOUNT))
        peer.line_with(f"RMSG {self.system} $SYS.REQ.ACCOUNT.")
        admin = self.login(server, self.operator.system).expect("PONG\r\n")
        admin.send(b"SUB done 1\r\n" + pub("$SYS.REQ.CLAIMS.UPDATE", self.jwt, "done")).read_op()
        self.login(server, self.account).expect("PONG\r\n")
        server.stop()

    def test_a_cache_gets_its_system_account(self) -> None:
        full = self.node(more=self.config(FULL))
        cache = self.node([full], more=f"operator: {self.operator.jwt}\nresolver: {{type: cache, dir: jwt}}\n")
        wait_until(lambda: stored(cache, self.operator.system) == self.operator.system_jwt, "the system account")
