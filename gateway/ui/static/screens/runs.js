// The screen Runs, and its card on the screen Now. A run is a job with its descendants, or a group of keys: those that share their first
// two segments, such as claims/monday/**, or those of a flat queue, such as claims/*.
import { sumsList } from "../attempts.js";
import { moment, number, plural } from "../format.js";
import { mainQueue, unfinishedCount, useLive, useSession } from "../live.js";
import { counted, ifNoQueue, timeLeft } from "../queues.js";
import { href, hrefWith } from "../route.js";
import { LIMITED, treeProgress, treeStatus, treeSums } from "../tree.js";
import { card, empty, filters, html, itemsLink, pager, show, table } from "../widgets.js";

const RUNS_ON_NOW = 5;
const RUNS_COMPARED = 1000;
// One request for a forecast can name this many runs.
const RUNS_PER_PAGE = 30;
const JOBS_PER_PAGE = 10;

/** @param {Run} run */
const isUnfinished = ({ counts }) => unfinishedCount(counts) > 0;

/**
 * Ranks a run: 3 if an item is held, 2 if it is otherwise unfinished, 1 if it has parked items, and else 0.
 * @param {Run} run
 */
const urgency = (run) => (run.counts.held ? 3 : isUnfinished(run) ? 2 : Math.sign(run.counts.parked ?? 0));

/** @param {Get} get @param {Params} query @param {(runs: Run[]) => Run[]} choose */
async function loadRuns(get, query, choose = (runs) => runs) {
  /** @type {{runs: Run[], next?: string}} */
  const { runs, next } = await get("runs", { ...query, flat: true }).catch(ifNoQueue({ runs: [] }));
  const chosen = choose(runs);
  const pattern = chosen.filter(isUnfinished).map((run) => run.counts.pattern);
  /** @type {Answer<"getForecast", "queues">} */
  const { queues } = pattern.length ? await get("forecast", { pattern }) : { queues: [] };
  const rows = chosen.map((run) => ({ ...run, forecast: queues.find((f) => f.pattern === run.counts.pattern) }));
  return { rows, next, more: rows.length < runs.length };
}

/** @param {Run} run */
function removedNote({ removed = 0, perhaps_removed = 0 }) {
  const most = removed + perhaps_removed;
  return (
    most > 0 &&
    html`<small class="below">not counting ${perhaps_removed > 0 && `${number(removed)} to `}${plural(most, "removed item")}</small>`
  );
}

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
    "No item matches.",
  )}</div>`;

/** The few runs that matter most now. A board without items shows nothing. */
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

/** @type {Column<TreeItem>[]} */
const JOB_COLUMNS = [
  ["Status", treeStatus, "status"],
  ["Job", (job) => itemsLink(job.key), "name"],
  ["Progress", treeProgress, "text"],
  ["Counted with its descendants", treeSums, "name reach"],
];

/** @param {Answer<"listTrees", "items" | "next" | "limited">} page @param {string} [after] */
const jobsCard = ({ items, next, limited }, after) =>
  (items.length > 0 || after) &&
  card("Jobs with children", [
    html`<div class="roomy">${table(items, (job) => job.key, JOB_COLUMNS, "No more jobs.")}</div>`,
    limited && empty(LIMITED),
    (after || next) &&
      html`<footer>${after && html`<a href=${hrefWith({ jobs_after: "" })}>First jobs</a>`}
        ${next && html`<a href=${hrefWith({ jobs_after: next })}>More jobs</a>`}</footer>`,
  ]);

export function Runs() {
  const { params, scope, counts } = useSession();
  const pattern = params.pattern ?? scope;
  const query = { pattern, after: params.after, limit: RUNS_PER_PAGE };
  const jobQuery = { pattern, after: params.jobs_after, limit: JOBS_PER_PAGE };
  const groups = useLive((get) => loadRuns(get, query), [query], { everyMs: 3000 });
  /** @type {Loaded<Answer<"listTrees">>} */
  const jobs = useLive((get) => get("trees", jobQuery).catch(ifNoQueue({ items: [] })), [jobQuery], { everyMs: 3000 });
  return html`
    ${filters([["pattern", "Key pattern", mainQueue({ counts, scope })]], { jobs_after: "" })}
    ${!groups.error && show(jobs, (page) => jobsCard(page, params.jobs_after))}
    ${show(groups, ({ rows, next }) => card("By name", [runTable(rows), pager("after", params.after, next)]))}`;
}
