// Answering the item that a job has assigned to a person. An answer cannot be taken back, and the list may move under the pointer,
// so even Yes and No go through the dialog.
import { Problem, reader } from "../api.js";
import { Action } from "../dialog.js";
import { isAuthenticated } from "../live.js";
import { previewOf } from "../previews.js";
import { h } from "../third_party/preact.js";
import { facts, html, valueBlock, warnings } from "../widgets.js";
import { WRITERS } from "./roles.js";

/**
 * Loads the question, which is the item's input. It reads the whole input only when that has changed since `previous`,
 * because the board records each read of a value.
 * @param {Get} get @param {string} key @param {Asking} [previous] @returns {Promise<Asking>}
 */
export async function loadQuestion(get, key, previous) {
  /** @type {Matches} */
  const { matches } = await get("search", { pattern: key, status: "ready", previews: true });
  const { input, time } = matches.at(0) ?? {};
  const found = { isOpen: matches.length > 0, input, time, ref: input?.ref };
  if (!input?.ref || input.gone || input.withheld) return found;
  if (previous && isSame(found, previous)) return { ...previous, ...found };
  /** @type {Answer<"getHistory">} */
  const { versions } = await get(`history/${key}`, { limit: 1, before_version: Number(input.ref.split("@")[1]) + 1 });
  return { ...found, value: versions[0].value, attachments: versions[0].attachments };
}

/** Compares the time too, because a key that was purged and posted again may repeat a version. @param {Asking} a @param {Asking} b */
const isSame = (a, b) => a.ref === b.ref && a.time === b.time;

/** @param {Asking} asking */
export const questionText = ({ input, value }) => (value === undefined ? previewOf(input) : [input && warnings(input), valueBlock(value)]);

/** @param {AwaitedRow} row @param {Asking} shown @param {unknown} value @param {Session} session @param {Write} write */
async function answer({ key, for: person }, shown, value, session, write) {
  const now = await loadQuestion(reader(session.board), key, shown);
  if (!now.isOpen) throw new Problem(409, { detail: `${key} no longer waits for an answer` });
  if (!isSame(now, shown))
    throw new Problem(409, { detail: "the question has changed since you opened this dialog", hint: "close it, and read the new one" });
  /** @type {Answer<"answerItem">} */
  const { message } = await write("items/answer", { key: now.ref ?? key, value }, { as: isAuthenticated(session) ? undefined : person });
  return message ? `Answered ${key} as ${person}, but ${message}.` : `Answered ${key} as ${person}.`;
}

const CHOICES = new Map(Object.entries({ yes: true, y: true, true: true, no: false, n: false, false: false }));

/** A job's `if answer:` would take the text "no" for an approval. The rule is that of YesOrNo in client/queuetext. @param {string} words */
function valueOfWords(words) {
  const plain = words.trim().toLowerCase();
  return CHOICES.get(plain.replace(/[.!]+$/, "")) ?? words;
}

/**
 * A button that answers with `choice`, which is true for Yes and false for No. Without a choice, the user types the answer.
 * @param {AwaitedRow} row @param {Asking} asking @param {string} label @param {boolean} [choice]
 */
function answerAction(row, asking, label, choice) {
  const inWords = choice === undefined;
  /** @type {(session: Session, shown?: Asking) => DialogContent} */
  const dialog = (session, shown = asking) => ({
    title: inWords ? "Answer in words" : `Answer ${label}?`,
    verb: inWords ? "Send the answer" : `Answer ${label}`,
    body: html`${questionText(shown)}
      ${facts({ Item: row.key, "You answer as": row.for, "The job gets": inWords ? "your text; a bare yes or no as true or false" : String(choice) })}
      ${inWords && html`<label>Your answer<textarea class="prose" name="answer" rows="3" required /></label>`}`,
    run: (form, write) => answer(row, shown, choice ?? valueOfWords(String(form.get("answer"))), session, write),
    // A second click must not say Yes to a question that has only just appeared, so only typed words are worth keeping.
    again: inWords ? () => freshDialog(session, shown) : undefined,
  });
  /** @param {Session} session @param {Asking} shown */
  async function freshDialog(session, shown) {
    const now = await loadQuestion(reader(session.board), row.key, shown);
    return now.isOpen ? dialog(session, now) : { title: "There is nothing to answer", verb: label, body: null };
  }
  return h(Action, { label, subject: `to ${row.key}`, roles: WRITERS, dialog });
}

/** @param {AwaitedRow} row @param {Asking} asking */
export const answerActions = (row, asking) => html`<span class="actions">
  ${answerAction(row, asking, "Yes", true)}${answerAction(row, asking, "No", false)}${answerAction(row, asking, "Answer in words")}
</span>`;
