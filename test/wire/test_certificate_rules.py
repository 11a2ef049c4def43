"""Certificates that nats-server accepts on its routes, though OpenSSL's own rules would not."""

import pathlib
import ssl
import unittest

from harness import RawClient, Server
from harness.certificates import Authority, Certificate, client_context
from harness.cluster_case import ClusterCase

NO_KEY_IDS = "subjectKeyIdentifier=none\nauthorityKeyIdentifier=none"
CA = Authority("Rules")


def block(certificate: Certificate, ca_file: str = CA.file) -> str:
    return f'tls {{ ca_file: "{ca_file}", {certificate.config}, timeout: 20 }}'


class Routes(ClusterCase):
    def accepted(self, tls: str) -> None:
        one = self.node(cluster=tls)
        self.joined(one, self.node([one], cluster=tls))

    def stays_out(self, certificate: Certificate, why: str, ca_file: str = CA.file) -> None:
        """By the server that is dialed, and by the one that dials."""
        good = block(CA.issue("good"), ca_file)
        one = self.node(cluster=good)
        self.node([one], cluster=block(certificate))
        one.wait_log(why)
        self.node([self.node(cluster=block(certificate))], cluster=good).wait_log(why)

    def test_only_the_extended_key_usage_limits_the_purpose(self) -> None:
        for extensions in ("nsCertType=server", "nsCertType=client", "extendedKeyUsage=anyExtendedKeyUsage", "keyUsage=nonRepudiation"):
            with self.subTest(extensions):
                self.accepted(block(CA.issue("leaf", extensions=extensions)))
        self.stays_out(CA.issue("mail", usage="emailProtection"), "incompatible key usage")

    def test_the_extended_key_usage_of_an_authority_counts_too(self) -> None:
        narrow = Authority("Mail", issuer=CA, extensions="extendedKeyUsage=emailProtection")
        self.stays_out(narrow.issue("leaf").behind(narrow), "incompatible key usage")

    def test_a_certificate_with_the_name_of_its_authority(self) -> None:
        self.accepted(block(CA.issue("Rules", extensions=NO_KEY_IDS)))
        self.stays_out(Authority("Rules").issue("Rules", extensions=NO_KEY_IDS), "signed by unknown authority")
        self.stays_out(CA.issue("Rules", extensions=NO_KEY_IDS, usage="emailProtection"), "incompatible key usage")

    def test_a_trusted_certificate_that_is_no_authority_vouches_for_none(self) -> None:
        plain = CA.issue("Plain", extensions="basicConstraints=critical,CA:FALSE")
        signer = Authority("Unused")
        signer.file, signer.key = plain.cert, plain.key
        self.stays_out(signer.issue("Plain", extensions=NO_KEY_IDS), "x509: ", plain.behind(CA).cert)

    def test_two_authorities_of_one_name(self) -> None:
        twin = Authority("Rules")
        both = pathlib.Path(twin.path("both.pem"))
        both.write_text(pathlib.Path(CA.file).read_text() + pathlib.Path(twin.file).read_text())
        for issuer in CA, twin:
            self.accepted(block(issuer.issue("leaf", extensions=NO_KEY_IDS), str(both)))
        self.stays_out(Authority("Rules").issue("leaf", extensions=NO_KEY_IDS), "signed by unknown authority", str(both))


class Choice(unittest.TestCase):
    def test_a_star_before_one_label_is_shown_for_its_names(self) -> None:
        first, pods = CA.issue("first"), CA.issue("pods", alternatives="DNS:*.headless")
        with Server(config=f"tls {{ certs: [{{ {first.config} }}, {{ {pods.config} }}] }}") as server:
            for name, expected in ("nats-0.headless", pods), ("a.b.headless", first):
                context = client_context(CA)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                with RawClient(server.port) as client:
                    client.read_info()
                    self.assertEqual(client.start_tls(context, name).sock.getpeercert(binary_form=True), expected.der())


if __name__ == "__main__":
    unittest.main()
