"""allowed_algorithms binds every JWT, and keys that OpenSSL lacks are refused with the reason wherever they stand."""

import json
import signal
import unittest

from harness import RawClient, Server, connect_line, msg, pub, run_binary, wait_until
from harness.callout import VIOLATION, CalloutCase, response, user_of
from harness.leaf_case import LeafCase, remote
from harness.nkeys import ACCOUNT, CURVE, OPERATOR, USER, Key, Operator, PostQuantumKey, creds, user_jwt, with_header
from harness.openssl import system_has_ml_dsa
from harness.reload_case import troupe_only
from test_claims import FULL, ClaimsCase

REASON = "ML-DSA-44 needs OpenSSL 3.5 or newer; this is 3."
EXCLUDED = 'jwt: algorithm not allowed: "ed25519"'
NO_LEGACY = "allowed_algorithms: ed25519-nkey\n"
UPDATE = "$SYS.REQ.CLAIMS.UPDATE"

without_ml_dsa = unittest.skipIf(system_has_ml_dsa(), "this OpenSSL has ML-DSA: see test_ml_dsa.py")


def legacy(signer: Key, token: str) -> str:
    return with_header(signer, token, alg="ed25519")


def file_of(server: Server) -> str:
    with open(server.config_path, encoding="utf-8") as f:
        return f.read()


class TokenCase(ClaimsCase):
    def setUp(self) -> None:
        self.op, self.a, self.user = Operator(), Key(ACCOUNT), Key(USER)

    def show(self, server: Server, token: str) -> RawClient:
        c = self.raw(server)
        return c.send(connect_line(jwt=token, sig=self.user.sign_text(c.read_info()["nonce"])) + b"PING\r\n")

    def refusal(self, server: Server, token: str, subject: str = UPDATE) -> str:
        return str(self.push(self.sys(server), subject, token)["error"]["description"])


@troupe_only
class Legacy(TokenCase):
    def test_a_reload_closes_users_and_accounts_that_it_excludes(self) -> None:
        old = Key(ACCOUNT)
        server = self.node(FULL, (self.a, self.op.account(self.a)))
        self.assertIn("data", self.push(self.sys(server), UPDATE, legacy(self.op.key, self.op.account(old))))
        tokens = legacy(self.a, user_jwt(self.a, self.user)), user_jwt(old, self.user)
        excluded = [self.show(server, token).expect("PONG\r\n") for token in tokens]
        stays, before = self.login(server, self.a).expect("PONG\r\n"), file_of(server)
        server.reload(before + NO_LEGACY)
        excluded[0].expect_closed(VIOLATION)
        excluded[1].wait_closed()
        stays.fence()
        for token in tokens:
            self.show(server, token).expect_closed(VIOLATION)
        server.reload(before + "allowed_algorithms: ed25519\n")
        for token in tokens:
            self.show(server, token).expect("PONG\r\n")

    def test_a_push_and_a_deletion_are_refused(self) -> None:
        server = self.node(FULL, (self.a, self.op.account(self.a)))
        server.reload(file_of(server) + NO_LEGACY)
        self.assertIn(EXCLUDED, self.refusal(server, legacy(self.op.key, self.op.account(Key(ACCOUNT)))))
        deletion = self.op.key.jwt(self.op.key.public, {"accounts": [self.a.public]})
        head, claims, _ = legacy(self.op.key, deletion).split(".")
        self.assertIn(EXCLUDED, self.refusal(server, f"{head}.{claims}.{self.op.key.sign_text(claims)}", "$SYS.REQ.CLAIMS.DELETE"))
        self.login(server, self.a).expect("PONG\r\n")

    def test_an_import_ends_with_its_activation(self) -> None:
        b = Key(ACCOUNT)
        token = legacy(b, b.jwt(self.a.public, {"type": "activation", "subject": "closed", "kind": "stream"}))
        exports = [{"subject": "closed", "type": "stream", "token_req": True}, {"subject": "open", "type": "stream"}]
        imports = [{"subject": "closed", "type": "stream", "account": b.public, "token": token},
                   {"subject": "open", "type": "stream", "account": b.public}]
        server = self.node("MEM", (b, self.op.account(b, exports=exports)), (self.a, self.op.account(self.a, imports=imports)))
        reader = self.login(server, self.a).expect("PONG\r\n").send("SUB * 1\r\n").fence()
        writer, before = self.login(server, b).expect("PONG\r\n"), file_of(server)
        for option, subjects in (("", ["closed", "open"]), (NO_LEGACY, ["open"]), ("", ["closed", "open"])):
            server.reload(before + option)
            writer.send(pub("closed", "x") + pub("open", "x"))
            for subject in subjects:
                reader.expect(msg(subject, 1, "x"))

    def test_a_file_with_excluded_tokens_is_refused(self) -> None:
        server = self.start()
        account, sentinel = self.op.account(self.a), user_jwt(self.a, self.user, bearer_token=True)
        text = self.op.config((self.a, account)) + f"default_sentinel: {sentinel}\n"
        for place, signer, token in (("1:0: operator", self.op.key, self.op.jwt), ("5:3: resolver_preload", self.op.key, account),
                                     ("7:1: default_sentinel", self.a, sentinel)):
            changed = text.replace(token, legacy(signer, token))
            self.assertEqual(run_binary("-t", "-c", server.write("t.conf", changed)).returncode, 0)
            done = run_binary("-t", "-c", server.write("t.conf", changed + NO_LEGACY))
            self.assertIn(f"t.conf:{place}: {EXCLUDED}", done.stderr.decode())


@troupe_only
class LegacyCallout(CalloutCase):
    def test_a_reload_binds_both_tokens_of_an_answer(self) -> None:
        service = self.service()

        def login(old_user: bool, old_answer: bool) -> RawClient:
            c, request = self.ask(service, user="u")
            user = user_of(self.issuer, request, "APP")
            answer = response(self.issuer, request, legacy(self.issuer, user) if old_user else user)
            self.answer(service, request, legacy(self.issuer, answer) if old_answer else answer)
            return c

        old, new = login(True, True).expect("PONG\r\n"), login(False, False).expect("PONG\r\n")
        self.server.reload(f"{self.config}\n{NO_LEGACY}")
        old.expect_closed(VIOLATION)
        new.fence()
        login(True, False).expect_closed(VIOLATION)
        login(False, True).expect_closed(VIOLATION)
        login(False, False).expect("PONG\r\n")


@troupe_only
class PostQuantum(TokenCase):
    def test_start_check_and_reload_name_file_and_line(self) -> None:
        server = self.start(config="ping_max: 3\n")
        user, account, operator = (PostQuantumKey(role) for role in (USER, ACCOUNT, OPERATOR))
        callout = "authorization {{ auth_callout {{ auth_users: [u], issuer: {} }} }}".format
        leaf = 'leafnodes {{ remotes: [{{url: "nats://127.0.0.1:1", {}}}] }}'.format
        signed = with_header(self.a, user_jwt(self.a, self.user), alg="ML-DSA-44")
        lines = ["allowed_algorithms: [ML-DSA-44, ML-DSA-87]", f"trusted_keys: [{self.op.key.public}, {operator.public}]",
                 f"operator: {with_header(self.op.key, self.op.jwt, alg='ML-DSA-44')}",
                 f"operator: {Operator(signing_keys=[operator.public]).jwt}",
                 f"resolver_preload {{ {self.a.public}: {self.op.account(self.a, public_key=account.public)} }}",
                 f"resolver_pinned_accounts: [{account.id}]", f"default_sentinel: {signed}",
                 f"trusted_keys: {self.op.key.public}, system_account: {account.id}",
                 f"authorization {{ users: [{{nkey: {user.public}}}] }}", f"accounts {{ A {{ nkey: {account.public} }} }}",
                 f"accounts {{ A {{ users: [{{nkey: {user.public}}}] }} }}", f"proxies {{ trusted: [{{key: {user.public}}}] }}",
                 callout(account.public), callout(f"{self.a.public}, xkey: {PostQuantumKey(CURVE).public}"),
                 f"leafnodes {{ authorization {{ nkey: {user.public} }} }}", leaf(f"nkey: {user.seed}"),
                 leaf(f"credentials: '{server.write('seed.creds', creds(user_jwt(self.a, self.user), user))}'"),
                 leaf(f"credentials: '{server.write('jwt.creds', creds(signed, self.user))}'")]
        if system_has_ml_dsa():
            lines = [line for line in lines if "xkey: " in line]
        for number, line in enumerate(lines, 1):
            with self.subTest(line=line[:70]):
                reason = "X-Wing is not supported: .*; use an X25519 xkey" if "xkey" in line else REASON
                path = server.write("server.conf", f"ping_max: 3\n{line}\n")
                server.signal(signal.SIGHUP)
                wait_until(lambda n=number: server.log().count("Failed to reload") == n, "the refusal")
                texts = [server.log().rsplit("Failed to reload", 1)[1]]
                for flags in (["-t"], ["-a", "127.0.0.1", "-p", "-1"]):
                    done = run_binary(*flags, "-c", path)
                    self.assertEqual(done.returncode, 1)
                    texts.append(done.stderr.decode())
                for text in texts:
                    self.assertRegex(text, rf"server.conf:2:\d+: .*{reason}")
                    self.assertNotRegex(text, f"{user.seed}|valid")

    @without_ml_dsa
    def test_a_push_is_answered_with_the_reason(self) -> None:
        server, key = self.node(FULL), PostQuantumKey(ACCOUNT)
        scope = {"kind": "user_scope", "key": key.public, "role": "r", "template": {}}
        for token in (with_header(self.op.key, self.op.account(self.a), alg="ML-DSA-44"),
                      self.op.account(self.a, public_key=key.public), self.op.account(self.a, Public_Key=key.public),
                      self.op.account(self.a, signing_keys=[key.public]), self.op.account(self.a, signing_keys=[scope]),
                      self.op.key.jwt(key.id, {"type": "account"})):
            self.assertIn(REASON, self.refusal(server, token))
        self.assertIn("public_key does not match", self.refusal(server, self.op.account(self.a, public_key=Key(ACCOUNT).public)))
        self.login(server, self.a).expect_closed(VIOLATION)
        revoking = self.op.account(self.a, public_key=self.a.public, revocations={PostQuantumKey(USER).id: 1})
        self.assertIn("data", self.push(self.sys(server), UPDATE, revoking))
        self.login(server, self.a).expect("PONG\r\n")

    @without_ml_dsa
    def test_a_login_does_not_become_the_sentinel(self) -> None:
        server = self.node("MEM", (self.a, self.op.account(self.a)))
        server.reload(file_of(server) + f"default_sentinel: {user_jwt(self.a, self.user, bearer_token=True)}\n")
        self.show(server, "").expect("PONG\r\n")
        for number, token in enumerate((with_header(self.a, user_jwt(self.a, self.user), alg="ML-DSA-44"),
                                        user_jwt(self.a, self.user, public_key=PostQuantumKey(USER).public)), 1):
            self.show(server, token).expect_closed(VIOLATION)
            wait_until(lambda n=number: server.log().count(REASON) == n, "the reason in the log")

    @without_ml_dsa
    def test_a_stored_account_with_a_new_key_has_no_users_of_the_old(self) -> None:
        server = self.node(FULL)
        with open(f"{self.dir.name}/jwt/{self.a.public}.jwt", "w", encoding="ascii") as f:
            f.write(self.op.account(self.a, public_key=PostQuantumKey(ACCOUNT).public))
        self.login(server, self.a).expect_closed(VIOLATION)
        server.wait_log(REASON)

    @without_ml_dsa
    def test_a_stored_system_account_with_a_new_key_stops_the_start(self) -> None:
        server = self.start()
        server.write(f"{self.op.system.public}.jwt", self.op.account(self.op.system, public_key=PostQuantumKey(ACCOUNT).public))
        path = server.write("t.conf", f"operator: {self.op.jwt}\nresolver {{ type: full, dir: '{server.dir}' }}\n")
        done = run_binary("-a", "127.0.0.1", "-p", "-1", "-c", path)
        self.assertIn(REASON, done.stderr.decode())

    def test_headers_that_change_the_signature(self) -> None:
        server = self.node(FULL, (self.a, self.op.account(self.a)))
        for name, value in (("crit", ["exp"]), ("b64", False), ("b64", "true")):
            self.assertIn(f'"{name}" is not supported', self.refusal(server, with_header(self.op.key, self.op.account(self.a), **{name: value})))
            self.show(server, with_header(self.a, user_jwt(self.a, self.user), **{name: value})).expect_closed(VIOLATION)
        self.show(server, with_header(self.a, user_jwt(self.a, self.user), b64=True)).expect("PONG\r\n")

    def test_connect_may_have_64_kib_under_an_operator(self) -> None:
        server = self.node("MEM", (self.a, self.op.account(self.a)))
        self.show(server, user_jwt(self.a, self.user, name="x" * 48000)).expect("PONG\r\n")
        self.show(server, user_jwt(self.a, self.user, name="x" * 49200)).expect_closed("-ERR 'maximum control line exceeded'\r\n")


@troupe_only
class Leaves(LeafCase):
    @without_ml_dsa
    def test_an_nkey_login_is_logged_with_the_reason(self) -> None:
        users = f"authorization {{ users: [{{nkey: {Key(USER).public}}}, {{user: u}}] }}\nno_auth_user: u\n"
        hub, key = self.hub(more=users), PostQuantumKey(USER)
        c = self.raw(hub)
        c.read_info()
        c.send(connect_line(nkey=key.public, sig="x")).expect_closed(VIOLATION)
        self.assertIn(VIOLATION.encode(), self.leaf_peer(hub).hello(nkey=key.public, sig="x").wait_closed())
        wait_until(lambda: hub.log().count(REASON) == 2, "both reasons in the log")

    @without_ml_dsa
    def test_credentials_that_come_after_the_start(self) -> None:
        hub = self.hub()
        spoke = self.spoke(remote(hub, f"credentials: '{hub.dir}/late.creds'"), block='reconnect: "50ms"',
                           more="connect_error_reports: 1\n")
        hub.write("late.creds", creds(user_jwt(Key(ACCOUNT), Key(USER)), PostQuantumKey(USER)))
        spoke.wait_log(REASON)

    def test_max_connect_line_can_only_raise_the_bound_of_a_link(self) -> None:
        self.leaf_peer(self.hub(more="max_connect_line: 200\n")).join(padding="x" * 60000)
        hub = self.hub(more="max_connect_line: 100000\n")
        self.leaf_peer(hub).join(padding="x" * 90000)
        peer = self.leaf_peer(hub)
        peer.read_info()
        peer.send_quietly(f"CONNECT {json.dumps({'padding': 'x' * 100000})}\r\n")
        self.assertIn(b"maximum control line exceeded", peer.wait_closed())


if __name__ == "__main__":
    unittest.main()
