"""The JetStream workloads of one run, from the creation of their streams to their removal."""

import contextlib
from dataclasses import replace
from functools import partial

from waiting import Timeout, wait_until

from ..address import FAILURES, Address, connect
from ..layout import command
from ..scenario import Fault
from ..service import Calls, Placement
from ..text import Problem, note
from ..workload import FLOW_SECONDS, Load, Workload
from . import groups
from .api import NO_STREAM, Api, Session, Unavailable
from .clients import LeaderWatcher
from .key_value import KeyValueTrial
from .objects import ObjectTrial
from .stream import StreamTrial
from .trial import Tally, Trial
from .work_queue import WorkQueueTrial

BRIEF_SECONDS = 2
STEP_SECONDS = 20


def server_names(nodes: dict[str, Address]) -> dict[str, str]:
    """Of the nodes that run."""
    names = {}
    for node, address in nodes.items():
        with contextlib.suppress(*FAILURES), connect(address, "name", FLOW_SECONDS) as client:
            names[node] = str(client.info.get("server_name"))
    return names


class Trials:
    """The clients end with the workload."""

    def __init__(self, workload: Workload, load: Load) -> None:
        self.workload = workload
        self.replicas = load.replicas
        self.api = Api(workload.nodes, workload.prefix)
        self.servers = server_names(workload.nodes)
        kinds = ((StreamTrial, load.jetstream), (WorkQueueTrial, load.work_queue), (KeyValueTrial, load.kv), (ObjectTrial, load.objects))
        self.planned: list[Trial] = [kind(workload, rate) for kind, rate in kinds if rate]
        self.running: list[Trial] = []
        self.watchers: list[LeaderWatcher] = []

    def start(self) -> None:
        for trial in self.planned:
            self.add(trial)

    def add(self, trial: Trial) -> None:
        try:
            self.api.retry(partial(self.create, trial=trial), FLOW_SECONDS if self.replicas else BRIEF_SECONDS)
        except Unavailable as e:
            with contextlib.suppress(Unavailable):
                self.delete(trial, 0)
            raise Problem(f"the stream for the workload {trial.key} cannot be created: {e}. A node has to have JetStream for this account; "
                          f"`{command('cluster')} --jetstream` starts such a cluster") from None
        self.running.append(trial)
        self.workload.add(trial.members())

    def create(self, session: Session, trial: Trial) -> None:
        try:
            trial.create(session, self.replicas or 3)
        except Unavailable:
            if self.replicas:
                raise
            trial.create(session, 1)

    def watch_leaders(self) -> None:
        if streams := [trial.name for trial in self.running]:
            self.watchers = [LeaderWatcher(self.workload, node, streams) for node in self.workload.nodes]
            self.workload.add(self.watchers)

    def wait_for_answers(self) -> None:
        def silent() -> list[str]:
            return sorted({client.node for trial in self.running for client in trial.clients if not any(client.served)})

        try:
            wait_until(lambda: not silent(), "answers", FLOW_SECONDS)
        except Timeout:
            raise Problem(f"publishers at {', '.join(silent())} get no PubAck in {FLOW_SECONDS} s: "
                          "is the store full, or JetStream out of their reach?") from None

    def step(self, step: Fault, system: dict[str, str] | None) -> None:
        """Returns when the servers have accepted it; replicas move afterwards. Raises Unavailable."""
        deadline = 0 if step.may_fail else STEP_SECONDS
        if step.kind == "lead" and deadline:
            for trial in self.running:
                trial.wait_for_moves(self.api)
        if step.kind == "scale":
            for trial in self.running:
                self.api.retry(partial(groups.scale, stream=trial.name, replicas=step.replicas), deadline)
            return
        server = self.servers.get(step.nodes[0], step.nodes[0])
        if step.kind == "remove_server":
            nodes = {name: replace(address, login=system or {}) for name, address in self.api.nodes if name not in step.nodes}
            Api(nodes, self.workload.prefix).retry(partial(groups.remove_server, server=server), deadline)
            return
        streams = [trial.name for trial in self.running
                   if server in groups.members(self.api.retry(partial(groups.cluster_of, name=trial.name), deadline))]
        if not streams:
            raise Unavailable(f"{server} has no replica")
        for stream in streams:
            work = partial(groups.lead, name=stream) if step.kind == "lead" else partial(groups.remove_peer, stream=stream)
            self.api.retry(partial(work, server=server), deadline)

    def tally(self) -> dict[str, Tally]:
        down = set(self.servers.values()) - set(server_names(self.workload.nodes).values()) if self.running else set()
        return {trial.key: trial.tally(self.api, down) for trial in self.running}

    def calls(self) -> list[Calls]:
        return [*(calls for trial in self.running for calls in trial.calls()), *(calls for watcher in self.watchers for calls in watcher.calls())]

    def placements(self) -> dict[str, list[Placement]]:
        """Returns the voters of each stream over time, as its leaders named them. Without a sighting, all nodes count."""
        nodes = {server: node for node, server in self.servers.items()}
        found = {trial.name: [Placement(0, frozenset(self.workload.nodes))] for trial in self.running}
        for at, stream, voters in sorted(seen for watcher in self.watchers for seen in watcher.placements):
            found[stream].append(Placement(at, frozenset(nodes.get(server, server) for server in voters)))
        return found

    def delete(self, trial: Trial, deadline: float) -> None:
        self.api.retry(lambda session: session.ask(f"STREAM.DELETE.{trial.name}", accept=(NO_STREAM,)), deadline)

    def remove(self) -> None:
        for trial in self.running:
            try:
                self.delete(trial, BRIEF_SECONDS)
            except Unavailable as e:
                note(f"the stream {trial.name} is left behind ({e}): `nats stream rm {trial.name}` removes it")
