// The views that list things of one kind.
import * as api from "./api.js";
import * as columns from "./columns.js";
import { el, heading, note } from "./dom.js";
import { drawing } from "./drawing.js";
import { bytes, counted, percent, span, whole } from "./format.js";
import { banner } from "./problems.js";
import { ratesOf } from "./rates.js";
import { listing, offsetOf, pageSize, pager, systemLast, table } from "./table.js";
import { flattened, treeRows } from "./tree.js";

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
  if (peers) return `JetStream runs on ${peers.join(", ")}. Clients of this server use it; Consumers lists its backlogs, and the streams are on the dashboard there.`;
  return cluster ? "No connected server of this cluster has JetStream. If one had it, check whether it is down."
    : "JetStream is off. Start the server with -js to store messages.";
}

/** @param {api.Status} status @param {string} inCluster @param {api.Status["jetstream"]} js */
const storageNote = (status, inCluster, js = status.jetstream) => note(js
  ? `Files: ${bytes(js.storage)} of ${bytes(js.max_storage)}; the disk has ${bytes(js.disk_free)} free. Memory: ${bytes(js.memory)} of ${bytes(js.max_memory)}.`
    + (js.cluster ? ` That is this server alone. ${inCluster}` : "")
  : whereStreamsAre(status));

/** @type {Record<string, string>} */
const reporterStates = { waiting: "has been asked", "no answer": "does not answer", down: "is down", unsupported: "runs a release that sends no figures",
  "login required": "sends figures only to servers with a monitoring login", "too large": "has a report that is too large to send",
  withheld: "has no monitoring port as open as this one, so its clients show only behind a monitoring login without open_to",
  "no system account": "cannot be asked without a system account" };

/** @param {api.Reporter[]} missing */
export const missingClients = (missing) => el("div", { id: "missing-clients" },
  missing.length > 0 && banner("warning", `The clients of ${counted(missing.length, "server")} are not listed`, missing.map(reporterText).join(" ")));

const mostRated = 1000;
/** How far /clientz pages. */
const mostOfCluster = 2000;

/** @type {Load} */
export async function connections(place) {
  const { q, acc, state, sort, server } = place.params;
  const closed = state === "closed";
  // The server knows no rates, but which connections were active last.
  const byRate = closed ? undefined : columns.connections.find((c) => c.order === sort && c.title === sort);
  const { rows, total, missing } = await api.connections(place.status, byRate ? { search: q, acc, server, sort: "last", limit: mostRated }
    : { search: q, acc, server, state, sort: sort ?? (closed ? "stop" : "cid"), offset: offsetOf(place), limit: pageSize });
  const reach = place.status.peers.length > 0 && server !== place.status.server_name ? Math.min(total, mostOfCluster) : total;
  if (byRate) rows.sort((a, b) => Number(byRate.value(b) ?? 0) - Number(byRate.value(a) ?? 0));
  return {
    nodes: [missingClients(missing), table(columns.withServer(closed ? columns.closedConnections : columns.connections, rows), systemLast(rows, place), place),
      byRate ? total > mostRated && note(`From the ${whole(mostRated)} connections that were active last.`) : pager(place, reach),
      !byRate && reach < total && note(`These are the first of ${whole(total)}. Search, or choose a server, to see others.`)],
    pauseMs: Math.max(total, place.status.cluster_status.connections),
  };
}

/** @type {Load} */
export async function slow(place) {
  // A server asks each of its peers only two questions at a time.
  const open = await api.connections(place.status, { sort: "pending", limit: pageSize });
  const closed = await Promise.all(["Slow Consumer", "Stale Connection"]
    .map((search) => api.connections(place.status, { state: "closed", sort: "stop", search, limit: pageSize })));
  const rows = [...open.rows.filter((c) => c.pending_bytes > 0 || c.stalls),
    ...closed.flatMap((page) => page.rows).filter((c) => /^(Slow|Stale) /.test(c.reason ?? ""))];
  return {
    nodes: [missingClients(open.missing), ...listing(columns.withServer(columns.closedConnections, rows), rows, place)],
    footnote: "Connections that lag behind, and those closed for it.",
    pauseMs: 2 * open.total,
  };
}

/** Replies, and the subjects of the server itself. */
const foldedPrefixes = ["_INBOX.", "$JS.", "$NRG.", "$SYS."];

/** @type {Load} */
export async function subjects(place) {
  const { rows, total } = await api.subscriptions({ acc: place.params.acc, search: place.params.q });
  /** @type {Map<string, columns.Subject>} */
  const bySubject = new Map();
  for (const { account, subject: own, msgs, qgroup } of rows) {
    const prefix = place.params.q ? undefined : foldedPrefixes.find((one) => own.startsWith(one));
    const [isFolded, subject] = [prefix !== undefined, prefix ? `${prefix}>` : own];
    const key = `${account} ${subject}`;
    const row = bySubject.get(key) ?? { account, subject, subscribers: 0, queues: new Set(), msgs: 0, isFolded };
    row.subscribers += 1;
    row.msgs += msgs;
    if (qgroup) row.queues.add(qgroup);
    bySubject.set(key, row);
  }
  for (const [key, row] of bySubject) row.rate = ratesOf(`subject ${key}`, { n: row.msgs }).n;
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

/** Why a server's figures are old or missing. @param {api.Reporter} server */
export function reporterText({ name, state, age_ms: age = 0 }) {
  if (state === "no leader") return "No leader is in reach.";
  return state === "stale" ? `The figures of ${name} are ${span(age)} old.` : `Server ${name} ${reporterStates[state] ?? state}.`;
}

/** @param {api.Backlogs} page @param {import("./table.js").Place} place */
export function backlogListing({ consumers: rows, total, servers, complete, missing, missing_total: missed }, place) {
  const title = missed > 0 ? `The consumers of ${counted(missed, "stream")} are not listed` : "Some figures are old or missing";
  return [el("div", { id: "incomplete" }, !complete && servers.length > 0 && banner("warning", title, servers.filter((s) => s.state !== "ok").map(reporterText).join(" "))),
    ...listing([...columns.consumers, ...columns.jobs.filter((c) => rows.some(c.value))], rows, place),
    total > rows.length && note(`From the first ${whole(rows.length)} of ${whole(total)}, by problems and backlog. The search in Consumers covers all.`),
    ...(missing.length > 0 && place.view === "consumers" ? [heading("Not listed"), table(columns.uncounted, missing)] : [])];
}

/** @type {Load} */
export async function consumers(place) {
  const page = await api.backlogs(place.status, { acc: place.params.acc, search: place.params.q });
  const scope = "Listed are the consumers of the whole cluster, as their leaders count.";
  return { nodes: [...backlogListing(page, place), storageNote(place.status, scope)], pauseMs: page.total / 10 + page.consumers.length };
}

/** @type {Load} */
export async function links(place) {
  const rows = await api.links();
  return { nodes: [drawing(place.status, rows) || "", ...listing(columns.links, rows, place)],
    footnote: "Routes, leaf nodes and gateways, as this server sees them.", pauseMs: 5 * rows.length };
}

/** @type {Load} */
export async function actors(place) {
  const { root, busy } = await api.actors();
  const all = flattened(root);
  const rows = place.params.q || place.params.sort ? all.map((a) => ({ ...a, label: a.name })) : treeRows(root, place.params);
  const busiest = place.params.q ? [] : [heading("Busiest actors"), table(columns.busyActors, busy.actors.slice(0, 10)),
    note(`The reactors took ${percent(100 * busy.share)} of a core in the last 5 s.`),
    heading("Busiest accounts"), table(columns.busyAccounts, busy.accounts.slice(0, 5)), heading("Supervision")];
  return { nodes: [...busiest, ...listing(columns.actors, rows, place)], pauseMs: 5 * all.length };
}
