// The views of one stream or bucket, and of one consumer.
import { consumerButtons, publishButton, purgeStreamButton } from "./actions.js";
import * as api from "./api.js";
import { chartSection } from "./chart.js";
import * as columns from "./columns.js";
import { accountLink, badge, copyable, el, facts, heading, link, note } from "./dom.js";
import { ago, bytes, count, counted, moment, perSecond, span, volume, whole } from "./format.js";
import { backlogListing, reporterText, streamsPause } from "./lists.js";
import { banner, dashboardLink, problemsOf } from "./problems.js";
import { access, actsIn } from "./session.js";
import { table } from "./table.js";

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
!placed.leader && note("Figures are the last that a leader has sent.")];

/** Says whose figures the view has. @param {api.LeaderPage | undefined} page @param {api.Status} status */
function sourceNote(page, status) {
  if (!page || page.server.name === status.server_name) return "";
  const { server } = page;
  const there = server.name && dashboardLink(`The dashboard of ${server.name}`, status, server.name, location.hash);
  return server.state === "ok" ? note("These are the leader's figures. ", there, " has that server's charts and actors.")
    : el("div", { id: "no-leader-figures" }, banner("warning", reporterText(server), there instanceof Node && there));
}

/** @type {import("./chart.js").Chart[]} */
const streamCharts = [{ title: "Messages in/s", format: count, series: [["in_msgs", ""]] },
  { title: "Messages", format: count, series: [["messages", ""]] }, { title: "Bytes", format: bytes, series: [["bytes", ""]] }];

/** @type {import("./chart.js").Chart[]} */
const lagCharts = [{ title: "Unprocessed", format: count, series: [["num_pending", ""]] },
  { title: "Awaiting ack", format: count, series: [["num_ack_pending", ""]] }];

/** @param {api.Stream} s */
function consoleLink(s) {
  if (access.user && !actsIn(s.account)) return `needs a login to the account ${s.account}`;
  const view = api.assetOf(s).kind === "key-value" ? "keys" : "messages";
  return access.login && link(`Browse its ${view}`, view, { acc: s.account, stream: s.name });
}

/** @param {api.Stream} s as this server has it @param {api.StreamConfig} config @param {api.StreamState} state @param {string} now */
function streamFacts(s, config, state, now) {
  const { kind, name } = api.assetOf(s);
  const limits = [config.max_msgs > 0 && `${whole(config.max_msgs)} messages`, config.max_bytes > 0 && bytes(config.max_bytes),
    config.max_age > 0 && span(config.max_age / 1e6)].filter(Boolean).join(", ");
  const view = { stream: "nats stream view", "key-value": "nats kv watch", objects: "nats object ls" }[kind];
  return facts([
    ["Name", copyable(name)], ["Kind", kind !== "stream" && `${kind}, in the stream ${s.name}`], ["Account", accountLink(s.account)],
    ["Subjects", kind === "stream" && config.subjects?.join(", ")], ["On this server", s.config || s.offline ? (s.offline ?? s.cluster?.raft_group) && columns.streamState(s) : "no replica"],
    ["Keys", kind === "key-value" && `${whole(state.num_subjects ?? 0)}, with deleted ones; history ${config.max_msgs_per_subject}`],
    ["Storage", `${config.storage}, retention by ${config.retention}`], ["Limits", limits ? `${limits}; discards ${config.discard} messages` : "none"],
    ["Holds", volume(state.messages, state.bytes)], ["Messages in", s.rate !== undefined && perSecond(s.rate)],
    ["Lost", state.lost && badge(`${whole(state.lost.msgs?.length ?? 0)} messages`, "critical")],
    ["Sequences", `${whole(state.first_seq)} to ${whole(state.last_seq)}`],
    ["Last message", state.messages > 0 && `${moment(state.last_ts)} (${ago(state.last_ts, now)})`], ["To see them", copyable(`${view} ${word(name)}`)],
    ["Console", consoleLink(s)]]);
}

/** @param {api.Cold} cold @returns {[string, string][]} */
export const coldFacts = (cold) => [["Local", bytes(cold.local_bytes)], ["Cold", volume(cold.cold_messages, cold.cold_bytes)],
  ["Waits for its upload", bytes(cold.backlog_bytes)],
  ["Objects", `${whole(cold.objects)} with ${bytes(cold.object_bytes)}; ${whole(cold.unused_objects)} more wait for their deletion`]];

/** @type {Load} */
export async function stream(place) {
  const { params: { acc = "$G", name = "" }, status } = place;
  const [all, leader, backlogs] = await Promise.all([api.clusterStreams(status, { acc }),
    api.fromLeader({ acc, stream: name }), api.backlogs(status, { acc, stream: name })]);
  /** @type {api.Stream | undefined} */
  const here = all.find((one) => one.name === name) ?? (leader?.server.state === "ok" ? { account: acc, name } : undefined);
  const asset = api.assetOf(here ?? { name });
  const report = leader?.report;
  const subjects = (report?.stream?.config ?? here?.config ?? here?.placed)?.subjects;
  const buttons = here && actsIn(acc) && asset.kind === "stream" ? [publishButton(subjects), purgeStreamButton(name)] : [];
  const top = [el("div", { class: "heading" }, heading(`${asset.kind === "stream" ? "Stream" : "Bucket"} ${asset.name}`), ...buttons),
    problemsOf(status, (p) => p.account === acc && p.stream === name, report?.problems), sourceNote(leader, status)];
  const pauseMs = streamsPause(status) + all.length + backlogs.consumers.length;
  if (!here) return { nodes: [...top, note("This server has no such stream.")], pauseMs };
  const s = leader?.server.state === "ok" ? { ...here, ...report?.stream } : here;
  if (s.placed && !s.config) return { nodes: [...top, ...streamElsewhere(s, s.placed), ...replicaTable(s, status)], pauseMs };
  if (!s.config || !s.state) return { nodes: [...top, note(s.offline)], pauseMs };
  const origins = api.originsOf(s);
  const past = report?.samples ?? [];
  const latest = { time: Date.parse(status.now), messages: s.state.messages, bytes: s.state.bytes, in_msgs: here.rate ?? past.at(-1)?.in_msgs ?? NaN };
  return {
    nodes: [...top, heading("State"), streamFacts(here, s.config, s.state, status.now), configuration(s.config),
      report?.cold ? el("section", { id: "cold" }, heading("Cold storage"), facts(coldFacts(report.cold))) : "",
      ...(origins.length > 0 ? [heading(s.config.mirror ? "Mirror of" : "Sources"), table(columns.origins, origins),
        api.isFollower(s) ? note("Their lag shows on the leader.") : ""] : []),
      report ? chartSection(place, "History", streamCharts, [...past, latest]) : "",
      report && past.length === 0 ? note("No history yet: the stream is new, or its leader follows too many others.") : "",
      ...replicaTable(s, status), heading("Consumers"), ...backlogListing(backlogs, place)],
    pauseMs,
  };
}

/** @param {api.ConsumerPage} page @param {api.Backlog} row @param {string} now */
function consumerFacts(page, row, now) {
  const { leads, oldest, consumer: c } = page;
  const { config } = c;
  const { account: acc, dead_letter: letters } = row;
  const fates = Object.entries({ waiting: page.waiting_letters, stored: page.stored_letters, lost: page.lost_letters });
  const when = (/** @type {string | undefined} */ time) => leads && (time ? `${moment(time)} (${ago(time, now)})` : "none under this leader");
  return facts([
    ["State", badge(columns.consumerState(row), row.trouble || row.stale ? "warning" : leads ? "ok" : "")],
    ["Paused until", c.paused && config.pause_until && moment(config.pause_until)],
    ["Stream", link(c.stream_name, "stream", { acc, name: c.stream_name })], ["Account", accountLink(acc)],
    ["Filter", row.filter], ["Unprocessed", leads && whole(c.num_pending)],
    ["Awaiting ack", whole(c.num_ack_pending) + (Number(config.max_ack_pending) > 0 ? ` of at most ${whole(Number(config.max_ack_pending))}` : "")],
    ["Oldest message", oldest && `sequence ${whole(oldest.seq)}${oldest.time ? `, stored ${ago(oldest.time, now)}` : ""}`],
    ["Delivers", row.rate !== undefined && perSecond(row.rate)], ["Redelivered", whole(c.num_redelivered)],
    ["Last delivery", when(c.delivered.last_active)], ["Last ack", config.ack_policy !== "none" && when(c.ack_floor.last_active)],
    ["Ack wait", config.backoff?.map((ns) => span(ns / 1e6)).join(", ") ?? (config.ack_wait ? span(config.ack_wait / 1e6) : "")],
    ["Dead letters", letters && actsIn(acc) ? link(letters, "console", { acc, subject: letters }) : letters],
    ["Its letters", fates.flatMap(([fate, n]) => (n ? [`${whole(n)} ${fate}`] : [])).join(", ")], ["Order by", config.metadata?.["troupe.order_by"]],
    ["Held by keys", page.held_keys && `${counted(page.held_messages ?? 0, "message")} behind ${counted(page.held_keys, "key")}`],
    ["To see the oldest", oldest && (actsIn(acc) ? link(`Message ${oldest.seq}`, "message", { acc, stream: c.stream_name, seq: oldest.seq })
      : copyable(`nats stream get ${word(c.stream_name)} ${oldest.seq}`))],
    ["To change it", access.login && !actsIn(acc) && `log in to the account ${acc}`]]);
}

/** @type {Load} */
export async function consumer(place) {
  const { params: { acc = "$G", stream: of = "", name = "" }, status } = place;
  const leader = await api.fromLeader({ acc, stream: of, consumer: name });
  const report = leader?.report;
  const concerns = (/** @type {api.Problem} */ p) => p.account === acc && p.stream === of && p.consumer === name;
  const page = report?.consumer ? /** @type {api.ConsumerPage} */ (report) : leader && await api.consumer({ acc, stream: of, name });
  const buttons = leader && actsIn(acc) ? consumerButtons({ name, stream_name: of, paused: page?.consumer.paused }) : [];
  const top = [el("div", { class: "heading" }, heading(`Consumer ${name}`), ...buttons), problemsOf(status, concerns, report?.problems), sourceNote(leader, status)];
  if (!leader) return { nodes: [...top, note("There is no such consumer.")] };
  if (!page) return { nodes: [...top, note("This server has no figures for it.")] };
  const c = page.consumer;
  const row = api.consumerRow({ ...api.backlogOf(c, acc), server: leader.server.name || "no server", stale: leader.server.state === "stale",
    trouble: (report ?? status).problems.find(concerns)?.kind }, status);
  const samples = [...page.samples, { time: Date.parse(c.ts), num_pending: c.num_pending, num_ack_pending: c.num_ack_pending }];
  return {
    nodes: [...top, heading("State"), consumerFacts(page, row, status.now), configuration(c.config),
      ...(page.keys ? [heading("Oldest and busiest keys"), table(columns.heldKeys, page.keys)] : []),
      page.leads && chartSection(place, "Lag", lagCharts, samples)],
  };
}
