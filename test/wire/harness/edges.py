"""Leaf nodes with domains of their own, whose disks return to old images, and a hub that copies their streams."""

import shutil
import signal
from typing import Any

from .jetstream_cluster import Node
from .replica_case import Caller, ReplicaCase
from .server import free_port, wait_until


def hub_config(port: int) -> str:
    return f'jetstream {{ domain: hub }}\nleafnodes {{ listen: "127.0.0.1:{port}" }}\n'


class Edge(Node):
    """Its name is its domain."""

    def __init__(self, name: str, folder: str, hub_ports: list[int]) -> None:
        urls = ", ".join(f'"nats-leaf://127.0.0.1:{port}"' for port in hub_ports)
        self.offline = f"jetstream {{ domain: {name} }}\n"
        self.online = self.offline + f'leafnodes {{ reconnect: "100ms", remotes: [{{ urls: [{urls}] }}] }}\n'
        super().__init__(name, f"{folder}/store", self.online)
        self.cluster, self.image = "", f"{folder}/image"

    def take_image(self) -> None:
        self.server.signal(signal.SIGSTOP)
        shutil.copytree(self.store, self.image)
        self.server.signal(signal.SIGCONT)

    def restart(self, config: str, rewinds: bool = False) -> None:
        self.kill()
        if rewinds:
            shutil.rmtree(self.store)
            shutil.copytree(self.image, self.store)
        self.config = config
        self.start()


class EdgeCase(ReplicaCase):
    """The hub's stream ALL copies the edge's stream Q, whose subjects are q.*."""

    edge_binary: str | None = None

    def setUp(self) -> None:
        self.leaf_port = free_port()
        (self.hub,) = self.plan([hub_config(self.leaf_port)])
        self.hub.cluster = ""
        self.edge = Edge("edge", self.folder(), [self.leaf_port])
        self.edge.binary = self.edge_binary
        self.addCleanup(self.edge.kill)
        self.hub.start()
        self.edge.start()

    @staticmethod
    def origin(**more: Any) -> Any:
        return {"name": "Q", "external": {"api": "$JS.edge.API"}, **more}

    def declare(self, verb: str, **config: Any) -> None:
        self.assertNotIn("error", self.at(self.hub).api(f"STREAM.{verb}.ALL", {"name": "ALL", **config}))

    def send(self, bodies: list[bytes], subject: str = "q.a") -> None:
        for body in bodies:
            self.assertNotIn("error", self.at(self.edge).publish(subject, body))

    def state(self, client: Caller, stream: str) -> Any:
        return client.api(f"STREAM.INFO.{stream}")["state"]

    def await_copies(self, bodies: list[bytes]) -> None:
        """The last body has to be new."""
        wait_until(lambda: bodies[-1] in self.at(self.hub).bodies("ALL").values(), f"the copy of {bodies[-1]!r}")
        self.assertEqual(list(self.at(self.hub).bodies("ALL").values()), bodies)

    def await_empty_origin(self) -> None:
        wait_until(lambda: self.state(self.at(self.edge), "Q")["messages"] == 0, "the confirmation of all copies")

    def restart_hub(self) -> None:
        self.hub.kill()
        self.hub.start()


def numbered(word: str, count: int) -> list[bytes]:
    return [f"{word} {n}".encode() for n in range(count)]
