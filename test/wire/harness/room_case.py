"""Base class of tests of a JetStream cluster whose servers run out of room."""

import os
import pathlib
import shlex
import subprocess
from typing import Any

from .client import pub
from .jetstream_accounts import code
from .jetstream_cluster import Node
from .replica_case import ON, ReplicaCase
from .server import server_binary, wait_until

MB = 1 << 20
NO_ROOM = 10023
BODY = os.urandom(MB // 8)


class RoomCase(ReplicaCase):
    def on_volumes(self, *megabytes: int, config: str = ON) -> list[Node]:
        """Each store is a tmpfs in a mount namespace of its server, and ends with it."""
        nodes = self.plan([config] * len(megabytes))
        for node, size in zip(nodes, megabytes, strict=True):
            os.makedirs(node.store)
            mount = ["unshare", "-m" if os.geteuid() == 0 else "-rm", "sh", "-c",
                     f'mount -t tmpfs -o size={size}m tmpfs "$0" && exec "$@"', node.store]
            if subprocess.run([*mount, "true"], capture_output=True, check=False).returncode:
                self.skipTest("a small volume needs root or user namespaces")
            script = pathlib.Path(node.store + ".sh")
            script.write_text(f'#!/bin/sh\nexec {shlex.join([*mount, server_binary()])} "$@"\n')
            script.chmod(0o755)
            node.binary = str(script)
        self.cluster.start()
        return nodes

    @staticmethod
    def volume(node: Node) -> pathlib.Path:
        return pathlib.Path(f"/proc/{node.server.process.pid}/root{node.store}")

    @staticmethod
    def held(node: Node, stream: str = "S") -> Any:
        """The state of its own replica."""
        accounts = node.server.json("/jsz?accounts=1&streams=1")["account_details"]
        return next(s["state"] for a in accounts for s in a.get("stream_detail", []) if s["name"] == stream)

    def fill(self, via: Node, subject: str = "s.a", burst: int = 0) -> None:
        """Until a publish is refused. Each follows `burst` others that await no answer."""
        a = self.at(via)
        for _ in range(2000):
            a.c.send(pub(subject, BODY) * burst)
            if refusal := code(a.insist(subject, BODY)):
                return self.assertEqual(refusal, NO_ROOM)
        self.fail("no publish is refused")

    def purge(self, via: Node, stream: str = "S") -> None:
        self.assertNotIn("error", self.at(via).insist(f"$JS.API.STREAM.PURGE.{stream}"))

    def await_recovery(self, via: Node, stream: str = "S") -> None:
        """The stream takes a message, and each running server has it and is healthy."""
        last = wait_until(lambda: self.at(via).insist(stream.lower() + ".a").get("seq"), "room")
        for node in self.others():
            wait_until(lambda n=node: self.held(n, stream)["last_seq"] == last and not n.trouble(), f"the recovery of {node}")
