"""One node's dashboard shows the clients and the silence of the others. The screenshots are ui-cluster-*.png."""

import signal
import tempfile
import unittest

from harness import pub, wait_until
from harness.console_page import ADMIN, ConsolePageCase, shop
from harness.jetstream_cluster import JetStreamCluster


class Cluster(ConsolePageCase):
    def setUp(self):
        super().setUp()
        config = shop('open_to: ["127.0.0.1/32"]')
        self.cluster = JetStreamCluster(self.enterContext(tempfile.TemporaryDirectory()), [config] * 3)
        self.addCleanup(self.cluster.kill)
        self.cluster.start()
        self.use(self.cluster.nodes[0].server)

    def test_clients_of_other_servers_are_found_and_counted(self):
        page, there = self.page, self.cluster.nodes[2].server
        billing = self.client(there, name="billing", **ADMIN)
        billing.send("SUB invoices.new 1\r\n").fence()
        page.open(self.url)
        page.shows("#problems", "No problems in the cluster")
        page.shows("#tile-connections b", "2")
        wait_until(lambda: billing.send(pub("x", "y") * 10).fence() and page.value(
            "parseFloat(document.querySelector('#tile-in_msgs b').innerText) > 0"), "the rate of another server's client")
        page.save("cluster-overview")
        self.go("connections?q=bill")
        page.shows("#table tbody tr", "billing", "n2")
        page.save("cluster-connections")
        page.follow("billing")
        page.shows("#view", "n2", "invoices.new")
        there.signal(signal.SIGSTOP)
        self.addCleanup(there.signal, signal.SIGCONT)
        self.go("connections")
        page.shows("#missing-clients", "n2 does not answer")
        self.go("overview")
        page.shows("#problems", "No answer from n2")
        page.emulate(390, 800)
        page.save("cluster-silent-phone")


if __name__ == "__main__":
    unittest.main()
