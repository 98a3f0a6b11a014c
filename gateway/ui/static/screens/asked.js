// The screen Asked: all questions that jobs wait to have answered, for the user or for other people.
import { askList } from "../asked.js";
import { plural } from "../format.js";
import { isAuthenticated, useSession } from "../live.js";
import { card, empty, html, pager, show, tabs } from "../widgets.js";

const PAGE = 20;

export function Asked() {
  const session = useSession();
  const { after, for: whom } = session.params;
  const start = Number(after) || 0;
  return html`
    ${isAuthenticated(session) && tabs("for", ["", "others"], whom, "you")}
    ${show(session.asks, ({ mine, others }) => {
      const rows = whom ? others : mine;
      return card(
        `${plural(rows.length, "question")} of jobs`,
        [
          askList(rows.slice(start, start + PAGE)),
          !rows.length && empty("A job asks a person by posting an item for them, and waiting for it."),
          pager("after", after, rows.length > start + PAGE && start + PAGE),
        ],
        html`<small>Oldest first</small>`,
      );
    })}`;
}
