// The actions that put items back into the queue at any feature level: release, unpark, end a delay, and reopen.
// From level 3 on, Retry in steer.js replaces the last three for most users.
import { post } from "../api.js";
import { html } from "../widgets.js";
import { LEADS } from "./roles.js";
import { nameOf, selectionOf, targetFacts } from "./target.js";

const MANAGERS = [...LEADS, "supervisor"];
const REQUEUES = [
  {
    statuses: ["held", "stalled"],
    route: "release",
    verb: "Release",
    past: "Released",
    roles: ["operator"],
    effect:
      "The holder loses its lease, and the board refuses its later writes. raftboard work stops its command, but other workers may keep running.",
  },
  {
    statuses: ["parked"],
    route: "unpark",
    verb: "Unpark",
    past: "Unparked",
    roles: MANAGERS,
    effect: "An unparked item goes to the end of the queue with all its attempts.",
  },
  {
    statuses: ["delayed"],
    route: "retry",
    verb: "Retry",
    past: "Ended the delay of",
    roles: MANAGERS,
    effect: "The delay ends now. Earlier attempts still count.",
  },
  {
    statuses: ["done"],
    route: "reopen",
    verb: "Reopen",
    past: "Reopened",
    roles: LEADS,
    effect: "The work will be done again, and waiting items that need it are blocked until then.",
  },
];

/** @param {string} status */
export const requeueFor = (status) => REQUEUES.find((action) => action.statuses.includes(status));

/** @param {typeof REQUEUES[0]} action @param {Target} target @param {Session} session @returns {Promise<DialogContent>} */
export async function requeueDialog(action, target, session) {
  const path = `items/${action.route}`;
  const request = { ...selectionOf(target), stalled: target.filter?.status === "stalled" || undefined };
  // For a filter, the node needs the number of items that we expect it to match. A dry run counts them.
  const expect = target.filter && (await post(session, path, { ...request, dry_run: true })).count;
  const subject = nameOf(target, expect);
  return {
    title: `${action.verb} ${subject}?`,
    verb: action.verb,
    body: html`<p>${action.effect}</p>${targetFacts(target, session)}
      ${action.route === "release" && html`<label>Reason, for the next worker<input name="reason" /></label>`}`,
    run: async (form) => {
      const { skipped } = await post(session, path, { ...request, expect, reason: form.get("reason") || undefined });
      return `${action.past} ${subject}${skipped ? `, except ${skipped} whose state did not allow it` : ""}.`;
    },
  };
}
