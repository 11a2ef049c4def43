"""Makes faults and takes them back: on a local cluster by signals and proxies, on the user's own nodes by their commands."""

import contextlib
import os
import signal
import subprocess
from typing import Protocol

from local_process import free_port

from .actors import FLAG, Actors, Unsupervised
from .address import Address
from .clock import Clock
from .cluster import Cluster, Node, create, executable, give_jetstream, is_nats_server, plan, plan_super
from .cold_store import ColdStore
from .proxy import Proxies
from .scenario import COLD_OUTAGE, LINK_FAULTS, STEPS, UNDO, Fault, Scenario
from .text import Problem, plain

COMMAND_SECONDS = 900
STOP_SECONDS = 10


class Nodes(Protocol):
    """Where faults happen. `begin` and `end` return when the fault is there, or when it has been taken back, with
    details for the report."""

    addresses: dict[str, Address]
    system: dict[str, str] | None  # a login of the system account

    def settle(self) -> None:
        """Makes durable what was written before the scenario begins."""

    def begin(self, fault: Fault) -> str: ...

    def end(self, fault: Fault) -> str: ...

    def is_down(self, node: str) -> bool:
        """Whether a fault is known to have ended it."""

    def deaths(self) -> list[str]:
        """What is known of nodes that ended without a fault, and of actors that were not restarted."""

    def close(self) -> None: ...


class LocalNodes:
    def __init__(self, scenario: Scenario, servers: list[str], folder: str) -> None:
        nodes = plan_super(servers, scenario.nodes, 0) if scenario.is_super else plan(servers, len(scenario.nodes), 0)
        if scenario.load.stored:
            give_jetstream(nodes)
        self.cluster: Cluster = create(folder, nodes, own_session=False, seeds=scenario.seeds)
        self.cluster.sync_always = scenario.sync_always
        self.system: dict[str, str] | None = self.cluster.system
        self.addresses = {n.name: n.address for n in nodes}
        self.proxies = Proxies(lambda: {n.process.pid: n.name for n in nodes if n.process})
        self.down: set[str] = set()
        self.clocks: dict[str, Clock] = {}
        self.unsupervised: list[str] = []
        self.cold_store = ColdStore() if scenario.load.cold else None
        try:
            self.prepare(scenario)
            for node in nodes:
                node.advertised = free_port()
                node.link_advertised = {kind: free_port() for kind in node.link_ports}
            for node in nodes:
                self.start(node)
            self.cluster.wait_mesh()
            self.cluster.wait_jetstream()
        except BaseException:
            self.close()
            raise

    def prepare(self, scenario: Scenario) -> None:
        """Runs before the first node starts."""
        for node in self.cluster.nodes:
            kinds = {fault.kind for fault in scenario.faults if node.name in fault.nodes}
            if kinds & {"clock", "fail"} and is_nats_server(node.server):
                raise Problem(f"{node.name} is nats-server: `clock` and `fail` work on Troupe only")
            if self.cold_store and node.jetstream:
                if is_nats_server(node.server):
                    raise Problem(f"{node.name} is nats-server, which has no cold storage")
                self.cluster.jetstream_options[node.name] = self.cold_store.block(node.name)
            if "clock" in kinds:
                self.clocks[node.name] = Clock(node)
                self.cluster.environment[node.name] = self.clocks[node.name].environment
            if "fail" in kinds:
                self.cluster.flags[node.name] = [FLAG]

    def settle(self) -> None:
        pass

    def start(self, node: Node, server: str | None = None) -> None:
        # The proxy cannot refuse a connection later on as the system does when nobody listens.
        self.proxies.open(node.name, node.advertised, node.route_port)
        for kind, port in node.link_ports.items():
            self.proxies.open(node.name, node.link_advertised[kind], port)
        self.down.discard(node.name)
        self.cluster.start_node(node, server)

    def begin(self, fault: Fault) -> str:
        if self.cold_store and fault.kind == COLD_OUTAGE:
            return self.cold_store.begin_outage(fault.nodes)
        if fault.kind in LINK_FAULTS:
            self.proxies.apply(self.pairs(fault), fault)
            return ""
        node = self.cluster.node(fault.nodes[0])
        if fault.kind == "clock":
            return self.clocks[node.name].shift(fault.shift)
        if node.process and not node.alive() and node.name not in self.down:  # a finding, which this fault must not hide
            self.unsupervised.append(self.obituary(node))
            self.start(node)
        if node.process is None or not node.alive():
            if fault.kind != "restart":
                raise Problem(f"{fault}: {node.name} does not run")
        elif fault.kind == "fail":
            return self.fail(node, fault)
        elif fault.kind in ("pause", "freeze"):
            if fault.kind == "freeze":
                self.proxies.apply(self.pairs(fault), fault)
            node.process.signal(signal.SIGSTOP)
        elif fault.kind == "lame_duck":
            self.down.add(node.name)
            node.process.signal(signal.SIGUSR2)
        else:
            self.down.add(node.name)
            self.proxies.refuse(node.name)
            if fault.kind == "kill":
                node.process.signal(signal.SIGKILL)
                node.process.wait_end(STOP_SECONDS)
            else:
                node.process.end(STOP_SECONDS)
        if fault.kind == "restart":
            self.start(node, executable(fault.server) if fault.server else None)
        return ""

    def end(self, fault: Fault) -> str:
        if self.cold_store and fault.kind == COLD_OUTAGE:
            return self.cold_store.end_outage(fault.nodes)
        if fault.kind in LINK_FAULTS:
            self.proxies.apply(self.pairs(fault), None)
            return ""
        node = self.cluster.node(fault.nodes[0])
        if fault.kind == "clock":
            return self.clocks[node.name].shift(0)
        if fault.kind in ("pause", "freeze"):
            if fault.kind == "freeze":
                self.proxies.apply(self.pairs(fault), None)
            if node.process:
                node.process.signal(signal.SIGCONT)
            return ""
        if node.process:
            node.process.end(STOP_SECONDS)
        self.start(node)
        return ""

    def fail(self, node: Node, fault: Fault) -> str:
        try:
            return Actors(node, fault.actor).fail(fault.times)
        except Unsupervised as e:
            self.unsupervised.append(f"{fault}: {e}; the end of its log:\n{self.cluster.last_words(node)}")
            return str(e)
        finally:
            if not node.alive():
                self.down.add(node.name)
                self.proxies.refuse(node.name)

    def is_down(self, node: str) -> bool:
        return node in self.down

    def pairs(self, fault: Fault) -> list[tuple[str, str]]:
        """The name of a cluster stands for all its nodes."""
        here, *there = ([n.name for n in self.cluster.nodes if end in (n.name, n.cluster)] for end in fault.nodes)
        others = there[0] if there else [name for name in self.addresses if name not in here]
        return [(a, b) for a in here for b in others if a != b]

    def deaths(self) -> list[str]:
        return self.unsupervised + [self.obituary(n) for n in self.cluster.nodes if n.name not in self.down and not n.alive()]

    def obituary(self, node: Node) -> str:
        return f"{node.name} ended by itself; the end of its log:\n{self.cluster.last_words(node)}"

    def close(self) -> None:
        self.cluster.stop()
        self.proxies.close()
        if self.cold_store:
            self.cold_store.close()
        for clock in self.clocks.values():
            clock.folder.cleanup()


class OwnNodes:
    """Commands run in a shell, with TROUPE_NODE, TROUPE_PEER, TROUPE_SERVER, TROUPE_DELAY (seconds) and TROUPE_RATE (bytes a
    second) in their environment. They are never printed, since they may have passwords in them."""

    def __init__(self, scenario: Scenario) -> None:
        self.nodes = scenario.own
        self.addresses = {name: node.address for name, node in self.nodes.items()}
        self.system = scenario.system
        for fault in (fault for fault in scenario.faults if fault.kind not in STEPS):
            needed = [fault.kind] + ([UNDO[fault.kind]] if fault.kind in UNDO and self.undone(fault) else [])
            for command in needed:
                if command not in self.nodes[fault.nodes[0]].commands:
                    raise Problem(f'{fault} needs a command: write {command} = "..." below [node.{fault.nodes[0]}]')

    @staticmethod
    def undone(fault: Fault) -> bool:
        """A node that was killed may stay so; all else has an end."""
        return fault.lasts is not None or fault.kind not in ("kill", "lame_duck")

    def run(self, command: str, fault: Fault) -> None:
        name, peer = (*fault.nodes, "")[:2]
        environment = {**os.environ, "TROUPE_NODE": name, "TROUPE_PEER": peer, "TROUPE_SERVER": fault.server or "",
                       "TROUPE_DELAY": f"{fault.delay:g}", "TROUPE_RATE": f"{fault.rate:.0f}"}
        with subprocess.Popen(["sh", "-c", self.nodes[name].commands[command]], env=environment, text=True, errors="replace",
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              start_new_session=True) as process:
            try:
                output, _ = process.communicate(timeout=COMMAND_SECONDS)
            except BaseException as e:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                if isinstance(e, subprocess.TimeoutExpired):
                    raise Problem(f"the command {command} of {name} did not end within {COMMAND_SECONDS} s") from None
                raise
        if process.returncode:
            raise Problem(f"the command {command} of {name} ended with {process.returncode}:\n{plain(output[-2000:])}")

    def begin(self, fault: Fault) -> str:
        self.run(fault.kind, fault)
        return ""

    def end(self, fault: Fault) -> str:
        self.run(UNDO[fault.kind], fault)
        return ""

    def settle(self) -> None:
        pass

    def is_down(self, node: str) -> bool:
        return False

    def deaths(self) -> list[str]:
        return []

    def close(self) -> None:
        pass
