// Bounds what an open tab costs the node. The node says in each answer how long it has worked on it.

/** All loads of a tab together may keep the node busy for this part of the time. Serving HTTP and collecting garbage come on top. */
const TAB_SHARE = 0.025;
/** Each load may take this part whatever the others cost, so that a cheap one stays fresh beside a costly one. */
const OWN_SHARE = 0.003;
/** On an overloaded node even small reads take long, and a screen must still follow the board. */
const LONGEST_REST_MS = 30000;

/** The time by which the tab will have made up for all its loads so far. */
let paidAt = 0;

/** @param {Response} response */
export const costOf = ({ headers }) => Number(/\bread;dur=(\d+)/.exec(headers.get("Server-Timing") ?? "")?.[1] ?? 0);

/**
 * Charges the tab for a load, and returns how long to wait before that load is repeated.
 * @param {number} costMs @param {number} everyMs The usual interval.
 */
export function restAfter(costMs, everyMs) {
  const now = performance.now();
  paidAt = Math.min(Math.max(paidAt, now) + costMs / TAB_SHARE, now + LONGEST_REST_MS);
  return Math.max(everyMs, Math.min(paidAt - now, costMs / OWN_SHARE));
}
