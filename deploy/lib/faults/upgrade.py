"""Takes the nodes of a running cluster to another version, one after the other, and stops when something is wrong."""

import os
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol

from . import layout, pages, quorum
from .address import FAILURES, Address, connect
from .cluster import Cluster, Node, is_nats_server
from .expectations import Event
from .injector import OwnNodes
from .jetstreams import REMEDY, jetstream_of, sharing, survey
from .readiness import troubles
from .scenario import Fault, Scenario
from .text import Problem, count, plain, seconds

CHECK_SECONDS = 30
CATCH_UP_SECONDS = 600
POLL_SECONDS = 0.25
TRY_SECONDS = 10
FLOOR_LEVEL = 3  # floor_level in protocol/release.hpp
LAME_DUCK_SECONDS = 60  # twice what the configuration of deploy/cluster has


@dataclass(frozen=True)
class Gates:
    wait: float  # for a node to catch up
    allow_downtime: bool = False
    allow_memory_loss: bool = False


class Upgradable(Protocol):
    addresses: dict[str, Address]
    monitors: dict[str, str | None]
    system: dict[str, str] | None  # a login of the system account

    def waiting(self) -> list[str]:
        """The nodes that are still to be taken to the new version."""

    def becomes_troupe(self, name: str) -> bool:
        """Also where that is not known."""

    def replace(self, name: str) -> None: ...

    def way_back(self, done: list[str]) -> str: ...


class LocalUpgrade:
    """The cluster of deploy/cluster."""

    def __init__(self, cluster: Cluster, servers: list[str]) -> None:
        self.cluster = cluster
        self.before = {n.name: n.server for n in cluster.nodes}
        self.after = {n.name: server for n, server in zip(cluster.nodes, servers, strict=True)}
        for node in cluster.nodes:
            self.try_out(node)
        self.addresses = {n.name: n.address for n in cluster.nodes}
        self.monitors: dict[str, str | None] = {n.name: n.monitor for n in cluster.nodes}
        self.system: dict[str, str] | None = cluster.system

    def try_out(self, node: Node) -> None:
        """Whether the new version takes the node's configuration, before the node is touched."""
        server = self.after[node.name]
        if node.jetstream and is_nats_server(server) and not is_nats_server(node.server):
            raise Problem(f"nothing was changed: {node.name} has JetStream, and {server} is nats-server, which cannot read its streams. "
                          f"Name Troupe as the --server of {node.name}")
        if node.jetstream and not node.alive() and is_nats_server(node.server) and not is_nats_server(server):
            raise Problem(f"nothing was changed: {node.name} is a stopped member of nats-server's JetStream cluster, which Troupe cannot join. "
                          f"{layout.manual('docs/guides/moving-from-nats-server.md')} has the steps")
        try:
            done = subprocess.run([server, "-t", "-c", self.cluster.config_file(node)], stdin=subprocess.DEVNULL, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TRY_SECONDS, errors="replace")
            said, code = done.stdout, done.returncode
        except (OSError, subprocess.TimeoutExpired) as e:
            said, code = str(e), 1
        if code:
            raise Problem(f"nothing was changed: {server} does not accept the configuration of {node.name}:\n"
                          + plain(said[-2000:]))

    def waiting(self) -> list[str]:
        """Those that are down come first: this is the way back from an upgrade that stopped."""
        nodes = [n for n in self.cluster.nodes if not (n.alive() and runs(n, self.after[n.name]))]
        return [n.name for n in sorted(nodes, key=Node.alive)]

    def becomes_troupe(self, name: str) -> bool:
        return not is_nats_server(self.after[name])

    def replace(self, name: str) -> None:
        node = self.cluster.node(name)
        if node.process and node.process.signal(signal.SIGUSR2) and not node.process.wait_end(LAME_DUCK_SECONDS):
            raise Problem(f"{name} is in lame duck mode for {LAME_DUCK_SECONDS} s and has not ended; the end of its log:\n"
                          + self.cluster.last_words(node))
        self.cluster.start_node(node, self.after[name])

    def way_back(self, done: list[str]) -> str:
        same = len(set(self.before.values())) == 1
        servers = list(self.before.values())[:1] if same else list(self.before.values())
        return (f"{layout.command('rolling-upgrade')} --repair --dir {self.cluster.folder}" + "".join(f" --server {s}" for s in servers)
                + ("\n(the binary was replaced in its place: put the old one back first)" if self.before == self.after else ""))


def runs(node: Node, server: str) -> bool:
    """Whether its process is this very file, and not what lay there before."""
    try:
        return node.process is not None and os.path.samefile(f"/proc/{node.process.pid}/exe", server)
    except OSError:
        return False


class OwnUpgrade:
    """The user's nodes: the command `restart` of each returns when the new version was started."""

    def __init__(self, scenario: Scenario, to_nats_server: bool = False) -> None:
        self.to_nats_server = to_nats_server
        self.nodes = OwnNodes(scenario)
        self.addresses = self.nodes.addresses
        self.monitors = {name: node.monitor for name, node in scenario.own.items()}
        self.system = scenario.system
        self.left = list(scenario.own)

    def waiting(self) -> list[str]:
        return list(self.left)

    def becomes_troupe(self, name: str) -> bool:
        return not self.to_nats_server

    def replace(self, name: str) -> None:
        self.left.remove(name)
        self.nodes.begin(Fault("restart", (name,), 0))

    def way_back(self, done: list[str]) -> str:
        return f"install the version from before on {', '.join(done)}, one after the other, the last one first"


def jetstream_status(monitor: str | None) -> Any:
    """That part of the node's /statusz; empty if it shows none."""
    return (pages.fetch(monitor, "statusz") or {}).get("jetstream", {})


def refuse_low_level(monitors: dict[str, str | None]) -> None:
    """Before any node is touched. The first new node would serve no JetStream."""
    for name, monitor in monitors.items():
        status = jetstream_status(monitor)
        unshown = 1 if status.get("cluster", {}).get("meta_leader") else FLOOR_LEVEL  # a led cluster that shows no level has the first
        if (level := status.get("releases", {}).get("level", unshown)) < FLOOR_LEVEL:
            raise Problem(f"nothing was changed, because the JetStream cluster of {name} has protocol level {level}, and this release needs "
                          f"level {FLOOR_LEVEL}. Upgrade it to 0.3.0 with the tool of that release, and run `troupe cluster upgrade`")


def refuse_second_jetstream(nodes: Upgradable, repair: bool) -> None:
    """Before any node is touched. `repair` accepts a second JetStream that is there already."""
    found = survey(nodes.addresses, nodes.monitors)
    for name in nodes.waiting():
        if name in found and not nodes.becomes_troupe(name):
            if peers := [other for other in found if other != name and found[name].replicates_with(found[other])]:
                raise Problem(f"nothing was changed, because {name} replicates with {', '.join(peers)} by Troupe's protocol, which "
                              f"nats-server does not speak. {layout.manual('docs/guides/moving-from-nats-server.md')} has the way back")
        others = sharing(name, found)
        if others and not (repair and found[name].of_troupe) and nodes.becomes_troupe(name):
            hint = ". If the new version is nats-server, say --to-nats-server" if isinstance(nodes, OwnUpgrade) else ""
            raise Problem(f"nothing was changed, because JetStream runs on {name} and on {', '.join(others)}. {REMEDY}{hint}")


def second_jetstreams(nodes: Upgradable) -> list[str]:
    """A restart may bring another configuration or another server than expected."""
    found = survey(nodes.addresses, nodes.monitors)
    pairs = {tuple(sorted((name, other))) for name, its in found.items() if its.of_troupe for other in sharing(name, found)}
    return [f"{one} and {other} each have a JetStream of their own" for one, other in sorted(pairs)]


def refuse_certain_harm(nodes: Upgradable, gates: Gates, note: Callable[[str], None]) -> None:
    """Before any node is touched. A node that is down has no groups: replacing it takes nothing away."""
    found = survey(nodes.addresses, nodes.monitors)
    try:
        jsz = quorum.fetch(found, nodes.monitors, is_required=not gates.allow_downtime)
    except Problem as problem:
        raise Problem(f"nothing was changed, because {problem}. --allow-downtime skips this check") from None
    waiting = [found[name] for name in nodes.waiting() if name in found]
    for its in waiting:
        if not gates.allow_memory_loss and (lost := quorum.memory_losses(its.server, jsz, at_best=True)):
            raise Problem(plain(f"nothing was changed, because a restart of {its.server} destroys {count(len(lost), 'stream')}: {lost[0]}. "
                                "Give it three replicas, or pass --allow-memory-loss"))
    if gates.allow_downtime:
        return
    groups = [(its.server, group) for its in waiting if its.clustered for group in quorum.groups_of(its.server, jsz)]
    for server, group in groups:
        if objection := group.objection(server, at_best=True):
            raise Problem(plain(f"nothing was changed, because without {server} {objection}. Give it three, or pass --allow-downtime"))
    if single := [group.name for _, group in groups if group.is_single and group.name.startswith("the stream")]:
        note(plain(f"{count(len(single), 'stream')} with one replica will be away during a restart, or lost if in memory, such as {single[0]}"))


def patiently(check: Callable[[], list[str]], deadline: float, note: Callable[[str], None]) -> list[str]:
    """Repeats a check until it finds nothing; returns what is left at the deadline."""
    began = noted = time.monotonic()
    while (found := check()) and time.monotonic() < began + deadline:
        if time.monotonic() > noted + TRY_SECONDS:
            noted = time.monotonic()
            note(plain(f"waiting: {found[0]}"))
        time.sleep(POLL_SECONDS)
    return [plain(text) for text in found]


def objections_by_jsz(nodes: Upgradable, name: str, gates: Gates) -> list[quorum.Objection]:
    found = survey(nodes.addresses, nodes.monitors)
    if name not in found:
        return []
    jsz = quorum.fetch(found, nodes.monitors, is_required=not gates.allow_downtime)
    server = found[name].server
    if server not in jsz and nodes.monitors[name] and not gates.allow_memory_loss:
        raise Problem(f"/jsz of {name} does not list its streams")
    groups = quorum.groups_of(server, jsz) if found[name].clustered else []
    lost = [] if gates.allow_memory_loss else quorum.memory_losses(server, jsz)
    short = [text for group in groups if (text := group.objection(server))]
    return [quorum.Objection(text, loses_memory=True) for text in lost] + [quorum.Objection(text) for text in short]


def objections(nodes: Upgradable, name: str, gates: Gates) -> list[str]:
    """Why the node must not stop now. A file stream with one replica is no reason."""
    if gates.allow_downtime and gates.allow_memory_loss:
        return []
    accepted = ["offline"] + ["no_quorum"] * gates.allow_downtime + ["lost"] * gates.allow_memory_loss
    try:
        found = quorum.ask_server(nodes.monitors[name], accepted)
        if found is None:
            found = objections_by_jsz(nodes, name, gates)
    except Problem as problem:
        return [f"{'a memory stream may be lost' if gates.allow_downtime else 'a group may lose its majority'}: {problem}"]
    return [one.reason for one in found if one.loses_memory or not gates.allow_downtime]


def unhealthy(nodes: Upgradable, name: str) -> list[str]:
    """For a node with JetStream, no answer is a bad answer."""
    status, page = pages.answer(nodes.monitors[name], "healthz", TRY_SECONDS)
    return [] if status == 200 else [f"/healthz of {name}: {(page or {}).get('error', status or 'no answer')}"]


def upgrade(nodes: Upgradable, subject: str, known: list[str], gates: Gates, events: list[Event], note: Callable[[str], None]) -> None:
    """Each step is an event, so that losses can be told by step. `known` is what was wrong before."""
    done: list[str] = []
    accepted = known + second_jetstreams(nodes)
    for name in nodes.waiting():
        if wrong := patiently(partial(objections, nodes, name, gates), gates.wait, note):
            raise Problem(f"stopped before {name}, because without it {'; '.join(wrong[:3])}. Bring those servers back, or pass "
                          "--allow-downtime, and --allow-memory-loss for memory streams"
                          + (f"\nto go back: {nodes.way_back(done)}" if done else ""))
        # A node that was not healthy before is under repair, and may need the next ones to get well.
        gated = jetstream_of(nodes.addresses[name], nodes.monitors[name]) and not unhealthy(nodes, name)
        before = version(nodes.addresses[name])
        old_id = server_id(nodes.addresses[name])
        event = Event(name, (name,), time.monotonic())
        events.append(event)
        done.append(name)
        try:
            nodes.replace(name)
            found = patiently(partial(unhealthy, nodes, name), gates.wait, note) if gated else []
            found = found or troubles(nodes.addresses, nodes.monitors, subject, CHECK_SECONDS, known)
            found += second_jetstreams(nodes)
            wrong = [trouble for trouble in found if trouble not in accepted]
        except Problem as problem:
            wrong = [str(problem)]
        event.ended = time.monotonic()
        event.name = f"{name}: {before} -> {version(nodes.addresses[name])}"
        if wrong:
            raise Problem(f"stopped at {name}: {'; '.join(wrong[:5])}\nto go back: {nodes.way_back(done)}")
        note(f"{event.name} in {seconds(event.ended - event.began)}")
        if old_id and old_id == server_id(nodes.addresses[name]):
            note(f"warning: {name} has not restarted. Unless it was upgraded before, check its restart command")


def pending_upgrades(monitors: dict[str, str | None]) -> list[str]:
    """One notice for each JetStream cluster whose /statusz shows a pending upgrade."""
    notices: dict[tuple[str, ...], str] = {}
    for monitor in monitors.values():
        cluster = jetstream_status(monitor).get("releases", {})
        if pending := cluster.get("upgrade"):
            members = tuple(sorted(member["name"] for member in cluster["members"]))
            notices.setdefault(members, upgrade_notice(members, cluster["level"], pending))
    return list(notices.values())


def upgrade_notice(members: tuple[str, ...], level: int, pending: dict[str, Any]) -> str:
    lines = [f"an upgrade is pending: the cluster of {', '.join(members)} is at protocol level {level}"]
    if pending.get("enables"):
        lines.append(f"level {pending['level']} enables: {'; '.join(pending['enables'])}")
    if pending.get("obstacle"):
        lines.append(f"it cannot be finished while {pending['obstacle']}")
    lines.append("to finish it, run `troupe cluster upgrade PID` on one of these servers")
    if pending["level"] > level:
        lines.append(f"after that no node can go back to a release without level {pending['level']}")
    return plain("\n  ".join(lines))


def server_id(address: Address) -> str | None:
    """Changes at each start. None if the node is down."""
    try:
        with connect(address, "version") as client:
            return str(client.info.get("server_id", ""))
    except FAILURES:
        return None


def version(address: Address) -> str:
    """Of what listens there now."""
    try:
        with connect(address, "version") as client:
            product = str(client.info.get("go", ""))
            return plain(product if product.startswith("troupe") else f"nats-server {client.info.get('version')}")
    except FAILURES:
        return "down"
