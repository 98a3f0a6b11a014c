// The queues whose budget, a limit on money or tokens, needs a person's attention.
import { budgetActions } from "./actions/rules.js";
import { plural } from "./format.js";
import { ruleBadges } from "./queues.js";
import { html, itemsLink, table } from "./widgets.js";

/**
 * A budget needs a person if it stops the queue, or if jobs have ended without reporting their cost and none has reported any.
 * The node sends `reported` only if `spent` includes estimates. Otherwise the two are the same.
 * @param {QueueBudget} budget
 */
const needsPerson = ({ stops, unreported, spent, reported = spent }) => stops || (unreported > 0 && !reported);

/** The rules of the queues that have ready items and such a budget. @param {QueueRow[]} rows */
export const budgetsInNeed = (rows) => rows.flatMap(({ rule }) => (rule?.counts?.ready && rule.budgets?.some(needsPerson) ? [rule] : []));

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
