// The queues whose ready items no worker takes.
import { number, plural, visible } from "./format.js";
import { hasWorkQueue } from "./live.js";
import { ifNoQueue } from "./queues.js";
import { href } from "./route.js";
import { badge, empty, html, itemsLink, refLink, table } from "./widgets.js";

/**
 * Loads the present workers, and the queues that lack one. It asks for the shortest window, which spares the node a walk through its events.
 * @param {Get} get @param {Session} session @returns {Promise<Partial<Answer<"listWorkers">>>}
 */
export async function loadWorkers(get, session) {
  const query = { pattern: session.scope, window_ms: 1000, limit: 1000, unserved: true };
  return hasWorkQueue(session) ? get("workers", query).catch(ifNoQueue({})) : {};
}

/** @param {Unserved} queue */
function advice(queue) {
  const link = html`<a href=${href("connect", { queue: queue.pattern, for: queue.for })}>Connect a worker for ${visible(queue.pattern)}</a>`;
  const who = queue.for ? html`No worker named <b>${visible(queue.for)}</b>` : "No worker";
  return html`${who} takes ${refLink(queue.first_key)}${queue.items > 1 && ` and ${number(queue.items - 1)} more`}.<small class="below">${link}</small>`;
}

/** @param {Trouble} trouble @param {number} shown */
export function unservedTable({ unserved, unservedCount }, shown) {
  const rest = unservedCount - shown;
  return [
    table(unserved.slice(0, shown), (queue) => queue.first_key, [
      ["Status", () => badge("no_worker"), "status"],
      ["Queue", (queue) => html`${itemsLink(queue.pattern)}<small class="below">${plural(queue.items, "ready item")}</small>`, "item"],
      ["Details", advice, "text"],
    ]),
    rest > 0 && empty(html`<a href=${href("connect")}>Connect workers for ${plural(rest, "more queue")}</a>`),
  ];
}
