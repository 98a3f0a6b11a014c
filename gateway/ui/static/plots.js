// Queue depth and throughput for up to a day. The board keeps that history, so it is there when the page opens.
import { clock, duration, number, pace, period, plural, UNITS_MS } from "./format.js";
import { useLive, useSession } from "./live.js";
import { ifNoQueue } from "./queues.js";
import { hrefWith } from "./route.js";
import { ifLive } from "./stale.js";
import { html, show, tile } from "./widgets.js";

const RATE_WINDOW_MS = 10000;
const TICK_MINUTES = [0.25, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 180, 360];
/** An outage has at least `failures` failures, and lasts longer than `ms`. The page lists the last `shown` outages. */
const OUTAGE = { failures: 5, ms: 120000, shown: 3 };

/** The counts of one interval of time. @typedef {ActivityPoint & {from: number, to: number}} Span */

/** @param {{window_ms: number, points: number, everyMs: number}} options */
function useActivity({ window_ms, points, everyMs }) {
  const { scope } = useSession();
  /** @param {Answer<"getActivity">} answer */
  const asSpans = (answer) =>
    answer.points.map((span) => ({ ...span, from: Date.parse(span.time) - span.span_ms, to: Date.parse(span.time) }));
  return useLive((get) => get("activity", { pattern: scope, window_ms, points }).then(asSpans, ifNoQueue([])), [scope], { everyMs });
}

/** @param {Span} span */
const hasWork = ({ waiting, held, posted, done }) => [waiting, held, posted, done].some(Boolean);

/**
 * Replaces the end of the day's coarse spans by the finer recent ones, and leaves out the time before the first work.
 * @param {Span[]} day @param {Span[]} recent
 */
function joined(day, recent) {
  // The seam is the first fine span that starts where a coarse one ends. Without one, we use only the series that starts earlier.
  const seam = recent.findIndex((fine) => day.some((span) => span.to === fine.from));
  const earlier = day[0]?.from < recent[0]?.from ? day : recent;
  const spans = seam < 0 ? earlier : [...day.filter((span) => span.to <= recent[seam].from), ...recent.slice(seam)];
  return spans.slice(Math.max(0, spans.findIndex(hasWork) - 1));
}

/** The times in which attempts kept failing and none succeeded. A block of bad items looks the same as an outage. @param {Span[]} spans */
function outagesOf(spans) {
  const all = [];
  let open;
  for (const { from, to, done, failed, parked, waiting, held } of spans) {
    if (failed && !done) {
      if (!open) {
        open = { from, to, failed: 0, parked: 0 };
        all.push(open);
      }
      open.to = to;
      open.failed += failed;
      open.parked += parked;
    }
    // An outage ends when an item is done or the queue is empty.
    if (done || !(waiting + held)) open = undefined;
  }
  return all.filter(({ from, to, failed }) => failed >= OUTAGE.failures && to - from > OUTAGE.ms);
}

/** @param {string} tone @param {Span[]} spans @param {number[]} values @param {number[]} failures A second line on the same scale. */
function plot(tone, spans, values, failures = []) {
  if (spans.length < 2) return html`<div class="plot" />`;
  const [from, to] = [spans[0].to, spans[spans.length - 1].to];
  const top = Math.max(...values, ...failures) || 1;
  const x = (/** @type {number} */ ms) => (100 * (ms - from)) / (to - from);
  // The picture is 100 wide and 60 high. A value of 0 lies at y = 59, and the top value at y = 4.
  const line = (/** @type {number[]} */ series) => series.map((value, i) => `${x(spans[i].to)},${59 - (55 * value) / top}`).join(" ");
  // The ticks are as close together as they can be, if five intervals are to cover the plot.
  const every = UNITS_MS.m * (TICK_MINUTES.find((minutes) => 5 * minutes * UNITS_MS.m >= to - from) ?? 360);
  // The ticks fall on round local times, counting back from the last one before `to`.
  const last = to - ((to - new Date(to).getTimezoneOffset() * UNITS_MS.m) % every);
  const ticks = [0, 1, 2, 3, 4].map((n) => last - n * every).filter((ms) => x(ms) > 4 && x(ms) < 96);
  return html`<svg class="plot ${tone}" viewBox="0 0 100 60" preserveAspectRatio="none" aria-hidden="true">
      ${ticks.map((ms) => html`<path d="M${x(ms)} 0v60" />`)}
      ${outagesOf(spans).map((o) => html`<rect class="bad" x=${x(o.from)} width=${x(o.to) - x(o.from)} height="60" />`)}
      <polygon points="0,60 ${line(values)} 100,60" />
      ${failures.some(Boolean) && html`<polyline class="bad" points=${line(failures)} />`}<polyline points=${line(values)} />
    </svg>
    <div class="axis" aria-hidden="true">${ticks.map((ms) => html`<small style=${{ left: `${x(ms)}%` }}>${clock(ms, every < UNITS_MS.m)}</small>`)}</div>`;
}

/**
 * The rate per second at each span. A span can be very short, so each rate also covers earlier spans, going back `overMs`.
 * @param {ActivityPoint[]} spans @param {"done" | "failed"} what @param {number} overMs
 */
const rates = (spans, what, overMs) =>
  spans.map((_, last) => {
    let count = 0;
    let ms = 0;
    for (let i = last; i >= 0 && ms < overMs; i--) {
      count += spans[i][what] ?? 0;
      ms += spans[i].span_ms;
    }
    return ms ? (1000 * count) / ms : 0;
  });

export function Plots() {
  const { zoom } = useSession().params;
  const day = useActivity({ window_ms: UNITS_MS.d, points: 720, everyMs: 15000 });
  const recent = useActivity({ window_ms: 10 * UNITS_MS.m, points: 120, everyMs: 2000 });
  // Once both series have loaded, `fine` is the data of `recent`.
  return show({ data: day.data && recent.data, error: recent.error ?? day.error }, (fine) => {
    const spans = joined((!zoom && day.data) || [], fine);
    const shownMs = (spans.at(-1)?.to ?? 0) - (spans[0]?.to ?? 0);
    const waiting = spans.map((span) => span.waiting);
    const total = spans.reduce((sum, span) => sum + span.done, 0);
    // The longer the time that is shown, the more the rates are smoothed.
    const overMs = Math.max(RATE_WINDOW_MS, Math.min(shownMs / 30, 2 * UNITS_MS.m), shownMs / 150);
    const [done, failed] = [rates(spans, "done", overMs), rates(spans, "failed", overMs)];
    const [rate, unit] = pace(done.at(-1) ?? 0).split(" / ");
    const toggle = html` · <a href=${hrefWith({ zoom: zoom ? "" : "10m" })}>${zoom ? "Show the day" : "Show 10 minutes"}</a>`;
    const outages = outagesOf(spans).slice(-OUTAGE.shown);
    return [
      tile("Queue depth", ifLive(html`${number(fine.at(-1)?.waiting ?? 0)} <small>waiting</small>`, "Unknown"), [
        plot("busy", spans, waiting),
        html`<small>Last ${duration(shownMs)} · peak ${number(Math.max(0, ...waiting))}${(zoom || shownMs > 10 * UNITS_MS.m) && toggle}</small>`,
      ]),
      tile("Throughput", ifLive(html`${rate} <small>done / ${unit}</small>`, "Unknown"), [
        plot("good", spans, done, failed),
        html`<small>${number(total)} done · peak ${pace(Math.max(0, ...done))}${failed.some(Boolean) && " · red: failed"}</small>`,
      ]),
      outages.map(
        (o) => html`<p class="card"><span class="badge bad">all failed</span> <b>${period(o.from, o.to)}</b>
          <span>${plural(o.failed, "attempt")} failed in about ${duration(o.to - o.from).replace(/ \d+s$/, "")}, and none succeeded.${o.parked > 0 && ` That parked ${plural(o.parked, "item")}.`}</span></p>`,
      ),
    ];
  });
}
