"""Release 0.1.0 sends no OCSP staple when it dials, and still links with this build."""

import unittest

from release_case import NEW, OLD

# isort: split
from harness.staple_case import LinkStapleCase


class Staples(LinkStapleCase):
    def test_routes_in_each_direction(self) -> None:
        for dialed, dialing in ((OLD, NEW), (NEW, OLD)):
            seed = self.node(cluster=self.tls(), binary=dialed)
            self.joined(seed, self.node([seed], cluster=self.tls(), binary=dialing))

    def test_a_gateway_that_does_not_staple(self) -> None:
        west = self.member("west", gateway=self.tls(), binary=NEW)
        self.joined(west, self.member("east", [west], gateway=self.tls(must_staple=False), binary=OLD))

    def test_must_staple_with_stapling_off(self) -> None:
        seed = self.node(cluster=self.tls(), more="ocsp: false", binary=OLD)
        self.joined(seed, self.node([seed], cluster=self.tls(), binary=NEW))

    def test_gateways(self) -> None:
        west = self.member("west", gateway=self.tls(), binary=NEW)
        self.joined(west, self.member("east", [west], gateway=self.tls(), binary=OLD))


if __name__ == "__main__":
    unittest.main()
