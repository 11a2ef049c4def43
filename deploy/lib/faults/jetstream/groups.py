"""The replicas of a stream or consumer: who they are, and the requests that change them. Each request may be repeated."""

from typing import Any

from waiting import Timeout, wait_until

from .api import Session, Unavailable

ELECTION_SECONDS = 2


def members(cluster: dict[str, Any]) -> list[str]:
    """The server names in a `cluster` block."""
    names = [cluster.get("leader"), *(replica.get("name") for replica in cluster.get("replicas") or [])]
    return sorted({str(name) for name in names if name})


def voters(cluster: dict[str, Any]) -> list[str]:
    """Returns the members that count towards a quorum."""
    return members({**cluster, "replicas": [replica for replica in cluster.get("replicas") or [] if not replica.get("pending")]})


def cluster_of(session: Session, name: str, kind: str = "STREAM") -> dict[str, Any]:
    """As its leader tells; empty on a single server."""
    cluster: dict[str, Any] = session.ask(f"{kind}.INFO.{name}").get("cluster") or {}
    if cluster.get("replicas") and not cluster.get("leader"):
        raise Unavailable("it has no leader")
    return cluster


def check_settled(session: Session, stream: str) -> None:
    if desired := cluster_of(session, stream).get("desired"):
        raise Unavailable(str(desired.get("status", {}).get("description", "its replicas still move")))


def lead(session: Session, name: str, server: str, kind: str = "STREAM") -> None:
    if cluster_of(session, name, kind).get("leader") == server:
        return
    session.ask(f"{kind}.LEADER.STEPDOWN.{name}", {"placement": {"preferred": server}})
    try:
        wait_until(lambda: session.ask(f"{kind}.INFO.{name}").get("cluster", {}).get("leader") == server, "the election", ELECTION_SECONDS)
    except Timeout:
        raise Unavailable(f"{server} does not take the lead") from None


def scale(session: Session, stream: str, replicas: int) -> None:
    info = session.ask(f"STREAM.INFO.{stream}")
    if info["config"]["num_replicas"] != replicas:
        session.ask(f"STREAM.UPDATE.{stream}", {**info["config"], "num_replicas": replicas})


def remove_peer(session: Session, stream: str, server: str) -> None:
    not_a_member = 10040  # after an attempt whose answer was lost
    session.ask(f"STREAM.PEER.REMOVE.{stream}", {"peer": server}, (not_a_member,))


def remove_server(system: Session, server: str) -> None:
    not_a_member = 10044
    system.ask("SERVER.REMOVE", {"peer": server}, (not_a_member,))
