// Streams, consumers, key-value and object stores through nats.js.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "nats";
import { Server } from "./server.mjs";

function withJetStream(name, body) {
  test(`jetstream: ${name}`, { timeout: 60_000 }, async (t) => {
    const store = mkdtempSync(join(tmpdir(), "clients-store-"));
    const server = await Server.start({ args: ["-js", "-sd", store] });
    const nc = await connect({ servers: server.url, reconnect: false });
    t.after(async () => {
      await nc.close();
      await server.stop();
      rmSync(store, { recursive: true });
    });
    await body(nc.jetstream({ timeout: 30_000 }), await nc.jetstreamManager({ timeout: 30_000 }));
  });
}

withJetStream("an ordered consumer gets everything in order", async (js, manager) => {
  await manager.streams.add({ name: "S", subjects: ["s.*"] });
  await Promise.all(Array.from({ length: 2000 }, (_, n) => js.publish(`s.${n % 7}`, String(n))));
  let next = 0;
  for await (const m of await (await js.consumers.get("S")).consume()) {
    assert.deepEqual([m.subject, m.string()], [`s.${next % 7}`, String(next++)]);
    if (m.info.pending === 0) break;
  }
  assert.equal(next, 2000);
});

withJetStream("the history of a key", async (js) => {
  const kv = await js.views.kv("b", { history: 3 });
  for (const value of "abcd") await kv.put("key", value);
  await kv.delete("key");
  const history = [];
  for await (const entry of await kv.history({ key: "key" })) history.push(entry.operation + entry.string());
  assert.deepEqual(history, ["PUTc", "PUTd", "DEL"]);
});

withJetStream("a large object, read through a link", async (js) => {
  const store = await js.views.os("o");
  const content = randomBytes(8 << 20);
  await store.link("alias", await store.putBlob({ name: "large" }, content));
  assert.ok(content.equals(await store.getBlob("alias")));
});
