"""A JetStream cluster of real processes, with the faults of deploy/faults. For the client tests and bench/replicas."""

import contextlib
import json
import shutil
import tempfile
from collections.abc import Iterator
from typing import Any, Self

from faults import pages
from faults.cluster import Node, create, plan
from faults.injector import LocalNodes
from faults.proxy import Proxies
from faults.scenario import LINK_FAULTS, Fault

from .client import RawClient, pub
from .server import Timeout, free_port, server_binary, wait_until

PATIENCE = 60
UNAVAILABLE = (10005, 10008)  # no peers for a placement yet, no leader
ROUTES_TO_A_PEER = 4  # the default pool, and the system account's


class FaultCluster(LocalNodes):
    """Nodes n1, n2 ... on their defaults. Faults of links need `proxied`, which leads all routes through this process.
    `more` is added to each configuration."""

    def __init__(self, binary: str, count: int = 3, proxied: bool = True, more: str = "") -> None:
        nodes = plan([binary], count, 0)
        for node in nodes:
            node.jetstream, node.advertised = True, free_port() if proxied else node.route_port
            node.extra_config = more
        self.cluster = create(tempfile.mkdtemp(prefix="troupe-replicas-"), nodes, own_session=False)
        self.addresses = {node.name: node.address for node in nodes}
        self.proxies = Proxies(lambda: {node.process.pid: node.name for node in nodes if node.process})
        self.proxied = proxied
        self.down: set[str] = set()
        self.clocks, self.unsupervised, self.cold_store = {}, [], None

    def __enter__(self) -> Self:
        try:
            for node in self.cluster.nodes:
                self.start(node)
            self.wait_healthy()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
        shutil.rmtree(self.cluster.folder)

    @classmethod
    @contextlib.contextmanager
    def of_test(cls, count: int = 3, proxied: bool = True, more: str = "") -> Iterator["FaultCluster"]:
        """Of the server under test. A failure shows the nodes' logs, and a node that ends by itself is one."""
        with cls(server_binary(), count, proxied, more) as nodes:
            try:
                yield nodes
                assert not nodes.deaths(), nodes.deaths()
            except (AssertionError, OSError) as e:
                e.add_note("\n".join([*nodes.deaths(), nodes.logs()]))
                raise

    def start(self, node: Node, server: str | None = None) -> None:
        if self.proxied:
            super().start(node, server)
        else:
            self.down.discard(node.name)
            self.cluster.start_node(node, server)

    @contextlib.contextmanager
    def fault(self, kind: str, *names: str) -> Iterator[None]:
        """A kind of deploy/faults, or "wipe": a kill after which the node returns with an empty disk."""
        fault = Fault("kill" if kind == "wipe" else kind, names, 0)
        if kind in LINK_FAULTS:
            self._wait_routes()
        self.begin(fault)
        if kind == "wipe":
            shutil.rmtree(self.cluster.store(self.cluster.node(names[0])))
        yield
        self.end(fault)

    def _wait_routes(self) -> None:
        """During a fault the proxies refuse further routes of all links that have one, so a pool would stay incomplete."""
        def complete(node: Node) -> bool:
            return (pages.fetch(node.monitor, "routez") or {}).get("num_routes") == ROUTES_TO_A_PEER * (len(self.addresses) - 1)

        wait_until(lambda: all(map(complete, self.cluster.nodes)), "all routes", PATIENCE)

    def pids(self) -> list[int]:
        return [node.process.pid for node in self.cluster.nodes if node.process]

    def others(self, name: str) -> list[str]:
        return [other for other in self.addresses if other != name]

    def url(self, name: str) -> str:
        return f"nats://127.0.0.1:{self.addresses[name].port}"

    def logs(self, lines: int = 40) -> str:
        return "\n".join(f"{node.name}:\n{self.cluster.last_words(node, lines)}" for node in self.cluster.nodes)

    def api(self, call: str, at: str = "n1", **request: Any) -> Any:
        """Repeats the request until a leader answers it."""
        def answer() -> Any:
            with contextlib.suppress(Timeout), RawClient(self.addresses[at].port, deadline=4).connect() as client:
                client.send(b"SUB answer 1\r\n" + pub(f"$JS.API.{call}", json.dumps(request) if request else "", "answer"))
                got = json.loads(client.read_op().split(b"\r\n")[1])
                return None if got.get("error", {}).get("err_code") in UNAVAILABLE else got

        got = wait_until(answer, f"an answer to {call}", PATIENCE)
        assert "error" not in got, got
        return got

    def leader(self, stream: str, consumer: str = "") -> str:
        call = f"CONSUMER.INFO.{stream}.{consumer}" if consumer else f"STREAM.INFO.{stream}"
        return str(wait_until(lambda: self.api(call)["cluster"].get("leader"), f"a leader in {call}", PATIENCE))

    def lead_at(self, name: str, *streams: str) -> None:
        for stream in streams:
            wait_until(lambda stream=stream: name in self.current(stream), f"{name} to be current in {stream}", PATIENCE)
            if self.leader(stream) != name:
                self.api(f"STREAM.LEADER.STEPDOWN.{stream}", placement={"preferred": name})
                wait_until(lambda stream=stream: self.leader(stream) == name, f"{name} to lead {stream}", PATIENCE)

    def current(self, stream: str) -> set[str]:
        """The leader, and the replicas that have caught up with it and vote."""
        group = self.api(f"STREAM.INFO.{stream}")["cluster"]
        if not group.get("leader"):
            return set()
        return {group["leader"], *(one["name"] for one in group["replicas"] if one["current"] and not one.get("pending"))}

    def wait_current(self, *streams: str) -> None:
        """For streams with a replica on each node."""
        self.wait_healthy()
        wait_until(lambda: all(self.current(s) == set(self.addresses) for s in streams), f"current replicas of {streams}", PATIENCE)

    def wait_healthy(self) -> None:
        """Returns when /healthz is good on all nodes, as a rolling restart does before it takes the next one."""
        for node in self.cluster.nodes:
            wait_until(lambda node=node: pages.healthy(node.monitor), f"/healthz of {node.name}", PATIENCE)
