// The worker processes, of which several may share one name. A process has slots, which each run one job at a time.
// It backs off when its jobs keep failing: the board then makes it pause between items.
import { place } from "./attempts.js";
import { duration, plural, visible } from "./format.js";
import { gist, lastErrorLine } from "./previews.js";
import { href } from "./route.js";
import { ifLive } from "./stale.js";
import { badge, html, refLink, table } from "./widgets.js";

const GROUPS_SHOWN = 3;

/** Lists the processes of all workers. Those that back off come first. @param {WorkerRow[]} workers @returns {NamedProcess[]} */
export const processesOf = (workers) =>
  workers
    .flatMap(({ name, processes = [] }) => processes.map((row) => ({ ...row, name })))
    .sort((a, b) => Number(b.backing_off) - Number(a.backing_off));

/** @param {ProcessRow} row */
export function processState({ draining, rests_ms, failing_slots, failing_groups, backing_off }) {
  if (draining) return "drains";
  if (rests_ms) return "rests";
  if (backing_off || failing_groups) return "backs off";
  return failing_slots ? "slot fails" : "connected";
}

/**
 * Says what happens next to a group of processes that back off. The first process stands for the group, and details are given
 * only if it is alone. Its `failing_groups` are groups of items, not of processes.
 * @param {NamedProcess[]} group
 */
function backOffText([{ backing_off, failing_slots, failing_groups, retry_for_ms, probe_in_ms, rides_out_ms }, ...others]) {
  if (!backing_off && !failing_slots) return undefined;
  const alone = others.length === 0;
  const worker = alone ? "It" : "Each";
  const subject = failing_slots || retry_for_ms ? "Each failing slot" : worker;
  const groups = alone && failing_groups ? ` of ${visible(failing_groups.slice(0, GROUPS_SHOWN).join(", "))}` : "";
  const more = alone ? (failing_groups?.length ?? 0) - GROUPS_SHOWN : 0;
  return [
    `${subject} pauses between items${groups}${more > 0 ? ` and ${plural(more, "more group")}` : ""} until one succeeds. `,
    alone && probe_in_ms && `The next try is in ${duration(probe_in_ms)}. `,
    alone && rides_out_ms && `It leaves last attempts alone for ${duration(rides_out_ms)}. `,
    "Restarting a worker ends its pauses.",
  ];
}

/** @param {NamedProcess[]} group */
function trouble(group) {
  const [{ rests_ms, draining, last_error, last_error_key }] = group;
  const failures = group.reduce((sum, row) => sum + row.failures, 0);
  return html`<span class="clamp">${failures > 0 && `${plural(failures, "failure")} in a row${last_error ? ": " : ""}`}<bdi>${lastErrorLine(group[0])}</bdi></span>
    ${last_error_key && group.length === 1 && html`<small class="clamp">The last was ${refLink(last_error_key)}.</small>`}
    <small class="below">${rests_ms && `A job asked it to rest, and it claims again in ${duration(rests_ms)}. `}
      ${draining && "It finishes its jobs and claims no more. "}${backOffText(group)}</small>`;
}

/** @param {NamedProcess[]} group */
function who(group) {
  const [{ name, process, failing_slots, failing_groups }] = group;
  const slots = !failing_groups && failing_slots;
  return group.length > 1
    ? html`<a href=${href("workers")}>${plural(group.length, "worker")}</a><small class="clamp">on ${[...new Set(group.map((row) => row.process.host))].join(", ")}</small>`
    : html`${place(process)}${slots && html` <b>${slots.length > 1 ? "slots" : "slot"} ${slots.join(", ")}</b>`}<small class="clamp">${name}${process.pattern && ` takes ${process.pattern}`}</small>`;
}

/** Groups processes by their last error, because an outage hits every worker in the same way. @param {NamedProcess[]} rows */
export const byReason = (rows) => [...Map.groupBy(rows, (row) => gist(lastErrorLine(row))).values()];

/** Each group gets one row. @param {NamedProcess[][]} groups */
export const processTable = (groups) =>
  table(groups, ([{ name, process }]) => [name, process.host, process.pid, process.worker_id].join(), [
    ["State", ([row]) => ifLive(badge(processState(row)), badge("unknown")), "status"],
    ["Process", who, "item"],
    ["Details", trouble, "text"],
  ]);
