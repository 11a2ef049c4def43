"""Logins of leaf nodes, in both directions."""

import os
import tempfile
import time

from harness import Server, callout, connect_line, pub
from harness.leaf_case import ACCOUNTS, LeafCase, change, leaf_port, remote, troupe_only
from harness.nkeys import ACCOUNT, USER, Key, Operator, creds, user_jwt

REFUSED = b"-ERR 'Authorization Violation'"
HASH_OF_PW = "$2a$04$abcdefghijklmnopqrstuuyvPXIbu7xe6/CED2DzX8z6Si09MlzlW"


class Logins(LeafCase):
    def test_each_kind_binds_its_account_and_keeps_strangers_out(self) -> None:
        key = Key(USER)
        for block, more, options, login, account in (
                ("user: l, password: s3cr3t-leaf, account: B", ACCOUNTS, "", "l:s3cr3t-leaf", "B"),
                (f'user: l, password: "{HASH_OF_PW}"', "", "", "l:pw", "$G"),
                ('users: [{user: k, password: pw}, {user: l, password: "p@/", account: A}]', ACCOUNTS, "", "l:p%40%2F", "A"),
                (f"nkey: {key.public}, account: A", ACCOUNTS, f"nkey: {key.seed}", "", "A"),
                ("", ACCOUNTS, "", "b:pw", "B"),
                ("", f"accounts {{ N {{ users: [{{nkey: {key.public}}}] }} }}", f"nkey: {key.seed}", "", "N"),
                ("", "authorization { token: s3cr3t-token }", "", "s3cr3t-token", "$G")):
            with self.subTest(block=block, more=more):
                hub = self.hub(f"authorization {{ {block} }}", more)
                self.spoke(remote(hub, options, login))
                self.assertEqual(self.linked(hub)[0]["account"], account)
                for wrong in ({}, {"user": "l", "pass": "no"}, {"nkey": key.public, "sig": key.sign_text("another nonce")},
                              {"user": "s3cr3t-wrong", "auth_token": "s3cr3t-wrong"}):
                    self.assertIn(REFUSED, self.leaf_peer(hub).hello(**wrong).wait_closed())

    @troupe_only
    def test_a_password_with_slashes_is_sent_whole_and_never_shown(self) -> None:
        for password in "12/s3cr3t-a", "s3cr3t-a://s3cr3t-b", "//s3cr3t-a":
            hub = self.hub(f'authorization {{ user: l, password: "{password}" }}')
            address = f"127.0.0.1:{leaf_port(hub)}"
            for scheme in "nats-leaf://", "":
                with self.subTest(password=password, scheme=scheme):
                    if not scheme and password.startswith("//"):
                        continue  # "l://" is a scheme
                    url = f'"{scheme}l:{password}@{address}"'
                    spoke = self.spoke(f"{{ urls: [{url}, {url}] }}")
                    self.linked(spoke)
                    self.assertIn(f"l:xxxxx@{address}", spoke.log())  # the warning of a duplicate
                    self.assertEqual(set(spoke.json("/varz")["leaf"]["remotes"][0]["urls"]), {address})
                    self.assertNotIn("s3cr3t", spoke.log())

    def test_logins_of_the_block_and_of_clients_are_apart(self) -> None:
        hub = self.hub("authorization { user: l, password: pw }", ACCOUNTS)
        self.assertIn(REFUSED, self.leaf_peer(hub).hello(user="a", **{"pass": "pw"}).wait_closed())
        self.assertIn(REFUSED, self.raw(hub).send(connect_line(user="l", **{"pass": "pw"})).wait_closed())

    def test_an_account_without_a_login(self) -> None:
        self.assertEqual(self.leaf_peer(self.hub("authorization { account: A }", "accounts { A {} }")).join().info["remote_account"], "A")

    def test_connection_types(self) -> None:
        hub = self.hub(more="authorization { users: [{user: c, password: pw, allowed_connection_types: [STANDARD, LEAFNODE_WS]}, "
                            "{user: l, password: pw, allowed_connection_types: [LEAFNODE]}] }")
        self.assertIn(REFUSED, self.leaf_peer(hub).hello(user="c", **{"pass": "pw"}).wait_closed())
        self.leaf_peer(hub).join(user="l", **{"pass": "pw"})

    def test_a_trusted_proxy(self) -> None:
        proxy = Key(USER)
        hub = self.hub("authorization { user: l, password: pw, proxy_required: true }", f"proxies {{ trusted: [{{key: {proxy.public}}}] }}")
        for signer in (None, Key(USER), proxy):
            peer = self.leaf_peer(hub)
            nonce = peer.read_info()["nonce"]
            peer.hello(user="l", proxy_sig=signer.sign_text(nonce) if signer else "", **{"pass": "pw"})
            self.assertEqual(peer.read_op().startswith(REFUSED), signer is not proxy)
        self.assertEqual(self.linked(hub)[0]["proxy"], {"key": proxy.public})

    def test_a_callout(self) -> None:
        issuer = Key(ACCOUNT)
        hub = self.hub(more=ACCOUNTS + f"authorization {{ timeout: 9, auth_callout {{ issuer: {issuer.public}, account: A, auth_users: [a] }} }}",
                       block="authorization { timeout: 9 }")
        service = self.user(hub, "a").send(f"SUB {callout.SUBJECT} 1\r\n").fence()
        for welcome in (False, True):
            peer = self.leaf_peer(hub).hello(auth_token="s3cr3t-edge")
            asked = callout.Request(service.read_op())
            self.assertEqual((asked.nats["client_info"]["kind"], asked.nats["connect_opts"]["auth_token"]), ("Leafnode", "s3cr3t-edge"))
            answer = {"jwt": callout.user_of(issuer, asked, "B", pub={"deny": ["no"]})} if welcome else {"error": "unknown"}
            service.send(pub(asked.reply, callout.response(issuer, asked, **answer)))
            if not welcome:
                self.assertIn(REFUSED, peer.wait_closed())
        self.assertEqual((peer.read_info()["remote_account"], peer.info["export"]), ("B", {"deny": ["no"]}))


class OperatorMode(LeafCase):
    def setUp(self) -> None:
        self.operator, self.account, self.key = Operator(), Key(ACCOUNT), Key(USER)
        self.claims = self.operator.account(self.account)
        self.trust = self.operator.config((self.account, self.claims))
        self.file = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "leaf.creds")

    def issue(self, expires: int | None = None) -> None:
        with open(self.file, "w", encoding="ascii") as f:
            f.write(creds(user_jwt(self.account, self.key, expires), self.key))

    def edge(self, hub: Server) -> Server:
        return self.spoke(remote(hub, f'credentials: "{self.file}"'))

    def test_an_expired_user_comes_back_with_a_renewed_file(self) -> None:
        hub = self.hub(more=self.trust)
        spoke = self.edge(hub)
        spoke.wait_log("Error reading LeafNode Remote Credentials file")
        self.issue(int(time.time()) + 3)
        spoke.wait_log("User Authentication Expired")
        spoke.wait_log("Authorization Violation")
        self.issue()
        self.assertEqual(self.linked(hub)[0]["account"], self.account.public)

    def test_a_revocation_that_is_pushed(self) -> None:
        self.issue()
        hub = self.hub(more=self.trust.replace("MEM\n", f'{{ type: full, dir: "{os.path.dirname(self.file)}/jwt" }}\n'))
        spoke = self.edge(hub)
        self.linked(spoke)
        revoked = self.operator.account(self.account, revocations={self.key.public: int(time.time()) + 1})
        self.client(hub, jwt=user_jwt(self.operator.system, Key(USER), bearer_token=True)).send(pub("$SYS.REQ.CLAIMS.UPDATE", revoked))
        spoke.wait_log("User Authentication Revoked")
        self.linked(hub, 0)

    @troupe_only
    def test_the_leaf_limit_of_the_claims(self) -> None:
        self.issue()
        hub = self.hub(more=self.trust)
        spoke = self.edge(hub)
        self.linked(spoke)
        change(hub, self.claims, self.operator.account(self.account, limits={"leaf": 0}))
        spoke.wait_log("maximum account active connections exceeded")

    def test_accounts_that_no_user_has_loaded(self) -> None:
        hub = self.hub(f"authorization {{ user: l, password: pw, account: {self.account.public} }}", self.trust)
        spoke = self.spoke(remote(hub, f"account: {self.account.public}", "l:pw"), more=self.trust)
        self.linked(spoke)
        token = user_jwt(self.account, self.key, bearer_token=True)
        self.reaches(self.client(hub, jwt=token), self.client(spoke, jwt=token), "x")

    def test_a_local_account_that_the_resolver_lacks(self) -> None:
        self.spoke(remote(self.hub(), f"account: {Key(ACCOUNT).public}"), more=self.trust).wait_log("Unable to lookup account")
