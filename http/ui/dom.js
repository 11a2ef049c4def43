// Builds and updates nodes. A string always becomes text, never markup.

/** @typedef {Node | string | number | false | undefined} Child */
/** @typedef {Record<string, string | number | undefined>} Values */

/** @param {Child[]} children */
const nodesOf = (children) => children.filter((c) => c !== false && c !== undefined)
  .map((c) => (c instanceof Node ? c : document.createTextNode(String(c))));

/** @param {Element} node @param {Values} attributes @param {Child[]} children */
function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) if (value !== undefined) node.setAttribute(name, String(value));
  node.append(...nodesOf(children));
  return node;
}

/** @param {string} tag @param {Values} attributes @param {Child[]} children */
export const el = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

/** @param {string} tag @param {Values} attributes @param {Child[]} children */
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Changes only what differs, so focus, selection, scrolling and open details survive a refresh.
 * @param {Element} parent @param {Child[]} children
 */
export function update(parent, children) {
  const old = [...parent.childNodes];
  const wanted = nodesOf(children);
  wanted.forEach((next, i) => {
    const node = old[i];
    if (!node) parent.append(next);
    else if (node.nodeName !== next.nodeName) node.replaceWith(next);
    else if (node instanceof Element && next instanceof Element) updateElement(node, next);
    else if (node.nodeValue !== next.nodeValue) node.nodeValue = next.nodeValue;
  });
  for (const node of old.slice(wanted.length)) node.remove();
}

/** @param {Element} node @param {Element} next */
function updateElement(node, next) {
  for (const name of node.getAttributeNames()) if (name !== "open" && !next.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of next.attributes) if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  if (node instanceof HTMLButtonElement && next instanceof HTMLButtonElement) node.onclick = next.onclick;
  if (node instanceof HTMLFormElement && next instanceof HTMLFormElement) node.onsubmit = next.onsubmit;
  if (node instanceof HTMLInputElement && next instanceof HTMLInputElement) node.value = next.value;
  update(node, [...next.childNodes]);
}

/** "path?a=1", without the empty values. @param {string} path @param {Values} values */
export function withQuery(path, values) {
  const query = new URLSearchParams(Object.entries(values).filter(([, v]) => v).map(([k, v]) => [k, String(v)])).toString();
  return query ? `${path}?${query}` : path;
}

/** @param {Child} text @param {string} view @param {Values} params */
export const link = (text, view, params = {}) => el("a", { href: withQuery("#" + view, params) }, text);

/** @param {string} text @param {string} view @param {Values} params @param {boolean} current */
export const chip = (text, view, params, current) =>
  el("a", { class: "chip", href: withQuery("#" + view, params), "aria-current": String(current) }, text);

/** @param {string} text @param {string} tone */
export const badge = (text, tone) => el("span", { class: "badge " + tone }, text);

/** @param {Child[]} text */
export const note = (...text) => el("p", { class: "note" }, ...text);

/** The whole text with a button that copies it. @param {string | undefined} text */
export const copyable = (text) => text && el("span", {}, el("code", {}, text), el("button", { "data-copy": text }, "Copy"));

/** Rows without a value are left out. @param {[string, Child][]} rows */
export const facts = (rows, style = "card") => el("dl", { class: style },
  ...rows.filter(([, value]) => value || value === 0).flatMap(([name, value]) => [el("dt", {}, name), el("dd", {}, value)]));

/** @param {HTMLElement} button of `copyable` */
export async function copy(button) {
  let done = true;
  try {
    await navigator.clipboard.writeText(button.dataset.copy ?? "");
  } catch { // pages over plain HTTP have no clipboard API
    getSelection()?.selectAllChildren(button.previousSibling ?? button);
    done = document.execCommand("copy");
  }
  toast(done ? "Copied" : "Selected: press Ctrl+C to copy");
}

let toastTimer = 0;

/** @param {string} text */
export function toast(text) {
  byId("toast").textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => byId("toast").replaceChildren(), 4000);
}

/** @param {string} text @param {() => unknown} onclick @returns {Element} */
export const button = (text, onclick, style = "") => Object.assign(el("button", { type: "button", class: `action ${style}` }, text), { onclick });

/** @param {string} label @param {Values} attributes */
export const field = (label, attributes) =>
  el("label", {}, label, el("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes }));

/** @param {Values} attributes @param {(values: Record<string, string>) => unknown} submit @param {Child[]} children */
export function form(attributes, submit, ...children) {
  const node = /** @type {HTMLFormElement} */ (el("form", attributes, ...children));
  node.onsubmit = (event) => {
    event.preventDefault();
    const values = new FormData(/** @type {HTMLFormElement} */ (event.target)); // `update` may have moved this handler
    submit(Object.fromEntries([...values].map(([name, value]) => [name, String(value)])));
  };
  return node;
}

/** @param {Child} text */
export const heading = (text) => el("h2", {}, text);

/** @param {string | undefined} acc */
export const accountLink = (acc) => acc && link(acc, "account", { acc });
