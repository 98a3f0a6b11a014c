// The screen Workers: what each worker holds, has done and has failed, and the processes behind its name.
import { bytes, duration, number, pace, plural, visible } from "../format.js";
import { mainQueue, useLive, useSession } from "../live.js";
import { processesOf, processState, processTable } from "../processes.js";
import { ifNoQueue } from "../queues.js";
import { href } from "../route.js";
import { drawnFrom, ifLive } from "../stale.js";
import { age, badge, card, empty, filters, html, refLink, show, table, tabs } from "../widgets.js";

// The key "" is the default tab, "10 minutes".
/** @type {Record<string, number>} */
const WINDOWS_MS = { "1 minute": 60000, "": 600000, "1 hour": 3600000 };
const PROCESSES_SHOWN = 200;
const SILENT_AFTER_MS = 10000;

/** @param {WorkerRow} worker */
const failed = ({ done, failed }) =>
  html`${number(failed)}${failed > 0 && html` <small class="clamp">${number((100 * failed) / (done + failed))} %</small>`}`;

/** @param {WorkerRow} worker */
const lastError = ({ last_error: error }) =>
  error &&
  html`<span class="clamp">${error.gone ? "The item no longer keeps its text." : html`<bdi>${visible(error.text)}</bdi>`}</span><small class="clamp line">${age(error.time)} · ${refLink(error.key)}${error.truncated && ` · part of ${bytes(error.bytes)}`}</small>`;

/**
 * A worker that was seen lately counts as working, because it holds nothing for a moment between two items.
 * @param {WorkerRow} worker @param {string} [now]
 */
function stateOf({ held, waiting, last_seen = "", processes }, now = "") {
  // If all of the worker's processes are in one state, `shared` is that state and `other` is undefined.
  const [shared = "connected", other] = new Set(processes?.map(processState));
  if (!other && shared !== "connected") return shared;
  if (!held && waiting) return "waiting";
  return held || Date.parse(now) - Date.parse(last_seen) < SILENT_AFTER_MS ? "working" : "silent";
}

/** @param {string} [pattern] @param {string} [now] @returns {Column<WorkerRow>[]} */
const columns = (pattern, now) => [
  ["State", (w) => ifLive(badge(stateOf(w, now)), badge("unknown")), "status"],
  ["Worker", (w) => html`<b>${w.name}</b><small class="clamp line">${w.last_seen && html`seen ${age(w.last_seen)}`}</small>`, "worker"],
  ["Holds", (w) => html`<a href=${href("items", { pattern, holder: w.name, status: "held" })}>${number(w.held)}</a>`, "number"],
  ["Rate", (w) => pace(w.per_second), "number"],
  ["Done", (w) => html`<a href=${href("items", { pattern, holder: w.name, status: "done" })}>${number(w.done)}</a>`, "number"],
  ["Failed", failed, "number"],
  ["Last error", lastError, "text"],
];

/** @param {WorkerRow[]} workers */
function processCard(workers) {
  const all = processesOf(workers);
  const rest = all.length > PROCESSES_SHOWN && empty(`These are the first ${PROCESSES_SHOWN}. Narrow the pattern to see the others.`);
  return all.length > 0 && card("Processes", [processTable(all.slice(0, PROCESSES_SHOWN).map((row) => [row])), rest]);
}

export function Workers() {
  const { params, scope, counts } = useSession();
  const { pattern = scope, window = "" } = params;
  /** @type {Loaded<Answer<"listWorkers", "total" | "workers"> & Partial<Answer<"listWorkers">>>} */
  const loaded = useLive(
    (get) => get("workers", { pattern, window_ms: WINDOWS_MS[window] }).catch(ifNoQueue({ total: 0, workers: [] })),
    [pattern, window],
    { everyMs: 3000 },
  );
  return html`
    ${filters([["pattern", "Key pattern", mainQueue({ counts, scope })]])}
    ${tabs("window", Object.keys(WINDOWS_MS), window, "10 minutes")}
    ${show(loaded, ({ from, time, total, workers }) =>
      card(
        plural(total, "worker"),
        [
          table(
            workers,
            (w) => w.name,
            columns(pattern, time),
            html`Nobody has worked in this time. <a href=${href("connect")}>Connect a worker.</a>`,
          ),
          total > workers.length && empty(`These are the first ${number(workers.length)} by name. Narrow the pattern to see the others.`),
        ],
        from && time && html`<small>Done and failed in the last ${duration(Date.parse(time) - Date.parse(from))}</small>`,
      ),
    )}
    ${drawnFrom([loaded], processCard(loaded.data?.workers ?? []))}`;
}
