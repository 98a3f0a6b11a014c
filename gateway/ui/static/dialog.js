// Every change goes through one dialog, except for the reply box of a question and marking messages as read.
// The dialog keeps what the user saw when they clicked, while the screen behind it moves on. The node refuses an action on
// anything that has changed since. The dialog then shows the present state, and keeps what the user has typed.
import { asProblem } from "./api.js";
import { rememberEdits } from "./edits.js";
import { visible } from "./format.js";
import { useSession } from "./live.js";
import { useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { html, problem, submitting } from "./widgets.js";
import { doubtNotice, failureText, useWrites } from "./writes.js";

/** @typedef {{content: DialogContent, notice?: unknown, restoreEdits?: () => void}} Shown */

/** Whether the board's state was the reason for a refusal, and not the request itself. @param {import("./api.js").Problem} error */
const isOutOfDate = ({ status }) => [404, 409, 410].includes(status);

/** @param {import("./api.js").Problem} error @param {DialogContent} fresh */
const refusedNotice = (error, fresh) => html`<p class="notice warn" role="alert"><b>Nothing was changed: ${visible(error.message)}</b>
    <span>${fresh.run ? "This dialog shows the present state. Check it, and confirm again." : `${visible(fresh.title)}.`}</span></p>
  ${!fresh.run && fresh.body}`;

/**
 * The node answers faster than the second half of a double click comes, or the repeat of a held key. Those must not confirm what the
 * dialog shows next.
 * @param {MouseEvent & KeyboardEvent & {target: Element}} event
 */
function ignoreRepeat(event) {
  const isSecondClick = event.detail > 1 && event.target.matches("footer button");
  const isHeldEnter = event.repeat && event.key === "Enter" && !event.target.matches("textarea");
  if (isSecondClick || isHeldEnter) event.preventDefault();
}

/** @param {{content: DialogContent, onClose: (message?: string) => void}} props */
export function Dialog({ content: first, onClose }) {
  const [session] = useState(useSession()); // as it was when the dialog opened, so that a board which replaces this one is left alone
  const [{ content, notice, restoreEdits }, setShown] = useState(/** @type {Shown} */ ({ content: first }));
  const { title, body, verb, run, again, danger } = content;
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const isOpen = () => Boolean(dialog.current?.open);
  const { busy, doubt, perform } = useWrites(isOpen);
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useLayoutEffect(() => restoreEdits?.(), [restoreEdits]);
  // A long form would hide what the node has answered.
  useLayoutEffect(() => {
    if (notice || doubt) dialog.current?.querySelector("form > footer")?.scrollIntoView({ block: "end" });
  }, [notice, Boolean(doubt)]);

  /** `outcome` is a message, which ends the dialog, or the content that it shows next. @param {string | DialogContent} outcome */
  function showOutcome(outcome) {
    if (typeof outcome === "string") {
      dialog.current?.close();
      onClose(outcome);
    } else if (!isOpen()) onClose(outcome.brief);
    else setShown({ content: outcome, notice: outcome.note, restoreEdits: outcome.note ? rememberEdits(dialog.current) : undefined });
  }

  /** @param {import("./api.js").Problem} error */
  async function showRefusal(error) {
    if (!isOpen()) return onClose(failureText(verb, error));
    const fresh = isOutOfDate(error) ? await again?.().catch(() => undefined) : undefined;
    if (!fresh) return setShown({ content, notice: problem(error) });
    // Content without an action has no form, so the old one stays, with the user's text.
    setShown({ content: fresh.run ? fresh : content, notice: refusedNotice(error, fresh), restoreEdits: rememberEdits(dialog.current) });
  }

  const confirm = submitting(async (form) => {
    if (busy || !run) return; // the button can be pressed again, because disabling it would take the focus away
    setShown({ content });
    await perform(session, (write) => run(form, write).then(showOutcome, (error) => showRefusal(asProblem(error))));
  });
  // The button that had the focus may be gone.
  useLayoutEffect(() => {
    if (!dialog.current?.contains(document.activeElement)) dialog.current?.querySelector("button")?.focus();
  }, [run, Boolean(doubt)]);
  return html`<dialog ref=${dialog} aria-labelledby="question" onClose=${() => onClose()}><form onSubmit=${confirm} onClick=${ignoreRepeat} onKeyDown=${ignoreRepeat}>
    <h2 id="question">${visible(title)}</h2>
    <div class="contents" inert=${Boolean(doubt)}>${body}</div>
    ${doubt ? doubtNotice(doubt) : notice}
    <footer>
      <button type="button" onClick=${() => dialog.current?.close()}>Close</button>
      ${run && html`<button class="primary ${danger ? "danger" : ""}" aria-disabled=${Boolean(busy)}>${busy ? "Working…" : verb}</button>`}
    </footer>
  </form></dialog>`;
}

/** @param {Session} session @param {string[]} roles */
export const hasRole = ({ me }, roles) => roles.some((role) => me?.roles.includes(role));

/**
 * A button that asks for confirmation. If the user has none of the roles, it says so instead. The node checks the roles too.
 * @param {{label: string, subject?: string, roles: string[], quiet?: boolean, dialog: (session: Session) => DialogContent | Promise<DialogContent>}} props
 */
export function Action({ label, subject = "", roles, quiet, dialog }) {
  const session = useSession();
  const allowed = hasRole(session, roles);
  const refusal = allowed ? undefined : `This needs a token with the role ${roles.join(" or ")}.`;
  const [isOpening, setOpening] = useState(false);
  async function open() {
    if (isOpening) return;
    const clickedOn = location.hash;
    /** @param {unknown} body */
    const onlyText = (body) => ({ title: label, verb: label, body });
    setOpening(true);
    const load = async () => (allowed ? dialog(session) : onlyText(html`<p>${refusal}</p>`));
    const content = await load().catch((error) => onlyText(problem(asProblem(error))));
    setOpening(false);
    // The plan for a long list takes seconds, and the user may be on another board by then.
    if (location.hash === clickedOn) session.showDialog(content);
  }
  return html`<button type="button" class=${quiet ? "quiet" : undefined} aria-label=${`${label} ${subject}`.trim()} title=${refusal}
    aria-disabled=${!allowed || isOpening} disabled=${session.offline} onClick=${open}>${label}</button>`;
}
