"""Pulls go on after a change of the leader, so a consume of nats.js does not wait for missing heartbeats."""

import unittest

from driven import DRIVERS, Driven
from harness import RawClient, pub, wait_until
from harness.fault_cluster import FaultCluster

RECOVERY = 15  # seconds; two heartbeats take 30
CONSUMES = {"usual": "{}", "single": '{"max_messages":1}', "bytes": '{"max_bytes":4000}', "limited": "{}"}


class WaitingPulls(unittest.TestCase):
    def test_a_successor_that_hears_of_a_pull_and_of_the_handover_at_once_serves_it(self) -> None:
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
                wait_until(lambda: nodes.leader("S"), "a leader")
                client.send(pub("S", "job"))
                self.assertIn(b"job", client.read_op())

    @unittest.skipUnless("node" in DRIVERS, "no nats.js")
    def test_a_consume_of_nats_js_goes_on(self) -> None:
        with FaultCluster.of_test(proxied=False) as nodes, RawClient(nodes.addresses["n1"].port).connect() as writer:
            nodes.api("STREAM.CREATE.S", name="S", num_replicas=3)
            client = Driven(self, "node", nodes.url("n1"))
            for name, options in CONSUMES.items():
                config = {"durable_name": name, "ack_policy": "none", "max_batch": 100 if name == "limited" else 0}
                nodes.api(f"CONSUMER.CREATE.S.{name}", stream_name="S", config=config)
                client.do(f"consume {name} {options}")

            def all_get(word: str) -> None:
                def has_come() -> bool:
                    writer.send(pub("S", word) if word not in client.said("usual") else b"")
                    return all(word in client.said(name) for name in CONSUMES)

                wait_until(has_come, f"each consume to get {word}", RECOVERY)

            for backlog in (0, 300):
                nodes.wait_current("S")
                nodes.lead_at("n3", "S")
                writer.send(pub("S", "job") * backlog)
                nodes.lead_at("n2", "S")
                if backlog:
                    all_get("stepped")
                    writer.send(pub("S", "doomed") * backlog)
                    wait_until(lambda: "doomed" in client.said("single"), "deliveries", RECOVERY)
                with nodes.fault("kill", "n2"):
                    wait_until(lambda: nodes.leader("S") != "n2", "another leader")
                    all_get(f"killed{backlog}")
            nodes.wait_current("S")
            for count in (1, 3):
                writer.send(pub("S", f"busy{count}") * 1000)
                wait_until(lambda word=f"busy{count}": word in client.said("single"), "deliveries", RECOVERY)
                nodes.api("STREAM.UPDATE.S", name="S", num_replicas=count)
                wait_until(lambda: "desired" not in nodes.api("STREAM.INFO.S")["cluster"], "the end of the scaling", 4 * RECOVERY)
                all_get(f"scaled{count}")
