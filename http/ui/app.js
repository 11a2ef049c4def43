// The dashboard's frame: chooses the view by the address, refreshes it, and handles keys.
import * as api from "./api.js";
import * as assets from "./assets.js";
import * as browse from "./console.js";
import * as details from "./details.js";
import { button, byId, chip, copy, el, link, note, update, withQuery } from "./dom.js";
import { clock, counted, shortKey } from "./format.js";
import { record, save } from "./history.js";
import * as lists from "./lists.js";
import { finishFlow, loginForm } from "./login.js";
import { keys, message, messages } from "./messages.js";
import { overview } from "./overview.js";
import { problemCount } from "./problems.js";
import { access, checkAccess, logOut, mayMonitor, textOf } from "./session.js";

/** A view of the console has `browse` in place of `load`. @type {{id: string, load?: lists.Load, browse?: browse.Browse, title?: string, search?: string, tab?: string}[]} */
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
  { id: "console", title: "Console", browse: browse.streams },
  { id: "connection", tab: "connections", load: details.connection },
  { id: "subject", tab: "subjects", load: details.subject },
  { id: "account", tab: "accounts", load: details.account },
  { id: "stream", tab: "streams", load: assets.stream },
  { id: "consumer", tab: "consumers", load: assets.consumer },
  { id: "link", tab: "cluster", load: details.peerLink },
  { id: "messages", tab: "console", browse: messages },
  { id: "message", tab: "console", browse: message },
  { id: "keys", tab: "console", browse: keys },
  { id: "stream-consumers", tab: "console", browse: browse.consumers },
];
const tabs = views.filter((v) => v.title);
const search = /** @type {HTMLInputElement} */ (byId("search"));
const interval = /** @type {HTMLSelectElement} */ (byId("interval"));
const hiddenIntervalMs = 30e3;
const typingPauseMs = 250;

/** @param {typeof views[number]} view */
const isOffered = (view) => (view.browse ? access.login : mayMonitor());

function current() {
  const [id, query] = location.hash.slice(1).split("?");
  const view = views.find((v) => v.id === id) ?? views.find(isOffered) ?? views[0];
  return { view, params: Object.fromEntries(new URLSearchParams(query)) };
}

const needsLogin = () => access.login && !access.user && (!access.open || current().view.browse !== undefined);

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
  if (n > 0) showHealth(counted(n, "problem"), status.cluster_status.status);
  else if (status.lame_duck) showHealth("lame duck", "warning");
  else if (status.cluster_status.unheard && status.system_account) showHealth("incomplete", "warning");
  else showHealth("healthy", "ok");
}

/** @param {string} text empty: there is none */
function showTrouble(text) {
  update(byId("trouble"), [text]);
  byId("trouble").hidden = !text;
  byId("view").classList.toggle("stale", text !== "");
}

function showUser() {
  const { user } = access;
  const leave = () => {
    logOut();
    history.pushState(null, "", location.pathname);
    navigate();
  };
  update(byId("user"), user ? [el("span", { title: `Roles: ${user.roles.join(", ") || "none"}` }, `${shortKey(user.name)} \u00b7 ${shortKey(user.account)}`),
    button("Log out", leave)] : [access.login && !needsLogin() && link("Log in", "console")]);
  for (const id of ["server-name", "health", "about", "interval", "shortcuts"]) byId(id).hidden = !mayMonitor();
  byId("pages").hidden = access.login && !access.open; // a plain link carries no credentials
  if (!mayMonitor()) document.title = "Troupe";
}

function showControls() {
  const { view, params } = current();
  update(byId("tabs"), tabs.filter((tab) => isOffered(tab) && (access.user ?? mayMonitor())).map(({ id, title }) =>
    el("a", { id: "tab-" + id, href: "#" + id, "aria-current": String(id === (view.tab ?? view.id)) }, title)));
  byId("controls").hidden = !view.search || !mayMonitor();
  search.placeholder = `Search by ${view.search}`;
  const { q, acc, state, server } = params;
  update(byId("filters"), [
    ...(view.id === "connections" ? [chip("Open", view.id, { q, acc, server }, !state && params.sort !== "last"),
      chip("Recently active", view.id, { q, acc, server, sort: "last" }, params.sort === "last"),
      chip("Closed", view.id, { q, acc, server, state: "closed" }, state === "closed")] : []),
    acc && chip(`Account ${shortKey(acc)} \u00d7`, view.id, { q, state, server }, true),
    server && chip(`Server ${shortKey(server)} \u00d7`, view.id, { q, acc, state }, true)]);
}

let round = 0;
let timer = 0;
let viewDue = 0;
let shownView = "";
let knowsAccess = false;

/** Follows the address and the login. Nothing of another stream or user stays on the screen. */
function showFrame() {
  const { view, params } = current();
  showUser();
  showControls();
  const wanted = needsLogin() ? "login" : [view.id, isOffered(view), access.user?.name, params.stream, params.name, params.seq].join();
  if (wanted === shownView) return;
  shownView = wanted;
  viewDue = 0;
  document.querySelector("dialog")?.close();
  if (byId("view").contains(document.activeElement)) byId("view").focus();
  byId("view").replaceChildren(...(needsLogin() ? [loginForm(navigate)] : [note("Loading\u2026"), el("table", { id: "table" }, el("tbody", {}))]));
  byId("view").querySelector("input")?.focus();
  update(byId("note"), []);
  document.getElementById("tab-" + (view.tab ?? view.id))?.scrollIntoView({ block: "end", inline: "nearest" });
}

/** @param {api.Status | undefined} status @returns {Promise<lists.Content>} */
async function content(status) {
  const { view, params } = current();
  if (view.load && status) return view.load({ view: view.id, params, status });
  if (view.load) return { nodes: [note("This view needs a role with the right monitor. ", link("Open the console", "console"))] };
  if (!view.browse || !access.login) return { nodes: [note("The console needs identity { monitoring { login: true } } in the server's configuration.")] };
  byId("view").setAttribute("aria-busy", "true");
  return { nodes: await view.browse({ view: view.id, params }), pauseMs: Infinity, footnote: `As of ${clock(Date.now())}. The console does not refresh by itself.` };
}

async function refresh() {
  const mine = ++round; // the answers of an older round are dropped
  clearTimeout(timer);
  let status;
  try {
    if (knowsAccess) showFrame(); // a logout clears the screen at once
    if (!knowsAccess || needsLogin()) await checkAccess();
    knowsAccess = true;
    showFrame();
    status = mayMonitor() ? await api.status() : undefined;
    if (mine !== round) return;
    if (status) record(status);
    if (!needsLogin() && !document.hidden && performance.now() >= viewDue) {
      const { nodes, footnote = "", pauseMs = 0 } = await content(status);
      if (mine !== round) return;
      viewDue = performance.now() + pauseMs;
      update(byId("view"), [...nodes, status && pauseMs > 5000 && pauseMs < Infinity
        && note(`As of ${clock(status.now)}. On a server of this size the view refreshes every ${Math.round(pauseMs / 1000)} s.`)]);
      update(byId("note"), [footnote]);
    }
    if (status) showHeader(status);
    showTrouble("");
  } catch (error) {
    if (mine !== round) return;
    const why = textOf(error);
    if (status) showHeader(status);
    else showHealth("no answer", "critical");
    if (!mayMonitor()) showTrouble("");
    else showTrouble(status ? `This view cannot be loaded (${why}).` : `The server does not answer (${why}). What is shown is old; trying again.`);
  }
  byId("view").removeAttribute("aria-busy");
  showFrame(); // a request may have ended the login
  if (interval.value !== "0") timer = setTimeout(refresh, document.hidden ? hiddenIntervalMs : Number(interval.value));
}

function navigate() {
  const { params } = current();
  if (search.value.trim() !== (params.q ?? "")) search.value = params.q ?? "";
  viewDue = 0;
  refresh();
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  if (event.key === "Escape") search.blur();
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog") || document.activeElement?.matches("input, select")) return;
  const tab = tabs["1234567890".indexOf(event.key)];
  if (tab && isOffered(tab)) location.hash = tab.id;
  if (event.key !== "/" || !mayMonitor()) return;
  event.preventDefault();
  if (!current().view.search) {
    history.pushState(null, "", "#connections");
    navigate();
  }
  search.focus();
}

await finishFlow();
showControls();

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
document.addEventListener("visibilitychange", () => (document.hidden ? save() : (interval.value !== "0" || viewDue === 0) && refresh()));
window.addEventListener("hashchange", navigate);
window.addEventListener("outdated", navigate);
navigate();
