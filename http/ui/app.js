// The dashboard's frame: chooses the view by the address, refreshes it, and handles keys.
import * as api from "./api.js";
import * as assets from "./assets.js";
import * as details from "./details.js";
import { byId, chip, copy, el, note, update, withQuery } from "./dom.js";
import { clock, shortKey } from "./format.js";
import { record, save } from "./history.js";
import * as lists from "./lists.js";
import { overview } from "./overview.js";
import { problemCount } from "./problems.js";

/** @type {{id: string, load: lists.Load, title?: string, search?: string, tab?: string}[]} */
const views = [
  { id: "overview", title: "Overview", load: overview },
  { id: "connections", title: "Connections", search: "name, IP address, user or account", load: lists.connections },
  { id: "subjects", title: "Subjects", search: "subject, queue group or account", load: lists.subjects },
  { id: "accounts", title: "Accounts", search: "name or key", load: lists.accounts },
  { id: "streams", title: "Streams", search: "stream, subject or account", load: lists.streams },
  { id: "consumers", title: "Consumers", search: "consumer, stream or account", load: lists.consumers },
  { id: "cluster", title: "Links", search: "peer, kind or state", load: lists.links },
  { id: "slow", title: "Slow clients", search: "name, address, user or account", load: lists.slow },
  { id: "actors", title: "Actors", search: "name, kind or state", load: lists.actors },
  { id: "connection", tab: "connections", load: details.connection },
  { id: "subject", tab: "subjects", load: details.subject },
  { id: "account", tab: "accounts", load: details.account },
  { id: "stream", tab: "streams", load: assets.stream },
  { id: "consumer", tab: "consumers", load: assets.consumer },
  { id: "link", tab: "cluster", load: details.peerLink },
];
const tabs = views.filter((v) => v.title);
const search = /** @type {HTMLInputElement} */ (byId("search"));
const interval = /** @type {HTMLSelectElement} */ (byId("interval"));
const hiddenIntervalMs = 30e3;
const typingPauseMs = 250;

function current() {
  const [id, query] = location.hash.slice(1).split("?");
  return { view: views.find((v) => v.id === id) ?? views[0], params: Object.fromEntries(new URLSearchParams(query)) };
}

/** @param {string} text @param {string} tone */
function showHealth(text, tone) {
  update(byId("health"), [text]);
  byId("health").className = "badge " + tone;
  document.title = `${tone === "ok" ? "" : `(${text}) `}Troupe ${byId("server-name").textContent}`;
}

/** @param {api.Status} status */
function showHeader(status) {
  update(byId("server-name"), [shortKey(status.server_name)]);
  update(byId("about"), [`version ${status.version} \u00b7 up ${status.uptime}`]);
  const n = problemCount(status);
  if (n > 0) showHealth(n === 1 ? "1 problem" : `${n} problems`, status.status);
  else if (status.lame_duck) showHealth("lame duck", "warning");
  else showHealth("healthy", "ok");
}

/** @param {string} text empty: there is none */
function showTrouble(text) {
  update(byId("trouble"), [text]);
  byId("trouble").hidden = !text;
  byId("view").classList.toggle("stale", text !== "");
}

function showControls() {
  const { view, params } = current();
  update(byId("tabs"), tabs.map(({ id, title }) =>
    el("a", { id: "tab-" + id, href: "#" + id, "aria-current": String(id === (view.tab ?? view.id)) }, title)));
  byId("controls").hidden = !view.search;
  search.placeholder = `Search by ${view.search}`;
  const { q, acc, state } = params;
  update(byId("filters"), [
    ...(view.id === "connections" ? [chip("Open", view.id, { q, acc }, !state && params.sort !== "last"),
      chip("Recently active", view.id, { q, acc, sort: "last" }, params.sort === "last"),
      chip("Closed", view.id, { q, acc, state: "closed" }, state === "closed")] : []),
    acc && chip(`Account ${shortKey(acc)} \u00d7`, view.id, { q, state }, true)]);
}

let round = 0;
let timer = 0;
let viewDue = 0;
let shownView = "";

async function refresh() {
  const mine = ++round; // the answers of an older round are dropped
  clearTimeout(timer);
  let status;
  try {
    status = await api.status();
    if (mine !== round) return;
    record(status);
    if (!document.hidden && performance.now() >= viewDue) {
      const { view, params } = current();
      const { nodes, footnote = "", pauseMs = 0 } = await view.load({ view: view.id, params, status });
      if (mine !== round) return;
      viewDue = performance.now() + pauseMs;
      update(byId("view"), [...nodes, pauseMs > 5000
        && note(`As of ${clock(status.now)}. On a server of this size the view refreshes every ${Math.round(pauseMs / 1000)} s.`)]);
      update(byId("note"), [footnote]);
    }
    showHeader(status);
    showTrouble("");
  } catch (error) {
    if (mine !== round) return;
    const why = error instanceof Error ? error.message : error;
    if (status) showHeader(status);
    else showHealth("no answer", "critical");
    showTrouble(status ? `This view cannot be loaded (${why}).` : `The server does not answer (${why}). What is shown is old; trying again.`);
  }
  if (interval.value !== "0") timer = setTimeout(refresh, document.hidden ? hiddenIntervalMs : Number(interval.value));
}

function navigate() {
  const { view, params } = current();
  showControls();
  if (search.value.trim() !== (params.q ?? "")) search.value = params.q ?? "";
  if (view.id !== shownView) {
    if (byId("view").contains(document.activeElement)) byId("view").focus();
    byId("view").replaceChildren(note("Loading\u2026"), el("table", { id: "table" }, el("tbody", {})));
    update(byId("note"), []);
    byId("tab-" + (view.tab ?? view.id)).scrollIntoView({ block: "end", inline: "nearest" });
  }
  shownView = view.id;
  viewDue = 0;
  refresh();
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  if (event.key === "Escape") search.blur();
  if (event.ctrlKey || event.metaKey || event.altKey || event.target === search || event.target === interval) return;
  const tab = tabs[Number(event.key) - 1];
  if (tab) location.hash = tab.id;
  if (event.key !== "/") return;
  event.preventDefault();
  if (!current().view.search) {
    history.pushState(null, "", "#connections");
    navigate();
  }
  search.focus();
}

let typing = 0;
search.addEventListener("input", () => {
  const { view, params } = current();
  history.replaceState(null, "", withQuery("#" + view.id, { ...params, q: search.value.trim(), offset: 0 }));
  clearTimeout(typing);
  typing = setTimeout(navigate, typingPauseMs);
});
interval.addEventListener("change", refresh);
document.addEventListener("keydown", onKey);
document.addEventListener("click", ({ target }) => target instanceof HTMLElement && target.dataset.copy && copy(target));
document.addEventListener("visibilitychange", () => (document.hidden ? save() : interval.value !== "0" && refresh()));
window.addEventListener("hashchange", navigate);
navigate();
