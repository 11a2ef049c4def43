"""Base class of tests of a JetStream cluster: clients at chosen nodes, leaders, and the content of each replica."""

import base64
import itertools
import json
import sys
from collections.abc import Iterable
from typing import Any

from .balancer import Balancer
from .case import WireCase
from .consumers import LONG, Reader
from .jetstream import Asker, StreamCase, header
from .jetstream_accounts import code
from .jetstream_cluster import JetStreamCluster, Node
from .server import Server, Timeout, wait_until

ON = "jetstream: enabled\n"
_numbers = itertools.count()


class Caller(Asker):
    """Has an inbox of its own, so that several can share an account."""

    def __init__(self, case: WireCase, server: Server, **connect: Any) -> None:
        self.inbox = f"_INBOX.caller{next(_numbers)}"
        super().__init__(case, server, **connect)

    def attempt(self, subject: str, body: Any = "", headers: str | None = None) -> Any:
        """The answer, or None while nobody serves the subject or the cluster is unavailable."""
        text = self.ask(subject, body, headers)[1]
        return json.loads(text) if text and code(json.loads(text)) != 10008 else None

    def insist(self, subject: str, body: Any = "", headers: str | None = None) -> Any:
        return wait_until(lambda: self.attempt(subject, body, headers), f"an answer on {subject}")

    def store(self, subject: str, body: Any = "") -> int:
        """Publishes as a careful client does, and returns the sequence."""
        return int(self.insist(subject, body, header(Nats_Msg_Id=next(_numbers)))["seq"])

    def has_no_responders(self, subject: str) -> bool:
        return self.ask(subject)[0].startswith(b"NATS/1.0 503")

    def await_no_responders(self, subject: str) -> None:
        """A publish may first wait for a leader in vain."""
        head, text = self.ask(subject)
        if not head.startswith(b"NATS/1.0 503"):
            assert code(json.loads(text)) == 10008, text
            assert self.has_no_responders(subject)

    def consumer(self, name: str = "C", stream: str = "S", **config: Any) -> Any:
        config = {"durable_name": name, "ack_policy": "explicit", "ack_wait": LONG, **config}
        answer = self.api(f"CONSUMER.CREATE.{stream}.{name}", {"stream_name": stream, "config": config})
        assert "error" not in answer, answer
        return answer

    def bodies(self, stream: str = "S") -> dict[int, bytes]:
        """All messages by their sequences."""
        found, seq = {}, 1
        while "error" not in (answer := self.api(f"STREAM.MSG.GET.{stream}", {"seq": seq, "next_by_subj": ">"})):
            found[answer["message"]["seq"]] = base64.b64decode(answer["message"].get("data", ""))
            seq = answer["message"]["seq"] + 1
        assert code(answer) == 10037, answer
        return found


class ReplicaCase(StreamCase):
    """Every node that still runs at the end of a test has to stop with exit code 0."""

    login: dict[str, str] = {}

    def plan(self, configs: Iterable[str]) -> list[Node]:
        """Nodes that do not run yet."""
        self.cluster = JetStreamCluster(self.folder(), configs)
        self.addCleanup(self.cluster.stop)
        self._callers: dict[Server, Caller] = {}
        return self.cluster.nodes

    def plan_behind_lines(self, configs: Iterable[str]) -> list[Balancer]:
        """Plans nodes whose routes pass proxies, and returns those. Their `rate` slows the routes down."""
        nodes = self.plan(configs)
        lines = [self.enterContext(Balancer()).serve(int(node.url.rsplit(":")[-1])) for node in nodes]
        fronts = [Node(node.name, "", "") for node in nodes]
        for node, line, front in zip(nodes, lines, fronts, strict=True):
            front.url = f"nats://127.0.0.1:{line.port}"
            node.routes = [other for other in fronts if other is not front]
            node.cluster_options = f'advertise: "127.0.0.1:{line.port}", compression: off'
        return lines

    def form(self, config: str = ON, size: int = 3) -> list[Node]:
        nodes = self.plan([config] * size)
        self.cluster.start()
        return nodes

    def server_with(self, config: str, name: str = "far") -> Server:
        """A server beside the cluster."""
        return self.enterContext(Server("-n", name, "-sd", self.folder(), config=config, monitor=True))

    def at(self, node: Node) -> Caller:
        if node.server not in self._callers:
            self._callers[node.server] = Caller(self, node.server, **self.login)
        return self._callers[node.server]

    def reader(self, node: Node, subject: str = "") -> Reader:
        return Reader(self, node.server, subject, **self.login)

    def others(self, *but: Node) -> list[Node]:
        return [node for node in self.cluster.running() if node not in but]

    def named(self, name: str) -> Node:
        return next(node for node in self.cluster.nodes if node.name == name)

    def stream(self, name: str = "S", replicas: int = 3, **config: Any) -> Node:
        """Creates it for the subjects below its name in lower case; returns its leader."""
        info = self.at(self.others()[0]).create(name, subjects=[name.lower() + ".>"], num_replicas=replicas, **config)
        return self.named(info["cluster"]["leader"])

    def group(self, stream: str = "S", via: Node | None = None) -> Any:
        return self.at(via or self.others()[0]).insist(f"$JS.API.STREAM.INFO.{stream}").get("cluster", {})

    def leader(self, stream: str = "S", via: Node | None = None) -> Node:
        return self.named(wait_until(lambda: self.group(stream, via).get("leader"), f"a leader of {stream}"))

    def await_current(self, stream: str = "S") -> None:
        """A new replica is current before it has its vote, and cannot lead until then."""
        wait_until(lambda: all(peer["current"] and not peer.get("pending")
                               for peer in self.group(stream)["replicas"] if self.named(peer["name"]).is_up),
                   f"current replicas of {stream}")

    def kill(self, *nodes: Node) -> None:
        """Returns when the others know: before that, a request may go to those nodes and get no answer."""
        for node in nodes:
            node.kill()
        down = {node.name for node in nodes}
        for node in self.others():
            wait_until(lambda n=node: not down & {r["remote_name"] for r in n.server.json("/routez")["routes"]}, "closed routes")
            self.at(node).c.fence()

    def lead(self, node: Node, stream: str = "S") -> Caller:
        """Makes it the leader, so that answers come from its replica."""
        given_up = f" > {stream}' keeps its leader"  # its successor stalled for 1 s; the line asks to repeat the step-down

        def setbacks(leader: Node) -> int:
            return leader.server.log().count(given_up)

        def has_lead() -> bool:
            self.await_current(stream)
            leader = self.leader(stream, node)
            if leader is node:
                return True
            before = setbacks(leader)
            answer = self.at(node).api(f"STREAM.LEADER.STEPDOWN.{stream}", {"placement": {"preferred": node.name}})
            self.assertNotIn("error", answer)
            try:
                wait_until(lambda: self.leader(stream, node) is node, f"{node} to lead {stream}")
            except Timeout as late:
                if setbacks(leader) > before:
                    print(f"repeated step-down: {node} has not taken {stream} over in time", file=sys.stderr)
                    return False
                late.add_note("\n".join(f"{one}:\n{one.server.log()[-2500:]}" for one in self.others()))
                raise
            return True

        self.assertTrue(has_lead() or has_lead(), f"{node} was late for two handovers")
        return self.at(node)

    def content(self, node: Node, stream: str = "S") -> Any:
        """State, messages and consumers of this node's replica."""
        a = self.lead(node, stream)
        consumers = [(c["config"], c["created"], c["num_pending"], c["num_ack_pending"], c["num_redelivered"],
                      [(c[key]["stream_seq"], c[key]["consumer_seq"]) for key in ("delivered", "ack_floor")])
                     for c in a.api(f"CONSUMER.LIST.{stream}")["consumers"]]
        return a.api(f"STREAM.INFO.{stream}", {"deleted_details": True})["state"], a.bodies(stream), consumers
