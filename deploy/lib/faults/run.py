"""Runs a scenario: load, faults at their time, and what became of the messages."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field

from .expectations import Event, Verdict, judge
from .injector import Nodes
from .jetstream.api import Unavailable
from .jetstream.trial import Tally
from .jetstream.trials import Trials
from .readiness import unreachable
from .scenario import STEPS, Fault, Scenario
from .service import Calls, Outage, outages
from .text import Problem
from .timeline import Timeline
from .workload import FLOW_SECONDS, Path, Workload


@dataclass
class Result:
    verdict: Verdict
    failures: list[str]  # other than the scenario's expectations
    tallies: dict[str, Tally]  # by workload
    timeline: Timeline
    outages: list[Outage] = field(default_factory=list)  # for clients of healthy nodes


def run(scenario: Scenario, nodes: Nodes, note: Callable[[str], None]) -> Result:
    if down := unreachable(nodes.addresses):
        raise Problem(f"before any fault, {'; '.join(down[:5])}")
    load = Workload(nodes.addresses, scenario.load)
    trials = Trials(load, scenario.load)
    try:
        return under_load(scenario, nodes, load, trials, note)
    finally:
        trials.remove()


def under_load(scenario: Scenario, nodes: Nodes, load: Workload, trials: Trials, note: Callable[[str], None]) -> Result:
    events: dict[Fault, Event] = {}
    try:
        if silent := load.start():
            raise Problem(f"before any fault, {len(silent)} paths carry no message after {FLOW_SECONDS} s, for example "
                          f"{silent[0]}: are the nodes one cluster, and may the clients publish and subscribe to "
                          f"{scenario.load.subject}.>?")
        trials.start()
        trials.watch_leaders()
        trials.wait_for_answers()
        nodes.settle()
        began = time.monotonic()
        note(f"messages pass on all paths; {scenario.seconds:g} s with {len(scenario.faults)} faults begin")
        play(scenario, nodes, trials, began, events, note)
        seconds = time.monotonic() - began
    finally:
        take_back(nodes, events)
        load.stop()
    if trials.running:
        note("each replica is made to lead, and is read")
    tallies, paths = trials.tally(), load.paths()
    refused = [f"{fault}: {event.detail}" for fault, event in events.items() if fault.kind in STEPS and event.detail and not fault.may_fail]
    happened = list(events.values())
    return Result(judge(paths, happened, began), refused + nodes.deaths(), tallies, timeline_of(paths, trials, began, seconds),
                  outages([*map(core_calls, paths), *trials.calls()], happened, trials.placements(), began, began + seconds))


def core_calls(path: Path) -> Calls:
    ends = (path.sender,) if path.kind == "queue" else (path.sender, path.receiver)
    return Calls(str(path), ends, zip(path.sent, path.arrived, strict=False))


def timeline_of(paths: list[Path], trials: Trials, began: float, seconds: float) -> Timeline:
    timeline = Timeline(round(seconds, 3))
    timeline.add_latency("core", (pair for path in paths for pair in zip(path.sent, path.arrived, strict=False)), began)
    nodes = {server: node for node, server in trials.servers.items()}
    for trial in trials.running:
        timeline.add_latency(trial.key, (pair for client in trial.clients for pair in zip(client.sent, client.served, strict=False)), began)
        timeline.add_leaders(trial.key, ((at, nodes.get(server, server)) for watcher in trials.watchers
                                         for at, stream, server in watcher.sightings if stream == trial.name), began)
    return timeline


def play(scenario: Scenario, nodes: Nodes, trials: Trials, began: float, events: dict[Fault, Event], note: Callable[[str], None]) -> None:
    """Each fault at its time, or as soon as the one before is done. The scenario's clock stands still during a request to
    JetStream, which may have to wait for an election, while actors restart, and while a lame duck or a node with disk errors exits."""
    steps = [(f.at, 1, f) for f in scenario.faults]
    steps += [(f.at + f.lasts, 0 if f.lasts else 2, f) for f in scenario.faults if f.lasts is not None]
    zero = began
    for at, phase, fault in sorted(steps, key=lambda step: step[:2]):
        begins = phase == 1
        time.sleep(max(0.0, zero + at - time.monotonic()))
        note(f"{time.monotonic() - began:6.1f} s  {fault if begins else f'end of: {fault}'}")
        event = events.setdefault(fault, Event(str(fault), fault.nodes, time.monotonic(), kind=fault.kind))
        if fault.kind in STEPS:
            try:
                trials.step(fault, nodes.system)
            except Unavailable as e:
                event.detail = f"not done: {e}"
            zero += time.monotonic() - event.began
        elif fault.kind == "fail":
            event.detail = nodes.begin(fault)
            event.gone = tuple(filter(nodes.is_down, fault.nodes))
            zero += time.monotonic() - event.began
        elif begins:
            event.detail = nodes.begin(fault)
            event.gone = fault.nodes if fault.stops_nodes and fault.lasts is None else ()
        else:
            ending = time.monotonic()
            event.detail = "; ".join(filter(None, (event.detail, nodes.end(fault))))
            zero += time.monotonic() - ending if fault.kind in ("disk_errors", "lame_duck") else 0
        if not begins or fault.is_instant:
            event.ended = time.monotonic()
            for earlier in events.values():
                if earlier.gone and "process" in fault.layers and fault.kind != "disk_errors":  # its nodes run again
                    earlier.gone = tuple(node for node in earlier.gone if node not in fault.nodes)
                    earlier.ended = None if earlier.gone else event.ended
    time.sleep(max(0.0, zero + scenario.seconds - time.monotonic()))


def take_back(nodes: Nodes, events: dict[Fault, Event]) -> None:
    """The faults that have no end in the scenario, or were interrupted, but for nodes that are gone for good."""
    problems = []
    for fault, event in events.items():
        if event.ended is None and not event.gone and not fault.is_instant:
            event.ended = time.monotonic()
            try:
                event.detail = nodes.end(fault)
            except Problem as problem:
                problems.append(str(problem))
    if problems:
        raise Problem("not everything could be taken back:\n" + "\n".join(problems))
