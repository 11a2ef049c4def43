"""Three nodes with small disks take a much larger stream from nats.py, and MinIO keeps it.

Meanwhile leaders are killed, a disk is replaced and MinIO is down until the disks are full. The model is the PubAcks. A replay, a
filtered one and a restored backup have to agree with it, and so has what `troupe cold recover` finds after the loss of all disks.
"""

import asyncio
import collections
import contextlib
import functools
import os
import pathlib
import random
import shlex
import shutil
import subprocess
import time
from collections.abc import AsyncIterator, Callable

import nats
from harness import Server, wait_until
from harness.commands import command
from harness.jetstream import Asker
from harness.jetstream_cluster import Node
from harness.minio import Minio
from harness.mqtt_cluster import troupe_only
from harness.replica_case import ReplicaCase
from harness.server import DEADLINE, die_with_parent, server_binary
from nats.js import JetStreamContext, api

MB, BODY_BYTES, SUBJECTS, IN_FLIGHT = 1 << 20, 32 << 10, 50, 64
NO_ROOM = 10023
NOISE = random.Random(1).randbytes(4 * MB)


def body_of(n: int) -> bytes:
    at = n * 104_729 % (len(NOISE) - BODY_BYTES)
    return n.to_bytes(8) + NOISE[at:at + BODY_BYTES - 8]


@troupe_only
class Years(ReplicaCase):
    def test_short(self) -> None:
        asyncio.run(self.scene(megabytes=600, disk=160, window=1, memory="32MB"))

    def test_long(self) -> None:
        asyncio.run(self.scene(megabytes=10_240, disk=1024, window=5, memory="256MB"))

    def give_disk(self, node: Node, megabytes: int) -> None:
        """An empty tmpfs in a mount namespace that outlives the node's runs."""
        if old := self.disks.get(node):
            old.kill()
            old.wait()
        os.makedirs(node.store, exist_ok=True)
        is_root = os.geteuid() == 0
        holder = self.disks[node] = self.enterContext(subprocess.Popen(
            ["unshare", "-m" if is_root else "-rm", "sh", "-c", f'mount -t tmpfs -o size={megabytes}m tmpfs "$0" && echo && exec cat',
             node.store], stdin=subprocess.PIPE, stdout=subprocess.PIPE, preexec_fn=die_with_parent))
        if not holder.stdout or not holder.stdout.readline():
            self.skipTest("a small volume needs root or user namespaces")
        enter = ["nsenter", "-t", str(holder.pid), "-m", *([] if is_root else ["-U", "--preserve-credentials"]), server_binary()]
        script = pathlib.Path(node.binary or node.store + ".sh")
        script.write_text(f'#!/bin/sh\nexec {shlex.join(enter)} "$@"\n')
        script.chmod(0o755)
        node.binary = str(script)

    @contextlib.asynccontextmanager
    async def connection(self, *servers: Server) -> AsyncIterator[JetStreamContext]:
        async def ignore(_: Exception) -> None:
            pass

        client = await nats.connect([f"nats://127.0.0.1:{one.port}" for one in servers], error_cb=ignore, reconnect_time_wait=0.1,
                                    max_reconnect_attempts=-1, pending_size=64 * MB)
        try:
            yield client.jetstream(timeout=2)
        finally:
            with contextlib.suppress(nats.errors.Error, OSError):
                await client.close()

    async def publish(self, count: int) -> None:
        """Each message is repeated with its id until it has a PubAck."""
        end = self.sent + count

        async def work(js: JetStreamContext) -> None:
            while self.sent < end:
                n, self.sent = self.sent, self.sent + 1
                given_up_at = time.monotonic() + 12 * DEADLINE
                while True:
                    try:
                        self.acked[(await js.publish(f"e.{n % SUBJECTS}", body_of(n), headers={"Nats-Msg-Id": str(n)})).seq] = n
                        break
                    except (nats.errors.Error, TimeoutError) as e:
                        code = getattr(e, "err_code", None)
                        self.refusals[code] += 1
                        if code != NO_ROOM:
                            self.in_doubt.add(n)
                        assert time.monotonic() < given_up_at, f"message {n}: {e!r}\n{self.cluster.log()[-4000:]}"
                        await asyncio.sleep(0.1)

        async with self.connection(*(node.server for node in self.cluster.running())) as js:
            await asyncio.gather(*(work(js) for _ in range(IN_FLIGHT)))

    async def beside_publishes(self, count: int, fault: Callable[[], None]) -> None:
        begun = self.sent + count // 4

        def later() -> None:
            wait_until(lambda: self.sent >= begun, "the publishes", 600)
            fault()

        await asyncio.gather(self.publish(count), asyncio.to_thread(later))
        self.cluster.await_health()

    def restart(self, node: Node, disk: int = 0) -> None:
        node.kill()
        if disk:
            self.give_disk(node, disk)
        node.start()

    def outage(self) -> None:
        refused = self.refusals[NO_ROOM]
        self.minio.stop()
        wait_until(lambda: self.refusals[NO_ROOM] > refused + 10 * IN_FLIGHT, "full disks", 300)
        self.minio.start()

    async def replay(self, server: Server, subject: str = "e.*") -> dict[int, int]:
        """Returns the number of each message by its sequence."""
        found: dict[int, int] = {}
        async with self.connection(server) as js:
            reader = await js.pull_subscribe(subject, stream="E", config=api.ConsumerConfig(ack_policy=api.AckPolicy.NONE, inactive_threshold=600))
            left, last = (await reader.consumer_info()).num_pending, 0
            while len(found) < (left or 0):
                for message in await reader.fetch(min(256, left - len(found)), timeout=6 * DEADLINE):
                    n, seq = int.from_bytes(message.data[:8]), message.metadata.sequence.stream
                    assert seq > last and (message.subject, message.data) == (f"e.{n % SUBJECTS}", body_of(n)), f"message {seq}"
                    found[last := seq] = n
        return found

    def step(self, what: str) -> None:
        print(f"{time.monotonic() - self.begun:5.0f} s: {what}", flush=True)

    async def scene(self, megabytes: int, disk: int, window: int, memory: str) -> None:
        self.minio, self.begun = self.enterContext(Minio()), time.monotonic()
        self.disks: dict[Node, subprocess.Popen[bytes]] = {}
        self.sent, self.acked, self.in_doubt, self.refusals = 0, {}, set(), collections.Counter()
        # The harness's own clients answer no PING between their requests, which are minutes apart.
        nodes = self.plan([f"ping_interval: 7200\njetstream {{ {self.minio.block(more=f'memory: {memory}')} }}"] * 3)
        for node in nodes:
            self.give_disk(node, disk)
        self.cluster.start()
        self.stream("E", duplicate_window=window * 10**9, metadata={"troupe.local_bytes": f"{disk // 16}MB"})
        count = megabytes * MB // BODY_BYTES
        for _ in range(2):
            await self.beside_publishes(count // 5, functools.partial(self.restart, self.leader("E")))
        await self.beside_publishes(count // 5, functools.partial(self.restart, self.leader("E"), disk))
        self.step("two leaders were killed, and a disk was replaced")
        await self.beside_publishes(count - self.sent, self.outage)
        self.step(f"{self.sent} messages are stored after an outage; refusals: {dict(self.refusals)}")

        whole = await self.replay(nodes[0].server)
        self.assertEqual(list(whole), list(range(1, len(whole) + 1)))
        self.assertEqual({seq: whole.get(seq) for seq in self.acked}, self.acked)
        self.assertLessEqual({n for seq, n in whole.items() if seq not in self.acked}, self.in_doubt)  # repeats after the window
        self.step("replayed")
        self.assertEqual(await self.replay(nodes[1].server, "e.7"), {seq: n for seq, n in whole.items() if n % SUBJECTS == 7})
        self.step("replayed with a filter")

        backups = self.folder()
        command(nodes[0].server, "backup", backups, deadline=3600)
        copy = self.server_with(f"jetstream {{ max_file: {disk}MB, {self.minio.block('copy', f'memory: {memory}')} }}")
        wait_until(lambda: self.minio.objects("copy/claims/"), "the claim")
        command(copy, "restore", backups, "--replicas", "1", deadline=3600)
        shutil.rmtree(backups)
        self.assertEqual(await self.replay(copy), whole)
        self.step("backed up, restored and replayed")

        cold = self.leader("E").server.json("/jsz")["cold_storage"]["cold_messages"]
        self.assertGreater(cold, len(whole) - disk * MB // BODY_BYTES)
        self.cluster.kill()
        for node in nodes:
            self.give_disk(node, disk)
        self.cluster.start()
        command(nodes[0].server, "cold", "claim")
        command(nodes[0].server, "cold", "recover", "--all", deadline=3600)
        wait_until(lambda: "state" in Asker(self, nodes[1].server).api("STREAM.INFO.E"), "the stream")
        recovered = await self.replay(nodes[1].server)
        self.assertGreaterEqual(len(recovered), cold)
        self.assertEqual(recovered, {seq: n for seq, n in whole.items() if seq <= len(recovered)})
        self.step(f"recovered {len(recovered)} messages")
