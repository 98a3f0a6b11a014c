// The fields of an item in a form, and the request that they stand for.
import { Problem, parse } from "../api.js";
import { UNITS_MS, visible, visibleJSON } from "../format.js";
import { html } from "../widgets.js";

/** @param {string} detail @param {string} hint */
export const mistake = (detail, hint) => new Problem(400, { detail, hint });

/** @param {FormData} form @param {string} name */
export const typed = (form, name) => String(form.get(name) ?? "").trim();

/** @param {string} label @param {string} name @param {string} [placeholder] @param {string | number} [value] */
export const textField = (label, name, placeholder, value) =>
  html`<label>${label}<input name=${name} placeholder=${placeholder} defaultValue=${value} autocapitalize="off" autocomplete="off" /></label>`;

/** @param {string} label @param {string} name @param {boolean} [checked] */
export const checkbox = (label, name, checked) =>
  html`<label class="choice" key=${name}><input type="checkbox" name=${name} defaultChecked=${checked} />${label}</label>`;

/** Reads a time such as 90s or 1h30m. @param {string} text */
export function parseDuration(text) {
  const part = /(\d+(?:\.\d+)?)\s*(ms|[dhms])\s*/g;
  const hasStrayText = text !== "0" && text.replace(part, "") !== "";
  if (hasStrayText) throw mistake(`"${text}" is not a length of time`, "write it like 90s, 10m or 1h30m");
  const parts = [...text.matchAll(part)].map(([, n, unit]) => Number(n) * UNITS_MS[/** @type {keyof typeof UNITS_MS} */ (unit)]);
  return Math.round(parts.reduce((a, b) => a + b, 0));
}

/**
 * What the fields hold when the form opens.
 * @typedef {Partial<Record<"value" | "format" | "priority" | "delay" | "for" | "needs" | "after", string>>} Initial
 */

/** A string is edited as text, unless a text area would hide or change some of it. @param {unknown} value @returns {Initial} */
export const initialValue = (value) =>
  typeof value === "string" && visible(value) === value && !value.includes("\r")
    ? { value, format: "Text" }
    : { value: visibleJSON(value), format: "JSON" };

/** The options of the field Priority, each as [value, label]. */
const PRIORITIES = Array.from({ length: 10 }, (_, n) => [String(n), { 0: "0 (first)", 5: "5 (default)", 9: "9 (last)" }[n] ?? n]);

/** A form that opens without a priority gets an empty first option. @param {Initial} initial @param {string} [blank] */
function priorityOptions(initial, blank) {
  const choices = initial.priority ? PRIORITIES : [["", blank], ...PRIORITIES];
  return choices.map(([value, label]) => html`<option value=${value} defaultSelected=${value === initial.priority}>${label}</option>`);
}

/**
 * @param {Initial} initial
 * @param {{blank?: string, editing?: boolean}} options `blank` says what an empty field means.
 *   `editing` is set for items that exist, whose delay stays as it is if its field is empty.
 */
export const itemFields = (initial, { blank, editing }) => html`
  <label>Value<textarea name="value" rows="4" placeholder=${blank} defaultValue=${initial.value} spellcheck=${false} /></label>
  <fieldset><legend>The value is</legend>${["Text", "JSON"].map(
    (format) =>
      html`<label class="choice"><input type="radio" name="format" value=${format} defaultChecked=${format === (initial.format ?? "Text")} />${format}</label>`,
  )}</fieldset>
  <div class="fields">
    <label>Priority<select name="priority">${priorityOptions(initial, blank)}</select></label>
    ${textField("Delay (10m, or 0)", "delay", editing ? "unchanged" : "none")}
    ${textField("Assigned to", "for", blank ?? "anybody", initial.for)}
  </div>
  ${textField("Needs: keys that must be done first", "needs", blank ?? "none", initial.needs)}
  ${textField("After: keys or patterns that must have ended first", "after", blank ?? "none", initial.after)}`;

/** Without `JSON.rawJSON`, `parse` cannot keep the digits of a large integer. @param {string} _ @param {unknown} value */
function refuseRounded(_, value) {
  const isRounded = typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER && !("rawJSON" in JSON);
  if (isRounded) throw mistake("this browser would round a number above 2^53", "update the browser, or use the command line");
  return value;
}

/** Parses JSON that is going to be written to the board. @param {string} text @param {string} what @param {string} hint */
export function typedJSON(text, what, hint) {
  try {
    JSON.parse(text, refuseRounded);
    return parse(text);
  } catch (error) {
    throw error instanceof SyntaxError ? mistake(`${what} is not JSON: ${error.message}`, hint) : error;
  }
}

/** @param {FormData} form */
export function valueIn(form) {
  const text = String(form.get("value"));
  return form.get("format") === "JSON" ? typedJSON(text, "the value", "correct it, or choose Text") : text;
}

/** @param {string} text */
export const list = (text) => text.split(/[\s,]+/).filter(Boolean);

/** Returns the members of a request for the fields that the user changed. @param {FormData} form @param {Initial} initial */
export function changesIn(form, initial) {
  /** @template T @param {keyof Initial} name @param {(text: string) => T} read */
  const ifChanged = (name, read) => (typed(form, name) === (initial[name] ?? "") ? undefined : read(typed(form, name)));
  const textChanged = form.get("value") !== (initial.value ?? "");
  const openedWithValue = initial.format !== undefined;
  const formatChanged = openedWithValue && form.get("format") !== initial.format;
  return {
    value: textChanged || formatChanged ? valueIn(form) : undefined,
    priority: ifChanged("priority", Number),
    delay_ms: ifChanged("delay", parseDuration),
    for: ifChanged("for", String),
    needs: ifChanged("needs", list),
    after: ifChanged("after", list),
  };
}
