"""Super-clusters of this server and nats-server, at either end of the gateway and within a cluster."""

import unittest

from harness.peer import debian_go_server, recent_go_server
from harness.super_cluster import SuperCluster


@unittest.skipUnless(recent_go_server(), "no recent nats-server")
class Recent(SuperCluster):
    def test_it_is_dialed(self) -> None:
        self.check_all(None, recent_go_server())

    def test_it_dials(self) -> None:
        self.check_all(recent_go_server(), None)

    def test_it_is_a_peer_in_the_cluster(self) -> None:
        self.check_all(None, None, second=recent_go_server())


@unittest.skipUnless(debian_go_server(), "no nats-server of Debian")
class Old(SuperCluster):
    def test_it_is_dialed(self) -> None:
        self.check_all(None, debian_go_server(), without="scenario_a_trace")

    def test_it_dials(self) -> None:
        self.check_all(debian_go_server(), None, without="scenario_a_trace")
