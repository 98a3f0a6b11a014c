// How an item's state is shown.
import { itemActions } from "./actions/buttons.js";
import { lastWords, silence } from "./attempts.js";
import { duration, exactDuration, moment, period, plural, visible } from "./format.js";
import { landingNote, waitsToLand } from "./landing.js";
import { previewOf, reasonLine } from "./previews.js";
import { retriesText } from "./retries.js";
import { href } from "./route.js";
import { ifLive } from "./stale.js";
import { standingReason } from "./standing.js";
import { suspendedAt, waitName, waitSentence, waitStatus } from "./waits.js";
import { age, badge, html, itemsLink, refLink } from "./widgets.js";

/** @param {Claim} [claim] */
const isHeldUp = (claim) => claim?.landing?.stage === "held_up";

/** What the last attempt does, or what became of its changes in Git. @param {Claim} [claim] */
export const jobNotes = (claim) => [
  landingNote(claim?.landing),
  !waitsToLand(claim) && [lastWords(claim?.running), silence(claim?.running)],
];

/** @param {Match} match */
export const statusBadge = ({ claim, stalled }) =>
  claim && [
    badge(stalled ? "stalled" : isHeldUp(claim) ? "held_up" : (claim.standing ?? waitStatus(claim) ?? claim.status)),
    claim.incomplete && !claim.standing && [" ", badge("incomplete")],
  ];

/** Such as "3 held-up items". @param {number} count @param {string} status A status of the search. */
export const itemsOfStatus = (count, status) =>
  status === "lacks_input" ? `${plural(count, "item")} with a missing input` : plural(count, `${visible(status).replace("_", "-")} item`);

/** @param {Match} match */
export const holderLink = ({ claim }) =>
  claim?.holder && html`<a href=${href("items", { holder: claim.holder, status: claim.status })}>${claim.holder}</a>`;

/**
 * The time that is left on a lease. It is text and not a bar, because a bar could pass for the job's progress,
 * while a lease shows only that the worker is alive.
 * @param {Match} match
 */
export const leaseLeft = ({ claim, stalled }) =>
  claim?.status === "held" &&
  html`<span class="lease">${ifLive(`valid for ${duration(claim.expires_in_ms ?? 0)}`)}</span> ${stalled && html`<span class="badge warn">not renewed</span>`}`;

/**
 * Says why an item failed or stopped. A parked item's own reason repeats the number of attempts, so this prefers the worker's error.
 * @param {Claim} [claim]
 */
export function reasonOf(claim) {
  if (claim?.status === "cancelled") return visible(claim.reason);
  if (claim?.lacks_input) return reasonLine(claim); // the board has parked it, so its earlier attempts do not say why
  // An attempt that ended because its job waits for something has no error to show.
  if (suspendedAt(claim?.previous?.[0])) return claim?.status === "parked" ? reasonLine(claim) : "";
  const prefersAttemptReason = claim?.status === "parked" || (claim?.ended_by === "released" && claim.status !== "held");
  return (prefersAttemptReason && reasonLine(claim.previous?.[0])) || reasonLine(claim);
}

/** @type {Record<string, string>} */
const HELD_BACK = {
  paused: "is paused",
  running_limit: "is at its running limit",
  rate_limit: "is at its rate limit",
  budget: "has spent its budget",
  budget_reserved: "waits for the items that run, which may need the rest of its budget",
};

/** Says which rule keeps a ready item from starting. @param {Claim} [claim] */
export const heldBack = (claim) =>
  claim?.held_back && html`<a class="key" href=${href("queues")}>${claim.rule}</a> ${HELD_BACK[claim.held_back] ?? claim.held_back}`;

/** @param {Claim} claim */
function waitsFor({ unmet_needs, blocked_by, after, held_up_by }) {
  if (held_up_by) return html`Stuck behind an outdated result of ${itemsLink(held_up_by)}`;
  const [first, ...more] = blocked_by ?? after ?? [];
  if (unmet_needs || !first) return `Waits for ${plural(unmet_needs ?? 0, "item")}`;
  return `Runs after ${first}${more.length ? ` and ${more.length} more` : ""}`;
}

/** Describes the newest version of a key. If the search has matched an older version, it links to that instead. @param {Match} match */
function written({ key, version, value, summary, author, time }) {
  if (value?.ref && value.ref !== `${key}@${version}`) {
    return html`<a href=${href("board", { ref: value.ref })}>Version ${value.ref.split("@")[1]}</a> of ${version} matches.`;
  }
  return visible(summary) || html`Written by ${author} ${age(time)}`;
}

/** @param {Match} match */
function state(match) {
  const { claim } = match;
  const reason = reasonOf(claim) && html`: <bdi>${reasonOf(claim)}</bdi>`;
  if (claim?.standing) return standingReason(claim);
  if (claim && waitStatus(claim)) return waitSentence(claim);
  switch (claim?.status) {
    case "held":
      return html`Held by ${holderLink(match)}${claim.running?.process?.host && ` on ${claim.running.process.host}`} for ${age(claim.acquired_at, "")}${claim.time_limit_ms && ` of at most ${exactDuration(claim.time_limit_ms)}`}${match.stalled && `, not renewed. The lease ends in ${duration(claim.expires_in_ms ?? 0)}`}.${claim.waits_for_room && " Its output waits for room on the board."}`;
    case "parked":
      if (claim.lacks_input) return reasonOf(claim).replace(/^i/, "I"); // the reason begins with "it"
      return html`${claim.attempts ? `After ${plural(claim.attempts, "attempt")}` : "Not started"}${reason}`;
    case "cancelled":
      return reasonOf(claim).replace(/^c/, "C"); // the reason begins with "cancelled"
    case "delayed":
      return html`Ready in ${duration(claim.free_in_ms ?? 0)}${reason}`;
    case "blocked":
      return waitsFor(claim);
    case "done":
      return previewOf(match.result);
  }
  if (claim?.held_back) return html`Held back: ${heldBack(claim)}`;
  if (claim?.ended_by === "reopened" || claim?.ended_by === "forced") return html`Put back into the queue${!claim.retried && reason}`;
  const waited = suspendedAt(claim?.previous?.[0]);
  if (waited) return html`Has waited at ${waitName(waited)}, and goes on when a worker is free`;
  if (claim?.ended_by === "time_limit") return "Last attempt exceeded its time limit";
  if (claim?.ended_by) return html`Last attempt ${claim.ended_by.replace("_", " ")}${reason}`;
  return written(match);
}

/** @param {Match} match */
export function itemDetails(match) {
  const { status, retried, acquired_at, ended_at, last_failure: failure, for: assignee } = match.claim ?? {};
  const notes = [
    status === "done" && html`Completed by ${holderLink(match)} · ${period(acquired_at, ended_at, true)}`,
    status === "parked" && acquired_at && `Last ran ${period(acquired_at, ended_at, true)}`,
    status === "cancelled" && moment(ended_at),
    status !== "done" && assignee && html`Assigned to <bdi>${assignee}</bdi>`,
    status === "delayed" && retriesText(match.claim),
    failure && html`Failed before: <bdi>${reasonLine(failure) || failure.ended_by.replace("_", " ")}</bdi>`,
    retried && html`Retried by ${retried.by}${retried.note && html`: <bdi>${visible(retried.note)}</bdi>`}`,
  ];
  return html`<span class="clamp">${state(match)}</span>${jobNotes(match.claim)}${notes.map((note) => note && html`<small class="clamp line">${note}</small>`)}`;
}

/** Shows an item's input below its key, because the key may be a hash that tells the reader nothing. @param {Match} match */
export const keyAndInput = (match) =>
  html`${refLink(match.key)}${match.claim?.has_attachments && html` <small>with files</small>`}<span class="clamp">${previewOf(match.input ?? match.value)}</span>`;

/** @type {Column<Match>[]} */
export const ITEM_COLUMNS = [
  ["Status", statusBadge, "status"],
  ["Key and input", keyAndInput, "item"],
  ["Result or state", itemDetails, "text"],
  ["Action", itemActions, "action"],
];
