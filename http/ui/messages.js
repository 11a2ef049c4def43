// The console's views of messages, dead letters and keys. They use gets, so they take no job from a consumer.
import { deleteButton, deleteKeyButton, isLetter, isLiteral, publishButton, purgeButton, purgeStreamButton, redriveAllButton, redriveButton } from "./actions.js";
import { finder, framed, inStream, isBucket, keyOf } from "./console.js";
import { badge, button, byId, chip, el, facts, field, heading, link, note, update } from "./dom.js";
import { bytes, moment, volume, whole } from "./format.js";
import { get, header, messagesPerPage, newestFirst, oldestFirst, readable, sequence, streamInfo } from "./jetstream.js";
import { asHex, asJson, asText, decode, isBinary, preview, sizeOf, visible } from "./payload.js";
import { offsetOf, pager, table } from "./table.js";

/**
 * @import {Browse} from "./console.js"
 * @import {Message} from "./jetstream.js"
 * @import {Address, Column} from "./table.js"
 * @typedef {{subject: string, revisions: number, seq?: number, time?: string, size?: number, value: string}} Key
 */

const mostShownBytes = 128 * 1024;
const parallelGets = 5;

/** Without a filter in the address, the first one that the user may read. @param {Address} address */
function choiceOf({ params: { stream = "", filter } }) {
  return { stream, filter: filter || readable(stream)[0] || ">" };
}

/** @param {Address} address */
function grantChips(address) {
  const { stream, filter } = choiceOf(address);
  const granted = readable(stream).filter((one) => keyOf(one) !== ">");
  return granted.length > 0 && el("p", { class: "chips note" }, "You may read",
    ...granted.map((one) => chip(keyOf(one), address.view, inStream(stream, { filter: one }), one === filter)));
}

/** @param {Message} m @param {string} name */
const dead = (m, name) => header(m, `Troupe-Dead-${name}`);

/** @param {Message} m */
const diedAt = (m) => (isLetter(m) ? `${dead(m, "Stream")} > ${dead(m, "Consumer") ?? "?"}` : undefined);

/** @param {Message} m */
function contentOf(m) {
  const marker = header(m, "KV-Operation") ?? header(m, "Nats-Marker-Reason");
  return marker && !m.data ? `(deleted: ${marker})` : preview(m.data);
}

/** @param {string} stream @param {string} filter @param {boolean} hasLetters @returns {Column<Message>[]} */
function messageColumns(stream, filter, hasLetters) {
  /** @type {Column<Message>["to"]} */
  const to = (m) => ["message", inStream(stream, { filter, seq: m.seq })];
  /** @type {Column<Message>[]} */
  const ofLetters = [{ title: "Original subject", minor: true, value: (m) => dead(m, "Subject") },
    { title: "Reason", value: (m) => dead(m, "Reason"), wrap: true }, { title: "Died at", minor: true, value: diedAt },
    { title: "Deliveries", minor: true, value: (m) => dead(m, "Deliveries") }];
  return [{ title: isBucket(stream) ? "Revision" : "Sequence", value: (m) => m.seq, to },
    { title: isBucket(stream) ? "Key" : "Subject", minor: hasLetters, value: (m) => visible(isBucket(stream) ? keyOf(m.subject) : m.subject), to },
    ...(hasLetters ? ofLetters : []), { title: "Payload", value: contentOf, wrap: true },
    { title: "Size", minor: true, value: (m) => sizeOf(m.data), format: bytes }, { title: "Stored", minor: true, value: (m) => moment(m.time) }];
}

/** @param {Address} address @param {number} last the stream's */
async function pageAt(address, last) {
  const { stream, filter } = choiceOf(address);
  const { order, from, time } = address.params;
  const isOldestFirst = order === "oldest";
  let start = from ? sequence(from) : isOldestFirst ? 1 : last;
  if (time && !from) {
    const after = (await get(stream, { start_time: new Date(time).toISOString(), next_by_subj: filter }))?.seq ?? last + 1;
    start = isOldestFirst ? after : after - 1;
  }
  return isOldestFirst ? oldestFirst(stream, filter, start) : newestFirst(stream, filter, Math.min(start, last));
}

/** @type {Browse} */
export function messages(address) {
  const { stream, filter } = choiceOf(address);
  const { order, from, time } = address.params;
  const search = finder((v) => ["messages", inStream(stream, { ...v, filter: v.filter.trim(), order })],
    field("Subject, with * and >", { name: "filter", value: filter }), field("From sequence", { name: "from", type: "number", min: 1, value: from }),
    field("Or from time", { name: "time", type: "datetime-local", step: 1, value: time }));
  return framed(address, [search, grantChips(address)], async () => {
    const { state, config } = await streamInfo(stream);
    const { rows, next } = await pageAt(address, sequence(state.last_seq));
    const hasLetters = rows.some(isLetter);
    return [el("p", { class: "chips" }, chip("Newest first", "messages", inStream(stream, { filter }), order !== "oldest"),
      chip("Oldest first", "messages", inStream(stream, { filter, order: "oldest" }), order === "oldest"), hasLetters && redriveAllButton(stream, filter),
      !isBucket(stream) && publishButton(config.subjects), !isBucket(stream) && purgeStreamButton(stream, filter)),
    table(messageColumns(stream, filter, hasLetters), rows, address),
    note(`The whole stream holds ${volume(state.messages, state.bytes)}. `, next > 0 && chip("Next", "messages", inStream(stream, { filter, order, from: next }), false))];
  });
}

/** @param {string} stream @param {[string, number]} entry @returns {Promise<Key>} */
async function keyRow(stream, [subject, revisions]) {
  if (!isLiteral(subject)) return { subject, revisions, value: "(not a valid key: see Revisions)" };
  const m = await get(stream, { last_by_subj: subject });
  return { subject, revisions, seq: m?.seq, time: m?.time, size: m && sizeOf(m.data), value: m ? contentOf(m) : "(gone)" };
}

/** @type {Browse} */
export function keys(address) {
  const { stream, filter } = choiceOf(address);
  // The subjects of a mirror have its origin's name.
  const prefix = readable(stream)[0] === ">" ? "$KV.*." : `$KV.${stream.slice("KV_".length)}.`;
  const search = finder((v) => ["keys", inStream(stream, { filter: v.key.trim() && prefix + v.key.trim() })],
    field("Key, with * and >", { name: "key", value: keyOf(filter) }));
  /** @type {Column<Key>[]} */
  const shown = [{ title: "Key", value: (k) => visible(keyOf(k.subject)), wrap: true, to: (k) => k.seq !== undefined && ["message", inStream(stream, { filter: k.subject })] },
    { title: "Value", value: (k) => k.value, wrap: true }, { title: "Size", minor: true, value: (k) => k.size, format: bytes },
    { title: "Revision", minor: true, value: (k) => k.seq, format: String },
    { title: "History", value: (k) => k.revisions, format: whole, to: (k) => ["messages", inStream(stream, { filter: k.subject })] },
    { title: "Stored", minor: true, value: (k) => k.time && moment(k.time) }];
  return framed(address, [search, grantChips(address)], async () => {
    const { state, total = 0 } = await streamInfo(stream, { subjects_filter: filter });
    const all = Object.entries(state.subjects ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
    const wanted = all.slice(offsetOf(address), offsetOf(address) + messagesPerPage);
    /** @type {Key[]} */
    const rows = [];
    while (wanted.length > 0) rows.push(...await Promise.all(wanted.splice(0, parallelGets).map((entry) => keyRow(stream, entry))));
    return [table(shown, rows, address), pager(address, all.length, messagesPerPage),
      total > all.length && note(`From ${whole(all.length)} of ${whole(total)} keys. A narrower filter finds the others.`)];
  });
}

/** @param {string} name @param {Message} m */
function download(name, m) {
  const href = URL.createObjectURL(new Blob([decode(m.data)], { type: "application/octet-stream" }));
  /** @type {HTMLElement} */ (el("a", { href, download: name })).click();
  setTimeout(() => URL.revokeObjectURL(href), 60e3);
}

/** Another notation needs no further get. @param {string} stream @param {Message} m @param {string} [wanted] @returns {import("./dom.js").Child[]} */
function payloadOf(stream, m, wanted) {
  if (!m.data) return [heading("Payload"), note(contentOf(m) || "It is empty.")];
  const data = decode(m.data, mostShownBytes);
  const isCut = data.length < sizeOf(m.data);
  const text = asText(data, isCut);
  const json = isCut ? undefined : asJson(text);
  const notation = wanted ?? (isBinary(text) ? "Hex" : json ? "JSON" : "Text");
  const choices = ["Text", ...(json ? ["JSON"] : []), "Hex"].map((one) => {
    const choice = button(one, () => update(byId("payload"), payloadOf(stream, m, one)), "chip");
    choice.setAttribute("aria-current", String(one === notation));
    return choice;
  });
  return [el("div", { class: "heading" }, heading("Payload"), ...choices, button("Download", () => download(`${stream}-${m.seq}.bin`, m))),
    el("pre", { class: notation === "Hex" ? "card" : "card wrap", tabindex: 0 }, notation === "Hex" ? asHex(data) : visible((notation === "JSON" && json) || text)),
    isCut && note(`The first ${bytes(data.length)}. The download has all.`)];
}

/** @type {Column<[string, string]>[]} */
const headerColumns = [{ title: "Name", value: (h) => h[0], wrap: true }, { title: "Value", value: (h) => h[1], wrap: true }];

/** Without a sequence, the last one of the filter. @type {Browse} */
export const message = (address) => framed(address, [], async () => {
  const { stream, filter } = choiceOf(address);
  const seq = sequence(address.params.seq ?? 0);
  // A get by sequence alone would need the right to the whole stream.
  const m = await get(stream, seq ? { seq, next_by_subj: filter } : { last_by_subj: filter });
  if (!m || sequence(m.seq) !== (seq || m.seq)) return [note(`There is no ${seq ? `message ${seq}` : "message"}${filter === ">" ? "" : ` on ${filter}`} now.`)];
  const isKey = isBucket(stream) && keyOf(m.subject) !== m.subject;
  return [el("div", { class: "heading" }, heading(`${isKey ? "Revision" : "Message"} ${m.seq}`), redriveButton(stream, m),
    isKey && !seq && deleteKeyButton(stream, m), (isKey ? purgeButton : deleteButton)(stream, m)),
    facts([[isKey ? "Key" : "Subject", link(visible(isKey ? keyOf(m.subject) : m.subject), "messages", inStream(stream, { filter: m.subject }))],
      ["Stored", `${moment(m.time)} (${m.time})`], ["Size", bytes(sizeOf(m.data))], ["Died at", diedAt(m)], ["Reason", dead(m, "Reason")],
      ["Deliveries", dead(m, "Deliveries")], ["Original subject", dead(m, "Subject")],
      ["Origin", dead(m, "Claimed") !== undefined && badge("only claimed by its sender", "warning")]]),
    el("section", { id: "payload" }, ...payloadOf(stream, m)), ...(m.headers.length > 0 ? [heading("Headers"), table(headerColumns, m.headers)] : [])];
});
