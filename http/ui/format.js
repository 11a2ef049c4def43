// Numbers and times as text.

const grouped = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

/** @param {number} n */
export const whole = (n) => grouped.format(n);

/** @param {number} n @param {number} step @param {string[]} units */
function scaled(n, step, units) {
  const unit = n < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log(n * 1.0005) / Math.log(step)));
  const value = n / step ** unit;
  return Number(value.toFixed(value >= 100 ? 0 : 1)) + (units[unit] && "\u00a0" + units[unit]);
}

/** @param {number} n */
export const count = (n) => scaled(n, 1000, ["", "k", "M", "G", "T"]);

/** @param {number} n */
export const bytes = (n) => scaled(n, 1024, ["B", "KiB", "MiB", "GiB", "TiB"]);

/** @param {number} n */
export const percent = (n) => `${Number(n.toFixed(1))}%`;

/** Local time of day. @param {number | string} time */
export const clock = (time) => new Date(time).toTimeString().slice(0, 8);

/** With the date unless it is today. @param {string} time */
export function moment(time) {
  const day = new Date(time).toDateString();
  return day === new Date().toDateString() ? clock(time) : `${day.slice(4)} ${clock(time)}`;
}

/** Abbreviates an nkey; the details show it whole. @param {string} name */
export const shortKey = (name) => (/^[A-Z2-7]{56,}$/.test(name) ? `${name.slice(0, 6)}\u2026${name.slice(-4)}` : name);

/** @param {number} n */
export const perSecond = (n) => count(n) + "/s";

/** @param {import("./api.js").ActorName} [actor] that took a long turn */
export const takenBy = (actor) => (actor ? `, by ${actor.kind}${actor.name === actor.kind ? "" : ` ${actor.name}`}` : "");

/** @param {number} n @param {string} noun */
export const counted = (n, noun) => `${whole(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number} msgs @param {number} size */
export const volume = (msgs, size) => `${counted(msgs, "message")}, ${bytes(size)}`;

/** @type {[ms: number, name: string][]} */
const timeUnits = [[86400e3, "d"], [3600e3, "h"], [60e3, "min"], [1e3, "s"]];

/** In at most two units: "7 d", "1 h 30 min", "250 ms". @param {number} ms */
export function span(ms) {
  const first = timeUnits.findIndex(([size]) => ms >= size);
  if (first < 0) return ms > 0 && ms < 1 ? `${Number((ms * 1000).toPrecision(3))}\u00a0\u00b5s` : `${Number(ms.toPrecision(3))}\u00a0ms`;
  const [[size, name], next] = timeUnits.slice(first);
  if (!next) return `${Number((ms / size).toPrecision(3))}\u00a0s`;
  const rest = Math.floor((ms % size) / next[0]);
  return `${Math.floor(ms / size)}\u00a0${name}${rest > 0 ? ` ${rest}\u00a0${next[1]}` : ""}`;
}

/** @param {string} time @param {string} now */
export const ago = (time, now) => `${span(Math.max(1, Math.round((Date.parse(now) - Date.parse(time)) / 1000)) * 1000)} ago`;

/** @type {Record<string, number>} */
const goUnits = { y: 365 * 86400e3, d: 86400e3, h: 3600e3, m: 60e3, s: 1e3, ms: 1, "\u00b5s": 1e-3, ns: 1e-6 };

/** Of the server's notation, such as "1h2m3s" or "412.5\u00b5s". @param {string | undefined} text */
export function duration(text) {
  const parts = [...(text ?? "").matchAll(/([\d.]+)([^\d.]+)/g)];
  const ms = parts.reduce((all, [, n, unit]) => all + Number(n) * goUnits[unit], 0);
  return parts.length > 0 && ms >= 0 ? (ms === 0 ? "0\u00a0s" : span(ms)) : text;
}
