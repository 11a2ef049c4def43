"""nats.py under the commands of test_least_role.py."""

import asyncio
import contextlib
import os
import sys
from typing import Any

import nats
from nats.aio.msg import Msg
from nats.js import JetStreamContext


def say(*words: object) -> None:
    print(*words, flush=True)


async def on_error(error: Exception) -> None:
    print(repr(error), file=sys.stderr, flush=True)
    if "violation" in str(error).lower():
        os._exit(1)


async def show_ordered(m: Msg) -> None:
    say("ordered", m.data.decode())


async def fetch(pulls: Any) -> None:
    while True:
        with contextlib.suppress(TimeoutError, nats.js.errors.ServiceUnavailableError):
            for m in await pulls.fetch(1, 1):
                say("durable", m.data.decode())
                await m.ack()


async def watch(watcher: Any) -> None:
    while True:
        if entry := await watcher.updates(3600):
            say("watch", entry.value.decode())


async def play_round(js: JetStreamContext, n: bytes) -> None:
    keys, objects = await js.key_value("state"), await js.object_store("python")
    await js.publish("orders.python", n)
    await keys.put("python.k", n)
    assert len(await keys.history("python.k")) == int(n)
    assert (await keys.get("python.k")).value == n
    await objects.put("o", n * 300_000)
    assert len(await objects.list()) == 1
    assert (await objects.get("o")).data == n * 300_000
    say("streams", *(info.config.name for info in await js.streams_info()))
    try:
        await js.add_consumer("ORDERS", name="wider", filter_subject="orders.>")
    except nats.js.errors.APIError as refusal:
        say("wider", refusal.code)


async def main() -> None:
    js = (await nats.connect(sys.argv[1], user="python", password=os.environ["PASSWORD"], error_cb=on_error)).jetstream()
    async with asyncio.TaskGroup() as tasks:
        commands = asyncio.StreamReader()
        await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
        async for line in commands:
            match line.split():
                case [b"start"]:
                    await js.subscribe("orders.python", ordered_consumer=True, cb=show_ordered)
                    tasks.create_task(fetch(await js.pull_subscribe("orders.python", "python")))
                    tasks.create_task(watch(await (await js.key_value("state")).watch("python.>")))
                case [b"round", n]:
                    await play_round(js, n)
            say("ok")


if __name__ == "__main__":
    asyncio.run(main())
