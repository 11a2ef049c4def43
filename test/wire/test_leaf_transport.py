"""What lies below a leaf connection: S2, TLS, WebSocket and HTTP proxies, also with nats-server at one end."""

import base64
import os
import unittest
from unittest import mock

from harness import Server, peer
from harness.certificates import Authority
from harness.leaf_case import ACCOUNTS, LeafCase, change, leaf_port, leafs, remote, troupe_only
from harness.ocsp import REVOKED, Responder, serial_of, stapled
from harness.tunnel_proxy import TunnelProxy

CA = Authority("Leaf CA")
HUB, EDGE = CA.issue("hub"), CA.issue("edge", alternatives=None)
TRUST = f'ca_file: "{CA.file}", timeout: 9'


def websocket(options: str = "no_tls: true") -> str:
    return f'websocket {{ listen: "127.0.0.1:-1", {options} }}\n'


def websocket_port(server: Server) -> int:
    return int(server.ports["websocket"][0].rsplit(":", 1)[1])


class Stages(LeafCase):
    def test_compression(self) -> None:
        for modes, agreed in ((("s2_fast", "s2_better"), ["s2_fast", "s2_better"]), (("accept", "s2_best"), ["s2_best"] * 2),
                              (("off", "s2_fast"), ["off"] * 2), (("s2_auto", "off"), ["off"] * 2)):
            with self.subTest(modes=modes):
                hub = self.hub(f"compression: {modes[0]}")
                spoke = self.spoke(remote(hub, f"compression: {modes[1]}"))
                self.exchange(hub, spoke)
                self.assertEqual([leafs(one)[0]["compression"] for one in (hub, spoke)], agreed)

    def test_tls_before_and_after_info(self) -> None:
        for at_hub, at_spoke in (("false", "false"), ("true", "true"), ('"5s"', "true"), ('"20ms"', "false")):
            with self.subTest(hub=at_hub, spoke=at_spoke):
                hub = self.hub(f"tls {{ {HUB.config}, {TRUST}, verify: true, handshake_first: {at_hub} }}")
                self.exchange(hub, self.spoke(remote(hub, f"tls {{ {EDGE.config}, {TRUST}, handshake_first: {at_spoke} }}")))

    def test_websocket(self) -> None:
        for scheme, at_hub, at_spoke in (("ws", "no_tls: true", "ws_compression: true"), ("ws", "no_tls: true", "ws_no_masking: true"),
                                         ("ws", "no_tls: true, compression: true", "ws_compression: true"),
                                         ("wss", f"tls {{ {HUB.config} }}", f"tls {{ {TRUST} }}")):
            with self.subTest(hub=at_hub, spoke=at_spoke):
                hub = self.hub(more=websocket(at_hub))
                spoke = self.spoke(remote(websocket_port(hub), at_spoke, scheme=scheme))
                self.exchange(hub, spoke)
                self.assertTrue(leafs(hub)[0]["websocket"] and leafs(spoke)[0]["websocket"])
                self.assertEqual(hub.json("/varz")["connections"], 1)


@unittest.skipUnless(peer.recent_go_server(), "no nats-server")
class StagesWithGoHub(Stages):
    hub_binary = peer.recent_go_server()


@unittest.skipUnless(peer.recent_go_server(), "no nats-server")
class StagesWithGoSpoke(Stages):
    spoke_binary = peer.recent_go_server()


class Certificates(LeafCase):
    def test_a_wrong_name_and_an_unknown_authority(self) -> None:
        hub = self.hub(f"tls {{ {CA.issue('other', alternatives='DNS:other.invalid').config} }}")
        self.spoke(remote(hub, f"tls {{ {TRUST} }}", host="localhost")).wait_log(", not localhost")
        self.spoke(remote(self.hub(f"tls {{ {HUB.config} }}"))).wait_log("certificate signed by unknown authority")
        self.assertEqual(leafs(hub), [])
        self.linked(self.spoke(remote(hub, "tls { insecure: true }")))

    def test_a_remote_without_tls_trusts_the_systems_authorities_when_the_hub_asks_for_it(self) -> None:
        hub = self.hub(f"tls {{ {HUB.config} }}")
        with mock.patch.dict(os.environ, SSL_CERT_FILE=CA.file):
            spoke = self.spoke(remote(hub))
        self.exchange(hub, spoke)

    def test_a_remote_with_tls_never_logs_in_without(self) -> None:
        listener = self.listener()
        self.spoke(remote(listener.getsockname()[1], f'first_info_timeout: "9s", tls {{ {TRUST} }}', "l:pw"))
        self.assertEqual(self.accept(listener).greet().read_exact(2), b"\x16\x03")

    def test_a_certificate_names_the_user(self) -> None:
        for block, more in (('authorization { users: [{user: "CN=edge", account: B}] }', ACCOUNTS),
                            ("", 'accounts { B { users: [{user: "CN=edge"}] } }')):
            hub = self.hub(f"tls {{ {HUB.config}, {TRUST}, verify_and_map: true }}\n{block}", more)
            self.spoke(remote(hub, f"tls {{ {HUB.config}, {TRUST} }}")).wait_log("Authorization Violation")
            self.spoke(remote(hub, f"tls {{ {EDGE.config}, {TRUST} }}"))
            self.assertEqual(self.linked(hub)[0]["account"], "B")

    @troupe_only
    def test_a_reload_unpins_a_key(self) -> None:
        hub = self.hub(f'tls {{ {HUB.config}, {TRUST}, verify: true, pinned_certs: ["{EDGE.key_sha256()}"] }}')
        self.linked(self.spoke(remote(hub, f"tls {{ {EDGE.config}, {TRUST} }}")))
        change(hub, EDGE.key_sha256(), HUB.key_sha256())
        hub.wait_log("TLS leafnode handshake error")
        self.assertEqual(leafs(hub), [])

    @troupe_only
    def test_ocsp_of_the_peer_at_either_end(self) -> None:
        responder = Responder(CA)
        self.addCleanup(responder.close)
        good, bad = (CA.issue(name, extensions=responder.extension) for name in ("good", "bad"))
        responder.status[serial_of(bad)] = REVOKED
        checks = f"tls {{ {good.config}, {TRUST}, verify: true, ocsp_peer: true }}"
        hub = self.hub(checks)
        self.linked(self.spoke(remote(hub, checks)))
        self.spoke(remote(hub, f"tls {{ {bad.config}, {TRUST} }}"))
        hub.wait_log("not OCSP valid")
        self.spoke(remote(self.hub(f"tls {{ {bad.config} }}"), checks)).wait_log("not OCSP valid")

    def test_the_listener_staples(self) -> None:
        responder = Responder(CA)
        self.addCleanup(responder.close)
        own = CA.issue("stapled", extensions=responder.extension)
        hub = self.hub(f"tls {{ {own.config}, {TRUST}, handshake_first: true }}", "ocsp { mode: always }")
        self.assertIn("good", str(stapled(leaf_port(hub), CA)))


class Proxies(LeafCase):
    def test_websocket_through_a_proxy_with_a_login(self) -> None:
        hub = self.hub(more=websocket())
        port = websocket_port(hub)
        proxy = self.enterContext(TunnelProxy(port, b"Proxy-Authorization: Basic " + base64.b64encode(b"me:s3cr3t-proxy")))
        where = f'url: "http://127.0.0.1:{proxy.port}"'
        self.exchange(hub, self.spoke(remote(port, f"proxy {{ {where}, username: me, password: s3cr3t-proxy }}", scheme="ws")))
        self.assertTrue(proxy.heads[0].startswith(f"CONNECT 127.0.0.1:{port} HTTP/1.1\r\n".encode()))
        self.spoke(remote(port, f"proxy {{ {where} }}", scheme="ws")).wait_log("407 Proxy Authentication Required")

    def test_tls_within_the_tls_of_a_proxy(self) -> None:
        for scheme, port_of in (("wss", websocket_port), ("tls", leaf_port)):
            hub = self.hub(f"tls {{ {HUB.config} }}", websocket(f"tls {{ {HUB.config} }}"))
            proxy = self.enterContext(TunnelProxy(port_of(hub), certificate=HUB))
            options = f'tls {{ {TRUST} }}, proxy {{ url: "https://127.0.0.1:{proxy.port}", tls {{ {TRUST} }} }}'
            self.exchange(hub, self.spoke(remote(port_of(hub), options, scheme=scheme)))
            self.assertTrue(proxy.heads)

    def test_the_path_of_a_url_and_an_answer_that_is_no_upgrade(self) -> None:
        listener = self.listener()
        spoke = self.spoke(f'{{ url: "ws://127.0.0.1:{listener.getsockname()[1]}/some/path/", first_info_timeout: "9s" }}')
        web = self.accept(listener).expect("GET /some/path/leafnode HTTP/1.1\r\n")
        web.send("HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: wrong\r\n\r\n")
        spoke.wait_log("invalid websocket connection")
