import { bulkAction, ITEM_COLUMNS } from "../claims.js";
import { plural } from "../format.js";
import { useLive, useSession } from "../live.js";
import { card, filters, html, pager, show, table, tabs } from "../widgets.js";

export function Items() {
  const { params, scope, counts } = useSession();
  const { status, text, holder, after, pattern = scope } = params;
  const filter = { status, text, holder, pattern };
  // These statuses have an index, and change with time alone. Any other search looks at every key, so it waits for a change.
  const pace = ["held", "stalled", "delayed"].includes(status) ? {} : { on: JSON.stringify([counts?.rev, counts?.queues]), everyMs: 3000 };
  /** @type {Loaded<Matches>} */
  const found = useLive((get) => get("search", { ...filter, after, count: true, limit: 50 }), [filter, after], pace);
  return html`
    ${filters([
      ["text", "Text", "in a key, value or failure"],
      ["pattern", "Key pattern", scope ?? "claims/*"],
      ["holder", "Holder", "any"],
    ])}
    ${tabs("status", ["", "ready", "held", "stalled", "retrying", "delayed", "blocked", "parked", "done"], status, "all keys")}
    ${show(found, ({ matches, total, next }) =>
      card(
        plural(total, status ? `${status} item` : "key"),
        [table(matches, (m) => m.key, ITEM_COLUMNS, "Nothing matches."), pager("after", after, next)],
        total > 0 && bulkAction(filter),
      ),
    )}`;
}
