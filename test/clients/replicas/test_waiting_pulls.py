"""The status that makes a Consume of nats.go ask again after a change of the leader."""

import unittest

from harness import RawClient, pub, wait_until
from harness.fault_cluster import FaultCluster


class WaitingPulls(unittest.TestCase):
    def test_a_successor_that_hears_of_a_pull_and_of_the_handover_at_once_answers_it(self) -> None:
        with FaultCluster.of_test(proxied=False) as nodes:
            nodes.api("STREAM.CREATE.S", name="S", num_replicas=3)
            nodes.api("CONSUMER.CREATE.S.C", stream_name="S", config={"durable_name": "C", "ack_policy": "explicit"})
            nodes.lead_at("n1", "S")
            nodes.wait_current("S")
            with RawClient(nodes.addresses["n1"].port).connect(headers=True) as client:
                with nodes.fault("pause", "n2"):
                    client.send(b"SUB pulled 1\r\n" + pub("$JS.API.CONSUMER.MSG.NEXT.S.C", "1", "pulled"))
                    wait_until(lambda: nodes.api("CONSUMER.INFO.S.C")["num_waiting"], "the pull to wait")
                    nodes.api("STREAM.LEADER.STEPDOWN.S", placement={"preferred": "n2"})
                self.assertIn(b"409 Leadership Change", client.read_op())
