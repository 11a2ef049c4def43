// A line chart over time, with axes and the latest values.
import { chip, el, heading, svg } from "./dom.js";
import { bytes, clock } from "./format.js";

/**
 * @typedef {import("./history.js").Sample} Sample
 * @typedef {{title: string, format: (n: number) => string, series: [field: string, label: string][]}} Chart
 */

const [width, height, left, right, top, bottom] = [380, 140, 54, 372, 14, 118];
const tones = ["first", "second"];
/** Browsers run the timers of a hidden tab once a minute; a longer pause is a gap in the line. */
const gapMs = 90e3;

/** A round number that is at least `max` and has a round half. @param {number} max @param {boolean} binary */
function axisEnd(max, binary) {
  if (binary) return 2 ** Math.ceil(Math.log2(max));
  const power = 10 ** Math.floor(Math.log10(max));
  return power * ([1, 2, 4, 6, 8].find((n) => n * power >= max) ?? 10);
}

/** @param {Chart} spec @param {Sample[]} all @param {number} spanMs */
function chart({ title, format, series }, all, spanMs) {
  const end = all[all.length - 1].time;
  const samples = all.filter((s) => s.time >= end - spanMs);
  const max = axisEnd(Math.max(2, ...samples.flatMap((s) => series.map(([field]) => s[field] || 0))), format === bytes);
  const x = (/** @type {number} */ time) => Math.round(10 * (right - ((right - left) * (end - time)) / spanMs)) / 10;
  const y = (/** @type {number} */ value) => Math.round(10 * (bottom - ((bottom - top) * value) / max)) / 10;
  const values = (/** @type {Sample} */ s) => series.map(([field, label]) => `${label} ${s[field] >= 0 ? format(s[field]) : "\u2026"}`);

  const parts = [0, max / 2, max].flatMap((value) => [svg("line", { x1: left, x2: right, y1: y(value), y2: y(value) }),
    svg("text", { x: left - 6, y: y(value) + 4, "text-anchor": "end" }, format(value))]);
  const step = spanMs / 5;
  for (let time = end - (end % step); time > end - spanMs; time -= step) {
    parts.push(svg("line", { x1: x(time), x2: x(time), y1: bottom, y2: bottom + 4 }),
      svg("text", { x: Math.min(x(time), width - 17), y: height - 5, "text-anchor": "middle" }, clock(time).slice(0, 5)));
  }
  series.forEach(([field], n) => {
    const d = samples.filter((s) => s[field] >= 0).map((s, i, known) =>
      `${i > 0 && s.time - known[i - 1].time < gapMs ? "L" : "M"}${x(s.time)} ${y(s[field])}h0`).join("");
    parts.push(svg("path", { class: tones[n], d }));
  });
  const band = 6; // each shows one sample under the pointer
  for (const [n, s] of new Map(samples.map((one) => [Math.round(x(one.time) / band), one]))) {
    parts.push(svg("rect", { x: (n - 0.5) * band, y: top, width: band, height: bottom - top },
      svg("title", {}, [clock(s.time), ...values(s)].join("\n"))));
  }
  const legend = values(all[all.length - 1]);
  return el("figure", { class: "card" },
    el("figcaption", {}, el("b", {}, title), ...legend.map((text, n) => el("span", { class: tones[n] }, text))),
    svg("svg", { viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": `${title}: ${legend.join(", ")}` }, ...parts));
}

/** With the chips that choose their time. @param {import("./table.js").Place} place @param {string} title @param {Chart[]} specs @param {Sample[]} all */
export function chartSection({ view, params }, title, specs, all) {
  const spans = [5, 15, 60];
  const minutes = spans.find((n) => n === Number(params.minutes)) ?? spans.find((n) => all[all.length - 1].time - all[0].time <= n * 60e3) ?? 60;
  return el("section", {},
    el("div", { class: "heading" }, heading(title), ...spans.map((n) => chip(`${n} min`, view, { ...params, minutes: n }, n === minutes))),
    el("div", { class: "charts" }, ...specs.map((one) => chart(one, all, minutes * 60e3))));
}
