// The dialogs that change the rule of a queue, which can pause it, limit it, or keep it open for more items.
import { Action } from "../dialog.js";
import { rateText } from "../format.js";
import { ruleBadges } from "../queues.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { checkbox, mistake, parseDuration, textField, typed } from "./fields.js";
import { LEADS } from "./roles.js";

/**
 * @typedef {object} Change
 * @property {string} verb
 * @property {string} past
 * @property {unknown} body
 * @property {(form: FormData) => object} fields
 * @property {(other: Rule) => unknown} [stillApplies] Whether another rule may keep the change from having its effect.
 */

/**
 * @param {Change} change
 * @param {string | undefined} pattern The queue's pattern. If it is undefined, the user types one into the form.
 * @returns {DialogContent}
 */
const dialog = ({ verb, past, body, fields, stillApplies }, pattern) => ({
  title: pattern ? `${verb} ${pattern}?` : verb,
  verb,
  body: html`${body}${textField("Reason", "reason")}`,
  run: async (form, write) => {
    const request = { pattern: pattern ?? typed(form, "pattern"), ...fields(form), reason: typed(form, "reason") };
    /** @type {Answer<"setQueueRule", "changed"> & {rules: Rule[]}} */
    const { changed, rules } = await write("queues", request);
    let title = changed ? `${past} ${request.pattern}.` : `The rule of ${request.pattern} was like that already.`;
    for (const rule of rules) if (rule.budgets?.some((b) => b.stops)) title += ` ${rule.pattern} has spent its budget; Limit raises it.`;
    const others = rules.filter((other) => other.pattern !== request.pattern && stillApplies?.(other));
    const warning = rules.find((own) => own.pattern === request.pattern)?.warning;
    if (warning)
      return { title, verb, body: html`<p class="notice warn" role="alert">Now ${warning}.</p>`, brief: `${title} Now ${warning}.` };
    if (!others.length) return title;
    const rest = html`<p class="notice warn" role="alert">Other rules still apply to some or all of its items.</p>
      ${others.map((other) => html`<div><p class="key">${other.pattern}</p>${ruleBadges(other)}</div>`)}`;
    return { title, verb, body: rest, brief: `${title} Other rules still apply: ${others.map((other) => other.pattern).join(", ")}` };
  },
});

/** @param {Change} change @param {string} [pattern] @param {boolean} [quiet] */
const button = (change, pattern, quiet) =>
  h(Action, { label: change.verb, subject: pattern, roles: LEADS, quiet, dialog: () => dialog(change, pattern) });

/**
 * @param {string} verb
 * @param {string} past
 * @param {string} effect
 * @param {object} fields
 * @param {Change["stillApplies"]} [stillApplies]
 * @returns {Change}
 */
const toggle = (verb, past, effect, fields, stillApplies) => ({
  verb,
  past,
  body: html`<p>${effect}</p>`,
  fields: () => fields,
  stillApplies,
});

const PAUSE = toggle("Pause", "Paused", "None of its items starts until you resume it. Held items finish.", { paused: true });
const RESUME = toggle("Resume", "Resumed", "Workers can claim its items again.", { paused: false }, (other) => other.paused);
const OPEN = toggle("Open", "Opened", "More items are coming. Workers and last steps keep waiting, even when the queue is empty.", {
  open: true,
});
const FINISH = toggle(
  "Finish",
  "Finished",
  "No more items are coming. Workers that run until the queue is empty stop after its last item, and last steps can start.",
  { open: false },
  (other) => other.open,
);

/** @param {Rule} [rule] */
const limitFields = (rule) => html`<div class="fields">
  <label>Most items at a time<input name="running" type="number" min="0" placeholder="no limit" defaultValue=${rule?.max_running} /></label>
  ${textField("Rate (100/m, or 5/10s)", "rate", "no limit", rule?.rate && rateText(rule.rate))}
</div>
${textField("Budgets (usd=50, tokens=90000/m)", "budget", "no budget", budgetsText(rule))}
${textField("Estimated cost of one job (usd=1)", "per_job", "no estimate", estimatesText(rule))}
<p><small>Without an estimate, every free slot starts a job before a new budget knows what one costs.</small></p>
${checkbox("Fair: groups of items take turns", "fair", rule?.fair)}`;

/** @param {Rule} [rule] */
const budgetsText = (rule) => rule?.budgets?.map((budget) => budget.text).join(", ") ?? "";

/** Lists the estimated costs of one job. Budgets of the same name share one estimate, so it is listed once. @param {Rule} [rule] */
function estimatesText(rule) {
  const texts = rule?.budgets?.flatMap(({ name, per_job }) => (per_job ? [`${name}=${JSON.stringify(per_job)}`] : []));
  return [...new Set(texts)].join(", ");
}

/**
 * Returns the text that changes a list of amounts such as "usd=50, tokens=9000/m". It sets each earlier amount to none, and then
 * adds the new ones. The node takes the last mention of an amount, so this removes only those that the user has deleted.
 * @param {string} before @param {string} now
 */
function changedAmounts(before, now) {
  return now === before ? undefined : [before.replaceAll(/=[^/,]+/g, "=none"), now].filter(Boolean).join();
}

/** @param {FormData} form @param {Rule} [rule] */
function budgetAndFair(form, rule) {
  return {
    budget: changedAmounts(budgetsText(rule), typed(form, "budget")),
    per_job: changedAmounts(estimatesText(rule), typed(form, "per_job")),
    fair: form.has("fair") === Boolean(rule?.fair) ? undefined : form.has("fair"),
  };
}

/** @param {string} text */
function parseRate(text) {
  if (["", "0", "none"].includes(text)) return { count: 0 };
  const [, count, per] = /^(\d+)\s*\/\s*([\d.]*(?:ms|[dhms]))$/.exec(text) ?? [];
  if (!per) throw mistake(`"${text}" is not a rate`, "write it like 100/m or 5/10s, or leave it empty for no limit");
  return { count: Number(count), per_ms: parseDuration(/^\d/.test(per) ? per : `1${per}`) };
}

/** @param {Rule} [rule] @returns {Change} */
const limit = (rule) => ({
  verb: "Limit",
  past: "Set the limits of",
  body: html`<p>The limits count across all workers. Items of other queues pass by. An empty field removes its limit.</p>${limitFields(rule)}`,
  fields: (form) => ({ max_running: Number(typed(form, "running")), rate: parseRate(typed(form, "rate")), ...budgetAndFair(form, rule) }),
  stillApplies: (other) => other.max_running || other.rate || other.budgets,
});

/** Adding a rule sends only the fields that were filled in, since the pattern may have a rule already. @type {Change} */
const ADD = {
  verb: "Add a rule",
  past: "Set the rule of",
  body: html`<label>Key pattern<input name="pattern" placeholder="claims/gpu-*" required autocapitalize="off" /></label>
    ${limitFields()}${checkbox("Paused: none of its items starts", "paused")}${checkbox("Open: more items are coming", "open")}`,
  fields: (form) => {
    const fields = {
      max_running: typed(form, "running") ? Number(typed(form, "running")) : undefined,
      rate: typed(form, "rate") ? parseRate(typed(form, "rate")) : undefined,
      ...budgetAndFair(form),
      paused: form.has("paused") || undefined,
      open: form.has("open") || undefined,
    };
    if (Object.values(fields).every((field) => field === undefined)) throw mistake("the rule says nothing", "set a limit, or tick a box");
    return fields;
  },
};

/** @param {string} pattern @param {Rule} [rule] */
export const pauseAction = (pattern, rule) => button(rule?.paused ? RESUME : PAUSE, pattern);

/** @param {Rule} rule */
export const limitAction = (rule) => button(limit(rule), rule.pattern);

/** @param {QueueRow} row */
export const ruleActions = ({ pattern, rule }) =>
  html`<span class="actions">${pauseAction(pattern, rule)}${button(limit(rule), pattern, true)}${button(rule?.open ? FINISH : OPEN, pattern, true)}</span>`;

export const addRuleAction = () => button(ADD);
