// The screen Inbox: the messages to the user.
import { messageAction, replyAction } from "../actions/messages.js";
import { WRITERS } from "../actions/roles.js";
import { asProblem } from "../api.js";
import { hasRole } from "../dialog.js";
import { KINDS } from "../feed.js";
import { plural } from "../format.js";
import { useChanges, useLive, useSession } from "../live.js";
import { countText, letterCount, letterParts } from "../team.js";
import { h } from "../third_party/preact.js";
import { badge, card, empty, focusHeading, html, pager, show, tabs } from "../widgets.js";
import { failureText, useWrites } from "../writes.js";

const PAGE = 20;

/** Marks messages as read, but only up to the last one that the user was shown. @param {{page: Letters}} props */
function MarkRead({ page: { messages, more } }) {
  const session = useSession();
  const { busy, perform } = useWrites();
  async function mark() {
    if (busy) return;
    try {
      await perform(session, (write) => write("inbox/read", { through: messages.at(-1)?.message }));
      session.tell(`Marked ${plural(messages.length, "message")} as read.`);
      // With no unread message left, the button that has the focus is about to vanish.
      if (!more) focusHeading();
    } catch (error) {
      session.tell(failureText("Marking as read", asProblem(error)));
    }
  }
  return html`<button type="button" disabled=${session.offline} aria-disabled=${Boolean(busy)} onClick=${mark}>Mark these as read</button>`;
}

/** @param {Session} session @param {Letters} page */
const unreadFooter = (session, page) =>
  page.messages.length > 0 &&
  html`<footer class="toolbar">
    ${hasRole(session, WRITERS) ? h(MarkRead, { page }) : "You cannot mark messages as read, because your token only reads."}
    ${page.more > 0 && html`<small>${countText(page.more)} more after these</small>`}
  </footer>`;

export function Inbox() {
  const session = useSession();
  const { show: which = "", after } = session.params;
  // `which` is "" on the tab of unread messages. The other tab lists all messages, from the first on.
  const from = which ? (after ?? "0") : undefined;
  // The page loads again whenever this text changes.
  const on = `${useChanges({ kind: [...KINDS.messages, "invalidate", "erase"] })} ${session.unread}`;
  /** @type {Loaded<Letters>} */
  const loaded = useLive((get) => get("inbox", { after: from, limit: PAGE }), [from], { on });
  const name = session.me?.principal;
  return html`
    <div class="toolbar">${tabs("show", ["", "all"], which, "unread")}${messageAction()}</div>
    ${show(loaded, (page) =>
      card(
        `Messages for ${name}`,
        [
          page.messages.map(
            (letter) => html`<article class="message" key=${letter.message}>
            ${letterParts(letter, letter.message > page.read_through && badge("unread"))}<div>${replyAction(letter)}</div>
          </article>`,
          ),
          !page.messages.length && empty(`There is no ${which ? "" : "unread "}message that mentions ${name} or answers one of yours.`),
          which ? pager("after", after, page.more > 0 && page.messages.at(-1)?.message) : unreadFooter(session, page),
        ],
        html`${!which && html`<span class="count plain">${countText(letterCount(page))}</span>`}<small>Oldest first</small>`,
      ),
    )}`;
}
