// Marking a record as wrong.
import { reader } from "../api.js";
import { Action, hasRole } from "../dialog.js";
import { h } from "../third_party/preact.js";
import { facts, html } from "../widgets.js";
import { mistake, typed } from "./fields.js";
import { LEADS, WRITERS } from "./roles.js";

/**
 * The board accepts a second invalidation, but keeps the first. A failed read must not make the action look failed.
 * @param {string} ref @param {string} reason @param {Session} session
 */
async function otherVerdict(ref, reason, { board, me }) {
  /** @type {Promise<Trace>} */
  const trace = reader(board)("trace", { ref, limit: 1 });
  const verdict = (await trace.catch(() => undefined))?.record.invalidated;
  const isOwn = verdict?.by === me?.principal && verdict?.reason === reason;
  return isOwn ? undefined : verdict;
}

/** @param {Opened} record @param {Session} session @returns {DialogContent} */
const dialog = ({ ref, author }, session) => ({
  title: `Invalidate ${ref}?`,
  verb: "Invalidate",
  danger: true,
  body: html`${facts({ Board: session.board, Author: author })}
    <p>The record stays readable, but views hide it and searches put it last. All that cites it is flagged. You cannot undo this.</p>
    <label>Reason<input name="reason" placeholder="what is wrong with it" required autocomplete="off" /></label>`,
  run: async (form, write) => {
    const reason = typed(form, "reason");
    if (!reason) throw mistake("the reason is empty", "tell those who relied on the record what is wrong with it");
    await write("invalidate", { ref, reason });
    const earlier = await otherVerdict(ref, reason, session);
    return earlier ? `${earlier.by} had already invalidated ${ref}, and that reason stands.` : `Invalidated ${ref}.`;
  },
});

/** @param {Opened} record @param {Session} session */
export function invalidateAction(record, session) {
  const roles = record.author === session.me?.principal ? WRITERS : [...LEADS, "supervisor"];
  const canBeInvalidated = !record.invalidated && !record.ref.startsWith("file:");
  const writesToWholeBoard = !session.scope && !session.counts?.closed;
  return (
    canBeInvalidated &&
    writesToWholeBoard &&
    hasRole(session, roles) &&
    h(Action, { label: "Invalidate", subject: record.ref, roles, dialog: (now) => dialog(record, now) })
  );
}
