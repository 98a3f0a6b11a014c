// The screen Runs, and its card on the screen Now. A run is the items whose keys share their first two segments, such as claims/monday/**.
import { sumsList } from "../attempts.js";
import { moment, plural } from "../format.js";
import { useLive, useSession } from "../live.js";
import { counted, ifNoQueue, timeLeft } from "../queues.js";
import { href } from "../route.js";
import { card, filters, html, itemsLink, pager, show, table } from "../widgets.js";

const RUNS_ON_NOW = 5;
const RUNS_COMPARED = 1000;
// One request for a forecast can name this many runs.
const RUNS_PER_PAGE = 30;

/** @param {Run} run */
const isUnfinished = ({ counts }) => [counts.ready, counts.held, counts.delayed, counts.blocked].some(Boolean);

/**
 * Ranks a run: 3 if an item is held, 2 if it is otherwise unfinished, 1 if it has parked items, and else 0.
 * @param {Run} run
 */
const urgency = (run) => (run.counts.held ? 3 : isUnfinished(run) ? 2 : Math.sign(run.counts.parked ?? 0));

/** @param {Get} get @param {Params} query @param {(runs: Run[]) => Run[]} choose */
async function loadRuns(get, query, choose = (runs) => runs) {
  /** @type {{runs: Run[], next?: string}} */
  const { runs, next } = await get("runs", query).catch(ifNoQueue({ runs: [] }));
  const chosen = choose(runs);
  const pattern = chosen.filter(isUnfinished).map((run) => run.counts.pattern);
  /** @type {Answer<"getForecast", "queues">} */
  const { queues } = pattern.length ? await get("forecast", { pattern }) : { queues: [] };
  const rows = chosen.map((run) => ({ ...run, forecast: queues.find((f) => f.pattern === run.counts.pattern) }));
  return { rows, next, more: rows.length < runs.length };
}

/** @param {Run} run */
const removedNote = ({ removed }) => removed && html`<small class="below">not counting ${plural(removed, "removed item")}</small>`;

/** @param {(Run & {forecast?: Forecast})[]} rows */
const runTable = (rows) =>
  html`<div class="roomy">${table(
    rows,
    (run) => run.counts.pattern,
    [
      ["Run", (run) => itemsLink(run.counts.pattern), "name"],
      ["Progress", (run) => [counted({ ...run, pattern: run.counts.pattern }), removedNote(run)], "text"],
      ["Counted by its jobs", (run) => sumsList(run.sums), "name reach"],
      ["Began", (run) => moment(run.began_at, false) ?? "–", "number"],
      ["Ended", (run) => moment(run.ended_at, false) ?? "–", "number"],
      ["Time left", (run) => (run.forecast ? timeLeft(run) : "nothing left"), "number"],
    ],
    "No run matches. A run is a group of items with nested keys, such as claims/monday/a and claims/monday/b.",
  )}</div>`;

/** The few runs that matter most now. A board without nested keys shows nothing. */
export function CurrentRuns() {
  const { scope } = useSession();
  /** @param {Run[]} runs */
  const choose = (runs) => runs.toSorted((a, b) => urgency(b) - urgency(a)).slice(0, RUNS_ON_NOW);
  const loaded = useLive((get) => loadRuns(get, { pattern: scope, limit: RUNS_COMPARED }, choose), [scope], { everyMs: 5000 });
  return show(
    loaded,
    ({ rows, next, more }) =>
      rows.length > 0 &&
      card(
        "Runs",
        [runTable(rows), more && html`<footer><a href=${href("runs")}>Show all runs</a></footer>`],
        html`<small>Unfinished first${next && `, among the first ${RUNS_COMPARED} by name`}</small>`,
      ),
  );
}

export function Runs() {
  const { params, scope } = useSession();
  const query = { pattern: params.pattern ?? scope, after: params.after, limit: RUNS_PER_PAGE };
  const loaded = useLive((get) => loadRuns(get, query), [query], { everyMs: 3000 });
  return html`
    ${filters([["pattern", "Key pattern", scope ?? "claims/eval-*/**"]])}
    ${show(loaded, ({ rows, next }) => card("By name", [runTable(rows), pager("after", params.after, next)]))}`;
}
