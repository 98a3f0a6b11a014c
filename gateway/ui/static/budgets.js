// The queues whose budget, a limit on money or tokens, needs a person's attention.
import { budgetActions } from "./actions/rules.js";
import { plural, UNITS_MS } from "./format.js";
import { isSpent, ruleBadges } from "./queues.js";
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

/** The rules of the queues and groups that have ready items and such a budget. @param {QueueRow[]} rows */
export const budgetsInNeed = (rows) =>
  rows
    .flatMap(({ rule, spentGroups = [] }) => (rule ? [rule, ...spentGroups] : []))
    .filter((rule) => rule.counts?.ready && rule.budgets?.some(needsPerson));

/** @param {Rule[]} rules */
export const budgetTable = (rules) =>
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
