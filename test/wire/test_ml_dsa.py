"""ML-DSA keys: the same logins against the server under test and against nats-server 2.15.4, and links between the two."""

import json
import os
import pathlib
import time
import unittest

from harness import WireCase, connect_line, msg, pub, run_binary, server_binary, wait_until
from harness.callout import SUBJECT, VIOLATION, Request, response, user_of
from harness.cluster_case import cluster_url
from harness.leaf_case import config_of, leafs, remote, troupe_only
from harness.ml_dsa import SETS, MlDsaKey, id_of, verify
from harness.nkeys import ACCOUNT, NO_LIMITS, OPERATOR, USER, Key, creds, with_header
from harness.oidc_provider import missing
from harness.openssl import ml_dsa_environment
from harness.peer import recent_go_server
from harness.status_case import problems

PONG = "PONG\r\n"
UPDATE, DELETE = "$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.CLAIMS.DELETE"
# Signing in Python takes its time.
PATIENT = "authorization { timeout: 30 }\n"


def nats_server() -> str:
    if not (path := recent_go_server()):
        raise missing("no nats-server: install Go, or set NATS_SERVER")
    return path


def signed(key, nonce, kind="client"):
    return key.sign_text(nonce, f"NATS {kind} auth nonce v1") if isinstance(key, MlDsaKey) else key.sign_text(nonce)


def issue(signer, subject, kind, age=0, **nats):
    whole = {"public_key": subject.public} if isinstance(subject, MlDsaKey) else {}
    limits = {"user": NO_LIMITS, "account": {"limits": {**NO_LIMITS, "imports": -1, "exports": -1, "conn": -1, "leaf": -1}}}
    return signer.jwt(subject.id, {"type": kind, **whole, **limits.get(kind, {}), **nats}, iat=int(time.time()) - age)


def forged(token):
    """The same claims, with the signature of another ML-DSA-44 key."""
    return with_header(MlDsaKey(ACCOUNT), token, alg="ML-DSA-44")


class MlDsaCase(WireCase):
    serve = False
    binary = None

    @classmethod
    def setUpClass(cls):
        cls.env = ml_dsa_environment()
        cls.op, cls.system, cls.a, cls.user = (MlDsaKey(role) for role in (OPERATOR, ACCOUNT, ACCOUNT, USER))
        cls.op_signer = MlDsaKey(OPERATOR, "ML-DSA-65")
        cls.op_jwt = issue(cls.op, cls.op, "operator", system_account=cls.system.id, signing_keys=[cls.op_signer.public])
        cls.system_jwt, cls.admin_jwt = issue(cls.op, cls.system, "account"), issue(cls.system, cls.user, "user")
        cls.a_jwt, cls.user_jwt = issue(cls.op, cls.a, "account", age=60), issue(cls.a, cls.user, "user")

    def node(self, config, binary=None):
        return self.start(config=config, binary=binary or self.binary, env=self.env, monitor=True)

    def trusting(self, *accounts):
        """The configuration, with these (key, JWT) preloaded."""
        preload = "\n".join(f"{key.id}: {jwt}" for key, jwt in ((self.system, self.system_jwt), *accounts))
        return (f"{PATIENT}operator: {self.op_jwt}\nresolver {{ type: full, dir: jwt, allow_delete: true }}\n"
                f"resolver_preload {{\n{preload}\n}}\n")

    def login(self, server, key=None, kind="client", field="sig", **fields):
        c = self.raw(server)
        info = c.read_info()
        if key:
            fields[field] = signed(key, info["nonce"], kind)
        return c.send(connect_line(**fields) + b"PING\r\n")

    def admitted(self, server, key=None, **fields):
        return self.login(server, key, **fields).expect(PONG)

    def rejected(self, server, key=None, **fields):
        self.login(server, key, **fields).expect_closed(VIOLATION)

    def ask(self, server, subject, body=""):
        inbox = os.urandom(8).hex()
        c = self.admitted(server, self.user, jwt=self.admin_jwt).send(f"SUB {inbox} 1\r\n".encode() + pub(subject, body, inbox))
        return json.loads(c.read_op().split(b"\r\n", 1)[1])


class Logins(MlDsaCase):
    def test_nkey_users_sign_for_their_kind_of_connection(self):
        keys = [MlDsaKey(USER, algorithm) for algorithm in SETS]
        server = self.node(f"authorization {{ timeout: 30, users: {json.dumps([{'nkey': key.public} for key in keys])} }}")
        for key in keys:
            self.admitted(server, key, nkey=key.public)
            self.rejected(server, key, nkey=key.public, kind="leaf")
        self.rejected(server, self.user, nkey=keys[0].public)
        self.rejected(server, self.user, nkey=self.user.public)
        self.rejected(server, keys[0], nkey=keys[0].id)
        varz = server.json("/varz")
        self.assertEqual((len(varz["server_id"]), varz["key_algorithms"], varz["max_connect_line"]), (56, ["ed25519"], 65536))

    def test_allowed_algorithms_bind_nkeys_and_choose_the_server_id(self):
        strong, classical = MlDsaKey(USER, "ML-DSA-87"), Key(USER)
        users = [{"nkey": key.public} for key in (strong, classical, self.user)] + [{"user": "u", "password": "p"}]
        config = f"authorization {{ timeout: 30, users: {json.dumps(users)} }}\n"
        server = self.node(config + "allowed_algorithms: [ML-DSA-87, ML-DSA-44]")
        self.rejected(server, classical, nkey=classical.public)
        stays, goes = (self.admitted(server, key, nkey=key.public) for key in (strong, self.user))
        by_password = self.admitted(server, **{"user": "u", "pass": "p"})
        self.assertRegex(stays.info["server_id"], "^NPQ2[A-Z2-7]{56}$")
        server.reload(config + "allowed_algorithms: [ML-DSA-87]")
        goes.wait_closed()
        stays.fence()
        by_password.fence()

    def test_a_proxy(self):
        config = ("authorization { timeout: 30, users: [{user: u, password: p, proxy_required: true}] }\n"
                  f"proxies {{ trusted: [{{key: {self.user.public}}}] }}\n")
        server, who = self.node(config), {"user": "u", "pass": "p", "field": "proxy_sig"}
        through = self.admitted(server, self.user, kind="proxy", **who)
        self.rejected(server, self.user, kind="client", **who)
        server.reload(config + "allowed_algorithms: [ed25519]")
        through.wait_closed()
        self.rejected(server, self.user, kind="proxy", **who)

    def test_a_chain_of_signing_keys(self):
        signer, classical, old_user = MlDsaKey(ACCOUNT, "ML-DSA-87"), Key(ACCOUNT), Key(USER)
        server = self.node(self.trusting((self.a, issue(self.op_signer, self.a, "account", signing_keys=[signer.public, classical.public]))))
        for by, user in ((signer, MlDsaKey(USER, "ML-DSA-87")), (signer, old_user), (classical, old_user)):
            self.admitted(server, user, jwt=issue(by, user, "user", issuer_account=self.a.id))
        self.admitted(server, self.user, jwt=self.user_jwt)
        other = MlDsaKey(USER)
        self.rejected(server, other, jwt=self.user_jwt)
        self.rejected(server, other, jwt=issue(self.a, self.user, "user", public_key=other.public))
        for token in (forged(self.user_jwt), with_header(self.a, self.user_jwt, alg="ML-DSA-65"), issue(self.a, self.user, "user", version=1),
                      issue(self.system, self.user, "user", issuer_account=self.a.id), issue(classical, self.user, "user", issuer_account=self.a.id)):
            self.rejected(server, self.user, jwt=token)
        varz = server.json("/varz")
        self.assertEqual((varz["server_id"][:4], varz["key_algorithms"]), ("NPQ2", ["ML-DSA-44", "ML-DSA-65"]))
        self.assertEqual(varz["trusted_operators_claim"][0]["nats"]["public_key"], self.op.public)

    def test_a_scoped_key_gives_its_template(self):
        signer = MlDsaKey(ACCOUNT)
        scope = {"kind": "user_scope", "key": signer.public, "role": "r", "template": {"pub": {"deny": ["closed"]}}}
        server = self.node(self.trusting((self.a, issue(self.op, self.a, "account", signing_keys=[scope]))))
        c = self.admitted(server, self.user, jwt=issue(signer, self.user, "user", issuer_account=self.a.id, subs=0, data=0, payload=0))
        self.assertIn(b"Permissions Violation", c.send(pub("closed", "x")).read_op())

    def test_a_reload_closes_a_user_whose_key_it_excludes(self):
        server, classical = self.node(self.trusting((self.a, self.a_jwt))), Key(USER)
        token = issue(self.a, classical, "user")
        goes, stays = self.admitted(server, classical, jwt=token), self.admitted(server, self.user, jwt=self.user_jwt)
        server.reload(config_of(server) + "allowed_algorithms: [ML-DSA-44]")
        goes.wait_closed()
        stays.fence()
        self.rejected(server, classical, jwt=token)

    def test_push_revocation_and_deletion(self):
        server = self.node(self.trusting())
        for token in (forged(self.a_jwt), issue(MlDsaKey(OPERATOR), self.a, "account"), issue(self.op, self.a, "account", public_key=""),
                      issue(self.op, self.a, "account", signing_keys=[self.system.id]),
                      issue(self.op, self.a, "account", revocations={self.user.public: 1})):
            self.assertIn("error", self.ask(server, UPDATE, token))
        stored = os.path.join(server.dir, "jwt", f"{self.a.id}.jwt")
        self.assertFalse(os.path.exists(stored))
        self.assertIn("data", self.ask(server, UPDATE, self.a_jwt))
        c = self.admitted(server, self.user, jwt=self.user_jwt)
        self.assertIn("data", self.ask(server, UPDATE, issue(self.op, self.a, "account", revocations={self.user.id: int(time.time())})))
        c.wait_closed()
        self.assertIn("older", self.ask(server, UPDATE, self.a_jwt)["error"]["description"])
        self.rejected(server, self.user, jwt=self.user_jwt)
        deletion = self.op.jwt(self.op.id, {"accounts": [self.a.id]})
        self.assertIn("error", self.ask(server, DELETE, forged(deletion)))
        self.assertTrue(os.path.exists(stored))
        self.assertIn("data", self.ask(server, DELETE, deletion))
        self.assertIn("error", self.ask(server, UPDATE, self.a_jwt))
        self.assertFalse(os.path.exists(stored))

    def test_an_ed25519_account_gets_a_new_key_under_its_name(self):
        old, old_user = Key(ACCOUNT), Key(USER)
        server = self.node(self.trusting((old, issue(self.op, old, "account", age=60, public_key=self.a.public, signing_keys=[old.public]))))
        token = issue(old, old_user, "user")
        goes = self.admitted(server, old_user, jwt=token)
        stays = self.admitted(server, self.user, jwt=issue(self.a, self.user, "user", issuer_account=old.id))
        self.assertIn("data", self.ask(server, UPDATE, issue(self.op, old, "account", public_key=self.a.public)))
        goes.wait_closed()
        stays.fence()
        self.rejected(server, old_user, jwt=token)

    def test_an_activation_needs_the_signature_of_the_exporter(self):
        b = MlDsaKey(ACCOUNT)
        tokens = {name: b.jwt(self.a.id, {"type": "activation", "subject": name, "kind": "stream"}) for name in ("false", "true")}
        tokens["false"] = forged(tokens["false"])
        exports = [{"subject": name, "type": "stream", "token_req": True} for name in tokens]
        imports = [{"subject": name, "type": "stream", "account": b.id, "token": token} for name, token in tokens.items()]
        server = self.node(self.trusting((b, issue(self.op, b, "account", exports=exports)), (self.a, issue(self.op, self.a, "account", imports=imports))))
        writer = self.admitted(server, self.user, jwt=issue(b, self.user, "user"))
        reader = self.admitted(server, self.user, jwt=self.user_jwt).send("SUB * 1\r\n").fence()
        writer.send(pub("false", "x") + pub("true", "x"))
        reader.expect(msg("true", 1, "x"))

    def answered(self, server, service, account, key=None, **who):
        """Three logins, of which only the one with two true signatures gets in. Returns its request."""
        service.send(f"SUB {SUBJECT} 1\r\n").fence()
        for inner, outer, outcome in ((forged, str, VIOLATION), (str, forged, VIOLATION), (str, str, PONG)):
            c = self.login(server, key, **who)
            request = Request(service.read_op())
            service.send(pub(request.reply, outer(response(self.a, request, inner(user_of(self.a, request, account))))))
            c.expect(outcome)
        self.assertEqual((request.claims["sub"], request.claims["iss"]), (self.a.id, request.server))
        return request

    def assert_signed_with_ml_dsa(self, request):
        key = request.nats["server_id"]["public_key"]
        self.assertEqual(id_of(key), request.server)
        self.assertTrue(verify(key, *request.token.rsplit(".", 1)))

    def test_a_configured_callout(self):
        server = self.node("authorization { timeout: 30, users: [{user: auth, password: p}]\n"
                           f"auth_callout {{ issuer: {self.a.public}, auth_users: [auth] }} }}")
        service = self.admitted(server, **{"user": "auth", "pass": "p"})
        self.assert_signed_with_ml_dsa(self.answered(server, service, "$G", user="u"))
        self.assertEqual(len(service.info["server_id"]), 56)

    def callout_of_account(self, auth_user):
        server = self.node(self.trusting((self.a, issue(self.op, self.a, "account", authorization={"auth_users": [auth_user.id]}))))
        service = self.admitted(server, auth_user, jwt=issue(self.a, auth_user, "user"))
        return server, self.answered(server, service, None, self.user, jwt=self.user_jwt)

    def test_an_ml_dsa_service_is_asked_under_the_server_id(self):
        server, request = self.callout_of_account(MlDsaKey(USER))
        self.assert_signed_with_ml_dsa(request)
        self.assertEqual(request.server, server.json("/varz")["server_id"])

    def test_an_ed25519_service_is_asked_under_a_second_id(self):
        server, request = self.callout_of_account(Key(USER))
        self.assertEqual(len(request.server), 56)
        self.assertEqual(wait_until(lambda: self.ask(server, "$SYS.REQ.SERVER.PING.IDZ").get("alt_ids"), "the second ID"), [request.server])
        self.assertEqual(self.ask(server, f"$SYS.REQ.SERVER.{request.server}.IDZ")["id"], server.json("/varz")["server_id"])


class LoginsOfNatsServer(Logins):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.binary = nats_server()


class Links(MlDsaCase):
    @staticmethod
    def both_ways():
        return (server_binary(), nats_server()), (nats_server(), server_binary())

    def test_a_leaf_with_a_seed_or_with_credentials(self):
        port = 'leafnodes {{ listen: "127.0.0.1:-1", authorization {{ timeout: 30\n{} }} }}'.format
        for of_hub, of_spoke in self.both_ways():
            by_key = self.node(port(f"nkey: {self.user.public}"), of_hub)
            by_jwt = self.node(self.trusting((self.a, self.a_jwt)) + port(""), of_hub)
            path = by_jwt.write("leaf.creds", creds(self.user_jwt, self.user))
            for hub, login, account in ((by_key, f"nkey: {self.user.seed}", "$G"), (by_jwt, f"credentials: '{path}'", self.a.id)):
                self.node(f"leafnodes {{ remotes: [{remote(hub, login)}] }}", of_spoke)
                self.assertEqual(wait_until(lambda hub=hub: leafs(hub), "the leaf connection")[0]["account"], account)

    def test_a_route_carries_an_account_and_its_messages(self):
        cluster = 'cluster {{ name: west, listen: "127.0.0.1:-1", routes: {} }}'.format
        for one, other in self.both_ways():
            seed = self.node(self.trusting((self.a, self.a_jwt)) + cluster("[]"), one)
            syncing = self.trusting().replace("type: full", "type: full, interval: '200ms'")
            joined = self.node(syncing + cluster(json.dumps([cluster_url(seed)])), other)
            wait_until(lambda at=joined: os.path.exists(os.path.join(at.dir, "jwt", f"{self.a.id}.jwt")), "the account's JWT")
            reader, writer = (self.admitted(server, self.user, jwt=self.user_jwt) for server in (seed, joined))
            reader.send("SUB x 1\r\n").fence()
            wait_until(lambda r=reader, w=writer: w.send(pub("x", "y")).fence() and r.read_to_fence(), "a message over the route")


@troupe_only
class Troupe(MlDsaCase):
    def test_the_unit_tests_with_this_openssl(self):
        units = os.path.join(os.path.dirname(server_binary()), "test", "test_protocol")
        if not os.path.exists(units):
            self.skipTest("no test_protocol in the server's build folder")
        done = run_binary("[ml-dsa]", binary=units, timeout=120, env={**os.environ, **self.env, "TROUPE_REQUIRE_ML_DSA": "1"})
        self.assertIn(b"All tests passed", done.stdout)

    def test_files_that_are_refused(self):
        server = self.node("ping_max: 3")
        callout = "authorization {{ auth_callout {{ auth_users: [u], issuer: {} }} }}\n".format
        for config, reason in ((self.trusting((self.a, forged(self.a_jwt))), "signature verification"),
                               (f"operator: {forged(self.op_jwt)}", "signature verification"),
                               (self.trusting() + "allowed_algorithms: [ML-DSA-87]", 'not allowed: "ML-DSA-44"'),
                               (callout(self.a.public) + "allowed_algorithms: [ed25519]", 'not allowed: "ML-DSA-44"'),
                               (callout(self.a.seed), "a seed, which is secret"), (f"trusted_keys: {self.op.id}", "public operator nkey")):
            done = run_binary("-t", "-c", server.write("t.conf", config), env={**os.environ, **self.env})
            self.assertEqual(done.returncode, 1)
            self.assertIn(reason, done.stderr.decode())

    def test_logs_and_problems_name_a_key_by_its_id(self):
        key, stranger = self.user, MlDsaKey(USER)
        users = [{"nkey": key.public, "permissions": {"publish": {"deny": ["closed"]}}}]
        config = f"log_format: json\nidentity {{ audit {{ file: audit.log }} }}\nauthorization {{ timeout: 30, users: {json.dumps(users)} }}\n"
        server = self.node(config)
        self.admitted(server, key, nkey=key.public).send(pub("closed", "x"))
        server.wait_log(f"$G/nkey:{key.id}")
        self.rejected(server, nkey=stranger.public)
        server.wait_log(f'Nkey \\"{stranger.id}\\"')
        self.assertEqual(wait_until(lambda: problems(server, "login_failed"), "the problem")[0]["user"], stranger.id)
        audit = pathlib.Path(server.dir, "audit.log")
        wait_until(lambda: f'"name":"{key.id}"' in audit.read_text(), "the ID in the audit log")
        server.reload(config + f"proxies {{ trusted: [{{key: {stranger.public}}}] }}")
        server.wait_log(f'[\\"{stranger.id}\\"] were added')
        for one in key, stranger:
            self.assertNotIn(one.public[:100], server.log() + audit.read_text())

    def test_a_forged_token_does_not_become_the_sentinel(self):
        server = self.node(self.trusting((self.a, self.a_jwt)) + f"default_sentinel: {issue(self.a, self.user, 'user', bearer_token=True)}")
        self.admitted(server)
        for token in (forged(self.user_jwt), issue(Key(ACCOUNT), self.user, "user")):
            self.rejected(server, self.user, jwt=token)

    def test_a_missing_system_account_has_no_ed25519_signer(self):
        old, user = Key(ACCOUNT), Key(USER)
        server = self.node(f"{PATIENT}operator: {issue(self.op, self.op, 'operator', system_account=old.id)}\nresolver {{ type: full, dir: jwt }}")
        self.rejected(server, user, jwt=issue(old, user, "user"))
        server.wait_log("add its JWT to resolver_preload")

    def test_a_stored_system_account_does_not_get_its_replaced_key_back(self):
        folder, old_op, old = self.node("ping_max: 3"), Key(OPERATOR), Key(ACCOUNT)
        folder.write(f"{old.id}.jwt", issue(self.op, old, "account", public_key=self.a.public))
        config = f"operator: {issue(old_op, old_op, 'operator', system_account=old.id)}\nresolver {{ type: full, dir: '{folder.dir}' }}"
        done = run_binary("-a", "127.0.0.1", "-p", "-1", "-c", folder.write("t.conf", config), env={**os.environ, **self.env})
        self.assertIn(f"JWT issuer {self.op.id} is not trusted", done.stderr.decode())

    def test_a_forged_file_admits_no_user_and_blocks_no_push(self):
        server = self.node(self.trusting())
        server.write(f"jwt/{self.a.id}.jwt", forged(issue(self.op, self.a, "account")))
        self.rejected(server, self.user, jwt=self.user_jwt)
        self.assertIn("data", self.ask(server, UPDATE, self.a_jwt))
        self.admitted(server, self.user, jwt=self.user_jwt)

    def test_a_reload_closes_a_callout_user_whose_key_it_excludes(self):
        server = self.node(self.trusting((self.a, issue(self.op, self.a, "account", authorization={"auth_users": [self.user.id]}))))
        service = self.admitted(server, self.user, jwt=self.user_jwt).send(f"SUB {SUBJECT} 1\r\n").fence()

        def placed(key, **nats):
            c = self.login(server, key, jwt=issue(self.a, key, "user", **nats))
            request = Request(service.read_op())
            service.send(pub(request.reply, response(self.a, request, user_of(self.a, request, None))))
            return c.expect(PONG)

        goes, bearer, stays = placed(Key(USER)), placed(Key(USER), bearer_token=True), placed(MlDsaKey(USER))
        server.reload(config_of(server) + "allowed_algorithms: [ML-DSA-44]")
        goes.wait_closed()
        bearer.fence()
        stays.fence()


if __name__ == "__main__":
    unittest.main()
