// An hour of figures: the server's, and finer ones of the times when this browser looked on, which it keeps in its storage.
import { history } from "./api.js";

/** @typedef {Record<string, number>} Sample `time` is in milliseconds, by the server's clock; traffic is per second. */

const keptMs = 3600e3;
const gapMs = 15e3;
const saveEveryMs = 30e3;
const key = "troupe-history:" + location.pathname;

/** @returns {Sample[]} */
function load() {
  try {
    return [...JSON.parse(localStorage.getItem(key) ?? "[]")].filter((s) => Number.isFinite(s?.time));
  } catch { // storage is switched off, or holds something else
    return [];
  }
}

export let samples = load();
/** @type {import("./api.js").Status | undefined} */
let previous;
let savedAt = 0;
let filledUpTo = -Infinity;

/** Adds the server's samples for the times that have none. @param {number} now */
export async function fillGaps(now) {
  const isWhole = samples.every((s, i) => s.time <= filledUpTo || (i > 0 && s.time - samples[i - 1].time <= gapMs));
  if (!isWhole) {
    const own = samples.filter((s) => "in_msgs" in s);
    const theirs = (await history()).filter(({ time }) => time < now && !own.some((s) => Math.abs(s.time - time) < gapMs / 3));
    samples = [...new Map([...samples, ...theirs].map((s) => [s.time, s])).values()].sort((a, b) => a.time - b.time);
  }
  filledUpTo = now;
}

export function save() {
  savedAt = Date.now();
  try {
    localStorage.setItem(key, JSON.stringify(samples));
  } catch { /* without storage the history lasts as long as the page */ }
}

/** @param {import("./api.js").Status} status */
export function record(status) {
  const time = Date.parse(status.now);
  const seconds = previous ? (time - Date.parse(previous.now)) / 1000 : Infinity;
  if (Math.abs(seconds) < 0.9) return;
  /** @type {Sample} */
  const sample = { time, connections: status.connections, mem: status.mem, subscriptions: status.subscriptions };
  if (status.jetstream) sample.stored = status.jetstream.storage + status.jetstream.memory;
  if (previous?.start === status.start && seconds > 0) {
    sample.cpu = status.cpu;
    for (const name of /** @type {const} */ (["in_msgs", "out_msgs", "in_bytes", "out_bytes"])) {
      sample[name] = Math.round((10 * (status[name] - previous[name])) / seconds) / 10;
    }
  }
  previous = status;
  samples = [...samples.filter((s) => s.time >= time - keptMs && s.time < time), sample];
  if (Date.now() - savedAt > saveEveryMs) save();
}
