// Which actions an item or a filtered list offers, by status, role and feature level.
import { Action, hasRole } from "../dialog.js";
import { canSteer, useSession } from "../live.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { requeueDialog, requeueFor } from "./requeue.js";
import { LEADS, WRITERS } from "./roles.js";
import { cancelDialog, editDialog, RETRY_EFFECTS, retryDialog } from "./steer.js";

/**
 * @typedef {{verb: string, roles: string[], quiet?: boolean, dialog: (target: Target, session: Session) => Promise<DialogContent>}} Offer
 */

/** The action that puts an item back into the queue. @param {string} status @param {Session} session @returns {Offer | undefined} */
function requeueOffer(status, session) {
  const plain = requeueFor(status);
  // A supervisor may unpark anybody's item, but may retry only the items that they posted.
  // So a supervisor gets the plain action of requeue.js, such as Unpark, in place of Retry.
  const onlyPlain = plain && hasRole(session, plain.roles) && !hasRole(session, LEADS);
  if (canSteer(session) && Object.hasOwn(RETRY_EFFECTS, status) && !onlyPlain)
    return { verb: "Retry", roles: WRITERS, dialog: retryDialog };
  return plain && { verb: plain.verb, roles: plain.roles, dialog: (target, session) => requeueDialog(plain, target, session) };
}

/**
 * Offers Edit and Cancel where the status allows them. The status is "" for a list that is not filtered by status.
 * @param {string} status @param {Session} session @returns {Offer[]}
 */
function changeOffers(status, session) {
  if (!canSteer(session)) return [];
  const edit = { verb: "Edit", roles: WRITERS, quiet: true, dialog: editDialog };
  const cancel = { verb: "Cancel", roles: WRITERS, quiet: true, dialog: cancelDialog };
  if (status === "held" || status === "stalled") return [cancel];
  return status === "done" || status === "cancelled" ? [edit] : [edit, cancel];
}

/** @param {{target: Target, onlyRequeue?: boolean, label?: (verb: string) => string, subject?: string}} props */
function Buttons({ target, onlyRequeue, label = (verb) => verb, subject }) {
  const session = useSession();
  const status = target.match?.claim?.status ?? target.filter?.status ?? "";
  const offers = [requeueOffer(status, session) ?? [], onlyRequeue ? [] : changeOffers(status, session)].flat();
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
