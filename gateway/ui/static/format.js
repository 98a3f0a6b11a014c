// Numbers, times and values as text.

export const number = new Intl.NumberFormat("en", { maximumFractionDigits: 1 }).format;

const precise = new Intl.NumberFormat("en", { maximumFractionDigits: 2, maximumSignificantDigits: 3, roundingPriority: "morePrecision" });

/**
 * Formats an amount that a job has reported, which may be as small as a fraction of a cent.
 * The value may be raw JSON instead of a number (see `parse` in api.js), so it goes through `JSON.stringify`.
 * @param {Sums[string]} value
 */
export const amount = (value) => precise.format(Number(JSON.stringify(value)));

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

/** The time of day in the browser's zone. @param {number | string} time */
export const clock = (time, seconds = false) => new Date(time).toTimeString().slice(0, seconds ? 8 : 5);

/** @param {number | string} time */
const dayOf = (time) => new Date(time).toLocaleDateString("en", { month: "short", day: "numeric" });

/** @param {number | string} [time] */
export const moment = (time, seconds = true) => time && `${dayOf(time)}, ${clock(time, seconds)}`;

/** Such as "Mar 3, 22:10 to 23:40". @param {number | string} [from] @param {number | string} [to] */
export function period(from, to, seconds = false) {
  if (!from || !to) return from ? `since ${moment(from, seconds)}` : to && `until ${moment(to, seconds)}`;
  return `${moment(from, seconds)} to ${dayOf(from) === dayOf(to) ? clock(to, seconds) : moment(to, seconds)}`;
}

/** The units in which a person types a time, largest first. */
export const UNITS_MS = { d: 86400000, h: 3600000, m: 60000, s: 1000, ms: 1 };

/** A setting such as 90s, which must not be rounded. @param {number} ms */
export function exactDuration(ms) {
  const [unit, size] = Object.entries(UNITS_MS).find(([, size]) => ms % size === 0) ?? ["ms", 1];
  return `${ms / size}${unit}`;
}

/** @param {Rate} rate */
export const rateText = ({ count, per_ms }) => `${count}/${exactDuration(per_ms).replace(/^1(?=\D)/, "")}`;

/** A measured rate, in the smallest unit that does not round it to nothing. @param {number} perSecond */
export function pace(perSecond) {
  if (perSecond >= 1 || !perSecond) return `${number(perSecond)} / s`;
  return perSecond >= 1 / 60 ? `${number(perSecond * 60)} / min` : `${number(perSecond * 3600)} / h`;
}

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(n || 1) / 10));
  return `${number(n / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {string} ref */
export const shortRef = (ref) => ref.replace(/^kv:/, "");

const INVISIBLE = /(?![\n\t]|\r\n)[\p{Cc}\p{Bidi_Control}\u200b\u2060-\u2064\ufeff\u{e0000}-\u{e007f}]/gu;

// No writing system stacks this many combining marks on a letter. A browser would draw them over the lines above and below.
const STACKED = /(?<=\p{M}{2})\p{M}{7,}/gu;

/** @param {string} character */
const spelledOut = (character) => `\\u{${character.codePointAt(0)?.toString(16)}}`;

/** Spells out the characters that would hide, cover or reorder an agent's text. @param {string} text */
export const visible = (text = "") => text.replace(INVISIBLE, spelledOut).replace(STACKED, (marks) => `[+${[...marks].length} marks]`);

/** Like `visible`, but also spells out tabs and line breaks, which would pass for a space or a second path. @param {string} path */
export const visiblePath = (path) => visible(path).replace(/[\t\n\r\u2028\u2029]/g, spelledOut);

/** The path of a shared file, without the folder that all of them are in. @param {string} path */
export const sharedPath = (path) => visible(path.replace("/shared_memory/", ""));

/** @param {string} text */
const escaped = (text) => text.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** Like `visible`, but with JSON's own escapes, so that the text still parses to the same value. @param {unknown} value */
export const visibleJSON = (value) => JSON.stringify(value, null, 2).replace(INVISIBLE, escaped).replace(STACKED, escaped);

/** @param {unknown} value */
export const valueText = (value) => (typeof value === "string" || value === undefined ? visible(value) : visibleJSON(value));
