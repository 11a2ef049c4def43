"""JetStream clusters in several regions. Their gateways and leaf connections pass proxies, which delay or cut them."""

import json
from typing import Any

from faults.proxy import Proxies
from faults.scenario import Fault

from .jetstream_cluster import Node
from .replica_case import Caller, ReplicaCase
from .server import free_port, wait_until

ACCOUNTS = """accounts { A { jetstream: enabled, users: [{user: a, password: a}] }, SYS { users: [{user: sys, password: sys}] } }
system_account: SYS
no_auth_user: a
"""
PATIENCE = 30


class RegionCase(ReplicaCase):
    def regions(self, **sizes: int) -> list[list[Node]]:
        """Nodes that do not run yet, named after their clusters. A region of one has no cluster block."""
        self.proxies = Proxies(lambda: {node.server.process.pid: node.name for node in self.cluster.running()})
        self.addCleanup(self.proxies.close)
        nodes = iter(self.plan([ACCOUNTS + "jetstream {}\n"] * sum(sizes.values())))
        regions = [[next(nodes) for _ in range(size)] for size in sizes.values()]
        for name, region in zip(sizes, regions, strict=True):
            for number, node in enumerate(region):
                node.name, node.cluster, node.routes = f"{name}{number}", name if len(region) > 1 else "", region
        return regions

    def set_jetstream(self, region: list[Node], options: str) -> None:
        for node in region:
            head, _, rest = node.config.partition("jetstream {")
            node.config = f"{head}jetstream {{{options}}}{rest.partition('}')[2]}"

    def _listen(self, node: Node) -> tuple[str, str]:
        """The options of a listener behind a proxy, and its address."""
        port, advertised = free_port(), free_port()
        self.proxies.open(node.name, advertised, port)
        return f'listen: "127.0.0.1:{port}", advertise: "127.0.0.1:{advertised}"', f"127.0.0.1:{advertised}"

    def add_gateways(self, *regions: list[Node]) -> None:
        at = {node: self._listen(node) for region in regions for node in region}
        remotes = ", ".join(f"{{name: {region[0].cluster}, urls: {json.dumps(['nats://' + at[node][1] for node in region])}}}"
                            for region in regions)
        for node, (listener, _) in at.items():
            node.config += f"gateway {{ name: {node.cluster}, {listener}, gateways: [{remotes}] }}\n"

    def add_leaf(self, hub: list[Node], leaf: list[Node], *accounts: str) -> None:
        at = {node: self._listen(node) for node in hub}
        for node, (listener, _) in at.items():
            node.config += f"leafnodes {{ {listener} }}\n"
        remotes = ", ".join(f"{{account: {name}, urls: {json.dumps([f'nats://{name.lower()}:{name.lower()}@' + one[1] for one in at.values()])}}}"
                            for name in accounts)
        for node in leaf:
            node.config += f"leafnodes {{ remotes: [{remotes}] }}\n"

    def between(self, one: list[Node], other: list[Node], kind: str = "", delay: float = 0) -> None:
        """`kind`: cut, silence or delay; without one the links are well again."""
        self.proxies.apply([(a.name, b.name) for a in one for b in other], Fault(kind, (), 0, delay=delay) if kind else None)

    def start_regions(self, *regions: list[Node]) -> None:
        nodes = [node for region in regions for node in region]
        for node in nodes:
            node.start()
        self.await_one_cluster(nodes)

    def await_one_cluster(self, nodes: list[Node]) -> None:
        def is_whole(node: Node) -> bool:
            return not node.trouble() and sum(not peer.get("offline") for peer in node.meta().get("replicas", [])) == len(nodes) - 1

        wait_until(lambda: all(map(is_whole, nodes)), f"one JetStream cluster of {nodes}", PATIENCE)

    def make(self, at: Node, name: str, **config: Any) -> Any:
        """Returns its cluster block."""
        if "mirror" not in config:
            config["subjects"] = [name.lower() + ".>"]
        answer = self.at(at).insist(f"$JS.API.STREAM.CREATE.{name}", {"name": name, "num_replicas": 3, **config})
        self.assertNotIn("error", answer)
        return answer.get("cluster")

    def send_to(self, a: Caller, stream: str, region: list[Node]) -> None:
        """Returns when it has moved."""
        config = a.insist(f"$JS.API.STREAM.INFO.{stream}")["config"]
        self.assertNotIn("error", a.api(f"STREAM.UPDATE.{stream}", {**config, "placement": {"cluster": region[0].cluster}}))

        def has_arrived() -> bool:
            group = a.insist(f"$JS.API.STREAM.INFO.{stream}")["cluster"]
            return "desired" not in group and {group.get("leader"), *(peer["name"] for peer in group["replicas"])} == {n.name for n in region}

        wait_until(has_arrived, f"{stream} in {region}", PATIENCE)
