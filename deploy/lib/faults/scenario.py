"""Scenario files: which nodes, which load, which faults when, and what is expected. docs/cluster-tools.md describes them."""

import codecs
import re
import tomllib
from dataclasses import dataclass, field, replace
from typing import Any

from .address import Address, parse
from .cluster import CLUSTERS, NODES_MAX, super_names
from .text import Problem, plain
from .workload import JETSTREAM_RATE, MESSAGES_MAX, Load

NODE_FAULTS = ("kill", "pause", "lame_duck", "restart")
LINK_FAULTS = ("cut", "silence", "delay", "slow")
# The command that takes a fault back, on nodes of the user's own.
UNDO = {"kill": "start", "lame_duck": "start", "pause": "resume", **dict.fromkeys(LINK_FAULTS, "heal")}
COMMANDS = (*NODE_FAULTS, *LINK_FAULTS, "start", "resume", "heal")
FAULTS_MAX = 1000
FILE_MAX = 4 << 20
SECONDS_MAX = 4 * 3600
DELAY_MAX = 10
RATE_MAX = 20_000
BYTES_MAX = 100_000_000  # a second
TAIL_SECONDS = 5  # of load after the last fault, when nothing else is said

_SPAN = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|s|min|m|h)")
_UNIT = {"ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600}
_SIZE = re.compile(r"(\d+(?:\.\d+)?)\s*([KM]?)B?(?:/s)?")


@dataclass(frozen=True)
class Fault:
    kind: str
    nodes: tuple[str, ...]  # one, or the two ends of a link
    at: float
    lasts: float | None = None  # None: until the end
    server: str | None = None
    delay: float = 0
    rate: float = 0  # bytes a second

    def __str__(self) -> str:
        more = {"restart": f" with {self.server}" if self.server else "", "delay": f" by {self.delay * 1000:g} ms",
                "slow": f" to {self.rate / 1000:g} KB/s"}.get(self.kind, "")
        return f"{self.kind.replace('_', ' ')} {' | '.join(self.nodes)}{more}"


@dataclass(frozen=True)
class OwnNode:
    """A node that the user runs, with the commands that the scenario has for it."""

    address: Address
    monitor: str | None
    commands: dict[str, str] = field(repr=False)


@dataclass(frozen=True)
class Expect:
    duplicates: int
    out_of_order: int
    lost_without_fault: int
    lost: int | None
    recovery_within: float | None
    lost_pubacks: int = 0


@dataclass(frozen=True)
class Scenario:
    nodes: list[str]
    own: dict[str, OwnNode]  # empty for a local cluster
    seeds: int  # of a local cluster: how many nodes the others are configured with
    system: dict[str, str] | None = field(repr=False)  # a login of the system account
    load: Load
    faults: list[Fault]
    expect: Expect
    seconds: float
    is_super: bool = False


class Reader:
    """A table whose keys are taken one by one; `done` refuses what nobody took."""

    def __init__(self, table: Any, where: str) -> None:
        if not isinstance(table, dict):
            raise Problem(f"{where} must be a table, {{ ... }}")
        self.table = dict(table)
        self.where = where
        self.known: list[str] = []

    def take(self, key: str, kinds: type | tuple[type, ...], default: Any = None) -> Any:
        self.known.append(key)
        value = self.table.pop(key, default)
        if value is not default and (not isinstance(value, kinds) or isinstance(value, bool) and kinds is not bool):
            raise Problem(f"{self.where}: {key} cannot be {plain(repr(value))}")
        return value

    def number(self, key: str, default: float, most: float) -> float:
        value = self.take(key, (int, float), default)
        if not 0 <= value <= most:
            raise Problem(f"{self.where}: {key} is from 0 to {most:g}")
        return float(value)

    def span(self, key: str, default: float | None = None) -> float | None:
        """Seconds of "250ms", "2s", "1.5min" or a plain number of seconds."""
        value = self.take(key, (str, int, float), default)
        if value is default:
            return default
        match = _SPAN.fullmatch(value) if isinstance(value, str) else None
        if match:
            value = float(match[1]) * _UNIT[match[2]]
        if isinstance(value, str) or not 0 <= value <= SECONDS_MAX:
            raise Problem(f'{self.where}: {key} is a time such as "250ms", "2s" or "1min", at most 4 h')
        return float(value)

    def size(self, key: str, default: str, least: int, most: int) -> int:
        """Bytes, or bytes a second, of "200", "64KB" or "1MB/s"."""
        text = str(self.take(key, (str, int), default))
        match = _SIZE.fullmatch(text)
        number = int(float(match[1]) * {"": 1, "K": 1000, "M": 1_000_000}[match[2]]) if match else -1
        if not least <= number <= most:
            raise Problem(f'{self.where}: {key} is a number of bytes from {least:,} to {most:,}, such as "64KB"')
        return number

    def done(self) -> None:
        for key in self.table:
            raise Problem(f"{self.where} has no {plain(key)!r}, only {', '.join(self.known)}")


def load(path: str, jetstream: bool = False) -> Scenario:
    return read(parse_file(path), jetstream)


def load_upgrade(path: str, jetstream: bool = False) -> Scenario:
    """A file of the user's own nodes; faults and expectations in it do not matter."""
    table = parse_file(path)
    names = list(table["node"]) if isinstance(table.get("node"), dict) else []
    if not names:
        raise Problem(f"{plain(path)} has no [node.NAME]")
    read_only = {key: table[key] for key in ("node", "system", "workload") if key in table}
    scenario = read({**read_only, "fault": [{"restart": name, "at": 0} for name in names]}, jetstream)
    return replace(scenario, load=replace(scenario.load, clients_move=True))


def parse_file(path: str) -> dict[str, Any]:
    try:
        with open(path, "rb") as f:
            text = f.read(FILE_MAX + 1)
        if len(text) > FILE_MAX:
            raise Problem(f"{plain(path)} is no scenario: it has more than {FILE_MAX >> 20} MiB")
        if text.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
            raise Problem(f"{plain(path)} is UTF-16: save it as UTF-8")
        table = tomllib.loads(text.decode("utf-8-sig"))
    except OSError as e:
        raise Problem(f"the scenario {plain(path)} cannot be read: {e.strerror}") from None
    except (tomllib.TOMLDecodeError, UnicodeDecodeError) as e:
        raise Problem(f"{plain(path)} is no TOML: {plain(str(e))}") from None
    if not table:
        raise Problem(f"{plain(path)} is empty: docs/cluster-tools.md has an example")
    return table


def read(table: dict[str, Any], jetstream: bool = False) -> Scenario:
    """`jetstream` adds that kind of messages to a workload that has none."""
    top = Reader(table, "the scenario")
    own = own_nodes(top.take("node", dict, {}))
    is_super = top.take("super", bool, False)
    if own and is_super:
        raise Problem("`super = true` is for local nodes; your own nodes may be of any clusters without it")
    number = top.take("nodes", int, 2 if is_super else 3)
    if own and "nodes" in table:
        raise Problem("a scenario has `nodes = N` for a local cluster or [node.NAME] for your own, not both")
    if not 1 <= number <= NODES_MAX:
        raise Problem(f"nodes is from 1 to {NODES_MAX}")
    nodes = super_names(number) if is_super else list(own) or [f"n{i + 1}" for i in range(number)]
    seeds = top.take("seeds", int, number)

    system = top.take("system", str)
    load = read_load(Reader(top.take("workload", dict, {"core": 300, "requests": 60, "queue": 60}), "workload"), jetstream)
    faults = read_faults(top.take("fault", list, []), nodes, CLUSTERS if is_super else ())
    expect = read_expect(Reader(top.take("expect", dict, {}), "expect"))
    last = max((f.at + (f.lasts or 0) for f in faults), default=0.0)
    seconds = top.span("duration", last + (expect.recovery_within or TAIL_SECONDS) + 1) or 0.0
    top.done()
    if seconds <= last:
        raise Problem(f"duration: the last fault begins or ends after {last:g} s; leave time to recover from it")
    if (load.stream + load.requests + load.queue + load.jetstream) * seconds > MESSAGES_MAX:
        raise Problem(f"that load for {seconds:g} s is more than {MESSAGES_MAX:,} messages: lower its rates")
    login = parse(f"{system}@localhost").login if system else None
    return Scenario(nodes, own, max(1, seeds), login, load, faults, expect, seconds, is_super)


def read_load(load: Reader, jetstream: bool) -> Load:
    if {"core", "stream"} <= load.table.keys():
        raise Problem("workload: stream is another name for core; JetStream's messages are jetstream = N")
    plain_kind = "stream" if "stream" in load.table else "core"
    stream, requests, queue, stored = (load.number(kind, 0, RATE_MAX) for kind in (plain_kind, "requests", "queue", "jetstream"))
    stored = stored or (JETSTREAM_RATE if jetstream else 0)
    clients = load.take("clients", str, "stay")
    subject = load.take("subject", str, "_troupe")
    size = load.size("size", "0", 0, 512 << 10)
    load.done()
    if (stream + requests + queue) * size > BYTES_MAX:
        raise Problem(f"workload: at most {BYTES_MAX / 1e6:.0f} MB a second")
    if not stream + requests + queue + stored:
        raise Problem("workload needs messages: core, requests, queue or jetstream")
    if clients not in ("stay", "move"):
        raise Problem('workload: clients is "stay" (each at its node) or "move" (to the next node when theirs is gone)')
    if not re.fullmatch(r"[\w-]+(\.[\w-]+)*", subject) or len(subject) > 100:
        raise Problem("workload: subject is the beginning of a subject, without wildcards")
    return Load(stream, requests, queue, clients == "move", subject, size, stored)


def read_expect(expect: Reader) -> Expect:
    duplicates, out_of_order, lost_without_fault = (
        expect.take(key, int, 0) for key in ("duplicates", "out_of_order", "lost_without_fault"))
    lost = expect.take("lost", int)
    recovery = expect.span("recovery_within")
    lost_pubacks = expect.take("lost_pubacks", int, 0)
    expect.done()
    return Expect(duplicates, out_of_order, lost_without_fault, lost, recovery, lost_pubacks)


def own_nodes(tables: dict[str, Any]) -> dict[str, OwnNode]:
    own = {}
    for name, table in tables.items():
        if not re.fullmatch(r"[\w-]{1,60}", name):
            raise Problem(f"[node.{plain(name)}]: a name has letters, digits, _ and -")
        node = Reader(table, f"[node.{name}]")
        url = node.take("url", str)
        if url is None:
            raise Problem(f'[node.{name}] needs the url of its clients\' port: url = "nats://HOST:PORT"')
        monitor = node.take("monitor", str)
        commands = {key: text for key in COMMANDS if (text := node.take(key, str)) is not None}
        node.done()
        own[name] = OwnNode(parse(url), monitor, commands)
    if len(own) > NODES_MAX:
        raise Problem(f"at most {NODES_MAX} nodes")
    return own


def read_faults(tables: list[Any], nodes: list[str], clusters: tuple[str, ...]) -> list[Fault]:
    if len(tables) > FAULTS_MAX:
        raise Problem(f"at most {FAULTS_MAX} faults")
    faults = [read_fault(Reader(table, f"fault {i + 1}"), nodes, clusters) for i, table in enumerate(tables)]
    faults.sort(key=lambda f: f.at)
    for i, a in enumerate(faults):
        for b in faults[i + 1:]:
            same = (a.kind in LINK_FAULTS) == (b.kind in LINK_FAULTS) and touch(a, b)
            if same and a.kind != "restart" and (a.lasts is not None and b.at < a.at + a.lasts):
                raise Problem(f"two faults at a time: {a} at {a.at:g} s lasts until {a.at + a.lasts:g} s, "
                              f"{b} begins at {b.at:g} s")
    return faults


def touch(a: Fault, b: Fault) -> bool:
    """Whether they concern the same node, or the same link. One node stands for all its links."""
    common = set(a.nodes) & set(b.nodes)
    return bool(common) and len(common) == min(len(a.nodes), len(b.nodes))


def read_fault(fault: Reader, nodes: list[str], clusters: tuple[str, ...]) -> Fault:
    kinds = [kind for kind in (*NODE_FAULTS, *LINK_FAULTS) if kind in fault.table]
    if len(kinds) != 1:
        raise Problem(f"{fault.where} needs one of {', '.join((*NODE_FAULTS, *LINK_FAULTS))}")
    kind = kinds[0]
    if kind in LINK_FAULTS:
        nodes = [*nodes, *clusters]
    named = fault.take(kind, (str, list))
    named = tuple([named] if isinstance(named, str) else named)
    if any(name not in nodes for name in named) or len(set(named)) != len(named):
        raise Problem(f"{fault.where}: {kind} names {plain(repr(list(named)))}; the nodes are {', '.join(nodes)}")
    if len(named) not in ((1, 2) if kind in LINK_FAULTS else (1,)):
        raise Problem(f"{fault.where}: {kind} takes " +
                      ("two nodes, or one for all its links" if kind in LINK_FAULTS else "one node"))
    at = fault.span("at")
    if at is None:
        raise Problem(f'{fault.where} needs a time: at = "2s"')
    lasts = fault.span("for") if kind != "restart" else None
    server = fault.take("server", str) if kind == "restart" else None
    delay = fault.span("by", 0.1) if kind == "delay" else 0
    if delay and delay > DELAY_MAX:
        raise Problem(f"{fault.where}: by is at most {DELAY_MAX} s; silence holds everything back")
    rate = fault.size("to", "64KB/s", 1000, 1_000_000_000) if kind == "slow" else 0
    fault.done()
    return Fault(kind, named, at, lasts, server, delay or 0, rate)
