// The questions of jobs, called asks here: items that are assigned to a person, usually by a job that waits for them.
// The questions that agents send as messages are in questions.js.
import { answerActions, loadQuestion, questionText } from "./actions/answer.js";
import { fileList } from "./attachments.js";
import { plural, visible } from "./format.js";
import { allPages, hasWorkQueue, isAuthenticated, useLive, useSession } from "./live.js";
import { processesOf } from "./processes.js";
import { ifNoQueue } from "./queues.js";
import { href } from "./route.js";
import { h } from "./third_party/preact.js";
import { age, badge, html, itemsLink, show } from "./widgets.js";

/** How many questions a short list shows, such as the one on the screen Now. */
const SHOWN_ON_NOW = 5;
/** After a read of the list, we wait this long for each row before the next read. That averages one page of 1,000 rows a second. */
const REST_MS_PER_ROW = 1;

/** Turns a key pattern into a regular expression. `*` matches within one segment of a key, and `**` across. @param {string} pattern */
function matcher(pattern) {
  const literal = pattern.replace(/[^\w*/]/g, "\\$&");
  return new RegExp(`^${literal.replace(/\*+/g, (stars) => (stars === "*" ? "[^/]*" : ".*"))}$`);
}

/**
 * Leaves out the items that are assigned to a running worker rather than to a person. A person may run workers under their own name,
 * so an item is left out only if it also matches that worker's pattern. An item that was posted as a question always stays.
 * @param {Get} get @param {AwaitedRow[]} rows @param {Me} [me]
 */
async function withoutThoseOfWorkers(get, rows, me) {
  /** @type {Answer<"listWorkers", "workers">[]} */
  const answers = await Promise.all(
    (me?.keys ?? [""]).map((pattern) => get("workers", { pattern, window_ms: 1000, limit: 1000 }).catch(ifNoQueue({ workers: [] }))),
  );
  const running = processesOf(answers.flatMap(({ workers }) => workers)).map(({ name, process }) => ({
    name,
    serves: matcher(process.pattern ?? ""),
  }));
  return rows.filter((row) => row.question || !running.some(({ name, serves }) => name === row.for && serves.test(row.key)));
}

/** Without authentication, anybody may act under any name. @param {AwaitedRow} row @param {Pick<Session, "me">} session */
const isMine = (row, session) => !isAuthenticated(session) || row.for === session.me?.principal;

/** @param {Get} get @param {Me} [me] @param {Asks} [previous] @returns {Promise<Asks>} */
async function loadAsks(get, me, previous) {
  if (previous && performance.now() < previous.restsUntil) return previous;
  /** @type {AwaitedRow[]} */
  const all = await allPages(get, "asked", "items", { all: true, values: "false" });
  const distinct = [...new Map(all.map((row) => [row.key, row])).values()]; // several jobs may wait for one answer
  const rows = all.length ? await withoutThoseOfWorkers(get, distinct, me) : [];
  rows.sort((a, b) => Date.parse(a.posted ?? "") - Date.parse(b.posted ?? ""));
  const { mine = [], others = [] } = Object.groupBy(rows, (row) => (isMine(row, { me }) ? "mine" : "others"));
  return { mine, others, restsUntil: performance.now() + all.length * REST_MS_PER_ROW };
}

/** @param {Pick<Session, "me" | "counts">} session @returns {Loaded<Asks>} */
export function useAsks(session) {
  const readable = Boolean(session.me) && hasWorkQueue(session);
  const none = { mine: [], others: [], restsUntil: 0 };
  return useLive(async (get, previous) => (readable ? loadAsks(get, session.me, previous) : none), [readable], {
    everyMs: 2000,
    hiddenEveryMs: 15000,
  });
}

/** `note` says why no job is going to use an answer. @param {AwaitedRow} row */
function whoWaits({ parent, unawaited, note }) {
  if (note) return html`<p class="notice warn"><span>You can answer, but ${visible(note)}.</span>${parent && itemsLink(parent)}</p>`;
  return (
    parent &&
    html`<small>${itemsLink(parent)} ${unawaited ? "has asked this, but is not waiting for the answer now." : "waits for the answer."}</small>`
  );
}

/** @param {{row: AwaitedRow}} props */
function Ask({ row }) {
  const session = useSession();
  /** @type {Loaded<Asking>} */
  const loaded = useLive((get, previous) => loadQuestion(get, row.key, previous), [row.key], { everyMs: 3000 });
  if (loaded.data && !loaded.data.isOpen) return null;
  return html`<article class="ask words">
    <header>${badge("question")}<b>For ${row.for}</b>${itemsLink(row.key)}<small>${age(row.posted)}</small></header>
    ${show(loaded, (asking) => [
      questionText(asking),
      asking.ref && fileList(asking.ref, asking.attachments),
      whoWaits(row),
      isMine(row, session) ? answerActions(row, asking) : html`<small>Only ${row.for} can answer.</small>`,
    ])}
  </article>`;
}

/** @param {AwaitedRow[]} rows */
export const askList = (rows) => rows.map((row) => h(Ask, { key: row.key, row }));

/** @param {Asks} asks */
export function firstAsks({ mine, others }) {
  /** @param {"others" | false} whose false for the user's own questions @param {string} text */
  const link = (whose, text) => html`<a href=${href("asked", { for: whose })}>${text}</a>`;
  const links = [
    mine.length > SHOWN_ON_NOW && link(false, `Show all ${plural(mine.length, "question")} of jobs`),
    others.length > 0 && link("others", `Show ${plural(others.length, "question")} for other people`),
  ];
  return [askList(mine.slice(0, SHOWN_ON_NOW)), links.some(Boolean) && html`<footer>${links}</footer>`];
}

/** Returns the item itself if it is a question, and the first questions of its job. @param {string} key @param {Asks} [asks] */
export const asksOf = (key, asks) =>
  [...(asks?.mine ?? []), ...(asks?.others ?? [])].filter((row) => row.key === key || row.parent === key).slice(0, SHOWN_ON_NOW);
