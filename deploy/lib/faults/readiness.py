"""Whether a cluster is as it should be. Messages between all nodes are the proof; pages that exist have to agree."""

import ssl
import time

from raw_client import Closed, pub
from waiting import Timeout

from . import pages, tls
from .address import FAILURES, Address, connect
from .mesh import silent_pairs
from .text import plain

PROBE_SECONDS = 2


def _cause(failure: Exception, address: Address) -> str:
    if isinstance(failure, ConnectionRefusedError):
        return "nothing listens there"
    if isinstance(failure, ssl.SSLCertVerificationError):
        return f"its certificate is not trusted: {plain(failure.verify_message)} (check NATS_CA and the host in the URL)"
    cause = plain(str(failure))
    if "CERTIFICATE_REQUIRED" in cause:
        return tls.NEEDS_CERTIFICATE
    if address.tls and tls.comes_first():
        return f"{cause} (TROUPE_TLS_FIRST needs handshake_first on the server)" if "WRONG_VERSION_NUMBER" in cause else cause
    if isinstance(failure, Timeout | Closed):
        return f"{cause} (if it has handshake_first, use a tls:// URL and set TROUPE_TLS_FIRST=1)"
    return cause


def unreachable(nodes: dict[str, Address]) -> list[str]:
    """The nodes that take no client after a moment's grace, each with the cause."""
    end = time.monotonic() + PROBE_SECONDS
    while True:
        found = []
        for name, address in nodes.items():
            try:
                connect(address, "probe").close()
            except FAILURES as e:
                found.append(f"{name} takes no client at {address}: {_cause(e, address)}")
        if not found or time.monotonic() > end:
            return found
        time.sleep(0.2)


def denial(address: Address, prefix: str) -> str | None:
    """The server's error if the login may not use the test subjects. None also if the node is down."""
    subject = f"{prefix}.mesh.probe"
    try:
        with connect(address, "probe") as client:
            client.send(pub(subject) + f"SUB {subject} 1\r\nPING\r\n".encode())
            while (op := client.read_op()) != b"PONG\r\n":
                if op.startswith(b"-ERR 'Permissions Violation"):
                    return plain(op[4:].decode(errors="replace").strip(" '\r\n"))
    except FAILURES:
        pass
    return None


def cluster_of(monitor: str | None) -> str | None:
    """None: the node does not say."""
    varz = pages.fetch(monitor, "varz")
    cluster = varz.get("cluster") if isinstance(varz, dict) else None
    return str(cluster.get("name", "")) if isinstance(cluster, dict) else None


def troubles(nodes: dict[str, Address], monitors: dict[str, str | None], subject: str, deadline: float,
             known: list[str]) -> list[str]:
    """Repeats the check until it finds no fault outside `known`, or the deadline; returns the faults that are left."""
    end = time.monotonic() + deadline
    while True:
        found = [f"no message passes from {a} to {b}" for a, b in silent_pairs(nodes, PROBE_SECONDS, subject)]
        clusters = {name: cluster_of(monitor) for name, monitor in monitors.items()}
        for name, monitor in monitors.items():
            status, _ = pages.answer(monitor, "healthz")
            if status not in (0, 200, 404):  # 0 and 404: there is no such page, and messages have to do
                found.append(f"/healthz of {name} answers with {status}")
            # A server without this page, or without its content yet, shows no peers at all.
            peers = pages.peers(monitor)
            elsewhere = sum(cluster not in (None, clusters[name]) for cluster in clusters.values())
            if peers and len(peers) < len(nodes) - elsewhere - 1:
                found.append(f"/routez of {name} shows only {', '.join(sorted(peers))}")
        if set(found) <= set(known) or time.monotonic() > end:
            return found
        time.sleep(0.2)
