// The screen Items: a filtered list of items or keys, with actions on one or all of them.
import { bulkActions } from "../actions/buttons.js";
import { postAction } from "../actions/post.js";
import { ITEM_COLUMNS, itemsOfStatus, reasonOf } from "../claims.js";
import { plural } from "../format.js";
import { mainQueue, useLive, useSession } from "../live.js";
import { searchWithPreviews } from "../previews.js";
import { hrefWith } from "../route.js";
import { card, filters, html, noneFor, pager, show, table, tabs } from "../widgets.js";

const STATUS_TABS = ["", "ready", "held", "stalled", "retrying", "delayed", "blocked", "parked", "cancelled", "done", "outdated"];
const LANDING_TABS = ["landing", "held_up"];

/**
 * The reason comes from one of the group's items, and not from the URL, so that a crafted link cannot mislabel the group.
 * @param {Match} [example]
 */
const groupNotice = (example) => html`<div class="notice plain banner">
  <p><b>Only items that failed for one reason.</b><span class="clamp">${example && html`For example: <bdi>${reasonOf(example.claim)}</bdi>`}</span></p>
  <a href=${hrefWith({ failure: "" })}>Remove this filter</a>
</div>`;

export function Items() {
  const session = useSession();
  const { params, scope, counts } = session;
  const { status, text, holder, failure, after, pattern = scope } = params;
  const filter = { status, text, holder, failure, pattern };
  // Items enter and leave these statuses without an event, and the node finds them without a walk through all keys. So they are
  // polled. Most other searches look at every key, so all others are repeated only after a change.
  const pace = ["held", "stalled", "delayed", ...LANDING_TABS].includes(status)
    ? {}
    : { on: JSON.stringify([counts?.rev, counts?.queues]), everyMs: 3000 };
  /** @type {Loaded<Matches>} */
  const found = useLive(
    (get, previous) => searchWithPreviews(get, { ...filter, after, limit: 50 }, previous, session.me?.keys),
    [filter, after],
    pace,
  );
  const hasQueue = !counts?.without.includes("lease");
  const offersBulkActions = hasQueue && ![...LANDING_TABS, "lacks_input", "looping"].includes(status);
  const example = found.data?.matches[0];
  const groupName = failure && `like ${reasonOf(example?.claim)}`;
  return html`
    ${filters([
      ["text", "Text", "in a key, value or failure"],
      ["pattern", "Key pattern", mainQueue({ counts, scope })],
      ["holder", "Holder", "any"],
    ])}
    <div class="toolbar">${tabs("status", STATUS_TABS.concat(LANDING_TABS), status, "all keys")}${hasQueue && postAction()}</div>
    ${failure && groupNotice(example)}
    ${show(found, ({ matches, total, next }) =>
      card(
        status ? itemsOfStatus(total, status) : plural(total, "key"),
        [table(matches, (m) => m.key, ITEM_COLUMNS, noneFor("Nothing matches.", pattern)), pager("after", after, next)],
        total > 0 && offersBulkActions && bulkActions(filter, groupName),
      ),
    )}`;
}
