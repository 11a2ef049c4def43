// The columns of each kind of thing, with the links to its details.
import { assetOf, isFollower, isUnserved, leaderOf, originsOf } from "./api.js";
import { bytes, count, duration, moment, percent, span, takenBy, whole } from "./format.js";
import { sum } from "./rates.js";
import { isAiling } from "./tree.js";

/**
 * @import {Account, Backlog, Connection, Link, Origin, Peer, Replica, Route, Session, Stream, Subscription, Traffic} from "./api.js"
 * @import {Column} from "./table.js"
 * @typedef {{account?: string, subject: string, subscribers: number, queues: Set<string>, msgs: number, rate?: number, isFolded: boolean}} Subject
 */

const backlogBytes = 1024 * 1024;

/** @type {Column<{account?: string}>} */
const account = { title: "Account", minor: true, value: (r) => r.account, to: (r) => ["account", { acc: r.account }] };

/** @type {Column<{pending_bytes: number}>} */
const pending = { title: "Pending", value: (r) => r.pending_bytes, format: bytes, hot: (r) => r.pending_bytes > backlogBytes, order: "pending" };

/** @type {Column<Partial<Traffic>>[]} */
const traffic = [
  { title: "In/s", value: (r) => r.rates?.in_msgs, format: count },
  { title: "Out/s", value: (r) => r.rates?.out_msgs, format: count },
  { title: "Bytes in/s", value: (r) => r.rates?.in_bytes, format: bytes },
  { title: "Bytes out/s", value: (r) => r.rates?.out_bytes, format: bytes },
  { title: "Msgs in", value: (r) => r.in_msgs, format: count, order: "msgs_from" },
  { title: "Msgs out", value: (r) => r.out_msgs, format: count, order: "msgs_to" },
  { title: "Bytes in", value: (r) => r.in_bytes, format: bytes, order: "bytes_from" },
  { title: "Bytes out", value: (r) => r.out_bytes, format: bytes, order: "bytes_to" },
];

/** @type {Column<Connection>[]} */
const client = [
  { title: "Id", minor: true, value: (c) => c.cid, to: (c) => ["connection", { cid: c.cid, server: c.server_name }], order: "cid" },
  { title: "Name", value: (c) => c.name ?? c.mqtt_client ?? ([c.lang, c.version].join(" ").trim() || `client ${c.cid}`),
    to: (c) => ["connection", { cid: c.cid, server: c.server_name }] },
  { title: "Address", minor: true, value: (c) => `${c.ip}:${c.port}` },
  { title: "Account", minor: true, value: (c) => c.name_tag ?? c.account ?? "$G", to: (c) => ["account", { acc: c.account ?? "$G" }] },
  { title: "User", minor: true, value: (c) => c.authorized_user },
];

/** Adds the column of the server where the rows have one. @param {Column<Connection>[]} all @param {Connection[]} rows @returns {Column<Connection>[]} */
export const withServer = (all, rows) => (rows.some((c) => c.server_name)
  ? [...all.slice(0, 2), { title: "Server", value: (c) => c.server_name, to: (c) => ["connections", { server: c.server_name }] }, ...all.slice(2)] : all);

/** @type {Column<Connection>[]} */
export const connections = [...client,
  { title: "Subs", minor: true, value: (c) => c.subscriptions, format: whole, order: "subs" }, pending, ...traffic.map((c) => ({ order: c.title, ...c })),
  { title: "RTT", value: (c) => c.rtt, order: "rtt" },
  { title: "Idle", value: (c) => c.idle, order: "idle" },
  { title: "Up", value: (c) => c.uptime, order: "uptime" },
];

/** @type {Column<Connection>[]} */
export const closedConnections = [...client,
  { title: "State", value: (c) => c.reason ?? "open", wrap: true, order: "reason" },
  { title: "Closed", value: (c) => c.stop && moment(c.stop), order: "stop" }, pending,
  { title: "Stalls", value: (c) => c.stalls ?? 0, format: whole }, traffic[5],
  { title: "Up", value: (c) => c.uptime, order: "uptime" },
];

/** @type {Column<{account?: string, subject: string}>} */
const subject = { title: "Subject", value: (s) => s.subject, wrap: true, to: (s) => ["subject", { acc: s.account, name: s.subject }] };

/** @type {Column<Subject>[]} */
export const subjects = [{ ...subject, to: (s) => (s.isFolded ? ["subjects", { acc: s.account, q: s.subject.slice(0, -1) }] : ["subject", { acc: s.account, name: s.subject }]) },
  { ...account, minor: false },
  { title: "Subscriptions", value: (s) => s.subscribers, format: whole },
  { title: "Queue groups", minor: true, value: (s) => [...s.queues].join(", ") },
  { title: "Out/s", value: (s) => s.rate, format: count },
  { title: "Delivered", value: (s) => s.msgs, format: count },
];

/** @type {Column<Subscription>[]} */
export const subscriptions = [subject,
  { title: "Queue group", value: (s) => s.qgroup },
  { title: "Connection", value: (s) => s.cid, to: (s) => ["connection", { cid: s.cid }] },
  { title: "Sid", value: (s) => s.sid },
  { title: "Delivered", value: (s) => s.msgs, format: count },
];

/** @type {Column<Session>[]} */
export const sessions = [
  { title: "Client id", value: (s) => s.client_id },
  { title: "User", value: (s) => s.user },
  { title: "Queued", value: (s) => s.queued, format: whole },
  { title: "In flight", value: (s) => s.in_flight, format: whole },
  { title: "Subs", value: (s) => s.subscriptions, format: whole },
  { title: "Away since", value: (s) => (s.connected ? "connected" : s.left && moment(s.left)) },
  { title: "Expires", value: (s) => s.expires && moment(s.expires) },
];

/** @type {Column<Account>[]} */
export const accounts = [
  { title: "Account", value: (a) => a.name || a.acc, to: (a) => ["account", { acc: a.acc }] },
  { title: "Connections", value: (a) => a.conns, format: whole, to: (a) => ["connections", { acc: a.acc }] },
  { title: "Leaf nodes", minor: true, value: (a) => a.leafnodes, format: whole },
  { title: "Subscriptions", minor: true, value: (a) => a.num_subscriptions, format: whole, to: (a) => ["subjects", { acc: a.acc }] },
  ...traffic,
  { title: "Slow consumers", value: (a) => a.slow_consumers, format: whole, hot: (a) => a.slow_consumers },
];

/** What this server does for it. @param {Stream} s */
export function streamState(s) {
  if (s.offline) return `offline: ${s.offline}`;
  if (!s.config) return s.placed?.leader ? `on ${s.placed.leader}` : "no leader";
  if (!s.cluster?.raft_group) return "running";
  if (!s.cluster.leader) return "no leader";
  return isFollower(s) ? `follows ${s.cluster.leader}` : "leader";
}

/** @param {Stream} s */
const replicasDown = (s) => (s.placed?.servers ?? s.cluster?.replicas ?? []).some((r) => r.offline);

/** The leader has a star, as in the reports of the nats tool. @param {Stream} s */
const servers = (s) => s.placed?.servers.map((r) => r.name + (r.offline ? " (down)" : r.name === leaderOf(s) ? "*" : "")).join(", ");

/** @param {Stream} s */
function contentOf(s) {
  const { kind } = assetOf(s);
  const origins = originsOf(s).map((o) => o.name).join(", ");
  const own = { stream: (s.config ?? s.placed)?.subjects?.join(", "), "key-value": "keys", objects: "objects" }[kind];
  return [own, origins && `${s.config?.mirror ? "a mirror of" : "from"} ${origins}`].filter(Boolean).join("; ");
}

/** @type {Column<import("./api.js").HeldKey>[]} */
export const heldKeys = [
  { title: "Key", value: (k) => k.key, wrap: true },
  { title: "Waiting", value: (k) => k.waiting, format: whole },
  { title: "Oldest sequence", value: (k) => k.seq, format: whole },
  { title: "Its deliveries", value: (k) => k.deliveries, format: whole, hot: (k) => k.deliveries > 1 },
];

/** @type {Column<Origin>[]} */
export const origins = [
  { title: "Stream", value: (o) => o.name + (o.external ? ` at ${o.external.api}` : ""), to: (o) => !o.external && ["stream", { acc: o.account, name: o.name }] },
  { title: "Lag", value: (o) => o.lag, format: whole },
  { title: "Last heard", value: (o) => o.active !== undefined ? (o.active < 0 ? "never" : `${span(o.active / 1e6)} ago`) : undefined },
  { title: "Filter", value: (o) => o.filter_subject },
  { title: "Error", value: (o) => o.error?.description, hot: (o) => o.error, wrap: true },
];

/** @type {Column<Stream>[]} */
export const streams = [
  { title: "Name", value: (s) => assetOf(s).name + (assetOf(s).kind === "stream" ? "" : " (bucket)"), hot: isUnserved, to: (s) => ["stream", { acc: s.account, name: s.name }] }, account,
  { title: "State", minor: true, value: streamState, hot: isUnserved },
  { title: "Replicas", minor: true, value: (s) => servers(s) ?? s.config?.num_replicas, hot: replicasDown, wrap: true },
  { title: "Takes", minor: true, value: contentOf },
  { title: "Storage", minor: true, value: (s) => (s.config ?? s.placed)?.storage },
  { title: "Retention", minor: true, value: (s) => s.config?.retention },
  { title: "Messages", value: (s) => (s.state ?? s.placed)?.messages, format: whole },
  { title: "Bytes", value: (s) => (s.state ?? s.placed)?.bytes, format: bytes },
  { title: "In/s", value: (s) => s.rate, format: count },
  { title: "Lag", value: (s) => (originsOf(s).some((o) => o.error) ? "error" : sum(originsOf(s).map((o) => o.lag))), format: whole, hot: (s) => originsOf(s).some((o) => o.error) },
  { title: "First", minor: true, value: (s) => s.state?.first_seq, format: whole },
  { title: "Last", value: (s) => s.state?.last_seq, format: whole },
  { title: "Consumers", value: (s) => s.state?.consumer_count ?? s.placed?.consumers, format: whole },
];

/** @type {Column<Replica>[]} */
export const replicas = [
  { title: "Server", value: (r) => r.server + (r.isHere ? " (this one)" : "") },
  { title: "Role", value: (r) => r.role },
  { title: "State", value: (r) => r.state, hot: (r) => r.state !== "up" && r.state !== "current" },
  { title: "Entries behind", value: (r) => r.lag, format: whole },
];

/** @param {Backlog} c */
export const consumerState = (c) => [c.offline ? `offline: ${c.offline}` : c.push ? "push" : "pull", c.paused && "paused", c.runsOn && `on ${c.runsOn}`,
  !c.offline && c.trouble?.replace("consumer_", "").replaceAll("_", " "), c.stale && "old figures"].filter(Boolean).join(", ");

/** @type {Column<import("./api.js").Backlogs["missing"][number]>[]} */
export const uncounted = [
  { title: "Stream", value: (s) => s.stream, to: (s) => ["stream", { acc: s.account, name: s.stream }] }, account,
  { title: "Last leader", value: (s) => s.server },
  { title: "Consumers", value: (s) => s.consumers, format: whole },
];

/** Shown if some consumer has any. @type {Column<Backlog>[]} */
export const jobs = [
  { title: "Letters waiting", value: (c) => c.waiting_letters, format: whole, hot: (c) => c.waiting_letters },
  { title: "Held by keys", value: (c) => c.held_messages, format: whole, to: (c) => ["consumer", { acc: c.account, stream: c.stream_name, name: c.name }] },
];

/** @type {Column<Backlog>[]} */
export const consumers = [
  { title: "Consumer", value: (c) => c.name, wrap: true, to: (c) => ["consumer", { acc: c.account, stream: c.stream_name, name: c.name }] },
  { title: "Stream", minor: true, value: (c) => c.stream_name, to: (c) => ["stream", { acc: c.account, name: c.stream_name }] }, account,
  { title: "Unprocessed", value: (c) => c.num_pending, format: whole, hot: (c) => c.trouble },
  { title: "State", value: consumerState, wrap: true, hot: (c) => c.trouble ?? c.offline ?? c.stale },
  { title: "Filter", minor: true, value: (c) => c.filter },
  { title: "Out/s", value: (c) => c.rate, format: count },
  { title: "Awaiting ack", value: (c) => c.num_ack_pending, format: whole, hot: (c) => c.num_ack_pending && c.num_ack_pending === c.max_ack_pending },
  { title: "Redelivered", value: (c) => c.num_redelivered, format: whole, hot: (c) => c.num_redelivered },
  { title: "Pulls", value: (c) => c.num_waiting, format: whole },
  { title: "Ack floor", value: (c) => c.ack_floor?.stream_seq, format: whole },
];

/** @type {Column<Link>[]} */
export const links = [
  { title: "Peer", value: (l) => l.peer, to: (l) => ["link", { name: l.peer }] },
  { title: "Kind", minor: true, value: (l) => l.kind },
  { title: "State", value: (l) => l.state, hot: (l) => l.state === "down" },
  { title: "Address", minor: true, value: (l) => l.address }, account,
  { title: "RTT", value: (l) => l.rtt }, pending, ...traffic,
  { title: "Lost", value: (l) => l.losses, format: whole, hot: (l) => l.losses },
  { title: "Last error", value: (l) => (l.state === "down" ? l.last_error : undefined), wrap: true },
  { title: "Up", value: (l) => l.uptime },
];

/** @type {Column<Route>[]} */
export const routes = [
  { title: "Id", value: (r) => r.rid },
  { title: "Address", minor: true, value: (r) => `${r.ip}:${r.port}` },
  { title: "Opened by", value: (r) => (r.did_solicit ? "this server" : "the peer") }, account,
  { title: "RTT", value: (r) => r.rtt },
  { title: "Subs", value: (r) => r.subscriptions, format: whole },
  { title: "Pending", value: (r) => r.pending_size, format: bytes }, ...traffic,
  { title: "Up", value: (r) => r.uptime },
];

/** @type {Column<Peer>[]} */
export const nodes = [
  { title: "Server", value: (n) => n.server_name || "Sum", to: (n) => n.server_name !== "" && ("peers" in n ? ["overview", {}] : ["link", { name: n.server_name }]) },
  { title: "Status", value: (n) => n.server_name && n.status, hot: (n) => n.status !== "ok" && n.status !== "up" },
  { title: "Release", value: (n) => n.release },
  { title: "Problems", minor: true, value: (n) => Object.keys(n.problem_counts ?? {}).join(", ").replaceAll("_", " "), wrap: true },
  { title: "Connections", value: (n) => n.connections, format: whole },
  { title: "Subs", minor: true, value: (n) => n.subscriptions, format: whole }, ...traffic,
  { title: "CPU", value: (n) => n.cpu, format: percent },
  { title: "Memory", value: (n) => n.mem, format: bytes },
];

/** @type {Column<import("./api.js").Member>[]} */
export const members = [
  { title: "Server", value: (m) => m.name },
  { title: "Status", value: (m) => (m.up ? "up" : "down"), hot: (m) => !m.up },
  { title: "Release", value: (m) => m.release ?? "unknown" },
  { title: "Highest level", value: (m) => m.level ?? "unknown" },
];

/** @type {Column<import("./api.js").BusyAccount>[]} */
export const busyAccounts = [
  { title: "Account", value: (a) => a.account, to: (a) => ["account", { acc: a.account }] },
  { title: "Share of a core", value: (a) => 100 * a.share, format: percent, hot: (a) => a.share > 0.8 },
];

/** @type {Column<import("./api.js").BusyActor>[]} */
export const busyActors = [
  { title: "Name", value: (a) => a.name, wrap: true },
  { title: "Kind", minor: true, value: (a) => a.kind },
  { title: "Reactor", minor: true, value: (a) => a.reactor },
  ...busyAccounts,
  { title: "Messages/s", value: (a) => a.msgs_per_second, format: count },
  { title: "Queue", value: (a) => (a.queued_bytes > 0 ? bytes(a.queued_bytes) : a.queued_msgs), format: whole },
];

/** @type {Column<import("./tree.js").Branch>[]} */
export const actors = [
  { title: "Name", value: (a) => a.label, tree: true, to: (a) => a.toggle !== undefined && ["actors", a.toggle] },
  { title: "Kind", minor: true, value: (a) => a.kind },
  { title: "State", value: (a) => a.state, hot: isAiling },
  { title: "Reactor", value: (a) => a.reactor },
  { title: "Longest turn", value: (a) => a.longest_turn && duration(a.longest_turn) + takenBy(a.longest_turn_actor), wrap: true },
  { title: "Mailbox", value: (a) => a.mailbox_depth, format: whole, hot: (a) => a.mailbox_depth > 1000 },
  { title: "Oldest job", value: (a) => a.oldest_job && `${duration(a.oldest_job_age)}: ${a.oldest_job}`, wrap: true },
  { title: "Restarts", value: (a) => a.restarts, format: whole, hot: (a) => a.restarts },
  { title: "Last error", value: (a) => a.last_error, wrap: true },
  { title: "Up", value: (a) => duration(a.uptime) },
];
