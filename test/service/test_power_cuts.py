"""Power cuts under load, on real ext4 and XFS: each replica keeps every acknowledged message.

The volumes are those of bench/volumes.py, with a volatile write cache. A round makes fresh volumes and cuts their power twice, so the
second cut hits a store that has recovered. One of the cuts loses all unflushed blocks, and the other a random half.

TROUPE_POWER_ROUNDS=1   rounds of each test
TROUPE_POWER_SCALE=1    multiplies the bytes that are published before a cut; at most 5, which the volumes can hold
TROUPE_POWER_SEED       of the first round; random by default. It repeats the choices, but not the servers' timing
"""

import base64
import contextlib
import itertools
import json
import mmap
import os
import pathlib
import random
import signal
import sys
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

from disk import sync_file_system  # noqa: E402
from publisher import publish  # noqa: E402
from volumes import MKFS, Unavailable, fresh_volumes  # noqa: E402

# isort: split
from harness import Server, server_binary, wait_until  # noqa: E402
from harness.bulk import BulkClient  # noqa: E402
from harness.fault_cluster import PATIENCE, FaultCluster  # noqa: E402
from harness.server import patience  # noqa: E402

ROUNDS = int(os.environ.get("TROUPE_POWER_ROUNDS", "1"))
SCALE = float(os.environ.get("TROUPE_POWER_SCALE", "1"))
SEED = int(os.environ.get("TROUPE_POWER_SEED") or random.randrange(10**6))
WRITE_SECONDS, FLUSH_SECONDS = 0.0005, 0.001
SMALL, MEDIUM, LARGE = 128, 16 << 10, 64 << 10
NOISE = random.Random(0).randbytes(1 << 20)


class Load(NamedTuple):
    """One publisher, with a stream of its own. Its messages take the sizes in turn."""

    stream: str
    sizes: tuple[int, ...]
    in_flight: int = 1

    def body(self, life, number):
        """`life` counts the starts of the servers, so that no two messages of a stream are equal."""
        label = f"{self.stream}.{life}.{number} ".encode()
        start = number * 7919 % (len(NOISE) - LARGE)
        return label + NOISE[start:start + self.sizes[number % len(self.sizes)] - len(label)]


MIXES = [(SMALL,), (MEDIUM,), (LARGE,), (SMALL, MEDIUM, SMALL, LARGE)]
SIXTEEN_STREAMS = [Load(f"S{number}", MIXES[number % 4], 1 if number < 8 else 4) for number in range(16)]
LARGE_BESIDE_SMALL = [Load("BULK", (LARGE,), 100), Load("SMALL", (SMALL,), 4), Load("MEDIUM", (MEDIUM,)), Load("MIXED", MIXES[3], 4)]


class OneNode:
    replicas = 1

    def __init__(self, stack, volumes, setting=""):
        self.config = f'jetstream {{\n store_dir: "{volumes[0].path}"\n {setting}\n}}\n'
        self.start()
        stack.callback(lambda: self.server.kill())

    def start(self):
        self.server = Server(config=self.config, monitor=True)
        self.port = self.server.port
        wait_until(lambda: self.server.http("/healthz")[0] == 200, "/healthz", PATIENCE)

    def kill(self):
        self.server.kill()

    def create(self, stream):
        with contextlib.closing(BulkClient(self.server)) as client:
            client.call(f"STREAM.CREATE.{stream}", name=stream, subjects=[stream])

    def each_replica(self, stream):
        yield "the node", self.server

    def logs(self):
        return self.server.log()[-4000:] if os.path.exists(self.server.log_path) else ""


class ThreeNodes:
    replicas = 3

    def __init__(self, stack, volumes):
        self.nodes = FaultCluster(server_binary(), proxied=False)
        for node, volume in zip(self.nodes.cluster.nodes, volumes, strict=True):
            os.symlink(volume.path, self.nodes.cluster.store(node))
        stack.enter_context(self.nodes)
        self.port, self.logs = self.nodes.addresses["n1"].port, self.nodes.logs

    def start(self):
        for node in self.nodes.cluster.nodes:
            self.nodes.start(node)
        self.nodes.wait_healthy()

    def kill(self):
        processes = [node.process for node in self.nodes.cluster.nodes]
        for process in processes:
            process.signal(signal.SIGKILL)
        for process in processes:
            process.child.wait(PATIENCE)

    def create(self, stream):
        self.nodes.api(f"STREAM.CREATE.{stream}", name=stream, subjects=[stream], num_replicas=3)
        self.nodes.wait_current(stream)

    def each_replica(self, stream):
        """A get is answered from the leader's store, so each node leads in turn."""
        for name, address in self.nodes.addresses.items():
            self.nodes.lead_at(name, stream)
            yield name, address


class Round:
    """Servers on volumes with a volatile cache, and all PubAcks that they have sent."""

    def __init__(self, servers, volumes, loads, seed):
        self.servers, self.volumes, self.loads, self.random = servers, volumes, loads, random.Random(seed)
        self.acks = {load.stream: [] for load in loads}  # (seq, life, number)
        self.life = 0
        for load in loads:
            servers.create(load.stream)

    def cut_under_load(self, megabytes, surviving_percent):
        """Cuts the power after so many acknowledged bytes, and restarts the servers. Returns a description of the cut."""
        counts, is_cut, is_time = dict.fromkeys(self.acks, 0), threading.Event(), threading.Event()

        def publisher(load):
            bodies = (load.body(self.life, number) for number in itertools.count())
            try:
                for ack in publish(self.servers.port, load.stream, bodies, load.in_flight):
                    self.acks[load.stream].append((ack.seq, self.life, ack.number))
                    counts[load.stream] += load.sizes[ack.number % len(load.sizes)]
                    if all(counts.values()) and sum(counts.values()) >= megabytes * 1e6:
                        is_time.set()
            except (AssertionError, OSError):
                if not is_cut.is_set():
                    raise
            finally:
                is_time.set()

        began = time.monotonic()
        with ThreadPoolExecutor(len(self.loads)) as pool:
            publishers = [pool.submit(publisher, load) for load in self.loads]
            try:
                assert is_time.wait(PATIENCE * (1 + SCALE)), f"too few bytes were acknowledged: {counts}"
                is_cut.set()
                seconds = time.monotonic() - began
                # The power goes first: a killed process would still finish its syncs.
                lost = sum(volume.cut_power(surviving_percent, self.random.randrange(2**31)) for volume in self.volumes)
            finally:
                self.servers.kill()
        for one in publishers:
            one.result()
        for volume in self.volumes:
            volume.restore_power()
        self.life += 1
        self.servers.start()
        return f"a cut after {megabytes:.0f} MB in {seconds:.1f} s lost {lost} blocks"

    def losses(self):
        """Returns a line for each replica of a stream that lacks acknowledged messages, or has other bytes."""
        found = []
        for load in self.loads:
            for name, address in self.servers.each_replica(load.stream):
                with contextlib.closing(BulkClient(address)) as client:
                    if wrong := list(self.wrong_messages(client, load)):
                        found.append(f"{load.stream} on {name}: {len(wrong)} of {len(self.acks[load.stream])} are lost, first {wrong[0]}")
        return found

    def wrong_messages(self, client, load):
        for acks in itertools.batched(self.acks[load.stream], 200, strict=False):
            answers = client.ask_all((f"$JS.API.STREAM.MSG.GET.{load.stream}", {"seq": seq}) for seq, _, _ in acks)
            for (seq, life, number), answer in zip(acks, map(json.loads, answers), strict=True):
                if "error" in answer:
                    yield f"{seq}: {answer['error']}"
                elif (body := base64.b64decode(answer["message"]["data"])) != load.body(life, number):
                    yield f"{seq}: {len(body)} other bytes, {body[:24]!r}"


class PowerCuts(unittest.TestCase):
    def volumes(self, stack, kind, count):
        try:
            volumes = stack.enter_context(fresh_volumes(kind, count))
        except Unavailable as e:
            print(f"skipped: {e}", flush=True)
            self.skipTest(str(e))
        for volume in volumes:
            volume.enable_cache()
            volume.pace(WRITE_SECONDS, FLUSH_SECONDS)
        return volumes

    def survive(self, make_servers, kind, loads, megabytes):
        for seed in range(SEED, SEED + ROUNDS):
            with contextlib.ExitStack() as stack, patience(PATIENCE):
                volumes = self.volumes(stack, kind, make_servers.replicas)
                servers = make_servers(stack, volumes)
                try:
                    run = Round(servers, volumes, loads, seed)
                    for percent in run.random.sample([0, 50], 2):
                        cut = run.cut_under_load(run.random.uniform(*megabytes) * SCALE, percent)
                        self.assertEqual(run.losses(), [])
                        print(f"{kind}, R{servers.replicas}, seed {seed}: {cut}, "
                              f"and none of {sum(map(len, run.acks.values()))} acknowledged messages", flush=True)
                except (AssertionError, OSError) as e:
                    e.add_note(f"TROUPE_POWER_SEED={seed}\n{servers.logs()}")
                    raise

    def test_one_node_on_ext4(self):
        self.survive(OneNode, "ext4", SIXTEEN_STREAMS, (5, 30))

    def test_one_node_on_xfs(self):
        self.survive(OneNode, "xfs", SIXTEEN_STREAMS, (5, 30))

    def test_three_replicas_on_ext4(self):
        self.survive(ThreeNodes, "ext4", LARGE_BESIDE_SMALL, (40, 100))

    def test_three_replicas_on_xfs(self):
        self.survive(ThreeNodes, "xfs", LARGE_BESIDE_SMALL, (40, 100))

    def test_a_node_that_does_not_sync_is_noticed(self):
        for kind in MKFS:
            with self.subTest(kind), contextlib.ExitStack() as stack, patience(PATIENCE):
                volumes = self.volumes(stack, kind, 1)
                run = Round(OneNode(stack, volumes, 'sync_interval: "2m"'), volumes, SIXTEEN_STREAMS, SEED)
                sync_file_system(volumes[0].path)
                run.cut_under_load(2, 0)
                self.assertTrue(run.losses())

    def test_the_volume_loses_what_it_has_written_and_not_flushed(self):
        """O_DIRECT passes the kernel's cache, so only the volume's own cache can lose these blocks."""
        for percent, kept in ((0, range(1)), (50, range(64, 192)), (100, range(256, 257))):
            with self.subTest(percent), contextlib.ExitStack() as stack:
                volume, = self.volumes(stack, "ext4", 1)
                with open(os.open(volume.path / "file", os.O_CREAT | os.O_WRONLY | os.O_DIRECT), "wb", 0) as file, mmap.mmap(-1, 1 << 20) as data:
                    data[:] = b"a" * len(data)
                    os.pwrite(file.fileno(), data, 0)
                    sync_file_system(volume.path)
                    data[:] = b"b" * len(data)
                    os.pwrite(file.fileno(), data, 0)
                    volume.cut_power(percent, 1)
                volume.restore_power()
                left = (volume.path / "file").read_bytes()
                self.assertEqual(left.count(b"a") + left.count(b"b"), 1 << 20)
                self.assertIn(left.count(b"b") / 4096, kept)


if __name__ == "__main__":
    unittest.main()
