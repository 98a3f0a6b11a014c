// How an item's state is shown, and the action that moves it on.
import { post } from "./api.js";
import { Action } from "./dialog.js";
import { duration, plural, visible } from "./format.js";
import { href } from "./route.js";
import { h } from "./third_party/preact.js";
import { age, badge, facts, html, refLink } from "./widgets.js";

const MANAGERS = ["operator", "orchestrator", "supervisor"];
const ACTIONS = [
  {
    statuses: ["held", "stalled"],
    route: "release",
    verb: "Release",
    past: "Released",
    roles: ["operator"],
    effect:
      "The holder loses its lease, and the board refuses its later writes. raftboard work stops its command, but other workers may keep running.",
  },
  {
    statuses: ["parked"],
    route: "unpark",
    verb: "Unpark",
    past: "Unparked",
    roles: MANAGERS,
    effect: "An unparked item goes to the end of the queue with all its attempts.",
  },
  {
    statuses: ["delayed"],
    route: "retry",
    verb: "Retry",
    past: "Ended the delay of",
    roles: MANAGERS,
    effect: "The delay ends now. Earlier attempts still count.",
  },
  {
    statuses: ["done"],
    route: "reopen",
    verb: "Reopen",
    past: "Reopened",
    roles: ["operator", "orchestrator"],
    effect: "The work will be done again, and waiting items that need it are blocked until then.",
  },
];

/** @param {string} status */
const actionFor = (status) => ACTIONS.find((action) => action.statuses.includes(status));

/** @param {typeof ACTIONS[0]} action @param {Session} session @param {string} subject @param {Params} shown @param {object} request @returns {Question} */
const confirmation = (action, session, subject, shown, request) => ({
  title: `${action.verb} ${subject}?`,
  verb: action.verb,
  body: html`<p>${action.effect}</p>${facts({ Board: session.board, ...shown })}
    ${action.route === "release" && html`<label>Reason, for the next worker<input name="reason" /></label>`}`,
  run: async (form) => {
    const { skipped } = await post(session, `items/${action.route}`, { ...request, reason: form.get("reason") || undefined });
    return `${action.past} ${subject}${skipped ? `, except ${skipped} whose state did not allow it` : ""}.`;
  },
});

/** @param {Match} match */
export function itemAction({ key, claim }) {
  const action = claim && actionFor(claim.status);
  return (
    action &&
    h(Action, {
      label: action.verb,
      subject: key,
      roles: action.roles,
      question: (session) =>
        confirmation(
          action,
          session,
          key,
          { Holder: claim.holder, Generation: claim.generation },
          { key, if_generation: claim.generation },
        ),
    })
  );
}

/** Acts on all that a filter matches, on every page. @param {Record<string, string | undefined>} filter */
export function bulkAction({ status = "", pattern, text, holder }) {
  const action = actionFor(status);
  const request = { pattern: pattern || "**", text, holder, stalled: status === "stalled" || undefined };
  return (
    action &&
    h(Action, {
      label: `${action.verb} all ${status}`,
      roles: action.roles,
      question: async (session) => {
        const { count } = await post(session, `items/${action.route}`, { ...request, dry_run: true });
        const shown = { Keys: request.pattern, Text: text, Holder: holder };
        return confirmation(action, session, plural(count, `${status} item`), shown, { ...request, expect: count });
      },
    })
  );
}

/** @param {Match} match */
export const statusBadge = ({ claim, stalled }) => claim && badge(stalled ? "stalled" : claim.status);

/** @param {Match} match */
export const holderLink = ({ claim }) =>
  claim?.holder && html`<a href=${href("items", { holder: claim.holder, status: claim.status })}>${claim.holder}</a>`;

/** @param {Match} match */
export const leaseLeft = ({ claim, stalled }) =>
  claim?.status === "held" &&
  html`<span class="lease ${stalled ? "warn" : "busy"}">
  <progress aria-hidden="true" max=${claim.ttl_ms} value=${claim.expires_in_ms} />${duration(claim.expires_in_ms ?? 0)}</span>`;

/** A parked item's own reason repeats its attempts, so this prefers the worker's words. @param {Claim} [claim] */
export const reasonOf = (claim) => visible((claim?.status === "parked" && claim.previous?.[0].reason) || claim?.reason);

/** @param {Match} match */
function details(match) {
  const { claim } = match;
  const reason = reasonOf(claim) && `: ${reasonOf(claim)}`;
  switch (claim?.status) {
    case "held":
      return html`Held by ${holderLink(match)} for ${age(claim.acquired_at, "")}${match.stalled && ", not renewed"}. The lease ends in ${duration(claim.expires_in_ms ?? 0)}.`;
    case "parked":
      return html`After ${plural(claim.attempts, "attempt")}${reason}`;
    case "delayed":
      return html`Ready in ${duration(claim.free_in_ms ?? 0)}${reason}`;
    case "blocked":
      return `Waits for ${plural(claim.unmet_needs ?? 0, "item")}`;
    case "done":
      return html`Completed by ${holderLink(match)} ${age(claim.ended_at)}`;
  }
  if (claim?.ended_by === "reopened" || claim?.ended_by === "forced") return html`Put back into the queue${reason}`;
  if (claim?.ended_by) return html`Last attempt ${claim.ended_by.replace("_", " ")}${reason}`;
  return visible(match.summary) || html`Written by ${match.author} ${age(match.time)}`;
}

/** @type {Column<Match>[]} */
export const ITEM_COLUMNS = [
  ["Status", statusBadge, "status"],
  ["Key", (match) => refLink(match.key), "name"],
  ["Details", (match) => html`<span class="clamp">${details(match)}</span>`, "text"],
  ["Action", itemAction, "action"],
];
