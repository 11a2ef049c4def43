// The user's login, and requests that carry it. The server keeps no session.

/**
 * @typedef {{name: string, account: string, roles: string[], monitor: boolean,
 *   streams?: {stream: string, read?: string[], manage?: boolean}[]}} User
 * @typedef {{issuer: string, client_id: string, audience: string}} Provider
 * @typedef {{login: boolean, open?: boolean, oidc?: Provider, user?: User}} Access
 */

/** An error of HTTP or of the JetStream API, with the server's text. */
export class ServerError extends Error {
  /** @param {string} text @param {number} code @param {number} [apiCode] */
  constructor(text, code, apiCode) {
    super(text);
    this.code = code;
    this.apiCode = apiCode;
  }
}

/** @param {unknown} error */
export const codeOf = (error) => (error instanceof ServerError ? error.code : 0);

/** @param {unknown} error */
export const textOf = (error) => (error instanceof Error ? error.message : String(error));

export const timeoutMs = 15000;
const key = "troupe-token:" + location.pathname;

/** @type {Access} */
export let access = { login: false };
/** Why the last login ended, unless the user ended it. */
export let ending = "";
let credentials = "";
try {
  credentials = sessionStorage.getItem(key) ?? "";
} catch { /* storage is switched off */ }

/** @param {string} next @param {boolean} outlastsPage */
function setCredentials(next, outlastsPage) {
  credentials = next;
  try {
    if (outlastsPage) sessionStorage.setItem(key, next);
    else sessionStorage.removeItem(key);
  } catch { /* without storage the login lasts as long as the page */ }
}

/** @param {string} path @param {string} authorization @param {object} [body] */
async function exchange(path, authorization, body, ms = timeoutMs) {
  const headers = new Headers();
  if (authorization) headers.set("Authorization", authorization);
  if (body) headers.set("Content-Type", "application/json");
  const answer = await fetch(path, { method: body ? "POST" : "GET", headers, body: body && JSON.stringify(body),
    signal: AbortSignal.timeout(ms), cache: "no-store" });
  if (!answer.ok) throw new ServerError((await answer.text()).slice(0, 300).trim() || `HTTP ${answer.status}`, answer.status);
  return answer.json();
}

/** @param {string} authorization the header's value @param {boolean} outlastsPage only for a token that expires */
export async function logIn(authorization, outlastsPage) {
  access = await exchange("ui/login", authorization);
  setCredentials(authorization, outlastsPage);
  ending = "";
}

export function logOut(why = "") {
  setCredentials("", false);
  access = { ...access, user: undefined };
  ending = why;
}

/** Reads `access` again: a reload of the server may change it, and a token expires. @returns {Promise<void>} */
export async function checkAccess() {
  const used = credentials;
  try {
    const page = await exchange("ui/login", used);
    if (used === credentials) access = page;
  } catch (error) {
    if (codeOf(error) !== 401 || !used) throw error;
    if (used !== credentials) return;
    logOut(`Your login has ended (${textOf(error)}).`);
    await checkAccess();
  }
}

/** With a body it is a POST. @param {string} path @param {object} [body] @param {number} [ms] */
export async function send(path, body, ms) {
  try {
    return await exchange(path, body || !access.open ? credentials : "", body, ms);
  } catch (error) {
    if ([401, 403].includes(codeOf(error))) await checkAccess();
    throw error;
  }
}

export const mayMonitor = () => Boolean(!access.login || access.open || access.user?.monitor);

/** The console acts in the user's account only. @param {string | undefined} account */
export const actsIn = (account) => access.user !== undefined && access.user.account === account;
