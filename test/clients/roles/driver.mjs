// nats.js under the commands of test_least_role.py.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { Kvm } from "@nats-io/kv";
import { Objm } from "@nats-io/obj";
import { connect } from "@nats-io/transport-node";

const nc = await connect({ servers: new URL(process.argv[2]).host, user: "node", pass: process.env.PASSWORD });
const js = jetstream(nc);
const manager = await jetstreamManager(nc);
const keys = await new Kvm(js).open("state");
const objects = await new Objm(js).open("node");

async function endAtViolation() {
  for await (const status of nc.status()) assert.notEqual(status.type, "error", status.error);
}

async function show(reader, messages) {
  for await (const m of messages) {
    console.log(reader, m.string());
    if (reader === "durable") m.ack();
  }
}

async function all(items) {
  const found = [];
  for await (const one of items) found.push(one);
  return found;
}

const commands = {
  flush() {},
  async start() {
    show("ordered", await (await js.consumers.get("ORDERS", { filter_subjects: ["orders.node"] })).consume());
    show("durable", await (await js.consumers.get("ORDERS", "node")).consume());
    show("watch", await keys.watch({ key: "node.>" }));
  },
  async round(n) {
    const content = Buffer.from(n.repeat(300_000));
    await js.publish("orders.node", n);
    await keys.put("node.k", n);
    assert.equal((await all(await keys.history({ key: "node.k" }))).length, Number(n));
    assert.equal((await keys.get("node.k")).string(), n);
    await objects.putBlob({ name: "o" }, content);
    assert.equal((await objects.list()).length, 1);
    assert.ok(content.equals(await objects.getBlob("o")));
    console.log("streams", ...(await all(manager.streams.names())));
    await manager.consumers.add("ORDERS", { name: "wider", ack_policy: "none", filter_subject: "orders.>" })
      .catch((e) => console.log(`wider ${e.status}`));
  },
};

endAtViolation();
for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...words] = line.split(" ");
  await commands[name](...words);
  console.log("ok");
}
