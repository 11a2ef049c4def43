"""A JetStream cluster of nats-server, and one of Troupe with `migrate: true` and routes to it."""

import json
import pathlib
import subprocess
from typing import Any

from .jetstream_cluster import JetStreamCluster, Node
from .peer import recent_go_server
from .replica_case import Caller, ReplicaCase
from .route_trap import RouteTrap
from .server import die_with_parent, server_binary, wait_until

ACCOUNTS = """accounts {
  A { jetstream: enabled, users: [{user: a, password: a}]
      exports: [{service: "$JS.API.CONSUMER.>", response_type: stream}, {service: "$JS.FC.>"}, {stream: "to_b.>"}] }
  B { jetstream: enabled, users: [{user: b, password: b}]
      imports: [{service: {account: A, subject: "$JS.API.CONSUMER.>"}, to: "of_a.CONSUMER.>"},
                {service: {account: A, subject: "$JS.FC.>"}}, {stream: {account: A, subject: "to_b.>"}}] }
  SYS { users: [{user: sys, password: sys}] } }
system_account: SYS
no_auth_user: a
"""
PLAIN = "jetstream: enabled\n" + ACCOUNTS
MIGRATING = "jetstream { migrate: true }\n" + ACCOUNTS
# Patterns for a `RouteTrap`.
SNAPSHOT = rb"\$JS\.API\.STREAM\.SNAPSHOT\."
ORDER = rb"[^\n]*\n\xff{9}."  # up to the first field


def desk_order(step: int) -> bytes:
    return rb"\$NRG\.T\.M\." + ORDER + rb"[\x80-\xff]*[\x00-\x7f]\x%02x" % step


def copy_order(step: int) -> bytes:
    return rb"\$NRG\.T\.C\." + ORDER + rb"\x%02x" % step


HOLD, RELEASE, LOCATE, SERVE = desk_order(3), desk_order(6), desk_order(8), copy_order(2)
OFFER = rb'\$NRG\.T\..*"subjects":\["s\.'  # of the stream S to the catalog, after SERVE
COMPARISON = b"Troupe-Uncounted"  # for `RouteTrap.lost`


def as_user(name: str) -> dict[str, str]:
    return {"user": name, "pass": name}


def read_bytes(nodes: list[Node]) -> int:
    """Returns the bytes that the nodes have read from files so far."""
    return sum(int(pathlib.Path(f"/proc/{node.server.pid}/io").read_text().split()[1]) for node in nodes)


class MigratingCaller(Caller):
    def consumer(self, name: str = "C", stream: str = "S", **config: Any) -> Any:
        """nats-server answers on the system account's route, which can overtake its interest in the pulls."""
        answer = super().consumer(name, stream, **config)
        if "deliver_subject" not in config:
            wait_until(lambda: not self.ask(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", "{malformed")[0].startswith(b"NATS/1.0 503"),
                       f"the interest of {name}")
        return answer


class MigrationCase(ReplicaCase):
    """`self.go` has nats-server's nodes, `self.cluster` Troupe's, and `self.a` is a client of Troupe."""

    size = 3  # of Troupe's cluster

    def before_start(self) -> None:
        """Both clusters are planned."""

    def begin(self, config: str = MIGRATING, go_binary: str | None = None, go_config: str = PLAIN) -> list[Node]:
        binary = go_binary or recent_go_server() or self.skipTest("no recent Go server")
        self.go = JetStreamCluster(self.folder(), [go_config] * 3)
        self.addCleanup(self.go.kill)
        for node in self.go.nodes:
            node.name, node.binary = "go" + node.name, binary
        nodes = self.plan([config] * self.size)
        for node in nodes:
            node.routes += self.go.nodes
        self.before_start()
        for node in self.go.nodes:
            node.start()
        self.cluster.start()
        wait_until(lambda: all(node.meta().get("leader") and not node.trouble() for node in self.go.nodes), "Go's cluster", 60)
        for node in nodes:
            wait_until(lambda n=node: self.at(n).attempt("$JS.API.STREAM.NAMES"), "the way to nats-server", 30)
        self.a: Caller = MigratingCaller(self, nodes[0].server, **self.login)
        return nodes

    def make(self, name: str, a: Caller | None = None, **config: Any) -> None:
        """At nats-server, whose placement needs a moment to hear of all its servers."""
        if "mirror" not in config and "sources" not in config:
            config.setdefault("subjects", [name.lower() + ".>"])
        wait_until(lambda: "error" not in (a or self.a).api(f"STREAM.CREATE.{name}", {"name": name, "num_replicas": 3, **config}), name, 30)

    def start_migrate(self, *args: str, at: int = 0) -> "subprocess.Popen[str]":
        process = subprocess.Popen([server_binary(), "migrate", *args, str(self.cluster.nodes[at].server.process.pid)], text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, preexec_fn=die_with_parent)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def migrate(self, *args: str, code: int = 0, at: int = 0) -> str:
        process = self.start_migrate(*args, at=at)
        text = process.communicate(timeout=300)[0]
        self.assertEqual(process.returncode, code, text + self.cluster.log()[-3000:])
        return text

    def events(self, *args: str, code: int = 0) -> list[Any]:
        return [json.loads(line) for line in self.migrate("--json", *args, code=code).splitlines()]

    def served_here(self) -> set[str]:
        return {one["name"] for node in self.cluster.running() for account in node.server.json("/jsz?streams=1").get("account_details", [])
                for one in account.get("stream_detail", [])}

    def at_go(self, account: str = "a") -> Caller:
        """Close it before a migration: that wants no client there."""
        return Caller(self, self.go.nodes[0].server, **as_user(account))


class TrappedMigration(MigrationCase):
    """All routes pass `self.trap`. n0 leads and gets no replica, so one of the other three copies."""

    size = 4

    def before_start(self) -> None:
        self.cluster.nodes[0].config += 'server_tags: ["!jetstream"]\n'
        self.trap = RouteTrap()
        self.addCleanup(self.trap.close)
        self.trap.insert(self.go.nodes + self.cluster.nodes)

    def copier(self) -> Node:
        return wait_until(lambda: [one for one in self.cluster.running() if "is being copied" in one.server.log()], "the copier")[0]

    def await_wait(self, run: "subprocess.Popen[str]", awaited: str) -> None:
        """Until the run has ended, or shows that it waits for this. Its next step is a check of the copy's node."""
        wait_until(lambda: run.poll() is not None or f"waiting for {awaited}" in str(self.cluster.nodes[0].server.json("/statusz")), "the wait", 60)

    def output_of(self, run: "subprocess.Popen[str]", code: int) -> str:
        text = run.communicate(timeout=120)[0]
        self.assertEqual(run.returncode, code, text)
        return text
