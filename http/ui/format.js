// Numbers and times as text.

const grouped = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

/** @param {number} n */
export const whole = (n) => grouped.format(n);

/** @param {number} n @param {number} step @param {string[]} units */
function scaled(n, step, units) {
  const unit = n < 1 ? 0 : Math.min(units.length - 1, Math.floor(Math.log(n) / Math.log(step) + 1e-9));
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
export const shortKey = (name) => (/^[A-Z2-7]{56}$/.test(name) ? `${name.slice(0, 6)}\u2026${name.slice(-4)}` : name);
