// The queues whose budget, a limit on money or tokens, needs a person's attention.
import { limitAction } from "./actions/rules.js";
import { plural } from "./format.js";
import { ruleBadges } from "./queues.js";
import { html, itemsLink, table } from "./widgets.js";

/** @param {QueueBudget} budget */
const needsPerson = ({ stops, unreported, spent, reported = spent }) => stops || (unreported > 0 && !reported);

/** The rules with ready items whose budget is spent, or has counted none of their jobs. @param {QueueRow[]} rows */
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
    ["Action", limitAction, "action"],
  ]);
