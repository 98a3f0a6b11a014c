// Every change goes through one dialog, except for the reply box of a question and marking messages as read.
// The dialog keeps what the user saw when they clicked, while the screen behind it moves on.
import { asProblem } from "./api.js";
import { visible } from "./format.js";
import { refreshAll, useSession } from "./live.js";
import { useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { html, problem, submitting } from "./widgets.js";

/** @param {{content: DialogContent, onClose: (message?: string) => void}} props */
export function Dialog({ content: first, onClose }) {
  const [{ title, body, verb, run, correctable, danger }, setContent] = useState(first);
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const [{ busy, error }, setState] = useState(/** @type {Loaded<never> & {busy?: boolean}} */ ({}));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  const confirm = submitting(async (form) => {
    if (busy) return; // the button can be pressed again, because disabling it would take the focus away
    setState({ busy: true });
    try {
      // `run` returns a message, which ends the dialog, or the content that the dialog shows next.
      const outcome = await run?.(form);
      if (typeof outcome !== "object") {
        dialog.current?.close();
        onClose(outcome);
      } else if (dialog.current) {
        setContent(outcome);
        setState({});
      } else onClose(outcome.brief); // the user has closed the dialog meanwhile
    } catch (caught) {
      setState({ error: asProblem(caught) });
      if (!dialog.current) onClose(`${verb} failed: ${asProblem(caught).message}`); // the user has closed the dialog meanwhile
    }
    refreshAll();
  });
  const outdated = error?.status === 410 || (error?.status === 409 && !correctable);
  // The button that had the focus may be gone.
  useLayoutEffect(() => {
    if (!dialog.current?.contains(document.activeElement)) dialog.current?.querySelector("button")?.focus();
  }, [run, outdated]);
  return html`<dialog ref=${dialog} aria-labelledby="question" onClose=${() => onClose()}><form onSubmit=${confirm}>
    <h2 id="question">${visible(title)}</h2>
    ${body}
    ${
      outdated
        ? html`<p class="notice warn" role="alert"><b>The board's present state does not allow this. Close this dialog and look again.</b>
      <span>${visible(error.message)}</span></p>`
        : error && problem(error)
    }
    <footer>
      <button type="button" onClick=${() => dialog.current?.close()}>Close</button>
      ${run && !outdated && html`<button class="primary ${danger ? "danger" : ""}" aria-disabled=${Boolean(busy)}>${busy ? "Working…" : verb}</button>`}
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
  const open = async () => {
    try {
      session.showDialog(allowed ? await dialog(session) : { title: label, verb: label, body: html`<p>${refusal}</p>` });
    } catch (error) {
      session.showDialog({ title: label, verb: label, body: problem(asProblem(error)) });
    }
  };
  return html`<button type="button" class=${quiet ? "quiet" : undefined} aria-label=${`${label} ${subject}`.trim()} title=${refusal}
    aria-disabled=${!allowed} disabled=${session.offline} onClick=${open}>${label}</button>`;
}
