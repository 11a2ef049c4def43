"""A thousand leaf connections at one hub: their memory, and their return after the hub's restart."""

import resource
import sys

from harness import Server, free_port, wait_until
from harness.leaf_case import LeafCase, remote, troupe_only

COUNT = 1000


@troupe_only
class Crowd(LeafCase):
    """One process plays all leaf nodes, each with an account of its own, and with the default compression and pace."""

    def setUp(self) -> None:
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))

    def all_there(self, end: Server) -> None:
        wait_until(lambda: end.log().count("Leafnode connection created") >= COUNT, "all dials", 60)
        wait_until(lambda: sum(row["subscriptions"] > 0 for row in end.json("/leafz")["leafs"]) == COUNT, "all leaf nodes", 60)

    def test_memory_and_return(self) -> None:
        port, block = free_port(), "isolate: true, authorization { timeout: 30 }"
        hub = self.hub(block, port=port)
        empty = hub.own_memory_kib()
        remotes = ",".join(remote(port, f"account: E{i}") for i in range(COUNT))
        crowd = self.start(monitor=True,
                           config=f"accounts {{ {', '.join(f'E{i} {{}}' for i in range(COUNT))} }}\nleafnodes {{ remotes: [{remotes}] }}")
        self.all_there(crowd)  # a page of the hub would take memory there
        each = (hub.own_memory_kib() - empty) * 1024 // COUNT
        self.all_there(hub)
        with_page = (hub.own_memory_kib() - empty) * 1024 // COUNT
        hub.kill()
        hub = self.hub(block, port=port)
        self.all_there(hub)
        took = hub.cpu_seconds()
        print(f"{each} bytes for each leaf connection, {with_page} after /leafz; all back after {took:.1f} s of CPU", file=sys.stderr)
        self.assertLess(with_page, 100_000)
        self.assertLess(took, 10)
        self.assertLess(hub.log().count("Leafnode connection created"), 2 * COUNT)
