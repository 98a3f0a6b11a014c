// The dialogs that let items run again, or accept them as they are.
import { reader } from "../api.js";
import { plural } from "../format.js";
import { html } from "../widgets.js";
import { checkbox, mistake, textField, typed } from "./fields.js";
import { childrenPart, etagsOf, keyList, keysOf, makePlan } from "./plan.js";
import { steeringDialog } from "./steer.js";
import { selectionOf } from "./target.js";

/** @type {Record<string, string>} */
export const RETRY_EFFECTS = {
  parked: "A retried item goes to the end of the queue with all its attempts.",
  cancelled: "A retried item goes to the end of the queue with all its attempts.",
  done: "The work will be done again, and waiting items that need it are blocked until then. The next worker gets the earlier result.",
  delayed: "The delay ends now. Earlier attempts still count.",
  retrying: "The items that pause after a failure are ready at once. Earlier attempts still count.",
  "": "A parked item goes to the end of the queue with all its attempts. The others stay as they are.",
};
const FAILURES_EFFECT = "A parked item goes to the end of the queue with all its attempts, and one that pauses is ready at once.";

/** The items that a retry reaches beside the selected ones. @param {Plan} plan */
const affectedBy = (plan) => plan.listed("outdated", "dependent", "withdrawn", "source", "child");

/** The node refuses the retry if it would reach any other item. @param {Plan} plan */
function mayAffect(plan) {
  const affected = keysOf(affectedBy(plan));
  if (plan.unlisted && affected.length) throw mistake("this affects more items than a dialog can show", "use the command raftboard retry");
  return plan.isListed ? affected : undefined;
}

/** @param {Plan} alone @param {Plan} withDependents */
const dependentsPart = (alone, withDependents) => html`
  <p class="notice warn" role="alert">${plural(alone.outdated ?? 0, "dependent")} made from the old result will become outdated, as will all that was made from them.</p>
  ${keyList(alone.listed("outdated"))}
  ${checkbox(`Also redo the dependents (${plural((withDependents.dependents ?? 0) + (withDependents.withdrawn ?? 0), "item")}), and stop those that are running`, "dependents")}
  ${keyList(withDependents.listed("dependent", "withdrawn"))}
  <small>A job that has waited for the old result goes back to that wait. An item that a trigger posted for it is withdrawn.</small>`;

/** @param {ListedItem[]} sleepers */
const sleepersPart = (sleepers) =>
  sleepers.length > 0 && [
    checkbox(`Also wake ${plural(sleepers.length, "sleeping job")}, which would otherwise sleep on`, "wake"),
    keyList(sleepers),
  ];

/**
 * Lists the descendants that are cancelled and can be retried. A job that is retried without them runs, is paid for, and then finds
 * that its wait has failed.
 * @param {string} root @param {Session} session
 */
async function cancelledDescendants(root, session) {
  const [parents, keys] = [new Set([root]), /** @type {string[]} */ ([])];
  for (const parent of parents) {
    /** @type {string | undefined} */
    let after;
    do {
      /** @type {Tree} */
      const page = await reader(session.board)("tree", { key: parent, done: "false", limit: 1000, after });
      for (const child of page.items.slice(1).filter(({ forgotten }) => !forgotten)) {
        if (child.status === "cancelled") keys.push(child.key);
        if (child.children > 0) parents.add(child.key);
      }
      after = page.next;
    } while (after);
  }
  return keys.length ? (await makePlan(session, "retry", { keys, status: "cancelled" })).listed("changed") : [];
}

/** @param {ListedItem[]} stopped */
const cancelledChildrenPart = (stopped) =>
  stopped.length > 0 && [
    checkbox(`Also retry ${plural(stopped.length, "cancelled descendant")}, which its job may wait for`, "resume", true),
    keyList(stopped),
  ];

/** @param {Target} target @param {Session} session */
export function retryDialog(target, session) {
  const shown = target.filter?.status ?? target.match?.claim?.status ?? "";
  const ofFailures = !shown && Boolean(target.filter?.failure);
  const selects = { status: ofFailures ? ["parked", "delayed"] : shown || "parked" };
  // The etags name the items, so the status only has to be one that the board itself knows.
  const status = shown === "retrying" ? "delayed" : selects.status;
  /** @type {import("./steer.js").Steering["prepare"]} */
  async function prepare(plan) {
    const items = plan.isListed ? { if_match: etagsOf(plan.listed("changed")), status } : { ...selectionOf(target), ...selects };
    const planWith = (/** @type {boolean} */ dependents) => makePlan(session, "retry", { ...items, dependents });
    const [alone, withDependents] = plan.outdated ? await Promise.all([false, true].map(planWith)) : [plan, plan];
    const sleepers = plan.listed("asleep");
    const stopped = target.match && shown === "cancelled" && plan.isListed ? await cancelledDescendants(target.match.key, session) : [];
    return {
      body: html`<p>${ofFailures ? FAILURES_EFFECT : RETRY_EFFECTS[shown]}${target.match?.claim?.sleeping && " The job is woken."}</p>${textField("Note for the next worker", "note")}
        ${Boolean(alone.outdated) && dependentsPart(alone, withDependents)}${sleepersPart(sleepers)}
        ${childrenPart("The work starts afresh", alone)}${cancelledChildrenPart(stopped)}`,
      read: (form) => {
        const woken = form.has("wake") ? sleepers : [];
        if (!plan.changed && !woken.length) throw mistake("only sleeping jobs match", "tick the box to wake them, or close this dialog");
        const dependents = form.has("dependents");
        const fields = { note: typed(form, "note"), dependents, may_affect: mayAffect(dependents ? withDependents : alone) };
        return { fields: { ...fields, ...(plan.isListed && { status }) }, also: form.has("resume") ? stopped : woken };
      },
      // The node's own count is too high for a very long list, and lacks the children.
      finish: async (form, _, counts) => {
        if (!plan.isListed || counts.stale) return counts;
        const done = form.has("dependents") ? withDependents : alone;
        return { ...counts, outdated: done.outdated, withdrawn: (counts.withdrawn ?? 0) + done.listed("child").length };
      },
    };
  }
  const ifNone = !shown && !ofFailures && html`<p>This list retries only parked items. For others, first choose their status above it.</p>`;
  return steeringDialog({ route: "retry", verb: "Retry", past: "Retried", selects, ifNone, prepare }, target, session);
}

/** @type {import("./steer.js").Steering} */
const REDO = {
  route: "retry",
  verb: "Redo",
  past: "Sent back",
  selects: { outdated: true },
  prepare: (plan) => ({
    body: html`<p>The work will be done again. A job that has waited goes back to the wait whose answer has changed, and forgets its later steps and children.</p>
      ${affectedBy(plan).length > 0 && [html`<p>These outdated items are redone first, because the work was made from them:</p>`, keyList(affectedBy(plan))]}
      ${textField("Note for the next worker", "note")}`,
    read: (form) => ({ fields: { outdated: true, note: typed(form, "note"), may_affect: mayAffect(plan) } }),
  }),
};

/** @param {Target} target @param {Session} session */
export const redoDialog = (target, session) => steeringDialog(REDO, target, session);

/** @param {Claim} [claim] */
function acceptEffect(claim) {
  if (claim?.lacks_input) return "The item runs without the input that is gone or invalidated. Its result will be marked as incomplete.";
  if (claim?.status !== "done") return "The job goes on from its saved steps, although they rest on a result that no longer stands.";
  return "The result counts as good again, and is handed on as it is. Other outdated items stay outdated.";
}

/** @type {import("./steer.js").Steering} */
const ACCEPT = {
  route: "accept",
  verb: "Accept",
  past: "Accepted",
  prepare: (_, { match }) => ({
    body: html`<p>${acceptEffect(match?.claim)}</p>${textField("Reason", "reason")}`,
    read: (form) => ({ fields: { reason: typed(form, "reason") } }),
  }),
};

/** @param {Target} target @param {Session} session */
export const acceptDialog = (target, session) => steeringDialog(ACCEPT, target, session);
