"""TLS between the servers of a cluster, also where some are Go servers: who gets in, and what the others' logs say."""

import threading
import unittest

from harness import RawClient, server_binary, wait_until
from harness.certificates import Authority, Certificate, client_context
from harness.cluster_case import ClusterCase, cluster_url
from harness.peer import go_server
from harness.server import Server
from harness.tls_case import CA, SERVER, STRANGER

TRUSTED = f'ca_file: "{CA.file}"'


def tls(*lines: str, certificate: Certificate | None = SERVER) -> str:
    """A `tls` block of the cluster that trusts the tests' authority."""
    return "tls { " + ", ".join((TRUSTED, *([certificate.config] if certificate else []), *lines)) + " }\n"


def route_port(server: Server) -> int:
    return int(cluster_url(server).rsplit(":", 1)[1])


class TlsClusterCase(ClusterCase):
    def stranger_stays_out(self, cluster: str, log: str, *, binary: str | None = None, seed: str = tls(), told: bool = True) -> None:
        """One that dials with this block is refused, or refuses, for this reason, while two others go on. `told`: by the
        one that was dialed."""
        one = self.node(cluster=seed)
        two = self.node([one], cluster=seed)
        here, there = self.joined(one, two)
        stranger = self.node([one], cluster=cluster, binary=binary)
        (one if told else stranger).wait_log(log)
        outside = self.client(stranger)
        outside.send("SUB > 1\r\n").fence()
        self.reaches(here, there, "still.known")
        self.assertEqual(outside.read_to_fence(), [])


class Own(TlsClusterCase):
    def test_what_a_server_says_inside(self) -> None:
        server = self.node(cluster=tls())
        self.assertTrue(cluster_url(server).startswith("tls://127.0.0.1:"))
        with RawClient(route_port(server)) as peer:
            peer.start_tls(client_context(CA, SERVER))
            info = peer.read_info()
        self.assertTrue(info["tls_required"] and info["tls_verify"])

    def test_handshakes_leave_the_input_of_clients_alone(self) -> None:
        """A peer's first line comes with the end of its handshake, while the same reactor reads many clients."""
        server, done = self.node(cluster=tls(), more="reactors: 1"), threading.Event()
        clients = [self.client(server) for _ in range(20)]

        def publish() -> None:
            while not done.wait(0.001):
                for client in clients:
                    client.send_quietly("PUB a 0\r\n\r\n" * 50)
                clients[-1].fence()  # or a slow node falls behind without end

        publishing, context = threading.Thread(target=publish), client_context(CA, SERVER)
        publishing.start()
        self.addCleanup(done.set)
        for _ in range(40):
            with RawClient(route_port(server)) as peer:
                peer.start_tls(context).send("NONSENSE\r\n").wait_closed()
        done.set()
        publishing.join()
        for client in clients:
            client.fence()

    def test_a_certificate_of_nobody_known(self) -> None:
        self.stranger_stays_out(tls(certificate=STRANGER), "signed by unknown authority (CN=stranger SHA-256: ")

    def test_a_server_of_nobody_known(self) -> None:
        other = Authority("Elsewhere")
        self.stranger_stays_out(f'tls {{ ca_file: "{other.file}", {SERVER.config} }}\n',
                                "name the authority of the other server's certificate in ca_file of cluster { tls }", told=False)

    def test_a_certificate_of_another_server(self) -> None:
        elsewhere = CA.issue("elsewhere", alternatives="DNS:elsewhere.example,IP:10.1.2.3")
        self.stranger_stays_out(tls(), 'certificate is valid for "elsewhere.example", 10.1.2.3, not 127.0.0.1 (CN=elsewhere SHA-256: ',
                                seed=tls("insecure: true", certificate=elsewhere), told=False)

    def test_no_certificate(self) -> None:
        self.stranger_stays_out(tls(certificate=None), "client didn't provide a certificate; the other server needs cert_file")

    def test_a_certificate_for_servers_alone(self) -> None:
        narrow = CA.issue("narrow", usage="serverAuth")
        self.stranger_stays_out(tls(certificate=narrow), "incompatible key usage (CN=narrow")

    def test_a_server_without_tls(self) -> None:
        self.stranger_stays_out("", "does not look like a TLS handshake; the other side speaks without TLS")

    def test_tls_where_there_is_none(self) -> None:
        self.stranger_stays_out(tls(), "does not look like a TLS handshake; the other side speaks without TLS", seed="", told=False)
        self.stranger_stays_out(tls(), "The other server begins with TLS", seed="")

    def test_a_peer_that_says_nothing(self) -> None:
        server = self.node(cluster=tls("timeout: 0.2"))
        with RawClient(route_port(server)) as silent:
            server.wait_log("TLS route handshake error: timeout; the other side is no server with TLS")
            silent.wait_closed()

    def test_pinned_certificates(self) -> None:
        pinned = tls(f'pinned_certs: ["{SERVER.key_sha256()}"]')
        self.stranger_stays_out(tls(certificate=CA.issue("other")), "certificate not pinned; add the SHA-256", seed=pinned)

    def test_a_certificate_stands_for_the_clusters_user(self) -> None:
        route = CA.issue("route", alternatives="email:route@west.example,DNS:localhost,IP:127.0.0.1")
        block = tls("verify_and_map: true", certificate=route) + "authorization { user: route@west.example }\n"
        self.stranger_stays_out(tls(), "and none of them is the user of cluster { authorization }", seed=block)

    def test_a_certificate_names_a_known_server(self) -> None:
        checked, known = tls("verify_cert_and_check_known_urls: true"), "nats://localhost:1"
        one = self.node([known], cluster=checked)
        self.joined(one, self.node([one, known], cluster=checked))
        self.node([one], cluster=tls(certificate=CA.issue("unknown", alternatives="DNS:unknown.example,IP:127.0.0.1")))
        one.wait_log("Router connection closed: Authentication Failure")

    def test_addresses_learned_from_others_may_have_certificates_with_names(self) -> None:
        named = tls(certificate=CA.issue("named", alternatives="DNS:localhost"))
        seed = self.node(cluster=named)
        url = cluster_url(seed).replace("127.0.0.1", "localhost")
        self.joined(seed, self.node([url], cluster=named), self.node([url], cluster=named))

    def test_a_warning_where_nobody_is_verified(self) -> None:
        elsewhere = tls("insecure: true", certificate=CA.issue("anywhere", alternatives="DNS:anywhere.example"))
        one = self.node(cluster=elsewhere)
        self.joined(one, self.node([one], cluster=elsewhere))
        one.wait_log("TLS certificate chain and hostname of solicited routes will not be verified. DO NOT USE IN PRODUCTION!")


@unittest.skipIf(go_server() is None, "no Go server: set NATS_SERVER, or have apt-get download Debian's")
class Mixed(TlsClusterCase):
    def test_servers_of_both_kinds_find_each_other(self) -> None:
        for first, second, third in ((None, go_server(), None), (go_server(), None, go_server())):
            with self.subTest(seed=first or server_binary()):
                seed = self.node(cluster=tls(), binary=first)
                self.joined(seed, self.node([seed], cluster=tls(), binary=second), self.node([seed], cluster=tls(), binary=third))

    def test_a_go_server_that_nobody_knows(self) -> None:
        """It shows a certificate only if the other one says that it knows its authority."""
        self.stranger_stays_out(tls(certificate=STRANGER), "client didn't provide a certificate", binary=go_server())

    def test_a_go_server_without_tls(self) -> None:
        self.stranger_stays_out("", "does not look like a TLS handshake; the other side speaks without TLS", binary=go_server())

    def test_a_go_server_refuses(self) -> None:
        """It says why in an alert, which TLS 1.3 brings after the handshake."""
        go = self.node(cluster=tls(), binary=go_server())
        stranger = self.node([go], cluster=tls(certificate=STRANGER))
        stranger.wait_log("remote error: tls: ")
        wait_until(lambda: "unknown authority" in go.log(), "the Go server's word about it")


if __name__ == "__main__":
    unittest.main()
