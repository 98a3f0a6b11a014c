// Numbers, times and values as text.

export const number = new Intl.NumberFormat("en", { maximumFractionDigits: 1 }).format;

/** @param {number} n @param {string} noun */
export const plural = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

/** @param {number} ms */
export function duration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  const [m, h, d] = [60, 3600, 86400].map((unit) => Math.floor(s / unit));
  if (d) return `${d}d ${h % 24}h`;
  if (h) return `${h}h ${m % 60}m`;
  return m ? `${m}m ${s % 60}s` : `${s}s`;
}

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(n || 1) / 10));
  return `${number(n / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

const INVISIBLE = /(?![\n\t]|\r\n)[\p{Cc}\p{Bidi_Control}\u200b\u2060-\u2064\ufeff\u{e0000}-\u{e007f}]/gu;

/** Spells out the characters that would hide or reorder an agent's text. @param {string} text */
export const visible = (text = "") => text.replace(INVISIBLE, (c) => `\\u{${c.codePointAt(0)?.toString(16)}}`);

/** Spells them out with JSON's own escapes, so that the text still parses to the same value. @param {unknown} value */
export const visibleJSON = (value) =>
  JSON.stringify(value, null, 2).replace(INVISIBLE, (c) =>
    c.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`),
  );

/** @param {unknown} value */
export const valueText = (value) => (typeof value === "string" || value === undefined ? visible(value) : visibleJSON(value));
