"""Measures the scenes of stall_scenes.py at one size and at ten times that: the server's cost, and what other clients notice."""

import contextlib
import multiprocessing
import os
import re
import statistics
import tempfile
import threading
import time
from multiprocessing.connection import Connection
from typing import NamedTuple

from nodes import RawClient, cpu_seconds, print_head, print_row
from stall_scenes import SCENES, Scene, Stage

# isort: split
from harness import Server, wait_until
from harness.bulk import BulkClient
from harness.jetstream_cluster import JetStreamCluster

ROUND_TRIP_LIMIT_MS = 20
PING_PAUSE = 0.004
IDLE_SECONDS = 0.2


class Figures(NamedTuple):
    cpu_us: float  # for a unit of work
    seconds: float
    round_trip_ms: float
    turn_ms: float  # 0 without the gauge
    memory_mib: float


class Pinger:
    """A process that sends PINGs from construction to `stop`. It has two connections for each core, to meet every reactor."""

    def __init__(self, port: int) -> None:
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=self._run, args=(port, theirs), daemon=True)
        self.process.start()
        theirs.close()
        self.pipe.recv()

    @staticmethod
    def _run(port: int, pipe: Connection) -> None:
        clients = [RawClient(port).connect() for _ in range(2 * (os.cpu_count() or 1))]
        pipe.send(None)
        worst = 0.0
        while not pipe.poll(PING_PAUSE):
            began = time.monotonic()
            for client in clients:
                client.send("PING\r\n")
            for client in clients:
                client.expect("PONG\r\n")
            worst = max(worst, time.monotonic() - began)
        pipe.send(worst)

    def stop(self) -> float:
        """The worst round trip, in milliseconds."""
        self.pipe.send(None)
        worst: float = self.pipe.recv()
        self.process.join()
        return worst * 1e3


def longest_turn_ms(server: Server) -> float:
    """Of all reactors."""
    page = server.http("/metrics")[2].decode()
    return max(map(float, re.findall(r"^troupe_reactor_longest_turn_seconds\S* (\S+)$", page, re.M)), default=0) * 1e3


def watch(server: Server, scene: Scene, stage: Stage, size: int) -> Figures:
    """The PINGs cost the server some time too. Their share is measured first, and taken off."""
    pinger, cpu = Pinger(server.port), cpu_seconds(server.pid)
    time.sleep(IDLE_SECONDS)
    share_of_pings = (cpu_seconds(server.pid) - cpu) / IDLE_SECONDS
    pinger.stop()
    work = scene.prepare(stage, size)
    pinger, cpu, began = Pinger(server.port), cpu_seconds(server.pid), time.monotonic()
    units = work()
    used, took = cpu_seconds(server.pid) - cpu, time.monotonic() - began
    return Figures(max(0.0, used - share_of_pings * took) * 1e6 / max(units, 1), took, pinger.stop(), longest_turn_ms(server),
                   server.own_memory_kib() / 1024)


def start(binary: str, scene: Scene, store: str, stack: contextlib.ExitStack) -> Server:
    """The only server, or the meta leader of three. Syncs are put off, so that the speed of the disk does not count."""
    config = f'jetstream {{ sync_interval: "2m" }}\n{scene.config}\n'
    if not scene.is_clustered:
        server = Server("-sd", store, config=config, binary=binary, monitor=True)
        stack.callback(server.kill)
        return server
    cluster = JetStreamCluster(store, [config] * 3)
    stack.callback(cluster.kill)
    for node in cluster.nodes:
        node.binary = binary
        node.start()
    wait_until(lambda: not any(node.trouble() for node in cluster.nodes), "a healthy cluster")
    return next(node.server for node in cluster.nodes if node.meta()["leader"] == node.name)


def measure(binary: str, scene: Scene, size: int) -> Figures:
    with tempfile.TemporaryDirectory(prefix="bench-stalls-") as store, contextlib.ExitStack() as stack:
        server, ended = start(binary, scene, store, stack), threading.Event()
        stack.callback(ended.set)
        return watch(server, scene, Stage(server, store, BulkClient(server), ended), size)


def medians(rounds: list[Figures]) -> Figures:
    return Figures(*map(statistics.median, zip(*rounds, strict=True)))


def cells(scene: Scene, small: Figures, large: Figures) -> list[str]:
    def both(figure: str, digits: int, unit: str) -> str:
        return f"{getattr(small, figure):,.{digits}f} / {getattr(large, figure):,.{digits}f} {unit}"

    over = f", over {ROUND_TRIP_LIMIT_MS}" if max(small.round_trip_ms, large.round_trip_ms) > ROUND_TRIP_LIMIT_MS else ""
    return [both("cpu_us", 1, f"µs per {scene.unit}"), f"{large.cpu_us / small.cpu_us:.1f}" if small.cpu_us else "", both("seconds", 2, "s"),
            both("round_trip_ms", 1, "ms") + over, both("turn_ms", 1, "ms") if large.turn_ms else "", both("memory_mib", 0, "MiB")]


def print_table(servers: list[str], names: list[str], rounds: int) -> None:
    print_head("scene", "sizes", "server", "CPU", "its growth", "time", "worst round trip of others", "longest turn", "memory")
    for name in names:
        scene = SCENES[name]
        sizes = (scene.size, 10 * scene.size)
        runs = [[[measure(binary, scene, size) for size in sizes] for binary in servers] for _ in range(rounds)]
        for side, binary in enumerate(servers):
            small, large = (medians([one[side][size] for one in runs]) for size in (0, 1))
            print_row(name, f"{sizes[0]:,} / {sizes[1]:,} {scene.of}", os.path.basename(binary), *cells(scene, small, large))
