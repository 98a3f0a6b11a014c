// The screen Inbox: the messages to the user.
import { messageAction, replyAction } from "../actions/messages.js";
import { WRITERS } from "../actions/roles.js";
import { asProblem, post } from "../api.js";
import { hasRole } from "../dialog.js";
import { KINDS } from "../feed.js";
import { plural } from "../format.js";
import { refreshAll, useChanges, useLive, useSession } from "../live.js";
import { countText, letterCount, letterParts } from "../team.js";
import { badge, card, empty, focusHeading, html, pager, show, tabs } from "../widgets.js";

const PAGE = 20;

/**
 * Marks messages as read, but only up to the last one that the user was shown.
 * @param {Session} session @param {Letters} unread
 */
async function markRead(session, { messages, more }) {
  try {
    await post(session, "inbox/read", { through: messages.at(-1)?.message });
    session.tell(`Marked ${plural(messages.length, "message")} as read.`);
    // With no unread message left, the button that has the focus is about to vanish.
    if (!more) focusHeading();
  } catch (error) {
    session.tell(`Marking as read failed: ${asProblem(error).message}`);
  }
  refreshAll();
}

/** @param {Session} session @param {Letters} page */
function unreadFooter(session, page) {
  const { messages, more } = page;
  if (!messages.length) return false;
  const button = html`<button type="button" disabled=${session.offline} onClick=${() => markRead(session, page)}>Mark these as read</button>`;
  return html`<footer class="toolbar">
    ${hasRole(session, WRITERS) ? button : "You cannot mark messages as read, because your token only reads."}
    ${more > 0 && html`<small>${countText(more)} more after these</small>`}
  </footer>`;
}

export function Inbox() {
  const session = useSession();
  const { show: which = "", after } = session.params;
  // `which` is "" on the tab of unread messages. The other tab lists all messages, from the first on.
  const from = which ? (after ?? "0") : undefined;
  // The page loads again whenever this text changes.
  const on = `${useChanges({ kind: [...KINDS.messages, "invalidate"] })} ${session.unread}`;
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
