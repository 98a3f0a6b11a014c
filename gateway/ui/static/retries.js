// The failed items that wait for another try. Under a worker's --retry-for, the board retries them with growing pauses for a time.
// While all jobs fail, the board may also hold back the items' last attempts, so that an outage does not park them.
// That is called a ride-out.
import { groupRequeue } from "./actions/buttons.js";
import { clock, duration, exactDuration, plural } from "./format.js";
import { lastErrorLine } from "./previews.js";
import { href } from "./route.js";
import { badge, html, itemsLink, table } from "./widgets.js";

/** @param {number} ms */
const timeLeft = (ms) => duration(Math.max(1000, ms));

/** @param {RetryWait} wait @param {string} now */
function outlook({ rides_out, items, ends_in_ms, next_in_ms, need_second_slot }, now) {
  const end = `${clock(Date.parse(now) + ends_in_ms)} (in ${timeLeft(ends_in_ms)})`;
  if (rides_out) {
    return html`${items > 1 ? "Their last attempts wait" : "Its last attempt waits"} until a job succeeds or the ride-out ends at ${end}.${" "}
      To end the wait, restart the workers with <code>--retry-for</code>.`;
  }
  return [
    next_in_ms ? `The next pause ends in ${timeLeft(next_in_ms)}. ` : "A free worker takes the next try. ",
    ends_in_ms > 0 && `Retries go on at least until ${end}. `,
    need_second_slot && "A last try waits until another worker or slot is free.",
  ];
}

/** @param {RetryWait} wait */
const retryNow = ({ pausing, pattern, failure, ...wait }) =>
  pausing && groupRequeue({ status: "delayed", pattern, failure }, lastErrorLine(wait), "now");

/** @param {Trouble} trouble @param {string} [scope] */
export const retryTable = ({ waits, unlisted, time }, scope) => [
  table(waits, (w) => [w.failure, w.rides_out, w.pattern].join(), [
    ["Status", (w) => badge(w.rides_out ? "ride-out" : "retrying"), "status"],
    [
      "Items",
      ({ pattern, failure, items }) =>
        html`${itemsLink(pattern)}<small class="below"><a href=${href("items", { pattern, failure })}>${plural(items, "failed item")}</a></small>`,
      "item",
    ],
    [
      "Details",
      (w) => html`<span class="clamp"><bdi>${lastErrorLine(w)}</bdi></span><small class="below">${outlook(w, time)}</small>`,
      "text",
    ],
    ["Action", retryNow, "action"],
  ]),
  unlisted > 0 &&
    html`<footer><a href=${href("failures", { pattern: scope })}>Show all failures, with ${plural(unlisted, "more item")} to be tried again</a></footer>`,
];

/** How much of its time for retries an item has used. @param {Claim} [claim] */
export function retriesText(claim) {
  if (!claim?.retries) return undefined;
  const { failures, paused_ms, retry_for_ms, needs_second_slot } = claim.retries;
  const used = `${plural(failures, "failure")}, with pauses of ${duration(paused_ms)} out of ${exactDuration(retry_for_ms)}`;
  const waits = claim.status === "ready" || claim.status === "delayed";
  return needs_second_slot && waits ? `${used}. Its last try waits for another worker or slot.` : used;
}
