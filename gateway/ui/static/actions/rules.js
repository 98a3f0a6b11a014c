// The dialogs that change the rule of a queue, which can pause it, limit it, or keep it open for more items.
import { reader } from "../api.js";
import { Action } from "../dialog.js";
import { amount, rateText } from "../format.js";
import { lastChange, ruleBadges } from "../queues.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { budgetFields, budgetsText, changedAmounts, estimatesText, parseWindow } from "./amounts.js";
import { checkbox, mistake, textField, typed } from "./fields.js";
import { LEADS } from "./roles.js";

/**
 * What a dialog has read and shows. `versioned` is false while the cluster is held below feature level 7.
 * @typedef {{rule?: Rule, versioned: boolean}} Shown
 */

/**
 * @typedef {object} Change
 * @property {string} verb
 * @property {string} past
 * @property {(shown: Shown) => unknown} body
 * @property {(form: FormData, rule?: Rule) => object} fields The members of the request, which are only those that the user changed.
 * @property {boolean} [asksForPattern]
 * @property {{pattern: string, group?: string}} [each] The change is about the limits for each group of this pattern, or of one group.
 * @property {(shown: Shown) => string | undefined} [obstacle] Why the change cannot be made at all.
 * @property {(other: Rule) => unknown} [stillApplies] Whether another rule may keep the change from having its effect.
 */

/** @param {Rule} rule */
const summary = (rule) => html`<p class="key">${rule.pattern}</p>${ruleBadges(rule)}`;

/**
 * @param {Change} change @param {string} pattern @param {Answer<"setQueueRule", "changed"> & {rules?: Rule[]}} answer
 * @returns {string | DialogContent}
 */
function outcome({ verb, past, stillApplies, each }, pattern, { changed, rules = [] }) {
  let title = changed ? `${past} ${pattern}.` : `The rule of ${pattern} was like that already.`;
  for (const rule of rules) if (rule.budgets?.some((b) => b.stops)) title += ` ${rule.pattern} has spent its budget; Limit raises it.`;
  const others = rules.filter((other) => !other.group && other.pattern !== (each?.pattern ?? pattern) && stillApplies?.(other));
  const warning = rules.find((own) => own.pattern === pattern)?.warning;
  if (warning)
    return { title, verb, body: html`<p class="notice warn" role="alert">Now ${warning}.</p>`, brief: `${title} Now ${warning}.` };
  if (!others.length) return title;
  const rest = html`<p class="notice warn" role="alert">Other rules still apply to some or all of its items.</p>
    ${others.map((other) => html`<div>${summary(other)}</div>`)}`;
  return { title, verb, body: rest, brief: `${title} Other rules still apply: ${others.map((other) => other.pattern).join(", ")}` };
}

/**
 * The limits for each group come in the form of a rule, so that the same fields edit them.
 * @param {Change} change @param {string | undefined} pattern @param {Rule[]} rules @returns {Rule | undefined}
 */
function ruleToChange({ each }, pattern, rules) {
  const rule = rules.find((own) => own.pattern === pattern && own.each_of === (each?.group && each.pattern));
  if (!rule || !each || each.group) return rule;
  const { max_running, rate, budgets } = rule.each ?? {};
  return { ...rule, max_running, rate, budgets, fair: false, running: 0, recent_grants: 0, holds_back: undefined, each: undefined };
}

/**
 * Reads the rule and shows it. The request names its version, so the board refuses if somebody has changed the rule since.
 * @param {Change} change
 * @param {string | undefined} shownPattern It is undefined until the user has typed one, if the change asks for that.
 * @param {Session} session
 * @returns {Promise<DialogContent>}
 */
async function dialog(change, shownPattern, session) {
  const { verb, asksForPattern } = change;
  /** @type {Answer<"listQueueRules", "versioned"> & {rules: Rule[]}} */
  const { rules, versioned = false } = await reader(session.board)("queues", { pattern: shownPattern ?? session.scope });
  const rule = ruleToChange(change, shownPattern, rules);
  const obstacle = change.obstacle?.({ rule, versioned });
  if (obstacle) return { title: `You cannot ${verb.toLowerCase()} ${shownPattern}`, verb, body: html`<p>${obstacle}</p>` };
  let pattern = shownPattern ?? "";
  return {
    title: asksForPattern ? verb : `${verb} ${shownPattern}?`,
    verb,
    body: html`${rule && html`<div role="group" aria-label="The present rule">${summary(rule)}${lastChange(rule)}</div>`}
      ${change.body({ rule, versioned })}${textField("Reason", "reason")}`,
    again: () => dialog(change, pattern, session),
    run: async (form, write) => {
      if (asksForPattern) pattern = typed(form, "pattern");
      const version = (pattern === shownPattern && rule?.version) || 0; // 0 stands for no rule
      const request = { pattern, ...change.fields(form, rule), reason: typed(form, "reason"), if_version: versioned ? version : undefined };
      return outcome(change, pattern, await write("queues", change.each ? { ...request, ...change.each, each: true } : request));
    },
  };
}

/** @param {Change} change @param {string} [pattern] @param {boolean} [quiet] */
const button = (change, pattern, quiet) =>
  h(Action, { label: change.verb, subject: pattern, roles: LEADS, quiet, dialog: (session) => dialog(change, pattern, session) });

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
  body: () => html`<p>${effect}</p>`,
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

/** The text with which the fields for the running limit and the rate open. @param {Rule} [rule] */
const paceTexts = (rule) => ({ running: String(rule?.max_running ?? ""), rate: rule?.rate ? rateText(rule.rate) : "" });

/** @param {Rule} [rule] @param {boolean} [versioned] */
const amountFields = (rule, versioned) => html`<div class="fields">
  <label>Most items at a time<input name="running" type="number" min="0" placeholder="no limit" defaultValue=${paceTexts(rule).running} /></label>
  ${textField("Rate (100/m, or 5/10s)", "rate", "no limit", paceTexts(rule).rate)}
</div>
${budgetFields(rule, versioned)}
<p><small>With an estimate, a new budget need not learn what a job costs before it starts several.</small></p>`;

/** @param {Rule} [rule] @param {boolean} [versioned] */
const limitFields = (rule, versioned) =>
  html`${amountFields(rule, versioned)}${checkbox("Fair: groups of items take turns", "fair", Boolean(rule?.fair))}`;

/** @param {string} text */
function parseRate(text) {
  if (["", "0", "none"].includes(text)) return { count: 0 };
  const [, count, per] = /^(\d+)\s*\/(.+)$/.exec(text) ?? [];
  if (!per) throw mistake(`"${text}" is not a rate`, "write it like 100/m or 5/10s, or leave it empty for no limit");
  return { count: Number(count), per_ms: parseWindow(per) };
}

/** @param {FormData} form @param {Rule} [rule] */
function changedLimits(form, rule) {
  const shown = paceTexts(rule);
  const [running, rate] = [typed(form, "running"), typed(form, "rate")];
  return {
    max_running: running === shown.running ? undefined : Number(running),
    rate: rate === shown.rate ? undefined : parseRate(rate),
    budget: changedAmounts(budgetsText(rule), typed(form, "budget")),
    per_job: changedAmounts(estimatesText(rule), typed(form, "per_job")),
    fair: form.has("fair") === Boolean(rule?.fair) ? undefined : form.has("fair"),
  };
}

/** @param {object} fields @param {string} detail @param {string} hint */
function unlessEmpty(fields, detail, hint) {
  if (Object.values(fields).every((field) => field === undefined)) throw mistake(detail, hint);
  return fields;
}

/** @type {Change} */
const LIMIT = {
  verb: "Limit",
  past: "Set the limits of",
  body: ({ rule, versioned }) =>
    html`<p>The limits count across all workers. Items of other queues pass by. An empty field removes its limit.</p>${limitFields(rule, versioned)}`,
  fields: (form, rule) => unlessEmpty(changedLimits(form, rule), "the rule is like that already", "change a field, or close this dialog"),
  stillApplies: (other) => other.max_running || other.rate || other.budgets,
};

/** @type {Change} */
const ADD = {
  verb: "Add a rule",
  past: "Set the rule of",
  asksForPattern: true,
  body: ({ rule }) => html`${rule && html`<p>${rule.pattern} has this rule already. Only the fields that you fill in will change.</p>`}
    <label>Key pattern<input name="pattern" placeholder="claims/gpu-*" required autocapitalize="off" /></label>
    ${limitFields()}${checkbox("Paused: none of its items starts", "paused")}${checkbox("Open: more items are coming", "open")}`,
  fields: (form) => {
    const fields = { ...changedLimits(form), paused: form.has("paused") || undefined, open: form.has("open") || undefined };
    return unlessEmpty(fields, "the rule says nothing", "set a limit, or tick a box");
  },
};

/** @param {QueueBudget} budget @param {boolean} isOnlyOne */
function resetChoice({ text, spent, stops }, isOnlyOne) {
  const nameAndWindow = text.replace(/=[^/]+/, "");
  return html`<label key=${nameAndWindow} class="choice">
    <input type="checkbox" name="reset" value=${nameAndWindow} defaultChecked=${isOnlyOne || stops} />${text}, with ${amount(spent)} spent so far</label>`;
}

/** @type {Change} */
const RESET = {
  verb: "Reset",
  past: "Reset the chosen budgets of",
  obstacle: ({ rule, versioned }) => {
    if (!rule?.budgets) return "This rule has no budget any more.";
    if (!versioned)
      return "A reset needs feature level 7, and this cluster is held below it. With Limit, you can raise the budget or remove it.";
  },
  body: ({ rule: { budgets = [] } = {} }) =>
    html`<p>Each budget that you tick forgets what it has spent, so jobs can spend its whole amount again.</p>
      ${budgets.map((budget) => resetChoice(budget, budgets.length === 1))}`,
  fields: (form) => unlessEmpty({ reset: form.getAll("reset").join() || undefined }, "no budget is ticked", "tick those to reset"),
};

/** @param {string} pattern @returns {Change} */
const limitEach = (pattern) => ({
  ...LIMIT,
  verb: "Limit each",
  past: "Set the limits for each group of",
  each: { pattern },
  body: ({ rule, versioned }) =>
    html`<p>These limits apply to each group apart. A group is the keys that share the segment at the first star.</p>
      ${amountFields(rule, versioned)}`,
});

/** @type {Change} */
const LIMIT_GROUP = {
  ...LIMIT,
  body: ({ rule, versioned }) =>
    html`<p>What you change here no longer follows the default for each group. An empty field removes its limit.</p>
      ${amountFields(rule, versioned)}`,
};

const INHERIT = toggle("Use default", "Restored the default limits of", "The group loses its own limits. What it has spent still counts.", {
  inherit: true,
});

/** @param {Rule} rule of a group */
export function groupActions({ pattern, each_of = "", group, budgets, own }) {
  const action = (/** @type {Change} */ change) =>
    button({ ...change, each: { pattern: each_of, group } }, pattern, change !== LIMIT_GROUP);
  return html`<span class="actions">${action(LIMIT_GROUP)}${budgets && action(RESET)}${own && action(INHERIT)}</span>`;
}

/** @param {string} pattern @param {Rule} [rule] */
export const pauseAction = (pattern, rule) => button(rule?.paused ? RESUME : PAUSE, pattern);

/** @param {Rule} rule */
export const budgetActions = (rule) =>
  rule.group ? groupActions(rule) : html`<span class="actions">${button(LIMIT, rule.pattern)}${button(RESET, rule.pattern, true)}</span>`;

/** Whether the first star of a pattern is a whole segment, with more segments behind it. @param {string} pattern */
const hasGroups = (pattern) => /^(?:[^*]*\/)?\*\//.test(pattern);

/** @param {QueueRow} row */
export function ruleActions({ pattern, rule }) {
  if (rule?.group) return groupActions(rule);
  const mayLimitEach = rule?.each || (rule && hasGroups(pattern));
  return html`<span class="actions">
    ${pauseAction(pattern, rule)}${button(LIMIT, pattern, true)}${mayLimitEach && button(limitEach(pattern), pattern, true)}
    ${rule?.budgets && button(RESET, pattern, true)}${button(rule?.open ? FINISH : OPEN, pattern, true)}
  </span>`;
}

export const addRuleAction = () => button(ADD);
