"""Each option of gateways and leaf nodes is changed by SIGHUP while messages flow.

A live option is accepted, clients lose nothing, and the link carries messages afterwards; any other is refused by name.
What each option does is in the test_leaf*.py and test_gateway*.py modules.
"""

import base64
import unittest

from harness import Server, free_port, wait_until
from harness.leaf_case import LeafCase, leaf_port, remote
from harness.nkeys import ACCOUNT, USER, Key, Operator, creds, user_jwt
from harness.reload_case import ReloadOptionCase, troupe_only
from harness.tls_case import CA, SERVER
from harness.tunnel_proxy import TunnelProxy

TLS = f'tls {{ {SERVER.config}, ca_file: "{CA.file}", timeout: 9 }}'
TIMES = ('ping_interval: "5s"', "ping_max: 5", 'write_deadline: "3s"', "write_timeout: close")


@troupe_only
class Case(ReloadOptionCase, LeafCase):
    """Each entry of `changes` becomes a test, named after its first word, that calls `check`."""

    changes: tuple[str, ...] = ()

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        for change in cls.changes:
            setattr(cls, "test_" + change.split()[0].rstrip(":"), lambda self, change=change: self.check(change))

    def carries(self, sender: Server, receiver: Server) -> None:
        self.reaches(self.client(sender), self.client(receiver), self.fresh("across"))


class FixedAddress:
    def stays(self, after: str, what: str) -> None:
        start = f"{self.block} {{ {'name: west, ' * (self.block == 'gateway')}"
        with self.running(start + "host: 127.0.0.1, port: -1 }") as t:
            t.refused(start + after + " }", f"config reload not supported for (?i:.*{what})")

    def test_host(self) -> None:
        self.stays("host: 127.0.0.2, port: -1", "host")

    def test_port(self) -> None:
        self.stays(f"host: 127.0.0.1, port: {free_port()}", "port.*=")

    def test_listen(self) -> None:
        self.stays('listen: "127.0.0.2:-1"', "host")


def hub_block(more: str = "") -> str:
    return f'leafnodes {{ listen: "127.0.0.1:-1"\n{more}\n}}\n'


class Leafnodes(FixedAddress, Case):
    block = "leafnodes"
    changes = ("authorization { user: l, password: pw }", "remotes: []", "reconnect: 2", 'dial_timeout: "3s"', TLS,
               'advertise: "127.0.0.1"', "no_advertise: true", 'min_version: "2.9.0"', "compression: off",
               "isolate_leafnode_interest: true", *TIMES)

    def check(self, change: str) -> None:
        with self.running(hub_block()) as t:
            t.reload(hub_block(change))
            self.carries(t.server, self.spoke(remote(t.server, TLS if change == TLS else "", "l:pw")))


class LeafLogin(Case):
    """The change shuts out a leaf node that was welcome."""

    block = "leaf_auth"
    changes = ("user: other, pass: pw", "pass: other, user: l", "proxy_required: true, user: l, pass: pw")
    around = "authorization { %s }"

    def shuts_out(self, change: str) -> None:
        with self.running(hub_block(self.around % "user: l, pass: pw")) as t:
            self.leaf_peer(t.server).join(user="l", **{"pass": "pw"})
            t.reload(hub_block(self.around % change))
            self.linked(t.server, 0)
            self.assertIn(b"Authorization Violation", self.leaf_peer(t.server).hello(user="l", **{"pass": "pw"}).wait_closed())

    check = shuts_out

    def test_account(self) -> None:
        def config(account: str) -> str:
            return "accounts { A {}, B {} }\n" + hub_block(self.around % f"user: l, pass: pw, account: {account}")

        with self.running(config("A")) as t:
            self.spoke(remote(t.server, login="l:pw"))
            self.assertEqual(self.linked(t.server)[0]["account"], "A")
            t.reload(config("B"))
            wait_until(lambda: self.linked(t.server)[0]["account"] == "B", "the other account")


class LeafUser(LeafLogin):
    block = "leaf_user"
    around = "authorization { users: [{ %s }] }"


class OtherLeafLogins(Case):
    block = "leaf_auth"
    changes = ("users: [{user: other, pass: pw}]", f"nkey: {Key(USER).public}")
    around, check = LeafLogin.around, LeafLogin.shuts_out

    def test_timeout(self) -> None:
        with self.running(hub_block(self.around % "timeout: 600")) as t:
            t.reload(hub_block(self.around % "timeout: 0.1"))
            self.assertIn(b"Authentication Timeout", self.leaf_peer(t.server).wait_closed())


class RemoteLeaf(Case):
    """The remote is disabled before, so a link that carries messages was made with the new option."""

    block = "remote_leaf"
    changes = ('account: "$G"', TLS, "hub: true", "deny_imports: x", "deny_exports: x", "no_randomize: true",
               "ws_compression: true", "ws_no_masking: true", "isolate_leafnode_interest: true", "request_isolation: true",
               "compression: off", 'first_info_timeout: "9s"', 'dial_timeout: "9s"', "disabled: false",
               "ignore_discovered_servers: true", "jetstream_cluster_migrate: true")

    def check(self, change: str) -> None:
        hub = self.hub(TLS if change == TLS else "")
        with self.running(f"leafnodes {{ remotes: [{remote(hub, 'disabled: true')}] }}") as t:
            t.reload(f"leafnodes {{ remotes: [{remote(hub, change)}] }}")
            self.carries(t.server, hub)

    def test_url(self) -> None:
        first, second = self.hub(), self.hub()
        with self.running(f"leafnodes {{ remotes: [{remote(first)}] }}") as t:
            self.linked(first)
            t.reload(f"leafnodes {{ remotes: [{remote(second)}] }}")
            self.carries(t.server, second)
            self.linked(first, 0)


class RemoteMigrate(Case):
    """test_replicas_leaders.py changes it in a cluster."""

    block = "migrate"
    changes = ('leader_migrate_delay: "9s"',)

    def check(self, change: str) -> None:
        RemoteLeaf.check(self, f"jetstream_cluster_migrate {{ {change} }}")


class RemoteCase(Case):
    def links(self, hub: Server, change: str) -> None:
        with self.running(f"leafnodes {{ remotes: [{remote(hub, 'disabled: true')}] }}") as t:
            t.reload(f"leafnodes {{ remotes: [{remote(hub, change)}] }}")
            self.linked(hub)

    def tunnels(self, scheme: str = "http") -> None:
        hub = self.hub()
        proxy = self.enterContext(TunnelProxy(leaf_port(hub), base64.b64encode(b"me:pw"),
                                              certificate=SERVER if scheme == "https" else None))
        self.links(hub, f'proxy {{ url: "{scheme}://127.0.0.1:{proxy.port}", username: me, password: pw, timeout: "9s"\n'
                        f'{TLS if scheme == "https" else ""} }}')
        self.assertTrue(proxy.heads)


class RemoteLogin(RemoteCase):
    block = "remote_leaf"
    test_proxy = RemoteCase.tunnels

    def test_nkey(self) -> None:
        key = Key(USER)
        self.links(self.hub(f"authorization {{ nkey: {key.public} }}"), f"nkey: {key.seed}")

    def test_credentials(self) -> None:
        operator, account, key = Operator(), Key(ACCOUNT), Key(USER)
        hub = self.hub(more=operator.config((account, operator.account(account))))
        self.links(hub, f'credentials: "{hub.write("leaf.creds", creds(user_jwt(account, key), key))}"')


class Proxy(RemoteCase):
    block = "leaf_proxy"
    test_url = test_username = test_password = test_timeout = RemoteCase.tunnels

    def test_tls(self) -> None:
        self.tunnels("https")


def gateway_block(name: str, port: int, more: str = "") -> str:
    return f'gateway {{ name: {name}, listen: "127.0.0.1:{port}"\n{more}\n}}\n'


class GatewayCase(Case):
    def dials(self, own: str = "", entry: str = 'url: "URL"') -> None:
        """The reload brings the option together with a cluster to dial."""
        port = free_port()
        far = self.start(config=gateway_block("east", port, TLS if TLS in own else ""))
        with self.running(gateway_block("west", -1)) as t:
            entry = entry.replace("URL", f"nats://127.0.0.1:{port}")
            t.reload(gateway_block("west", -1, f"{own}\ngateways: [{{ name: east, {entry} }}]"))
            self.carries(t.server, far)


class Gateway(FixedAddress, GatewayCase):
    block = "gateway"
    changes = ("authorization { user: g, password: pw }", TLS, "connect_retries: 3", "connect_backoff: true",
               "reject_unknown: true", *TIMES)
    check = test_gateways = GatewayCase.dials

    def test_advertise(self) -> None:
        self.stays('host: 127.0.0.1, port: -1, advertise: "127.0.0.1"', "advertise")

    def test_name(self) -> None:
        with self.running(gateway_block("west", -1)) as t:
            t.refused(gateway_block("north", -1), "config reload not supported for .*name")


class RemoteGateway(GatewayCase):
    block = "remote_gateway"
    test_name = test_url = GatewayCase.dials

    def test_urls(self) -> None:
        self.dials(entry='urls: ["URL"]')

    def test_tls(self) -> None:
        self.dials(TLS, 'url: "URL", ' + TLS)


class Top(Case):
    def test_gateway(self) -> None:
        with self.running("") as t:
            t.refused(gateway_block("west", -1), "config reload not supported for gateway")

    def test_leafnodes(self) -> None:
        hub = self.hub()
        with self.running("") as t:
            t.reload(f"leafnodes {{ remotes: [{remote(hub)}] }}")
            self.carries(t.server, hub)

    def test_default_js_domain(self) -> None:
        with self.running("") as t:
            watcher = t.client().send("SUB $JS.hub.API.INFO 1\r\n").fence()
            t.reload('default_js_domain { "$G": hub }')
            watcher.send("PUB $JS.API.INFO 0\r\n\r\n").expect("MSG $JS.hub.API.INFO 1 0\r\n\r\n")


if __name__ == "__main__":
    unittest.main()
