"""Scenario files: which nodes, which load, which faults when, and what is expected. deploy/scenarios/README.md describes them."""

import codecs
import re
import tomllib
from dataclasses import dataclass, field, replace
from typing import Any

from .actors import ACTORS
from .address import Address, parse
from .cluster import CLUSTERS, NODES_MAX, super_names
from .disk.store import FILES
from .layout import manual
from .text import Problem, plain
from .workload import CHUNK_BYTES, CHUNKS, JETSTREAM_RATE, MESSAGES_MAX, Load

NODE_FAULTS = ("kill", "pause", "lame_duck", "restart", "freeze")
LINK_FAULTS = ("cut", "silence", "mute", "deafen", "delay", "slow")
DRIVE_FAULTS = ("power_cut", "full", "slow_disk", "hang_disk", "disk_errors")
FILE_FAULTS = ("flip", "cut_file")
DISK_FAULTS = (*DRIVE_FAULTS, *FILE_FAULTS, "wipe", "copy_store", "old_store")
STEPS = ("lead", "scale", "remove_peer", "remove_server")  # requests to JetStream
KINDS = (*NODE_FAULTS, *LINK_FAULTS, *DISK_FAULTS, *STEPS, "clock", "fail")
COLD_OUTAGE = "cold_outage"  # not among KINDS, from which random runs draw
INSTANT = ("restart", "copy_store", "fail", *STEPS)
REPLICAS_MAX = 5
# The command that takes a fault back, on nodes of the user's own.
UNDO = {"kill": "start", "lame_duck": "start", "pause": "resume", "freeze": "thaw", **dict.fromkeys(LINK_FAULTS, "heal")}
COMMANDS = (*NODE_FAULTS, *LINK_FAULTS, "start", "resume", "thaw", "heal")
FAULTS_MAX = 1000
FILE_MAX = 4 << 20
SECONDS_MAX = 4 * 3600
DELAY_MAX = 10
SHIFT_MAX = 3650 * 86400
FAILURES_MAX = 100
RATE_MAX = 20_000
BYTES_MAX = 100_000_000  # a second
STORED_MAX = 2_000_000_000
TAIL_SECONDS = 5  # of load after the last fault, when nothing else is said

_SPAN = re.compile(r"(-?\d+(?:\.\d+)?)\s*(ms|s|min|m|h)")
_UNIT = {"ms": 0.001, "s": 1, "m": 60, "min": 60, "h": 3600}
_SIZE = re.compile(r"(\d+(?:\.\d+)?)\s*([KM]?)B?(?:/s)?")


@dataclass(frozen=True)
class Fault:
    kind: str
    nodes: tuple[str, ...]  # one, the two ends of a link, or all whose disks fail together
    at: float
    lasts: float | None = None  # None: until the end
    server: str | None = None
    delay: float = 0
    rate: float = 0  # bytes a second
    files: str = ""
    replicas: int = 0
    may_fail: bool = False
    shift: float = 0  # of the clock, in seconds
    actor: str = ""
    times: int = 1

    @property
    def is_instant(self) -> bool:
        """It leaves nothing to take back."""
        return self.kind in INSTANT or (self.kind in FILE_FAULTS and self.lasts is None)

    @property
    def stops_nodes(self) -> bool:
        return self.kind in ("kill", "lame_duck", "power_cut", "wipe", "old_store", *FILE_FAULTS) and not self.is_instant

    @property
    def destroys(self) -> bool:
        """It could harm streams other than those of the workloads."""
        return self.kind in (*DISK_FAULTS, "remove_server")

    @property
    def layers(self) -> set[str]:
        """Faults without a common layer may overlap on a node. A node may exit at errors of its disk."""
        if self.kind in LINK_FAULTS:
            return {"links"}
        if self.kind == "freeze":
            return {"process", "links"}
        return {"process" if self.kind in (*NODE_FAULTS, "disk_errors") or self.stops_nodes else self.kind}

    def __str__(self) -> str:
        more = {"restart": f" with {self.server}" if self.server else "", "delay": f" by {self.delay * 1000:g} ms",
                "slow": f" to {self.rate / 1000:g} KB/s" + (f" and by {self.delay * 1000:g} ms" if self.delay else ""),
                "slow_disk": f" by {self.delay * 1000:g} ms", "clock": f" by {self.shift:+,.10g} s",
                "fail": f" ({self.actor}, {self.times} times)" if self.times > 1 else f" ({self.actor})",
                "scale": f"to {self.replicas}"}.get(self.kind, f" ({self.files})" if self.files else "")
        return f"{self.kind.replace('_', ' ')} {(' | ' if self.kind in LINK_FAULTS else ', ').join(self.nodes)}{more}"


@dataclass(frozen=True)
class OwnNode:
    """A node that the user runs, with the commands that the scenario has for it."""

    address: Address
    monitor: str | None
    commands: dict[str, str] = field(repr=False)


@dataclass(frozen=True)
class Expect:
    duplicates: int = 0
    out_of_order: int = 0
    lost_without_fault: int = 0
    lost: int | None = None
    recovery_within: float | None = None
    lost_pubacks: int = 0
    repeated_after_ack: int = 0
    linearizable: bool = True
    replicas_agree: bool = True
    failed_requests: int | None = None
    redeliveries: int | None = None
    served_within: float | None = None
    in_order: bool = True
    full_service_within: float | None = None
    stale_gets: bool = False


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
    sync_always: bool = False
    damage_seed: int = 0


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

    def replicas(self, key: str) -> int:
        """0 if it is left out."""
        value: int | None = self.take(key, int)
        if value is not None and not 1 <= value <= REPLICAS_MAX:
            raise Problem(f"{self.where}: {key} is from 1 to {REPLICAS_MAX}")
        return value or 0

    def span(self, key: str, default: float | None = None, least: float = 0, most: float = SECONDS_MAX) -> float | None:
        """Seconds of "250ms", "2s", "1.5min" or a plain number of seconds."""
        value: str | float | None = self.take(key, (str, int, float), default)
        if value is None or value is default:
            return default
        match = _SPAN.fullmatch(value) if isinstance(value, str) else None
        if match:
            value = float(match[1]) * _UNIT[match[2]]
        if isinstance(value, str) or not least <= value <= most:
            raise Problem(f'{self.where}: {key} is a time such as "250ms", "2s" or "1min", at most {most / 3600:g} h')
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
    read_only: dict[str, Any] = {key: table[key] for key in ("node", "system", "workload") if key in table}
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
        raise Problem(f"{plain(path)} is empty: {manual('docs/guides/faults.md')} has an example")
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
    sync_always, damage_seed = top.take("sync_always", bool, False), top.take("damage_seed", int, 0)
    top.done()
    if own and sync_always:
        raise Problem("sync_always is for local nodes; your own have their configuration")
    check_faults(faults, load, nodes, bool(own))
    if load.clients_move and expect.full_service_within is not None:
        raise Problem('full_service_within needs clients = "stay": it tells clients apart by their node')
    if (load.stored * load.stored_size + load.objects * CHUNKS * CHUNK_BYTES) * seconds > STORED_MAX:
        raise Problem(f"that load would store more than {STORED_MAX / 1e9:g} GB on a node: lower its rates or stored_size")
    if seconds <= last:
        raise Problem(f"duration: the last fault begins or ends after {last:g} s; leave time to recover from it")
    if (load.stream + load.requests + load.queue + load.stored) * seconds > MESSAGES_MAX:
        raise Problem(f"that load for {seconds:g} s is more than {MESSAGES_MAX:,} messages: lower its rates")
    login = parse(f"{system}@localhost").login if system else None
    return Scenario(nodes, own, max(1, seeds), login, load, faults, expect, seconds, is_super, sync_always, damage_seed)


def check_faults(faults: list[Fault], load: Load, nodes: list[str], own: bool) -> None:
    if load.cold and (own or not load.jetstream):
        raise Problem("workload: cold = true needs jetstream = N, and local nodes")
    for fault in faults:
        if own and fault.destroys:
            raise Problem(f"{fault}: that is for local nodes, whose stores the tool has created. On your own, put it into a `kill` command")
        if (fault.kind in (*DISK_FAULTS, *STEPS) or fault.actor in ("stream", "meta")) and not load.stored:
            raise Problem(f"{fault} needs a workload with jetstream, work_queue, kv or objects")
        if fault.kind == COLD_OUTAGE and not load.cold:
            raise Problem(f"{fault} needs a workload with cold = true")
        if fault.kind == "remove_server" and len(nodes) == 1:
            raise Problem(f"{fault}: it is the only one")
        if own and fault.kind in ("clock", "fail"):
            raise Problem(f"{fault}: that is for local nodes. On your own, put it into a `pause` or `restart` command")
        if fault.actor == "consumer" and not load.work_queue:
            raise Problem(f"{fault} needs a workload with work_queue")
        if fault.kind == "old_store" and set(fault.nodes) - {n for f in faults if f.kind == "copy_store" and f.at < fault.at for n in f.nodes}:
            raise Problem(f"{fault} needs an earlier copy_store of the same node")


def read_load(load: Reader, jetstream: bool) -> Load:
    if {"core", "stream"} <= load.table.keys():
        raise Problem("workload: stream is another name for core; JetStream's messages are jetstream = N")
    plain_kind = "stream" if "stream" in load.table else "core"
    stream, requests, queue, stored = (load.number(kind, 0, RATE_MAX) for kind in (plain_kind, "requests", "queue", "jetstream"))
    stored = stored or (JETSTREAM_RATE if jetstream else 0)
    work_queue, kv, objects = (load.number(kind, 0, RATE_MAX) for kind in ("work_queue", "kv", "objects"))
    replicas, direct_gets = load.replicas("replicas"), load.take("direct_gets", bool, False)
    lazy, cold = (load.take(key, bool, False) for key in ("lazy", "cold"))
    stored_size = load.size("stored_size", "0", 0, 512 << 10)
    clients = load.take("clients", str, "stay")
    subject = load.take("subject", str, "_troupe")
    size = load.size("size", "0", 0, 512 << 10)
    load.done()
    if (stream + requests + queue) * size > BYTES_MAX:
        raise Problem(f"workload: at most {BYTES_MAX / 1e6:.0f} MB a second")
    if not stream + requests + queue + stored + work_queue + kv + objects:
        raise Problem("workload needs messages: core, requests, queue, jetstream, work_queue, kv or objects")
    if clients not in ("stay", "move"):
        raise Problem('workload: clients is "stay" (each at its node) or "move" (to the next node when theirs is gone)')
    if not re.fullmatch(r"[\w-]+(\.[\w-]+)*", subject) or len(subject) > 100:
        raise Problem("workload: subject is the beginning of a subject, without wildcards")
    return Load(stream, requests, queue, clients == "move", subject, size, stored, work_queue, kv, replicas, direct_gets, stored_size, objects,
                lazy, cold)


def read_expect(expect: Reader) -> Expect:
    duplicates, out_of_order, lost_without_fault = (
        expect.take(key, int, 0) for key in ("duplicates", "out_of_order", "lost_without_fault"))
    lost = expect.take("lost", int)
    recovery = expect.span("recovery_within")
    lost_pubacks = expect.take("lost_pubacks", int, 0)
    # A scenario that accepts losses accepts their consequences, unless it says otherwise.
    linearizable, replicas_agree = (expect.take(key, bool, not lost_pubacks) for key in ("linearizable", "replicas_agree"))
    found = Expect(duplicates, out_of_order, lost_without_fault, lost, recovery, lost_pubacks, expect.take("repeated_after_ack", int, 0),
                   linearizable, replicas_agree, expect.take("failed_requests", int), expect.take("redeliveries", int),
                   expect.span("served_within"), expect.take("in_order", bool, not lost_pubacks),
                   expect.span("full_service_within"), expect.take("stale_gets", bool, False))
    expect.done()
    return found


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
            same = any(touch(a, b, layer) for layer in a.layers & b.layers)
            if same and a.kind != "restart" and (a.lasts is not None and b.at < a.at + a.lasts):
                raise Problem(f"two faults at a time: {a} at {a.at:g} s lasts until {a.at + a.lasts:g} s, "
                              f"{b} begins at {b.at:g} s")
    return faults


def touch(a: Fault, b: Fault, layer: str) -> bool:
    """Whether they concern the same node, or the same link. One node stands for all its links."""
    common = set(a.nodes) & set(b.nodes)
    return bool(common) and (layer != "links" or len(common) == min(len(a.nodes), len(b.nodes)))


def read_targets(fault: Reader, kind: str, nodes: list[str]) -> tuple[str, ...]:
    named = fault.take(kind, (str, list))
    if named == "all" and kind in (*DISK_FAULTS, COLD_OUTAGE):
        return tuple(nodes)
    named = [named] if isinstance(named, str) else named
    if not named or any(name not in nodes for name in named) or len(set(named)) != len(named):
        raise Problem(f"{fault.where}: {kind} names {plain(repr(named))}; the nodes are {', '.join(nodes)}")
    if kind not in (*DISK_FAULTS, COLD_OUTAGE) and len(named) not in ((1, 2) if kind in LINK_FAULTS else (1,)):
        raise Problem(f"{fault.where}: {kind} takes " +
                      ("two nodes, or one for all its links" if kind in LINK_FAULTS else "one node"))
    return tuple(named)


def read_fault(fault: Reader, nodes: list[str], clusters: tuple[str, ...]) -> Fault:
    kinds = [kind for kind in (*KINDS, COLD_OUTAGE) if kind in fault.table]
    if len(kinds) != 1:
        raise Problem(f"{fault.where} needs one of {', '.join(KINDS)}, {COLD_OUTAGE}")
    kind = kinds[0]
    replicas = fault.replicas(kind) if kind == "scale" else 0
    named = () if replicas else read_targets(fault, kind, [*nodes, *clusters] if kind in LINK_FAULTS else nodes)
    at = fault.span("at")
    if at is None:
        raise Problem(f'{fault.where} needs a time: at = "2s"')
    lasts = fault.span("for") if kind not in INSTANT else None
    server = fault.take("server", str) if kind == "restart" else None
    delay = fault.span("by", 0 if kind == "slow" else 0.1) if kind in ("delay", "slow", "slow_disk") else 0
    if delay and delay > DELAY_MAX:
        raise Problem(f"{fault.where}: by is at most {DELAY_MAX} s" + ("; silence holds everything back" if kind == "delay" else ""))
    rate = fault.size("to", "64KB/s", 1000, 1_000_000_000) if kind == "slow" else 0
    files = fault.take("files", str, "messages") if kind in FILE_FAULTS else ""
    if kind in FILE_FAULTS and files not in FILES:
        raise Problem(f"{fault.where}: files is one of {', '.join(FILES)}")
    may_fail = kind in STEPS and fault.take("may_fail", bool, False)
    shift = fault.span("by", None, -SHIFT_MAX, SHIFT_MAX) if kind == "clock" else 0
    if kind == "clock" and not shift:
        raise Problem(f'{fault.where}: clock needs a shift, such as by = "48h" or "-3min"')
    actor, times = (fault.take("actor", str), fault.take("times", int, 1)) if kind == "fail" else ("", 1)
    if kind == "fail" and actor not in ACTORS:
        raise Problem(f"{fault.where}: actor is one of {', '.join(ACTORS)}")
    if not 1 <= times <= FAILURES_MAX:
        raise Problem(f"{fault.where}: times is from 1 to {FAILURES_MAX}")
    fault.done()
    return Fault(kind, named, at, lasts, server, delay or 0, rate, files, replicas, may_fail, shift or 0, actor, times)
