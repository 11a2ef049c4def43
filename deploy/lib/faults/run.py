"""Runs a scenario: load, faults at their time, and what became of the messages."""

import time
from collections.abc import Callable
from dataclasses import dataclass

from .expectations import Event, Verdict, judge
from .injector import Nodes
from .pubacks import AckedStream, Tally
from .readiness import unreachable
from .scenario import Fault, Scenario
from .text import Problem
from .workload import FLOW_SECONDS, Workload


@dataclass
class Result:
    verdict: Verdict
    failures: list[str]  # other than the scenario's expectations
    pubacks: Tally | None = None


def run(scenario: Scenario, nodes: Nodes, note: Callable[[str], None]) -> Result:
    if down := unreachable(nodes.addresses):
        raise Problem(f"before any fault, {'; '.join(down[:5])}")
    load = Workload(nodes.addresses, scenario.load)
    if not scenario.load.jetstream:
        return under_load(scenario, nodes, load, None, note)
    stream = AckedStream(load, scenario.load.jetstream)
    try:
        result = under_load(scenario, nodes, load, stream, note)
        try:
            result.pubacks = stream.tally()
        except Problem as problem:
            result.failures.append(str(problem))
        return result
    finally:
        stream.remove()


def under_load(scenario: Scenario, nodes: Nodes, load: Workload, stream: AckedStream | None, note: Callable[[str], None]) -> Result:
    events: dict[Fault, Event] = {}
    try:
        if silent := load.start():
            raise Problem(f"before any fault, {len(silent)} paths carry no message after {FLOW_SECONDS} s, for example "
                          f"{silent[0]}: are the nodes one cluster, and may the clients publish and subscribe to "
                          f"{scenario.load.subject}.>?")
        if stream:
            stream.start()
            stream.wait_for_pubacks()
        began = time.monotonic()
        note(f"messages pass on all paths; {scenario.seconds:g} s with {len(scenario.faults)} faults begin")
        play(scenario, nodes, began, events, note)
    finally:
        take_back(nodes, events)
        load.stop()
    deaths = nodes.deaths()
    return Result(judge(load.paths(), list(events.values()), began), deaths)


def play(scenario: Scenario, nodes: Nodes, began: float, events: dict[Fault, Event], note: Callable[[str], None]) -> None:
    """Each fault at its time, or as soon as the one before is done."""
    steps = [(f.at, 1, f) for f in scenario.faults]
    steps += [(f.at + f.lasts, 0, f) for f in scenario.faults if f.lasts is not None]
    for at, begins, fault in sorted(steps, key=lambda step: step[:2]):
        time.sleep(max(0.0, began + at - time.monotonic()))
        note(f"{time.monotonic() - began:6.1f} s  {fault if begins else f'end of: {fault}'}")
        if begins:
            events[fault] = Event(str(fault), fault.nodes, time.monotonic())
            nodes.begin(fault)
            if fault.kind in ("kill", "lame_duck") and fault.lasts is None:
                events[fault].gone = fault.nodes[0]
        else:
            nodes.end(fault)
        if not begins or fault.kind == "restart":
            events[fault].ended = time.monotonic()
            for event in events.values():
                if event.gone in fault.nodes:  # it is there again
                    event.gone, event.ended = None, time.monotonic()
    time.sleep(max(0.0, began + scenario.seconds - time.monotonic()))


def take_back(nodes: Nodes, events: dict[Fault, Event]) -> None:
    """The faults that have no end in the scenario, or were interrupted, but for nodes that are gone for good."""
    problems = []
    for fault, event in events.items():
        if event.ended is None and event.gone is None:
            event.ended = time.monotonic()
            try:
                nodes.end(fault)
            except Problem as problem:
                problems.append(str(problem))
    if problems:
        raise Problem("not everything could be taken back:\n" + "\n".join(problems))
