"""Base class of tests with several clusters, and a gateway whose every line is the test's."""

import itertools
import json
import socket
import unittest
from collections.abc import Iterable
from typing import Any

import raw_client

from .client import RawClient
from .cluster_case import ClusterCase, _end, cluster_url
from .route_peer import RoutePeer
from .server import Server, default_deadline, is_troupe, server_binary, wait_until

_names = itertools.count(1)

ACCOUNTS = """system_account: SYS
no_auth_user: a
accounts {
  SYS { users: [{user: sys, password: p}] }
  A { users: [{user: a, password: p}]
      exports: [{stream: "news.>"}, {service: help, latency: {sampling: 100, subject: took}}] }
  B { users: [{user: b, password: p}]
      imports: [{stream: {account: A, subject: "news.>"}, prefix: of}, {service: {account: A, subject: help}, to: ask}] }
  FEW { users: [{user: few, password: p}], limits { max_connections: 2 } }
}"""


class Member(Server):
    """A server of the cluster `cluster`. `remotes` has a URL for each cluster to dial."""

    def __init__(self, cluster: str, remotes: dict[str, str], gateway: str, more: str, binary: str | None, name: str) -> None:
        self.cluster, self.name, self.more = cluster, name or f"{cluster}-{next(_names)}", more
        super().__init__(config=self.config(remotes, gateway), binary=binary, monitor=True)

    def config(self, remotes: dict[str, str], gateway: str = "") -> str:
        listed = ", ".join(f'{{name: {name}, url: "{url}"}}' for name, url in remotes.items())
        return (f"server_name: {self.name}\n{self.more}\n"
                f'gateway {{ name: {self.cluster}, listen: "127.0.0.1:-1", gateways: [{listed}]\n{gateway}\n}}\n')

    @property
    def gateway_port(self) -> int:
        return int(self.json("/varz")["gateway"]["port"])

    def url(self, login: str = "") -> str:
        return f"nats://{login + '@' if login else ''}127.0.0.1:{self.gateway_port}"

    def wait_outbound(self, *clusters: str) -> None:
        wait_until(lambda: set(self.json("/gatewayz")["outbound_gateways"]) == set(clusters), f"{self.name} to dial {clusters}")

    def wait_inbound(self, **counts: int) -> None:
        wait_until(lambda: {name: len(links) for name, links in self.json("/gatewayz")["inbound_gateways"].items()} == counts,
                   f"inbound connections {counts} at {self.name}")


class GatewayPeer(RoutePeer):
    """One end of a gateway connection. It advertises no address unless the test gives one."""

    def __init__(self, wire: Any, cluster: str) -> None:
        self.name, self.cluster, self.wire = f"peer-{next(_names)}", cluster, wire
        self.connect = {"name": f"id-of-{self.name}", "gateway": cluster, "verbose": False}

    def introduction(self, **more: Any) -> dict[str, Any]:
        return {"server_id": f"id-of-{self.name}", "server_name": self.name, "headers": True, "gateway": self.cluster,
                "gateway_nrp": True, "gateway_iom": True, **more}

    def document(self, operation: str) -> Any:
        """The JSON of the next INFO or CONNECT."""
        return json.loads(" ".join(self.line_with(operation)[1:]))

    def welcome(self, **info: Any) -> "GatewayPeer":
        """The handshake of the end that was dialed."""
        self.send_info(**info)
        self.login = self.document("CONNECT")
        self.lines_to_fence()
        return self


class GatewayPort:
    """The gateway port of a scripted cluster."""

    def __init__(self, case: unittest.TestCase, cluster: str) -> None:
        self.case, self.cluster = case, cluster
        self.socket = socket.create_server(("127.0.0.1", 0))
        self.socket.settimeout(default_deadline())
        case.addCleanup(self.socket.close)
        self.address = f"127.0.0.1:{self.socket.getsockname()[1]}"

    def url(self) -> str:
        return f"nats://{self.address}"

    def accept(self) -> GatewayPeer:
        wire = raw_client.RawClient(0, deadline=default_deadline(), auto_pong=False, sock=self.socket.accept()[0])
        self.case.addCleanup(wire.close)
        return GatewayPeer(wire, self.cluster)


class GatewayCase(ClusterCase):
    def member(self, cluster: str, dials: Iterable[Member | GatewayPort] | dict[str, str] = (), *, gateway: str = "",
               more: str = "", binary: str | None = None, name: str = "", routes: Iterable[Server] | None = None) -> Member:
        """`gateway`: more options of that block, `more`: of the file. With `routes` it has a cluster block."""
        remotes = dials if isinstance(dials, dict) else {other.cluster: other.url() for other in dials}
        if routes is not None:
            more += f'\ncluster {{ name: {cluster}, listen: "127.0.0.1:-1", routes: {json.dumps([cluster_url(r) for r in routes])} }}'
        server = Member(cluster, remotes, gateway, more, binary, name)
        self.addCleanup(_end, server)
        return server

    def gateway_peer(self, server: Member, cluster: str = "far") -> GatewayPeer:
        """A connection to the server's gateway port on which nothing was said yet."""
        peer = GatewayPeer(RawClient(server.gateway_port, auto_pong=False), cluster)
        self.addCleanup(peer.close)
        return peer

    def login(self, server: Server, user: str = "a") -> RawClient:
        return self.client(server, headers=True, no_responders=True, user=user, **{"pass": "p"})

    def only_troupe(self) -> None:
        if not is_troupe(server_binary()):
            self.skipTest("nats-server differs here")
