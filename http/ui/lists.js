// The views that list things of one kind.
import * as api from "./api.js";
import * as columns from "./columns.js";
import { note } from "./dom.js";
import { bytes, whole } from "./format.js";
import { listing, offsetOf, pageSize, pager, systemLast, table } from "./table.js";

/**
 * @typedef {object} Content
 * @property {import("./dom.js").Child[]} nodes
 * @property {string} [footnote]
 * @property {number} [pauseMs] The least time before the next refresh. It grows with the rows that the server has to collect.
 * @typedef {(place: import("./table.js").Place) => Promise<Content>} Load
 */

/** @param {api.Status} status */
export const streamsPause = ({ jetstream }) => (jetstream ? 10 * (jetstream.streams + jetstream.consumers) : 0);

/** For a server without JetStream. @param {api.Status} status */
function whereStreamsAre({ cluster, jetstream_peers: peers }) {
  if (peers) return `JetStream runs on ${peers.join(", ")}. Clients of this server use it; the streams are on the dashboard there.`;
  return cluster ? "No connected server of this cluster has JetStream. If one had it, check whether it is down."
    : "JetStream is off. Start the server with -js to store messages.";
}

/** @param {api.Status} status @param {string} inCluster @param {api.Status["jetstream"]} js */
const storageNote = (status, inCluster, js = status.jetstream) => note(js
  ? `Files: ${bytes(js.storage)} of ${bytes(js.max_storage)}; the disk has ${bytes(js.disk_free)} free. Memory: ${bytes(js.memory)} of ${bytes(js.max_memory)}.`
    + (js.cluster ? ` That is this server alone. ${inCluster}` : "")
  : whereStreamsAre(status));

/** @type {Load} */
export async function connections(place) {
  const { q, acc, state, sort } = place.params;
  const closed = state === "closed";
  const { rows, total } = await api.connections({
    search: q, acc, state, sort: sort ?? (closed ? "stop" : "cid"), offset: offsetOf(place), limit: pageSize });
  return {
    nodes: [table(closed ? columns.closedConnections : columns.connections, systemLast(rows, place), place), pager(place, total)],
    pauseMs: Math.max(total, place.status.connections),
  };
}

/** @type {Load} */
export async function slow(place) {
  const [open, ...closed] = await Promise.all([api.connections({ sort: "pending", limit: pageSize }),
    ...["Slow Consumer", "Stale Connection"].map((search) => api.connections({ state: "closed", sort: "stop", search, limit: pageSize }))]);
  const rows = [...open.rows.filter((c) => c.pending_bytes > 0 || c.stalls),
    ...closed.flatMap((page) => page.rows).filter((c) => /^(Slow|Stale) /.test(c.reason ?? ""))];
  return {
    nodes: listing(columns.closedConnections, rows, place),
    footnote: "Connections that lag behind, and those closed for it.",
    pauseMs: 2 * open.total,
  };
}

/** @type {Load} */
export async function subjects(place) {
  const { rows, total } = await api.subscriptions({ acc: place.params.acc, search: place.params.q });
  /** @type {Map<string, columns.Subject>} */
  const bySubject = new Map();
  for (const { account, subject, msgs, qgroup } of rows) {
    const key = `${account} ${subject}`;
    const row = bySubject.get(key) ?? { account, subject, subscribers: 0, queues: new Set(), msgs: 0 };
    row.subscribers += 1;
    row.msgs += msgs;
    if (qgroup) row.queues.add(qgroup);
    bySubject.set(key, row);
  }
  return {
    nodes: [...listing(columns.subjects, [...bySubject.values()].sort((a, b) => b.msgs - a.msgs || b.subscribers - a.subscribers), place),
      total > rows.length && note(`From the first ${whole(rows.length)} of ${whole(total)} subscriptions. The search covers all.`)],
    pauseMs: place.status.subscriptions,
  };
}

/** @type {Load} */
export async function accounts(place) {
  const rows = (await api.accounts()).map((a) => ({ ...a, account: a.acc })).sort((a, b) => b.conns - a.conns);
  return { nodes: listing(columns.accounts, rows, place), pauseMs: 10 * rows.length };
}

/** @type {Load} */
export async function streams(place) {
  const rows = await api.clusterStreams(place.status, { acc: place.params.acc });
  const scope = "Listed are the streams of the whole cluster; a star marks the leader.";
  return { nodes: [...listing(columns.streams, rows, place), storageNote(place.status, scope)], pauseMs: streamsPause(place.status) + rows.length };
}

/** @type {Load} */
export async function consumers(place) {
  const rows = api.consumersOf(await api.streams({ acc: place.params.acc, consumers: 1 }));
  const scope = "Listed are the consumers of streams with a replica here; the backlog shows on the stream's leader.";
  return { nodes: [...listing(columns.consumers, rows, place), storageNote(place.status, scope)], pauseMs: streamsPause(place.status) };
}

/** @type {Load} */
export async function links(place) {
  const rows = await api.links();
  return { nodes: listing(columns.links, rows, place), footnote: "Routes, leaf nodes and gateways, as this server sees them.", pauseMs: 5 * rows.length };
}

/** @param {api.Actor} actor @returns {api.Actor[]} */
const actorRows = (actor, indent = "") =>
  [{ ...actor, name: indent + actor.name }, ...(actor.children ?? []).flatMap((child) => actorRows(child, indent + "    "))];

/** @type {Load} */
export async function actors(place) {
  const rows = actorRows(await api.actors());
  return { nodes: listing(columns.actors, rows, place), pauseMs: 5 * rows.length };
}
