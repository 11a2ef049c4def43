"""Local nodes whose stores this run has created, so that their disks may fail."""

import contextlib
import signal
import subprocess
from pathlib import Path

from ..cluster import Node
from ..injector import STOP_SECONDS, LocalNodes
from ..scenario import DISK_FAULTS, DRIVE_FAULTS, Fault, Scenario
from ..text import Problem, count
from .drive import Drive
from .store import Store, refuse_existing
from .syscalls import NEEDS


class DiskNodes(LocalNodes):
    def __init__(self, scenario: Scenario, servers: list[str], folder: str) -> None:
        for store in sorted(Path(folder).glob("*.store")):  # before a new cluster replaces the folder's logs and state
            refuse_existing(str(store))
        self.stores: dict[str, Store] = {}
        self.drives: dict[str, Drive] = {}
        self.died: list[str] = []  # by themselves, before a fault started them again
        super().__init__(scenario, servers, folder)

    def prepare(self, scenario: Scenario) -> None:
        super().prepare(scenario)
        for node in self.cluster.nodes:
            kinds = {fault.kind for fault in scenario.faults if node.name in fault.nodes}
            if not node.jetstream and kinds & set(DISK_FAULTS):
                raise Problem(f"{node.name} has no JetStream, so it has no disk that could fail")
            self.stores[node.name] = Store(self.cluster.store(node), f"{scenario.damage_seed} {node.name}")
            if kinds & set(DRIVE_FAULTS):
                self.drives[node.name] = Drive(self.stores[node.name])
                self.cluster.before_exec[node.name] = self.drives[node.name].attach

    def start(self, node: Node, server: str | None = None) -> None:
        try:
            super().start(node, server)
        except subprocess.SubprocessError:
            raise Problem(f"the kernel refuses the filter for {node.name}: {NEEDS}") from None

    def settle(self) -> None:
        for drive in self.drives.values():
            drive.sync()

    def begin(self, fault: Fault) -> str:
        if fault.kind not in DISK_FAULTS:
            return super().begin(fault)
        if fault.stops_nodes:
            self.kill_together([self.cluster.node(name) for name in fault.nodes])
        return "; ".join(filter(None, (self.strike(name, fault) for name in fault.nodes)))

    def kill_together(self, nodes: list[Node]) -> None:
        processes = [node.process for node in nodes if node.process]
        self.died += [self.obituary(node) for node in nodes if node.name not in self.down and not node.alive()]
        for process in processes:
            process.signal(signal.SIGKILL)
        for node in nodes:
            self.down.add(node.name)
            self.proxies.refuse(node.name)
        for process in processes:
            try:
                if process.child:
                    process.child.wait(STOP_SECONDS)  # for all its threads: one may still be in a write
            except subprocess.TimeoutExpired:
                raise Problem(f"process {process.pid} does not end on KILL") from None

    def strike(self, name: str, fault: Fault) -> str:
        if fault.kind == "power_cut":
            return f"{name} lost {count(self.drives[name].cut_power(), 'unsynced byte')}"
        if fault.kind == "copy_store":
            process = self.cluster.node(name).process
            with process.frozen(STOP_SECONDS) if process else contextlib.nullcontext():
                self.stores[name].take_copy()
                return f"{name}: {count(len(self.stores[name].files()), 'file')}"
        if fault.kind == "full":
            self.drives[name].refused = 0
            self.drives[name].set_full(True)
        elif fault.kind == "slow_disk":
            self.drives[name].delayed, self.drives[name].delay = 0, fault.delay
        elif fault.kind == "hang_disk":
            self.drives[name].blocked = 0
            self.drives[name].set_hanging(True)
        elif fault.kind == "disk_errors":
            self.drives[name].errors, self.drives[name].fails = 0, True
        elif fault.kind == "wipe":
            self.stores[name].wipe()
        elif fault.kind == "old_store":
            self.stores[name].put_copy_back()
        else:
            places = self.stores[name].damage(fault.files, cut=fault.kind == "cut_file")
            return f"{name}: " + ", ".join(places[:5]) + (" ..." if len(places) > 5 else "")
        return ""

    def end(self, fault: Fault) -> str:
        if fault.kind not in DISK_FAULTS:
            return super().end(fault)
        return "; ".join(filter(None, (self.restore(name, fault) for name in fault.nodes)))

    def restore(self, name: str, fault: Fault) -> str:
        if fault.kind == "full":
            self.drives[name].set_full(False)
            return f"{name}: {count(self.drives[name].refused, 'write')} refused"
        if fault.kind == "slow_disk":
            self.drives[name].delay = 0
            return f"{name}: {count(self.drives[name].delayed, 'sync')} delayed"
        if fault.kind == "hang_disk":
            self.drives[name].set_hanging(False)
            return f"{name}: {count(self.drives[name].blocked, 'call')} blocked"
        node = self.cluster.node(name)
        return self.end_errors(node) if fault.kind == "disk_errors" else self.revive(node)

    def end_errors(self, node: Node) -> str:
        """Restarts a node that has exited, as its service manager would. Only status 1 after an error is expected."""
        drive = self.drives[node.name]
        drive.fails = False
        detail = f"{node.name}: {count(drive.errors, 'call')} failed"
        if node.name in self.down or not node.process or not node.process.child:
            return detail
        try:
            status = node.process.child.wait(STOP_SECONDS if drive.errors else 0)  # it may be on its way out
        except subprocess.TimeoutExpired:
            return detail
        if status != 1 or not drive.errors:
            self.died.append(self.obituary(node))
        return f"{detail}, it exited with status {status}; {self.revive(node) or 'restarted'}"

    def revive(self, node: Node) -> str:
        try:
            if not node.alive():
                self.start(node)
        except Problem:
            if node.alive():
                raise
            return f"{node.name} does not start"  # a finding, which `deaths` reports with the log
        return ""

    def deaths(self) -> list[str]:
        unreliable = [f"the disk faults of {name} are unreliable, because a call could not be followed: {drive.failure}"
                      for name, drive in self.drives.items() if drive.failure]
        return self.died + super().deaths() + unreliable

    def close(self) -> None:
        super().close()
        for drive in self.drives.values():
            drive.close()
