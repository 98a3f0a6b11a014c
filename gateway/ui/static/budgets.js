// The queues whose budget, a limit on money or tokens, needs a person's attention.
import { budgetActions } from "./actions/rules.js";
import { plural, UNITS_MS } from "./format.js";
import { isSpent, ruleBadges } from "./queues.js";
import { href } from "./route.js";
import { html, itemsLink, table } from "./widgets.js";

/** A queue resumes by itself as a window moves on, but somebody may not want to wait for a long one. @param {QueueBudget} budget */
const fillsLongWindow = (budget) => (budget.per_ms ?? 0) >= UNITS_MS.h && isSpent(budget);

/**
 * Whether jobs have ended without reporting their cost, and none has reported any.
 * The node sends `reported` only if `spent` includes estimates. Otherwise the two are the same.
 * @param {QueueBudget} budget
 */
const isBlind = ({ unreported, spent, reported = spent }) => unreported > 0 && !reported;

/** @param {QueueBudget} budget */
const needsPerson = (budget) => budget.stops || fillsLongWindow(budget) || isBlind(budget);

/**
 * The rules of the queues and groups that have ready items and such a budget. `unlisted` counts the further groups of each rule.
 * @param {QueueRow[]} rows
 */
export function budgetsInNeed(rows) {
  const rules = rows
    .flatMap(({ rule, waitingGroups }) => (rule ? [rule, ...(waitingGroups?.groups ?? [])] : []))
    .filter((rule) => rule.counts?.ready && rule.budgets?.some(needsPerson));
  const unlisted = rows
    .map(({ pattern, waitingGroups: { groups, total = 0 } = { groups: [] } }) => ({ pattern, all: total, more: total - groups.length }))
    .filter(({ more }) => more > 0);
  return { rules, unlisted, total: unlisted.reduce((sum, { more }) => sum + more, rules.length) };
}

/** @param {ReturnType<typeof budgetsInNeed>} budgets */
export const budgetTable = ({ rules, unlisted }) => [
  ruleTable(rules),
  unlisted.map(
    ({ pattern, all }) =>
      html`<footer key=${pattern}><a href=${href("queues", { groups: pattern, only: "waiting" })}>Show all ${plural(all, "group")} of ${pattern} that wait for a budget</a></footer>`,
  ),
];

/** @param {Rule[]} rules */
const ruleTable = (rules) =>
  table(rules, (rule) => rule.pattern, [
    ["Status", () => html`<span class="badge warn">budget</span>`, "status"],
    [
      "Queue",
      (rule) => html`${itemsLink(rule.pattern)}<small class="below">${plural(rule.counts?.ready ?? 0, "ready item")}</small>`,
      "name",
    ],
    ["Details", ruleBadges, "text"],
    ["Action", budgetActions, "action"],
  ]);
