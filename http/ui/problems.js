// Problems as cards. The server decides what is one.
import { badge, el, facts, link, note } from "./dom.js";
import { duration, moment, shortKey, whole } from "./format.js";

/** @import {Peer, Problem, Status} from "./api.js" */

/** Further cards are folded, so that they do not push the figures off the screen. */
const mostUnfolded = matchMedia("(max-width: 44rem)").matches ? 1 : 3;
const linkKinds = ["link_down", "link_lost", "link_closed", "jetstream_peer_down"];

/** @param {Status} status */
const unlistedCount = (status) => Math.max(0, Object.values(status.problem_counts).reduce((a, b) => a + b, 0) - status.problems.length);

/** As many as there are cards. @param {Status} status */
export const problemCount = (status) => new Set(status.problems.map((p) => causeOf(p, status.problems))).size + unlistedCount(status);

/** Plain text if that server has told no address. @param {string} text @param {Status} status @param {string} server */
export function dashboardLink(text, status, server, hash = "") {
  const address = status.peers.find((peer) => peer.server_name === server)?.dashboard ?? "";
  return /^https?:/.test(address) ? el("a", { href: address + hash, rel: "noreferrer" }, text) : text;
}

/** @param {Problem} p */
function linksOf(p) {
  const links = [
    p.cid && link(`connection ${p.cid}`, "connection", { cid: p.cid }),
    p.user && p.count && p.kind !== "rate_limited" && link(`closed connections of ${shortKey(p.user)}`, "connections", { state: "closed", q: p.user }),
    p.consumer && link(`consumer ${p.consumer}`, "consumer", { acc: p.account, stream: p.stream, name: p.consumer }),
    p.stream && link(`stream ${p.stream}`, "stream", { acc: p.account, name: p.stream }),
    p.link && link(`link ${shortKey(p.link)}`, "link", { name: p.link }),
    p.account && link(`account ${shortKey(p.account)}`, "account", { acc: p.account }),
    p.kind.startsWith("storage") && link("largest streams", "streams", { acc: p.account }),
    ["stuck_job", "job_failed"].includes(p.kind) && link("lanes", "actors", {}),
    p.kind === "actor_restarted" && link("actors", "actors", { sort: "Restarts" }),
  ].filter(Boolean);
  return links.length > 0 && el("span", {}, ...links);
}

/** The first problem is the cause: the server lists those before their effects. @param {Problem[]} problems */
function card([p, ...effects], resolved = false) {
  const time = resolved ? `${moment(p.since)} to ${moment(p.last)}` : `since ${moment(p.since)} (${duration(p.age)})`;
  const events = p.count ? ` \u00b7 ${p.counts}: ${whole(p.count)}, last at ${moment(p.last)}` : "";
  const advice = p.advice.split("`").map((text, i) => (i % 2 ? el("code", {}, text) : text));
  return el("article", { class: `card problem ${resolved ? "" : p.severity}`, "data-kind": resolved ? undefined : p.kind },
    el("div", { class: "head" }, badge(resolved ? "resolved" : p.severity, ""), el("h3", {}, p.title),
      el("span", { class: "note" }, time + events)),
    facts([["Why", p.reason], ["Do", !resolved && el("span", {}, ...advice)],
      ["Also", effects.map((one) => one.title).join("\n")], ["See", linksOf(p)]], ""));
}

/** @param {string} tone @param {string} title @param {import("./dom.js").Child[]} text */
export const banner = (tone, title, ...text) => el("article", { class: "card problem " + tone },
  el("div", { class: "head" }, badge(tone, ""), el("h3", {}, title), el("span", { class: "note" }, ...text)));

/** Equal for problems that have one cause. @param {Problem} p @param {Problem[]} all */
function causeOf(p, all) {
  if (["consumer_stalled", "consumer_lagging"].includes(p.kind)) return JSON.stringify([p.account, p.stream, p.consumer]);
  if (linkKinds.includes(p.kind)) return JSON.stringify([p.link ?? p.title, p.account]);
  if (["no_meta_leader", "no_stream_leader"].includes(p.kind) && all.some((one) => one.kind === "no_meta_leader")) return "no quorum";
  return p;
}

/** One card for each cause. The first card of each kind comes before all repeats. @param {Problem[]} problems @param {number} unlisted */
function cardsOf(problems, unlisted) {
  /** @type {Map<unknown, Problem[]>} */
  const byCause = new Map();
  for (const p of problems) byCause.set(causeOf(p, problems), [...(byCause.get(causeOf(p, problems)) ?? []), p]);
  const groups = [...byCause.values()];
  const isRepeat = (/** @type {Problem[]} */ g) => groups.find(([p]) => p.kind === g[0].kind) !== g;
  const cards = [...groups.filter((g) => !isRepeat(g)), ...groups.filter(isRepeat)].map((g) => card(g));
  const more = Math.max(0, cards.length - mostUnfolded) + unlisted;
  return [...cards.slice(0, mostUnfolded), more > 0 && el("details", {}, el("summary", {}, `${whole(more)} more`), ...cards.slice(mostUnfolded),
    unlisted > 0 && note(`${whole(unlisted)} are not listed.`))];
}

/** A server that is down is the same problem for all others. @param {Peer} peer @param {Status} status */
const hasOtherProblems = (peer, status) => Object.keys(peer.problem_counts ?? {}).some((kind) => !(linkKinds.includes(kind) && kind in status.problem_counts));

/** @param {Status} status */
export const allProblems = (status) => el("section", { id: "problems", "aria-label": "Problems" },
  status.lame_duck && banner("warning", "The server is in lame duck mode", "It takes no new clients and will stop."),
  ...cardsOf(status.problems, unlistedCount(status)),
  ...status.peers.filter((peer) => hasOtherProblems(peer, status)).map((peer) => banner(peer.status,
    `Server ${shortKey(peer.server_name)}: ${Object.keys(peer.problem_counts ?? {}).join(", ").replaceAll("_", " ")}`,
    dashboardLink("Its own dashboard", status, peer.server_name), " has the details. ",
    Object.keys(peer.problem_counts ?? {}).some((kind) => /^(consumer_|dead_letters)/.test(kind)) && link("See the consumers", "consumers"))),
  status.problems.length === 0 && banner("ok", "No problems on this server", "Clients, links, certificates, storage and consumers are checked."),
  status.resolved.length > 0 && el("details", {}, el("summary", {}, `Resolved in the last 24 hours: ${status.resolved.length}`),
    ...status.resolved.map((p) => card([p], true))));

/** @param {Status} status @param {(p: Problem) => boolean} concerns @param {Problem[]} ofLeader */
export function problemsOf(status, concerns, ofLeader = []) {
  const own = status.problems.filter(concerns);
  const further = ofLeader.filter((p) => !own.some((one) => one.kind === p.kind && one.consumer === p.consumer));
  return el("section", { id: "problems", "aria-label": "Problems" }, ...cardsOf([...own, ...further], 0));
}
