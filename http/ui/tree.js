// The supervision tree as the rows of a table. Branches fold; the address has those that the user has toggled.
import { whole } from "./format.js";

/**
 * @import {Actor} from "./api.js"
 * @typedef {Actor & {label: string, toggle?: import("./dom.js").Values}} Branch
 */

const mostUnfolded = 12;

/** @param {Actor} actor */
export const isAiling = (actor) => ["failed", "stuck"].includes(actor.state);

/** With all below it. @param {Actor} actor @returns {Actor[]} */
export const flattened = (actor) => [actor, ...(actor.children ?? []).flatMap(flattened)];

/** @param {string | undefined} text @returns {string[]} */
function pathsIn(text) {
  try {
    return [...JSON.parse(text ?? "[]")];
  } catch { // an address that was edited
    return [];
  }
}

/** @param {Actor} root @param {Record<string, string | undefined>} params */
export function treeRows(root, params) {
  const toggled = pathsIn(params.toggled);
  /** @type {Branch[]} */
  const rows = [];
  /** @param {Actor} actor @param {string} path @param {string} stem before its name @param {string} indent of its children */
  function add(actor, path, stem, indent) {
    const { children = [] } = actor;
    const below = flattened(actor).slice(1);
    const usual = !path || children.length <= mostUnfolded || below.some((a) => a.restarts > 0 || isAiling(a));
    const isOpen = usual !== toggled.includes(path);
    if (children.length === 0) {
      rows.push({ ...actor, label: stem + actor.name });
      return;
    }
    const others = toggled.includes(path) ? toggled.filter((one) => one !== path) : [...toggled, path];
    rows.push({ ...actor, toggle: { ...params, toggled: others.length > 0 ? JSON.stringify(others) : undefined },
      label: isOpen ? `${stem}\u25be ${actor.name}` : `${stem}\u25b8 ${actor.name} (${whole(below.length)})` });
    if (!isOpen) return;
    children.forEach((child, i) => {
      const isLast = i === children.length - 1;
      add(child, `${path}/${child.name}`, indent + (isLast ? "\u2514 " : "\u251c "), indent + (isLast ? "  " : "\u2502 "));
    });
  }
  add(root, "", "", "");
  return rows;
}
