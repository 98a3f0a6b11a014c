// Queue depth and throughput. A node keeps no time series, so the tab samples its counters.
import { duration, number } from "./format.js";
import { html, tile } from "./widgets.js";

const KEPT_MS = 600000;
const RATE_WINDOW_MS = 5000;

/** @param {Counts} counts @param {Status[]} statuses */
export const total = (counts, ...statuses) => counts.queues.flatMap((queue) => statuses.map((s) => queue[s])).reduce((a, b) => a + b, 0);

/** Adds a sample to those of the board, which outlast a reload. @param {Counts} counts */
export function recordSample(counts) {
  const time = Date.parse(counts.time);
  const name = `samples ${counts.incarnation}`;
  /** @type {Sample[]} */
  const stored = JSON.parse(sessionStorage.getItem(name) ?? "[]");
  const samples = stored.filter((s) => s.time > time - KEPT_MS && s.time < time);
  samples.push({ time, depth: total(counts, "ready", "delayed", "blocked"), completes: counts.completes });
  sessionStorage.setItem(name, JSON.stringify(samples));
  return samples;
}

/** @param {string} label @param {string} unit @param {string} tone @param {number[][]} points Pairs of time and value. */
function plot(label, unit, tone, points) {
  const [end = 0, latest] = points.at(-1) ?? [];
  const span = end - (points[0]?.[0] ?? 0);
  const peak = Math.max(...points.map(([, value]) => value));
  const line = points.map(([time, value]) => `${300 - (300 * (end - time)) / span},${59 - (55 * value) / (peak || 1)}`).join(" ");
  return tile(
    label,
    html`${latest === undefined ? "–" : number(latest)} <small>${unit}</small>`,
    html`
    <svg class="plot ${tone}" viewBox="0 0 300 60" preserveAspectRatio="none" aria-hidden="true">
      ${span > 0 && html`<polygon points="0,60 ${line} 300,60" /><polyline points=${line} />`}
    </svg>
    <small>${span > 0 ? `Last ${duration(span)} · peak ${number(peak)}` : "Collecting samples…"}</small>`,
  );
}

/** @param {Sample[]} samples */
export function plots(samples) {
  let from = 0;
  const rates = samples.slice(1).map(({ time, completes }) => {
    while (samples[from + 1].time <= time - RATE_WINDOW_MS) from++;
    return [time, (1000 * (completes - samples[from].completes)) / (time - samples[from].time)];
  });
  return [
    plot(
      "Queue depth",
      "waiting",
      "busy",
      samples.map((s) => [s.time, s.depth]),
    ),
    plot("Throughput", "done / s", "good", rates),
  ];
}
