"""Streams, consumers, key-value and object stores through nats-py."""

import os
import tempfile
import unittest

import nats
from harness import Server

LIMIT = 30


class JetStream(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self) -> None:
        server = self.enterContext(Server("-js", "-sd", self.enterContext(tempfile.TemporaryDirectory())))
        nc = await nats.connect(f"nats://127.0.0.1:{server.port}", allow_reconnect=False)
        self.addAsyncCleanup(nc.close)
        self.js = nc.jetstream(timeout=LIMIT)

    async def test_pull_and_push(self) -> None:
        await self.js.add_stream(name="S", subjects=["s.*"])
        for letter in "aba":
            await self.js.publish(f"s.{letter}", letter.encode())
        pull = await self.js.pull_subscribe("s.a", "pull")
        first, second = await pull.fetch(2, LIMIT)
        await first.nak()
        await second.ack_sync(LIMIT)
        (again,) = await pull.fetch(1, LIMIT)
        self.assertEqual((again.metadata.sequence.stream, again.metadata.num_delivered), (1, 2))
        push = await self.js.subscribe("s.*", ordered_consumer=True)
        self.assertEqual([(await push.next_msg(LIMIT)).data for _ in range(3)], [b"a", b"b", b"a"])

    async def test_a_watch_begins_with_the_last_values(self) -> None:
        kv = await self.js.create_key_value(bucket="b", history=5)
        for key, value in (("x", b"1"), ("y", b"2"), ("x", b"3")):
            await kv.put(key, value)
        watcher = await kv.watchall()
        await kv.purge("y")
        seen = []
        while not (entry := await watcher.updates(LIMIT)) or entry.operation != "PURGE":
            seen += [entry.value] if entry and entry.key == "x" else []
        self.assertEqual((seen, entry.key), ([b"3"], "y"))

    async def test_a_replaced_object_leaves_no_chunks(self) -> None:
        store = await self.js.create_object_store("o")
        for content in (os.urandom(3 << 20), os.urandom(1 << 20)):
            await store.put("name", content)
            self.assertEqual((await store.get("name")).data, content)
        self.assertLess((await store.status()).size, 2 << 20)
