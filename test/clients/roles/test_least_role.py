"""nats.go, nats.js and nats.py with the least role, on three nodes and across a failover.

A driver logs in with the name of its library, NAME, and ends at any error of a call or violation of a permission.

    start      reads orders.NAME by an ordered consumer and by the durable NAME, and watches the keys NAME.>
    round N    publishes N; writes, reads and lists a key and an object; prints its streams, and the code for a wider consumer
"""

from driven import DRIVERS, PATIENCE, Driven
from harness import wait_until
from harness.replica_case import ReplicaCase

PASSWORD = "least-role-password"
ROLE = """NAME {
  publish: "orders.NAME"
  streams { ORDERS { read: "orders.NAME", consumers: [NAME] } }
  buckets { state { read: "NAME.>", write: "NAME.>" } }
  objects { NAME { write: true } }
}
"""
USERS = ", ".join(f'{{user: {name}, password: "{PASSWORD}", roles: [{name}]}}' for name in DRIVERS)
CONFIG = f"""jetstream: enabled
identity {{ roles {{ {"".join(ROLE.replace("NAME", name) for name in DRIVERS)} }} }}
no_auth_user: admin
accounts {{ A {{ jetstream: enabled, users: [{{user: admin, password: "{PASSWORD}"}}, {USERS}] }} }}
"""
READERS = ("ordered", "durable", "watch")


class LeastRole(ReplicaCase):
    def play_round(self, clients: list[Driven], n: str) -> None:
        for client in clients:
            name = client.library
            client.do(f"round {n}")
            wait_until(lambda c=client: all(n in c.said(reader) for reader in READERS), f"the readers of {name}", PATIENCE)
            self.assertEqual((client.said("streams")[-1], client.said("wider")[-1]), (f"KV_state OBJ_{name} ORDERS", "403"))
            wait_until(lambda name=name: self.admin.insist(f"$JS.API.CONSUMER.INFO.ORDERS.{name}")["num_ack_pending"] == 0, "the ack")

    def test_each_library_works_before_and_after_a_failover(self) -> None:
        here, doomed, _ = self.form(CONFIG)
        self.admin = self.at(here)
        self.stream("ORDERS")
        store = {"num_replicas": 3, "allow_direct": True, "allow_rollup_hdrs": True, "discard": "new"}
        self.admin.create("KV_state", subjects=["$KV.state.>"], max_msgs_per_subject=5, deny_delete=True, **store)
        for name in DRIVERS:
            self.admin.create(f"OBJ_{name}", subjects=[f"$O.{name}.C.>", f"$O.{name}.M.>"], **store)
            self.admin.consumer(name, "ORDERS", filter_subject=f"orders.{name}")
        for subject in ("orders.other", "$KV.state.other"):
            self.admin.store(subject, "hidden")
        streams = self.admin.api("STREAM.NAMES")["streams"]
        for stream in streams:
            self.lead(doomed, stream)
        clients = [Driven(self, name, f"nats://127.0.0.1:{here.server.port}", PASSWORD=PASSWORD) for name in DRIVERS]
        for client in clients:
            client.do("start")
        self.play_round(clients, "1")
        self.kill(doomed)
        self.cluster.await_health()
        for stream in streams:
            wait_until(lambda stream=stream: self.leader(stream) is not doomed, f"another leader of {stream}")
        self.play_round(clients, "2")
        self.assertEqual({text for client in clients for reader in READERS for text in client.said(reader)}, {"1", "2"})
