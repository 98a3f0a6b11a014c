// The screen Queues: each queue's rule, progress and time left.
import { addRuleAction, ruleActions } from "../actions/rules.js";
import { pace } from "../format.js";
import { counted, lastChange, ruleBadges, timeLeft, useQueues } from "../queues.js";
import { currentRoute, href } from "../route.js";
import { h } from "../third_party/preact.js";
import { card, html, itemsLink, show, table } from "../widgets.js";
import { Groups } from "./groups.js";

/** @param {Forecast} forecast */
function effectOfRule({ unknown, held_back }) {
  if (held_back === "budget") return unknown ? "has spent its budget" : "limits what it spends";
  return held_back === "paused" ? "is paused" : "limits its rate";
}

/** @param {QueueRow} row */
function state({ pattern, rule, forecast }) {
  // `other` is the pattern of another queue whose rule holds this queue back.
  const other = forecast?.rule && forecast.rule !== pattern && forecast.rule;
  return html`${rule ? [ruleBadges(rule), lastChange(rule)] : html`<span class="clamp">No rule of its own</span>`}
    ${rule?.each && html`<small><a href=${href("queues", { groups: pattern })} aria-label="Groups of ${pattern}">Groups</a></small>`}
    ${other && html`<small>${other} ${effectOfRule(forecast)}</small>`}`;
}

/** @type {Column<QueueRow>[]} */
const COLUMNS = [
  ["Queue", (row) => itemsLink(row.pattern), "queue"],
  ["Rule", state, "text"],
  ["Progress", counted, "name"],
  [
    "Time left",
    (row) => html`${timeLeft(row)}<small class="clamp">${row.forecast?.time_left_ms && pace(row.forecast.per_second)}</small>`,
    "number",
  ],
  ["Action", ruleActions, "action"],
];

export function Queues() {
  const { params } = currentRoute();
  return params.groups ? h(Groups, { params }) : h(AllQueues, {});
}

function AllQueues() {
  return show(useQueues(), (rows) =>
    card(
      "Namespaces and rules",
      html`<div class="roomy">${table(rows, (row) => row.pattern, COLUMNS, "This board has no leased namespace.")}</div>
        <footer><small>An item starts only if every rule that matches its key allows it.</small></footer>`,
      addRuleAction(),
    ),
  );
}
