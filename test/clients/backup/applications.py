"""Applications on nats.py and Paho. Each writes numbered operations, one after the other, and judges a restored cluster by them."""

import asyncio
import contextlib
import itertools
import queue
import random
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

import nats.errors
from model import PATIENCE, History, Span, check_between, insist, until
from nats.js import JetStreamContext, api, errors
from paho.mqtt import client as paho


class Site(NamedTuple):
    js: JetStreamContext  # gives up early, so that `insist` repeats a call
    patient_js: JetStreamContext  # for calls that are made once: the judges share an event loop, and some compute for seconds
    mqtt_port: int


async def state_of(js: JetStreamContext, stream: str) -> Any:
    return (await insist(js.stream_info, stream)).state


async def messages_of(js: JetStreamContext, stream: str) -> list[Any]:
    count = (await state_of(js, stream)).messages
    reader = await insist(js.subscribe, ">", stream=stream, ordered_consumer=True)
    found = [await reader.next_msg(PATIENCE) for _ in range(count)]
    await reader.unsubscribe()
    return found


async def numbers_of(js: JetStreamContext, stream: str) -> list[int]:
    return [int(m.data) for m in await messages_of(js, stream)]


async def publish(js: JetStreamContext, subject: str, n: int) -> None:
    await insist(js.publish, subject, b"%d" % n, headers={"Nats-Msg-Id": str(n)})


async def add_stream(js: JetStreamContext, name: str, **config: Any) -> None:
    await insist(js.add_stream, name=name, num_replicas=3, **config)


class Worker:
    """Of a durable consumer. It terminates the jobs that `fails` names, and acknowledges the others."""

    def __init__(self, stream: str, fails: Callable[[int], bool] = lambda _: False) -> None:
        self.stream, self.fails, self.acks = stream, fails, History()

    async def create(self, js: JetStreamContext, **config: Any) -> None:
        await insist(js.add_consumer, self.stream, durable_name="W", ack_wait=1, **config)

    async def work(self, js: JetStreamContext, is_done: Callable[[], Awaitable[bool]] | None = None) -> None:
        pulls = await js.pull_subscribe_bind("W", self.stream)
        while not (is_done and await insist(is_done)):
            with contextlib.suppress(nats.errors.Error, TimeoutError):
                for m in reversed(await pulls.fetch(8, 0.3)):
                    await (m.term() if self.fails(int(m.data)) else self.acks.record(int(m.data), m.ack_sync()))

    async def judge(self, js: JetStreamContext, backup: Span, stored: set[int], most: set[int]) -> None:
        """The restored consumer delivers each open job, and none whose ack was confirmed."""
        async def is_done() -> bool:
            info = await js.consumer_info(self.stream, "W")
            return 0 in again.acks.begun and info.num_pending == info.num_ack_pending == 0

        again = Worker(self.stream, self.fails)
        await asyncio.wait_for(again.work(js, is_done), PATIENCE)
        assert self.acks.certain(backup), f"the worker of {self.stream} was idle"
        check_between({n for n in stored if not self.fails(n)} - self.acks.possible(backup), set(again.acks.begun) - {0},
                      most - self.acks.certain(backup), f"deliveries of {self.stream}")


class Application:
    """Operations count from 1. A judge publishes 0 to mark the end."""

    def __init__(self, *workers: Worker) -> None:
        self.writes, self.workers = History(), workers

    async def create(self, site: Site) -> None:
        raise NotImplementedError

    async def write(self, js: JetStreamContext, n: int) -> None:
        raise NotImplementedError

    async def judge(self, site: Site, backup: Span) -> None:
        raise NotImplementedError

    async def run(self, js: JetStreamContext) -> None:
        for n in itertools.count(1):
            await self.writes.record(n, self.write(js, n))

    def check_instant(self, count: int, backup: Span, what: str) -> None:
        assert count in self.writes.instants(backup), f"{what} has {count} operations, outside of {self.writes.instants(backup)}"


class Bucket(Application):
    """Overwrites and deletes keys. Each write names its revision, so it takes one sequence however often it is repeated."""

    def __init__(self, name: str, keys: int, size: int, **config: Any) -> None:
        super().__init__()
        self.name, self.keys, self.size, self.config = name, keys, size, config
        self.revisions: dict[str, int] = {}

    def entry(self, revision: int) -> tuple[str, bytes]:
        draw = random.Random(revision)
        if revision <= self.keys:
            return str(revision), draw.randbytes(self.size)
        return str(draw.randint(1, self.keys)), draw.randbytes(self.size) if revision % 7 else b""

    async def create(self, site: Site) -> None:
        self.kv = await insist(site.js.create_key_value, bucket=self.name, replicas=3, **self.config)
        for first in range(1, self.keys + 1, 500):
            entries = map(self.entry, range(first, min(first + 500, self.keys + 1)))
            await asyncio.gather(*(site.js.publish(f"$KV.{self.name}.{key}", value, PATIENCE) for key, value in entries))

    async def write(self, js: JetStreamContext, n: int) -> None:
        key, value = self.entry(self.keys + n)
        last = self.revisions.get(key, int(key))

        async def attempt() -> None:
            try:
                await (self.kv.update(key, value, last) if value else self.kv.delete(key, last))
            except (errors.KeyWrongLastSequenceError, errors.BadRequestError) as e:
                assert e.description == f"wrong last sequence: {self.keys + n}", e

        await insist(attempt)
        self.revisions[key] = self.keys + n

    async def judge(self, site: Site, backup: Span) -> None:
        last = (await state_of(site.js, f"KV_{self.name}")).last_seq
        self.check_instant(last - self.keys, backup, self.name)
        expected = {key: (revision, value) for revision in range(1, last + 1) for key, value in [self.entry(revision)]}
        found = {m.subject.split(".")[2]: (m.metadata.sequence.stream, m.data) for m in await messages_of(site.js, f"KV_{self.name}")}
        wrong = [key for key in expected | found if found.get(key) != expected.get(key)]
        assert not wrong, f"{self.name} differs from its revision {last} in the keys {wrong}"


class Objects(Application):
    """An odd operation puts an object of three chunks, and an even one deletes an older object."""

    KEPT = 9

    @staticmethod
    def content(n: int) -> bytes:
        return random.Random(n).randbytes(10_000)

    async def create(self, site: Site) -> None:
        self.store = await insist(site.js.create_object_store, "files", replicas=3)
        self.attempts: dict[int, list[int]] = {}

    async def write(self, js: JetStreamContext, n: int) -> None:
        async def attempt() -> None:
            self.attempts.setdefault(n if n % 2 else n - self.KEPT, []).append(n)
            if n % 2:
                await self.store.put(str(n), self.content(n), api.ObjectMeta(options=api.ObjectMetaOptions(max_chunk_size=4096)))
                return
            with contextlib.suppress(errors.ObjectNotFoundError):
                await self.store.delete(str(n - self.KEPT))

        await insist(attempt)

    async def judge(self, site: Site, backup: Span) -> None:
        await state_of(site.js, "OBJ_files")  # waits for a leader
        store = await site.patient_js.object_store("files")
        found = {int(one.name) for one in await store.list(ignore_deletes=True)}
        states = [{n for n in range(1, count + 1, 2) if n + self.KEPT > count} for count in self.writes.instants(backup)]
        assert found in states, f"the objects {sorted(found)} are those of no instant in {self.writes.instants(backup)}"
        # The library purges an object's chunks after an attempt without an answer.
        for n in (n for n in found if len(set(self.attempts[n])) == len(self.attempts[n])):
            assert (await asyncio.wait_for(store.get(str(n)), PATIENCE)).data == self.content(n), f"object {n} differs"


class Jobs(Application):
    """A work queue in which each third job becomes a dead letter. By their names, other streams lie between the two."""

    def __init__(self) -> None:
        super().__init__(Worker("JOBS", lambda n: n % 3 == 1))

    async def create(self, site: Site) -> None:
        await add_stream(site.js, "JOBS", subjects=["jobs"], retention="workqueue")
        await add_stream(site.js, "ZOMBIES", subjects=["dead"])
        await self.workers[0].create(site.js, metadata={"troupe.dead_letter": "dead"})

    async def write(self, js: JetStreamContext, n: int) -> None:
        await publish(js, "jobs", n)

    async def judge(self, site: Site, backup: Span) -> None:
        async def is_empty() -> bool:
            return bool((await state_of(site.js, "JOBS")).messages == 0)

        worker, last = self.workers[0], (await state_of(site.js, "JOBS")).last_seq
        self.check_instant(last, backup, "JOBS")
        stored = set(range(1, last + 1))
        await publish(site.js, "jobs", 0)
        await worker.judge(site.js, backup, stored, stored)
        await until(is_empty, "the last dead letter")
        check_between(set(filter(worker.fails, stored)), set(await numbers_of(site.js, "ZOMBIES")),
                      set(filter(worker.fails, self.writes.possible(backup))), "dead letters")


async def copies_until_end(js: JetStreamContext, stream: str, subject: str) -> list[int]:
    async def has_end() -> bool:
        return bool((await js.get_last_msg(stream, subject)).data == b"0")

    await until(has_end, f"a new message to reach {stream}")
    return (await numbers_of(js, stream))[:-1]


class Events(Application):
    """A stream with a reader, a mirror, and two streams that source it; one of those is a work queue."""

    def __init__(self) -> None:
        super().__init__(Worker("EVENTS"), Worker("TASKS"))

    async def create(self, site: Site) -> None:
        await add_stream(site.js, "EVENTS", subjects=["events"], compression="s2")
        await add_stream(site.js, "MIRROR", mirror=api.StreamSource("EVENTS"))
        await add_stream(site.js, "ALL", sources=[api.StreamSource("EVENTS")])
        await add_stream(site.js, "TASKS", sources=[api.StreamSource("EVENTS")], retention="workqueue")
        for worker in self.workers:
            await worker.create(site.js)

    async def write(self, js: JetStreamContext, n: int) -> None:
        await publish(js, "events", n)

    async def judge(self, site: Site, backup: Span) -> None:
        events = await numbers_of(site.js, "EVENTS")
        self.check_instant(len(events), backup, "EVENTS")
        assert events == list(range(1, len(events) + 1)), f"EVENTS has {events}"
        await publish(site.js, "events", 0)
        for name in ("MIRROR", "ALL"):
            copies = await copies_until_end(site.js, name, "events")
            self.check_instant(len(copies), backup, name)  # it may have been saved later than its origin
            assert copies == list(range(1, max(len(events), len(copies)) + 1)), f"{name} has {copies} of {len(events)} events"
        for worker in self.workers:
            await worker.judge(site.js, backup, set(events), self.writes.possible(backup))


class Outbox(Application):
    """A work queue whose messages a source moves away."""

    async def create(self, site: Site) -> None:
        await add_stream(site.js, "OUTBOX", subjects=["out"], retention="workqueue")
        await add_stream(site.js, "SENT", sources=[api.StreamSource("OUTBOX")])

    async def write(self, js: JetStreamContext, n: int) -> None:
        await publish(js, "out", n)

    async def judge(self, site: Site, backup: Span) -> None:
        await publish(site.js, "out", 0)
        sent = await copies_until_end(site.js, "SENT", "out")
        check_between(self.writes.certain(backup) | set(range(1, max(sent))), set(sent), self.writes.possible(backup), "SENT")


class Device:
    """A client of Paho with a persistent session."""

    def __init__(self, port: int, name: str) -> None:
        self.answers: queue.Queue[Any] = queue.Queue()
        self.numbers: queue.Queue[int] = queue.Queue()
        self.client = paho.Client(paho.CallbackAPIVersion.VERSION2, name, clean_session=False)
        self.client.on_connect = lambda _client, _data, flags, code, _props: code == 0 and self.answers.put(flags.session_present)
        self.client.on_subscribe = lambda *_: self.answers.put(None)
        self.client.on_message = lambda _client, _data, message: self.numbers.put(int(message.payload))
        self.client.reconnect_delay_set(1, 1)
        self.client.connect("127.0.0.1", port)
        self.client.loop_start()
        self.has_session = self.answers.get(timeout=PATIENCE)

    def subscribe(self) -> None:
        self.client.subscribe("meter", 1)
        self.answers.get(timeout=PATIENCE)

    def close(self) -> None:
        self.client.disconnect()
        self.client.loop_stop()


class Meter(Application):
    """Publishes retained readings over MQTT, which wait in the session of an absent display."""

    def __init__(self, cleanup: Callable[[Callable[[], None]], None]) -> None:
        super().__init__()
        self.cleanup = cleanup

    async def create(self, site: Site) -> None:
        def connect() -> Device:
            with contextlib.closing(Device(site.mqtt_port, "display")) as display:
                display.subscribe()
            return Device(site.mqtt_port, "meter")

        self.device = await asyncio.to_thread(connect)
        self.cleanup(self.device.close)
        self.pubacks = asyncio.Semaphore(0)
        loop = asyncio.get_running_loop()
        self.device.client.on_publish = lambda *_: loop.call_soon_threadsafe(self.pubacks.release)

    async def write(self, js: JetStreamContext, n: int) -> None:
        self.device.client.publish("meter", str(n), 1, retain=True)
        await self.pubacks.acquire()

    async def judge(self, site: Site, backup: Span) -> None:
        def read() -> tuple[int, list[int]]:
            with contextlib.closing(Device(site.mqtt_port, "display")) as display, contextlib.closing(Device(site.mqtt_port, "new")) as new:
                assert display.has_session, "the session is gone"
                new.subscribe()
                retained = new.numbers.get(timeout=PATIENCE)
                new.client.publish("meter", "0", 1)
                return retained, list(dict.fromkeys(iter(lambda: display.numbers.get(timeout=PATIENCE), 0)))

        retained, readings = await asyncio.to_thread(read)
        self.check_instant(retained, backup, "the retained message")
        self.check_instant(len(readings), backup, "the session")
        assert readings == list(range(1, len(readings) + 1)), f"the session has {readings}"
