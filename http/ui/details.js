// The views of one client, account, subject or link: its problems, its facts with whole keys, and what belongs to it.
import { closeClientButton } from "./actions.js";
import * as api from "./api.js";
import * as columns from "./columns.js";
import { accountLink, badge, copyable, el, facts, heading, link, note } from "./dom.js";
import { bytes, moment, shortKey, volume, whole } from "./format.js";
import { missingClients, streamsPause } from "./lists.js";
import { dashboardLink, problemsOf } from "./problems.js";
import { listing, pageSize, table } from "./table.js";

/** @import {Load} from "./lists.js" */

/** @type {Load} */
export async function connection(place) {
  const cid = Number(place.params.cid);
  const { server = place.status.server_name } = place.params;
  const top = [heading(`Connection ${place.params.cid}`), problemsOf(place.status, (p) => p.cid === cid && p.server === server)];
  const { rows: [c], missing } = cid > 0 ? await api.connections(place.status, { cid, server, state: "any", subs: "detail" }) : { rows: [], missing: [] };
  if (missing.length > 0) return { nodes: [...top, missingClients(missing)] };
  if (!c) return { nodes: [...top, note("No such client: it is a part of the server, or it closed too long ago.")] };
  const { server_id, server_name } = { ...place.status, ...c };
  const acc = c.account ?? "$G";
  const subs = (c.subscriptions_list_detail ?? []).map((s) => ({ ...s, account: acc }));
  return {
    nodes: [...top, el("div", { class: "heading" }, heading("Client"), !c.stop && closeClientButton({ server_id, server_name, cid, name: c.name })), facts([
      ["State", c.stop ? `closed at ${moment(c.stop)}: ${c.reason}` : badge("open", "ok")],
      ["Name", copyable(c.name)], ["MQTT client id", copyable(c.mqtt_client)], ["Library", [c.lang, c.version].join(" ").trim()], ["Address", copyable(`${c.ip}:${c.port}`)],
      ["Server", c.server_name], ["Transport", c.type + (c.tls_version ? `, TLS ${c.tls_version}` : "")],
      ["Account", accountLink(acc)], ["User", copyable(c.authorized_user)], ["Issuer", copyable(c.issuer_key)],
      ["Connected", `${moment(c.start)} (${c.uptime})`], ["Idle", c.idle], ["Round trip", c.rtt],
      ["Published", volume(c.in_msgs, c.in_bytes)], ["Delivered", volume(c.out_msgs, c.out_bytes)],
      ["Pending", bytes(c.pending_bytes)], ["Publisher stalls", c.stalls]]),
    heading("Subscriptions"), ...listing(columns.subscriptions.filter((one) => one.title !== "Connection"), subs, place)],
    pauseMs: subs.length,
  };
}

/** @param {api.Mqtt | undefined} mqtt */
function sessionsOf(mqtt) {
  if (!mqtt) return [];
  const { store } = mqtt;
  return [heading("MQTT"), facts([["Clients of this server", whole(mqtt.connections)],
    ["Stored sessions", store ? `${whole(store.sessions)}, ${whole(store.connected)} connected` : `none: ${mqtt.reason}`],
    ["Their messages", store && whole(store.messages)], ["Retained in memory", mqtt.retained_in_memory]]),
  store && table(columns.sessions, mqtt.sessions),
  store && store.sessions > mqtt.sessions.length && note("Listed are the sessions that hold the most messages.")];
}

/** @type {Load} */
export async function account({ params: { acc = "$G" }, status }) {
  const [all, clients, streams, mqtt] = await Promise.all([api.accounts(), api.connections(status, { acc, limit: pageSize }),
    api.clusterStreams(status, { acc }), api.mqtt(acc)]);
  const a = all.find((one) => one.acc === acc);
  if (!a) return { nodes: [heading(`Account ${acc}`), note("This server has no such account.")] };
  return {
    nodes: [heading(`Account ${shortKey(a.name || acc)}`), problemsOf(status, (p) => p.account === acc), heading(status.peers.length > 0 ? "Usage on this server" : "Usage"), facts([
      ["Id", copyable(acc)], ["Connections", link(whole(a.conns), "connections", { acc })], ["Leaf nodes", a.leafnodes],
      ["Subscriptions", link(whole(a.num_subscriptions), "subjects", { acc })], ["Streams", link(whole(streams.length), "streams", { acc })],
      ["Published", volume(a.received.msgs, a.received.bytes)], ["Delivered", volume(a.sent.msgs, a.sent.bytes)],
      ["Slow consumers", a.slow_consumers]]),
    heading(clients.total > pageSize ? `First ${pageSize} connections` : "Connections"), missingClients(clients.missing),
    table(columns.withServer(columns.connections, clients.rows), clients.rows),
    ...(streams.length > 0 ? [heading("Streams"), table(columns.streams, streams)] : []), ...sessionsOf(mqtt)],
    pauseMs: status.cluster_status.connections + 10 * all.length + streamsPause(status) + streams.length + (mqtt?.store?.sessions ?? 0) / 10,
  };
}

/** @type {Load} */
export async function subject(place) {
  const { acc, name } = place.params;
  const { rows, total } = await api.subscriptions({ acc, search: name });
  return {
    nodes: [heading(`Subject ${name}`), facts([["Subject", copyable(name)], ["Account", accountLink(acc)]]), heading("Subscriptions"),
      ...listing(columns.subscriptions, rows.filter((s) => s.subject === name), place),
      total > rows.length && note(`From the first ${whole(rows.length)} of ${whole(total)} similar subscriptions.`)],
    pauseMs: place.status.subscriptions,
  };
}

/** @type {Load} */
export async function peerLink({ params: { name = "" }, status }) {
  const all = await api.links();
  const links = all.filter((l) => l.peer === name);
  const dashboard = status.peers.find((peer) => peer.server_name === name)?.dashboard;
  const routes = links.some((l) => l.kind === "route") ? (await api.routes()).filter((r) => r.remote_name === name) : [];
  return {
    nodes: [heading(`Link to ${shortKey(name)}`), problemsOf(status, (p) => p.link === name),
      links.length === 0 && note("This server has no such link now."),
      ...links.flatMap((l) => [heading("State"), facts([
        ["Kind", l.kind], ["State", badge(l.state, l.connections > 0 ? "ok" : "critical")], ["Address", copyable(l.address)],
        ["Server id", copyable(l.server_id)], ["Account", accountLink(l.account)], ["Up", l.uptime], ["Round trip", l.rtt],
        ["Received", volume(l.in_msgs, l.in_bytes)], ["Sent", volume(l.out_msgs, l.out_bytes)], ["Pending", bytes(l.pending_bytes)],
        ["Connections lost", l.losses], ["Last error", l.last_error],
        ["Dashboard", l.kind === "route" && dashboard && dashboardLink(dashboard, status, name)]])]),
      ...(routes.length > 0 ? [heading("Connections"), table(columns.routes, routes)] : [])],
    pauseMs: Math.max(5 * all.length, ...routes.map((r) => r.subscriptions / 10)),
  };
}
