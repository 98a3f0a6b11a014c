// What a dialog says about the items that it is going to change.
import { reader } from "../api.js";
import { plural, visible } from "../format.js";
import { previewOf } from "../previews.js";
import { facts, html } from "../widgets.js";

/**
 * A target is either one item (`match`) or all items that pass a `filter`. This returns the item's key, or a text such as "3
 * parked items".
 * @param {Target} target @param {number} count
 */
export const nameOf = ({ match, filter }, count) => match?.key ?? plural(count, `${filter?.status ?? ""} item`.trim());

/** @param {Target} target @param {Session} session */
export function targetFacts(target, { board }, withInput = true) {
  if (target.match) {
    const { claim, input } = target.match;
    const shown = { Board: board, Status: claim?.standing ?? claim?.status, Holder: claim?.holder, Generation: claim?.generation };
    return facts({ ...shown, Input: withInput && input && html`<span class="clamp">${previewOf(input)}</span>` });
  }
  const { pattern, text, holder, failure } = target.filter;
  return facts({
    Board: board,
    Keys: visible(pattern) || "all",
    Text: visible(text),
    Holder: visible(holder),
    Failure: visible(target.group ?? failure),
  });
}

/** Reads a single item again, since the screen may be seconds behind. @param {Target} target @param {Session} session @returns {Promise<Target>} */
export async function reloaded(target, { board }) {
  if (!target.match) return target;
  /** @type {Matches} */
  const { matches } = await reader(board)("search", { pattern: target.match.key, previews: Boolean(target.match.input) });
  return { match: matches[0] ?? target.match }; // a search does not find a key that was claimed without a value
}

/** The part of a request that names the items, without their status. @param {Target} target */
export function selectionOf({ match, filter }) {
  if (match) return { key: match.key };
  return { pattern: filter.pattern || "**", text: filter.text, holder: filter.holder, failure: filter.failure };
}
