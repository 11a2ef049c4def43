// The login form, and OIDC's code flow with PKCE (RFC 7636).
import { button, el, field, form, heading, note, update } from "./dom.js";
import { access, codeOf, ending, logIn, logOut, textOf, timeoutMs } from "./session.js";

const flowKey = "troupe-flow:" + location.pathname;
const redirectUri = location.origin + location.pathname;

/** @param {string} text */
const utf8 = (text) => new TextEncoder().encode(text);

/** @param {Uint8Array} data */
const base64 = (data) => btoa(String.fromCharCode(...data));

/** @param {Uint8Array} data */
const base64Url = (data) => base64(data).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

const randomText = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));

/** @param {string} url @param {URLSearchParams} [body] */
async function askProvider(url, body) {
  const answer = await fetch(url, { method: body ? "POST" : "GET", body, credentials: "omit", redirect: "error", signal: AbortSignal.timeout(timeoutMs) })
    .catch(() => { throw new Error(`${url} does not answer, or the browser may not ask it from ${location.origin}`); });
  const page = await answer.json().catch(() => ({}));
  if (!answer.ok) throw new Error(page.error_description ?? page.error ?? `${url} answers with ${answer.status}`);
  return page;
}

/** @param {import("./session.js").Provider} provider */
async function beginFlow({ issuer, client_id, audience }) {
  if (!isSecureContext) throw new Error("single sign-on needs the dashboard on HTTPS or on localhost");
  const found = await askProvider(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
  if (found.issuer !== issuer) throw new Error(`the provider calls itself ${found.issuer}, not ${issuer}`);
  const [home, target] = [new URL(issuer), new URL(found.authorization_endpoint)];
  if (!["https:", home.protocol].includes(target.protocol)) throw new Error("the provider's login page is not on HTTPS");
  const [state, verifier] = [randomText(), randomText()];
  const query = { response_type: "code", client_id, audience, redirect_uri: redirectUri, scope: "openid profile email", state,
    code_challenge_method: "S256", code_challenge: base64Url(new Uint8Array(await crypto.subtle.digest("SHA-256", utf8(verifier)))) };
  for (const [name, value] of Object.entries(query)) target.searchParams.set(name, value);
  sessionStorage.setItem(flowKey, JSON.stringify({ state, verifier, issuer, client_id, endpoint: found.token_endpoint, hash: location.hash }));
  location.assign(target);
}

/** @param {URLSearchParams} query of the provider's redirect */
async function redeem(query) {
  const flow = JSON.parse(sessionStorage.getItem(flowKey) ?? "{}");
  sessionStorage.removeItem(flowKey);
  history.replaceState(null, "", redirectUri + (flow.hash ?? ""));
  if (query.get("state") !== flow.state || (query.get("iss") ?? flow.issuer) !== flow.issuer) throw new Error("it did not begin in this tab");
  if (query.has("error")) throw new Error(String(query.get("error_description") ?? query.get("error")));
  const tokens = await askProvider(flow.endpoint, new URLSearchParams({ grant_type: "authorization_code", code: query.get("code") ?? "",
    redirect_uri: redirectUri, client_id: flow.client_id, code_verifier: flow.verifier }));
  // Providers differ in which of the two is a JWT with the server's audience.
  for (const token of [tokens.access_token, tokens.id_token].filter((one) => /^[\w-]+\.[\w-]+\.[\w-]+$/.test(one))) {
    try {
      return await logIn(`Bearer ${token}`, true);
    } catch (error) {
      if (codeOf(error) !== 401) throw error;
    }
  }
  throw new Error("the server accepts no token of the provider; its log has the reason");
}

/** @param {unknown} error */
const failed = (error) => `The login failed: ${textOf(error)}`;

/** Does nothing unless the provider has sent the browser here. */
export async function finishFlow() {
  const query = new URLSearchParams(location.search);
  if (query.has("code") || query.has("error")) await redeem(query).catch((error) => logOut(failed(error)));
}

/** @param {Record<string, string>} values */
async function logInByForm({ user, password }) {
  if (!user && !/^[!-~]+$/.test(password.trim())) throw new Error("enter a user, or a token");
  await logIn(user ? `Basic ${base64(utf8(`${user}:${password}`))}` : `Bearer ${password.trim()}`, false);
}

/** @param {() => void} onLogin */
export function loginForm(onLogin) {
  const { oidc } = access;
  const verdict = el("p", { class: "verdict", role: "alert" }, ending);
  const show = (/** @type {unknown} */ error) => update(verdict, [failed(error)]);
  return form({ id: "login", class: "card" }, (values) => {
    update(verdict, []);
    logInByForm(values).then(onLogin, show);
  }, heading("Log in"), verdict,
  oidc && button(`Continue with ${new URL(oidc.issuer).host}`, () => beginFlow(oidc).catch(show), "primary"),
  field("User", { name: "user", autocomplete: "username" }),
  field("Password, or a token without a user", { name: "password", type: "password", autocomplete: "current-password", required: "" }),
  el("button", { class: oidc ? "action" : "action primary" }, "Log in"),
  !isSecureContext && note("This page is not on HTTPS, so the password crosses the network in the clear."));
}
