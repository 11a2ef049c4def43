// nats.js under the commands of driven.py.
import { createInterface } from "node:readline";
import * as nats from "@nats-io/transport-node";

async function connect() {
  const { host, username, password } = new URL(process.argv[2]);
  const login = username ? { user: username, pass: password } : {};
  const nc = await nats.connect({ servers: host, ...login, maxReconnectAttempts: -1, reconnectTimeWait: 100 });
  (async () => {
    for await (const { type } of nc.status()) {
      if (type === "reconnect") console.log("reconnected");
      if (type === "ldm") console.log("ldm");
    }
  })();
  return nc;
}

const nc = await connect();
const commands = {
  flush() {},
  sub(subject, queue) {
    const callback = (_, m) => {
      console.log(m.subject, m.string());
      m.respond(m.data);
    };
    nc.subscribe(subject, { queue, callback });
  },
  pub: (subject, text) => nc.publish(subject, text),
  async request(subject, text) {
    try {
      console.log("reply", (await nc.request(subject, text, { timeout: 60000 })).string());
    } catch (e) {
      if (!e.isNoResponders?.()) throw e;
      console.log("reply none");
    }
  },
  count(subject, left) {
    nc.subscribe(subject, { callback: () => --left === 0 && console.log("counted") });
  },
  flood(subject, count, size) {
    const payload = new Uint8Array(Number(size));
    for (let i = 0; i < count; i++) nc.publish(subject, payload);
  },
  async crowd(count) {
    for (let i = 0; i < count; i++) await connect();
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...words] = line.split(" ");
  await commands[name](...words);
  await nc.flush();
  console.log("ok");
}
