// The console's changes. Each asks in a dialog, which also shows the server's refusal.
import { badge, button, el, facts, field, form, heading, note, toast, update } from "./dom.js";
import { bytes, counted, moment, shortKey, span, volume } from "./format.js";
import { call, closeClient, deleteKey, get, header, publish, redrive, sequence, streamInfo } from "./jetstream.js";
import { preview, visible } from "./payload.js";
import { access, codeOf, ServerError, textOf } from "./session.js";

/**
 * @import {Child} from "./dom.js"
 * @import {Message, Redriven} from "./jetstream.js"
 * @typedef {{name: string, stream_name: string, paused?: boolean}} Target a consumer
 * @typedef {{values: Record<string, string>, show: (nodes: Child[]) => void, isOpen: () => boolean}} Run
 */

/** Has the frame load the view again. */
export const reload = () => window.dispatchEvent(new Event("outdated"));

/** The text of a refusal names the missing right. @param {unknown} error */
export function failure(error) {
  const user = codeOf(error) === 403 ? access.user : undefined;
  return el("article", { class: `card problem failure ${user ? "warning" : "critical"}`, role: "alert" },
    el("div", { class: "head" }, badge(user ? "refused" : "failed", ""), el("h3", {}, textOf(error))),
    user && note(`You are ${user.name} in the account ${user.account}. Your roles: ${user.roles.join(", ") || "none"}.`));
}

/**
 * `run` returns the text of its success, or nothing to leave its output in sight.
 * @param {string} title @param {Child[]} body @param {string} verb @param {string} style @param {(run: Run) => Promise<string | undefined>} run
 */
function ask(title, body, verb, style, run) {
  const dialog = /** @type {HTMLDialogElement} */ (el("dialog", { class: "card", "aria-label": title }));
  const output = el("div", { role: "status" });
  const cancel = /** @type {HTMLElement} */ (button("Cancel", () => dialog.close()));
  const accept = el("button", { class: `action ${style}` }, verb);
  /** @param {Record<string, string>} values */
  async function submit(values) {
    accept.setAttribute("disabled", "");
    output.querySelector(".failure")?.remove();
    update(cancel, ["Close"]);
    cancel.focus();
    try {
      const done = await run({ values, show: (nodes) => update(output, nodes), isOpen: () => dialog.open });
      if (done) {
        dialog.close();
        toast(done);
      }
    } catch (error) {
      const isInDoubt = [0, 504].includes(codeOf(error));
      output.append(failure(error), isInDoubt ? note("The change may have happened nevertheless.") : "");
      if (!isInDoubt) { // the user can correct the input
        accept.removeAttribute("disabled");
        update(cancel, ["Cancel"]);
      }
      if (!dialog.open) toast(`${verb} failed: ${textOf(error)}`);
    }
    reload();
  }
  dialog.append(form({}, submit, heading(title), ...body, output, el("div", { class: "buttons" }, cancel, accept)));
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
  cancel.focus(); // a second Enter must not confirm
}

/** @param {string} stream @param {Message} m */
const summary = (stream, m) => facts([["Account", access.user?.account], ["Stream", stream], ["Subject", visible(m.subject)], ["Payload", preview(m.data)]], "");

/** @param {string} stream @param {Message} m */
export const deleteButton = (stream, m) => button("Delete", () => ask(`Delete message ${m.seq}?`,
  [summary(stream, m), note("No consumer gets it afterwards. This cannot be undone.")], "Delete", "danger", async () => {
    await call("STREAM.MSG.DELETE", [stream], { seq: m.seq });
    return `Deleted message ${m.seq}`;
  }), "danger");

/** A stored subject may have wildcards or invalid UTF-8; as a filter it would then match others. @param {string} subject */
export const isLiteral = (subject) => !/(^|\.)[*>](\.|$)|\ufffd/.test(subject);

/** Not in a mirror, whose subjects are its origin's. @param {string} stream @param {Message} m the key's last revision */
export const deleteKeyButton = (stream, m) => isLiteral(m.subject) && m.subject.startsWith(`$KV.${stream.slice("KV_".length)}.`) && !header(m, "KV-Operation")
  && button("Delete", () => ask("Delete this key?", [summary(stream, m), note("Watchers are told. It fails if the key has changed meanwhile.")], "Delete", "danger",
    () => deleteKey(m).then(() => "Deleted the key")), "danger");

/** A revision that is written meanwhile stays. @param {string} stream @param {Message} m */
export const purgeButton = (stream, m) => isLiteral(m.subject) && button("Purge", () => ask(`Purge this key up to revision ${m.seq}?`,
  [summary(stream, m), note("This revision and all older ones are removed. Watchers and mirrors are not told. This cannot be undone.")], "Purge", "danger",
  async () => `Purged ${counted((await call("STREAM.PURGE", [stream], { filter: m.subject, seq: m.seq + 1 })).purged, "revision")}`), "danger");

const pausesMs = [300e3, 3600e3, 86400e3, 7 * 86400e3];

/** @param {Target} consumer */
function pauseButton({ name, stream_name: stream, paused }) {
  if (paused) {
    return button("Resume", () => ask(`Resume ${name} of ${stream}?`, [note("It delivers again at once.")], "Resume", "primary", async () => {
      await call("CONSUMER.PAUSE", [stream, name], {});
      return `Resumed ${name}`;
    }));
  }
  return button("Pause", () => ask(`Pause ${name} of ${stream}?`, [note("It delivers nothing meanwhile. The stream's limits still remove messages."),
    el("label", {}, "For", el("select", { name: "ms" }, ...pausesMs.map((ms) => el("option", { value: ms }, span(ms)))))], "Pause", "primary", async ({ values }) => {
    const until = new Date(Date.now() + Number(values.ms)).toISOString();
    const answer = await call("CONSUMER.PAUSE", [stream, name], { pause_until: until });
    if (!answer.paused) throw new ServerError("by the server's clock this pause is over already", 400);
    return `Paused ${name} until ${moment(until)}`;
  }));
}

/** Returns the first sequence to deliver, or 0 for the oldest one without an ack. @param {string} stream @param {Record<string, string>} values */
async function rewindPoint(stream, { seq, time }) {
  if (seq && time) throw new ServerError("give a sequence or a time, not both", 400);
  if (seq) {
    const { last_seq: last } = (await streamInfo(stream)).state;
    if (sequence(seq) > last + 1) throw new ServerError(`${stream} ends at message ${last}, so the consumer would skip future ones`, 400);
  }
  if (!time) return sequence(seq || 0);
  const first = await get(stream, { start_time: new Date(time).toISOString() });
  if (!first) throw new ServerError(`${stream} has no message since then: choose an earlier time`, 404);
  return sequence(first.seq);
}

/** @param {Target} consumer */
const rewindButton = ({ name, stream_name: stream }) => button("Rewind", () => ask(`Rewind ${name} of ${stream}?`,
  [note("It forgets its deliveries and acks, and starts again at this message. It skips earlier ones, even those without an ack, and a stream with interest or work queue retention may drop them."),
    field("From sequence", { name: "seq", type: "number", min: 1 }), field("Or from time", { name: "time", type: "datetime-local", step: 1 }),
    note("With neither, it starts at its oldest message without an ack. The deliver policies new and last allow only that, and the others nothing before their start.")], "Rewind", "danger", async ({ values }) => {
    const seq = await rewindPoint(stream, values);
    return `${name} now begins at message ${(await call("CONSUMER.RESET", [stream, name], seq ? { seq } : {})).reset_seq} of ${stream}`;
  }));

/** @param {Target} consumer */
const deleteConsumerButton = ({ name, stream_name: stream }) => button("Delete", () => ask(`Delete the consumer ${name} of ${stream}?`,
  [facts([["Account", access.user?.account], ["Stream", stream], ["Consumer", name]], ""),
    note("Its position and its acks are lost. A stream with interest retention also drops the messages that only this consumer waits for. This cannot be undone.")],
  "Delete", "danger", async () => {
    await call("CONSUMER.DELETE", [stream, name]);
    return `Deleted the consumer ${name}`;
  }), "danger");

/** @param {Target} consumer */
export const consumerButtons = (consumer) => [pauseButton(consumer), rewindButton(consumer), deleteConsumerButton(consumer)];

/** @param {string} stream @param {string} filter the subjects that the dialog begins with */
export const purgeStreamButton = (stream, filter = ">") => button("Purge", () => {
  const size = el("span", {}, "\u2026");
  streamInfo(stream).then(({ state }) => volume(state.messages, state.bytes), () => "unknown").then((text) => update(size, [text]));
  ask(`Purge ${stream}?`, [facts([["Account", access.user?.account], ["Holds", size]], ""),
    field("Only this subject, with * and >", { name: "filter", value: filter === ">" ? "" : filter }), field("Keep the newest", { name: "keep", type: "number", min: 1 }),
    note("With neither, all messages are removed. No consumer gets them afterwards. This cannot be undone.")], "Purge", "danger", async ({ values }) => {
    const request = { filter: values.filter.trim() || undefined, keep: values.keep ? sequence(values.keep) : undefined };
    return `Purged ${counted((await call("STREAM.PURGE", [stream], request)).purged, "message")} of ${stream}`;
  });
}, "danger");

/** With its JSON and base64, such a message fits into the 64 KiB of a request. */
const maxPublishBytes = 32 * 1024;

/** @param {string} text a header on each line @returns {Record<string, string>} */
function parseHeaders(text) {
  const headers = text.split("\n").filter((line) => line.trim()).map((line, i) => {
    const colon = line.indexOf(":");
    if (colon < 0) throw new ServerError(`header ${i + 1} lacks a colon: write "Name: value"`, 400);
    return [line.slice(0, colon).trim(), line.slice(colon + 1).trim()];
  });
  if (new Set(headers.map(([name]) => name)).size < headers.length) throw new ServerError("the console sends each header only once: remove the repeat", 400);
  return Object.fromEntries(headers);
}

/** @param {Run} run */
async function publishAsTyped({ values }) {
  if (new Blob([values.headers, values.payload]).size > maxPublishBytes) {
    throw new ServerError(`the console publishes up to ${bytes(maxPublishBytes)}: use a NATS client`, 413);
  }
  const subject = values.subject.trim();
  const sent = await publish(subject, parseHeaders(values.headers), values.payload, values.mode === "stream");
  if (sent.stream) return `${sent.duplicate ? "A duplicate of" : "Stored as"} message ${sent.seq} of ${sent.stream}`;
  if (!sent.subject) return `A mapping of ${subject} has dropped the message`;
  return `Published to ${sent.subject}${sent.received ? "" : ", where nobody listens"}`;
}

/** @param {string} label @param {string} name @param {number} rows */
const textField = (label, name, rows) => el("label", {}, label, el("textarea", { name, rows, autocapitalize: "off", spellcheck: "false" }));

/** @param {string[]} [subjects] of the stream that is in view */
export const publishButton = (subjects) => button("Publish", () => ask(`Publish in ${shortKey(access.user?.account ?? "")}`,
  [field("Subject", { name: "subject", required: "", value: subjects?.find(isLiteral), placeholder: subjects?.join(", ") }),
    textField("Headers, as Name: value on each line", "headers", 2), textField("Payload", "payload", 6),
    el("label", {}, "Confirmation", el("select", { name: "mode" }, el("option", { value: "core" }, "None"),
      el("option", { value: "stream", selected: subjects && "" }, "Wait until a stream has stored it"))),
    note("Subscribers get it like any message of yours. It cannot be taken back.")], "Publish", "primary", publishAsTyped));

/**
 * Closes a client of any server. Without a login there is no button.
 * @param {{server_id: string, server_name: string, cid: number, name?: string}} client
 */
export const closeClientButton = ({ server_id: serverId, server_name: server, cid, name }) => access.user !== undefined
  && button("Close client", () => ask(`Close connection ${cid} of ${shortKey(server)}?`,
    [facts([["Name", name && visible(name)], ["Server", shortKey(server)], ["Connection", cid]], ""),
      note("Messages that wait for it are lost. Most clients reconnect at once. This needs a user of the system account who may send KICK.")],
    "Close client", "danger", async () => {
      await closeClient(serverId, cid);
      return `Closed connection ${cid} of ${shortKey(server)}`;
    }), "danger");

const mostFailures = 20;

/** @param {Redriven} result @param {string} verb */
const tally = ({ sent = 0, failed = 0, failures = [], more }, verb) => [
  el("p", {}, `${more ? "At least " : ""}${counted(sent, "letter")} ${verb}.`, failed > 0 && ` Staying: ${counted(failed, "letter")}.`),
  failures.length > 0 && el("ul", {}, ...failures.map((one) => el("li", {}, `Message ${one.seq}: ${visible(one.reason)}`)))];

/** @param {object} request @param {Run} run */
async function redriveAll(request, { values, show, isOpen }) {
  const total = { sent: 0, failed: 0, failures: /** @type {NonNullable<Redriven["failures"]>} */ ([]) };
  /** @type {Redriven} */
  let part = {};
  do {
    part = await redrive({ ...request, origin: values.origin.trim(), next: part.next, last: part.last });
    total.sent += part.sent ?? 0;
    total.failed += part.failed ?? 0;
    total.failures = [...total.failures, ...(part.failures ?? [])].slice(0, mostFailures);
    show([...tally({ ...part, ...total }, "sent back"), part.more && !part.error && note("Going on. Close this to stop.")]);
    if (part.error) throw new ServerError(part.error.description, part.error.code);
  } while (part.more && isOpen());
  return isOpen() && total.failed > 0 ? undefined : `${counted(total.sent, "letter")} sent back`;
}

/** @param {string} title @param {object} request */
function askRedrive(title, request) {
  const forecast = el("div", { role: "status" }, note("Counting\u2026"));
  redrive({ ...request, dry_run: true }).then((dry) => {
    if (dry.error) throw new ServerError(dry.error.description, dry.error.code);
    update(forecast, tally(dry, `would go back${dry.sent ? ` to ${Object.keys(dry.origins ?? {}).join(", ")}` : ""}`));
  }).catch((error) => update(forecast, [failure(error)]));
  ask(title, [note("Each job is stored in its stream again, and then its letter is deleted."), forecast,
    el("details", {}, el("summary", {}, "If the consumer is gone or has changed"), field("Trust and send only the letters from this stream", { name: "origin" }))],
  "Redrive", "primary", (run) => {
    forecast.remove();
    run.show([note("Sending\u2026")]);
    return redriveAll(request, run);
  });
}

/** @param {Message} m */
export const isLetter = (m) => header(m, "Troupe-Dead-Stream") !== undefined;

/** @param {string} stream @param {Message} m */
export const redriveButton = (stream, m) => isLetter(m) && button("Redrive", () => askRedrive(`Redrive letter ${m.seq} of ${stream}?`, { stream, sequence: m.seq }));

/** @param {string} stream @param {string} subject */
export const redriveAllButton = (stream, subject) =>
  button("Redrive all", () => askRedrive(`Redrive all letters of ${stream}${subject === ">" ? "" : ` on ${subject}`}?`, { stream, subject }));
