// Rates from the counters of two refreshes.

/** @typedef {Record<string, number | undefined>} Rates per second, by the counter's name; nothing at the first sight */

/** Of a view that is left for longer, a rate would be no present one. */
const keptMs = 300e3;
const leastMs = 900;

/** @type {Map<string, {at: number, counters: Rates, rates: Rates}>} */
const known = new Map();
let sweptAt = 0;

/** @param {string} id of the thing that counts @param {Rates} counters @param {number} at in milliseconds */
export function ratesOf(id, counters, at = Date.now()) {
  if (Math.abs(at - sweptAt) > keptMs) {
    for (const [key, one] of known) if (Math.abs(at - one.at) > keptMs) known.delete(key);
    sweptAt = at;
  }
  const before = known.get(id);
  if (before && Math.abs(at - before.at) < leastMs) return before.rates;
  /** @type {Rates} */
  const rates = {};
  for (const [name, value] of Object.entries(counters)) {
    const rate = before && (1000 * (Number(value) - Number(before.counters[name]))) / (at - before.at);
    if (rate !== undefined && rate >= 0) rates[name] = rate;
  }
  known.set(id, { at, counters, rates });
  return rates;
}

/** @template {Partial<import("./api.js").Traffic>} T @param {T} row @param {string} id @param {number} [at] */
export function withTraffic(row, id, at) {
  const { in_msgs, out_msgs, in_bytes, out_bytes } = row;
  return { ...row, rates: ratesOf(id, { in_msgs, out_msgs, in_bytes, out_bytes }, at) };
}

/** @param {(number | undefined)[]} all @returns nothing if none is known */
export const sum = (all) => (all.some((n) => n !== undefined) ? all.reduce((a, b) => (a ?? 0) + (b ?? 0)) : undefined);
