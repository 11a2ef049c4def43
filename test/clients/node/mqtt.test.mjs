// MQTT.js in both versions, over TCP and over WebSocket.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import mqtt from "mqtt";
import { Server, until, within } from "./server.mjs";

// Starts a server with JetStream. Returns a function that connects a client, which collects its messages in `got`.
async function withStore(t, protocolVersion) {
  const store = mkdtempSync(join(tmpdir(), "clients-mqtt-"));
  const server = await Server.start({ args: ["-js", "-sd", store], config: "mqtt { host: 127.0.0.1, port: -1 }" });
  const clients = [];
  t.after(async () => {
    await Promise.all(clients.map((client) => client.endAsync(true)));
    await server.stop().finally(() => rmSync(store, { recursive: true }));
  });
  const [, address] = await until(() => /MQTT clients on (\S+)/.exec(server.log), "the MQTT port");
  return async (options) => {
    const client = mqtt.connect(address, { protocolVersion, reconnectPeriod: 0, ...options });
    clients.push(client);
    const got = [];
    client.on("message", (topic, payload, packet) => got.push([topic, String(payload), packet.qos, packet.retain]));
    const [connack] = await within(once(client, "connect"), "the CONNACK");
    return { client, got, present: connack.sessionPresent };
  };
}

for (const protocolVersion of [4, 5]) {
  for (const websocket of [false, true]) {
    test(`MQTT.js, level ${protocolVersion}, ${websocket ? "WebSocket" : "TCP"}`, async (t) => {
      const server = await Server.start({ websocket, config: "mqtt { host: 127.0.0.1, port: -1 }" });
      const [, address] = await until(() => /MQTT clients on (\S+)/.exec(server.log), "the MQTT port");
      const client = await mqtt.connectAsync(websocket ? `${server.url}/mqtt` : address, {
        protocolVersion,
        reconnectPeriod: 0,
        autoAssignTopicAlias: true,
        properties: { topicAliasMaximum: 10 },
      });
      t.after(() => client.endAsync().finally(() => server.stop()));
      const got = [];
      client.on("message", (topic, payload, packet) => got.push([topic, payload.length, packet.qos]));
      await client.subscribeAsync("js/#", { qos: 2 });
      const sent = [0, 1, 2].flatMap((qos) => [0, 100, 200_000].map((size) => [`js/${size}`, size, qos]));
      for (const [topic, size, qos] of sent) await client.publishAsync(topic, Buffer.alloc(size), { qos });
      await until(() => got.length === sent.length, "all messages");
      assert.deepEqual(got, sent);
    });
  }

  test(`MQTT.js, level ${protocolVersion}, a persistent session`, async (t) => {
    const connect = await withStore(t, protocolVersion);
    const session = { clientId: "valve", clean: false, properties: { sessionExpiryInterval: 3600 } };
    const first = await connect(session);
    await first.client.subscribeAsync("orders/#", { qos: 2 });
    await first.client.endAsync();
    const { client } = await connect();
    const sent = [1, 2].flatMap((qos) => ["open", "close"].map((order) => ["orders/7", order, qos, false]));
    for (const [topic, order, qos] of sent) await client.publishAsync(topic, order, { qos });
    const second = await connect(session);
    await until(() => second.got.length >= sent.length, "all messages");
    assert.deepEqual([first.present, second.present, second.got], [false, true, sent]);
  });

  test(`MQTT.js, level ${protocolVersion}, retained messages`, async (t) => {
    const connect = await withStore(t, protocolVersion);
    const { client, got } = await connect();
    for (const [topic, payload] of [["state/a", "old"], ["state/b", "deleted"], ["state/a", "new"], ["state/b", ""]])
      await client.publishAsync(topic, payload, { qos: 1, retain: true });
    await client.subscribeAsync("state/+", { qos: 1 });
    await client.publishAsync("state/c", "live");
    await until(() => got.length >= 2, "both messages");
    assert.deepEqual(got, [["state/a", "new", 1, true], ["state/c", "live", 0, false]]);
  });
}
