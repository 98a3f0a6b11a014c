// Deletes the keys of a pattern, each only in the version that was listed.
import { failure, hasCode, RaftboardError } from "./errors.js";
import type { Send, Session } from "./session.js";
import type { Answer } from "./types.js";

const TXN_OPS = 64;
const TXNS_AT_ONCE = 16;

/** These refusals may concern only one key, so the others are still tried. */
const OF_ONE_KEY = ["conflict", "not_found", "forbidden", "held", "no_lease", "not_holder", "wrong_state", "wrong_mode", "limit_txn"];

type Listed = { key: string; version: number };

/** Warns if the pattern leaves out nested keys. A user of Redis expects * to match keys of any depth. */
export async function warnOfKeysBelow(session: Session, pattern: string, signal?: AbortSignal): Promise<void> {
  if (pattern.endsWith("**")) return;
  // The board refuses this read if no namespace has such keys.
  const page = await session.send("GET", "keys", { query: { pattern: `${pattern}/**`, limit: 1 }, signal }).catch(() => undefined);
  for (const { key } of page?.keys ?? []) session.warn(`${pattern} leaves out nested keys, such as ${key}; ${pattern}/** matches them`);
}

export async function deleteMatching(send: Send, pattern: string, signal?: AbortSignal): Promise<number> {
  let deleted = 0;
  // The keys that could not be deleted, each with the reason.
  const spared = new Map<string, string>();

  const remove = async (rows: Listed[]): Promise<void> => {
    const ops = rows.map(({ key, version }) => ({ delete: { key, if_version: version } }));
    try {
      await send("POST", "txn", { body: { ops }, signal });
      deleted += rows.length;
    } catch (error) {
      if (!hasCode(error, ...OF_ONE_KEY)) throw error;
      // One refused key fails the whole transaction, so each of its keys is tried alone.
      if (rows.length > 1) return allEnded(rows.map((row) => remove([row])));
      if (error.code === "not_found") return;
      for (const { key } of rows) spared.set(key, error.code === "conflict" ? "it changed after it was listed" : error.details.message);
    }
  };

  // An item can be deleted only after the items that need it. So the refused keys are tried again in reverse order while that helps.
  let rest = await listVersions(send, pattern, signal);
  try {
    while (rest.length) {
      spared.clear();
      for (const group of chunks(chunks(rest, TXN_OPS), TXNS_AT_ONCE)) await allEnded(group.map(remove));
      if (spared.size === rest.length) break;
      rest = rest.filter(({ key }) => spared.has(key)).reverse();
    }
  } catch (error) {
    if (!(error instanceof RaftboardError)) throw error;
    const hint = `at least ${deleted} of the keys are deleted: mend the cause, and call deleteAll again for the rest`;
    throw new RaftboardError({ ...error.details, deleted, hint, proposed: "unknown" });
  }
  const [first] = [...spared.keys()].sort();
  if (first === undefined) return deleted;
  const message = `${deleted} of ${deleted + spared.size} keys were deleted; the first that stays is ${first}: ${spared.get(first)}`;
  const hint = "details.spared has each key's reason: look at those keys before you repeat the call";
  throw failure("conflict", message, hint, { deleted, spared: Object.fromEntries(spared) });
}

/** Lists all keys before any is deleted. A key that is written during the deletion then has a newer version, and stays. */
async function listVersions(send: Send, pattern: string, signal?: AbortSignal): Promise<Listed[]> {
  const listed: Listed[] = [];
  let cursor: string | undefined;
  do {
    const page = await send("GET", "keys", { query: { pattern, cursor, limit: 1000 }, signal });
    listed.push(...page.keys.map(({ key, version }: Answer) => ({ key, version })));
    cursor = page.cursor;
  } while (cursor);
  return listed;
}

function chunks<T>(list: T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(list.length / size) }, (_, i) => list.slice(i * size, (i + 1) * size));
}

/** Like Promise.all, but it throws only when all tasks have ended. No delete may still be on its way when the caller gets an error. */
async function allEnded(tasks: Promise<void>[]): Promise<void> {
  await Promise.allSettled(tasks);
  await Promise.all(tasks);
}
