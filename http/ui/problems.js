// Problems as cards. The server decides what is one.
import { badge, el, facts, link, note } from "./dom.js";
import { moment, shortKey, whole } from "./format.js";

/** @import {Peer, Problem, Status} from "./api.js" */

/** Further cards of a kind are folded, so that one kind does not push the others off the screen. */
const unfoldedOfKind = 2;

/** @param {Peer} node */
export const problemCount = (node) => Object.values(node.problem_counts ?? {}).reduce((a, b) => a + b, 0);

/** @param {Problem} p */
function linksOf(p) {
  const links = [
    p.cid && link(`connection ${p.cid}`, "connection", { cid: p.cid }),
    p.user && p.count && link(`closed connections of ${shortKey(p.user)}`, "connections", { state: "closed", q: p.user }),
    p.stream && link(`stream ${p.stream}`, "stream", { acc: p.account, name: p.stream }),
    p.link && link(`link ${shortKey(p.link)}`, "link", { name: p.link }),
    p.account && link(`account ${shortKey(p.account)}`, "account", { acc: p.account }),
    p.kind.startsWith("storage") && link("largest streams", "streams", { acc: p.account }),
    p.kind === "actor_restarted" && link("actors", "actors", { sort: "Restarts" }),
  ].filter(Boolean);
  return links.length > 0 && el("span", {}, ...links);
}

/** @param {Problem} p */
function card(p, resolved = false) {
  const time = resolved ? `${moment(p.since)} to ${moment(p.last)}` : `since ${moment(p.since)} (${p.age})`;
  const events = p.count ? ` \u00b7 ${p.counts}: ${whole(p.count)}, last at ${moment(p.last)}` : "";
  const advice = p.advice.split("`").map((text, i) => (i % 2 ? el("code", {}, text) : text));
  return el("article", { class: `card problem ${resolved ? "" : p.severity}`, "data-kind": resolved ? undefined : p.kind },
    el("div", { class: "head" }, badge(resolved ? "resolved" : p.severity, ""), el("h3", {}, p.title),
      el("span", { class: "note" }, time + events)),
    facts([["Why", p.reason], ["Do", !resolved && el("span", {}, ...advice)], ["See", linksOf(p)]], ""));
}

/** @param {string} tone @param {string} title @param {string} text */
const banner = (tone, title, text) => el("article", { class: "card problem " + tone },
  el("div", { class: "head" }, badge(tone, ""), el("h3", {}, title), el("span", { class: "note" }, text)));

/** @param {Status} status @param {string} kind */
function cardsOfKind(status, kind) {
  const cards = status.problems.filter((p) => p.kind === kind).map((p) => card(p));
  const total = status.problem_counts[kind];
  return [...cards.slice(0, unfoldedOfKind), total > unfoldedOfKind && el("details", {},
    el("summary", {}, `${whole(total - unfoldedOfKind)} more of this kind`), ...cards.slice(unfoldedOfKind),
    total > cards.length && note(`${whole(total - cards.length)} are not listed.`))];
}

/** @param {Status} status */
export const allProblems = (status) => el("section", { id: "problems", "aria-label": "Problems" },
  status.lame_duck && banner("warning", "The server is in lame duck mode", "It takes no new clients and will stop."),
  ...Object.keys(status.problem_counts).flatMap((kind) => cardsOfKind(status, kind)),
  ...status.peers.filter(problemCount).map((peer) => banner(peer.status,
    `Server ${shortKey(peer.server_name)}: ${Object.keys(peer.problem_counts ?? {}).join(", ").replaceAll("_", " ")}`,
    "Its own dashboard has the details.")),
  status.problems.length === 0 && banner("ok", "No problems on this server", "Clients, links, certificates, storage and consumers are checked."),
  status.resolved.length > 0 && el("details", {}, el("summary", {}, `Resolved in the last 24 hours: ${status.resolved.length}`),
    ...status.resolved.map((p) => card(p, true))));

/** @param {Status} status @param {(p: Problem) => boolean} concerns */
export const problemsOf = (status, concerns) =>
  el("section", { id: "problems", "aria-label": "Problems" }, ...status.problems.filter(concerns).map((p) => card(p)));
