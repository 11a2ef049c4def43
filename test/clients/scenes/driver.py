"""nats.py under the commands of driven.py."""

import asyncio
import functools
import itertools
import logging
import sys

import nats
from nats.aio.client import Client
from nats.aio.msg import Msg


async def say(*words: str) -> None:
    print(*words, flush=True)


async def ignore(_: Exception) -> None:
    """Failed attempts to reconnect are part of the scenes."""


async def connect() -> Client:
    return await nats.connect(sys.argv[1], max_reconnect_attempts=-1, reconnect_time_wait=0.1, error_cb=ignore,
                              reconnected_cb=functools.partial(say, "reconnected"), lame_duck_mode_cb=functools.partial(say, "ldm"))


async def show(m: Msg) -> None:
    await say(m.subject, m.data.decode())
    if m.reply:
        await m.respond(m.data)


async def run(nc: Client, words: list[str]) -> None:
    match words:
        case ["sub", subject, *queue]:
            await nc.subscribe(subject, "".join(queue), show)
        case ["pub", subject, text]:
            await nc.publish(subject, text.encode())
        case ["request", subject, text]:
            try:
                await say("reply", (await nc.request(subject, text.encode(), 60)).data.decode())
            except nats.errors.NoRespondersError:
                await say("reply none")
        case ["count", subject, count]:
            seen = itertools.count(1)

            async def note(_: Msg) -> None:
                if next(seen) == int(count):
                    await say("counted")

            await nc.subscribe(subject, cb=note)
        case ["flood", subject, count, size]:
            for _ in range(int(count)):
                await nc.publish(subject, bytes(int(size)))
        case ["crowd", count]:
            for _ in range(int(count)):
                await connect()


async def main() -> None:
    nc = await connect()
    while line := await asyncio.to_thread(sys.stdin.readline):
        await run(nc, line.split())
        for _ in range(2):  # the first PING may overtake commands that the library still buffers
            await nc.flush(60)
        await say("ok")


if __name__ == "__main__":
    logging.getLogger("asyncio").setLevel(logging.ERROR)  # warns of each TLS connection that ends
    asyncio.run(main())
