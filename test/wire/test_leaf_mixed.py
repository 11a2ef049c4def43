"""Leaf connections with nats-server, a recent one and Debian's 2.9, as hub and as spoke."""

import unittest

from harness import leaf_scenarios, peer


def with_peer(scenarios: type, role: str, old: bool) -> type:
    def find_peer(cls: type) -> None:
        binary = peer.debian_go_server() if old else peer.recent_go_server()
        if not binary:
            raise unittest.SkipTest("that nats-server is not to be had")
        setattr(cls, f"{role}_binary", binary)

    name = f"{scenarios.__name__}With{'Old' if old else 'Go'}{role.title()}"
    return type(name, (scenarios,), {"setUpClass": classmethod(find_peer), "has_old_peer": old, "__module__": __name__})


globals().update({case.__name__: case for case in (
    with_peer(scenarios, role, old)
    for scenarios in (leaf_scenarios.Pair, leaf_scenarios.Clusters, leaf_scenarios.Domains)
    for role in ("hub", "spoke") for old in (False, True))})
