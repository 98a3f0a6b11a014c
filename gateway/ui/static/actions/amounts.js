// The fields that edit a list of amounts, such as the budgets "usd=50, tokens=9000/m", and the changes that their text stands for.
import { amount } from "../format.js";
import { useState } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { mistake, parseDuration } from "./fields.js";

/** @typedef {{name: string, window: string, text: string}} Amount `window` is empty, or begins with its slash. */

/** Reads what follows the slash of a rate or a budget, such as m, day or 10s. @param {string} text */
export function parseWindow(text) {
  const short = text.trim().replace(/(sec|min|hr|hour|day)[a-z]*$/i, (word) => word[0].toLowerCase());
  return parseDuration(/^\d/.test(short) ? short : `1${short}`);
}

/** To a budget, the letter case of a name does not matter. @param {string} a @param {string} b */
const isSameName = (a, b) => a.toLowerCase() === b.toLowerCase();

/**
 * Returns the amounts of a list, under keys that stand for their names and windows. An amount of none is left out.
 * @param {string} list @param {string[]} [known] The names whose spelling to keep. @returns {Map<string, Amount>}
 */
function parseAmounts(list, known = []) {
  const amounts = new Map();
  for (const part of list.split(",").filter((part) => part.trim())) {
    const [, written, value, window = ""] = /^\s*([^=\s]+)\s*=\s*([^/\s]+)\s*(\/.+)?$/.exec(part) ?? [];
    if (!value)
      throw mistake(`"${part.trim()}" is not a budget or an estimate`, "write it like usd=1000, with commas only between several");
    const name = known.includes(written) ? written : (known.find((other) => isSameName(other, written)) ?? written);
    const key = `${name}/${window && parseWindow(window.slice(1))}`;
    if (value.toLowerCase() === "none") amounts.delete(key);
    else amounts.set(key, { name, window: window.trim(), text: `${name}=${value}${window.trim()}` });
  }
  return amounts;
}

/** Compares what the user has typed with what the field showed. Each list has pairs of a key and an Amount. @param {string} shown @param {string} text */
function editsOf(shown, text) {
  const before = parseAmounts(shown);
  const names = [...before.values()].map(({ name }) => name);
  const after = parseAmounts(text, names);
  return {
    removed: [...before].filter(([key]) => !after.has(key)),
    added: [...after].filter(([key]) => !before.has(key)),
    changed: [...after].filter(([key, { text }]) => before.has(key) && before.get(key)?.text !== text),
  };
}

/** The same for text that may be half typed, which has no edits yet. @param {string} shown @param {string} text */
function editsSoFar(shown, text) {
  try {
    return editsOf(shown, text);
  } catch {
    return undefined;
  }
}

/** Returns the text for a request, which names only the amounts that the user has edited. @param {string} shown @param {string} text */
export function changedAmounts(shown, text) {
  const { removed, added, changed } = editsOf(shown, text);
  const removals = removed.map(([, { name, window }]) => `${name}=none${window}`);
  return [...removals, ...[...changed, ...added].map(([, { text }]) => text)].join() || undefined;
}

/**
 * Repeats the user's edits on a list that somebody else has changed meanwhile. Otherwise the text would undo that change.
 * @param {string} text @param {string} editedFrom @param {string} shown
 */
function withEdits(text, editedFrom, shown) {
  const edits = editsSoFar(editedFrom, text);
  if (!edits) return text;
  const amounts = new Map([...parseAmounts(shown), ...edits.changed, ...edits.added]);
  for (const [key] of edits.removed) amounts.delete(key);
  return [...amounts.values()].map(({ text }) => text).join(", ");
}

/** @param {{label: string, name: string, placeholder: string, shown: string, below?: (text: string) => unknown}} props */
function AmountsField({ label, name, placeholder, shown, below }) {
  const [edit, setEdit] = useState({ text: shown, from: shown });
  const text = edit.from === shown ? edit.text : withEdits(edit.text, edit.from, shown);
  const onInput = (/** @type {{currentTarget: HTMLInputElement}} */ event) => setEdit({ text: event.currentTarget.value, from: shown });
  // The text is the field's default too. Otherwise the dialog would put the earlier text back after a refusal.
  return html`<label>${label}<input name=${name} placeholder=${placeholder} value=${text} defaultValue=${text} onInput=${onInput} autocapitalize="off" autocomplete="off" /></label>
    ${below?.(text)}`;
}

/** @param {Rule} [rule] */
export const budgetsText = (rule) => rule?.budgets?.map((budget) => budget.text).join(", ") ?? "";

/** Lists the estimated costs of one job. Budgets of the same name share one estimate, so it is listed once. @param {Rule} [rule] */
export function estimatesText(rule) {
  const texts = rule?.budgets?.flatMap(({ name, per_job }) => (per_job ? [`${name}=${JSON.stringify(per_job)}`] : []));
  return [...new Set(texts)].join(", ");
}

/**
 * Says what becomes of the sum of each budget that the text lacks. The form cannot be sent until the user agrees to each loss.
 * @param {string} text @param {Rule | undefined} rule @param {boolean} windowsKeepSums
 */
function fateOfSums(text, rule, windowsKeepSums) {
  const { removed = [], added = [] } = editsSoFar(budgetsText(rule), text) ?? {};
  return removed.map(([key, old]) => {
    const spent = amount(rule?.budgets?.find((budget) => budget.text === old.text)?.spent ?? 0);
    const [, heir] = added.find(([, { name }]) => isSameName(name, old.name)) ?? [];
    if (heir && windowsKeepSums) {
      const part = heir.window && ", as far as it lies within the new window";
      return html`<p key=${key}><small>${heir.text} takes over what ${old.text} has spent (${spent} so far)${part}.</small></p>`;
    }
    return html`<label key=${key} class="choice notice warn">
      <input type="checkbox" required />Remove the budget ${old.text}, and forget what it has spent (${spent} so far)</label>`;
  });
}

/** @param {Rule} [rule] @param {boolean} [windowsKeepSums] False while the cluster is held below feature level 7. */
export const budgetFields = (rule, windowsKeepSums = false) => [
  h(AmountsField, {
    label: "Budgets (usd=50, tokens=90000/m)",
    name: "budget",
    placeholder: "no budget",
    shown: budgetsText(rule),
    below: (text) => fateOfSums(text, rule, windowsKeepSums),
  }),
  h(AmountsField, { label: "Estimated cost of one job (usd=1)", name: "per_job", placeholder: "no estimate", shown: estimatesText(rule) }),
];
