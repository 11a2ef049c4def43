// The monitoring pages that the dashboard reads, with the fields that it uses.
import { withQuery } from "./dom.js";
import { duration } from "./format.js";
import { ratesOf, withTraffic } from "./rates.js";
import { codeOf, send, textOf } from "./session.js";

/**
 * @typedef {{in_msgs: number, out_msgs: number, in_bytes: number, out_bytes: number, rates?: import("./rates.js").Rates}} Traffic
 * @typedef {{kind: string, severity: string, title: string, reason: string, advice: string, since: string, last: string,
 *   age: string, count?: number, counts?: string, account?: string, user?: string, cid?: number, stream?: string,
 *   consumer?: string, link?: string, server?: string}} Problem
 * @typedef {Problem & {servers?: string[], also: Problem[], also_unlisted?: number}} Cause
 * @typedef {{status: string, problems: Cause[], unlisted: number, servers: number, unheard?: string[], connections: number, subscriptions: number,
 *   under_way: {kind: string, server: string, text: string, copied?: number, total?: number}[]}} ClusterStatus
 * @typedef {Traffic & {connections: number, subscriptions: number, slow_consumers: number, mem: number, cpu: number,
 *   problem_counts: Record<string, number>, client_traffic?: Traffic}} Figures
 * @typedef {Partial<Figures> & {server_name: string, status: string, release?: string, routes?: string[], dashboard?: string}} Peer
 * @typedef {{name: string, release?: string, level?: number, up: boolean}} Member
 * @typedef {{level: number, members: Member[],
 *   upgrade?: {level: number, enables: string[], obstacle?: string}}} Releases
 * @typedef {{local_bytes: number, cold_bytes: number, cold_messages: number, objects: number, object_bytes: number, unused_objects: number,
 *   backlog_bytes: number}} Cold
 * @typedef {{last_good?: string, age?: string}} GoodRun
 * @typedef {GoodRun & {server?: string, failed_on: string[],
 *   directories: (GoodRun & {directory: string, account?: string, stream?: string, state: string})[]}} Backups
 * @typedef {Figures & {server_id: string, server_name: string, status: string, cluster?: string, version: string,
 *   compatible_version: string, now: string, start: string, uptime: string, host: string, port: number,
 *   auth_required: boolean, tls: boolean, lame_duck: boolean, system_account: string, cores: number,
 *   stale_connections: number, descriptors: number, max_descriptors: number, problems: Problem[], resolved: Problem[],
 *   cluster_status: ClusterStatus, peers: Peer[], routes?: string[], jetstream_peers?: string[], longest_turn: string, longest_turn_actor?: ActorName, backup?: Backups,
 *   jetstream?: {streams: number, consumers: number, memory: number, max_memory: number, storage: number,
 *   max_storage: number, disk_free: number, sync_interval: string, sync_time?: string, cold_storage?: Cold & {url: string, read_only?: boolean},
 *   cluster?: {meta_leader?: string, servers: number, servers_down: number}, releases?: Releases}}} Status
 * @typedef {Traffic & {kind: string, peer: string, account?: string, server_id?: string, address: string, state: string,
 *   connections: number, uptime?: string, rtt?: string, losses: number, last_error?: string, pending_bytes: number}} Link
 * @typedef {Traffic & {rid: number, remote_name: string, ip: string, port: number, did_solicit: boolean, account?: string,
 *   subscriptions: number, pending_size: number, rtt: string, uptime: string}} Route
 * @typedef {{account?: string, subject: string, qgroup?: string, sid: string, msgs: number, cid: number}} Subscription
 * @typedef {Traffic & {cid: number, type: string, ip: string, port: number, name?: string, lang?: string, version?: string,
 *   account?: string, name_tag?: string, authorized_user?: string, issuer_key?: string, tls_version?: string, start: string,
 *   stop?: string, reason?: string, rtt: string, idle: string, uptime: string, pending_bytes: number, stalls?: number,
 *   subscriptions: number, mqtt_client?: string, subscriptions_list_detail?: Subscription[],
 *   server_name?: string, server_id?: string}} Connection
 * @typedef {{acc: string, name: string, conns: number, leafnodes: number, num_subscriptions: number, slow_consumers: number,
 *   sent: {msgs: number, bytes: number}, received: {msgs: number, bytes: number}} & Traffic} Account
 * @typedef {{leader?: string, leader_since?: string, raft_group?: string,
 *   replicas?: {name: string, current: boolean, offline?: boolean, lag?: number}[]}} Group
 * @typedef {{name: string, stream_name: string, ts: string, paused?: boolean, num_pending: number,
 *   num_ack_pending: number, num_redelivered: number, num_waiting: number, ack_floor: Position, delivered: Position, cluster?: Group,
 *   config: {deliver_subject?: string, filter_subject?: string, filter_subjects?: string[], max_ack_pending?: number, ack_policy: string,
 *   ack_wait?: number, backoff?: number[], pause_until?: string, metadata?: Record<string, string>}}} Consumer
 * @typedef {{dead_letter?: string, waiting_letters?: number, stored_letters?: number, lost_letters?: number, held_keys?: number, held_messages?: number}} Jobs
 * @typedef {Jobs & Partial<Consumer> & {account: string, stream_name: string, name: string, server?: string, runsOn?: string, stale?: boolean,
 *   trouble?: string, offline?: string, max_ack_pending?: number, push?: boolean, filter?: string, rate?: number}} Backlog
 * @typedef {{name: string, state: string, age_ms?: number}} Reporter
 * @typedef {{consumers: Backlog[], total: number, servers: Reporter[], complete: boolean, missing_total: number,
 *   missing: {account: string, stream: string, server?: string, consumers?: number}[]}} Backlogs
 * @typedef {{server: Reporter, report?: Partial<ConsumerPage> & {problems: Problem[], cold?: Cold, stream?: Omit<Stream, "account" | "name">}}} LeaderPage
 * @typedef {{stream_seq: number, consumer_seq: number, last_active?: string}} Position
 * @typedef {{key: string, waiting: number, seq: number, deliveries: number}} HeldKey
 * @typedef {Jobs & {consumer: Consumer, leads: boolean, keys?: HeldKey[], oldest?: {seq: number, time?: string}, samples: Record<string, number>[]}} ConsumerPage
 * @typedef {{name: string, account?: string, lag?: number, active?: number, filter_subject?: string, external?: {api: string},
 *   error?: {description: string}}} Origin
 * @typedef {{account: string, name: string, subjects: string[], storage: string, leader?: string, servers: {name: string, offline?: boolean}[],
 *   messages?: number, bytes?: number, consumers?: number}} Placed
 * @typedef {{server: string, role: string, state: string, lag?: number, isHere: boolean}} Replica
 * @typedef {{account: string, name: string, offline?: string, cluster?: Group, placed?: Placed,
 *   config?: StreamConfig, state?: StreamState, mirror?: Origin, sources?: Origin[], rate?: number}} Stream
 * @typedef {{subjects?: string[], storage: string, retention: string, discard: string, max_msgs: number, max_bytes: number, max_age: number,
 *   max_msgs_per_subject: number, num_replicas: number, mirror?: Origin, sources?: Origin[]}} StreamConfig
 * @typedef {{messages: number, bytes: number, first_seq: number, last_seq: number, last_ts: string, consumer_count: number,
 *   num_subjects?: number, lost?: {msgs?: number[]}}} StreamState
 * @typedef {{name: string, kind: string, state: string, mailbox_depth: number, restarts: number, last_error?: string,
 *   reactor?: number, longest_turn?: string, longest_turn_actor?: ActorName, uptime: string,
 *   oldest_job?: string, oldest_job_age?: string, children?: Actor[]}} Actor
 * @typedef {{kind: string, name: string, account?: string}} ActorName
 * @typedef {{account?: string, share: number}} BusyAccount
 * @typedef {ActorName & BusyAccount & {reactor: number, msgs_per_second: number, queued_msgs: number, queued_bytes: number}} BusyActor
 * @typedef {{client_id: string, user?: string, connected: boolean, subscriptions: number, queued: number, in_flight: number,
 *   left?: string, expires?: string}} Session
 * @typedef {{connections: number, store_state?: string, reason?: string, retained_in_memory?: number, sessions: Session[],
 *   store?: {sessions: number, connected: number, messages: number}}} Mqtt
 * @typedef {import("./dom.js").Values} Values
 */

/** @param {string} page @param {Values} query */
async function get(page, query = {}) {
  try {
    return await send(withQuery(page, query));
  } catch (error) {
    if (codeOf(error) === 404 && ["consumerz", "leaderz"].includes(page)) return undefined;
    throw codeOf(error) ? new Error(`/${page}: ${textOf(error)}`) : error;
  }
}

/** @template {{rtt?: string, uptime?: string, idle?: string}} T @param {T} row */
const withTimes = (row) => ({ ...row, rtt: duration(row.rtt), uptime: duration(row.uptime), idle: duration(row.idle) });

/** Puts the traffic of its clients in place of all traffic, which includes links and replication. @template {Peer} T @param {T} server @returns {T} */
const withClientTraffic = (server) => ({ ...server, in_msgs: undefined, out_msgs: undefined, in_bytes: undefined, out_bytes: undefined, ...server.client_traffic });

/** @returns {Promise<Status>} */
export async function status() {
  /** @type {Status} */
  const page = await get("statusz", { peers: 1, cluster: 1 });
  const at = Date.parse(page.now);
  return { ...withTraffic(withClientTraffic(withTimes(page)), "self", at),
    peers: page.peers.map((peer) => withTraffic(withClientTraffic(peer), `peer ${peer.server_name}`, at)) };
}

/** @returns {Promise<Record<string, number>[]>} */
export const history = async () => (await get("historyz")).samples
  .map((/** @type {{client_rates: Traffic}} */ { client_rates: rates, ...rest }) => ({ ...rest, ...rates }));

/** Nothing if there is none. @param {Values} query @returns {Promise<ConsumerPage | undefined>} */
export const consumer = (query) => get("consumerz", query);

/** A stream or consumer as its leader sees it; nothing if there is none. @param {Values} query @returns {Promise<LeaderPage | undefined>} */
export const fromLeader = (query) => get("leaderz", query);

/** @returns {Promise<Link[]>} */
export async function links() {
  /** @type {{links: Link[], surveyed: string}} */
  const page = await get("statusz", { links: 1 });
  return page.links.map((l) => withTraffic(withTimes(l), `link ${l.kind} ${l.peer} ${l.account} ${l.address}`, Date.parse(page.surveyed)));
}

/** @returns {Promise<Route[]>} */
export const routes = async () => (await get("routez")).routes.map((/** @type {Route} */ r) => withTraffic(withTimes(r), `route ${r.rid}`));

/** @returns {Promise<Account[]>} */
export const accounts = async () => ((await get("accstatz", { unused: 1 })).account_statz ?? []).map((/** @type {Account} */ a) =>
  withTraffic({ ...a, in_msgs: a.received.msgs, in_bytes: a.received.bytes, out_msgs: a.sent.msgs, out_bytes: a.sent.bytes }, `account ${a.acc}`));

/** Nothing if it has neither clients nor a store. @param {string | undefined} acc @returns {Promise<Mqtt | undefined>} */
export const mqtt = async (acc) => (await get("mqttz", { acc })).accounts.find((/** @type {Mqtt} */ a) => a.store ?? a.store_state);

/** @returns {Promise<{root: Actor, busy: {share: number, actors: BusyActor[], accounts: BusyAccount[]}}>} */
export const actors = () => get("actorz");

/**
 * Those of the whole cluster, or of `query.server`. Only the rows of a cluster name their server.
 * @param {Status} of @param {Values} query @returns {Promise<{rows: Connection[], total: number, missing: Reporter[]}>}
 */
export async function connections(of, { server, ...query }) {
  const isOwn = of.peers.length === 0 ? !server || server === of.server_name : server === of.server_name;
  const page = await (isOwn ? get("connz", { auth: 1, ...query }) : get("clientz", { auth: 1, server, ...query }));
  const home = of.peers.length > 0 ? { server_name: of.server_name, server_id: of.server_id } : {};
  const rows = (page.connections ?? []).map((/** @type {Connection} */ c) => ({ ...home, ...c }));
  return { rows: rows.map((/** @type {Connection} */ c) => withTraffic(withTimes(c), `client ${c.server_id} ${c.cid}`)), total: page.total,
    missing: (page.servers ?? []).filter((/** @type {Reporter} */ one) => !["ok", "down"].includes(one.state)) };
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
  const running = all.flatMap((a) => (a.stream_detail ?? [])
    .map((s) => ({ ...s, account: a.id, rate: ratesOf(`stream ${s.name} ${a.id}`, { n: s.state?.last_seq }).n })));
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

/** A bucket is a stream with such a name and subjects, or a mirror of one. @param {Omit<Stream, "account">} s */
export function assetOf(s) {
  const subjects = (s.config ?? s.placed)?.subjects ?? [];
  const is = (/** @type {string} */ prefix, /** @type {string} */ space) => s.name.startsWith(prefix) && subjects.every((one) => one.startsWith(space));
  /** @type {"stream" | "key-value" | "objects"} */
  const kind = is("KV_", "$KV.") ? "key-value" : is("OBJ_", "$O.") ? "objects" : "stream";
  return { kind, name: kind === "stream" ? s.name : s.name.slice(s.name.indexOf("_") + 1) };
}

/** Its mirror or sources. Only the leader knows their lag. @param {Stream} s @returns {Origin[]} */
export function originsOf(s) {
  const { mirror, sources = [] } = (isFollower(s) ? s.config : s) ?? {};
  return [...(mirror ? [mirror] : []), ...sources].map((one) => ({ ...one, account: s.account }));
}

/** The API's info as a row of /backlogz. @param {Consumer} c @param {string} account @returns {Backlog} */
export const backlogOf = (c, account) => ({ ...c, account, push: Boolean(c.config.deliver_subject), max_ack_pending: c.config.max_ack_pending,
  filter: c.config.filter_subject ?? c.config.filter_subjects?.join(", "), dead_letter: c.config.metadata?.["troupe.dead_letter"] });

/** The rate goes by the leader's clock, since its counts are reused. @param {Backlog} c @param {Status} of @returns {Backlog} */
export const consumerRow = (c, of) => ({ ...c, runsOn: c.server === of.server_name ? undefined : c.server,
  rate: c.ts && !c.stale ? ratesOf(`consumer ${c.name} ${c.stream_name} ${c.account}`, { n: c.delivered?.consumer_seq }, Date.parse(c.ts)).n : undefined });

/** The consumers of the whole cluster: those in trouble first, then by backlog. @param {Status} of @param {Values} query @returns {Promise<Backlogs>} */
export async function backlogs(of, query) {
  /** @type {Backlogs} */
  const page = await get("backlogz", { limit: 1000, ...query });
  return { ...page, consumers: page.consumers.map((c) => consumerRow(c, of)) };
}
