"""The OCSP staples of route and gateway peers, at the dialing and at the dialed end."""

import pathlib
import socket
import ssl
import unittest

from harness import Server
from harness.certificates import Authority, Certificate, client_context
from harness.cluster_case import cluster_url
from harness.ocsp import REVOKED, UNKNOWN, Responder, serial_of
from harness.peer import recent_go_server
from harness.staple_case import CA, LinkStapleCase

REVOKED_ROUTE = "bad status for OCSP Staple from Router peer: revoked"


def trusting(own: Certificate, *files: str) -> str:
    bundle = pathlib.Path(own.cert + ".trusted")
    bundle.write_text("".join(pathlib.Path(one).read_text() for one in files))
    return f'tls {{ ca_file: "{bundle}", timeout: 20, {own.config} }}'


class Staples(LinkStapleCase):
    def test_good_peers_need_no_responder(self) -> None:
        one = self.node(cluster=self.tls())
        self.joined(one, self.node([one], cluster=self.tls()))
        self.assertEqual(self.responder.count(), 2)  # each for its own staple

    def test_a_revoked_route_is_refused_at_both_ends(self) -> None:
        good = self.node(cluster=self.tls(), monitor=True)
        revoked = self.node([good], cluster=self.tls(REVOKED))
        for server in (good, self.node([revoked], cluster=self.tls(), monitor=True)):
            server.wait_log(REVOKED_ROUTE)
            self.assertEqual(server.json("/routez")["num_routes"], 0)

    def test_gateways(self) -> None:
        west = self.member("west", gateway=self.tls())
        unknown = self.member("north", [west], gateway=self.tls(UNKNOWN))
        east = self.member("east", [west, unknown], gateway=self.tls())
        for server in (west, east):
            server.wait_log("bad status for OCSP Staple from Gateway peer: unknown")
        west.wait_inbound(east=1)
        east.wait_outbound("west")

    def test_the_responder_decides_about_a_dialed_peer_without_a_staple(self) -> None:
        for must_staple in (False, True):
            good = self.node(cluster=self.tls(must_staple=must_staple), more="ocsp: false")
            self.joined(good, self.node([good], cluster=self.tls()))
            revoked = self.node(cluster=self.tls(REVOKED, must_staple=must_staple), more="ocsp: false")
            self.node([revoked], cluster=self.tls()).wait_log(REVOKED_ROUTE)

    def test_insecure_skips_the_check_of_a_dialed_peer(self) -> None:
        revoked = self.node(cluster=self.tls(REVOKED), more="ocsp: false")
        self.joined(revoked, self.node([revoked], cluster=self.tls(more="insecure: true")))

    def test_ca_file_lists_the_peers_themselves(self) -> None:
        first, second = self.certificate(), self.certificate()
        one = self.node(cluster=trusting(first.behind(CA), second.cert))
        self.joined(one, self.node([one], cluster=trusting(second.behind(CA), first.cert)))

    def test_a_server_without_a_staple_checks_none(self) -> None:
        plain = self.node(cluster=self.tls(), more="ocsp: false")
        self.joined(plain, self.node([plain], cluster=self.tls(REVOKED, "insecure: true")))

    def test_a_reload_allows_more_clock_skew(self) -> None:
        lenient = 'ocsp { allowed_clockskew: "5m" }\n'
        self.responder.begins = 240
        early = self.node(cluster=self.tls(), more=lenient)
        self.responder.begins = 0
        strict = self.node([early], cluster=self.tls())
        strict.wait_log("OCSP staple from Router peer not current")
        strict.reload(pathlib.Path(strict.dir, "server.conf").read_text() + lenient)
        self.joined(early, strict)

    def test_an_old_staple_without_an_end_is_left_to_the_responder(self) -> None:
        self.responder.lifetime, self.responder.begins = None, -7200
        old = self.node(cluster=self.tls())
        self.responder.begins = 0
        self.joined(old, self.node([old], cluster=self.tls()))
        self.assertGreater(self.responder.count(), 2)


class DialersWithoutStaple(LinkStapleCase):
    def admits(self, server: Server, certificate: Certificate, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> bool:
        address = ("127.0.0.1", int(cluster_url(server).rsplit(":", 1)[1]))
        context = client_context(CA, certificate, version)
        with context.wrap_socket(socket.create_connection(address, 30), server_hostname="localhost", do_handshake_on_connect=False) as peer:
            try:
                peer.do_handshake()
                if not peer.recv(1):
                    return False
            except (ssl.SSLError, ConnectionError):
                return False
            self.assertFalse(peer.session.has_ticket, "a resumed session would skip the check")
            return True

    def test_the_responder_decides(self) -> None:
        server = self.node(cluster=self.tls())
        good, revoked = self.certificate(), self.certificate(REVOKED)
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            self.assertEqual([self.admits(server, one, version) for one in (good, revoked)], [True, False])
        server.wait_log(REVOKED_ROUTE)
        self.responder.fail = 500
        self.assertEqual([self.admits(server, one) for one in (good, self.certificate())], [True, False])
        server.wait_log("make the responder reachable")

    def test_the_own_responder_answers_for_the_same_authority(self) -> None:
        server, good, revoked = self.node(cluster=self.tls()), CA.issue("good"), CA.issue("revoked")
        self.responder.status[serial_of(revoked)] = REVOKED
        self.assertEqual([self.admits(server, one) for one in (good, revoked)], [True, False])

    def test_certificates_that_ca_file_lists(self) -> None:
        other, alone = Authority("Other"), Authority("Self-signed")
        good, revoked, foreign = self.certificate(), self.certificate(REVOKED), other.issue("foreign")
        server = self.node(cluster=trusting(self.certificate().behind(CA), good.cert, revoked.cert, foreign.cert, alone.file))
        peers = (good, Certificate(alone.file, alone.key), revoked, foreign.behind(other))
        self.assertEqual([self.admits(server, one) for one in peers], [True, True, False, False])
        server.wait_log(REVOKED_ROUTE)
        server.wait_log("ca_file has to name the authority")

    def test_a_reload_names_the_responder(self) -> None:
        other = Authority("Other")
        responder = Responder(other)
        self.addCleanup(responder.close)
        server, bare = self.node(cluster=trusting(self.certificate(), CA.file, other.file)), other.issue("bare")
        self.assertFalse(self.admits(server, bare))
        server.wait_log("the certificate names none. It is refused until a responder is reachable: name one in ocsp { urls }")
        server.reload(pathlib.Path(server.dir, "server.conf").read_text() + f'ocsp {{ urls: ["{self.responder.url}", "{responder.url}"] }}')
        self.assertTrue(self.admits(server, bare))

    def test_nats_server_dials(self) -> None:
        binary = recent_go_server() or self.skipTest("no recent Go server")
        troupe = self.node(cluster=self.tls())
        self.joined(troupe, self.node([troupe], cluster=self.tls(), binary=binary))


if __name__ == "__main__":
    unittest.main()
