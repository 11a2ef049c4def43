// MQTT.js in both versions, over TCP and over WebSocket.
import assert from "node:assert/strict";
import { test } from "node:test";
import mqtt from "mqtt";
import { Server, until } from "./server.mjs";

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
}
