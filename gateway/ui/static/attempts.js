// What a job has told about itself: where it runs, how far it is, and what it printed last.
import { amount, duration, number, visible } from "./format.js";
import { useSession } from "./live.js";
import { ifLive } from "./stale.js";
import { h } from "./third_party/preact.js";
import { html } from "./widgets.js";

const QUIET_AFTER_MS = 60000;
const SUMS_SHOWN = 16;

/** @param {Process} [process] */
export const place = (process) =>
  process &&
  html`<b>${process.host || "an unnamed host"}</b> <small>process\u00a0${process.pid}${process.slot !== undefined && `, slot\u00a0${process.slot}`}</small>`;

/** @param {Sums} [sums] */
export function sumsList(sums) {
  const all = Object.entries(sums ?? {});
  return (
    all.length > 0 &&
    html`<span class="sums">${all.slice(0, SUMS_SHOWN).map(([name, value]) => html`<span><small>${name}</small> ${amount(value)}</span>`)}
      ${all.length > SUMS_SHOWN && html`<small>and ${number(all.length - SUMS_SHOWN)} more</small>`}</span>`
  );
}

/**
 * The time since the job last printed or reported progress. It is not finite if the job has done neither.
 * `counts` supplies the node's present time.
 * @param {AttemptRow} running @param {Counts} [counts]
 */
const silentMs = ({ quiet_ms = Infinity, progress_wall_ms = -Infinity }, counts) =>
  Math.min(quiet_ms, Date.parse(counts?.time ?? "") - progress_wall_ms);

/**
 * Whether a job has printed or reported something, but nothing lately. Many healthy jobs never print, so those are not quiet.
 * @param {AttemptRow} [running] @param {Counts} [counts]
 */
export function isQuiet(running, counts) {
  const ms = running ? silentMs(running, counts) : 0;
  return Number.isFinite(ms) && ms >= QUIET_AFTER_MS;
}

/** @param {{running: AttemptRow}} props */
function Silence({ running }) {
  const ms = silentMs(running, useSession().counts);
  if (!Number.isFinite(ms)) return html`<small>nothing reported</small>`;
  return ms < QUIET_AFTER_MS
    ? html`<small>active ${duration(ms)} ago</small>`
    : html`<span class="badge warn">quiet for ${duration(ms)}</span>`;
}

/** The time since a job last printed or reported progress. @param {AttemptRow} [running] */
export const silence = (running) => running && ifLive(h(Silence, { running }), null);

/** @param {AttemptRow} [running] */
export const lastWords = (running) =>
  running && [
    running.progress && html`<span class="clamp line"><bdi>${visible(running.progress)}</bdi></span>`,
    running.last_line && html`<code class="clamp">${visible(running.last_line)}</code>`,
  ];
