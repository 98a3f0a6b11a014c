// The triggers of a board, and the items that they could not post yet.
import { number, plural } from "../format.js";
import { age, badge, card, html, itemsLink, table } from "../widgets.js";

/** @param {Trigger[]} triggers @param {string} board */
export function waitingNotice(triggers, board) {
  const waiting = triggers.reduce((sum, trigger) => sum + trigger.waiting, 0);
  return (
    waiting > 0 &&
    html`<p class="notice warn" role="status"><b>Triggers have ${plural(waiting, "item")} waiting to be posted.</b>
      <span>If this number does not fall, the board has no room. Purge finished items, or raise the limit:${" "}
      <code>raftboard board settings max_board_bytes=SIZE -b ${board}</code></span></p>`
  );
}

/** Lists the queues that a trigger has found stalled, each with the reason that the trigger reported. @param {Trigger[]} triggers */
export const stallTable = (triggers) =>
  table(triggers, (t) => t.name, [
    ["Status", () => badge("stalled"), "status"],
    ["Queue", (t) => html`${itemsLink(t.on)}<small class="below">no completion for ${age(t.stalled_since, "")}</small>`, "name"],
    ["Details", (t) => t.reason?.split(/(raftboard .*)/).map((part, i) => (i === 1 ? html`<code>${part}</code>` : part)), "text"],
  ]);

/** @type {Column<Trigger>[]} */
const COLUMNS = [
  ["Name", (t) => html`<b>${t.name}</b> ${t.removed ? badge("removed") : t.catching_up && badge("catching_up")}`, "queue"],
  ["Fires on", (t) => html`${t.event} <code>${t.on}</code>`],
  ["Items", (t) => itemsLink(t.items)],
  ["Posted", (t) => number(t.posted), "number"],
  ["Waiting", (t) => html`<span class=${t.waiting ? "count warn" : ""}>${number(t.waiting)}</span>`, "number"],
];

/** @param {Trigger[]} triggers @param {string} board */
export const triggerCard = (triggers, board) =>
  card(
    "Triggers",
    table(
      triggers,
      (t) => `${t.name} ${t.time}`,
      COLUMNS,
      html`A trigger posts an item for a specialist whenever a finding appears:${" "}
        <code>raftboard trigger add NAME --on PATTERN --post PREFIX -b ${board}</code>`,
    ),
  );
