"""Which nodes have JetStream, and which of them replicate with each other."""

from dataclasses import dataclass

from .address import FAILURES, Address, connect
from .jetstream.groups import members
from .layout import manual
from .pages import fetch

REMEDY = ("They are not one JetStream cluster of Troupe nodes, as far as their /jsz shows, and Troupe joins none of nats-server: "
          f"{manual('docs/guides/rolling-upgrade.md')} has the steps")


@dataclass(frozen=True)
class JetStream:
    of_troupe: bool
    server: str
    members: frozenset[str] = frozenset()  # of its meta group, by their server names
    clustered: bool = False  # also if it may be, and its monitor does not answer

    def replicates_with(self, other: "JetStream") -> bool:
        return self.of_troupe and other.of_troupe and other.server in self.members


def jetstream_of(address: Address, monitor: str | None) -> JetStream | None:
    """By /jsz, else by the greeting. None: it is off, or the node is down."""
    try:
        with connect(address, "jetstream") as client:
            info = client.info
    except FAILURES:
        info = {}
    of_troupe = str(info.get("go", "")).startswith("troupe")
    server = str(info.get("server_name", ""))
    page = fetch(monitor, "jsz")
    if not isinstance(page, dict):
        return JetStream(of_troupe, server, clustered=bool(monitor and info.get("cluster"))) if info.get("jetstream") else None
    if not isinstance(page.get("config"), dict) or page.get("disabled"):
        return None
    meta = page.get("meta_cluster") or {}
    return JetStream(of_troupe, server, frozenset(members(meta)), bool(meta))


def survey(addresses: dict[str, Address], monitors: dict[str, str | None]) -> dict[str, JetStream]:
    return {name: found for name, address in addresses.items() if (found := jetstream_of(address, monitors[name]))}


def sharing(name: str, nodes: dict[str, JetStream]) -> list[str]:
    """The other nodes with a JetStream apart from this one's, if it has one."""
    return [other for other in nodes if other != name and not nodes[name].replicates_with(nodes[other])] if name in nodes else []
