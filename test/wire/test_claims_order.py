"""Which JWT of an account counts: pushes, preloads, deletions and what peers send."""

import tempfile

from harness import RawClient, Server, pub, wait_until
from harness.account_server import AccountServer
from harness.expiry import before_expiry
from harness.nkeys import ACCOUNT, Key, Operator
from harness.operator_case import FULL, VIOLATION, OperatorCase

OLDER = "jwt is older than the stored jwt, it must be re-issued"
DELETED = "jwt was deleted, it must be re-issued"
CACHE = "{type: cache, dir: jwt, timeout: '30s'}"


class Pushes(OperatorCase):
    def revoking(self, age: int) -> str:
        return self.account(age, revocations={"*": self.now + 600})

    def test_a_push_of_the_same_second_and_id_is_in_force(self) -> None:
        claims = {"type": "account", "limits": {"conn": -1, "subs": -1, "payload": -1}}
        first, second = (self.op.key.jwt(self.a.public, {**claims, **more}, iat=self.now, jti="SAME")
                         for more in ({}, {"revocations": {"*": self.now + 600}}))
        for resolver in ("MEM", FULL, CACHE):
            with self.subTest(resolver=resolver):
                server = self.alone(self.op.config((self.a, first), resolver=resolver))
                session = self.admitted(server)
                self.assertIn("jwt updated", self.push(server, second))
                self.assertIn(b"Revoked", session.wait_closed())
                other = Key(ACCOUNT)
                server.reload(self.op.config((self.a, first), (other, self.op.account(other)), resolver=resolver))
                self.rejected(server)

    def test_an_older_jwt_changes_nothing(self) -> None:
        for resolver in ("MEM", FULL, CACHE):
            with self.subTest(resolver=resolver):
                server = self.alone(self.op.config((self.a, self.revoking(50)), resolver=resolver))
                self.rejected(server)
                self.assertIn(OLDER, self.push(server, self.account(100)))
                server.reload(self.op.config((self.a, self.account(100)), resolver=resolver))
                self.rejected(server)
                server.reload(self.op.config((self.a, self.account(10)), resolver=resolver))
                self.admitted(server)

    def test_an_expired_jwt_is_refused(self) -> None:
        for resolver in ("MEM", FULL, CACHE):
            with self.subTest(resolver=resolver):
                server = self.alone(self.op.config((self.a, self.account(100)), resolver=resolver))
                session = self.admitted(server)
                self.assertIn("claim is expired", self.push(server, self.account(50, expires=self.now - 5)))
                session.fence()
                self.admitted(server)

    def test_a_cache_takes_a_push_for_a_file_that_nobody_has_used(self) -> None:
        server = self.alone(self.op.config((self.a, self.account(50)), resolver=CACHE))
        self.assertEqual(self.push(server, self.revoking(0)), "jwt updated cache")
        self.rejected(server)

    def test_a_web_server_does_not_revive_an_expired_account(self) -> None:
        web = AccountServer({self.a.public: self.account(100), self.op.system.public: self.op.system_jwt})
        self.addCleanup(web.close)
        server = self.alone(f'operator: {self.op.jwt}\nresolver: URL("{web.url}")\n')
        session = self.admitted(server)
        before_expiry(lambda end: self.assertEqual(self.push(server, self.account(50, expires=end)), "jwt updated"))
        session.wait_closed()
        self.rejected(server)
        self.assertEqual(self.push(server, self.account(10)), "jwt updated")
        self.admitted(server)


class Deletions(OperatorCase):
    def test_a_stale_request_is_refused(self) -> None:
        server = self.alone(self.op.config((self.a, self.account(100)), resolver=FULL))
        for request, why in ((self.deletion(200), "jwt was re-issued after the delete"),
                             (self.deletion(exp=self.now - 5), "delete claim is expired"),
                             (self.deletion(nbf=self.now + 600), "delete claim is not yet valid")):
            self.assertIn(why, self.delete(server, request))
            self.admitted(server)

    def test_a_deleted_account_stays_deleted(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        config = self.op.config((self.a, self.account(100)), resolver=FULL.replace("jwt", f"'{folder.name}'"))
        server = self.node(more=config)
        self.assertEqual(self.delete(server, self.deletion(50)), "deleted 1 accounts")
        server.stop()
        server = self.alone(config)
        server.wait_log(DELETED)
        self.assertIn(DELETED, self.push(server, self.account(50)))
        self.rejected(server)
        self.assertEqual(self.push(server, self.account(49)), "jwt updated")
        self.admitted(server)

    def test_a_pack_has_deletions_only_for_an_asker_with_a_hash(self) -> None:
        server, request = self.alone(self.op.config(resolver=FULL)), self.deletion()
        self.assertEqual(self.delete(server, request), "deleted 1 accounts")
        console = self.admitted(server, self.op.system).send("SUB answer 1\r\n")
        for asked, deletions in (("", []), ("h" * 32, [f"-{self.a.public}|{request}"])):
            console.send(pub("$SYS.REQ.CLAIMS.PACK", asked, "answer"))
            lines = list(iter(lambda: console.read_op().split(b"\r\n")[1].decode(), ""))
            self.assertEqual(lines, [f"{self.op.system.public}|{self.op.system_jwt}", *deletions])

    def test_a_server_that_was_away_learns_of_the_deletion(self) -> None:
        config, request = self.op.config((self.a, self.account(100)), resolver=FULL), self.deletion(50)
        first = self.node(more=config)
        self.assertEqual(self.delete(first, request), "deleted 1 accounts")
        late = self.node([first], more=config)
        wait_until(lambda: self.stored(late) is None, "the deletion")
        for server in (first, late):
            self.assertEqual(self.stored(server, ".jwt.deleted"), request)
            self.rejected(server)


class Peers(OperatorCase):
    def responder(self, server: Server, subject: str) -> tuple[RawClient, str]:
        """A client that has heard a request of the resolver, and where the answer goes."""
        client = self.admitted(server, self.op.system).send(f"SUB {subject} 1\r\nUNSUB 1 1\r\n")
        return client, client.read_op().split(b"\r\n")[0].split()[3].decode()

    def test_only_a_verified_deletion_counts_and_a_bad_line_spares_the_rest(self) -> None:
        server = self.alone(self.op.config((self.a, self.account(100)), resolver=FULL))
        session, (peer, inbox) = self.admitted(server), self.responder(server, "$SYS.REQ.CLAIMS.PACK")
        stranger, other, key = Operator().key, Key(ACCOUNT), self.op.key
        bad = [self.account(), stranger.jwt(stranger.public, {"accounts": [self.a.public]}), self.deletion()[:-5],
               key.jwt(key.public, {"accounts": [other.public]}), self.deletion(nbf=self.now + 600),
               key.jwt(key.public, {"accounts": [self.a.public, self.op.system.public]})]
        lines = [f"-{self.a.public}|{token}" for token in (*bad, self.deletion(200))]
        peer.send(pub(inbox, "\n".join([*lines, f"{other.public}|{self.op.account(other)}"])))
        server.wait_log(f"(and {len(bad) - 1} more lines)")
        self.admitted(server, other)
        session.fence()
        peer.send(pub(inbox, f"-{self.a.public}|{self.deletion(50, exp=self.now - 5)}"))
        session.wait_closed()
        self.rejected(server)

    def test_a_newer_jwt_that_has_expired_ends_the_account(self) -> None:
        server = self.alone(self.op.config((self.a, self.account(100)), resolver=FULL))
        session, (peer, inbox) = self.admitted(server), self.responder(server, "$SYS.REQ.CLAIMS.PACK")
        peer.send(pub(inbox, f"{self.a.public}|{self.account(50, expires=self.now - 5)}"))
        session.expect_closed("-ERR 'Account Authentication Expired'\r\n")
        self.rejected(server)

    def look_up_at_a_client(self, server: Server) -> None:
        responder = self.admitted(server, self.op.system).send("SUB $SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP 1\r\n").fence()
        client = self.login(server)
        responder.send(pub(responder.read_op().split()[3].decode(), self.account()))
        client.expect("PONG\r\n")

    def test_a_client_answers_a_lookup(self) -> None:
        for resolver in (CACHE, CACHE.replace("cache", "full")):
            with self.subTest(resolver=resolver):
                server = self.alone(self.op.config(resolver=resolver))
                self.rejected(server)  # nobody listens: long before the timeout
                self.look_up_at_a_client(server)

    def test_a_lookup_does_not_undo_what_overtook_it(self) -> None:
        revoking = self.account(revocations={"*": self.now + 600})
        for change, answer in ((lambda at: self.delete(at, self.deletion()), ""),
                               (lambda at: self.push(at, revoking), revoking)):
            server = self.alone(self.op.config(resolver=CACHE))
            responder = self.admitted(server, self.op.system).send("SUB $SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP 1\r\n").fence()
            client, inbox = self.login(server), responder.read_op().split()[3].decode()
            change(server)
            responder.send(pub(inbox, self.account(100)))
            responder.send(pub(responder.read_op().split()[3].decode(), answer))
            client.expect_closed(VIOLATION)
            self.assertEqual(self.stored(server) or "", answer)

    def test_a_peer_does_not_undo_a_push_of_the_same_second_after_a_reload(self) -> None:
        pushed, replaced = sorted(self.account(name=name) for name in "AB")
        server, other = self.alone(self.op.config((self.a, replaced), resolver=FULL)), Key(ACCOUNT)
        self.assertEqual(self.push(server, pushed), "jwt updated")
        server.reload(self.op.config((other, self.op.account(other)), resolver=FULL))
        peer, inbox = self.responder(server, "$SYS.REQ.CLAIMS.PACK")
        peer.send(pub(inbox, f"{self.a.public}|{replaced}"))
        server.wait_log("a push of the same second replaced here")
        self.assertEqual(self.stored(server), pushed)

    def test_another_cache_does_not_answer_before_the_client(self) -> None:
        first = self.node(more=self.op.config(resolver=CACHE))
        second = self.node([first], more=self.op.config(resolver=CACHE))
        self.reaches(*(self.admitted(s, self.op.system) for s in (first, second)), "met")
        self.look_up_at_a_client(first)
