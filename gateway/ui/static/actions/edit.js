// The dialog that edits items. It sends only the fields that the user has changed.
import { Problem, reader } from "../api.js";
import { visible } from "../format.js";
import { facts, html } from "../widgets.js";
import { filePicker } from "./attach.js";
import { changesIn, checkbox, initialValue, itemFields, mistake, textField, typed } from "./fields.js";
import { childrenPart } from "./plan.js";
import { steeringDialog } from "./steer.js";
import { reloaded } from "./target.js";

/** @typedef {import("./fields.js").Initial & {attachments?: Attachment[]}} Current */

const LABELS = /** @type {const} */ ({ value: "Value", priority: "Priority", for: "Assigned to", needs: "Needs", after: "After" });
const SLEEP_OF_ONE = "A new delay replaces the sleep or timeout of a job that waits.";
const SLEEPS_OF_MANY = "A new delay leaves the sleeps and timeouts of jobs as they are.";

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

/** @param {Match} match @param {Session} session @returns {Promise<Current>} */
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

/** @param {FormData} form @param {Current} initial @param {ReturnType<typeof filePicker>} files */
async function editIn(form, initial, files) {
  /** @type {Record<string, unknown>} */
  const changes = changesIn(form, initial);
  for (const [name, label, nothing] of CLEARABLE.filter(([name]) => form.has(`clear-${name}`))) {
    if (changes[name]) throw mistake(`you cannot both set and remove ${label}`, "empty the field, or untick the box");
    changes[name] = nothing;
  }
  changes.attachments = await files.attachments(form, initial.attachments);
  if (Object.values(changes).every((change) => change === undefined))
    throw mistake("you have not changed a field", "change one, or close this dialog");
  return { ...changes, reason: typed(form, "reason") };
}

/**
 * Shows what somebody else has changed since the dialog opened, because the user's own text may stand in that field.
 * @param {Current} first @param {Current} now
 */
function changedByOthers(first, now) {
  const names = /** @type {(keyof typeof LABELS)[]} */ (Object.keys(LABELS)).filter((name) => first[name] !== now[name]);
  return names.length > 0 && facts(Object.fromEntries(names.map((name) => [`${LABELS[name]} now`, visible(now[name]) || "empty"])));
}

/** @param {Current} shown @param {Match} match @param {Session} session */
async function refuseIfEdited(shown, match, session) {
  const now = await currentFields((await reloaded({ match }, session)).match ?? match, session);
  if (JSON.stringify(now) !== JSON.stringify(shown)) throw new Problem(409, { detail: `somebody has edited ${match.key} meanwhile` });
}

/** @param {Target} target @param {Session} session */
export function editDialog(target, session) {
  const files = filePicker(session, target.match ? "Add files" : "Files, in place of those that the items have");
  const status = target.filter?.status || undefined; // an edit of one key takes any status
  /** @type {Current | undefined} */
  let first;
  /** @type {import("./steer.js").Steering["prepare"]} */
  async function prepare(plan, { match, filter }) {
    const current = match ? await currentFields(match, session) : {};
    first ??= current;
    return {
      body: html`${changedByOthers(first, current)}${itemFields(current, { blank: filter && "unchanged", editing: true })}
        ${files.field(current.attachments)}
        ${filter && html`<fieldset><legend>Remove</legend>${CLEARABLE.map(([name, label]) => checkbox(label, `clear-${name}`))}</fieldset>`}
        ${textField("Reason", "reason")}
        ${childrenPart("With a new value, files or prerequisites, a job starts afresh", plan)}
        <small>${plan.changed > 1 ? SLEEPS_OF_MANY : (filter || match?.claim?.wait) && SLEEP_OF_ONE}</small>`,
      // Items that have ended are edited only if the request names their status.
      read: async (form) => {
        const changes = await editIn(form, current, files);
        // Without an etag, the board would not notice another edit.
        if (match && !plan.isListed) await refuseIfEdited(current, match, session);
        return { fields: { ...changes, ...(["done", "cancelled"].includes(status ?? "") && { status }) } };
      },
    };
  }
  const trial = { value: "" }; // the change that reaches the most items
  return steeringDialog({ route: "edit", verb: "Edit", past: "Edited", selects: { status }, trial, prepare }, target, session);
}
