"""Which logins get which roles, what a reload does to their sessions, and `troupe access`."""

import json
import pathlib
import re
import tempfile
import unittest

from harness import WireCase, connect_line, msg, pub, run_binary
from harness.callout import VIOLATION, CalloutCase, OperatorCalloutCase, Request, response, user_of
from harness.issuer import Issuer
from harness.leaf_case import LeafCase
from harness.nkeys import ACCOUNT, USER, Key, creds, user_jwt
from harness.operator_case import FULL, OperatorCase
from harness.reload_case import troupe_only

PW = {"pass": "pw"}
TAGS = ["team:a", "troupe.role:r"]


def role(subjects="a"):
    return "\nidentity { roles { r { publish: [%s], subscribe: '>' } } }\n" % subjects


def users(*entries):
    return "authorization { users: [%s] }\n" % ", ".join("{%s}" % entry for entry in entries)


def roles_shown(server):
    return [c.get("roles") for c in server.json("/connz?auth=1")["connections"]]


def check_reloads(server, client, config):
    """`client` has `role()`. It gains a right and stays, then loses one and is closed."""
    client.send(b"SUB * 1\r\n" + pub("a", "x")).expect(msg("a", 1, b"x"))
    refusal = client.send(pub("b", "x")).read_op()
    assert refusal.startswith(b"-ERR 'Permissions Violation for Publish"), refusal
    server.reload(config + role("a, b"))
    client.send(pub("b", "x")).expect(msg("b", 1, b"x"))
    server.reload(config + role("b"))
    client.expect_closed()


@troupe_only
class Configured(WireCase):
    serve = False

    def test_a_reload_closes_only_sessions_that_lose_a_right(self):
        config = users("user: u, password: pw, roles: r", "user: v, password: pw")
        server = self.start(config=config + role(), monitor=True)
        u, v = self.client(server, user="u", **PW), self.client(server, user="v", **PW)
        self.assertEqual(roles_shown(server), [["r"], None])
        check_reloads(server, u, config)
        v.fence()
        server.reload(users("user: v, password: pw, roles: r") + role())
        v.expect_closed()

    def test_an_nkey_learns_its_roles(self):
        key = Key(USER)
        c = self.raw(self.start(config=users(f"nkey: {key.public}, roles: r") + role("'$SYS.REQ.USER.INFO'")))
        c.send(connect_line(nkey=key.public, sig=key.sign_text(c.read_info()["nonce"])))
        c.send(b"SUB _INBOX.mine 1\r\n" + pub("$SYS.REQ.USER.INFO", "", "_INBOX.mine"))
        self.assertEqual(json.loads(c.read_op().split(b"\r\n", 1)[1])["data"]["roles"], ["r"])


@troupe_only
class Leaf(LeafCase):
    def test_a_user_cannot_shed_its_roles_at_the_leaf_port(self):
        hub = self.hub(more=users("user: u, password: pw, roles: r", "user: v, password: pw") + role())
        self.assertIn(b"Authorization Violation", self.leaf_peer(hub).hello(user="u", **PW).wait_closed())
        self.leaf_peer(hub).join(user="v", **PW)


@troupe_only
class OperatorTags(OperatorCase):
    def tagged(self, server, tags):
        c = self.raw(server)
        sig = self.user.sign_text(c.read_info()["nonce"])
        return c.send(connect_line(jwt=user_jwt(self.a, self.user, tags=tags), sig=sig) + b"PING\r\n")

    def test_tags_name_roles(self):
        config = self.op.config((self.a, self.account()), resolver=FULL)
        server = self.start(config=config + role())
        check_reloads(server, self.tagged(server, TAGS).expect("PONG\r\n"), config)
        for tag in ("troupe.role:other", "troupe.role:", "troupe.role", "troupe.roles:r"):
            self.tagged(server, [tag]).expect_closed(VIOLATION)
        c = self.tagged(server, TAGS).expect("PONG\r\n")
        server.reload(config)
        c.expect_closed()
        self.tagged(server, TAGS).expect_closed(VIOLATION)
        self.admitted(server)


@troupe_only
class CalloutTags(CalloutCase):
    def test_tags_name_roles(self):
        service = self.service()

        def login():
            c, asked = self.ask(service, user="bob")
            self.answer(service, asked, response(self.issuer, asked, user_of(self.issuer, asked, "APP", tags=TAGS)))
            return c

        login().expect_closed(VIOLATION)
        self.server.reload(self.config + role())
        check_reloads(self.server, login().expect("PONG\r\n"), self.config)


@troupe_only
class OperatorCalloutTags(OperatorCalloutCase):
    def test_tags_name_roles(self):
        self.server.reload(self.config + role())
        service = self.service()
        c = self.login(self.user, user_jwt(self.auth, self.user))
        asked = Request(service.read_op())
        self.answer(service, asked, response(self.auth, asked, user_of(self.app, asked, None, tags=TAGS)))
        check_reloads(self.server, c.expect("PONG\r\n"), self.config)


@troupe_only
class Access(unittest.TestCase):
    def access(self, config, *args, token="", code=0):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "a.conf").write_text(config, encoding="utf-8")
            pathlib.Path(folder, "token").write_text(token + "\n", encoding="utf-8")
            done = run_binary("access", "-c", "a.conf", *args, cwd=folder)
        self.assertEqual(done.returncode, code, done.stderr)
        return (done.stderr if code else done.stdout).decode()

    def test_the_example_of_the_manual(self):
        page = (pathlib.Path(__file__).resolve().parents[2] / "docs/guides/roles.md").read_text(encoding="utf-8")
        config, output = re.search(r"<<'EOF'\n(.*?)EOF\n.*?```text\n(.*?)```", page, re.S).groups()
        self.assertEqual(self.access(config, "--user", "batch"), output)

    def test_permissions_are_shown_too(self):
        text = self.access(users("user: u, roles: r, permissions { publish { deny: a } }") + role(), "--user", "u")
        self.assertIn("permissions.publish.deny: a\nnote: roles and permissions both", text)

    def test_faults(self):
        self.assertIn("no such user", self.access(role(), "--user", "u", code=1))
        self.assertRegex(self.access(role() + users("user: u, roles: s"), "--user", "u", code=1), r'a\.conf:3:\d+: unknown role "s"')
        self.assertIn("either --user or --token-file", self.access(role(), code=2))
        self.assertNotIn("s3cr3t", self.access(role(), "--token-file", "s3cr3t-pasted", code=1))

    def test_a_user_jwt(self):
        account, key = Key(ACCOUNT), Key(USER)
        config = "authorization { users: [{user: s, password: pw}], auth_callout { issuer: %s, auth_users: [s] } }" % account.public
        jwt = account.jwt(key.public, {"type": "user", "tags": TAGS}, aud="APP")
        for text in (jwt, creds(jwt, key)):
            self.assertIn("account: APP\nroles: r\npublish: a\n", self.access(config + role(), "--token-file", "token", token=text))
        self.assertIn('unknown role "r"', self.access(config, "--token-file", "token", token=jwt, code=1))

    def test_a_token(self):
        with Issuer() as issuer:
            config = """identity { roles { r { buckets { b { write: "{{claim(/team)}}.>" } } } }
                issuers { corp { %s, rules: [{claims {"/team": a}, roles: r}, {claims {"/team": b}, roles: r}] } } }""" % issuer.config
            report = json.loads(self.access(config, "--token-file", "token", "--json", token=issuer.token(team="b")))
            self.assertEqual((report["account"], report["rules"]), ("$G", ["corp#2"]))
            self.assertEqual(report["streams"], {"KV_b": {"write": ["$KV.b.b.>"]}})
            self.assertIn("the login fails", self.access(config, "--token-file", "token", token=issuer.token(team="c"), code=1))


if __name__ == "__main__":
    unittest.main()
