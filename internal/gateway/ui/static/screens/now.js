import { bulkAction, holderLink, ITEM_COLUMNS, itemAction, leaseLeft } from "../claims.js";
import { conflictTable } from "../conflicts.js";
import { bytes, number, plural } from "../format.js";
import { allPages, useChanges, useLive, useSession } from "../live.js";
import { plots, total } from "../plots.js";
import { href } from "../route.js";
import { age, badge, card, empty, html, refLink, show, table, tile, toneOf } from "../widgets.js";

const NEEDS_SHOWN = 5;
const HELD_SHOWN = 100;
/** @type {Status[]} */
const STATUSES = ["ready", "held", "delayed", "blocked", "parked", "done"];

/** The node counts over all items and sends only the rows that are shown. @param {Get} get @param {Session} session */
async function loadItems(get, { counts, scope }) {
  const none = { matches: [], total: 0 };
  /** A token's scope need not hold a queue. @param {import("../api.js").Problem} error */
  const ifNoQueue = (error) => (error.body.code === "wrong_mode" ? none : Promise.reject(error));
  /** @type {(status: string, limit: number) => Promise<Matches>} */
  const find = async (status, limit) =>
    counts?.without.includes("lease")
      ? none
      : get("search", { pattern: scope, status, limit, count: true, oldest_first: status !== "parked" }).catch(ifNoQueue);
  const [stalled, parked, held] = await Promise.all([find("stalled", NEEDS_SHOWN), find("parked", NEEDS_SHOWN), find("held", HELD_SHOWN)]);
  return { stalled, parked, held };
}

/** @param {string} status @param {Matches} found */
const linkToAll = (status, found) =>
  found.total > found.matches.length &&
  html`<footer><a href=${href("items", { status })}>Show all ${number(found.total)} ${status} items</a></footer>`;

/** @param {{stalled: Matches, parked: Matches}} items @param {Conflict[]} conflicts @param {Session} session */
function needsYou({ stalled, parked }, conflicts, { cluster, scope }) {
  const groups = Object.entries({ stalled, parked });
  const missing = cluster?.nodes.filter((node) => node.role === "unreachable") ?? [];
  const notes = [...missing.map((node) => `The node ${node.name} does not answer.`), ...(cluster?.warnings ?? [])];
  const count = stalled.total + parked.total + conflicts.length + notes.length;
  const body = html`<div class="needs">
    ${count === 0 && empty("Nothing is stalled, parked or in conflict.")}
    ${table(notes, (note) => note, [
      ["Status", () => badge("warning"), "status"],
      ["Where", () => html`<a class="key" href=${href("cluster")}>cluster</a>`, "name"],
      ["Details", (note) => note, "text"],
    ])}
    ${groups.map(([status, found]) => [table(found.matches, (m) => m.key, ITEM_COLUMNS), linkToAll(status, found)])}
    ${conflictTable(conflicts.slice(0, NEEDS_SHOWN))}
    ${conflicts.length > NEEDS_SHOWN && html`<footer><a href=${href("phases")}>Show all ${number(conflicts.length)} conflicts</a></footer>`}
  </div>`;
  return card(
    "Needs you",
    body,
    html`<span class="count ${count ? "bad" : "good"}">${number(count)}</span>
    ${groups.map(([status, found]) => found.total > 1 && bulkAction({ status, pattern: scope }))}`,
  );
}

/** @param {Matches} held */
const heldItems = (held) =>
  card(
    "Held",
    [
      table(
        held.matches,
        (m) => m.key,
        [
          ["Item", (m) => refLink(m.key), "name"],
          ["Holder", holderLink],
          ["Held for", (m) => age(m.claim?.acquired_at, "")],
          ["Lease left", leaseLeft],
          ["Attempt", (m) => m.claim?.attempts, "number"],
          ["Action", itemAction, "action"],
        ],
        html`Nobody holds an item. <a href=${href("connect")}>Connect a worker.</a>`,
      ),
      linkToAll("held", held),
    ],
    html`<span class="count plain">${number(held.total)}</span><small>Longest first</small>`,
  );

/** @param {Queue} queue */
const progress = (queue) => html`<span class="stack">
  ${STATUSES.toReversed().map((s) => queue[s] > 0 && html`<i class=${toneOf(s)} style=${{ flexGrow: queue[s] }} />`)}
</span>`;

/** @param {Status} status @returns {Column<Queue>} */
const countColumn = (status) => [
  status,
  (q) => html`<a href=${href("items", { pattern: q.pattern, status })}>${number(q[status])}</a>`,
  "number",
];

/** @param {Counts} counts */
const queues = (counts) =>
  card(
    "Queues",
    table(
      counts.queues,
      (q) => q.pattern,
      [
        ["Queue", (q) => html`<a class="key" href=${href("items", { pattern: q.pattern })}>${q.pattern}</a>`, "text"],
        ["Progress", progress, "name"],
        ...STATUSES.map(countColumn),
      ],
      "This board has no leased namespace.",
    ),
    html`<small>${plural(total(counts, ...STATUSES), "item")} · ${bytes(counts.bytes)} of ${bytes(counts.max_bytes)} used</small>`,
  );

/** @param {Cluster} [cluster] */
const clusterTile = (cluster) =>
  tile(
    "Cluster",
    html`<a class="word" href=${href("cluster")}>${cluster?.health ?? "Unknown"}</a>`,
    cluster &&
      html`
  <div class="nodes">${cluster.nodes.map((node) => html`<span class="badge ${toneOf(node.role)}" title=${node.role}>${node.name}</span>`)}</div>
  <small>${cluster.leader && `${cluster.leader.name} leads term ${cluster.term} · can lose ${plural(cluster.can_lose, "node")}`}</small>`,
  );

export function Now() {
  const session = useSession();
  const { counts, scope } = session;
  const items = useLive((get) => loadItems(get, session), [scope]);
  const hasPhases = !scope && !counts?.without.includes("phase");
  const on = useChanges({ pattern: scope, kind: ["phase_escalate", "phase_resolve", "execution_begin"] });
  /** @type {Loaded<Conflict[]>} */
  const conflicts = useLive(async (get) => (hasPhases ? allPages(get, "phase-conflicts", "conflicts") : []), [hasPhases], { on });
  return html`
    <div class="tiles">${plots(session.samples)}${clusterTile(session.cluster)}</div>
    ${show(items, (found) => [show(conflicts, (open) => needsYou(found, open, session)), heldItems(found.held)])}
    ${counts && queues(counts)}`;
}
