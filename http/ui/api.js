// The monitoring pages that the dashboard reads, with the fields that it uses.
import { withQuery } from "./dom.js";

/**
 * @typedef {{in_msgs: number, out_msgs: number, in_bytes: number, out_bytes: number}} Traffic
 * @typedef {{kind: string, severity: string, title: string, reason: string, advice: string, since: string, last: string,
 *   age: string, count?: number, counts?: string, account?: string, user?: string, cid?: number, stream?: string,
 *   link?: string}} Problem
 * @typedef {Traffic & {connections: number, subscriptions: number, slow_consumers: number, mem: number, cpu: number,
 *   problem_counts: Record<string, number>}} Figures
 * @typedef {Partial<Figures> & {server_name: string, status: string}} Peer
 * @typedef {Figures & {server_id: string, server_name: string, status: string, cluster?: string, version: string,
 *   compatible_version: string, now: string, start: string, uptime: string, host: string, port: number,
 *   auth_required: boolean, tls: boolean, lame_duck: boolean, system_account: string, cores: number,
 *   stale_connections: number, descriptors: number, max_descriptors: number, problems: Problem[], resolved: Problem[],
 *   peers: Peer[], jetstream_peers?: string[], longest_turn: string,
 *   jetstream?: {streams: number, consumers: number, memory: number, max_memory: number, storage: number,
 *   max_storage: number, disk_free: number, sync_interval: string, sync_time?: string,
 *   cluster?: {meta_leader?: string, servers: number, servers_down: number}}}} Status
 * @typedef {Traffic & {kind: string, peer: string, account?: string, server_id?: string, address: string, state: string,
 *   connections: number, uptime?: string, rtt?: string, losses: number, last_error?: string, pending_bytes: number}} Link
 * @typedef {Traffic & {rid: number, remote_name: string, ip: string, port: number, did_solicit: boolean, account?: string,
 *   subscriptions: number, pending_size: number, rtt: string, uptime: string}} Route
 * @typedef {{account?: string, subject: string, qgroup?: string, sid: string, msgs: number, cid: number}} Subscription
 * @typedef {Traffic & {cid: number, type: string, ip: string, port: number, name?: string, lang?: string, version?: string,
 *   account?: string, name_tag?: string, authorized_user?: string, issuer_key?: string, tls_version?: string, start: string,
 *   stop?: string, reason?: string, rtt: string, idle: string, uptime: string, pending_bytes: number, stalls?: number,
 *   subscriptions: number, mqtt_client?: string, subscriptions_list_detail?: Subscription[]}} Connection
 * @typedef {{acc: string, name: string, conns: number, leafnodes: number, num_subscriptions: number, slow_consumers: number,
 *   sent: {msgs: number, bytes: number}, received: {msgs: number, bytes: number}}} Account
 * @typedef {{leader?: string, leader_since?: string, raft_group?: string,
 *   replicas?: {name: string, current: boolean, offline?: boolean, lag?: number}[]}} Group
 * @typedef {{account: string, name: string, stream_name: string, paused?: boolean, runsOn?: string, num_pending: number,
 *   num_ack_pending: number, num_redelivered: number, num_waiting: number, ack_floor: {stream_seq: number},
 *   config: {deliver_subject?: string, filter_subject?: string, filter_subjects?: string[], max_ack_pending?: number}}} Consumer
 * @typedef {{account: string, name: string, subjects: string[], storage: string, leader?: string, servers: {name: string, offline?: boolean}[],
 *   messages?: number, bytes?: number, consumers?: number}} Placed
 * @typedef {{server: string, role: string, state: string, lag?: number, isHere: boolean}} Replica
 * @typedef {{account: string, name: string, offline?: string, cluster?: Group, placed?: Placed, consumer_detail?: Consumer[],
 *   config?: {subjects?: string[], storage: string, retention: string, discard: string, max_msgs: number, max_bytes: number,
 *   max_age: number, num_replicas: number}, state?: {messages: number, bytes: number, first_seq: number, last_seq: number, last_ts: string,
 *   consumer_count: number}}} Stream
 * @typedef {{name: string, kind: string, state: string, mailbox_depth: number, restarts: number, last_error?: string,
 *   reactor?: number, longest_turn?: string, uptime: string, children?: Actor[]}} Actor
 * @typedef {{client_id: string, user?: string, connected: boolean, subscriptions: number, queued: number, in_flight: number,
 *   left?: string, expires?: string}} Session
 * @typedef {{connections: number, store_state?: string, reason?: string, retained_in_memory?: number, sessions: Session[],
 *   store?: {sessions: number, connected: number, messages: number}}} Mqtt
 * @typedef {import("./dom.js").Values} Values
 */

const timeoutMs = 15000;

/** @param {string} page @param {Values} query */
async function get(page, query = {}) {
  const answer = await fetch(withQuery(page, query), { signal: AbortSignal.timeout(timeoutMs), cache: "no-store" });
  if (!answer.ok) throw new Error(`/${page}: ${(await answer.text()).slice(0, 200).trim()}`);
  return answer.json();
}

/** @returns {Promise<Status>} */
export const status = () => get("statusz", { peers: 1 });

/** @returns {Promise<Link[]>} */
export const links = async () => (await get("statusz", { links: 1 })).links;

/** @returns {Promise<Route[]>} */
export const routes = async () => (await get("routez")).routes;

/** @returns {Promise<Account[]>} */
export const accounts = async () => (await get("accstatz", { unused: 1 })).account_statz ?? [];

/** Nothing if it has neither clients nor a store. @param {string | undefined} acc @returns {Promise<Mqtt | undefined>} */
export const mqtt = async (acc) => (await get("mqttz", { acc })).accounts.find((/** @type {Mqtt} */ a) => a.store ?? a.store_state);

/** @returns {Promise<Actor>} */
export const actors = async () => (await get("actorz")).root;

/** @param {Values} query @returns {Promise<{rows: Connection[], total: number}>} */
export async function connections(query) {
  const page = await get("connz", { auth: 1, ...query });
  return { rows: page.connections ?? [], total: page.total };
}

/** @param {Values} query @returns {Promise<{rows: Subscription[], total: number}>} */
export async function subscriptions(query) {
  const page = await get("subsz", { subs: 1, limit: 5000, ...query });
  return { rows: page.subscriptions_list ?? [], total: page.total };
}

/** Those that are offline first, then the largest. @param {Values} query @returns {Promise<Stream[]>} */
export async function streams(query) {
  /** @type {{id: string, offline?: Record<string, string>, stream_detail?: Stream[]}[]} */
  const all = (await get("jsz", { streams: 1, config: 1, limit: 1e6, ...query })).account_details ?? [];
  const offline = all.flatMap((a) => Object.entries(a.offline ?? {}).map(([name, why]) => ({ account: a.id, name, offline: why })));
  const running = all.flatMap((a) => (a.stream_detail ?? []).map((s) => ({ ...s, account: a.id })));
  return [...offline, ...running.sort((a, b) => (b.state?.bytes ?? 0) - (a.state?.bytes ?? 0))];
}

/** As `streams`, with those of the other servers of a JetStream cluster: they have only `placed`. @param {Status} of @param {Values} query */
export async function clusterStreams(of, query) {
  if (!of.jetstream?.cluster) return streams(query);
  /** @type {[Stream[], {streams: Placed[]}]} */
  const [local, catalog] = await Promise.all([streams(query), get("streamz", { acc: query.acc, limit: 1e6 })]);
  const key = (/** @type {Stream | Placed} */ s) => `${s.name} ${s.account}`;
  const all = new Map(local.map((s) => [key(s), s]));
  for (const placed of catalog.streams) all.set(key(placed), { ...all.get(key(placed)), account: placed.account, name: placed.name, placed });
  const size = (/** @type {Stream} */ s) => (s.state ?? s.placed)?.bytes ?? 0;
  return [...all.values()].sort((a, b) => Number(isUnserved(b)) - Number(isUnserved(a)) || size(b) - size(a));
}

/** A replica on this server knows it first. @param {Stream} s */
export const leaderOf = (s) => (s.cluster ?? s.placed)?.leader;

/** @param {Stream} s */
export const isUnserved = (s) => Boolean(s.offline || ((s.placed || s.cluster?.raft_group) && !leaderOf(s)));

/** Whether this server has a replica that does not lead. @param {Stream} stream */
export const isFollower = ({ cluster }) => Boolean(cluster?.raft_group && !cluster.leader_since);

/** The largest backlog first. `runsOn` is set for those that run elsewhere: only that server counts their backlog. @param {Stream[]} all */
export const consumersOf = (all) => all.flatMap((s) => (s.consumer_detail ?? [])
  .map((c) => ({ ...c, account: s.account, runsOn: isFollower(s) ? s.cluster?.leader ?? "no server" : undefined })))
  .sort((a, b) => b.num_pending - a.num_pending);
