// The screen Events: the board's changes, newest first.
import { eventDetails, KINDS, readTail, withErrors } from "../feed.js";
import { period, plural } from "../format.js";
import { useLive, useSession } from "../live.js";
import { gist } from "../previews.js";
import { hrefWith } from "../route.js";
import { age, badge, card, empty, filters, html, itemsLink, pager, refLink, show, table, tabs } from "../widgets.js";

const FOLDED_FROM = 5;

/**
 * Folds failures with the same reason into one row, if there are at least `least` of them. That row also replaces the events that
 * claimed or parked the same attempts, and has the failures in `series`.
 * @param {BoardEvent[]} events @param {number} least @returns {(BoardEvent & {series?: BoardEvent[]})[]}
 */
function folded(events, least) {
  const attempt = (/** @type {BoardEvent} */ e) => `${e.key} ${e.generation}`;
  const failures = events.filter((e) => e.kind === "fail" && e.error);
  const groups = [...Map.groupBy(failures, (e) => gist(e.error)).values()].filter((series) => series.length >= least);
  const seriesOf = new Map(groups.flatMap((series) => series.map((e) => [attempt(e), series])));
  return events.flatMap((e) => {
    const series = ["claim", "reclaim", "fail", "park"].includes(e.kind) && seriesOf.get(attempt(e));
    if (!series) return [e];
    // The newest failure becomes the row of its series. The row stands for many attempts, so it shows no generation.
    return e === series[0] ? [{ ...e, generation: 0, series }] : [];
  });
}

/** The events that make a version. Their links open that version. */
const WRITES = ["set", "append", "phase_write", "delivered"];

/** @param {BoardEvent & {series?: BoardEvent[]}} e */
function keyCell(e) {
  if (e.series) {
    // The parameter `each` turns the folding off.
    return html`<a href=${hrefWith({ each: 1, before: e.rev + 1 })}>${plural(e.series.length, "failed attempt")}</a>`;
  }
  const concernsItems = ["queue_set", ...KINDS.triggers].includes(e.kind);
  return concernsItems ? itemsLink(e.key ?? "") : refLink(e.key, WRITES.includes(e.kind) && e.version);
}

export function Events() {
  const { params, scope, counts } = useSession();
  const { kind = "", pattern = scope, before } = params;
  const filter = { pattern, kind: KINDS[kind] ?? kind };
  // `head` is the newest revision to show.
  const head = Math.min(counts?.rev ?? 0, (Number(before) || Infinity) - 1);
  /** @type {Loaded<import("../feed.js").Tail>} */
  const tail = useLive(async (get, previous) => withErrors(get, await readTail(get, filter, head, previous)), [filter, before], {
    on: head,
  });
  return html`
    ${filters([["pattern", "Key pattern", scope ?? "results/**"]])}
    ${tabs("kind", Object.keys(KINDS), kind, "all changes")}
    ${show(tail, ({ events, more, oldestKept, head }) =>
      card(
        before ? `Before revision ${before}` : "Newest first",
        [
          table(
            folded(events, params.each ? Infinity : FOLDED_FROM),
            (e) => `${e.rev}.${e.sub}`,
            [
              ["Event", (e) => badge(e.kind), "status"],
              ["Key", keyCell, "name"],
              ["By", (e) => (e.series ? plural(new Set(e.series.map((one) => one.author)).size, "worker") : e.author)],
              [
                "Details",
                (e) =>
                  html`<span class="clamp">${eventDetails(e)}</span>${e.series && html`<small>${period(e.series.at(-1)?.time, e.time, true)}</small>`}`,
                "text",
              ],
              ["When", (e) => age(e.time), "number"],
              ["Revision", (e) => e.rev, "number"],
            ],
            "No event matches.",
          ),
          !more && oldestKept && empty(`The board no longer keeps events before revision ${oldestKept}.`),
          pager("before", before, more && events.at(-1)?.rev),
        ],
        html`<a href=${hrefWith({ before: !before && head + 1 })}>${before ? "Resume" : "Pause"}</a>`,
      ),
    )}`;
}
