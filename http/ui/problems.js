// Problems as cards. The server decides what is one.
import { badge, el, facts, link, note } from "./dom.js";
import { duration, moment, shortKey, whole } from "./format.js";

/** @import {Cause, Problem, Status} from "./api.js" */

/** Further cards are folded, so that they do not push the figures off the screen. */
const mostUnfolded = matchMedia("(max-width: 44rem)").matches ? 1 : 3;

/**
 * The cluster's list has ten causes of each kind. This adds what it has left out of this server's own problems and of a leader's.
 * @param {Status} status @param {(p: Problem) => boolean} concerns @param {Problem[]} ofLeader
 */
function causesOf(status, concerns = () => true, ofLeader = []) {
  const causes = status.cluster_status.problems.filter((one) => [one, ...one.also].some(concerns));
  const isAnyAway = status.cluster_status.under_way.some((work) => work.kind === "away"); // this server may not know that it was planned
  const isAbsence = (/** @type {Problem} */ p) => p.kind === "jetstream_peer_down" || (p.kind === "link_down" && p.title.startsWith("The route "));
  const isPartOf = (/** @type {Cause} */ cause, /** @type {Problem} */ p) =>
    [cause, ...cause.also].some((one) => one.kind === p.kind && (cause.also_unlisted || (one.title === p.title && one.account === p.account)));
  for (const p of [...status.problems.map((own) => ({ ...own, server: status.server_name })).filter(concerns), ...ofLeader]) {
    if (causes.some((one) => isPartOf(one, p)) || (isAnyAway && isAbsence(p))) continue;
    const stalled = causes.findIndex((one) => p.kind === "consumer_lagging" && one.kind === "consumer_stalled"
      && one.account === p.account && one.stream === p.stream && one.consumer === p.consumer);
    if (stalled >= 0) causes[stalled] = { ...causes[stalled], also: [p] };
    else causes.push({ ...p, also: [] });
  }
  return causes;
}

/** As many as there are cards, and those that are not listed. @param {Status} status */
export const problemCount = (status) => Math.max(causesOf(status).length, status.cluster_status.problems.length + status.cluster_status.unlisted);

/** Plain text if that server has told no address. @param {string} text @param {Status} status @param {string} server */
export function dashboardLink(text, status, server, hash = "") {
  const address = status.peers.find((peer) => peer.server_name === server)?.dashboard ?? "";
  return /^https?:/.test(address) ? el("a", { href: address + hash, rel: "noreferrer" }, text) : text;
}

/** @param {Status} status @param {Problem} p */
function linksOf(status, p) {
  const server = p.server === status.server_name ? undefined : p.server;
  const there = server && dashboardLink("Its own dashboard", status, server);
  const links = [
    p.cid && link(`connection ${p.cid}`, "connection", { cid: p.cid, server }),
    p.user && p.count && p.kind !== "rate_limited" && link(`closed connections of ${shortKey(p.user)}`, "connections", { state: "closed", q: p.user }),
    p.consumer && link(`consumer ${p.consumer}`, "consumer", { acc: p.account, stream: p.stream, name: p.consumer }),
    p.stream && link(`stream ${p.stream}`, "stream", { acc: p.account, name: p.stream }),
    p.link && link(`link ${shortKey(p.link)}`, "link", { name: p.link }),
    p.account && link(`account ${shortKey(p.account)}`, "account", { acc: p.account }),
    p.kind.startsWith("storage") && link("largest streams", "streams", { acc: p.account }),
    !server && ["stuck_job", "job_failed"].includes(p.kind) && link("lanes", "actors", {}),
    !server && p.kind === "actor_restarted" && link("actors", "actors", { sort: "Restarts" }),
    there instanceof Node && there,
  ].filter(Boolean);
  return links.length > 0 && el("span", {}, ...links);
}

/** @param {Problem} p */
const reasonOf = (p) => `${shortKey(p.server ?? "")}: ${p.reason}`;

/** @param {Status} status @param {Cause} p */
function card(status, p, resolved = false) {
  const time = resolved ? `${moment(p.since)} to ${moment(p.last)}` : p.since ? `since ${moment(p.since)} (${duration(p.age)})` : "";
  const events = p.count ? ` \u00b7 ${p.counts}: ${whole(p.count)}, last at ${moment(p.last)}` : "";
  const advice = p.advice.split("`").map((text, i) => (i % 2 ? el("code", {}, text) : text));
  return el("article", { class: `card problem ${resolved ? "" : p.severity}`, "data-kind": resolved ? undefined : p.kind },
    el("div", { class: "head" }, badge(resolved ? "resolved" : p.severity, ""), el("h3", {}, p.title),
      el("span", { class: "note" }, time + events)),
    facts([["Seen by", status.peers.length > 0 && p.servers?.map(shortKey).join(", ")], ["Why", p.also.some((one) => one.title === p.title) ? reasonOf(p) : p.reason], ["Do", !resolved && el("span", {}, ...advice)],
      ["Also", [...p.also.map((one) => (one.title === p.title ? reasonOf(one) : one.title)), ...(p.also_unlisted ? [`${whole(p.also_unlisted)} more`] : [])].join("\n")], ["See", linksOf(status, p)]], ""));
}

/** @param {string} tone @param {string} title @param {import("./dom.js").Child[]} text */
export const banner = (tone, title, ...text) => el("article", { class: "card problem " + tone },
  el("div", { class: "head" }, badge(tone, ""), el("h3", {}, title), el("span", { class: "note" }, ...text)));

/** The first card of each kind comes before all repeats. @param {Status} status @param {Cause[]} causes @param {number} unlisted */
function cardsOf(status, causes, unlisted) {
  const isRepeat = (/** @type {Cause} */ one) => causes.find((p) => p.kind === one.kind) !== one;
  const cards = [...causes.filter((one) => !isRepeat(one)), ...causes.filter(isRepeat)].map((one) => card(status, one));
  const more = Math.max(0, cards.length - mostUnfolded) + unlisted;
  return [...cards.slice(0, mostUnfolded), more > 0 && el("details", {}, el("summary", {}, `${whole(more)} more`), ...cards.slice(mostUnfolded),
    unlisted > 0 && note(`${whole(unlisted)} are not listed.`))];
}

/** @param {import("./api.js").ClusterStatus["under_way"][number]} work */
const workCard = ({ kind, text, copied, total }) => el("article", { class: "card problem", "data-work": kind },
  el("div", { class: "head" }, badge("under way", ""), el("h3", {}, text), total ? el("progress", { value: copied, max: total, "aria-label": "Copied" }) : ""));

/** @param {Status} status */
function allClear({ cluster_status: { servers, unheard } }) {
  const where = servers === 1 ? "on this server" : unheard ? "on the servers that answer" : "in the cluster";
  return banner("ok", `No problems ${where}`, "Clients, links, certificates, storage and consumers are checked.");
}

/** @param {Status} status */
export function allProblems(status) {
  const { unheard, under_way: work } = status.cluster_status;
  const problems = causesOf(status);
  return el("section", { id: "problems", "aria-label": "Problems" },
    status.lame_duck && banner("warning", "The server is in lame duck mode", "It takes no new clients and will stop."),
    ...cardsOf(status, problems, problemCount(status) - problems.length),
    unheard && banner("warning", `No answer from ${unheard.map(shortKey).join(", ")}`,
      status.system_account ? "Problems and clients there are not listed." : "Without a system account, only this server's problems and clients are listed."),
    ...work.filter((one) => one.kind !== "lame_duck" || one.server !== status.server_name).map(workCard),
    problems.length === 0 && allClear(status),
    status.resolved.length > 0 && el("details", {},
      el("summary", {}, `Resolved${status.peers.length > 0 ? " on this server" : ""} in the last 24 hours: ${status.resolved.length}`),
      ...status.resolved.map((p) => card(status, { ...p, also: [] }, true))));
}

/** @param {Status} status @param {(p: Problem) => boolean} concerns @param {Problem[]} ofLeader */
export const problemsOf = (status, concerns, ofLeader = []) =>
  el("section", { id: "problems", "aria-label": "Problems" }, ...cardsOf(status, causesOf(status, concerns, ofLeader), 0));
