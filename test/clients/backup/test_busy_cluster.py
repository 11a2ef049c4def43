"""Backs up three busy nodes and restores them elsewhere, with `kill -9` in the middle of both. The applications judge the result."""

import asyncio
import functools
import os
import signal
import subprocess
import time
import unittest

import nats
from applications import Application, Bucket, Events, Jobs, Meter, Objects, Outbox, Site
from harness import server_binary
from harness.jetstream_cluster import JetStreamCluster, Node
from harness.mqtt import mqtt_port
from harness.mqtt_cluster import block, troupe_only
from harness.peer import nats_tool
from harness.replica_case import ON, ReplicaCase
from model import PATIENCE, History, Span, until

LARGE = "KV_large"


@troupe_only
class BusyCluster(ReplicaCase, unittest.IsolatedAsyncioTestCase):
    """`self.cluster` is the newest one. The clients use its first node, and the last one is killed."""

    async def new_site(self, config: str = ON) -> Site:
        async def ignore(_: Exception) -> None:
            pass

        node = (await asyncio.to_thread(self.form, config + block("stream_replicas: 3")))[0]
        client = await nats.connect(f"127.0.0.1:{node.server.port}", allow_reconnect=False, error_cb=ignore, pending_size=0)
        self.addAsyncCleanup(client.close)
        return Site(client.jetstream(timeout=2), client.jetstream(timeout=PATIENCE), mqtt_port(node.server))

    async def begin_work(self, keys: int, config: str = ON) -> None:
        asyncio.get_running_loop().set_debug(False)
        site, self.backups, self.missed_kills = await self.new_site(config), self.folder(), 0
        self.applications: list[Application] = [Bucket("large", keys, 2000), Bucket("hot", 20, 10, storage="memory"), Objects(), Jobs(),
                                                Events(), Outbox(), Meter(self.addCleanup)]
        await asyncio.gather(*(one.create(site) for one in self.applications))
        self.tasks = [asyncio.create_task(one.run(site.js)) for one in self.applications]
        self.tasks += [asyncio.create_task(worker.work(site.js)) for one in self.applications for worker in one.workers]
        self.addAsyncCleanup(self.end_work, self.cluster)
        await self.progress(20)

    async def progress(self, count: int) -> None:
        """Until each client has so many more confirmations."""
        async def exceeds(history: History, had: int) -> bool:
            assert not any(task.done() for task in self.tasks), [task for task in self.tasks if task.done()]
            return len(history.confirmed) > had

        clients = [(type(one).__name__, one.writes) for one in self.applications]
        clients += [(f"the worker of {worker.stream}", worker.acks) for one in self.applications for worker in one.workers]
        for name, history, first in [(name, history, len(history.confirmed)) for name, history in clients]:
            for had in range(first, first + count):
                await until(functools.partial(exceeds, history, had), f"confirmation {had + 1} of {name}")

    async def end_work(self, cluster: JetStreamCluster) -> None:
        # The library swallows some cancellations.
        while running := [task for task in self.tasks if task.cancel()]:
            await asyncio.wait(running, timeout=0.05)
        cluster.kill()

    def run_command(self, at: Node, words: tuple[str, ...], victim: Node | None) -> tuple[int, str]:
        """Kills the victim once the transfer of the large bucket has begun."""
        mark = f"Starting {'snapshot' if words[0] == 'backup' else 'restore'} for stream '$G > {LARGE}'"
        seen = self.cluster.log().count(mark)
        process = subprocess.Popen([server_binary(), words[0], self.backups, str(at.server.pid), *words[1:]], stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True)
        self.addCleanup(process.kill)
        if victim:
            while process.poll() is None and self.cluster.log().count(mark) == seen:
                time.sleep(0.001)
            process.send_signal(signal.SIGSTOP)
            self.missed_kills += process.poll() is not None
            victim.kill()
            process.send_signal(signal.SIGCONT)
        output = process.communicate(timeout=4 * PATIENCE)[0]
        return process.returncode, output

    async def troupe(self, *words: str, kill: str = "") -> Span:
        """Returns the span of the run that has succeeded. After the kill of its "own" server or of an "other" one, it may need a second."""
        first, victim = self.cluster.nodes[0], self.cluster.nodes[-1]
        if kill and words[0] == "backup":
            await asyncio.to_thread(self.lead, victim, LARGE)
        begin = time.monotonic()
        code, output = await asyncio.to_thread(self.run_command, victim if kill == "own" else first, words, victim if kill else None)
        span = Span(begin, time.monotonic())
        self.assertIn(code, (0, 1) if kill else (0,), output)
        if kill:
            await asyncio.to_thread(self.cluster.start, victim)
        return await self.troupe(*words) if code else span

    async def nats(self, *words: str) -> Span:
        begin = time.monotonic()
        argv = [nats_tool() or "", "-s", f"127.0.0.1:{self.cluster.nodes[0].server.port}", "--timeout", "1m", *words]
        done = await asyncio.to_thread(subprocess.run, argv, env={"HOME": self.folder()}, capture_output=True, text=True, timeout=4 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)
        return Span(begin, time.monotonic())

    async def judge(self, site: Site, backup: Span, applications: list[Application]) -> None:
        verdicts = await asyncio.gather(*(one.judge(site, backup) for one in applications), return_exceptions=True)
        for application, verdict in zip(applications, verdicts, strict=True):
            with self.subTest(type(application).__name__):
                if verdict:
                    raise verdict
        self.cluster.kill()

    async def scenario(self, backups: list[str], restores: list[str], pause: int) -> None:
        """The lists have the kill of each command. The first backup is a full one; the last ones are restored."""
        runs = []
        for kill in backups:
            await self.progress(pause)
            span = await self.troupe("backup", kill=kill)
            runs.append((span, max(int(name.removesuffix(".run")) for name in os.listdir(self.backups) if name.endswith(".run"))))
        await self.progress(3)
        await self.end_work(self.cluster)
        for kill, (span, number) in zip(restores, runs[-len(restores):], strict=True):
            site = await self.new_site()
            await self.troupe("restore", "--run", str(number), kill=kill)
            await self.judge(site, span, self.applications)
        if self.missed_kills:
            self.skipTest("the result is right, but a command had ended before its kill")

    async def test_short(self) -> None:
        await self.begin_work(2000)
        await self.scenario(["own", ""], ["own"], 10)

    async def test_long_and_encrypted(self) -> None:
        await self.begin_work(20_000, "jetstream { key: key-of-the-store }\n")
        await self.scenario(["other", "own", ""], ["own", "other", ""], 50)

    @unittest.skipUnless(nats_tool(), "no nats command line tool")
    async def test_long_with_the_nats_tool(self) -> None:
        await self.begin_work(20_000)
        names = (LARGE, "KV_hot", "OBJ_files")
        spans = [await self.nats("backup", "stream", name, f"{self.backups}/{name}") for name in names]
        await self.end_work(self.cluster)
        site = await self.new_site()
        for name in names:
            await self.nats("backup", "restore", "stream", f"{self.backups}/{name}")
        await self.judge(site, Span(spans[0].begin, spans[-1].end), self.applications[:3])
