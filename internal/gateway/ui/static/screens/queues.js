// The screen Queues: each queue's rule, progress and time left.
import { addRuleAction, ruleActions } from "../actions/rules.js";
import { pace } from "../format.js";
import { canSteer, useSession } from "../live.js";
import { counted, lastChange, ruleBadges, timeLeft, useQueues } from "../queues.js";
import { href } from "../route.js";
import { card, html, itemsLink, show, table } from "../widgets.js";

/** @param {QueueRow} row */
function state({ pattern, rule, forecast }) {
  // `other` is the pattern of another queue whose rule holds this queue back.
  const other = forecast?.rule && forecast.rule !== pattern && forecast.rule;
  return html`${rule ? [ruleBadges(rule), lastChange(rule)] : html`<span class="clamp">No rule of its own</span>`}
    ${other && html`<small>${other} ${forecast.unknown ? "is paused" : "limits its rate"}</small>`}`;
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
];

export function Queues() {
  const steering = canSteer(useSession());
  return html`
    ${!steering && html`<p class="notice warn"><span>Queue rules need feature level 3. <a href=${href("cluster")}>See which nodes run an older version.</a></span></p>`}
    ${show(useQueues(), (rows) =>
      card(
        "Namespaces and rules",
        html`<div class="roomy">${table(rows, (row) => row.pattern, steering ? [...COLUMNS, ["Action", ruleActions, "action"]] : COLUMNS, "This board has no leased namespace.")}</div>
        ${steering && html`<footer><small>An item starts only if every rule that matches its key allows it.</small></footer>`}`,
        steering && addRuleAction(),
      ),
    )}`;
}
