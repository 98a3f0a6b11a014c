// Which actions an item or a filtered list offers, by status and role.
import { Action } from "../dialog.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { releaseDialog } from "./release.js";
import { WRITERS } from "./roles.js";
import { cancelDialog, editDialog, RETRY_EFFECTS, retryDialog } from "./steer.js";

/**
 * @typedef {{verb: string, roles: string[], quiet?: boolean, dialog: (target: Target, session: Session) => Promise<DialogContent>}} Offer
 */

/** The action that puts an item back into the queue. @param {string} status @returns {Offer | undefined} */
function requeueOffer(status) {
  if (status === "held" || status === "stalled") return { verb: "Release", roles: ["operator"], dialog: releaseDialog };
  return Object.hasOwn(RETRY_EFFECTS, status) ? { verb: "Retry", roles: WRITERS, dialog: retryDialog } : undefined;
}

/**
 * Offers Edit and Cancel where the status allows them. The status is "" for a list that is not filtered by status.
 * @param {string} status @returns {Offer[]}
 */
function changeOffers(status) {
  const edit = { verb: "Edit", roles: WRITERS, quiet: true, dialog: editDialog };
  const cancel = { verb: "Cancel", roles: WRITERS, quiet: true, dialog: cancelDialog };
  if (status === "held" || status === "stalled") return [cancel];
  return status === "done" || status === "cancelled" ? [edit] : [edit, cancel];
}

/** @param {{target: Target, onlyRequeue?: boolean, label?: (verb: string) => string, subject?: string}} props */
function Buttons({ target, onlyRequeue, label = (verb) => verb, subject }) {
  const status = target.match?.claim?.status ?? target.filter?.status ?? "";
  const offers = [requeueOffer(status) ?? [], onlyRequeue ? [] : changeOffers(status)].flat();
  return html`<span class="actions">${offers.map(({ verb, roles, quiet, dialog }) =>
    h(Action, { key: verb, label: label(verb), subject, roles, quiet: quiet && !target.filter, dialog: (now) => dialog(target, now) }),
  )}</span>`;
}

/** @param {Match} match */
export const itemActions = (match) => match.claim && h(Buttons, { target: { match }, subject: match.key });

/** The buttons that act on all items that a filter matches, on every page. @param {Filter} filter @param {string} [group] */
export const bulkActions = (filter, group) =>
  h(Buttons, { target: { filter, group }, label: (verb) => `${verb} all`, subject: filter.status });

/** @param {Filter} filter */
export const bulkRequeue = (filter) =>
  h(Buttons, { target: { filter }, onlyRequeue: true, label: (verb) => `${verb} all ${filter.status}` });

/** @param {Filter} filter @param {string} group @param {string} what */
export const groupRequeue = (filter, group, what) =>
  h(Buttons, { target: { filter, group }, onlyRequeue: true, label: (verb) => `${verb} ${what}`, subject: group });
