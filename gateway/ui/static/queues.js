// The queues of a board: their counts, their rules and the time that they still need.
import { anyMatches } from "./board/keys.js";
import { amount, duration, number, plural, rateText, visible } from "./format.js";
import { useLive, useSession } from "./live.js";
import { href } from "./route.js";
import { ifLive } from "./stale.js";
import { h } from "./third_party/preact.js";
import { age, flagBadges, html, toneOf } from "./widgets.js";

/** @type {Status[]} */
export const STATUSES = ["ready", "held", "delayed", "blocked", "parked", "cancelled", "done"];
const FORECASTS_AT_ONCE = 32;
const GROUPS_SHOWN = 5;

/**
 * Returns an error handler that gives `nothing` if the pattern matches no queue.
 * That can happen with a token that is limited to some keys, because those keys need not be a queue.
 * @template T @param {T} nothing @returns {(error: import("./api.js").Problem) => T | Promise<T>}
 */
export const ifNoQueue = (nothing) => (error) => (error.body.code === "wrong_mode" ? nothing : Promise.reject(error));

/** @param {Get} get @param {string} pattern @returns {Promise<Queue[]>} */
const countsOfScope = (get, pattern) =>
  get("queue", { pattern }).then((/** @type {{counts: Queue}} */ { counts }) => [{ ...counts, pattern }], ifNoQueue([]));

/**
 * Lists the namespaces, and then the other patterns that have a rule.
 * @param {Get} get @param {Session} session @returns {Promise<QueueRow[]>}
 */
async function loadQueues(get, session) {
  const { counts, scope } = session;
  if (!counts || counts.without.includes("lease")) return [];
  /** @type {{rules: Rule[]}} */
  const { rules } = await get("queues", { pattern: scope }).catch(ifNoQueue({ rules: [] }));
  /** @type {Map<string, QueueRow>} */
  const rows = new Map(
    (scope ? await countsOfScope(get, scope) : counts.queues).map((counts) => [counts.pattern, { pattern: counts.pattern, counts }]),
  );
  for (const rule of rules) {
    const { pattern } = rule;
    // The rules of groups come last, and one may have the pattern of an ordinary rule.
    if (!rows.get(pattern)?.rule) rows.set(pattern, { pattern, counts: rule.counts ?? { pattern }, rule });
  }
  for (const row of rows.values()) {
    // A scope within one group has that group's row already.
    const hasRow = rules.some((rule) => rule.each_of === row.pattern);
    if (!hasRow && (row.rule?.each?.budgets || row.rule?.each?.overrides))
      row.waitingGroups = await get("queues/groups", { pattern: row.pattern, waiting: true, limit: GROUPS_SHOWN });
  }
  // A token with a scope gets only the forecast for that scope. Each request takes its patterns out of this list.
  const patterns = scope ? [scope].filter((own) => rows.has(own)) : [...rows.keys()];
  while (patterns.length) {
    /** @type {Answer<"getForecast">} */
    const { queues } = await get("forecast", { pattern: patterns.splice(0, FORECASTS_AT_ONCE) });
    for (const forecast of queues) {
      const row = rows.get(forecast.pattern);
      if (row) row.forecast = forecast;
    }
  }
  return [...rows.values()];
}

export function useQueues() {
  const session = useSession();
  return useLive((get) => loadQueues(get, session), [session.scope], { everyMs: 2000 });
}

/** @param {Tally} counts */
export const itemCount = (counts) => STATUSES.reduce((sum, status) => sum + (counts[status] ?? 0), 0);

/** @param {Tally} counts */
export const doneText = (counts) => `${number(counts.done ?? 0)} of ${number(itemCount(counts))} done`;

/** @param {Tally} counts */
export const progress = (counts) => html`<span class="stack">
  ${STATUSES.toReversed().map((s) => Boolean(counts[s]) && html`<i class=${toneOf(s)} title="${counts[s]} ${s}" style=${{ flexGrow: counts[s] }} />`)}
</span>`;

/** @type {Status[]} */
export const NOTABLE = ["ready", "held", "delayed", "blocked", "parked", "cancelled"];

/** @param {QueueRow} row */
export const counted = ({ pattern, counts }) =>
  html`${progress(counts)}<small>${doneText(counts)}${NOTABLE.map(
    (status) =>
      Boolean(counts[status]) && html` · <a href=${href("items", { pattern, status })}>${number(counts[status] ?? 0)}\u00a0${status}</a>`,
  )}</small>`;

/**
 * The node reports no progress whenever no item has ended lately. That is no fault if no worker has anything to do,
 * because every ready item is a question to a person and the others are delayed or blocked.
 * @param {{counts: Queue}} props
 */
function WhyNothingEnds({ counts: { pattern, ready = 0, held = 0, delayed = 0 } }) {
  const { mine = [], others = [] } = useSession().asks.data ?? {};
  const questions = [...mine, ...others].filter(({ key }) => anyMatches([pattern], key));
  const needsWorkers = held > 0 || ready > questions.length;
  const awaited = [ready > 0 && "an answer", delayed > 0 && "the clock"].filter(Boolean);
  return needsWorkers || !awaited.length ? "no progress" : `waits for ${awaited.join(" and ")}`;
}

/** @param {Forecast} forecast of a queue in which a rule stops items */
function howStopped({ held_back, partly }) {
  if (held_back === "budget") return partly ? "partly out of budget" : "budget spent";
  return partly ? "partly paused" : "paused";
}

/** @param {{forecast?: Forecast, counts: Queue}} queue */
export const timeLeft = (queue) => ifLive(forecastText(queue));

/** @param {{forecast?: Forecast, counts: Queue}} queue */
function forecastText({ forecast, counts }) {
  if (!forecast) return "–";
  if (forecast.unknown === "no_progress") return h(WhyNothingEnds, { counts });
  if (forecast.unknown === "paused") return howStopped(forecast);
  if (forecast.unknown) return forecast.unknown === "empty" ? "nothing left" : forecast.unknown;
  return `${forecast.open ? "≥ " : ""}${duration(Math.max(1000, forecast.time_left_ms ?? 0))}`;
}

/** @param {string} text @param {boolean} reached */
const limitBadge = (text, reached) => html`<span class="badge ${reached ? "warn" : "plain"}">${text}${reached && " · at the limit"}</span>`;

/** The amounts may be raw JSON instead of numbers (see `parse` in api.js). @param {Pick<QueueBudget, "spent" | "limit">} budget */
export const isSpent = ({ spent, limit }) => Number(JSON.stringify(spent)) >= Number(JSON.stringify(limit));

/** @param {string} name @param {number} jobs */
const unreportedBadge = (name, jobs) => jobs > 0 && html`<span class="badge warn">${plural(jobs, "job")} reported no ${name}</span>`;

/** @param {QueueBudget} budget */
function budgetBadges({ text, name, limit, spent, per_job, reported = 0, estimated, unreported }) {
  return [
    limitBadge(`spent ${amount(spent)} of ${text}`, isSpent({ spent, limit })),
    estimated && limitBadge(`${amount(reported)} reported, ${amount(estimated)} estimated`, false),
    per_job && limitBadge(`${amount(per_job)} ${name} per job`, false),
    unreportedBadge(name, unreported),
  ];
}

/** @param {NonNullable<Rule["each"]>} each */
function eachBadges({ max_running, rate, budgets = [], overrides }) {
  const limits = [max_running && `${number(max_running)} running`, rate && rateText(rate), ...budgets.map(({ text }) => text)].filter(
    Boolean,
  );
  return [
    limits.length > 0 && limitBadge(`each group: ${limits.join(", ")}`, false),
    overrides > 0 && limitBadge(`${plural(overrides, "group")} with own limits`, false),
    budgets.map(({ name, unreported }) => unreportedBadge(name, unreported)),
  ];
}

/** @param {Rule} rule */
export const ruleBadges = ({
  paused,
  open,
  max_running,
  running,
  rate,
  recent_grants = 0,
  fair,
  budgets = [],
  holds_back,
  each,
  own,
}) => html`<span class="badges">
  ${flagBadges({ paused, open })}${fair && limitBadge("fair turns", false)}
  ${max_running && limitBadge(`${number(running)} of ${number(max_running)} running`, running >= max_running)}
  ${rate && limitBadge(`rate ${number(recent_grants)} of ${rateText(rate)}`, recent_grants >= rate.count)}
  ${budgets.map(budgetBadges)}
  ${holds_back === "budget_reserved" && html`<span class="badge warn">running jobs may need the rest of the budget</span>`}
  ${each && eachBadges(each)}${own && limitBadge(`its own: ${own.join(", ")}`, false)}
</span>`;

/** For as long as a pause lasts, a rule names who began it, whoever changes its limits. @param {Rule} rule */
export const lastChange = ({ paused, author, changed_at, reason }) =>
  html`<small class="clamp tall">${paused ? "Paused" : "Changed"} by ${author} ${age(changed_at)}${reason && html`: <bdi>${visible(reason)}</bdi>`}</small>`;
