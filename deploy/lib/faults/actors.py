"""Fails actors of a local node with `troupe fail`, and follows each failure in /actorz."""

import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from waiting import Timeout, wait_until

from . import pages
from .cluster import Node
from .text import Problem, count, plain

FLAG = "--allow_actor_failures"
REASON = "injected by troupe fail"
RESTART_SECONDS = 20
# Links whose losses /actorz counts, and what their numbers are called. An edge has only the last kind.
LINKS = {"route": "rid", "outbound gateway": "gid", "leaf": "lid"}
# The rows of /actorz that show such a failure. A connection is not restarted: its hub has the error.
ROWS = {"stream": ("stream",), "consumer": ("consumer",), "meta": ("meta",), "link": tuple(LINKS),
        "listener": ("listener",), "connection": ("clients",)}
ACTORS = tuple(ROWS)


class Unsupervised(Exception):
    """The node has not dealt with a failure as it should."""


@dataclass(frozen=True)
class Row:
    name: str
    state: str
    restarts: int
    error: str
    link: str = field(default="", compare=False)  # such as rid:7


def rows_below(actor: dict[str, Any], kind: str) -> Iterator[Row]:
    for child in actor.get("children", []):
        if child["kind"] in ROWS[kind]:
            name = f"{actor['name']} > {child['name']}" if kind == "consumer" else child["name"]
            link = f"{LINKS[child['kind']]}:{child['rid']}" if "rid" in child else ""
            yield Row(name, child["state"], child["restarts"], child.get("last_error", ""), link)
        yield from rows_below(child, kind)


class Actors:
    """Those of one kind on one node."""

    def __init__(self, node: Node, kind: str) -> None:
        self.node = node
        self.kind = kind

    def rows(self, name: str = "") -> list[Row]:
        page = pages.fetch(self.node.monitor, "actorz") or {}
        return [row for row in rows_below(page.get("root", {}), self.kind) if name in ("", row.name)]

    def fail(self, times: int) -> str:
        """Each stream or consumer of the node; of the other kinds one. Returns what /actorz shows."""
        rows = self.await_rows("")
        names = [row.name for row in rows] if self.kind in ("stream", "consumer") else [""]
        return "; ".join(self.fail_one(name, times) for name in names)

    def await_rows(self, name: str) -> list[Row]:
        try:
            return wait_until(partial(self.rows, name), "/actorz", RESTART_SECONDS if self.node.alive() else 0)
        except Timeout:
            hint = ": consumers run on their stream's leader, which `lead` chooses" if self.kind == "consumer" else ""
            raise Problem(f"{self.node.name} runs no {self.kind}{hint}") from None

    def fail_one(self, name: str, times: int) -> str:
        for done in range(1, times + 1):
            before = self.await_rows(name)
            self.inject(name or next((row.link for word in LINKS.values() for row in before if row.link.startswith(word)), ""))
            try:
                row = wait_until(partial(self.outcome, name, before), "the restart", RESTART_SECONDS)[0]
            except Timeout:
                raise Unsupervised(f"{RESTART_SECONDS} s after failure {done}, /actorz shows neither a restart nor that it is offline") from None
            if row.state == "stopped":
                return self.stopped(done, max(one.restarts for one in before))
            if row.state == "failed":
                break
        shown = f"has closed {row.error}" if self.kind == "connection" else f"is {row.state} after {count(row.restarts, 'restart')}"
        return f"/actorz: {row.name} {shown}"

    def inject(self, name: str) -> None:
        argv = [self.node.server, "fail", self.kind, str(self.node.process and self.node.process.pid), *(["--name", name] if name else [])]

        def attempt() -> bool:
            done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace")
            if done.returncode and "no such actor" not in done.stderr:
                raise Problem(f"{self.node.name}: {plain(done.stderr.strip())}")
            return not done.returncode

        try:
            wait_until(attempt, "an actor", RESTART_SECONDS)  # a stream opens its files, a client connects again
        except Timeout:
            raise Unsupervised(f"no {self.kind} has run for {RESTART_SECONDS} s") from None

    def outcome(self, name: str, before: list[Row]) -> list[Row]:
        if not self.node.alive():
            return [Row(name, "stopped", 0, "")]
        return [row for row in self.rows(name) if REASON in row.error and row.state in ("running", "failed") and row not in before]

    def stopped(self, failures: int, restarts: int) -> str:
        code = self.node.process and self.node.process.child and self.node.process.child.wait()
        if self.kind != "listener" or code != 1 or not restarts:
            raise Unsupervised(f"the node has ended with {code} at failure {failures}")
        return f"{self.node.name} has stopped with exit code 1 after {count(restarts, 'restart')}"
