// The servers of the cluster on a ring with the routes between them, and this server's gateways and leaf nodes beside it.
import { el, svg, withQuery } from "./dom.js";
import { shortKey } from "./format.js";

/**
 * @import {Link, Status} from "./api.js"
 * @typedef {{name: string, x: number, y: number, tone: string, text: string, href: string}} Spot
 */

const [width, rowHeight, boxWidth, boxHeight] = [480, 46, 104, 34];
const [mostOnRing, mostBeside] = [10, 6];

/** @param {string} name */
const clipped = (name) => (shortKey(name).length > 13 ? `${name.slice(0, 12)}\u2026` : shortKey(name));

/** @param {Spot} spot */
const box = ({ name, x, y, tone, text, href }) => svg("a", { href, class: tone }, svg("title", {}, `${name}: ${text}`),
  svg("rect", { x: x - boxWidth / 2, y: y - boxHeight / 2, width: boxWidth, height: boxHeight, rx: 6 }),
  svg("text", { x, y: y - 2, class: "name" }, clipped(name)), svg("text", { x, y: y + 11 }, text));

/** @param {Spot} from @param {Spot} to @param {boolean} isUp @param {string} kind */
const line = (from, to, isUp, kind) => svg("line", { x1: from.x, y1: from.y, x2: to.x, y2: to.y, class: isUp ? "ok" : "critical" },
  svg("title", {}, `${kind} ${from.name} to ${to.name}: ${isUp ? "up" : "down"}`));

/** Only what is out of reach is red. @param {string} status */
const toneOf = (status) => (["ok", "up"].includes(status) ? "ok" : ["warning", "critical"].includes(status) ? "warning" : "critical");

/** Those that are down come first, and leaf nodes without room share a box. @param {Link[]} links @param {number} height @returns {Spot[]} */
function spotsBeside(links, height) {
  const shown = links.slice(0, links.length > mostBeside ? mostBeside - 1 : mostBeside).map((l) => ({
    name: l.peer, tone: toneOf(l.state), text: `${l.kind}, ${l.rtt ?? l.state}`, href: withQuery("#link", { name: l.peer }) }));
  const rest = links.slice(shown.length);
  if (rest.length > 0) shown.push({ name: `${rest.length} more`, tone: toneOf(rest[0].state), text: "in the table", href: "#cluster" });
  return shown.map((one, i) => ({ ...one, x: width - boxWidth / 2 - 1, y: height / 2 + rowHeight * (i - (shown.length - 1) / 2) }));
}

/** @param {Status} status @param {Link[]} links */
export function drawing(status, links) {
  if (links.length === 0) return false;
  const others = links.filter((l) => l.kind !== "route").sort((a, b) => Number(a.state === "up") - Number(b.state === "up"));
  const servers = [status, ...status.peers].slice(0, mostOnRing);
  const height = Math.max(servers.length > 2 ? 130 + 24 * servers.length : 0, rowHeight * Math.min(mostBeside, Math.max(1, others.length)));
  const right = (others.length > 0 ? width - boxWidth - 40 : width) - boxWidth / 2 - 1;
  const radius = (right - boxWidth / 2 - 1) / 2;
  const ring = servers.map((server, i) => {
    const angle = (2 * Math.PI * i) / servers.length;
    const rtt = links.find((l) => l.kind === "route" && l.peer === server.server_name)?.rtt;
    return { name: server.server_name, tone: toneOf(server.status), text: i === 0 ? "this server" : `${server.status}${rtt ? `, ${rtt}` : ""}`,
      x: servers.length === 1 ? boxWidth / 2 + 1 : right - radius + radius * Math.cos(angle), y: (height + (height - boxHeight - 2) * Math.sin(angle)) / 2,
      href: i === 0 ? "#overview" : withQuery("#link", { name: server.server_name }) };
  });
  // A route between two others is drawn if one of them has told its routes.
  const routes = servers.flatMap((a, i) => servers.slice(0, i).map((b, k) => (a.routes ?? b.routes)
    && line(ring[k], ring[i], Boolean(b.routes?.includes(a.server_name) ?? a.routes?.includes(b.server_name)), "route")));
  const beside = spotsBeside(others, height);
  return el("figure", { id: "drawing", class: "card" }, svg("svg", { viewBox: `0 0 ${width} ${height}`, role: "group", "aria-label": "The links" },
    ...routes, ...beside.map((spot) => line(ring[0], spot, spot.tone === "ok", "link")), ...[...ring, ...beside].map(box)));
}
