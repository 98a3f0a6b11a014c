// An item's record does not say whether the board would take a retry of it, once its input has gone wrong. So a dry run asks.
import { asProblem, dryRun } from "../api.js";
import { hasRole } from "../dialog.js";
import { useLive, useSession } from "../live.js";
import { WRITERS } from "./roles.js";

/** Any other error than a refusal counts as a yes, and the dialog then shows it. @param {Session} session @param {object} request */
const wouldRetry = (session, request) =>
  dryRun(session, "items/retry", request).then(
    (/** @type {Steered} */ { changed }) => changed > 0,
    (error) => ![409, 410].includes(asProblem(error).status),
  );

/** @param {Session} session @param {Claim} claim @returns {Promise<"redo" | "retry" | "none">} */
async function findRetry(session, { key, standing, status }) {
  if (standing && (await wouldRetry(session, { key, outdated: true }))) return "redo";
  // A job that has lost its steps can still run again from its start.
  const hasEnded = status === "done" || status === "parked";
  return hasEnded && (await wouldRetry(session, { key, status })) ? "retry" : "none";
}

/**
 * Says which retry the board would take for an item that is outdated, or parked for a missing input. Until it has answered, this
 * gives the usual answer.
 * @param {Claim} claim
 */
export function useRetryTrial(claim) {
  const session = useSession();
  const mayAsk = hasRole(session, WRITERS);
  const usual = claim.standing ? "redo" : "none";
  // A missing input may come back. The trial of a redo is not repeated, because it visits all that the item was made from.
  const on = claim.standing ? "once" : session.counts?.rev;
  const inputs = [claim.key, claim.generation, claim.status, claim.standing, mayAsk];
  return useLive(async () => (mayAsk ? findRetry(session, claim) : usual), inputs, { on, everyMs: 10_000 }).data ?? usual;
}
