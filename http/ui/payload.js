// The bytes of a message as text, JSON or hex.

const mostIndents = 20;

/** @param {string} encoded base64 @param {number} most bytes */
export const decode = (encoded, most = Infinity) =>
  Uint8Array.from(atob(encoded.slice(0, 4 * Math.ceil(most / 3))).slice(0, most), (c) => c.charCodeAt(0));

/** Returns the text's UTF-8 in base64. @param {string} text */
export const encode = (text) => btoa(Array.from(new TextEncoder().encode(text), (n) => String.fromCharCode(n)).join(""));

/** @param {string} encoded base64 */
export const sizeOf = (encoded) => (encoded.length / 4) * 3 - (encoded.endsWith("==") ? 2 : Number(encoded.endsWith("=")));

/** Escapes the characters that are invisible, or that would turn the text around. @param {string} text */
export const visible = (text) => text.replace(/(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}\u200b\ufeff]/gu,
  (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** A character that the cut has split is left out. @param {Uint8Array} data @param {boolean} isCut */
export const asText = (data, isCut) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(data, { stream: isCut });

/** @param {string} text */
export const isBinary = (text) => /(?![\t\n\r])[\p{Cc}\ufffd]/u.test(text);

/** Nothing if it is no JSON. Printing the parsed value would round large numbers and drop repeated keys. @param {string} text */
export function asJson(text) {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const line = (/** @type {number} */ step) => "\n" + "  ".repeat(Math.min(mostIndents, depth += step));
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + line(1);
    if (token === "}" || token === "]") return line(-1) + token;
    return token === "," ? token + line(0) : token === ":" ? ": " : token.trim();
  });
}

/** @param {Uint8Array} data */
const hexPairs = (data) => [...data].map((n) => n.toString(16).padStart(2, "0")).join(" ");

/** @param {Uint8Array} data */
export const asHex = (data) => Array.from({ length: Math.ceil(data.length / 16) }, (_, i) => {
  const row = data.subarray(16 * i, 16 * i + 16);
  return `${(16 * i).toString(16).padStart(6, "0")}  ${hexPairs(row).padEnd(47)}  ${String.fromCharCode(...row).replace(/[^ -~]/g, ".")}`;
}).join("\n");

/** The beginning, on one line. @param {string} encoded base64 */
export function preview(encoded) {
  const [size, data] = [sizeOf(encoded), decode(encoded, 120)];
  const text = asText(data, size > data.length);
  if (isBinary(text)) return `hex ${hexPairs(data.subarray(0, 12))}${size > 12 ? "\u2026" : ""}`;
  return visible(text.replace(/[ \t\r\n]+/g, " ")) + (size > data.length ? "\u2026" : "");
}

/** In their order, with repeats. @param {string} encoded a header block in base64 @returns {[string, string][]} */
export const headersOf = (encoded) => asText(decode(encoded), false).split("\r\n").slice(1).filter(Boolean).map((line) => {
  const [name] = line.split(":", 1);
  return [visible(name), visible(line.slice(name.length + 1).trim())];
});
