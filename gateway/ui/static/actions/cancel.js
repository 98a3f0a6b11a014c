// The dialogs that cancel items, and the descendants of items that have ended. A job's children are the items that it has posted.
import { asProblem } from "../api.js";
import { Action } from "../dialog.js";
import { plural } from "../format.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { checkbox, mistake, textField, typed } from "./fields.js";
import { canList, etagsOf, keyList, keysOf, makePlan, notice } from "./plan.js";
import { WRITERS } from "./roles.js";
import { carryOut, leftAlone, steeringDialog } from "./steer.js";
import { selectionOf } from "./target.js";

const UNFINISHED = ["ready", "delayed", "blocked", "held", "parked"];

/**
 * Plans a cancel that takes other items along. Most items have none, so it asks for the long list only after a count.
 * @param {Session} session @param {object} selection @param {"dependents" | "children"} others
 */
async function planWith(session, selection, others) {
  const request = { ...selection, [others]: true };
  const counted = await makePlan(session, "cancel", request, false);
  return counted[others] && canList(session) ? makePlan(session, "cancel", request) : counted;
}

/** @param {string} label @param {"dependents" | "children"} name @param {Plan} wider @param {Plan} plan */
function offer(label, name, wider, plan) {
  const items = wider.listed("dependent", "child");
  const count = wider.isListed ? items.length : (wider[name] ?? 0);
  const spared = leftAlone({ forbidden: (wider.forbidden ?? 0) - (plan.forbidden ?? 0), unlisted: wider.unlisted });
  return html`${count > 0 && checkbox(`${label} (${plural(count, "item")})`, name)}${keyList(items)}
    ${notice(`These ${name} stay in any case:`, spared)}`;
}

/**
 * Keeps those of the shown dependents or children that are unfinished, and belong to an item that the plan has really cancelled.
 * @param {Session} session @param {Plan} plan @param {"dependents" | "children"} others @param {ListedItem[]} shown
 */
async function stillBehind(session, plan, others, shown) {
  const now = await makePlan(session, "cancel", { keys: keysOf(plan.listed("changed")), status: "cancelled", [others]: true });
  const behind = new Set(keysOf(now.listed("dependent", "child")));
  return shown.filter(({ key }) => behind.has(key));
}

/** @param {unknown} error @returns {never} */
function restFailed(error) {
  throw mistake(`The selected items are cancelled, but those behind them may not be: ${asProblem(error).message}`, "Look at them again.");
}

/**
 * Cancels the dependents or children that the user has ticked, and adds them to the counts.
 * @param {{session: Session, plan: Plan, form: FormData, write: Write}} action
 * @param {"dependents" | "children"} others @param {Plan} wider @param {Steered} counts @returns {Promise<Steered>}
 */
async function cancelBehind({ session, plan, form, write }, others, wider, counts) {
  if (!form.has(others) || !plan.isListed) return counts;
  const shown = wider.listed("dependent", "child");
  const hasMovedOn = counts.changed < plan.changed || counts.dependents;
  const items = hasMovedOn ? await stillBehind(session, plan, others, shown).catch(restFailed) : shown;
  if (!items.length) return counts;
  /** @type {Partial<Steered>} */
  const more = await carryOut(write, "cancel", { if_match: etagsOf(items), reason: typed(form, "reason") }).catch((error) =>
    [404, 409].includes(asProblem(error).status) ? { stale: items.length } : restFailed(error),
  );
  const sum = (/** @type {"held" | "stale"} */ name) => (counts[name] ?? 0) + (more[name] ?? 0);
  return { ...counts, [others]: more.changed, held: sum("held"), stale: sum("stale") };
}

/**
 * The selected items go first, so that nothing is cancelled for the sake of one that the board leaves alone.
 * @param {Target} target @param {Session} session
 */
export function cancelDialog(target, session) {
  // Without a status, the plan would include the descendants of matching items that have ended earlier.
  const selects = target.filter && { status: target.filter.status || UNFINISHED };
  const selection = { ...selectionOf(target), ...selects };
  /** @type {import("./steer.js").Steering["prepare"]} */
  async function prepare(plan) {
    const [needing, tree] = await Promise.all([
      planWith(session, selection, "dependents"),
      plan.isListed ? planWith(session, selection, "children") : plan,
    ]);
    return {
      body: html`<p>Nobody can claim a cancelled item, and a worker that holds it is stopped. Items that need it stay blocked. You can retry it later.</p>
        ${textField("Reason", "reason")}
        ${target.filter && plan.isListed && checkbox("Even those that start or change before you confirm", "started")}
        ${offer("Also cancel dependents", "dependents", needing, plan)}
        ${offer("Also cancel descendants", "children", tree, plan)}`,
      read: (form) => ({
        fields: { reason: typed(form, "reason"), dependents: (!plan.isListed && form.has("dependents")) || undefined },
        inAnyState: form.has("started"),
      }),
      // Dependents go before descendants, because the board finds no dependents behind a cancelled item.
      finish: async (form, write, first) => {
        const next = { session, plan, form, write };
        return cancelBehind(next, "children", tree, await cancelBehind(next, "dependents", needing, first));
      },
      followUp: async (report, counts) => {
        const mayLeaveSome = tree.children || counts.children_left || counts.children_unknown;
        if (!mayLeaveSome || !plan.isListed) return undefined;
        return descendantsLeft(report, { keys: keysOf(plan.listed("changed")), status: "cancelled" }, session);
      },
    };
  }
  return steeringDialog({ route: "cancel", verb: "Cancel", past: "Cancelled", selects, prepare }, target, session);
}

/**
 * Adds the descendants that go on to the report of a cancel, with the offer to cancel them. It returns nothing if there are none.
 * @param {import("./steer.js").Report} report @param {object} parents @param {Session} session @returns {Promise<DialogContent | undefined>}
 */
async function descendantsLeft(report, parents, session) {
  const next = await descendantsDialog(parents, session);
  const brief = `${report.brief} Some descendants go on.`;
  return next.isNeeded ? { ...next, title: report.title, brief, body: [report.body, next.body] } : undefined;
}

/** @param {object} parents The fields that select them. @param {Session} session @returns {Promise<DialogContent & {isNeeded: boolean}>} */
async function descendantsDialog(parents, session) {
  const plan = await makePlan(session, "cancel", { ...parents, children: true });
  const items = plan.listed("child");
  const verb = `Cancel ${plural(items.length, "descendant")}`;
  const spared = notice("Left alone:", leftAlone(plan));
  if (!items.length) return { title: "There is no descendant to cancel", verb, body: spared, isNeeded: Boolean(spared) };
  return {
    title: `${verb}?`,
    verb,
    danger: true,
    isNeeded: true,
    body: html`<p>${plural(items.length, "unfinished descendant")} ${items.length === 1 ? "is" : "are"} left:</p>${keyList(items)}${spared}
      <small>These were posted as children, or as children of those. An item that a job only waited for is none, and stays.</small>
      ${checkbox("Even if they start meanwhile, and with all that they post until then", "growing")}`,
    again: () => descendantsDialog(parents, session),
    run: async (form, write) => {
      const request = form.has("growing") ? { keys: keysOf(items), children: true } : { if_match: etagsOf(items) };
      const counts = await carryOut(write, "cancel", request);
      const title = `Cancelled ${plural(counts.changed + (counts.children ?? 0), "descendant")}.`;
      const report = { title, verb, brief: title, body: notice("Left alone:", leftAlone({ stale: counts.stale })) };
      return (await descendantsLeft(report, parents, session).catch(() => undefined)) ?? (report.body ? report : title);
    },
  };
}

/** @param {Claim} claim */
export const cancelChildrenAction = ({ key }) =>
  h(Action, { label: "Cancel children", roles: WRITERS, dialog: (session) => descendantsDialog({ key }, session) });
