// Which actions an item or a filtered list offers, by status and role.
import { Action } from "../dialog.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { cancelDialog } from "./cancel.js";
import { editDialog } from "./edit.js";
import { releaseDialog } from "./release.js";
import { acceptDialog, RETRY_EFFECTS, redoDialog, retryDialog } from "./retry.js";
import { WRITERS } from "./roles.js";
import { useRetryTrial } from "./trial.js";

/**
 * @typedef {{verb: string, roles: string[], quiet?: boolean, dialog: (target: Target, session: Session) => Promise<DialogContent>}} Offer
 */

const RETRY = { verb: "Retry", roles: WRITERS, dialog: retryDialog };
const REDO = { verb: "Redo", roles: WRITERS, dialog: redoDialog };
const ACCEPT = { verb: "Accept", roles: WRITERS, dialog: acceptDialog };

/** The action that puts an item back into the queue. @param {string} status @returns {Offer | undefined} */
function requeueOffer(status) {
  if (status === "held" || status === "stalled") return { verb: "Release", roles: ["operator"], dialog: releaseDialog };
  if (status === "outdated") return REDO;
  return Object.hasOwn(RETRY_EFFECTS, status) ? RETRY : undefined;
}

/**
 * Offers Edit and Cancel where the status allows them. The status is "" for a list that is not filtered by status.
 * @param {string} status @returns {Offer[]}
 */
function changeOffers(status) {
  const edit = { verb: "Edit", roles: WRITERS, quiet: true, dialog: editDialog };
  const cancel = { verb: "Cancel", roles: WRITERS, quiet: true, dialog: cancelDialog };
  if (status === "outdated") return []; // only a retry can select these
  if (status === "held" || status === "stalled") return [cancel];
  return status === "done" || status === "cancelled" ? [edit] : [edit, cancel];
}

/** @param {Offer[]} offers @param {Target} target @param {string} [subject] @param {(verb: string) => string} label */
const buttons = (offers, target, subject, label = (verb) => verb) =>
  html`<span class="actions">${offers.map(({ verb, roles, quiet, dialog }) =>
    h(Action, { key: verb, label: label(verb), subject, roles, quiet: quiet && !target.filter, dialog: (now) => dialog(target, now) }),
  )}</span>`;

/** @param {{target: Target, onlyRequeue?: boolean, label?: (verb: string) => string, subject?: string}} props */
function Buttons({ target, onlyRequeue, label, subject }) {
  const claim = target.match?.claim;
  const status = claim?.status ?? target.filter?.status ?? "";
  // The input of a moot item is a trigger's copy of a withdrawn record, which no retry mends.
  const requeue = claim?.moot ? undefined : requeueOffer(status);
  return buttons([requeue ?? [], onlyRequeue ? [] : changeOffers(status)].flat(), target, subject, label);
}

/** The buttons of an item that is outdated, or parked for a missing input. @param {{match: Match, claim: Claim}} props */
function Remedies({ match, claim }) {
  const retries = { redo: [REDO], retry: [RETRY], none: [] }[useRetryTrial(claim)];
  return buttons([...retries, ACCEPT, ...changeOffers(claim.status)], { match }, match.key);
}

/** @param {Match} match */
export function itemActions(match) {
  const { claim } = match;
  if (!claim) return undefined;
  const needsRemedy = claim.lacks_input || (claim.standing === "outdated" && !claim.moot);
  return needsRemedy ? h(Remedies, { match, claim }) : h(Buttons, { target: { match }, subject: match.key });
}

/** The buttons that act on all items that a filter matches, on every page. @param {Filter} filter @param {string} [group] */
export const bulkActions = (filter, group) =>
  h(Buttons, { target: { filter, group }, label: (verb) => `${verb} all`, subject: filter.status });

/** @param {Filter} filter */
export const bulkRequeue = (filter) =>
  h(Buttons, { target: { filter }, onlyRequeue: true, label: (verb) => `${verb} all ${filter.status}` });

/** @param {Filter} filter @param {string} group @param {string} what */
export const groupRequeue = (filter, group, what) =>
  h(Buttons, { target: { filter, group }, onlyRequeue: true, label: (verb) => `${verb} ${what}`, subject: group });
