"""Base class of tests with leaf nodes, and a leaf connection spoken by hand."""

import itertools
import json
import re
import socket
import unittest
from typing import Any

from .client import RawClient, pub
from .cluster_case import ClusterCase, _end, cluster_url
from .server import Server, default_deadline, is_troupe, server_binary, wait_until

_numbers = itertools.count(1)

troupe_only = unittest.skipUnless(is_troupe(server_binary()), "nats-server differs")

ACCOUNTS = """accounts {
  A { users: [{user: a, password: pw}] }
  B { users: [{user: b, password: pw}] }
  SYS { users: [{user: sys, password: pw}] }
}
system_account: SYS
"""


def leaf_port(server: Server) -> int:
    """From the log: the ports file of 2.9 lacks it."""
    return int(wait_until(lambda: re.search(r"leafnode connections on \S+:(\d+)", server.log()), "the leaf port")[1])


def remote(to: Server | int, options: str = "", login: str = "", scheme: str = "nats-leaf", host: str = "127.0.0.1") -> str:
    """One entry of `remotes`."""
    port = to if isinstance(to, int) else leaf_port(to)
    return f'{{ url: "{scheme}://{login + "@" if login else ""}{host}:{port}"\n{options}\n}}'


def leafs(server: Server) -> list[Any]:
    return server.json("/leafz?subs=1")["leafs"] or []


def interest(server: Server) -> list[str]:
    """The filters that the server's leaf connections have announced to it."""
    return [subject for link in leafs(server) for subject in link.get("subscriptions_list", [])]


def config_of(server: Server) -> str:
    with open(server.config_path, encoding="utf-8") as f:
        return f.read()


def change(server: Server, old: str, new: str) -> None:
    """Reloads with a piece of the configuration replaced."""
    assert old in config_of(server)
    server.reload(config_of(server).replace(old, new))


class LeafPeer(RawClient):
    """The test's end of a leaf connection."""

    def hello(self, **connect: Any) -> "LeafPeer":
        if self.info is None:
            self.read_info()
        fields = {"name": f"peer-{next(_numbers)}", "version": "2.15.3", "headers": True, "protocol": 3, "remote_account": "$G"}
        return self.send(f"CONNECT {json.dumps(fields | connect)}\r\n")

    def join(self, **connect: Any) -> "LeafPeer":
        assert self.hello(**connect).read_info()["connect_info"]
        return self

    def greet(self, **info: Any) -> "LeafPeer":
        """As a hub."""
        fields = {"server_id": "by-hand", "client_id": 1, "info_on_connect": True, "headers": True, "nonce": "abc"}
        return self.send(f"INFO {json.dumps(fields | info)}\r\n")

    def line_with(self, beginning: str) -> bytes:
        while not (line := self.read_op()).startswith(beginning.encode()):
            pass
        return line


class LeafCase(ClusterCase):
    """`hub_binary` and `spoke_binary` put another server into that role."""

    hub_binary: str | None = None
    spoke_binary: str | None = None
    has_old_peer = False
    _sites: tuple[tuple[Server, int], ...] = ()

    def _start(self, block: str, more: str, binary: str | None) -> Server:
        # 2.9 takes whole seconds alone.
        reconnect = "" if self.has_old_peer else 'reconnect: "50ms"'
        server = Server("-sd", "{dir}", monitor=True, binary=binary,
                        config=f"server_name: site-{next(_numbers)}\n{more}\nleafnodes {{\n{reconnect}\n{block}\n}}\n")
        self.addCleanup(_end, server)
        if self.has_old_peer:
            self._await_announcements(server, block.count("url:"))
        return server

    def _await_announcements(self, server: Server, remotes: int) -> None:
        """2.9 never announces a subscription that is made while it collects the first list for a connection. That
        list is never empty: it has the subject that finds loops."""
        self._sites += ((server, remotes),)
        ends = 2 * sum(count for _, count in self._sites)
        wait_until(lambda: sum(link["subscriptions"] > 0 for site, _ in self._sites for link in leafs(site)) == ends,
                   f"interest at {ends} ends of leaf connections")

    def hub(self, block: str = "", more: str = "", port: int = -1) -> Server:
        """`block`: more options of leafnodes, `more`: of the file."""
        return self._start(f'listen: "127.0.0.1:{port}"\n{block}', more, self.hub_binary)

    def spoke(self, *remotes: str, block: str = "", more: str = "") -> Server:
        return self._start(f"remotes: [{', '.join(remotes)}]\n{block}", more, self.spoke_binary)

    @staticmethod
    def cluster(name: str, seed: Server | None = None) -> str:
        routes = f'routes: ["{cluster_url(seed)}"]' if seed else ""
        return f'cluster {{ name: {name}, listen: "127.0.0.1:-1"\n{routes}\n}}\n'

    def linked(self, server: Server, count: int = 1) -> list[Any]:
        """The rows of /leafz, once there are so many."""
        try:
            return wait_until(lambda: [rows] if len(rows := leafs(server)) == count else None, f"{count} leaf connections")[0]
        except AssertionError as e:
            raise AssertionError(f"{e}\n{server.log()[-1500:]}") from None

    def user(self, server: Server, name: str) -> RawClient:
        return self.client(server, user=name, headers=True, no_responders=True, **{"pass": "pw"})

    def leaf_peer(self, server: Server) -> LeafPeer:
        return self.enterContext(LeafPeer(leaf_port(server)))

    def listener(self) -> socket.socket:
        """For a hub that is spoken by hand."""
        sock = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        sock.settimeout(default_deadline())
        return sock

    def accept(self, listener: socket.socket) -> LeafPeer:
        return self.enterContext(LeafPeer(0, sock=listener.accept()[0]))

    def listen(self, sender: RawClient, receiver: RawClient, *subscriptions: str) -> None:
        """Subscribes ("filter" or "filter queue") and waits until the sender's server knows. Uses the subject `end`."""
        for one in subscriptions:
            receiver.send(f"SUB {one} {next(_numbers)}\r\n")
        receiver.send("SUB end end\r\n")
        self.reaches(sender, receiver, f"end.{next(_numbers)}")

    def arrivals(self, sender: RawClient, subjects: list[str], *receivers: RawClient) -> list[list[str]]:
        """After `listen`: publishes, and returns the subjects that each receiver got."""
        mark = f"mark-{next(_numbers)}"
        sender.send(b"".join(map(pub, subjects)) + pub("end", mark))
        got: list[list[str]] = [[] for _ in receivers]
        for receiver, seen in zip(receivers, got, strict=True):
            while not (op := receiver.read_op()).endswith(f"{mark}\r\n".encode()):
                if (subject := op.split()[1].decode()) != "end":
                    seen.append(subject)
        return got

    def exchange(self, hub: Server, spoke: Server) -> None:
        """Small and large messages pass both ways, whole and in order."""
        self.linked(spoke)
        one, other = self.client(hub), self.client(spoke)
        bodies = [b"", b"x" * 126, bytes(range(256)) * 1200, b"last"]
        for sender, receiver, subject in ((one, other, "down"), (other, one, "up")):
            self.listen(sender, receiver, subject)
            sender.send(b"".join(pub(subject, body) for body in bodies))
            for body in bodies:
                self.assertTrue(receiver.read_op().split(b"\r\n", 1)[1] == body + b"\r\n")
