// The JetStream API and the console's other requests, with the user's rights. Each call is a line in the audit log, so no view polls it.
import { encode, headersOf } from "./payload.js";
import { access, send, ServerError } from "./session.js";

/**
 * @typedef {{subject: string, seq: number, time: string, data: string, headers: [string, string][]}} Message `data` is base64.
 * @typedef {{config: import("./api.js").StreamConfig & {name: string}, total?: number,
 *   state: import("./api.js").StreamState & {subjects?: Record<string, number>}}} StreamInfo
 * @typedef {{sent?: number, origins?: Record<string, number>, failed?: number, failures?: {seq: number, reason: string}[],
 *   more?: boolean, next?: number, last?: number, error?: {code: number, description: string}}} Redriven
 */

export const messagesPerPage = 20;
const bytesPerPage = 8 * 1024 * 1024;
const mostListed = 2048;
const redriveTimeoutMs = 40e3;
const noMessageFound = 10037;

/** @param {object} request */
async function perform(request) {
  const answer = await send("ui/request", request);
  if (answer.error) throw new ServerError(answer.error.description, answer.error.code, answer.error.err_code);
  return answer;
}

/** @param {string} verb @param {string[]} names of the stream and the consumer @param {object} [body] */
export async function call(verb, names, body) {
  const bad = names.find((name) => !/^[^ \t\r\n.*>]+$/.test(name));
  if (bad !== undefined) throw new ServerError(`"${bad}" is not a valid name`, 400);
  return perform({ subject: ["$JS.API", verb, ...names].join("."), body: body && JSON.stringify(body) });
}

/** It fails if the key has a later revision. @param {Message} m */
export const deleteKey = (m) => perform({ delete_key: { subject: m.subject, revision: m.seq } });

/**
 * @param {string} subject @param {Record<string, string>} headers @param {string} text @param {boolean} jetstream waits for a PubAck
 * @returns {Promise<{subject: string, received: boolean, stream?: string, seq?: number, duplicate?: boolean}>} `subject` is the mapped one
 */
export const publish = (subject, headers, text, jetstream) => perform({ publish: { subject, headers, data: encode(text), jetstream } });

/** @param {string} serverId @param {number} cid */
export const closeClient = (serverId, cid) => perform({ close_client: { server_id: serverId, cid } });

/** A number beyond 2^53 would be rounded to that of another message. @param {string | number} given */
export function sequence(given) {
  if (!/^\d+$/.test(String(given)) || !Number.isSafeInteger(Number(given))) throw new ServerError(`${given} is not a sequence that the console can handle`, 400);
  return Number(given);
}

/** @param {"STREAM" | "CONSUMER"} kind @param {string[]} names @param {object} query */
export async function list(kind, names, query = {}) {
  /** @type {any[]} */
  const rows = [];
  for (;;) {
    const page = await call(`${kind}.LIST`, names, { ...query, offset: rows.length });
    const more = page.streams ?? page.consumers ?? [];
    rows.push(...more);
    if (more.length === 0 || page.missing?.length || rows.length >= Math.min(page.total, mostListed)) {
      return { rows, unlisted: Math.max(page.total - rows.length, page.missing?.length ?? 0) };
    }
  }
}

/** @param {string} stream @param {object} [query] @returns {Promise<StreamInfo>} */
export const streamInfo = (stream, query) => call("STREAM.INFO", [stream], query);

/** An answer with an error may count letters too. @param {object} request @returns {Promise<Redriven>} */
export const redrive = (request) => send("ui/request", { redrive: request }, redriveTimeoutMs);

/** The filters that the user's roles grant; only a hint, since the server decides. @param {string} stream */
export function readable(stream) {
  const filters = access.user?.streams?.filter((g) => (g.stream.endsWith("*") ? stream.startsWith(g.stream.slice(0, -1)) : g.stream === stream))
    .flatMap((g) => (g.manage ? [">"] : g.read ?? []))
    .map((filter) => filter.replace(/^(\$KV|\$O)\.[^.]*\*(?=\.)/, (_, space) => `${space}.${stream.slice(stream.indexOf("_") + 1)}`)); // "$KV.app*.a"
  return !filters || filters.includes(">") ? [">"] : [...new Set(filters)];
}

/** @param {string} stream @param {object} query @returns {Promise<Message | undefined>} */
export async function get(stream, query) {
  try {
    const { subject, seq, time, data = "", hdrs = "" } = (await call("STREAM.MSG.GET", [stream], query)).message;
    return { subject, seq, time, data, headers: headersOf(hdrs) };
  } catch (error) {
    if (error instanceof ServerError && error.apiCode === noMessageFound) return undefined;
    throw error;
  }
}

/** @param {Message} message @param {string} name */
export const header = (message, name) => message.headers.find(([key]) => key === name)?.[1];

/** A page and the first message of the next one. @param {Message[]} found */
const isFull = (found) => found.length > messagesPerPage || found.slice(0, -1).reduce((n, m) => n + m.data.length, 0) > bytesPerPage;

/** @param {Message[]} found */
const asPage = (found) => (isFull(found) ? { rows: found.slice(0, -1), next: found[found.length - 1].seq } : { rows: found, next: 0 });

/** @param {string} stream @param {string} filter @param {number} first */
export async function oldestFirst(stream, filter, first) {
  /** @type {Message[]} */
  const found = [];
  while (!isFull(found)) {
    const message = await get(stream, { seq: (found.at(-1)?.seq ?? first - 1) + 1, next_by_subj: filter });
    if (!message) break;
    found.push(message);
  }
  return asPage(found);
}

/**
 * A get searches only forwards, so this bisects: at most two gets for each message and each halving, whatever the gaps.
 * @param {string} stream @param {string} filter @param {number} last
 */
export async function newestFirst(stream, filter, last) {
  /** @type {Message[]} */
  const found = [];
  /** @param {number} from @param {number} end @returns {Promise<void>} */
  async function collect(from, end) {
    if (from >= end || isFull(found)) return;
    const oldest = await get(stream, { seq: from, next_by_subj: filter });
    if (!oldest || oldest.seq >= end) return;
    const middle = oldest.seq + Math.ceil((end - oldest.seq) / 2);
    await collect(middle, end);
    await collect(oldest.seq + 1, middle);
    if (!isFull(found)) found.push(oldest);
  }
  const tail = Math.max(1, last - messagesPerPage); // without gaps it fills the page
  await collect(tail, last + 1);
  await collect(1, tail);
  return asPage(found);
}
