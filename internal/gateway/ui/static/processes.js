// The processes behind the workers' names.
import { place } from "./attempts.js";
import { duration, plural } from "./format.js";
import { lastLine } from "./previews.js";
import { badge, html, refLink, table } from "./widgets.js";

/** Those that back off come first. @param {WorkerRow[]} workers @returns {NamedProcess[]} */
export const processesOf = (workers) =>
  workers
    .flatMap(({ name, processes = [] }) => processes.map((row) => ({ ...row, name })))
    .sort((a, b) => Number(b.backing_off) - Number(a.backing_off));

/** @param {NamedProcess} row */
const trouble = ({ failures, backing_off, probe_in_ms, last_error, last_error_key }) =>
  failures > 0 &&
  html`<span class="clamp">${plural(failures, "failure")} in a row${last_error && html`: <bdi>${lastLine(last_error)}</bdi>`}</span>
    <small class="clamp tall">${last_error_key && html`The last was ${refLink(last_error_key)}. `}
      ${backing_off && `It tries one item ${probe_in_ms ? `in ${duration(probe_in_ms)}` : "at a time"}, and resumes when one succeeds.`}</small>`;

/** @param {NamedProcess[]} rows */
export const processTable = (rows) =>
  table(rows, ({ name, process }) => [name, process.host, process.pid, process.worker_id].join(), [
    ["State", (row) => badge(row.backing_off ? "backs off" : "connected"), "status"],
    [
      "Process",
      ({ name, process }) => html`${place(process)}<small class="clamp">${name}${process.pattern && ` takes ${process.pattern}`}</small>`,
      "item",
    ],
    ["Failures", trouble, "text"],
  ]);
