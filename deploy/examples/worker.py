"""A worker with dead letters and order per key: it appends each amount on jobs.ACCOUNT to the file ACCOUNT.ledger.

Start as many as you like. The server hands out one job of an account at a time.
"""

import asyncio
import os
import re

import nats
from nats.aio.msg import Msg
from nats.js import JetStreamContext, api, errors

STREAM_EXISTS = 10058
RETRY_SECONDS = 0.5


async def declare(js: JetStreamContext) -> None:
    for stream in (api.StreamConfig(name="JOBS", subjects=["jobs.>"], retention=api.RetentionPolicy.WORK_QUEUE),
                   api.StreamConfig(name="DEAD", subjects=["dead.>"])):
        try:
            await js.add_stream(stream)
        except errors.APIError as error:
            if error.err_code != STREAM_EXISTS:  # an operator may have given it replicas or limits
                raise
    await js.add_consumer("JOBS", api.ConsumerConfig(
        durable_name="LEDGER", filter_subject="jobs.*", ack_policy=api.AckPolicy.EXPLICIT, max_deliver=3,
        metadata={"troupe.dead_letter": "dead.ledger",
                  "troupe.order_by": "2"}))  # the key is the subject's second token


def book(account: str, amount: str) -> None:
    """A job comes again if its ack is lost. A real ledger would store the stream sequence, and skip a repeated one."""
    with open(f"{account}.ledger", "a", encoding="ascii") as ledger:
        ledger.write(f"{amount}\n")


async def handle(job: Msg) -> None:
    account, amount = job.subject.removeprefix("jobs."), job.data.decode(errors="replace")
    if not re.fullmatch(r"[a-z0-9]+", account) or not re.fullmatch(r"-?[0-9]+", amount):
        print("rejected a malformed job", flush=True)
        await job.term()  # no retry can help: it becomes a dead letter at once
        return
    try:
        book(account, amount)
    except OSError as error:
        print(f"failed {account} {amount}: {error}", flush=True)
        await job.nak(delay=RETRY_SECONDS)  # the account's later jobs wait; the third failure makes a dead letter
        return
    print(f"booked {account} {amount}", flush=True)
    await job.ack()


async def main() -> None:
    servers = os.environ.get("NATS_URL", "127.0.0.1:4222").split(",")
    async with await nats.connect([url if "://" in url else f"nats://{url}" for url in servers], max_reconnect_attempts=-1) as connection:
        js = connection.jetstream()
        await declare(js)
        jobs = await js.pull_subscribe_bind("LEDGER", stream="JOBS")
        print("waiting for jobs", flush=True)
        while True:
            try:
                for job in await jobs.fetch(1):
                    await handle(job)
            except asyncio.TimeoutError:
                continue  # the queue is empty
            except errors.ServiceUnavailableError:
                print("the consumer is unavailable", flush=True)
                await asyncio.sleep(RETRY_SECONDS)


if __name__ == "__main__":
    asyncio.run(main())
