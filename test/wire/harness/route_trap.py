"""Relays the routes of a cluster, and holds them all while a test acts on a chosen message."""

import contextlib
import json
import re
import socket
import threading
import time
from collections.abc import Callable, Iterable

from .balancer import Balancer
from .jetstream_cluster import Node


class RouteTrap(contextlib.ExitStack):
    def __init__(self) -> None:
        super().__init__()
        self._lock = threading.RLock()
        self._relays: dict[Node, Node] = {}
        self._awaited: list[bytes] = []
        self._action: Callable[[], None] = lambda: None
        self._drops = False
        self._sources: list[tuple[str, socket.socket]] = []  # by the name of the server that sends
        self._isolated = ""
        self.lost: bytes | None = None  # no message with this text arrives, whatever is armed
        self.slow_interest: bytes | None = None  # a route stalls before it announces this subject

    def insert(self, nodes: list[Node]) -> None:
        """Before they start. All routes to them then pass the trap."""
        for node in nodes:
            port = self.enter_context(_Relay(self)).serve(int(node.url.rsplit(":", 1)[1])).port
            node.cluster_options += f'advertise: "127.0.0.1:{port}"\n'
            self._relays[node] = Node(node.name, "", "")
            self._relays[node].url = f"nats://127.0.0.1:{port}"
        for node in nodes:
            node.routes = [self._relays[other] for other in node.routes if other is not node]

    def arm(self, patterns: Iterable[bytes], action: Callable[[], None], drops: bool = False) -> None:
        """Messages have to match in this order, from their subjects on. The last one arrives after the action;
        with `drops`, none of its kind does until `disarm`. The action may arm the trap again."""
        with self._lock:
            self._awaited, self._action, self._drops = list(patterns), action, drops

    def disarm(self) -> None:
        self.arm([], lambda: None)

    def isolate(self, name: str) -> None:
        """Closes the routes of this server, and refuses new ones until the next call. An empty name isolates none."""
        with self._lock:
            self._isolated = name
            for source in (one for sender, one in self._sources if sender == name):
                with contextlib.suppress(OSError):
                    source.shutdown(socket.SHUT_RDWR)

    def admits(self, name: str, source: socket.socket) -> bool:
        with self._lock:
            self._sources.append((name, source))
            return name != self._isolated

    def passes(self, message: bytes) -> bool:
        with self._lock:
            if self.lost and self.lost in message:
                return False
            if not self._awaited or not re.match(rb"[RH]MSG (\S+ )?" + self._awaited[0], message, re.DOTALL):
                return True
            if len(self._awaited) > 1:
                del self._awaited[0]
                return True
            action, self._action = self._action, lambda: None
            action()
            return not self._drops


class _Relay(Balancer):
    request_queue_size = 64

    def __init__(self, trap: RouteTrap) -> None:
        super().__init__()
        self.trap = trap

    def _carry(self, source: socket.socket, sink: socket.socket) -> None:
        with contextlib.suppress(OSError), source.makefile("rb") as reader:
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (op := reader.readline()).endswith(b"\n"):
                if op[1:5] == b"MSG ":
                    op += reader.read(int(op.split()[-1]) + 2)
                    if not self.trap.passes(op):
                        continue
                elif op.startswith(b"INFO ") and (name := json.loads(op[5:]).get("server_name")) and not self.trap.admits(name, source):
                    break
                elif op.startswith(b"RS+ ") and self.trap.slow_interest in op.split():
                    time.sleep(0.3)
                sink.sendall(op)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
