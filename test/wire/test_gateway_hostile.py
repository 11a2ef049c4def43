"""Logins, TLS and bad input on gateways: the link closes with a reason, and the other links go on."""

import time

from harness import msg
from harness.certificates import Certificate, client_context
from harness.gateway_case import ACCOUNTS, GatewayCase, GatewayPort
from harness.peer import go_server
from harness.tls_case import CA, SERVER, STRANGER

LOGIN = "authorization { user: gw, password: gateway-secret }"
REFUSED = b"-ERR 'Authorization Violation'\r\n"


def tls(more: str = "", certificate: Certificate = SERVER) -> str:
    return f'tls {{ ca_file: "{CA.file}", {certificate.config}, timeout: 10\n{more} }}\n'


class Logins(GatewayCase):
    def test_the_own_login_serves_for_discovered_clusters(self) -> None:
        east = self.member("east", gateway=LOGIN, binary=go_server())
        self.joined(east, self.member("west", [east], gateway=LOGIN))

    def test_a_login_in_the_url(self) -> None:
        east = self.member("east", gateway=LOGIN)
        self.member("north", {"east": east.url("gw:wrong-secret")}).wait_log("Authorization Violation")
        self.joined(east, self.member("west", {"east": east.url("gw:gateway-secret")}))
        east.wait_inbound(west=1)

    def test_a_hashed_password(self) -> None:
        west = self.member("west", gateway='authorization { user: gw, password: "$2a$04$abcdefghijklmnopqrstuuuP4yOQXGEZomilTx.7jmmGcy47GaU8i" }')
        wrong, right = self.gateway_peer(west), self.gateway_peer(west)
        wrong.connect.update({"user": "gw", "pass": "other"})
        right.connect.update({"user": "gw", "pass": "gateway-secret"})
        self.assertEqual(wrong.hello().wire.wait_closed(), REFUSED)
        right.join()
        west.wait_inbound(far=1)

    def test_a_silent_connection_times_out(self) -> None:
        west = self.member("west", gateway="authorization { timeout: 0.1 }")
        self.assertIn(b"Authentication Timeout", self.gateway_peer(west).wire.wait_closed())

    def test_attack_case_10_no_auth_user_admits_no_gateway(self) -> None:
        west = self.member("west", gateway=LOGIN, more=ACCOUNTS)
        client = self.client(west).send("SUB x 1\r\n").fence()
        for line in ("RMSG A x 0\r\n\r\n", 'INFO {"gateway":"far"}\r\n', "PING\r\n", "RS+ A x\r\n",
                     'CONNECT {"gateway":"far","user":"a","pass":"p"}\r\n'):
            with self.subTest(line):
                self.assertIn(REFUSED, self.gateway_peer(west).wire.send(line).wait_closed())
        client.fence()


class Tls(GatewayCase):
    def test_both_directions(self) -> None:
        east = self.member("east", gateway=tls(), binary=go_server())
        west = self.member("west", [east], gateway=tls())
        self.joined(east, west)
        self.assertEqual(west.json("/gatewayz")["outbound_gateways"]["east"]["connection"]["tls_version"], "1.3")

    def test_a_remote_has_its_own_tls_block(self) -> None:
        east = self.member("east", gateway=tls())
        self.member("west", gateway=f'gateways: [{{name: east, url: "{east.url()}", {tls()}}}]')
        east.wait_inbound(west=1)

    def test_a_certificate_of_the_wrong_name_until_a_reload(self) -> None:
        east = self.member("east", gateway=tls(certificate=CA.issue("elsewhere", alternatives="IP:10.1.2.3")))
        west = self.member("west", [east], gateway=tls())
        west.wait_log("certificate is valid for 10.1.2.3, not 127.0.0.1")
        east.reload(east.config({}, tls()))
        self.joined(east, west)

    def test_a_certificate_of_an_unknown_authority(self) -> None:
        east = self.member("east", gateway=tls())
        self.member("west", [east], gateway=tls(certificate=STRANGER))
        east.wait_log("TLS gateway handshake error")
        east.wait_inbound()

    def test_the_certificate_as_the_login(self) -> None:
        west = self.member("west", gateway=tls("verify_and_map: true") + 'authorization { user: "CN=gw" }')
        wrong, right = self.gateway_peer(west), self.gateway_peer(west)
        wrong.wire.start_tls(client_context(CA, SERVER))
        self.assertEqual(wrong.hello().wire.wait_closed(), REFUSED)
        right.wire.start_tls(client_context(CA, CA.issue("gw")))
        right.join()

    def test_a_reload_closes_links_whose_key_is_not_pinned(self) -> None:
        east = self.member("east", gateway=tls())
        self.joined(east, self.member("west", [east], gateway=tls()))
        east.reload(east.config({}, tls(f'pinned_certs: ["{"ab" * 32}"]')))
        east.wait_inbound()
        east.wait_outbound()


class BadInput(GatewayCase):
    def test_attack_case_7_malformed_lines_close_only_their_link(self) -> None:
        self.only_troupe()
        west = self.member("west")
        here, there = self.joined(west, self.member("east", [west]))
        for line in ("NONSENSE", "RMSG", "RMSG $G x -1", "RMSG $G x 99999999999", "HMSG $G x 9 2", "RMSG $G x 1\r\ntoo long",
                     "RMSG $G " + "x" * 70000, "INFO {", "RS+ $G x", "RS- $G x", "A+ $G", "A- $G", "LMSG c $G x 0 0\r\n", "PUB x 0\r\n"):
            with self.subTest(line[:30]):
                wire = self.gateway_peer(west).join().wire
                wire.send_quietly(line + "\r\n")
                wire.wait_closed()
        self.reaches(there, here, "still")
        west.wait_inbound(east=1)

    def test_attack_cases_6_and_8_compression_and_a_second_info_change_nothing(self) -> None:
        west = self.member("west")
        client = self.client(west).send("SUB x 1\r\n").fence()
        peer = self.gateway_peer(west).join(compression="s2_unheard_of")
        peer.send_info(gateway="other", compression="s2_fast")
        peer.wire.send("RMSG NOBODY x 2\r\nno\r\nRMSG $G _GR_.x 0\r\n\r\nRMSG $G x 2\r\nhi\r\n")
        client.expect(msg("x", 1, "hi"))
        west.wait_inbound(far=1)

    def test_info_cannot_name_another_cluster_than_connect(self) -> None:
        self.only_troupe()
        self.assertIn(b"-ERR", self.gateway_peer(self.member("west")).hello(gateway="other").wire.wait_closed())

    def test_a_client_at_the_gateway_port(self) -> None:
        wire = self.gateway_peer(self.member("west")).wire
        self.assertIn(b"attempted to connect to gateway port", wire.send('CONNECT {"lang":"go"}\r\n').wait_closed())

    def test_a_duplicate_server_name(self) -> None:
        west = self.member("west", name="twin")
        self.gateway_peer(west).hello(server_name="twin").wire.wait_closed()
        west.wait_log('Remote server has a duplicate name: "twin"')

    def test_the_wrong_cluster_gets_no_login_and_is_dialed_once_a_second(self) -> None:
        far = GatewayPort(self, "far")
        self.member("west", [far], gateway=LOGIN)
        peer, began = far.accept(), time.monotonic()
        peer.send_info(gateway="other")
        self.assertEqual(peer.next_line(), b"""-ERR 'Connection from "west" rejected, wanted to connect to "far", this is "other"'\r\n""")
        peer = far.accept()
        self.assertGreater(time.monotonic() - began, 0.9)
        peer.send_info(gateway="")
        self.assertEqual(peer.next_line(), b"""-ERR 'Attempt to connect to gateway "far" using wrong port'\r\n""")

    def test_a_message_on_an_outbound_connection(self) -> None:
        far = GatewayPort(self, "far")
        west = self.member("west", [far])
        client = self.client(west).send("SUB x 1\r\n").fence()
        far.accept().welcome().wire.send("RMSG $G x 0\r\n\r\n")
        west.wait_log("RMSG from gateway on outbound connection")
        client.fence()
