// Deletes the keys of a pattern, each only in the version that was listed.
import { hasCode, RaftboardError } from "./errors.js";
import type { Send } from "./session.js";
import type { Answer, Deleted } from "./types.js";

const TXN_OPS = 64;
const TXNS_AT_ONCE = 16;

/** These refusals may concern only one key, so the others are still tried. */
const OF_ONE_KEY = ["conflict", "not_found", "forbidden", "held", "no_lease", "not_holder", "wrong_state", "wrong_mode", "limit_txn"];

export async function deleteMatching(send: Send, pattern: string, signal?: AbortSignal): Promise<Deleted> {
  const outcome: Deleted = { deleted: 0, changed: [] };
  const refused: string[] = [];
  let firstRefusal: Answer | undefined;

  const remove = async (rows: Answer[]): Promise<void> => {
    const ops = rows.map(({ key, version }) => ({ delete: { key, if_version: version } }));
    try {
      await send("POST", "txn", { body: { ops }, signal });
      outcome.deleted += rows.length;
    } catch (error) {
      if (!hasCode(error, ...OF_ONE_KEY)) throw error;
      if (rows.length > 1) await allEnded(rows.map((row) => remove([row])));
      else if (error.code === "conflict") outcome.changed.push(rows[0]?.key);
      else if (error.code !== "not_found") {
        refused.push(rows[0]?.key);
        firstRefusal ??= error.details;
      }
    }
  };

  // Listing everything first spares a key that is written while the earlier ones are deleted.
  const batches: Answer[][] = [];
  let cursor: string | undefined;
  do {
    const page = await send("GET", "keys", { query: { pattern, cursor, limit: 1000 }, signal });
    const rows = page.keys.map(({ key, version }: Answer) => ({ key, version }));
    while (rows.length) batches.push(rows.splice(0, TXN_OPS));
    cursor = page.cursor;
  } while (cursor);

  try {
    while (batches.length) await allEnded(batches.splice(0, TXNS_AT_ONCE).map(remove));
  } catch (error) {
    if (!(error instanceof RaftboardError)) throw error;
    const hint = `at least ${outcome.deleted} of the keys are deleted: mend the cause, and call deleteAll again for the rest`;
    throw new RaftboardError({ ...error.details, ...outcome, hint, proposed: "unknown" });
  }
  if (!firstRefusal) return outcome;
  const message = `the board deleted ${outcome.deleted} of the keys and refused ${refused.length}, such as ${refused[0]}: ${firstRefusal.message}`;
  throw new RaftboardError({ ...firstRefusal, ...outcome, refused, message, hint: "details.refused lists the keys that stay" });
}

/** No delete may still be on its way when the caller gets an error. */
async function allEnded(tasks: Promise<void>[]): Promise<void> {
  await Promise.allSettled(tasks);
  await Promise.all(tasks);
}
