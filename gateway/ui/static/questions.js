// The open questions that agents have sent to a person, each with a reply box. The list may change while the user types,
// so drafts are kept outside it.
import { dismissDialog, send, whyNoMessages } from "./actions/messages.js";
import { asProblem } from "./api.js";
import { useSession } from "./live.js";
import { href } from "./route.js";
import { doings, letterParts, useAgents } from "./team.js";
import { useLayoutEffect, useState } from "./third_party/hooks.js";
import { h } from "./third_party/preact.js";
import { badge, empty, focusHeading, html, problem, submitting } from "./widgets.js";
import { doubtNotice, failureText, useWrites } from "./writes.js";

/** @typedef {Map<number, {question: Letter, text: string, sending?: boolean}>} Drafts */

/**
 * The questions that have the focus or a typed reply, by board. They are kept when the user goes to another screen.
 * @type {Map<string, Drafts>}
 */
const draftsByBoard = new Map();

/** @param {Session} session */
function draftsOf({ board, counts }) {
  const id = `${board} ${counts?.incarnation}`;
  const drafts = draftsByBoard.get(id) ?? new Map();
  draftsByBoard.set(id, drafts);
  return /** @type {Drafts} */ (drafts);
}

/** @param {{question: Letter, closed: boolean, onDone: () => void}} props */
function ReplyForm({ question, closed, onDone }) {
  const session = useSession();
  const drafts = draftsOf(session);
  const { message, from } = question;
  const [text, setText] = useState(drafts.get(message)?.text ?? "");
  const [error, setError] = useState(/** @type {Loaded<never>["error"]} */ (undefined));
  const { doubt, perform } = useWrites();
  // The draft knows this, because a reply stays on its way while the user leaves the screen and comes back.
  const isSending = () => Boolean(drafts.get(message)?.sending);
  const busy = isSending();
  const forgetIfEmpty = () => !drafts.get(message)?.text && drafts.delete(message);
  useLayoutEffect(() => forgetIfEmpty, []);
  /** @param {string} typed */
  const keep = (typed) => {
    drafts.set(message, { ...drafts.get(message), question, text: typed });
    setText(typed);
  };
  const reply = submitting(async () => {
    if (isSending()) return;
    drafts.set(message, { question, text, sending: true });
    setError(undefined);
    try {
      await perform(session, (write) => send(write, { reply_to: message, text }));
      onDone();
      session.tell(`Replied to ${from}.`);
    } catch (caught) {
      drafts.set(message, { question, text });
      setError(asProblem(caught));
      session.tell(failureText(`The reply to ${from}`, asProblem(caught))); // the user may have left this screen
    }
  });
  /** @param {KeyboardEvent & {target: HTMLTextAreaElement}} event */
  const onKeyDown = (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) event.target.form?.requestSubmit();
  };
  /** @param {{target: HTMLTextAreaElement}} event */
  const onInput = ({ target }) => keep(target.value);
  const dismiss = closed ? onDone : () => session.showDialog(dismissDialog(question, onDone));
  const dismissal = closed ? "Remove" : "Dismiss";
  const thread = href("transcript", { desk: question.desk, thread: message });
  // Nothing here is ever disabled, because that would take the focus away.
  return html`<form class="reply" onSubmit=${reply} onFocusIn=${() => keep(text)} onFocusOut=${() => closed || forgetIfEmpty()}>
    <textarea class="prose" name="reply" rows="1" required placeholder="Your reply (Ctrl+Enter sends it)" readOnly=${busy}
      aria-label=${`Your reply to #${message} of ${from}`} value=${text} onInput=${onInput} onKeyDown=${onKeyDown} />
    <button class="primary" aria-label=${`Reply to #${message}`} aria-disabled=${busy}>${busy ? "Sending…" : "Reply"}</button>
    <button type="button" aria-label=${`${dismissal} #${message}`} onClick=${dismiss}>${dismissal}</button>
    ${closed && !busy && html`<p class="notice warn" role="status"><span>This question is no longer open. <a href=${thread}>Read its thread</a>, or send your reply as well.</span></p>`}
    ${doubt ? doubtNotice(doubt) : error && problem(error)}
  </form>`;
}

/** Moves the focus to the next question, unless the user is somewhere else already. @param {number} message */
function focusAfter(message) {
  const article = document.querySelector(`[data-question="${message}"]`);
  if (!article?.contains(document.activeElement)) return;
  const next = article.nextElementSibling?.querySelector("textarea");
  if (next) next.focus();
  else focusHeading();
}

/**
 * Lists the open questions. One that somebody else has answered stays in the list while it has the focus or a typed reply.
 * @param {{page: Letters, after?: number}} props
 */
export function QuestionList({ page: { messages, more }, after = 0 }) {
  const session = useSession();
  const drafts = draftsOf(session);
  // The questions that the user has just answered or dismissed. We hide them, because the node's next answer may still list them.
  const [finished, setFinished] = useState(/** @type {number[]} */ ([]));
  const open = new Set(messages.map((q) => q.message));
  const last = more ? Math.max(...open) : Infinity;
  // A question with a draft has been closed if it belongs on this page, but the node no longer lists it.
  const closed = [...drafts.values()].map((d) => d.question).filter((q) => q.message > after && q.message < last && !open.has(q.message));
  const rows = [...messages, ...closed].filter((q) => !finished.includes(q.message)).sort((a, b) => a.message - b.message);
  const agents = useAgents(rows.length > 0).data?.agents;
  const refusal = whyNoMessages(session);
  /** @param {number} message */
  const finish = (message) => {
    focusAfter(message);
    drafts.delete(message);
    setFinished((earlier) => [...earlier, message]);
  };
  /** @param {Letter} question */
  const row = (question) => {
    const { message, from, text } = question;
    const agent = agents?.find(({ name }) => name === from);
    return html`<article class="message" key=${message} data-question=${message}>
      ${letterParts(question, [badge("question"), agent?.status === "gone" && badge("no session")], text.replace(/^@human\s+/, ""))}
      <div class="doings">${agent && doings(agent)}</div>
      ${!refusal && h(ReplyForm, { question, closed: !open.has(message), onDone: () => finish(message) })}
    </article>`;
  };
  return html`${refusal && rows.length > 0 && empty(refusal)}<div>${rows.map(row)}</div>`;
}
