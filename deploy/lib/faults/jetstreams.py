"""Which nodes have JetStream. Troupe does not replicate, so its JetStream must be the only one in a cluster, whatever the domains."""

from dataclasses import dataclass

from .address import FAILURES, Address, connect
from .pages import fetch

REMEDY = ("Troupe does not replicate streams: each of these nodes would answer requests and keep streams of its own. Move the "
          "streams to one node and switch JetStream off on the others first")


@dataclass(frozen=True)
class JetStream:
    of_troupe: bool


def jetstream_of(address: Address, monitor: str | None) -> JetStream | None:
    """By /jsz, else by the greeting. None: it is off, or the node is down."""
    try:
        with connect(address, "jetstream") as client:
            info = client.info
    except FAILURES:
        info = {}
    of_troupe = str(info.get("go", "")).startswith("troupe")
    page = fetch(monitor, "jsz")
    if not isinstance(page, dict):
        return JetStream(of_troupe) if info.get("jetstream") else None
    return JetStream(of_troupe) if isinstance(page.get("config"), dict) and not page.get("disabled") else None


def survey(addresses: dict[str, Address], monitors: dict[str, str | None]) -> dict[str, JetStream]:
    return {name: found for name, address in addresses.items() if (found := jetstream_of(address, monitors[name]))}


def sharing(name: str, nodes: dict[str, JetStream]) -> list[str]:
    """The other nodes with JetStream, if this one has it."""
    return [other for other in nodes if other != name] if name in nodes else []
