// nats.js for test_renewal.py.
import { readFileSync } from "node:fs";
import { connect, tokenAuthenticator } from "@nats-io/transport-node";

const authenticator = tokenAuthenticator(() => {
  console.log("asked");
  return readFileSync(process.env.TOKEN_FILE, "utf8");
});
const nc = await connect({
  servers: new URL(process.argv[2]).host, name: "node", authenticator, reconnectTimeWait: 50, maxReconnectAttempts: -1,
  timeout: 3000, // after an -ERR that it does not know, nats.js waits this long for the PONG
});
console.log("ok");
console.error(await nc.closed());
