// Tables with order, search and pages. Their state is in the address, so a view can be passed on.
import { chip, el, link, note } from "./dom.js";
import { shortKey, whole } from "./format.js";

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: T) => string | number | undefined} value
 * @property {(n: number) => string} [format] makes it a column of numbers
 * @property {(row: T) => false | [view: string, params: import("./dom.js").Values]} [to]
 * @property {(row: T) => import("./dom.js").Child} [control] stands in place of the value
 * @property {(row: T) => unknown} [hot]
 * @property {boolean} [wrap]
 * @property {boolean} [tree] its blanks count
 * @property {boolean} [minor] a phone leaves it out, so that numbers are in sight
 * @property {string} [order] its name for the server, where the server sorts
 */

/**
 * @typedef {object} Address Where the user is.
 * @property {string} view
 * @property {Record<string, string | undefined>} params
 * @property {import("./api.js").Status} [status] the console has none
 */

/** @typedef {Address & {status: import("./api.js").Status}} Place */

export const pageSize = 100;

/** @param {Address} place */
export const offsetOf = (place) => Math.max(0, parseInt(place.params.offset ?? "", 10) || 0);

/** @template T @param {Column<T>} column @param {T} row */
function cell(column, row) {
  const value = column.value(row) ?? "";
  const text = column.format && typeof value === "number" ? column.format(value) : shortKey(String(value));
  const style = [column.format && "number", column.hot?.(row) && "hot", column.wrap && "wrap", column.tree && "tree", column.minor && "minor"]
    .filter(Boolean).join(" ");
  const to = text && column.to?.(row);
  return el("td", { class: style, title: String(value).length > 20 ? value : undefined },
    column.control?.(row) ?? (to ? link(text, ...to) : text));
}

/** With a place it is the main table of that view. @template T @param {Column<T>[]} columns @param {T[]} rows @param {Address} [place] */
export function table(columns, rows, place) {
  const heads = columns.map(({ title, format, order, minor }) => el("th",
    { scope: "col", class: [format && "number", minor && "minor"].filter(Boolean).join(" "), "aria-sort": order && order === place?.params.sort ? "other" : undefined },
    place && order ? link(title, place.view, { ...place.params, sort: order, offset: 0 }) : title));
  return el("div", { class: "card scroll", tabindex: 0 },
    el("table", { id: place && "table" }, el("thead", {}, el("tr", {}, ...heads)),
      el("tbody", {}, ...rows.slice(0, pageSize).map((row) => el("tr", {}, ...columns.map((c) => cell(c, row)))))),
    rows.length === 0 && note(place?.params.q ? "Nothing matches the search." : "Nothing to show."),
    rows.length > pageSize && note(`The first ${pageSize} of ${whole(rows.length)}.`));
}

/** @param {Address} place @param {number} total */
export function pager(place, total, size = pageSize) {
  const first = offsetOf(place);
  const last = Math.min(total, first + size);
  return note(last > first && `${whole(first + 1)}\u2013${whole(last)} of ${whole(total)} `,
    first > 0 && chip("Previous", place.view, { ...place.params, offset: Math.max(0, first - size) }, false), " ",
    last < total && chip("Next", place.view, { ...place.params, offset: last }, false));
}

/** @template {object} T @param {T[]} rows @param {Address} place */
export function systemLast(rows, place) {
  const rank = (/** @type {T} */ row) => Number("account" in row && row.account === place.status?.system_account);
  return [...rows].sort((a, b) => rank(a) - rank(b));
}

/** Searches, sorts and pages in the browser. @template {object} T @param {Column<T>[]} columns @param {T[]} all @param {Address} place */
export function listing(columns, all, place) {
  const search = (place.params.q ?? "").toLowerCase();
  const rows = all.filter((row) => !search || [...Object.values(row), ...columns.map((c) => c.value(row))]
    .some((value) => typeof value === "string" && value.toLowerCase().includes(search)));
  const by = columns.find((c) => c.title === place.params.sort);
  if (by?.format) rows.sort((a, b) => Number(by.value(b) ?? 0) - Number(by.value(a) ?? 0));
  else if (by) rows.sort((a, b) => String(by.value(a) ?? "").localeCompare(String(by.value(b) ?? "")));
  const shown = systemLast(rows, place).slice(offsetOf(place), offsetOf(place) + pageSize);
  return [table(columns.map((c) => ({ ...c, order: c.control ? undefined : c.title })), shown, place), pager(place, rows.length)];
}
