"""The API's bounds: the largest requests and answers, and the share of each account."""

from harness import pub, wait_until
from harness.jetstream_accounts import accounts, code, next_json
from harness.reload_case import troupe_only
from harness.replica_case import ON, Caller, ReplicaCase


@troupe_only
class Shares(ReplicaCase):
    def tenants(self, options: str = "") -> list[Caller]:
        """A and B, at the meta leader."""
        nodes = self.plan([f"jetstream {{ {options} }}\n" + accounts(A=ON, B=ON)] * 3)
        self.cluster.start()
        self.here = next(node for node in nodes if node.meta()["leader"] == node.name)
        return [Caller(self, self.here.server, user=name, **{"pass": "p"}) for name in "AB"]

    def test_calls_that_wait_for_a_quorum_leave_room_for_other_accounts(self) -> None:
        a, b = self.tenants("info_queue_limit: 16")
        group = a.insist("$JS.API.STREAM.CREATE.S", {"name": "S", "num_replicas": 2})["cluster"]
        peers = {group["leader"], group["replicas"][0]["name"]} - {self.here.name}
        if group["leader"] == self.here.name:
            a.insist("$JS.API.STREAM.LEADER.STEPDOWN.S")
        leader = wait_until(lambda: {a.insist("$JS.API.STREAM.INFO.S")["cluster"].get("leader")} & peers, "a leader on another server")
        self.kill(*(node for node in self.cluster.nodes if node.name in leader))
        b.insist("$JS.API.INFO")  # ends when the loss is known
        a.c.send(pub("$JS.API.CONSUMER.INFO.S.c", "", f"{a.inbox}.x") * 40)
        self.assertEqual(code(next_json(a.c)[1]), 10008)
        self.assertIsNone(code(b.api("STREAM.NAMES")))
