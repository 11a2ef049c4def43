// The first view: problems, figures, the cluster and charts from /statusz, then the connections.
import { coldFacts } from "./assets.js";
import { chartSection } from "./chart.js";
import * as columns from "./columns.js";
import { copyable, el, facts, note } from "./dom.js";
import { bytes, count, duration, moment, percent, shortKey, whole, takenBy } from "./format.js";
import { fillGaps, samples } from "./history.js";
import { connections } from "./lists.js";
import { allProblems } from "./problems.js";
import { sum } from "./rates.js";
import { table } from "./table.js";

/** @import {Releases, Status} from "./api.js" */

/** @param {Status} status */
function welcome(status) {
  const own = status.host.includes(":") ? `[${status.host}]` : status.host;
  const host = ["0.0.0.0", "[::]"].includes(own) ? location.hostname : own;
  const nats = `nats -s ${status.tls ? "tls" : "nats"}://${host}:${status.port}`;
  return el("section", { id: "welcome" }, el("h2", {}, "No client is connected"), el("div", { class: "card" },
    note("Any NATS client can connect. With the nats command, in two terminals:"),
    el("p", {}, copyable(`${nats} sub hello`)), el("p", {}, copyable(`${nats} pub hello world`)),
    status.auth_required && note("If this server requires a login, add --user and --password, or --creds.")));
}

/** @param {Status} s */
function tiles(s) {
  const { connections: clients, subscriptions } = s.cluster_status;
  const rate = (/** @type {string} */ field, format = count) => {
    const all = sum([s, ...s.peers].map((server) => server.rates?.[field]));
    return all === undefined ? "\u2026" : format(all) + "/s";
  };
  const here = s.peers.length > 0 ? " here" : "";
  const all = [
    ["connections", "Connections", whole(clients), `${whole(subscriptions)} subscriptions`, "#connections"],
    ["in_msgs", "Messages in", rate("in_msgs"), rate("in_bytes", bytes), "#connections?sort=msgs_from"],
    ["out_msgs", "Messages out", rate("out_msgs"), rate("out_bytes", bytes), "#connections?sort=msgs_to"],
    ["slow_consumers", "Closed as slow" + here, whole(s.slow_consumers), `${whole(s.stale_connections)} as stale`, "#slow"],
    ["cpu", "Processor" + here, percent(s.cpu), `of ${s.cores * 100}%`],
    s.jetstream ? ["storage", "File storage" + here, bytes(s.jetstream.storage), `of ${bytes(s.jetstream.max_storage)}`, "#streams"]
      : ["mem", "Memory" + here, bytes(s.mem), "resident"],
  ];
  return el("section", { id: "tiles", "aria-label": "Figures" }, ...all.map(([id, name, value, more, href]) =>
    el(href ? "a" : "div", { id: "tile-" + id, class: "card tile", href }, name, el("b", {}, value), more)));
}

/** @param {import("./table.js").Place} place */
function charts(place) {
  const { status } = place;
  /** @type {import("./chart.js").Chart[]} */
  const all = [
    { title: "Messages/s", format: count, series: [["in_msgs", "in"], ["out_msgs", "out"]] },
    { title: "Bytes/s", format: bytes, series: [["in_bytes", "in"], ["out_bytes", "out"]] },
    { title: "Connections", format: count, series: [["connections", ""]] },
    { title: "Processor", format: percent, series: [["cpu", ""]] },
    { title: "Memory", format: bytes, series: [["mem", ""]] },
    status.jetstream ? { title: "Stored in streams", format: bytes, series: [["stored", ""]] }
      : { title: "Subscriptions", format: count, series: [["subscriptions", ""]] },
  ];
  return chartSection(place, status.peers.length > 0 ? "History of this server" : "History", all, samples);
}

/** @param {Status["jetstream"]} js */
const syncs = (js) => js && (js.sync_interval === "always" ? "before each PubAck" : `every ${js.sync_interval}, after the PubAck`)
  + (js.sync_time ? `; a sync takes ${duration(js.sync_time)}` : "");

/** @param {NonNullable<Status["jetstream"]>["cluster"]} group @param {Releases | undefined} releases */
const metaGroup = (group, releases) => group && group.servers > 0 && note(`JetStream: ${group.servers - group.servers_down} of ${group.servers} servers are up; `
  + (group.meta_leader ? `the meta leader is ${group.meta_leader}.` : "there is no meta leader.")
  + (releases ? ` Protocol level ${releases.level}.` : ""));

/** Lists all members, since those behind a gateway are not in the cluster's table. @param {Releases | undefined} group */
function pendingUpgrade(group) {
  if (!group?.upgrade) return "";
  const { level, enables, obstacle } = group.upgrade;
  const rises = level !== group.level;
  return el("section", { id: "upgrade" }, el("h2", {}, "Pending upgrade"),
    facts([["Protocol level", rises ? `from ${group.level} to ${level}` : `stays at ${level}`], ["Enables", enables.join("; ")],
      ["Blocked while", obstacle], ["To finish it", !obstacle && copyable("troupe cluster upgrade")],
      ["Afterwards", rises && `no server can go back to a release without level ${level}`]]),
    table(columns.members, group.members));
}

/** @param {import("./api.js").GoodRun} run */
const goodRun = ({ last_good: time, age }) => (time ? `${moment(time)} (${duration(age)} ago)` : "none");

/** @param {Status} status */
function backups({ backup, cluster }) {
  if (!backup) return "";
  const where = cluster && backup.server ? ` on ${shortKey(backup.server)}` : "";
  const directories = backup.directories.map((one) =>
    [one.directory, one.account && `account ${shortKey(one.account)}`, one.stream && `stream ${one.stream}`].filter(Boolean).join(", ")
    + `: ${one.state}; last good run ${goodRun(one)}`);
  return el("section", { id: "backups" }, el("h2", {}, "Backups"),
    facts([["Last good run", goodRun(backup) + where], ["Failed on", cluster && backup.failed_on.map(shortKey).join(", ")],
      ["Directories", directories.join("\n")]]));
}

/** @param {Status} status */
function coldStorage({ jetstream, peers }) {
  const cold = jetstream?.cold_storage;
  if (!cold) return "";
  return el("section", { id: "cold" }, el("h2", {}, "Cold storage"), facts([["Store", cold.url + (cold.read_only ? " (read only)" : "")], ...coldFacts(cold)]),
    peers.length > 0 && note("These are the figures of the streams that this server leads."));
}

/** The meta group remembers the release of a member that is down. @param {Status} status */
const withReleases = (status) => [{ ...status, release: status.version }, ...status.peers.map((peer) =>
  ({ ...peer, release: peer.release ?? status.jetstream?.releases?.members.find((m) => m.name === peer.server_name)?.release }))];

/** @param {import("./api.js").Peer[]} servers */
function withSums(servers) {
  const names = /** @type {const} */ (["connections", "subscriptions", "in_msgs", "out_msgs", "in_bytes", "out_bytes", "cpu", "mem"]);
  const sums = Object.fromEntries(names.map((name) => [name, sum(servers.map((s) => s[name]))]));
  const rates = Object.fromEntries(names.map((name) => [name, sum(servers.map((s) => s.rates?.[name]))]));
  return servers.length > 1 ? [...servers, { ...sums, rates, server_name: "", status: "all" }] : servers;
}

/** @param {import("./table.js").Place} place */
const summary = ({ view, status, params }) => [
  allProblems(status),
  status.cluster_status.connections === 0 && status.cluster_status.problems.length === 0 && !status.cluster_status.unheard ? welcome(status) : "",
  tiles(status),
  status.cluster ? el("section", { id: "nodes" }, el("h2", {}, `Cluster ${status.cluster}`), table(columns.nodes, withSums(withReleases(status))),
    status.peers.length > 0 && note("The traffic is that of clients. Links has the traffic between servers."), metaGroup(status.jetstream?.cluster, status.jetstream?.releases)) : "",
  pendingUpgrade(status.jetstream?.releases),
  backups(status),
  coldStorage(status),
  charts({ view, params, status }),
  el("h2", {}, "Server"),
  facts([["Id", copyable(status.server_id)], ["Version", `${status.version}, compatible with nats-server ${status.compatible_version}`],
    ["Started", `${moment(status.start)} (${status.uptime})`],
    ["Descriptors", `${whole(status.descriptors)} of ${whole(status.max_descriptors)}`], ["Sync to disk", syncs(status.jetstream)],
    ["Longest turn", `${duration(status.longest_turn)} of any reactor in the last 30 s${takenBy(status.longest_turn_actor)}`]]),
];

/** With more, a list at each refresh would cost the server too much: they have their own view. */
const mostListed = 1000;

/** @type {import("./lists.js").Load} */
export async function overview(place) {
  await fillGaps(Date.parse(place.status.now));
  if (place.status.cluster_status.connections > mostListed) return { nodes: summary(place) };
  const { nodes } = await connections({ ...place, view: "connections", params: {} })
    .catch((error) => ({ nodes: [note(`They cannot be listed (${error}).`)] })); // the problems still show
  return { nodes: [...summary(place), el("h2", {}, "Connections"), ...nodes] };
}
