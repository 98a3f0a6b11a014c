// The screen Now, where the dashboard opens: the running work, the card "Needs you" with all that waits for a person, and an overview.
import { bulkRequeue, groupRequeue, itemActions } from "../actions/buttons.js";
import { pauseAction } from "../actions/rules.js";
import { firstAsks } from "../asked.js";
import { isQuiet, place } from "../attempts.js";
import { firstSchedules, heldUpSchedules, isSchedule } from "../board/schedules.js";
import { stallTable } from "../board/triggers.js";
import { budgetsInNeed, budgetTable } from "../budgets.js";
import { holderLink, ITEM_COLUMNS, itemsOfStatus, jobNotes, keyAndInput } from "../claims.js";
import { conflictTable } from "../conflicts.js";
import { bytes, exactDuration, moment, number, plural, visible } from "../format.js";
import { waitsToLand } from "../landing.js";
import { allPages, hasWorkQueue, useChanges, useLive, useSession, useWindowEvent } from "../live.js";
import { Plots } from "../plots.js";
import { byReason, processesOf, processTable } from "../processes.js";
import { QuestionList } from "../questions.js";
import { doneText, ifNoQueue, itemCount, lastChange, progress, STATUSES, timeLeft, useQueues } from "../queues.js";
import { retryTable } from "../retries.js";
import { roundsTable } from "../rounds.js";
import { href } from "../route.js";
import { drawnFrom, ifLive } from "../stale.js";
import { Steady } from "../steady.js";
import { stuckTable } from "../stuck.js";
import { countText } from "../team.js";
import { h } from "../third_party/preact.js";
import { loadWorkers, unservedTable } from "../unserved.js";
import { age, badge, card, empty, html, itemsLink, refLink, show, table, tile, toneOf } from "../widgets.js";
import { CurrentRuns } from "./runs.js";

const NEEDS_SHOWN = 5;
/** So few running items are shown that "Needs you" begins on the first screen. All that are loaded are checked for quiet jobs. */
const RUNNING = { shown: 5, shownOnPhone: 2, loaded: 100 };
const QUEUES_SHOWN = 10;
const PAUSED_SHOWN = 3;
const NOT_KNOWN = "There was nothing when the node last answered. The present is unknown.";
const UNKNOWN_COUNT = html`<span class="count plain">unknown</span>`;

/**
 * The node counts over all items and sends only the rows that are shown.
 * @param {Get} get @param {Session} session @returns {(status: string, limit: number, more?: Params) => Promise<Matches>}
 */
const finder = (get, session) => async (status, limit, more) => {
  const none = { matches: [], total: 0 };
  const query = { pattern: session.scope, status, limit, count: true, previews: true, ...more };
  return hasWorkQueue(session) ? get("search", query).catch(ifNoQueue(none)) : none;
};

/** This is cheap on any board. It is loaded apart from the stopped items, so that it stays fresh if they are many. @param {Get} get @param {Session} session */
async function loadRunning(get, session) {
  const find = finder(get, session);
  const oldest = { oldest_first: true };
  const [held, stalled, heldUp] = await Promise.all([
    find("held", RUNNING.loaded, oldest),
    find("stalled", NEEDS_SHOWN, oldest),
    find("held_up", NEEDS_SHOWN, oldest),
  ]);
  return { held, stalled, heldUp };
}

/** @param {Get} get @param {Session} session */
async function loadStopped(get, session) {
  const find = finder(get, session);
  const [parked, outdated, lacking] = await Promise.all([
    find("parked", NEEDS_SHOWN),
    find("outdated", NEEDS_SHOWN, { previews: false }), // a preview of a result would count as a read of it
    find("lacks_input", NEEDS_SHOWN),
  ]);
  return { parked: await failedOnly(get, parked, lacking.total, session.scope), outdated, lacking };
}

/**
 * Leaves out the items that are parked for a missing input, which have their own rows. If the others are not all on the page,
 * it adds their groups.
 * @param {Get} get @param {Matches} parked @param {number} lacking @param {string} [pattern]
 */
async function failedOnly(get, parked, lacking, pattern) {
  const matches = parked.matches.filter((m) => !m.claim?.lacks_input);
  const total = Math.max(matches.length, parked.total - lacking);
  /** @type {Answer<"getFailures", "groups">} */
  const { groups } = total > matches.length ? await get("failures", { pattern }) : { groups: [] };
  /** @type {(group: FailureGroup) => Promise<boolean>} */
  const lacksInput = async ({ example }) => lacking > 0 && (await get("search", { pattern: example.key })).matches[0]?.claim?.lacks_input;
  const failed = [];
  for (const group of groups) if (group.parked && failed.length < NEEDS_SHOWN && !(await lacksInput(group))) failed.push(group);
  return { matches, total, groups: failed };
}

/**
 * If there are too many parked items to list, they get a row for each reason instead.
 * @param {Matches & {groups?: FailureGroup[]}} found @param {string} [pattern]
 */
const itemTable = ({ matches, groups = [] }, pattern) =>
  // `table` returns nothing if there are no groups, and the single items are then listed.
  table(groups, (g) => g.id, [
    ["Status", () => badge("parked"), "status"],
    [
      "Items",
      (g) =>
        html`<a href=${href("items", { pattern, status: "parked", failure: g.id })}>${plural(g.parked, "item")}</a><small class="clamp">last failure: ${moment(g.time, false)}</small>`,
      "item",
    ],
    ["Reason", (g) => html`<span class="clamp"><bdi>${visible(g.reason) || "No reason was given"}</bdi></span>`, "text"],
    ["Action", (g) => groupRequeue({ status: "parked", pattern, failure: g.id }, visible(g.reason), number(g.parked)), "action"],
  ]) ?? table(matches, (m) => m.key, ITEM_COLUMNS);

/**
 * Loads what slows the workers down.
 * @param {Get} get @param {Session} session @returns {Promise<Trouble>}
 */
async function loadTrouble(get, session) {
  const { scope } = session;
  const answer = await loadWorkers(get, session);
  const { workers = [], time = "", retry_waits: waits = [], retries_unlisted: unlisted = 0, unserved = [] } = answer;
  const unservedCount = unserved.length + (answer.unserved_unlisted ?? 0);
  const backingOff = byReason(processesOf(workers).filter((row) => row.backing_off || row.failing_slots));
  const hasWorkers = workers.some((w) => w.waiting > 0 || w.processes?.some((row) => row.process.worker_id));
  const looping = await finder(get, session)("looping", NEEDS_SHOWN, { previews: false });
  /** @type {Answer<"getQueue", "stranded">} */
  const { stranded } = hasWorkers ? await get("queue", { pattern: scope || "**" }).catch(ifNoQueue({})) : {};
  return { looping, backingOff, waits, stranded: stranded ? [stranded] : [], unlisted, unserved, unservedCount, hasWorkers, time };
}

/** An item is stranded if no running worker has a disk that can hold its files. @param {Stranded[]} rows */
const strandedTable = (rows) =>
  table(rows, (s) => s.needs, [
    ["Status", () => badge("warning"), "status"],
    ["Items", (s) => html`${s.key && refLink(s.key)}<small class="below">${plural(s.items, "waiting item")}</small>`, "item"],
    ["Details", (s) => `No running worker has ${s.needs}. Start one on Linux, or attach the files under other names.`, "text"],
  ]);

/** @param {string} status @param {Matches} found */
const linkToAll = (status, found) =>
  found.total > found.matches.length &&
  html`<footer><a href=${href("items", { status })}>Show all ${itemsOfStatus(found.total, status)}</a>
    ${status === "parked" && html`<a href=${href("failures")}>Show all reasons</a>`}</footer>`;

/**
 * Builds the card "Needs you". It shows only the first rows of a long list, but the number in its header counts the others too.
 * @param {Record<"stalled" | "parked" | "held" | "heldUp" | "outdated" | "lacking", Matches>} items
 * @param {Conflict[]} conflicts
 * @param {Loaded<Trouble>} trouble
 * @param {Loaded<Answer<"listTriggers", "triggers">>} triggers
 * @param {ReturnType<typeof budgetsInNeed>} budgets
 * @param {Session} session
 */
function needsYou({ stalled, parked, held, heldUp, outdated, lacking }, conflicts, trouble, triggers, budgets, session) {
  // `questions` are messages from agents, and `asks` are items that jobs have assigned to a person.
  const { board, cluster, counts, scope, questions, asked: questionCount, asks } = session;
  const missing = cluster?.nodes.filter((node) => node.role === "unreachable") ?? [];
  const notes = [...missing.map((node) => `The node ${node.name} does not answer.`), ...(cluster?.warnings ?? [])];
  const quiet = held.matches.filter((m) => !m.stalled && !waitsToLand(m.claim) && isQuiet(m.claim?.running, counts));
  // A trigger has a `cause` while it finds its queue stalled. A schedule is `held_up` while it is due but cannot post.
  const stalls = triggers.data?.triggers.filter((t) => t.cause) ?? [];
  const overdue = triggers.data?.triggers.filter((t) => t.held_up) ?? [];
  const { backingOff = [], waits = [], stranded = [], unlisted = 0, unservedCount = 0, looping } = trouble.data ?? {};
  const wholeLists = [asks.data?.mine ?? [], stalls, overdue, notes, backingOff, waits, stranded, quiet, conflicts];
  const pagedCount = [stalled, parked, heldUp, outdated, lacking, looping, budgets].reduce((sum, found) => sum + (found?.total ?? 0), 0);
  const count = wholeLists.flat().length + questionCount + pagedCount + unservedCount;
  const isLoaded = [questions, asks, trouble, triggers].every(({ data }) => data);
  const body = html`<div class="needs">
    ${show(asks, firstAsks)}
    ${show(triggers, () => [stallTable(stalls), heldUpSchedules(overdue)])}
    ${budgetTable(budgets)}
    ${show(questions, (page) => [
      h(QuestionList, { page }),
      page.more > 0 && html`<footer><a href=${href("questions")}>Show all ${countText(questionCount)} questions</a></footer>`,
    ])}
    ${isLoaded && count + unlisted === 0 && empty(ifLive("Nothing is stalled, parked, outdated or in conflict.", NOT_KNOWN))}
    ${table(notes, (note) => note, [
      ["Status", () => badge("warning"), "status"],
      ["Where", () => html`<a class="key" href=${href("cluster")}>cluster</a>`, "name"],
      ["Details", (note) => note, "text"],
    ])}
    ${show(trouble, (found) => [
      unservedTable(found, NEEDS_SHOWN),
      roundsTable(found.looping, board),
      linkToAll("looping", found.looping),
      retryTable(found, scope),
      strandedTable(stranded),
      processTable(backingOff.slice(0, NEEDS_SHOWN)),
      backingOff.length > NEEDS_SHOWN &&
        html`<footer><a href=${href("workers")}>Show all ${number(backingOff.flat().length)} workers that back off</a></footer>`,
    ])}
    ${Object.entries({ held_up: heldUp, stalled, parked }).map(([status, found]) => [itemTable(found, scope), linkToAll(status, found)])}
    ${Object.entries({ outdated, lacks_input: lacking }).map(([status, found]) => [stuckTable(found), linkToAll(status, found)])}
    ${table(quiet.slice(0, NEEDS_SHOWN), (m) => m.key, ITEM_COLUMNS)}
    ${quiet.length > NEEDS_SHOWN && empty(html`<a href=${href("items", { status: "held" })}>The held items have ${plural(quiet.length - NEEDS_SHOWN, "more quiet job")}.</a>`)}
    ${conflictTable(conflicts.slice(0, NEEDS_SHOWN))}
    ${conflicts.length > NEEDS_SHOWN && html`<footer><a href=${href("phases")}>Show all ${number(conflicts.length)} conflicts</a></footer>`}
  </div>`;
  const aside = html`${ifLive(html`<span class="count ${count ? "bad" : "good"}">${number(count)}</span>`, UNKNOWN_COUNT)}
    ${Object.entries({ stalled, parked, outdated }).map(([status, found]) => found.total > 1 && bulkRequeue({ status, pattern: scope }))}`;
  return drawnFrom([questions, asks, trouble, triggers], card("Needs you", body, aside));
}

/** @param {Trouble} [trouble] */
function whyNothingIsHeld(trouble) {
  if (trouble && !trouble.hasWorkers) return html`<a href=${href("connect")}>Connect a worker.</a>`;
  return Boolean(trouble?.waits.length) && "“Needs you” lists the failed items that wait.";
}

/** @param {Matches} held @param {Trouble} [trouble] */
const runningItems = (held, trouble) =>
  card(
    "Running",
    [
      table(
        held.matches,
        (m) => m.key,
        [
          ["Item", keyAndInput, "name"],
          ["Holder", (m) => html`${holderLink(m)} ${m.stalled && badge("stalled")}<div>${place(m.claim?.running?.process)}</div>`],
          [
            "Held for",
            ({ claim }) => [
              age(claim?.acquired_at, ""),
              claim?.time_limit_ms && html` <small>of ${exactDuration(claim.time_limit_ms)}</small>`,
              claim && claim.attempts > 1 && html`<small class="below">attempt ${claim.attempts}</small>`,
            ],
          ],
          ["Progress and last line", ({ claim }) => jobNotes(claim), "name reach"],
          ["Action", itemActions, "action"],
        ],
        ifLive(html`Nobody holds an item. ${whyNothingIsHeld(trouble)}`, NOT_KNOWN),
      ),
      linkToAll("held", held),
    ],
    html`${ifLive(html`<span class="count plain">${number(held.total)}</span>`, UNKNOWN_COUNT)}<small>Longest first</small>`,
  );

/** @param {Status} status @returns {Column<QueueRow>} */
const countColumn = (status) => [
  status,
  (q) => html`<a href=${href("items", { pattern: q.pattern, status })}>${number(q.counts[status] ?? 0)}</a>`,
  "number tight",
];

/**
 * A write that would pass a budget is refused, so a full cluster stays a little below it. `raftboard status` allows the same 1 %.
 * @param {ClusterBudget} [budget]
 */
const isUsedUp = (budget) => !!budget?.budget_bytes && budget.used_bytes >= 0.99 * budget.budget_bytes;

/**
 * On a full cluster, a board's limit is about its present size, so the text names the budget instead.
 * @param {Counts} counts @param {Cluster} [cluster]
 */
function sizeText(counts, cluster) {
  const size = bytes(counts.bytes);
  if (isUsedUp(cluster?.disk)) return `${size} used, and the cluster's disk budget is used up`;
  if (isUsedUp(cluster?.memory)) return `${size} used, and the cluster's memory budget is used up`;
  return `${size} of ${bytes(counts.max_bytes)} used`;
}

/** @param {QueueRow[]} rows @param {Counts} counts @param {Cluster} [cluster] */
const queues = (rows, counts, cluster) =>
  card(
    "Queues",
    [
      table(
        rows.slice(0, QUEUES_SHOWN),
        (q) => q.pattern,
        [
          ["Queue", (q) => html`${itemsLink(q.pattern)} ${q.rule?.paused && badge("paused")}`, "name"],
          ["Progress", (q) => progress(q.counts), "text"],
          ...STATUSES.map(countColumn),
          ["Time left", timeLeft, "number"],
        ],
        "This board has no leased namespace.",
      ),
      rows.length > QUEUES_SHOWN && html`<footer><a href=${href("queues")}>Show all ${number(rows.length)} queues</a></footer>`,
    ],
    html`<small>${plural(
      counts.queues.reduce((sum, queue) => sum + itemCount(queue), 0),
      "item",
    )} · ${sizeText(counts, cluster)}</small>`,
  );

/** @param {QueueRow[]} rows */
function pausedQueues(rows) {
  const paused = rows.flatMap(({ rule }) => (rule?.paused ? [rule] : []));
  return [
    paused.slice(0, PAUSED_SHOWN).map(
      (rule) => html`<div class="notice warn banner" key=${rule.pattern}>
      <p><b>${itemsLink(rule.pattern)} is paused, with ${plural(rule.counts?.ready ?? 0, "ready item")}.</b>${lastChange(rule)}</p>
      ${pauseAction(rule.pattern, rule)}
    </div>`,
    ),
    paused.length > PAUSED_SHOWN &&
      html`<p class="notice warn"><a href=${href("queues")}>Show all ${number(paused.length)} paused queues</a></p>`,
  ];
}

/** Shows the queue that will take longest, or the largest one if none has an estimate. @param {QueueRow[]} rows */
function timeLeftTile(rows) {
  const [largest] = rows.toSorted(
    ({ forecast: a }, { forecast: b }) => (b?.time_left_ms ?? 0) - (a?.time_left_ms ?? 0) || (b?.left ?? 0) - (a?.left ?? 0),
  );
  return (
    largest &&
    tile(
      "Time left",
      html`<span class="word">${timeLeft(largest)}</span>`,
      html`<div class="nodes">${progress(largest.counts)}</div><small>${largest.pattern} · ${doneText(largest.counts)}</small>`,
    )
  );
}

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

/** The queues that have a rule or items. A board without any shows the queue to begin with. @param {QueueRow[]} rows */
function queuesInUse(rows) {
  const used = rows.filter((row) => row.rule || itemCount(row.counts) > 0);
  return used.length ? used : rows.slice(0, 1);
}

export function Now() {
  const session = useSession();
  const { counts, scope } = session;
  const running = useLive((get) => loadRunning(get, session), [scope]);
  const stopped = useLive((get) => loadStopped(get, session), [scope]);
  const hasPhases = !scope && !counts?.without.includes("phase");
  const phaseChanges = useChanges({ pattern: scope, kind: ["phase_escalate", "phase_resolve", "execution_begin"] });
  /** @type {Loaded<Conflict[]>} */
  const conflicts = useLive(async (get) => (hasPhases ? allPages(get, "phase-conflicts", "conflicts") : []), [hasPhases], {
    on: phaseChanges,
  });
  const hasQueue = hasWorkQueue(session);
  const trouble = useLive((get) => loadTrouble(get, session), [hasQueue, scope], { everyMs: 3000 });
  const triggers = useLive(async (get) => (hasQueue ? get("triggers") : { triggers: [] }), [hasQueue], { everyMs: 3000 });
  const loadedQueues = useQueues();
  const rows = queuesInUse(loadedQueues.data ?? []);
  useWindowEvent("resize");
  const shown = matchMedia("(width < 820px)").matches ? RUNNING.shownOnPhone : RUNNING.shown;
  const items = { data: running.data && stopped.data && { ...running.data, ...stopped.data }, error: stopped.error };
  const needs = show(items, (found) => show(conflicts, (open) => needsYou(found, open, trouble, triggers, budgetsInNeed(rows), session)));
  return html`
    ${pausedQueues(rows)}
    ${show(running, ({ held }) => hasQueue && h(Steady, { content: runningItems({ ...held, matches: held.matches.slice(0, shown) }, trouble.data) }))}
    ${drawnFrom([running], needs)}
    <div class="tiles">${hasQueue && h(Plots, {})}${drawnFrom([loadedQueues], timeLeftTile(rows))}${clusterTile(session.cluster)}</div>
    ${counts && show(loadedQueues, () => queues(rows, counts, session.cluster))}
    ${firstSchedules(triggers.data?.triggers.filter(isSchedule) ?? [])}
    ${hasQueue && h(CurrentRuns, {})}`;
}
