"""A route that is spoken by hand, and beats as a member of an earlier release does."""

import contextlib
import json
import threading
from collections.abc import Iterator

from .jetstream_cluster import Node
from .route_peer import RoutePeer


@contextlib.contextmanager
def older_member(node: Node) -> Iterator[None]:
    """Answers each beat of the node with one of the server "older", in its domain and at its level."""
    peer = RoutePeer(int(node.url.rsplit(":", 1)[1]), "older", node.cluster).join(go="troupe 1", troupe_jetstream="off")
    peer.wire.send("RS+ $SYS $NRG.T.beat.>\r\n")
    ended = threading.Event()

    def answer() -> None:
        while not ended.is_set():
            subject = peer.line_with("RMSG $SYS $NRG.T.beat.")[2]
            beat = json.loads(peer.next_line())
            text = json.dumps({**beat, "node": 1, "name": "older", "awaits_floor": False})
            peer.wire.send(f"RMSG $SYS {subject} {len(text)}\r\n{text}\r\n")

    thread = threading.Thread(target=answer, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
        peer.wire.close()
