"""The rows of bench/report. Each run starts its own servers."""

import contextlib
import os
import statistics
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, NamedTuple

from disk import device_bytes, sync_file_system, written_bytes
from nats_bench import NatsBench
from nodes import Nodes, cpu_seconds, fresh, run_load
from slow_sync import refuse_undelayed, with_slow_syncs

# isort: split
from harness.bulk import BulkClient
from harness.fault_cluster import FaultCluster

TOOL, DURABLE, SLOW, GENERATOR, LATENCY = "bench", "durable", "slow", "load", "latency"
TOOL_GROUPS = {TOOL, DURABLE, SLOW}
SLOW_SYNC_MS = 2
STREAM, SUBJECT = "benchstream", "bench"
# As `nats bench --create` makes it, which has no flag for metadata.
TOOL_STREAM = {"discard": "new", "max_bytes": 2**30, "allow_direct": True, "allow_batched": True}
WINDOW = 4000  # of asynchronous publishes, as in nats.go
WARM_UP = 200  # messages
Figures = dict[str, float]


@dataclass(frozen=True)
class Run:
    binary: str
    load: str
    scale: float
    slow_syncs: bool
    sync_always: bool = False

    def count(self, messages: int, clients: int = 1) -> int:
        return max(round(messages * self.scale / clients), 2) * clients

    def generate(self, scenario: str, seconds: float = 1.5, **flags: float | str) -> Any:
        return run_load(self.load, self.binary, scenario, seconds=seconds * self.scale, **flags)


class Stream(NamedTuple):
    pids: list[int]
    ports: list[int]
    leader_port: int
    cluster: Any = None


class Meter:
    """The use of CPU and disk by all servers of a run, from construction on. Their stores are in TMPDIR."""

    def __init__(self, pids: list[int]) -> None:
        self.pids = pids
        self.written = self._written()
        self.cpu = sum(map(cpu_seconds, pids))

    def _written(self) -> int:
        """Syncs, and returns the device's count of bytes, or without a device the servers' `write_bytes`."""
        sync_file_system(tempfile.gettempdir())
        count = device_bytes(tempfile.gettempdir())
        return sum(map(written_bytes, self.pids)) if count is None else count

    def figures(self, rate: float, messages: int, stored_size: int = 0) -> Figures:
        figures = {"rate": rate, "cpu_us": (sum(map(cpu_seconds, self.pids)) - self.cpu) * 1e6 / messages}
        if stored_size:
            figures["disk"] = (self._written() - self.written) / messages / stored_size
            figures["disk_mb_s"] = figures["disk"] * stored_size * rate / 1e6
        return figures


@contextlib.contextmanager
def fresh_stream(run: Run, replicas: int, **config: Any) -> Iterator[Stream]:
    config.update(name=STREAM, subjects=[SUBJECT], num_replicas=replicas)
    with contextlib.ExitStack() as stack:
        if replicas == 1:
            server = stack.enter_context(fresh(run.binary, config="jetstream { sync_interval: always }\n" if run.sync_always else None))
            with contextlib.closing(BulkClient(server)) as client:
                client.call(f"STREAM.CREATE.{STREAM}", **config)
            stream = Stream([server.pid], [server.port], server.port)
        else:
            nodes = FaultCluster(run.binary, proxied=False)
            nodes.cluster.sync_always = run.sync_always
            stack.enter_context(nodes)
            nodes.api(f"STREAM.CREATE.{STREAM}", **config)
            nodes.wait_current(STREAM)
            stream = Stream(nodes.pids(), [at.port for at in nodes.addresses.values()], nodes.addresses[nodes.leader(STREAM)].port, nodes)
        yield stream
        if run.slow_syncs:
            for pid in stream.pids:
                refuse_undelayed(pid)


def tool_publishes(run: Run, mode: str, replicas: int, messages: int, size: int = 128, clients: int = 1, starts: int = 1,
                   zeros: bool = False, **config: Any) -> Figures:
    """The tool picks a node at random. Several `starts`, of `messages` each, keep a single pick from deciding the row."""
    tool, words, count = NatsBench(), f"js pub {mode} {SUBJECT} --size {size}", run.count(messages, clients)
    with tempfile.NamedTemporaryFile(buffering=0) as payload, fresh_stream(run, replicas, **TOOL_STREAM, **config) as stream:
        payload.write(bytes(size) if zeros else os.urandom(size))
        tool.run(stream.ports, words, run.count(WARM_UP), payload=payload.name)
        meter = Meter(stream.pids)
        rates = [tool.run(stream.ports, words, count, clients, payload.name).rate for _ in range(starts)]
        return meter.figures(statistics.harmonic_mean(rates), count * starts, size)


def tool_one_to_one(run: Run) -> Figures:
    tool, count = NatsBench(), run.count(1_000_000)
    with fresh(run.binary, monitor=True) as server:
        tool.deliveries(server, WARM_UP)
        meter = Meter([server.pid])
        return meter.figures(tool.deliveries(server, count), count)


def one_to_one(run: Run, servers: int, size: int) -> Figures:
    with Nodes(run.binary, servers) as nodes:
        flags = {"port": nodes.servers[0].port, "far_port": nodes.servers[1].port if servers > 1 else 0, "size": size, "warmup": 0}
        run.generate("1to1", 0.3, **flags)  # a warm-up of its own, which the meter does not see
        meter = Meter([server.pid for server in nodes.servers.values()])
        report = run.generate("1to1", **flags)
        return meter.figures(report["rate"], report["published"])


def stores(run: Run, replicas: int) -> Figures:
    with fresh_stream(run, replicas) as stream:
        store = partial(run.generate, "store", subject=SUBJECT, port=stream.leader_port, in_flight=WINDOW)
        store(messages=WARM_UP)
        meter = Meter(stream.pids)
        report = store()
        return meter.figures(report["rate"], report["messages"], 128)


def requests(run: Run) -> Figures:
    with Nodes(run.binary, 1) as nodes:
        report = run.generate("reqrep", port=nodes.servers[0].port, pid=nodes.servers[0].pid)
        return {"p50_us": report["p50_us"], "cpu_us": report["cpu_ns_per_msg"] / 1000}


def idle(run: Run) -> Figures:
    with Nodes(run.binary, 1) as nodes:
        report = run.generate("idle", 0.1, port=nodes.servers[0].port, pid=nodes.servers[0].pid, connections=run.count(10_000))
        return {"bytes": report["bytes_per_connection"]}


def latency(run: Run, rate: int, seconds: float) -> Figures:
    with fresh_stream(run, 3) as stream:
        nodes = stream.cluster
        nodes.api(f"CONSUMER.CREATE.{STREAM}.C", stream_name=STREAM, config={"durable_name": "C", "ack_policy": "explicit"})
        far_port = nodes.addresses[nodes.leader(STREAM, "C")].port
        meter = Meter(stream.pids)
        report = run.generate("paced", seconds, rate=rate, subject=SUBJECT, port=stream.leader_port, far_port=far_port,
                              pull=f"$JS.API.CONSUMER.MSG.NEXT.{STREAM}.C")
        return meter.figures(report["rate"], report["messages"], 128) | {key: report[key] for key in ("p50_us", "p99_us", "p999_us")}


class Row(NamedTuple):
    group: str
    title: str
    measure: Callable[[Run], Figures]
    compared: tuple[str, ...] = ("rate",)


def sync_row(replicas: int, clients: int, lazy: bool = False) -> Row:
    messages, starts = {1: (300, 9), 16: (12_000, 1), 128: (25_600, 1)}[clients]
    title = f"{'3 replicas' if replicas > 1 else 'one node'}{', lazy' * lazy}, `js pub sync`, {clients} client{'s' * (clients > 1)}"
    return Row(TOOL, title, partial(tool_publishes, mode="sync", replicas=replicas, messages=messages, clients=clients, starts=starts,
                                    metadata={"troupe.sync": "lazy"} if lazy else {}))


def async_row(replicas: int, size: int, batch: int, messages: int, zeros: bool = False) -> Row:
    title = f"{'3 replicas' if replicas > 1 else 'one node'}, `js pub async`, " + (f"{size >> 10} KiB" if size >> 10 else f"{size} B")
    return Row(TOOL, title + " of zeros" * zeros,
               partial(tool_publishes, mode=f"async --batch {batch}", replicas=replicas, messages=messages, size=size, zeros=zeros))


def durable_row(row: Row, share: float) -> Row:
    """Returns the row with `sync_interval: always` for both servers, and with that share of its messages."""
    return Row(DURABLE, row.title, partial(measure_durable, row, share))


def measure_durable(row: Row, share: float, run: Run) -> Figures:
    return row.measure(replace(run, sync_always=True, scale=run.scale * share))


def slow_row(row: Row, share: float) -> Row:
    """Returns the row with slow syncs, and with that share of its messages."""
    return Row(SLOW, row.title + ", equal durability" * (row.group == DURABLE), partial(measure_slow, row, share))


def measure_slow(row: Row, share: float, run: Run) -> Figures:
    """Under --slow-sync the syncs are slow already."""
    work = partial(row.measure, replace(run, slow_syncs=True, scale=run.scale * share))
    return work() if run.slow_syncs else with_slow_syncs(SLOW_SYNC_MS / 1000, work)


ROWS = {
    **{f"r3-sync{clients}": sync_row(3, clients) for clients in (1, 16, 128)},
    "r3-async1k": async_row(3, 1024, 500, 60_000),
    "r3-async64k": async_row(3, 65_536, 50, 3000),
    "r3-zeros64k": async_row(3, 65_536, 50, 3000, zeros=True),
    **{f"r3-lazy{clients}": sync_row(3, clients, lazy=True) for clients in (1, 16, 128)},
    **{f"r1-sync{clients}": sync_row(1, clients) for clients in (1, 16)},
    "r1-async128": async_row(1, 128, 500, 100_000),
    "r1-async16k": async_row(1, 16_384, 500, 20_000),
    "core": Row(TOOL, "one publisher to one subscriber, 128 B", tool_one_to_one),
    **{f"always-r{replicas}-sync{clients}": durable_row(sync_row(replicas, clients), 0.5) for replicas in (1, 3) for clients in (1, 16)},
    "always-r3-async1k": durable_row(async_row(3, 1024, 500, 60_000), 0.25),
    "slow-r3-sync16": slow_row(sync_row(3, 16), 0.5),
    "slow-always-r3-sync16": slow_row(durable_row(sync_row(3, 16), 0.5), 0.4),
    "1to1": Row(GENERATOR, "one publisher to one subscriber, 128 B", partial(one_to_one, servers=1, size=128)),
    "route": Row(GENERATOR, "one to one over a route, 16 B", partial(one_to_one, servers=2, size=16)),
    "stream": Row(GENERATOR, "one node, asynchronous publisher, 128 B", partial(stores, replicas=1)),
    "replicas": Row(GENERATOR, "3 replicas, asynchronous at the leader, 128 B", partial(stores, replicas=3)),
    "request": Row(GENERATOR, "request and reply, median round trip", requests, ("p50_us",)),
    "idle": Row(GENERATOR, "memory per idle connection", idle, ("bytes",)),
    **{f"at{rate // 1000}k": Row(LATENCY, f"{rate:,} messages/s", partial(latency, rate=rate, seconds=seconds), ("p50_us", "p99_us", "p999_us"))
       for rate, seconds in ((1000, 5), (10_000, 3))},
}
