// The part of the screen Queues that pages through the groups of one rule, with what each has spent.
import { groupActions } from "../actions/rules.js";
import { useLive } from "../live.js";
import { counted, lastChange, ruleBadges } from "../queues.js";
import { href } from "../route.js";
import { card, filters, html, itemsLink, pager, show, table, tabs } from "../widgets.js";

/** @type {Column<Rule>[]} */
const COLUMNS = [
  ["Group", (rule) => itemsLink(rule.pattern), "queue"],
  ["Limits", (rule) => [ruleBadges(rule), rule.own && lastChange(rule)], "text"],
  ["Progress", ({ pattern, counts = { pattern } }) => counted({ pattern, counts }), "name"],
  ["Action", groupActions, "action"],
];

/** @type {Record<string, string>} */
const NONE = { spent: "No group has spent its budget.", waiting: "No group's items wait long for a budget." };

/** @param {Get} get @param {Record<string, string>} params @returns {Promise<{groups: Rule[], next?: string}>} */
async function loadGroups(get, { groups: pattern, group, after, only }) {
  if (group) return { groups: [await get(`queues/groups/${encodeURIComponent(group)}`, { pattern })] };
  return get("queues/groups", { pattern, after, spent: only === "spent" || undefined, waiting: only === "waiting" || undefined });
}

/** @param {{params: Record<string, string>}} props `params.groups` is the pattern of the rule. */
export function Groups({ params }) {
  const { groups: pattern, group, after, only } = params;
  const page = useLive((get) => loadGroups(get, params), [pattern, group, after, only], { everyMs: 2000 });
  const none = NONE[only] ?? "No group has ready or running items, limits of its own, or spending.";
  return card(
    `Groups of ${pattern}`,
    html`${filters([["group", "Group", "acme"]])}${!group && tabs("only", ["", "spent", "waiting"], only)}
      ${show(page, ({ groups, next }) => html`<div class="roomy">${table(groups, (rule) => rule.pattern, COLUMNS, none)}</div>${pager("after", after, next)}`)}`,
    html`<a href=${href("queues")}>All queues</a>`,
  );
}
