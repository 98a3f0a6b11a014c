// A job's children are the items that it has posted. These dialogs cancel them after the job itself has ended.
import { Action } from "../dialog.js";
import { number, plural } from "../format.js";
import { h } from "../third_party/preact.js";
import { html, itemsLink } from "../widgets.js";
import { WRITERS } from "./roles.js";
import { countsOfPartial } from "./target.js";

/** @typedef {{key?: string, pattern?: string, status?: string}} Parents */

const VERB = "Cancel the children";
const EFFECT =
  "Cancelling the children also cancels theirs, even below those that are done. An item that a job only waited for, and did not post as its child, stays.";

/** @param {Steered} counts */
const leftText = ({ children_left: left = 0 }) => `${plural(left, "unfinished item")} ${left === 1 ? "is" : "are"} left`;

/** @param {Steered} counts */
function leftList(counts) {
  const { children_left: left = 0, children_left_keys: keys = [] } = counts;
  return html`<p class="notice warn" role="alert"><b>${leftText(counts)}:</b>${keys.map(itemsLink)}
    ${left > keys.length && html`<span>and ${number(left - keys.length)} more</span>`}</p>`;
}

/**
 * The request selects only parents that have ended. So if a parent was retried or posted meanwhile, its children are left alone.
 * @param {Parents} parents @param {Write} write
 */
async function cancelChildren({ key, pattern, status = "cancelled" }, write) {
  /** @type {Steered} */
  const counts = await /** @type {Promise<Steered>} */ (write("items/cancel", { key, pattern, status, children: true })).catch(
    countsOfPartial,
  );
  const title = `Cancelled ${plural(counts.children ?? 0, "descendant")}.`;
  if (!counts.children_left && !counts.forbidden) return title;
  const spared = counts.forbidden ? `Left alone: ${plural(counts.forbidden, "item")} that you may not cancel.` : "";
  const body = [
    spared && html`<p class="notice warn" role="alert">${spared}</p>`,
    counts.children_left && html`${leftList(counts)}<p>These were not posted as children, or your token may not cancel them.</p>`,
  ];
  return { title, verb: VERB, body, brief: `${title} ${spared || `${leftText(counts)}.`}` };
}

/**
 * Adds the offer to cancel the children to the outcome of a cancel.
 * @param {DialogContent} outcome @param {Steered} counts @param {Parents} parents @returns {DialogContent}
 */
export const withChildrenLeft = ({ title, body, brief }, counts, parents) => ({
  title,
  verb: VERB,
  danger: true,
  brief: `${brief} ${leftText(counts)}.`,
  body: html`${body}${leftList(counts)}
    ${parents.pattern && html`<p>These belong to all cancelled items of <code>${parents.pattern}</code>, also to earlier ones.</p>`}<p>${EFFECT}</p>`,
  run: (_, write) => cancelChildren(parents, write),
});

/** @param {Claim} claim */
export const cancelChildrenAction = ({ key, status }) =>
  h(Action, {
    label: "Cancel children",
    roles: WRITERS,
    dialog: () => ({
      title: `Cancel the unfinished children of ${key}?`,
      verb: VERB,
      danger: true,
      body: html`<p>${EFFECT}</p>`,
      run: (_, write) => cancelChildren({ key, status }, write),
    }),
  });
