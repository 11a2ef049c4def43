"""nsc as a peer: what it makes is served, what it pushes takes effect, and what it pulls is what was pushed."""

import json
import os
import unittest

from harness.account_server import AccountServer
from harness.nsc_case import LIMIT, NscCase


class TwoAccounts(NscCase):
    """An operator OP with its system account, A that exports, B that imports, and users of each kind."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        nsc = cls.nsc
        nsc("env", "-s", os.path.join(cls.home, "stores"))
        nsc("add", "operator", "--alg", "ed25519", "--generate-signing-key", "--sys", "--name", "OP")
        nsc("edit", "operator", "--require-signing-keys")
        for account in ("A", "B"):
            nsc("add", "account", account)
            nsc("edit", "account", account, "--sk", "generate")
        nsc("edit", "signing-key", "--account", "A", "--sk", "generate", "--role", "service", "--allow-pub",
            "own.{{name()}}.>", "--allow-sub", "own.{{name()}}.>,_INBOX.>", "--allow-pub-response")
        keys = json.loads(nsc("describe", "account", "A", "--json"))["nats"]["signing_keys"]
        cls.signing = next(k for k in keys if isinstance(k, str))  # nsc would take any
        nsc("add", "user", "--account", "A", "bob", "--private-key", cls.signing)
        nsc("add", "user", "--account", "A", "alice", "--private-key", "service")
        nsc("add", "user", "--account", "B", "carol")
        nsc("add", "export", "--account", "A", "--name", "news", "--subject", "news.>")
        nsc("add", "export", "--account", "A", "--name", "time", "--subject", "time", "--service")
        cls.account = json.loads(nsc("describe", "account", "A", "--field", "sub"))
        for subject, kind in (("news.>", ()), ("time", ("--service",))):
            nsc("add", "import", "--account", "B", "--src-account", cls.account, "--name", subject.strip(".>"),
                "--remote-subject", subject, "--local-subject", "a." + subject, *kind)

    def node(self, resolver):
        path = os.path.join(self.home, resolver + ".conf")
        self.nsc("generate", "config", "--" + resolver, "--force", "--config-file", path)
        with open(path, encoding="utf-8") as f:
            config = f.read()
        return self.start(config=config, monitor=True)

    def creds(self, user):
        return os.path.join(self.home, "nkeys_path", "creds", "OP", "B" if user == "carol" else "A", user + ".creds")

    def push(self, server, *args):
        return self.nsc("push", *args, "-u", f"nats://127.0.0.1:{server.port}", "--timeout", "2")

    def pull(self, server):
        self.nsc("edit", "operator", "--account-jwt-server-url", f"nats://127.0.0.1:{server.port}")
        return self.nsc("pull", "-A", "--overwrite-newer")

    def check_service(self, server):
        """What the accounts allow: messages, a stream and a service over accounts, a template."""
        sub = self.background(server, "bob", "sub", "x", "--count", "1", "--raw")
        self.nats(server, "bob", "pub", "x", "hello")
        self.assertIn("hello", sub.communicate(timeout=LIMIT)[0])

        sub = self.background(server, "carol", "sub", "a.news.>", "--count", "1", "--raw")
        self.nats(server, "bob", "pub", "news.today", "rain")
        self.assertIn("rain", sub.communicate(timeout=LIMIT)[0])

        self.background(server, "bob", "reply", "time", "noon", "--count", "1")
        self.assertIn("noon", self.nats(server, "carol", "request", "a.time", "?", "--raw"))

        sub = self.background(server, "alice", "sub", "own.alice.>", "--count", "1", "--raw")
        self.nats(server, "alice", "pub", "own.alice.x", "mine")
        self.assertIn("mine", sub.communicate(timeout=LIMIT)[0])
        self.assertRegex(self.tool(*self.command(server, "alice", "sub", "own.bob.x"), code=1), "(?i)permissions violation")


class MemoryResolver(TwoAccounts):
    def test_what_it_generates_is_served(self):
        self.check_service(self.node("mem-resolver"))

    def test_listed_accounts(self):
        server = self.node("mem-resolver")
        self.nats(server, "bob", "pub", "x", "")
        self.assertIn(self.account, server.json("/accountz")["accounts"])


class NatsResolver(TwoAccounts):
    def test_push_pull_and_use(self):
        server = self.node("nats-resolver")
        self.nats(server, "bob", "pub", "x", "", code=1)  # nobody knows the account yet
        self.push(server, "-A")
        self.check_service(server)
        before = self.nsc("describe", "account", "A", "--raw")
        self.nsc("edit", "account", "A", "--tag", "here-only")
        self.assertNotEqual(self.nsc("describe", "account", "A", "--raw"), before)
        self.pull(server)
        self.assertEqual(self.nsc("describe", "account", "A", "--raw"), before)

    def test_a_revoked_user_is_cut(self):
        server = self.node("nats-resolver")
        self.push(server, "-A")
        self.nsc("add", "user", "--account", "A", "dave", "--private-key", self.signing)
        sub = self.background(server, "dave", "sub", "x")
        other = self.background(server, "bob", "sub", "x", "--count", "1", "--raw")
        try:
            self.nsc("revocations", "add-user", "--account", "A", "--name", "dave")
            self.push(server, "-a", "A")
            self.check_revoked(server, "dave")
            self.nats(server, "bob", "pub", "x", "still here")
            self.assertIn("still here", other.communicate(timeout=LIMIT)[0])
            sub.kill()
        finally:
            self.nsc("revocations", "delete-user", "--account", "A", "--name", "dave")
        self.push(server, "-a", "A")
        self.nats(server, "dave", "pub", "x", "")

    def test_new_accounts_and_changes_come_with_a_push(self):
        server = self.node("nats-resolver")
        self.push(server, "-A")
        sub = self.background(server, "carol", "sub", "a.more.>", "--count", "1", "--raw")
        self.nsc("add", "export", "--account", "A", "--name", "more", "--subject", "more.>")
        self.nsc("add", "import", "--account", "B", "--src-account", self.account, "--name", "more",
                 "--remote-subject", "more.>", "--local-subject", "a.more.>")
        self.push(server, "-A")
        self.nats(server, "bob", "pub", "more.x", "news")
        self.assertIn("news", sub.communicate(timeout=LIMIT)[0])

    def test_diff(self):
        server = self.node("nats-resolver")
        self.push(server, "-A")
        shown = self.push(server, "--diff")
        self.assertIn(self.account, shown)


class UrlResolver(NscCase):
    def test_operator_names_its_account_server(self):
        web = AccountServer({})
        self.addCleanup(web.close)
        self.nsc("add", "operator", "--alg", "ed25519", "--name", "OP", "--sys")
        self.nsc("edit", "operator", "--account-jwt-server-url", web.url.rsplit("/accounts/", 1)[0])
        self.nsc("add", "account", "--name", "ACME")
        self.nsc("add", "user", "--account", "ACME", "--name", "bob")
        for account in ("SYS", "ACME"):
            key = json.loads(self.nsc("describe", "account", account, "--field", "sub"))
            web.accounts[key] = self.nsc("describe", "account", account, "--raw").strip()
        self.nsc("generate", "creds", "--account", "ACME", "--name", "bob", "--output-file", self.creds("bob"))
        server = self.start(config="operator: " + self.nsc("describe", "operator", "--raw"))
        self.nats(server, "bob", "pub", "a", "hello")


if __name__ == "__main__":
    unittest.main()
