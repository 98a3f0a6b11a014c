// How a result that no longer stands is shown. It is outdated if something that it was made from was sent back or invalidated.
import { shortRef, visible } from "./format.js";
import { useLive, useSession } from "./live.js";
import { h } from "./third_party/preact.js";
import { badge, html, show } from "./widgets.js";

/** Says why an item is outdated or invalidated, and is "" for any other. @param {Claim} [claim] */
export const standingReason = (claim) => {
  const reason = visible(claim?.standing_reason);
  return reason && `${reason[0].toUpperCase()}${reason.slice(1)}.`;
};

/** What the state of an item's result or input means for its reader, and what to do about it. @param {Claim} claim */
function advice({ standing, moot, status, lacks_input, incomplete }) {
  if (moot) return "It holds nothing up. The trigger or job that posted it posts a new item if one is due.";
  if (standing === "invalidated") return "Nobody gets this result. Retry the item to make another.";
  if (standing) return `${status === "done" ? "Nobody gets this result" : "The job cannot go on"} until you redo or accept it.`;
  if (lacks_input) return "An input is gone or invalidated. Restore it and retry this item, or accept the gap to let it run without.";
  return incomplete && "This result was made without some of its input. “Why”, below, says what was missing.";
}

/** @param {Claim} [claim] */
export function standingNotice(claim) {
  const text = claim && advice(claim);
  const tone = claim?.standing === "invalidated" ? "bad" : "warn";
  return text && html`<article><p class="notice ${tone}">${standingReason(claim)} ${text}</p></article>`;
}

/**
 * Takes the content of a version. If that is the item's result and no longer stands, it is folded away until the user asks for it.
 * @param {Claim | undefined} claim @param {string | undefined} ref @param {unknown} content
 */
export function guarded(claim, ref, content) {
  if (!claim?.result_ref || !ref || shortRef(claim.result_ref) !== shortRef(ref)) return content;
  if (!claim.standing) return [claim.incomplete && html`<p>${badge("incomplete")}</p>`, content];
  return html`<details class="standing warn"><summary>Show the ${claim.standing} result</summary>
    <p class="notice warn">${standingReason(claim)}</p>${content}</details>`;
}

/** @param {{item: string, version: string, content: unknown, everyMs: number}} props */
function ResultOf({ item, version, content, everyMs }) {
  /** @type {Loaded<Pick<Matches, "matches">>} */
  const found = useLive(
    // A token may cover a result, but not its item.
    (get) => get("search", { pattern: item }).catch((error) => (error.status === 403 ? { matches: [] } : Promise.reject(error))),
    [item],
    { on: useSession().counts?.rev, everyMs },
  );
  return show(found, ({ matches }) => guarded(matches[0]?.claim, version, content));
}

/**
 * Is `guarded` for a screen that has not loaded the item.
 * @param {string} item @param {string} version @param {unknown} content
 */
export const guardedByKey = (item, version, content, everyMs = 2000) => h(ResultOf, { item, version, content, everyMs });
