// The processes behind the workers' names.
import { place } from "./attempts.js";
import { duration, plural } from "./format.js";
import { gist, lastLine } from "./previews.js";
import { href } from "./route.js";
import { badge, html, refLink, table } from "./widgets.js";

/** Those that back off come first. @param {WorkerRow[]} workers @returns {NamedProcess[]} */
export const processesOf = (workers) =>
  workers
    .flatMap(({ name, processes = [] }) => processes.map((row) => ({ ...row, name })))
    .sort((a, b) => Number(b.backing_off) - Number(a.backing_off));

/** @param {ProcessRow} row */
export function processState({ draining, rests_ms, failing_slots, backing_off }) {
  if (draining || rests_ms) return draining ? "drains" : "rests";
  return failing_slots ? "slot fails" : backing_off ? "backs off" : "connected";
}

/** @param {NamedProcess[]} group */
const trouble = ([{ failures, backing_off, probe_in_ms, rides_out_ms, rests_ms, draining, last_error, last_error_key }, ...others]) =>
  html`<span class="clamp">${
    failures > 0 &&
    `${plural(
      others.reduce((sum, row) => sum + row.failures, failures),
      "failure",
    )} in a row${last_error ? ": " : ""}`
  }<bdi>${lastLine(last_error)}</bdi></span>
    <small class="clamp tall">${last_error_key && !others.length && html`The last was ${refLink(last_error_key)}. `}
      ${rests_ms && `A job asked it to rest, and it claims again in ${duration(rests_ms)}. `}${draining && "It finishes its jobs and claims no more. "}
      ${backing_off && `${others.length ? "Each" : "It"} tries one item ${probe_in_ms && !others.length ? `in ${duration(probe_in_ms)}` : "at a time"}, and resumes when one succeeds. `}
      ${rides_out_ms && !others.length && `It leaves last attempts alone for ${duration(rides_out_ms)}.`}</small>`;

/** @param {NamedProcess[]} group */
function who(group) {
  const [{ name, process, failing_slots: slots }] = group;
  return group.length > 1
    ? html`<a href=${href("workers")}>${plural(group.length, "worker")}</a><small class="clamp">on ${[...new Set(group.map((row) => row.process.host))].join(", ")}</small>`
    : html`${place(process)}${slots && html` <b>${slots.length > 1 ? "slots" : "slot"} ${slots.join(", ")}</b>`}<small class="clamp">${name}${process.pattern && ` takes ${process.pattern}`}</small>`;
}

/** An outage hits every worker in the same way. @param {NamedProcess[]} rows */
export const byReason = (rows) => [...Map.groupBy(rows, (row) => gist(row.last_error)).values()];

/** Each group gets one row. @param {NamedProcess[][]} groups */
export const processTable = (groups) =>
  table(groups, ([{ name, process }]) => [name, process.host, process.pid, process.worker_id].join(), [
    ["State", ([row]) => badge(processState(row)), "status"],
    ["Process", who, "item"],
    ["Details", trouble, "text"],
  ]);
