"""A hub of three nodes copies two edges and is backed up on a schedule, while a day's accidents happen. nats.py does the work. A model of
the confirmed operations judges a restore of the last backup."""

import asyncio
import itertools
import shutil
import unittest
from typing import Any

import nats
from applications import messages_of, state_of
from harness import free_port, wait_until
from harness.commands import command, texts
from harness.edges import Edge, hub_config
from harness.jetstream_cluster import Node
from harness.mqtt_cluster import troupe_only
from harness.replica_case import ReplicaCase
from harness.status_case import problems
from model import check_between, insist, until
from nats.js import JetStreamContext, api


class Ledger:
    """Numbered messages. Each one that a server has confirmed is owed once, also if its edge loses it after the hub has copied it."""

    def __init__(self) -> None:
        self.numbers = itertools.count()
        self.sent: set[int] = set()
        self.owed: set[int] = set()

    async def publish(self, js: JetStreamContext, subject: str, count: int) -> set[int]:
        numbers = set(itertools.islice(self.numbers, count))
        self.sent |= numbers
        for n in sorted(numbers):
            await js.publish(subject, b"%d" % n)  # without an id, which would hide a second copy
            self.owed.add(n)
        return numbers

    def judge(self, found: list[int], what: str) -> None:
        assert len(found) == len(set(found)), f"{what}: {sorted(n for n in set(found) if found.count(n) > 1)} are there twice"
        check_between(self.owed, set(found), self.sent, what)


def source(edge: Edge, stream: str, *subjects: str) -> api.StreamSource:
    return api.StreamSource(stream, external=api.ExternalStream(f"$JS.{edge.name}.API"),
                            subject_transforms=[api.SubjectTransform(f"{edge.name}.{one}", "") for one in subjects])


@troupe_only
class SecondDay(ReplicaCase, unittest.IsolatedAsyncioTestCase):
    """Each edge has the work queue ORDERS and the log READINGS. The hub gathers them in the work queue JOBS and in HISTORY."""

    async def connect(self, node: Node) -> JetStreamContext:
        async def ignore(_: Exception) -> None:
            pass

        client = await nats.connect(f"127.0.0.1:{node.server.port}", allow_reconnect=False, error_cb=ignore)
        self.addAsyncCleanup(client.close)
        return client.jetstream(timeout=10)

    async def form_hub(self, ports: list[int]) -> None:
        self.plan(hub_config(port) for port in ports)
        await asyncio.to_thread(self.cluster.start)
        self.hub = await self.connect(self.cluster.nodes[0])

    async def equip(self, edge: Edge) -> None:
        js = await self.connect(edge)
        await js.add_stream(name="ORDERS", subjects=[f"{edge.name}.orders.*"], retention=api.RetentionPolicy.WORK_QUEUE)
        await js.add_stream(name="READINGS", subjects=[f"{edge.name}.readings"])

    async def declare_jobs(self, call: Any, *subjects: str) -> None:
        await insist(call, name="JOBS", retention=api.RetentionPolicy.WORK_QUEUE, num_replicas=3,
                     sources=[source(edge, "ORDERS", *subjects) for edge in self.edges])

    async def work(self, edge: Edge, count: int, kind: str = "paid") -> None:
        js = await self.connect(edge)
        await self.orders.publish(js, f"{edge.name}.orders.{kind}", count)
        await self.readings.publish(js, f"{edge.name}.readings", count)

    async def await_empty_queue(self, edge: Edge) -> None:
        js = await self.connect(edge)

        async def is_confirmed() -> bool:
            return bool((await state_of(js, "ORDERS")).messages == 0)

        await until(is_confirmed, f"an empty work queue at {edge}")
        await js.add_stream(name="SYNCED")  # by then the confirmations are on the disk

    async def finish_jobs(self) -> None:
        """Until the hub has all that the edges owe, and a worker has finished each job."""
        pulls = await self.hub.pull_subscribe_bind("W", "JOBS")

        async def has_all() -> bool:
            if (await state_of(self.hub, "JOBS")).messages:
                for m in await pulls.fetch(100, 0.5):
                    self.finished[m.metadata.sequence.stream] = int(m.data)
                    await m.ack_sync()
                return False
            return self.orders.owed <= set(self.finished.values()) and (await state_of(self.hub, "HISTORY")).messages >= len(self.readings.owed)

        await until(has_all, "the copies")
        await pulls.unsubscribe()

    async def back_up(self) -> list[Any]:
        """The scheduled run, which has to save each stream whatever has happened since the last one."""
        lines = await asyncio.to_thread(command, self.cluster.nodes[0].server, "backup", self.backups)
        self.assertEqual(sorted(texts(lines, "saved")), ["$G CACHE", "$G HISTORY", "$G JOBS"], lines)
        return lines

    async def first_day(self) -> None:
        for edge in self.edges:
            await self.equip(edge)
        await self.declare_jobs(self.hub.add_stream, "orders.paid")
        await insist(self.hub.add_stream, name="HISTORY", num_replicas=3, sources=[source(edge, "READINGS") for edge in self.edges])
        await insist(self.hub.add_stream, name="CACHE", subjects=["cache"], storage=api.StorageType.MEMORY)
        await insist(self.hub.add_consumer, "JOBS", durable_name="W", ack_wait=2)
        await Ledger().publish(self.hub, "cache", 30)
        for edge in self.edges:
            await self.work(edge, 10)
        await self.finish_jobs()
        await self.back_up()

    async def rewind(self, edge: Edge) -> None:
        """The edge passes its old sequences before the hub hears of it."""
        await self.await_empty_queue(edge)
        edge.take_image()
        await self.work(edge, 10)
        await self.finish_jobs()
        edge.restart(edge.offline, rewinds=True)
        await self.work(edge, 15)
        edge.restart(edge.online)
        await self.finish_jobs()
        await asyncio.to_thread(wait_until, lambda: self.reported() == {"HISTORY", "JOBS"}, "the problems")

    def reported(self) -> set[str]:
        return {one["stream"] for node in self.cluster.nodes for one in problems(node.server, "origin_rewound")}

    async def restart_node(self, node: Node, new_disk: bool = False) -> None:
        node.stop()
        if new_disk:
            shutil.rmtree(node.store)
        await asyncio.to_thread(self.cluster.start, node)
        self.hub = await self.connect(self.cluster.nodes[0])

    async def judge(self) -> None:
        self.orders.judge(list(self.finished.values()), "the jobs")
        self.readings.judge([int(m.data) for m in await messages_of(self.hub, "HISTORY")], "the readings")
        self.cache.judge([int(m.data) for m in await messages_of(self.hub, "CACHE")], "the cache")

    async def test_short_second_day(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        ports, self.backups = [free_port() for _ in range(3)], self.folder()
        self.orders, self.readings, self.cache = Ledger(), Ledger(), Ledger()
        self.finished: dict[int, int] = {}  # by their sequences in JOBS
        await self.form_hub(ports)
        self.edges = [Edge(name, self.folder(), ports) for name in ("north", "south")]
        for edge in self.edges:
            self.addCleanup(edge.kill)
            edge.start()
        north, south = self.edges
        await self.first_day()

        await self.rewind(north)
        await self.back_up()

        south.kill()
        shutil.rmtree(south.store)
        south.start()
        await self.equip(south)
        await self.work(south, 15)
        await self.restart_node(self.cluster.nodes[2], new_disk=True)
        await self.finish_jobs()
        await self.back_up()

        await self.declare_jobs(self.hub.update_stream, "orders.paid", "orders.returned")
        await asyncio.to_thread(self.at(self.cluster.nodes[0]).insist, "$JS.API.STREAM.LEADER.STEPDOWN.JOBS")
        for edge in self.edges:
            await self.work(edge, 5, "returned")
        await self.finish_jobs()

        await Ledger().publish(self.hub, "cache", 10)
        await self.back_up()
        await self.restart_node(self.named((await insist(self.hub.stream_info, "CACHE")).cluster.leader))
        await self.cache.publish(self.hub, "cache", 5)
        await self.work(north, 5)

        async def has_last_copies() -> bool:
            return bool((await state_of(self.hub, "JOBS")).messages == 5
                        and (await state_of(self.hub, "HISTORY")).messages >= len(self.readings.owed))

        await until(has_last_copies, "the last copies")
        self.assertIn("its sequences have gone back", texts(await self.back_up(), "warning")["$G CACHE"])

        # The hub is lost. Its restore goes on where the edges are.
        self.cluster.kill()
        await self.work(south, 5)
        await self.form_hub(ports)
        await asyncio.to_thread(command, self.cluster.nodes[0].server, "restore", self.backups)
        await self.finish_jobs()
        await self.judge()
        for edge in self.edges:
            await self.await_empty_queue(edge)
