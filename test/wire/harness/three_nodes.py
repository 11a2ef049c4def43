"""`run --replicated`: three nodes stand in for the one server of a JetStream test, and streams get three replicas."""

import itertools
import os
from typing import Any, Self

from .client import RawClient, pub
from .jetstream_cluster import JetStreamCluster
from .server import wait_until

_SUBJECT = "three-nodes.fence"


def is_replicated() -> bool:
    return os.environ.get("WIRE_REPLICATED") == "1"


class ThreeNodes(JetStreamCluster):
    """Has the part of `Server` that such tests use. Clients go to the nodes in turn; pages are those of the first."""

    def __init__(self, config: str, store: str) -> None:
        super().__init__(store, [config] * 3)
        self._turns = itertools.cycle(range(3))
        self._probes: dict[str, list[RawClient]] = {}
        self._fences = itertools.count()
        try:
            self.start()
        except BaseException:
            self.kill()
            raise
        self.json, self.http = self.nodes[0].server.json, self.nodes[0].server.http

    def alive(self) -> bool:
        return bool(self.running())

    def wait_log(self, text: str) -> None:
        wait_until(lambda: text in self.log(), f"{text!r} in the log of a node")

    def reload(self, config: str) -> None:
        for node in self.nodes:
            node.reload(config)

    def kill(self) -> None:
        for probe in itertools.chain(*self._probes.values()):
            probe.close()
        super().kill()

    def connection(self, **options: Any) -> "NodeClient":
        return NodeClient(self, next(self._turns), **options)

    def settle(self, origin: int, login: dict[str, Any]) -> None:
        """A message follows all that this node has sent to the others in that account; returns when they have it."""
        probes = self._probes.get(repr(login)) or self._open_probes(login)
        mark = f"fence {next(self._fences)}".encode()
        probes[origin].send(pub(_SUBJECT, mark))
        for probe in probes:
            while not probe.read_op().endswith(mark + b"\r\n"):
                pass

    def await_no_interest(self, subject: str) -> None:
        """Followers apply an update after its answer, and a message is lost if it crosses their unsubscribing."""
        for node in self.nodes:
            wait_until(lambda n=node: not any(sub["subject"].startswith(subject) for sub in n.server.json("/subsz?subs=1").get("subscriptions_list", [])),
                       f"no subscription on {subject}")
        for origin in range(len(self.nodes)):
            self.settle(origin, {})

    def _open_probes(self, login: dict[str, Any]) -> list[RawClient]:
        probes = self._probes[repr(login)] = [RawClient(node.server.port).connect(**login) for node in self.nodes]
        for probe in probes:
            probe.send(f"SUB {_SUBJECT} 1\r\n")
        for sender, receiver in itertools.permutations(probes, 2):
            mark = f"from {probes.index(sender)}".encode()

            def came(sender: RawClient = sender, receiver: RawClient = receiver, mark: bytes = mark) -> bool:
                sender.send(pub(_SUBJECT, mark)).read_to_fence()
                return any(mark in op for op in receiver.read_to_fence())

            wait_until(came, "the routes of an account")
        return probes


class NodeClient(RawClient):
    """Its fence holds for the whole cluster, as on one server: the other nodes know its subscriptions."""

    replicas = 3

    def __init__(self, cluster: ThreeNodes, place: int, **options: Any) -> None:
        super().__init__(cluster.nodes[place].server.port, **options)
        self._cluster, self._place = cluster, place
        self._login: dict[str, Any] = {}

    def connect(self, **options: Any) -> Self:
        self._login = {key: options[key] for key in ("user", "pass") if key in options}
        super().connect(**options)
        return self

    def after_fence(self) -> None:
        self._cluster.settle(self._place, self._login)
