"""The nodes of a JetStream cluster. Each keeps its name, route port and store over its restarts."""

import json
import os
import signal
from collections.abc import Iterable
from typing import Any

from .server import Server, Timeout, free_port, wait_until


class Node:
    """`config` and `routes` may be changed between two runs."""

    def __init__(self, name: str, store: str, config: str) -> None:
        self.name, self.store, self.config = name, store, config
        self.url = f"nats://127.0.0.1:{free_port()}"
        self.routes: list[Node] = []
        self.cluster = "west"  # empty: it has no cluster block
        self.cluster_options = ""
        self.is_up = False
        self.binary: str | None = None
        self.env: dict[str, str] = {}
        self.flags: list[str] = []
        self.server: Server

    def __repr__(self) -> str:
        return self.name

    def _file(self) -> str:
        if not self.cluster:
            return self.config
        routes = ", ".join(f'"{node.url}"' for node in self.routes)
        listen = self.url.removeprefix("nats://")
        return f'{self.config}\ncluster {{ name: {self.cluster}, listen: "{listen}", routes: [{routes}]\n{self.cluster_options} }}\n'

    def start(self) -> None:
        assert not self.is_up, f"{self} runs already"
        self.server = Server("-n", self.name, "-sd", self.store, *self.flags, config=self._file(), monitor=True, binary=self.binary, env=self.env)
        self.is_up = True

    def reload(self, config: str) -> None:
        self.config = config
        self.server.reload(self._file())

    def kill(self) -> None:
        if self.is_up:
            self.is_up = False
            self.server.kill()

    def stop(self) -> None:
        """Fails unless it lived until now and ends with exit code 0."""
        if self.is_up:
            self.is_up = False
            self.server.signal(signal.SIGCONT)
            self.server.stop()

    def trouble(self) -> str:
        """The error of /healthz."""
        return str(json.loads(self.server.http("/healthz")[2]).get("error", ""))

    def problems(self) -> list[str]:
        return [one["kind"] for one in self.server.json("/statusz")["problems"]]

    def meta(self) -> Any:
        return self.server.json("/jsz").get("meta_cluster", {})


class JetStreamCluster:
    """Nodes n0, n1 and so on, each with routes to all, as in the Helm chart. None runs yet."""

    def __init__(self, folder: str, configs: Iterable[str]) -> None:
        self.nodes = [Node(f"n{n}", os.path.join(folder, f"n{n}"), config) for n, config in enumerate(configs)]
        for node in self.nodes:
            node.routes = list(self.nodes)

    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.is_up]

    def start(self, *nodes: Node) -> None:
        """Starts these, or all, and waits for the health of the cluster."""
        for node in nodes or self.nodes:
            node.start()
        self.await_health()

    def await_health(self, nodes: list[Node] | None = None) -> None:
        """Until these, or all that run, are healthy, see each other and know one meta leader."""
        nodes = nodes or self.running()

        def is_formed() -> bool:
            if any(node.trouble() for node in nodes):
                return False
            metas = [node.meta() for node in nodes]
            seen = ({peer["name"] for peer in meta.get("replicas", []) if not peer.get("offline")} for meta in metas)
            return (len({meta.get("leader") for meta in metas}) == 1
                    and all(names | {node.name} >= {n.name for n in nodes} for node, names in zip(nodes, seen, strict=True)))

        try:
            wait_until(is_formed, "a healthy cluster")
        except Timeout as e:
            raise Timeout(f"{e}: {[(node, node.trouble(), node.meta()) for node in nodes]}\n{self.log()[-6000:]}") from None

    def log(self) -> str:
        return "".join(node.server.log() for node in self.running())

    def kill(self) -> None:
        for node in self.nodes:
            node.kill()

    def stop(self) -> None:
        try:
            for node in self.nodes:
                node.stop()
        finally:
            self.kill()
