"""Base of the tests of OCSP staples between servers."""

from .certificates import Authority, Certificate
from .gateway_case import GatewayCase
from .ocsp import GOOD, Responder, serial_of
from .server import is_troupe, server_binary

CA = Authority("Link OCSP CA")


class LinkStapleCase(GatewayCase):
    def setUp(self) -> None:
        super().setUp()
        if not is_troupe(server_binary()):
            self.skipTest("nats-server asks no responder about its peers")
        self.responder = Responder(CA)
        self.addCleanup(self.responder.close)

    def certificate(self, status: str = GOOD, must_staple: bool = True) -> Certificate:
        """In the default mode its server runs whatever the status is."""
        made = CA.issue("peer", extensions=self.responder.extension + ("\ntlsfeature=status_request" if must_staple else ""))
        self.responder.status[serial_of(made)] = status
        return made

    def tls(self, status: str = GOOD, more: str = "", must_staple: bool = True) -> str:
        return f'tls {{ ca_file: "{CA.file}", timeout: 20, {self.certificate(status, must_staple).config}\n{more}\n}}'
