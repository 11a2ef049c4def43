// The console's frame, and its lists of streams and consumers. It reads no monitoring page, so it needs no `monitor`.
import { consumerButtons, failure, publishButton, reload } from "./actions.js";
import { assetOf, backlogOf } from "./api.js";
import * as columns from "./columns.js";
import { button, chip, el, field, form, heading, link, note, withQuery } from "./dom.js";
import { whole } from "./format.js";
import { list, readable } from "./jetstream.js";
import { access, actsIn, checkAccess, codeOf, mayMonitor } from "./session.js";
import { listing } from "./table.js";

/**
 * @import {Backlog, Stream} from "./api.js"
 * @import {Child, Values} from "./dom.js"
 * @import {Address, Column} from "./table.js"
 * @typedef {(address: Address) => Promise<Child[]>} Browse
 */

/** With the account, so that a link that is passed on never means another account's stream. @param {string} stream @param {Values} more */
export const inStream = (stream, more = {}) => ({ acc: access.user?.account, stream, ...more });

/** @param {string} stream */
export const isBucket = (stream) => assetOf({ name: stream }).kind === "key-value";

/** @param {string} stream */
const firstView = (stream) => (readable(stream).length === 0 ? "stream-consumers" : isBucket(stream) ? "keys" : "messages");

/** @param {string} subject */
export const keyOf = (subject) => subject.replace(/^\$KV\.[^.]+\./, "");

/** A form that leads to an address. @param {(values: Record<string, string>) => [string, Values]} target @param {Child[]} fields */
export const finder = (target, ...fields) => form({ class: "finder" }, (values) => {
  const [view, params] = target(values);
  const hash = withQuery("#" + view, params);
  if (hash === location.hash) reload();
  else location.hash = hash;
}, ...fields, el("button", { class: "action" }, "Show"));

/** The controls stay above a refusal, so the user can ask for less. @param {Address} address @param {Child[]} controls @param {() => Promise<Child[]>} load */
export async function framed({ view, params: { acc, stream } }, controls, load) {
  const account = access.user?.account;
  if (acc && !actsIn(acc)) {
    return [heading("Console"), note(`This address is for the account ${acc}, and you are logged in to ${account}. `, link("Your streams", "console"))];
  }
  const { kind, name } = assetOf({ name: stream ?? "" });
  const tabs = stream ? [kind === "key-value" && chip("Keys", "keys", inStream(stream), view === "keys"),
    chip(kind === "key-value" ? "Revisions" : "Messages", "messages", inStream(stream), view === "messages"),
    chip("Its consumers", "stream-consumers", inStream(stream), view === "stream-consumers"),
    mayMonitor() && chip("State", "stream", { acc: account, name: stream }, false)] : [];
  return [el("div", { class: "heading" }, heading(stream ? `${kind === "stream" ? "Stream" : "Bucket"} ${name}` : `Streams and buckets of ${account}`),
    ...tabs, !stream && publishButton(), button("Refresh", () => checkAccess().then(reload, reload))), ...controls, ...await load().catch((error) => [failure(error)])];
}

/** @param {number} n */
const unlistedNote = (n) => n > 0 && note(`${whole(n)} more are not listed: they are out of reach, or too many.`);

/** @template T @param {Column<T>[]} all @param {string[]} titles */
const pick = (all, ...titles) => all.filter((c) => titles.includes(c.title));

/** @type {Browse} */
export function streams(address) {
  const { subject, q } = address.params;
  /** @type {Column<Stream>[]} */
  const shown = [{ ...columns.streams[0], to: (s) => [firstView(s.name), inStream(s.name, { filter: subject })] },
    { title: "Your roles read", wrap: true, value: (s) => readable(s.name).map(keyOf).map((f) => (f === ">" ? "all" : f)).join(", ") || "nothing" },
    ...pick(columns.streams, "Takes", "Retention", "Messages", "Bytes", "Consumers")];
  if (!access.user?.streams) shown.splice(1, 1);
  const search = finder((v) => ["console", { q: v.q.trim(), subject: v.subject.trim() }],
    field("Name contains", { name: "q", value: q }), field("Takes the subject", { name: "subject", value: subject }));
  const byName = finder((v) => [firstView(v.stream.trim()), inStream(v.stream.trim())], field("Open a stream by its name", { name: "stream", required: "" }));
  return framed(address, [search], async () => {
    try {
      const { rows, unlisted } = await list("STREAM", [], { subject });
      return [...listing(shown, rows.map((s) => ({ ...s, name: s.config.name })), address), unlistedNote(unlisted), unlisted > 0 && byName];
    } catch (error) {
      return [failure(error), codeOf(error) === 403 && byName];
    }
  });
}

/** @type {Browse} */
export const consumers = (address) => framed(address, [], async () => {
  const { rows, unlisted } = await list("CONSUMER", [address.params.stream ?? ""]);
  /** @type {Column<Backlog>[]} */
  const shown = [{ ...columns.consumers[0], to: mayMonitor() ? columns.consumers[0].to : undefined },
    ...pick(columns.consumers, "Unprocessed"), { title: "Action", value: () => "", control: (c) => el("span", { class: "actions" }, ...consumerButtons(c)) },
    ...pick(columns.consumers, "State", "Filter", "Awaiting ack", "Redelivered"),
    { title: "Dead letters", value: (c) => c.dead_letter, to: (c) => ["console", { acc: c.account, subject: c.dead_letter }] }];
  return [...listing(shown, rows.map((c) => backlogOf(c, access.user?.account ?? "")), address), unlistedNote(unlisted)];
});
