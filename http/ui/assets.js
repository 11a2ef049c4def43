// The views of one stream or bucket, and of one consumer.
import * as api from "./api.js";
import { chart, spanChips } from "./chart.js";
import * as columns from "./columns.js";
import { accountLink, badge, copyable, el, facts, heading, link, note } from "./dom.js";
import { ago, bytes, count, moment, perSecond, span, volume, whole } from "./format.js";
import { streamsPause } from "./lists.js";
import { problemsOf } from "./problems.js";
import { listing, table } from "./table.js";

/** @import {Load} from "./lists.js" */

/** A name as one word of a shell, which no program takes for a flag. @param {string} name */
const word = (name) => (/^\w[\w-]*$/.test(name) ? name : `${name.startsWith("-") ? "-- " : ""}'${name.replaceAll("'", "'\\''")}'`);

/** @param {object} config */
const configuration = (config) => el("details", { id: "configuration" }, el("summary", {}, "The whole configuration"),
  el("pre", { class: "card" }, JSON.stringify(config, null, 2)));

/** Only the leader knows how far the others are. @param {api.Stream} s @param {api.Status} status */
function replicaTable(s, status) {
  const rows = (s.placed?.servers ?? []).map(({ name, offline }) => {
    const isHere = name === status.server_name;
    const known = s.cluster?.leader_since ? s.cluster.replicas?.find((r) => r.name === name) : undefined;
    const progress = known && (known.current ? "current" : "catching up");
    return { server: name, isHere, role: name === api.leaderOf(s) ? "leader" : "replica", lag: known && (known.lag ?? 0),
      state: offline ? "down" : isHere && s.offline ? "offline" : progress ?? "up" };
  });
  return rows.length > 0 ? [heading("Replicas"), table(columns.replicas, rows)] : [];
}

/** A stream that does not run on this server. @param {api.Stream} s @param {api.Placed} placed */
const streamElsewhere = (s, placed) => [heading("State"), facts([
  ["Name", copyable(s.name)], ["Account", accountLink(s.account)], ["On this server", s.offline ? columns.streamState(s) : "no replica"],
  ["Subjects", placed.subjects.join(", ")], ["Storage", placed.storage],
  ["Holds", placed.messages !== undefined && volume(placed.messages, placed.bytes ?? 0)], ["Consumers", placed.consumers]]),
note(placed.leader ? `The dashboard of ${placed.leader} has its configuration and consumers.` : "It has no leader in reach. Figures are the last that one has sent.")];

/** @param {api.Stream} s @param {api.StreamConfig} config @param {api.StreamState} state @param {string} now */
function streamFacts(s, config, state, now) {
  const { kind, name } = api.assetOf(s);
  const limits = [config.max_msgs > 0 && `${whole(config.max_msgs)} messages`, config.max_bytes > 0 && bytes(config.max_bytes),
    config.max_age > 0 && span(config.max_age / 1e6)].filter(Boolean).join(", ");
  const view = { stream: "nats stream view", "key-value": "nats kv watch", objects: "nats object ls" }[kind];
  return facts([
    ["Name", copyable(name)], ["Kind", kind !== "stream" && `${kind}, in the stream ${s.name}`], ["Account", accountLink(s.account)],
    ["Subjects", kind === "stream" && config.subjects?.join(", ")], ["On this server", s.cluster?.raft_group && columns.streamState(s)],
    ["Keys", kind === "key-value" && `${whole(state.num_subjects ?? 0)}, with deleted ones; history ${config.max_msgs_per_subject}`],
    ["Storage", `${config.storage}, retention by ${config.retention}`], ["Limits", limits ? `${limits}; discards ${config.discard} messages` : "none"],
    ["Holds", volume(state.messages, state.bytes)], ["Takes", s.rate !== undefined && perSecond(s.rate)],
    ["Lost", state.lost && badge(`${whole(state.lost.msgs?.length ?? 0)} messages`, "critical")],
    ["Sequences", `${whole(state.first_seq)} to ${whole(state.last_seq)}`],
    ["Last message", state.messages > 0 && `${moment(state.last_ts)} (${ago(state.last_ts, now)})`], ["To see them", copyable(`${view} ${word(name)}`)]]);
}

/** @type {Load} */
export async function stream(place) {
  const { params: { acc, name = "" }, status } = place;
  const all = await api.clusterStreams(status, { acc, consumers: 1 });
  const s = all.find((one) => one.name === name);
  const asset = api.assetOf(s ?? { name });
  const top = [heading(`${asset.kind === "stream" ? "Stream" : "Bucket"} ${asset.name}`), problemsOf(status, (p) => p.account === acc && p.stream === name)];
  const pauseMs = streamsPause(status) + all.length;
  if (s?.placed && !s.config) return { nodes: [...top, ...streamElsewhere(s, s.placed), ...replicaTable(s, status)], pauseMs };
  if (!s?.config || !s.state) return { nodes: [...top, note(s?.offline ?? "This server has no such stream.")], pauseMs };
  const origins = api.originsOf(s);
  return {
    nodes: [...top, heading("State"), streamFacts(s, s.config, s.state, status.now), configuration(s.config),
      ...(origins.length > 0 ? [heading(s.config.mirror ? "Mirror of" : "Sources"), table(columns.origins, origins),
        api.isFollower(s) ? note("Their lag shows on the leader.") : ""] : []),
      ...replicaTable(s, status), heading("Consumers"), ...listing(columns.consumers, api.consumersOf([s], status), place)],
    pauseMs,
  };
}

/** @param {api.ConsumerPage} page @param {api.Consumer} c @param {string} now */
function consumerFacts({ leads, oldest }, c, now) {
  const { config } = c;
  const when = (/** @type {string | undefined} */ time) => leads && (time ? `${moment(time)} (${ago(time, now)})` : "none on this server");
  return facts([
    ["State", badge(columns.consumerState(c), c.trouble ? "warning" : leads ? "ok" : "")],
    ["Stream", link(c.stream_name, "stream", { acc: c.account, name: c.stream_name })], ["Account", accountLink(c.account)],
    ["Filter", config.filter_subject ?? config.filter_subjects?.join(", ")], ["Unprocessed", leads && whole(c.num_pending)],
    ["Awaiting ack", whole(c.num_ack_pending) + (Number(config.max_ack_pending) > 0 ? ` of at most ${whole(Number(config.max_ack_pending))}` : "")],
    ["Oldest message", oldest && `sequence ${whole(oldest.seq)}${oldest.time ? `, stored ${ago(oldest.time, now)}` : ""}`],
    ["Delivers", c.rate !== undefined && perSecond(c.rate)], ["Redelivered", whole(c.num_redelivered)],
    ["Last delivery", when(c.delivered.last_active)], ["Last ack", config.ack_policy !== "none" && when(c.ack_floor.last_active)],
    ["Ack wait", config.backoff?.map((ns) => span(ns / 1e6)).join(", ") ?? (config.ack_wait ? span(config.ack_wait / 1e6) : "")],
    ["Dead letters", config.metadata?.["troupe.dead_letter"]], ["Order by", config.metadata?.["troupe.order_by"]],
    ["To see the oldest", oldest && copyable(`nats stream get ${word(c.stream_name)} ${oldest.seq}`)]]);
}

/** @type {Load} */
export async function consumer(place) {
  const { params: { acc = "$G", stream: of, name }, status } = place;
  const top = [heading(`Consumer ${name}`), problemsOf(status, (p) => p.account === acc && p.stream === of && p.consumer === name)];
  const page = await api.consumer({ acc, stream: of, name });
  if (!page) return { nodes: [...top, note("This server has no such consumer.")] };
  const c = api.consumerRow(page.consumer, acc, page.leads ? undefined : page.consumer.cluster?.leader ?? "no server", status);
  const samples = [...page.samples, { time: Date.parse(status.now), num_pending: c.num_pending, num_ack_pending: c.num_ack_pending }];
  const { minutes, chips } = spanChips(place, samples);
  return {
    nodes: [...top, heading("State"), consumerFacts(page, c, status.now), configuration(c.config),
      ...(page.keys ? [heading("Oldest and busiest keys"), table(columns.heldKeys, page.keys)] : []),
      el("div", { class: "heading" }, heading("Lag"), ...chips),
      page.leads ? el("div", { class: "charts" },
        chart({ title: "Unprocessed", format: count, series: [["num_pending", ""]] }, samples, minutes * 60e3),
        chart({ title: "Awaiting ack", format: count, series: [["num_ack_pending", ""]] }, samples, minutes * 60e3))
        : note(`It runs on ${c.runsOn}, whose dashboard has its lag.`)],
  };
}
