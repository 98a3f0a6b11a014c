// The dialog that all actions on items share, for one item or for all that a filter matches. It shows a plan, and carries that out.
import { asProblem, Problem } from "../api.js";
import { number, plural } from "../format.js";
import { html, problem } from "../widgets.js";
import { etagsOf, keyList, keysOf, makePlan, notice } from "./plan.js";
import { nameOf, reloaded, selectionOf, targetFacts } from "./target.js";

/**
 * Describes one of the actions.
 * @typedef {object} Steering
 * @property {"cancel" | "retry" | "edit" | "accept" | "release"} route
 * @property {string} verb
 * @property {string} past
 * @property {object} [selects] The fields that select the items beside the target's, such as their status.
 * @property {object} [trial] Further fields of the dry run.
 * @property {unknown} [ifNone] Advice for a user who finds that there is nothing to do.
 * @property {(plan: Plan, target: Target) => Form | Promise<Form>} prepare
 */

/**
 * @typedef {object} Form
 * @property {unknown} body
 * @property {(form: FormData) => Choice | Promise<Choice>} read
 * @property {(form: FormData, write: Write, counts: Steered) => Promise<Steered>} [finish] Does the rest, and corrects the counts.
 * @property {(report: Report, counts: Steered) => Promise<DialogContent | undefined>} [followUp] Offers a further action.
 */

/**
 * What the user has chosen. `also` has items to change beside the planned ones. With `inAnyState`, it does not matter if they have changed.
 * @typedef {{fields: object, also?: ListedItem[], inAnyState?: boolean}} Choice
 */

/** @typedef {DialogContent & {brief: string}} Report */

/** Says which of the selected items stay as they are. @param {Partial<Steered>} counts @param {string} [route] */
export const leftAlone = ({ forbidden, skipped, held, unlisted, stale }, route) =>
  [
    forbidden &&
      `${plural(forbidden, "item")} that you did not post, or that your token does not cover. Changing those of others needs the role orchestrator or operator.`,
    skipped &&
      `${plural(skipped, "item")} whose input, prerequisite or saved steps are gone or withdrawn, or that would wait for themselves.`,
    route === "edit" && held && `${plural(held, "held item")}. Those can be edited once their attempts have ended.`,
    unlisted && `${plural(unlisted, "further item")}, since one action cannot take so many. Repeat it for them.`,
    stale && `${plural(stale, "item")} that had started, ended or changed since the dialog showed ${stale === 1 ? "it" : "them"}.`,
  ].filter(Boolean);

/**
 * Sends an action. The node refuses one that has left items alone, but says what it has changed. That is no error here,
 * unless it has changed nothing.
 * @param {Write} write @param {string} route @param {object} request @returns {Promise<Steered>}
 */
export async function carryOut(write, route, request) {
  try {
    return await write(`items/${route}`, request);
  } catch (error) {
    const { body } = asProblem(error);
    if (body.field !== "left_alone") throw error;
    if (!body.changed)
      throw new Problem(409, { ...body, detail: `the board has left alone ${leftAlone(body, route).join(" ")}`, hint: "" });
    return /** @type {Steered} */ (body);
  }
}

/**
 * A cluster that is held at feature level 6 has no etags. A list may only have shrunk then, as it does on a busy queue.
 * @param {Steering} steering @param {Plan} plan @param {Target} target @param {Session} session
 */
async function asCounted({ route, selects, trial }, plan, target, session) {
  const selection = { ...selectionOf(target), ...selects };
  if (target.match) return { ...selection, if_generation: target.match.claim?.generation };
  const now = await makePlan(session, route, { ...selection, ...trial });
  if (now.changed > plan.changed) throw new Problem(409, { detail: `the filter now matches ${plural(now.changed, "item")}` });
  return selection;
}

const ONLY_COUNTED = html`<small>The cluster is held at feature level 6. So this dialog names no items, a list's sleeping jobs sleep on, and a cancel leaves the children of jobs.</small>`;

/** The part of a request that names the items as they were shown. @param {Plan} plan @param {Choice} choice */
function asListed(plan, { also = [], inAnyState }) {
  const items = [...plan.listed("changed"), ...also];
  return inAnyState ? { keys: keysOf(items) } : { if_match: etagsOf(items) };
}

/**
 * Names what the action has changed, as in "claims/a and 2 dependents". `named` is how many items it was asked to change.
 * @param {Plan} plan @param {Target} target @param {number} named @param {Steered} counts
 */
function changedText(plan, target, named, { changed, dependents, children }) {
  const areSources = plan.listed("source").length > 0;
  return [
    changed < named ? `${number(changed)} of ${plural(named, "item")}` : nameOf(target, changed),
    target.match && changed === named && named > plan.changed && plural(named - plan.changed, "descendant"),
    dependents && (areSources ? `${plural(dependents, "outdated item")} that it was made from` : plural(dependents, "dependent")),
    children && plural(children, "descendant"),
  ]
    .filter(Boolean)
    .join(" and ");
}

/** @param {Steering} steering @param {string} changed @param {Steered} counts @returns {Report} */
function reportOf({ route, verb, past }, changed, counts) {
  const { held, withdrawn, done, outdated } = counts;
  const title = [
    `${past} ${changed}`,
    route === "cancel" && held && `, which ended ${plural(held, "lease")}`,
    withdrawn && `, and withdrew ${plural(withdrawn, "item")}`,
    ".",
    route === "edit" && done && ` The result of ${plural(done, "done item")} stays. Use Retry to run the work again.`,
    outdated && ` Now outdated: ${plural(outdated, "dependent")}.`,
  ]
    .filter(Boolean)
    .join("");
  const left = leftAlone(counts, route);
  return {
    title,
    verb,
    body: notice("Left alone:", left),
    brief: [title, left.length > 0 && "Left alone:", ...left].filter(Boolean).join(" "),
  };
}

/**
 * Shows the report of an action that has left changed items alone, above a fresh form that still has the user's text.
 * @param {Report} report @param {DialogContent} fresh @returns {DialogContent}
 */
const withFreshForm = ({ title, brief, body }, fresh) => ({
  ...fresh,
  title,
  brief,
  note: [
    html`<p role="status"><b>${title}</b></p>`,
    body,
    html`<p>You are done if you close this dialog. To repeat the action for all that matches now, confirm again.</p>`,
  ],
});

/** @param {Steering} steering @param {Target} clicked @param {Session} session @returns {Promise<DialogContent>} */
export async function steeringDialog(steering, clicked, session) {
  const { route, verb, selects, trial } = steering;
  const again = () => steeringDialog(steering, clicked, session);
  const nothing = (/** @type {unknown} */ body) => ({ title: `There is nothing to ${verb.toLowerCase()}`, verb, body });
  const lists = route === "release" || undefined; // a release needs no feature level for that
  let plan;
  try {
    plan = await makePlan(session, route, { ...selectionOf(clicked), ...selects, ...trial }, lists);
  } catch (error) {
    if (![404, 409].includes(asProblem(error).status)) throw error;
    return nothing(problem(asProblem(error)));
  }
  // The item is read after its etag. So if the dialog shows a later state than the etag's, the board refuses the action.
  const target = await reloaded(clicked, session);
  const spared = [notice("These will be left alone:", leftAlone(plan, route)), !plan.isListed && ONLY_COUNTED];
  if (!plan.changed && !plan.listed("asleep").length) return nothing([targetFacts(target, session), spared, steering.ifNone]);
  const { body, read, finish, followUp } = await steering.prepare(plan, target);
  return {
    title: `${verb} ${plan.changed ? nameOf(target, plan.changed) : "sleeping jobs"}?`,
    verb: `${route === "edit" ? "Change" : verb} ${["them", "the item"][plan.changed] ?? plural(plan.changed, "item")}`,
    danger: route === "cancel",
    body: html`${targetFacts(target, session, route !== "edit")}${target.filter && keyList(plan.listed("changed"))}${body}${spared}`,
    again,
    run: async (form, write) => {
      const choice = await read(form);
      const shown = plan.isListed ? asListed(plan, choice) : await asCounted(steering, plan, target, session);
      const first = await carryOut(write, route, { ...shown, ...choice.fields });
      const counts = (await finish?.(form, write, first)) ?? first;
      const report = reportOf(steering, changedText(plan, target, plan.changed + (choice.also?.length ?? 0), counts), counts);
      // The action has succeeded, whatever becomes of the reads for the next one.
      const fresh = first.stale ? await again().catch(() => undefined) : undefined;
      if (fresh?.run) return withFreshForm(report, fresh);
      return (await followUp?.(report, counts).catch(() => undefined)) ?? (report.body ? report : report.title);
    },
  };
}
