// nats.js under the commands of test_failover.py, test_jobs.py and test_waiting_pulls.py.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { Objm } from "@nats-io/obj";
import { connect, nanos } from "@nats-io/transport-node";

const OBJECT_EVERY = 10;
const content = (n) => Buffer.from(String(n).padStart(10).repeat(30_000)); // three chunks

// Repeats a call that may fail while its stream has no leader. The library reports no responders as JetStreamNotEnabled.
async function insist(step) {
  for (;; await sleep(50)) {
    try {
      return await step();
    } catch (e) {
      if (!["TimeoutError", "RequestError", "NoResponders", "JetStreamNotEnabled"].includes(e.name) && e.code !== 10008) throw e;
    }
  }
}

const nc = await connect({ servers: new URL(process.argv[2]).host, maxReconnectAttempts: -1, reconnectTimeWait: 100 });
const js = jetstream(nc, { timeout: 1000 });
let keys, objects, writer, written = 0, stopping = false;

async function show(reader, messages) {
  for await (const m of messages) {
    console.log(reader, m.string());
    if (reader !== "ordered") m.ack?.();
  }
}

// A failover ends a fetch with an error, and a consume goes on by itself.
async function fetchForEver(consumer) {
  for (;; await sleep(10)) {
    await show("fetch", await consumer.fetch({ max_messages: 10, expires: 1000 })).catch((e) => {
      if (!/leadership change|heartbeats missed|no responders/i.test(e.message)) throw e;
    });
  }
}

async function write() {
  for (let n = 1; !stopping; n++) {
    await insist(() => js.publish("node", String(n), { msgID: String(n) }));
    await insist(() => {
      console.log("put", n);
      return keys.put(`k${n}`, String(n));
    });
    if (n % OBJECT_EVERY === 0) await insist(() => objects.putBlob({ name: `o${n}` }, content(n)));
    console.log("written", (written = n));
    await sleep(20);
  }
}

async function work(m, last) {
  const [key, n] = [m.subject.slice("jobs.".length), Number(m.string())];
  const found = await insist(() => last.get(key));
  const before = Number(found.string());
  if (n % 10 === 0) return n % 20 ? m.term() : m.nak();
  if (before < n) await insist(() => last.update(key, String(n), found.revision)).catch((e) => assert.match(e.message, /wrong last sequence/));
  console.log("job", key, before, n);
  return m.ack();
}

const commands = {
  flush() {},
  async consume(name, options) {
    show(name, await (await insist(() => js.consumers.get("S", name))).consume(JSON.parse(options)));
  },
  flood(count) {
    for (let n = 0; n < Number(count); n++) nc.publish("flood", "node");
    return nc.flush();
  },
  async work(replicas) {
    const manager = await insist(() => jetstreamManager(nc));
    await insist(() => manager.streams.add({ name: "jobs_node", subjects: ["jobs.node.*"], retention: "workqueue", num_replicas: Number(replicas) }));
    const metadata = { "troupe.order_by": "3", "troupe.dead_letter": "dead.node", "troupe.nak_backoff": "true" };
    await insist(() => manager.consumers.add("jobs_node",
      { durable_name: "work", ack_policy: "explicit", max_deliver: 4, backoff: [nanos(2000), nanos(2000)], metadata }));
    const last = await insist(() => new Kvm(js).open("last", { allow_direct: true }));
    await (await insist(() => js.consumers.get("jobs_node", "work"))).consume({ callback: (m) => void work(m, last) });
  },
  async start(text) {
    const replicas = Number(text);
    const manager = await insist(() => jetstreamManager(nc));
    await insist(() => manager.streams.add({ name: "node", num_replicas: replicas }));
    keys = await insist(() => new Kvm(js).create("node", { replicas }));
    objects = await insist(() => new Objm(js).create("node", { replicas }));
    for (const [durable_name, more] of [["consume"], ["fetch"], ["push", { deliver_subject: "pushed" }]]) {
      await insist(() => manager.consumers.add("node", { durable_name, ack_policy: "explicit", ack_wait: nanos(2000), ...more }));
    }
    show("consume", await (await insist(() => js.consumers.get("node", "consume"))).consume());
    show("push", await (await insist(() => js.consumers.getPushConsumer("node", "push"))).consume());
    show("ordered", await (await insist(() => js.consumers.get("node"))).consume());
    show("watch", await insist(() => keys.watch()));
    fetchForEver(await insist(() => js.consumers.get("node", "fetch")));
    writer = write();
  },
  async stop() {
    stopping = true;
    await writer;
    for (let n = 1; n <= written; n++) {
      assert.equal((await insist(() => keys.get(`k${n}`))).string(), String(n));
      if (n % OBJECT_EVERY === 0) assert.ok(content(n).equals(await insist(() => objects.getBlob(`o${n}`))), `o${n}`);
    }
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...words] = line.split(" ");
  await commands[name](...words);
  console.log("ok");
}
