// The dialogs that cancel, retry, redo, accept and edit one item, or all that a filter matches.
import { dryRun, reader } from "../api.js";
import { number, plural } from "../format.js";
import { html } from "../widgets.js";
import { filePicker } from "./attach.js";
import { withChildrenLeft } from "./children.js";
import { changesIn, checkbox, initialValue, itemFields, mistake, textField, typed } from "./fields.js";
import { countsOfPartial, nameOf, selectionOf, targetFacts } from "./target.js";

/**
 * Describes one of the actions. `body` draws its form, and `fields` reads that into the request.
 * @typedef {object} Steering
 * @property {"cancel" | "retry" | "edit" | "accept"} route
 * @property {object} [selects] The fields that select the items, in place of their status.
 * @property {string} verb
 * @property {string} past
 * @property {object} [trial] The fields of the dry run that counts the items.
 * @property {(counts: Steered) => unknown} body
 * @property {(form: FormData) => object | Promise<object>} fields
 */

/** Says which of the selected items stay as they are. @param {Steering} steering @param {Steered} counts */
const leftAlone = ({ route }, { forbidden, skipped, held }) =>
  [
    forbidden &&
      `${plural(forbidden, "item")} that you did not post, or that your token does not cover. Changing those of others needs the role orchestrator or operator.`,
    skipped &&
      `${plural(skipped, "item")} whose input, prerequisite or saved steps are gone or withdrawn, or that would wait for themselves.`,
    route === "edit" && held && `${plural(held, "held item")}. Release those first.`,
  ].filter(Boolean);

/** @param {string} heading @param {unknown[]} lines */
const notice = (heading, lines) =>
  lines.length > 0 && html`<p class="notice warn" role="alert"><b>${heading}</b>${lines.map((line) => html`<span>${line}</span>`)}</p>`;

/** Names the dependents that have used a result which a retry sends back. @param {Steered} counts */
function outdatedItems({ outdated = 0, outdated_keys: keys = [] }) {
  const names = keys.length ? `: ${keys.join(", ")}${outdated > keys.length ? ` and ${number(outdated - keys.length)} more` : ""}` : "";
  return outdated ? [`${plural(outdated, "dependent")} made from the old result${names}.`] : [];
}

/**
 * Words what the action did. It returns a short message, or new content for the dialog if some items were left alone.
 * @param {Steering} steering @param {Target} target @param {Steered} counts
 */
function outcome(steering, target, counts) {
  const dependents = counts.dependents ? ` and ${plural(counts.dependents, "dependent")}` : "";
  const leases = steering.route === "cancel" && counts.held ? `, which ended ${plural(counts.held, "lease")}` : "";
  const changed = counts.changed || counts.dependents || counts.children || counts.withdrawn;
  const withdrawn = counts.withdrawn ? `, and withdrew ${plural(counts.withdrawn, "triggered item")}` : "";
  const done =
    steering.route === "edit" && counts.done
      ? ` The result of ${plural(counts.done, "done item")} stays. Use Retry to run the work again.`
      : "";
  const descendants = counts.children ? ` and ${plural(counts.children, "descendant")}` : "";
  const sources = target.match && counts.changed > 1 ? ` and ${plural(counts.changed - 1, "outdated item")} that it was made from` : "";
  const what = `${nameOf(target, counts.changed)}${sources}${dependents}${descendants}${leases}${withdrawn}`;
  const title = changed ? `${steering.past} ${what}.${done}` : "Nothing was changed.";
  const notes = Object.entries({ "Left alone:": leftAlone(steering, counts), "Now outdated:": outdatedItems(counts) }).filter(
    ([, lines]) => lines.length,
  );
  const body = notes.map(([heading, lines]) => notice(heading, lines));
  const report = { title, verb: steering.verb, body, brief: [title, ...notes.flat(2)].join(" ") };
  if (counts.children_left) return withChildrenLeft(report, counts, selectionOf(target));
  return notes.length ? report : title;
}

/**
 * Counts the items with a dry run, and returns the dialog that confirms the action.
 * @param {Steering} steering @param {Target} target @param {Session} session @returns {Promise<DialogContent>}
 */
async function steeringDialog(steering, target, session) {
  const { route, verb } = steering;
  // A filter passes on its status. If it has none, the route's default applies. For a single item, only a retry sends
  // the item's status. An edit by key needs none, because it takes an item of any status.
  const status = target.filter?.status || (route === "retry" ? target.match?.claim?.status : undefined);
  const selection = { ...selectionOf(target), ...(steering.selects ?? { status }) };
  /** @type {(write: Write, fields: object) => Promise<Steered>} */
  const send = (write, fields) =>
    write(`items/${route}`, { ...selection, ...fields }).then((counts) => /** @type {Steered} */ (counts), countsOfPartial);
  /** @type {() => Promise<Steered>} */
  const count = () => dryRun(session, `items/${route}`, { ...selection, ...steering.trial });

  /**
   * `shown` has the counts that the user confirms. `news` is empty at first, and says why if the dialog asks a second time.
   * @param {Steered} shown @param {string[]} news @returns {DialogContent}
   */
  const dialog = (shown, news) => ({
    title: `${verb} ${nameOf(target, shown.changed)}?`,
    verb: `${route === "edit" ? "Change" : verb} ${shown.changed === 1 ? "the item" : plural(shown.changed, "item")}`,
    danger: route === "cancel",
    brief: `Nothing was changed. ${news.join(" ")}`,
    body: html`${targetFacts(target, session)}${steering.body(shown)}
      ${notice("These will be left alone:", leftAlone(steering, shown))}${notice("Nothing was changed.", news)}`,
    run: async (form, write) => {
      const fields = await steering.fields(form);
      // Workers take items all the time, so it is fine if fewer items match now than the dialog showed. If more match, we ask
      // for a second confirmation, and `news` says why. We never ask a third time, or nobody could act on a growing list.
      const now = target.filter && !news.length ? await count() : shown;
      if (now.changed <= shown.changed) return outcome(steering, target, await send(write, fields));
      return dialog(now, [
        `The filter now matches ${plural(now.changed, "item")}, not ${number(shown.changed)}. Confirm again to include all that match.`,
      ]);
    },
  });

  const first = await count();
  if (first.changed) return dialog(first, []);
  return {
    title: `There is nothing to ${verb.toLowerCase()}`,
    verb,
    body: [targetFacts(target, session), notice("Left alone:", leftAlone(steering, first))],
  };
}

/** @param {Target} target @param {Session} session */
export const cancelDialog = (target, session) =>
  steeringDialog(
    {
      route: "cancel",
      verb: "Cancel",
      past: "Cancelled",
      trial: { dependents: true },
      body: ({ dependents }) => html`
        <p>Nobody can claim a cancelled item, and a worker that holds it is stopped. Items that need it stay blocked. You can retry it later.</p>
        ${textField("Reason", "reason")}
        ${checkbox(`Also cancel dependents (${dependents ? plural(dependents, "item") : "none now"})`, "dependents")}
        ${checkbox(`Also cancel descendants: the children of ${target.match ? "its job" : "every job that matches"}, and theirs`, "children")}`,
      fields: (form) => ({
        reason: typed(form, "reason"),
        dependents: form.has("dependents"),
        children: form.has("children") || undefined,
      }),
    },
    target,
    session,
  );

/** @type {Record<string, string>} */
export const RETRY_EFFECTS = {
  parked: "A retried item goes to the end of the queue with all its attempts.",
  cancelled: "A retried item goes to the end of the queue with all its attempts.",
  done: "The work will be done again, and waiting items that need it are blocked until then. The next worker gets the earlier result.",
  delayed: "The delay ends now. A job that sleeps is woken. Earlier attempts still count.",
};

/** @param {Target} target @param {Session} session */
export const retryDialog = (target, session) =>
  steeringDialog(
    {
      route: "retry",
      verb: "Retry",
      past: "Retried",
      body: (counts) => html`<p>${RETRY_EFFECTS[target.filter?.status ?? target.match?.claim?.status ?? ""]}</p>
        ${textField("Note for the next worker", "note")}
        ${notice("Unless you redo them too, these become outdated, as does all that was made from them:", outdatedItems(counts))}
        ${Boolean(counts.outdated) && checkbox("Also redo the dependents, and stop those that are running", "dependents")}
        ${Boolean(counts.outdated) && html`<small>A job that has waited for the old result goes back to that wait. An item that a trigger posted for it is withdrawn.</small>`}`,
      fields: (form) => ({ note: typed(form, "note"), dependents: form.has("dependents") || undefined }),
    },
    target,
    session,
  );

/** @param {Target} target @param {Session} session */
export const redoDialog = (target, session) =>
  steeringDialog(
    {
      route: "retry",
      selects: { outdated: true },
      verb: "Redo",
      past: "Sent back",
      body: () => html`<p>The work will be done again, after that of the outdated items that it was made from.
          A job that has waited goes back to the wait whose answer has changed, and forgets its later steps and children.</p>
        ${textField("Note for the next worker", "note")}`,
      fields: (form) => ({ note: typed(form, "note") }),
    },
    target,
    session,
  );

/** @param {Claim} [claim] */
function acceptEffect(claim) {
  if (claim?.lacks_input) return "The item runs without the input that is gone or invalidated. Its result will be marked as incomplete.";
  if (claim?.status !== "done") return "The job goes on from its saved steps, although they rest on a result that no longer stands.";
  return "The result counts as good again, and is handed on as it is. Other outdated items stay outdated.";
}

/** @param {Target} target @param {Session} session */
export const acceptDialog = (target, session) =>
  steeringDialog(
    {
      route: "accept",
      verb: "Accept",
      past: "Accepted",
      body: () => html`<p>${acceptEffect(target.match?.claim)}</p>${textField("Reason", "reason")}`,
      fields: (form) => ({ reason: typed(form, "reason") }),
    },
    target,
    session,
  );

/** Reads an item's whole input, which may be an earlier version of its key. @param {string} key @param {Get} get */
async function currentInput(key, get) {
  /** @type {Matches} */
  const { matches } = await get("search", { pattern: key, previews: true });
  const { ref, gone, withheld } = matches[0]?.input ?? {};
  if (!ref || gone || withheld) return {};
  // For a done item, `ref` names the input from which its result was made. If an edit has replaced that input, the last attempt
  // records it in `input_ref`, and the current input is the key's newest version. Otherwise it is the version that `ref` names.
  const edited = ref === matches[0].claim?.previous?.[0]?.input_ref;
  const versionLimit = edited ? {} : { before_version: Number(ref.split("@")[1]) + 1 };
  /** @type {Answer<"getHistory">} */
  const { versions } = await get(`history/${key}`, { limit: 1, ...versionLimit });
  return { ...initialValue(versions[0].value), attachments: versions[0].attachments };
}

/** @param {Match} match @param {Session} session @returns {Promise<import("./fields.js").Initial & {attachments?: Attachment[]}>} */
const currentFields = async ({ key, claim }, session) => ({
  ...(await currentInput(key, reader(session.board))),
  priority: String(claim?.priority ?? 5),
  for: claim?.for,
  needs: claim?.needs?.join(", "),
  after: claim?.after?.join(", "),
});

/**
 * In an edit of many items, an empty field means "unchanged". So each of these fields gets a checkbox that clears it.
 * A row has the field's name, the label of the checkbox, and the value that clears the field.
 */
const CLEARABLE = /** @type {const} */ ([
  ["for", "the assignee", ""],
  ["needs", "needs", []],
  ["after", "after", []],
]);

/** @param {FormData} form @param {import("./fields.js").Initial} initial @param {ReturnType<typeof filePicker>} files */
async function editIn(form, initial, files) {
  /** @type {Record<string, unknown>} */
  const changes = changesIn(form, initial);
  for (const [name, label, nothing] of CLEARABLE.filter(([name]) => form.has(`clear-${name}`))) {
    if (changes[name]) throw mistake(`you cannot both set and remove ${label}`, "empty the field, or untick the box");
    changes[name] = nothing;
  }
  changes.attachments = await files.attachments(form);
  if (Object.values(changes).every((change) => change === undefined))
    throw mistake("you have not changed a field", "change one, or close this dialog");
  return { ...changes, reason: typed(form, "reason") };
}

/** @param {Target} target @param {Session} session */
export async function editDialog(target, session) {
  const initial = target.match ? await currentFields(target.match, session) : {};
  const files = filePicker(session, target.match ? "Add files" : "Files, in place of those that the items have", initial.attachments);
  return steeringDialog(
    {
      route: "edit",
      verb: "Edit",
      past: "Edited",
      trial: { priority: 5 }, // even a dry run of an edit must name some field
      body: () => html`${itemFields(initial, { blank: target.filter && "unchanged", editing: true })}${files.field}
        ${target.filter && html`<fieldset><legend>Remove</legend>${CLEARABLE.map(([name, label]) => checkbox(label, `clear-${name}`))}</fieldset>`}
        ${textField("Reason", "reason")}`,
      fields: (form) => editIn(form, initial, files),
    },
    target.match ? { match: { ...target.match, input: undefined } } : target,
    session,
  );
}
