"""nats.py under the commands of test_failover.py and test_jobs.py."""

import asyncio
import contextlib
import functools
import sys
from collections.abc import Awaitable, Callable
from typing import Any

import nats
from nats.aio.msg import Msg
from nats.js import JetStreamContext
from nats.js.api import ConsumerConfig, ObjectStoreConfig

OBJECT_EVERY = 10
ACK_WAIT = 2


def say(*words: object) -> None:
    print(*words, flush=True)


def content(n: int) -> bytes:
    return f"{n:10}".encode() * 30_000  # three chunks


async def insist(step: Callable[..., Awaitable[Any]], *args: Any, **more: Any) -> Any:
    """Repeats a call that may fail while its stream has no leader."""
    while True:
        try:
            return await step(*args, **more)
        except (nats.errors.TimeoutError, nats.errors.NoRespondersError, nats.js.errors.NoStreamResponseError,
                nats.js.errors.ServiceUnavailableError):
            await asyncio.sleep(0.05)


async def ignore(_: Exception) -> None:
    """Failed attempts to reconnect are part of the tests."""


async def show(reader: str, m: Msg) -> None:
    say(reader, m.data.decode())


class Scene:
    def __init__(self, js: JetStreamContext) -> None:
        self.js, self.written, self.stopping = js, 0, False

    async def start(self, replicas: int, tasks: asyncio.TaskGroup) -> None:
        js = self.js
        await insist(js.add_stream, name="python", subjects=["python"], num_replicas=replicas)
        self.keys = await insist(js.create_key_value, bucket="python", replicas=replicas)
        self.objects = await insist(js.create_object_store, "python", ObjectStoreConfig(replicas=replicas))
        await insist(js.subscribe, "python", durable="push", config=ConsumerConfig(ack_wait=ACK_WAIT), cb=functools.partial(show, "push"))
        await insist(js.subscribe, "python", ordered_consumer=True, cb=functools.partial(show, "ordered"))
        tasks.create_task(self.fetch(await insist(js.pull_subscribe, "python", "fetch", config=ConsumerConfig(ack_wait=ACK_WAIT))))
        tasks.create_task(self.watch(await insist(self.keys.watchall)))
        self.writer = tasks.create_task(self.write())

    async def fetch(self, pulls: Any) -> None:
        while True:
            with contextlib.suppress(TimeoutError, nats.js.errors.ServiceUnavailableError):
                for m in await pulls.fetch(10, 1):
                    await show("fetch", m)
                    await m.ack()

    async def watch(self, watcher: Any) -> None:
        while True:
            if entry := await watcher.updates(3600):
                say("watch", entry.value.decode())

    async def put(self, n: int) -> None:
        say("put", n)
        await self.keys.put(f"k{n}", b"%d" % n)

    async def write(self) -> None:
        while not self.stopping:
            n = self.written + 1
            await insist(self.js.publish, "python", b"%d" % n, headers={"Nats-Msg-Id": str(n)})
            await insist(self.put, n)
            if n % OBJECT_EVERY == 0:
                await insist(self.objects.put, f"o{n}", content(n))
            self.written = n
            say("written", n)
            await asyncio.sleep(0.02)

    async def stop(self) -> None:
        self.stopping = True
        await self.writer
        for n in range(1, self.written + 1):
            assert (await insist(self.keys.get, f"k{n}")).value == b"%d" % n, f"k{n}"
            assert n % OBJECT_EVERY or (await insist(self.objects.get, f"o{n}")).data == content(n), f"o{n}"


async def work(js: JetStreamContext, replicas: int, tasks: asyncio.TaskGroup) -> None:
    """See test_jobs.py."""
    await insist(js.add_stream, name="jobs_python", subjects=["jobs.python.*"], retention="workqueue", num_replicas=replicas)
    metadata = {"troupe.order_by": "3", "troupe.dead_letter": "dead.python", "troupe.nak_backoff": "true"}
    config = ConsumerConfig(max_deliver=4, backoff=[2, 2], metadata=metadata)
    last = await insist(js.key_value, "last")

    async def worker(pulls: Any) -> None:
        while True:
            with contextlib.suppress(TimeoutError, nats.js.errors.ServiceUnavailableError):
                for m in await pulls.fetch(3, 0.5):
                    key, n = m.subject.removeprefix("jobs."), int(m.data)
                    found = await insist(last.get, key)
                    if n % 10 == 0:
                        await (m.term() if n % 20 else m.nak())
                        continue
                    if int(found.value) < n:
                        with contextlib.suppress(nats.js.errors.KeyWrongLastSequenceError):
                            await insist(last.update, key, m.data, found.revision)
                    say("job", key, int(found.value), n)
                    await m.ack()

    for _ in range(3):
        tasks.create_task(worker(await insist(js.pull_subscribe, "jobs.python.*", "work", config=config)))


async def main() -> None:
    nc = await nats.connect(sys.argv[1], max_reconnect_attempts=-1, reconnect_time_wait=0.1, error_cb=ignore)
    scene = Scene(nc.jetstream(timeout=1))
    async with asyncio.TaskGroup() as tasks:
        commands = asyncio.StreamReader()
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
        async for line in commands:
            match line.split():
                case [b"start", replicas]:
                    await scene.start(int(replicas), tasks)
                case [b"work", replicas]:
                    await work(scene.js, int(replicas), tasks)
                case [b"flood", count]:
                    for _ in range(int(count)):
                        await nc.publish("flood", b"python")
                    await nc.flush(60)
                case [b"stop"]:
                    await scene.stop()
            say("ok")


if __name__ == "__main__":
    asyncio.run(main())
