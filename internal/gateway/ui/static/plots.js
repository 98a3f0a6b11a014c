// Queue depth and throughput. The node works them out from the board's events, so they are there when the page opens.
import { duration, number } from "./format.js";
import { useLive, useSession } from "./live.js";
import { ifNoQueue } from "./queues.js";
import { html, show, tile } from "./widgets.js";

const RATE_WINDOW_MS = 10000;

/**
 * @param {string} label @param {string} unit @param {string} tone @param {Step[]} steps
 * @param {number[]} values @param {number[]} [failures] A second line on the same scale.
 */
function plot(label, unit, tone, steps, values, failures = []) {
  const times = steps.map((step) => Date.parse(step.time));
  const span = (times.at(-1) ?? 0) - (times[0] ?? 0);
  const peak = Math.max(0, ...values);
  const top = Math.max(peak, ...failures) || 1;
  /** @param {number[]} series */
  const line = (series) => series.map((value, i) => `${(300 * (times[i] - times[0])) / span},${59 - (55 * value) / top}`).join(" ");
  const failing = failures.some(Boolean);
  return tile(
    label,
    html`${number(values.at(-1) ?? 0)} <small>${unit}</small>`,
    html`
    <svg class="plot ${tone}" viewBox="0 0 300 60" preserveAspectRatio="none" aria-hidden="true">
      ${span > 0 && html`<polygon points="0,60 ${line(values)} 300,60" /><polyline points=${line(values)} />`}
      ${span > 0 && failing && html`<polyline class="bad" points=${line(failures)} />`}
    </svg>
    <small>Last ${duration(span)} · peak ${number(peak)}${failing && " · red: failed"}</small>`,
  );
}

/** A step can be very short, so each rate also covers the steps before it. @param {Step[]} steps @param {"done" | "failed"} what */
const rates = (steps, what) =>
  steps.map((_, last) => {
    let [count, ms] = [0, 0];
    for (let i = last; i >= 0 && ms < RATE_WINDOW_MS; i--) [count, ms] = [count + (steps[i][what] ?? 0), ms + steps[i].span_ms];
    return ms ? (1000 * count) / ms : 0;
  });

/** Leaves out the time before the first work, which would squeeze a young board's plot against the edge. @param {Step[]} steps */
function sinceFirstWork(steps) {
  const first = steps.findIndex((step) => step.waiting || step.held || step.posted || step.done);
  return steps.slice(Math.max(0, first - 1));
}

export function Plots() {
  const { scope } = useSession();
  /** @type {Loaded<{points: Step[]}>} */
  const activity = useLive((get) => get("activity", { pattern: scope }).catch(ifNoQueue({ points: [] })), [scope], { everyMs: 2000 });
  return show(activity, ({ points }) => {
    const steps = sinceFirstWork(points);
    return [
      plot(
        "Queue depth",
        "waiting",
        "busy",
        steps,
        steps.map((step) => step.waiting ?? 0),
      ),
      plot("Throughput", "done / s", "good", steps, rates(steps, "done"), rates(steps, "failed")),
    ];
  });
}
