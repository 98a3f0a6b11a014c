// The cards for an item whose job has given it back to wait for other items, a person or the clock.
// On request they also list the children that its job has posted since it last started afresh. tree.js shows all descendants.
import { duration, moment, number, visible } from "./format.js";
import { hasWorkQueue, useLive, useSession } from "./live.js";
import { reasonLine } from "./previews.js";
import { hrefWith } from "./route.js";
import { h } from "./third_party/preact.js";
import { badge, card, html, itemsLink, pager, show, table, tabs } from "./widgets.js";

const WAITS_SHOWN = 10;
const ITEMS_SHOWN = 20;

/**
 * Returns "waiting" or "sleeping" for an item whose job waits. The board counts such an item as blocked or delayed.
 * @param {Pick<Claim, "status" | "standing" | "wait" | "sleeping">} [claim]
 */
export function waitStatus(claim) {
  if (!claim?.wait || claim.standing || !["blocked", "delayed"].includes(claim.status)) return undefined;
  return claim.sleeping ? "sleeping" : "waiting";
}

/** The name of the wait that ended an attempt. @param {{ended_by?: string, reason?: string}} [attempt] */
export const suspendedAt = (attempt) => (attempt?.ended_by === "released" ? /^waits at (.+)/s.exec(attempt.reason ?? "")?.[1] : undefined);

/** @param {string} [name] */
export const waitName = (name) => html`“<bdi>${visible(name)}</bdi>”`;

/** @param {{ms: number}} props */
function TimeAhead({ ms }) {
  const { counts } = useSession();
  return `${moment(Date.parse(counts?.time ?? "") + ms, false)} (in ${duration(ms)})`;
}

/** @param {number} [ms] */
const timeAhead = (ms = 0) => h(TimeAhead, { ms });

/** @param {Claim} claim */
export const waitSentence = ({ wait, sleeping, free_in_ms }) =>
  sleeping ? html`Sleeps at ${waitName(wait)} until ${timeAhead(free_in_ms)}` : html`Waits at ${waitName(wait)}, and holds no slot`;

/** @param {Wait} wait */
function progressOf({ state, sleep, any, pending, done, failed, ends_in_ms }) {
  const ends = state === "waiting" && ends_in_ms !== undefined && timeAhead(ends_in_ms);
  if (sleep) return ends ? html`Sleeps until ${ends}` : "A sleep";
  const whyLeft = any && done > 0 ? "not needed" : "timed out";
  return [
    `${number(done)} of ${number(pending + done + failed)} done`,
    failed > 0 && ` · ${number(failed)} without a result`,
    pending > 0 && ` · ${number(pending)} ${state === "over" ? whyLeft : "to go"}`,
    ends && html` · times out ${ends}`,
  ];
}

/** @param {Wait} wait */
const waitDetails = (wait) => [
  progressOf(wait),
  wait.patterns?.map((pattern) => html`<small class="below">${itemsLink(pattern)}</small>`),
  wait.state === "interrupted" && html`<small class="below">It goes on if the job runs again.</small>`,
];

/** @param {Wait} wait */
const waitLink = ({ name, sleep }) =>
  sleep
    ? html`<bdi>${visible(name)}</bdi>`
    : html`<span><a href=${hrefWith({ wait: name, children: "" })}><bdi>${visible(name)}</bdi></a></span>`;

/** @type {Column<Wait>[]} */
const WAIT_COLUMNS = [
  ["Status", (w) => badge(w.sleep && w.state === "waiting" ? "sleeping" : w.state), "status"],
  ["Name", waitLink, "name"],
  ["Progress", waitDetails, "text"],
  ["Began", (w) => moment(w.since), "number"],
];

/** @param {AwaitedRow} row */
function itemDetails({ status, by, reason, reason_line, unreadable, for: assignee }) {
  if (status === "expected") return "Not posted yet";
  if (status === "done") return visible(unreadable) || (by && `Completed by ${by}`);
  return [
    reason && html`<span class="clamp"><bdi>${reasonLine({ reason, reason_line })}</bdi></span>`,
    assignee && html`<small class="below">Assigned to <bdi>${assignee}</bdi></small>`,
  ];
}

/** @type {Column<AwaitedRow>[]} */
const ITEM_COLUMNS = [
  ["Status", (row) => badge(row.status), "status"],
  ["Item", (row) => itemsLink(row.key), "item"],
  ["Details", itemDetails, "text"],
];

// We ask for no values, because the board would record a read of each result. "false" is a string, because
// a parameter whose value is false is left out of the query.
const NO_VALUES = { values: "false" };

/**
 * Lists the items that the named wait is for. Without `wait`, it lists the item's children.
 * @param {{claim: Claim, wait?: string, hasChildren: boolean}} props
 */
function Relatives({ claim, wait, hasChildren }) {
  const { after, only } = useSession().params;
  const query = { ...NO_VALUES, name: wait, children: !wait, done: only && "false", after, limit: ITEMS_SHOWN };
  /** @type {Loaded<Waits>} */
  const loaded = useLive((get) => get(`waits/${claim.key}`, query), [claim.key, query], { everyMs: 2000 });
  return card(
    wait ? `Items of “${visible(wait)}”` : "Children",
    show(loaded, ({ items, next }) => [
      table(items, (row) => row.key, ITEM_COLUMNS, "Nothing matches."),
      pager("after", after, next, { wait, children: !wait }), // the links name this wait, because the job may go on to another
    ]),
    [
      tabs("only", ["", "not_done"], only),
      wait && hasChildren && html`<a href=${hrefWith({ wait: "", children: true })}>Show all children</a>`,
    ],
  );
}

/**
 * Loads a page of an item's waits, and adds its present wait if that is on another page.
 * @param {Get} get @param {Claim} claim @param {string} [after]
 */
async function loadWaits(get, { key, wait: name }, after) {
  /** @type {(params: Params) => Promise<Waits>} */
  const read = (params) => get(`waits/${key}`, { ...NO_VALUES, limit: 1, ...params });
  const [page, children] = await Promise.all([read({ after, limit: WAITS_SHOWN }), read({ children: true })]);
  if (name && !page.waits.some((wait) => wait.name === name)) page.waits.push(...(await read({ name })).waits);
  page.waits.sort((a, b) => Date.parse(a.since) - Date.parse(b.since));
  return { ...page, hasChildren: children.items.length > 0 };
}

/** @param {Waits} page @param {string} [after] */
const waitsCard = ({ waits, next }, after) =>
  card("Waits", [
    table(waits, (wait) => wait.name, WAIT_COLUMNS),
    (after || next) &&
      html`<footer>${after && html`<a href=${hrefWith({ waits_after: "" })}>First waits</a>`}
        ${next && html`<a href=${hrefWith({ waits_after: next })}>More waits</a>`}</footer>`,
  ]);

/** Gives an item's parents, and the cards of its waits and children if it has any. @param {Claim} [claim] */
export function useWaits(claim) {
  const session = useSession();
  const { wait, children, waits_after: after } = session.params;
  const item = hasWorkQueue(session) ? claim : undefined;
  const loaded = useLive(async (get) => item && loadWaits(get, item, after), [item?.key, after], { everyMs: 2000 });
  if (!item || !(loaded.data || loaded.error)) return {};
  const present = waitStatus(item) === "waiting" ? item.wait : undefined;
  // The board may have dropped the waits of a done item, but the URL may still name one.
  const chosen = children || !loaded.data?.waits.length ? undefined : (wait ?? present);
  return {
    parents: loaded.data?.parents,
    cards: show(
      loaded,
      (page) =>
        page && [
          (page.waits.length > 0 || after) && waitsCard(page, after),
          (chosen || (children && page.hasChildren)) && h(Relatives, { claim: item, wait: chosen, hasChildren: page.hasChildren }),
        ],
    ),
  };
}
