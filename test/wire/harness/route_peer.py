"""A server as other servers see it, spoken by hand: the test decides about every line."""

import itertools
import json
from typing import Any

from .client import RawClient

_numbers = itertools.count(1)


class RoutePeer:
    """Connects to a route port. `hello` makes it a route; everything else is the test's."""

    def __init__(self, port: int, name: str = "", cluster: str = "west", **connect: Any) -> None:
        self.name = name or f"peer-{next(_numbers)}"
        self.cluster = cluster
        self.connect = {"name": f"id-of-{self.name}", "cluster": cluster, "headers": True, "echo": True, **connect}
        self.wire = RawClient(port, auto_pong=False)

    def introduction(self, **more: Any) -> dict[str, Any]:
        return {"server_id": f"id-of-{self.name}", "server_name": self.name, "version": "2.15.3", "proto": 2, "host": "127.0.0.1",
                "port": 1, "headers": True, "max_payload": 1048576, "cluster": self.cluster, **more}

    def send_info(self, **more: Any) -> None:
        self.wire.send(f"INFO {json.dumps(self.introduction(**more))}\r\n")

    def hello(self, **info: Any) -> "RoutePeer":
        self.wire.read_info()
        self.wire.send(f"CONNECT {json.dumps(self.connect)}\r\n")
        self.send_info(**info)
        return self

    def join(self, **info: Any) -> "RoutePeer":
        """hello, and the answer that only a route gets."""
        self.hello(**info).wire.send("PING\r\n")
        while self.wire.read_line() != b"PONG\r\n":
            pass
        return self

    def next_line(self) -> bytes:
        """PINGs are answered, and no line."""
        while (line := self.wire.read_line()) == b"PING\r\n":
            self.wire.send(b"PONG\r\n")
        return line

    def lines_to_fence(self) -> list[bytes]:
        """PING; all lines before its PONG."""
        self.wire.send("PING\r\n")
        return list(iter(self.next_line, b"PONG\r\n"))

    def line_with(self, beginning: str) -> list[str]:
        """The words of the next line that begins so."""
        while not (line := self.next_line()).startswith(beginning.encode()):
            pass
        return line.decode().split()

    def close(self) -> None:
        self.wire.close()
