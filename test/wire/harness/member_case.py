"""Base class of tests that change the servers of streams or of a cluster while a client publishes."""

import contextlib
import itertools
import pathlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from .jetstream import header
from .jetstream_accounts import accounts
from .jetstream_cluster import Node
from .replica_case import ON, Caller, ReplicaCase
from .server import Timeout, wait_until

CONFIG = ON + accounts(A=ON)
_bodies = itertools.count()


class MemberCase(ReplicaCase):
    """Clients are at n0."""

    login = {"user": "A", "pass": "p"}

    def begin(self, *extras: str) -> list[Node]:
        """One node for each addition to the configuration."""
        nodes = self.plan([CONFIG + extra for extra in extras])
        self.cluster.start()
        self.a = self.at(nodes[0])
        self.system = Caller(self, nodes[0].server, user="SYS", **{"pass": "p"})
        self.acked: dict[int, bytes] = {}
        return nodes

    def update(self, stream: str = "S", **changes: Any) -> Any:
        return self.a.api(f"STREAM.UPDATE.{stream}", {**self.a.insist(f"$JS.API.STREAM.INFO.{stream}")["config"], **changes})

    def holders(self, stream: str = "S") -> set[str]:
        return {node.name for node in self.others() for account in node.server.json("/jsz?streams=1").get("account_details", [])
                for one in account.get("stream_detail", []) if one["name"] == stream}

    def settled(self, count: int, stream: str = "S") -> set[str]:
        """Waits until it has so many servers, and no other one has a replica; returns their names."""
        def names() -> set[str] | None:
            group = self.group(stream)
            found = {group.get("leader"), *(peer["name"] for peer in group.get("replicas", []))}
            is_done = "desired" not in group and ("raft_group" in group) == (count > 1) and len(found) == count
            return found if is_done and found == self.holders(stream) else None
        try:
            return set(wait_until(names, f"{count} replicas of {stream}"))
        except Timeout as e:
            raise Timeout(f"{e}: {self.group(stream)}\n" + "\n".join(node.server.log()[-800:] for node in self.others())) from None

    def fill(self, count: int) -> None:
        for _ in range(count):
            body = b"m%d" % next(_bodies)
            self.acked[self.a.store("s.a", body)] = body

    def damage(self, node: Node, text: bytes) -> None:
        """Changes that message in the node's only segment, in place."""
        (segment,) = pathlib.Path(node.store).rglob("*.seg")
        wait_until(lambda: text in segment.read_bytes(), "the message in the segment")
        with segment.open("r+b") as file:
            file.seek(file.read().index(text))
            file.write(text.upper())

    @contextlib.contextmanager
    def load(self) -> Iterator[None]:
        """Publishes to S meanwhile. Afterwards S has exactly the acknowledged messages."""
        caller, ended = Caller(self, self.cluster.nodes[0].server, **self.login), threading.Event()
        caller.c.deadline = 1

        def attempt(body: str) -> Any:
            with contextlib.suppress(Timeout):
                return caller.attempt("s.a", body, header(Nats_Msg_Id=body))

        def publish() -> None:
            while not ended.wait(0.002):
                body = f"m{next(_bodies)}"
                seq = wait_until(lambda b=body: attempt(b), "a PubAck")["seq"]
                self.assertNotIn(seq, self.acked)
                self.acked[seq] = body.encode()

        with ThreadPoolExecutor(1) as pool:
            publisher = pool.submit(publish)
            try:
                yield
            finally:
                ended.set()
            publisher.result()
        self.fill(1)
        self.assertEqual(self.a.bodies(), self.acked)
