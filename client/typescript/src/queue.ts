// Tells when a queue has ended, and reads its results.
import { failure } from "./errors.js";
import { withoutValue } from "./guesses.js";
import type { Call, Session } from "./session.js";
import { now, pause } from "./time.js";
import type { Answer } from "./types.js";

/**
 * Returns the answer of GET /queue, and adds `left`, the number of items that can still end without a person's help.
 * Feeders are items elsewhere for which a trigger will post into this queue. A caller that polls awaits only the feeders that existed
 * when it began. So it passes 0 for `postedBefore` at first, and after that `feeders.posted_before` of the last answer.
 */
export async function countQueue(session: Session, pattern: string, postedBefore: number, call: Call): Promise<Answer> {
  const queue = await session.send("GET", "queue", { ...call, query: { pattern, feeders: postedBefore } });
  if (queue.owed) session.warnSeldom("owed", `triggers have yet to post ${queue.owed} of ${pattern}: if the board is full, purge it`);
  const { ready, delayed, blocked, held } = queue.counts;
  return { ...queue, left: ready + delayed + blocked + held - queue.stuck };
}

/** Warns if some items are not done, because the caller could take a part of the results for all of them. */
async function warnOfUnfinished(session: Session, pattern: string, call: Call): Promise<void> {
  // An error is ignored here, because the read of the results follows, and reports an outage or a refusal.
  const queue = await session.send("GET", "queue", { ...call, query: { pattern } }).catch(() => undefined);
  if (!queue) return;
  const { ready, delayed, blocked, held, parked } = queue.counts;
  const unfinished = ready + delayed + blocked + held + parked;
  if (!unfinished) return;
  const missing = `the results of ${pattern} leave out the items that are not done (${unfinished}, of which ${parked} parked)`;
  session.warnSeldom(`unfinished ${pattern}`, `${missing}: wait for them with waitMs, and retry those that are parked`);
}

async function awaitEnd(session: Session, pattern: string, waitMs: number, call: Call): Promise<void> {
  const deadline = now() + waitMs;
  for (let postedBefore = 0; ; ) {
    const began = now();
    const queue = await countQueue(session, pattern, postedBefore, { ...call, persists: () => now() < deadline });
    const { left, open, feeders, counts, stuck } = queue;
    if (!(left || open || feeders?.awaited)) {
      const without = counts.parked + (counts.cancelled ?? 0) + stuck;
      if (without) session.warn(`${without} of the items of ${pattern} have no result, because they are parked, cancelled or stuck`);
      else if (!counts.done) session.warn(`no item matches ${pattern}, so there is nothing to wait for`);
      if (feeders?.note) session.warn(`${pattern} is not complete: ${feeders.note}`);
      return;
    }
    if (now() >= deadline) throw failure("timeout", `${pattern} has ${left || "yet to get its"} unfinished items`, "wait longer", queue);
    postedBefore = feeders?.posted_before ?? postedBefore;
    await pause(Math.min(250 + 10 * (now() - began), 3000, deadline - now()), call.signal); // A long queue is costly to count.
  }
}

export async function* readResults<Row>(session: Session, pattern: string, { waitMs, signal, headers }: Call): AsyncGenerator<Row> {
  if (waitMs) await awaitEnd(session, pattern, waitMs, { signal, headers });
  else await warnOfUnfinished(session, pattern, { signal });
  let after: string | undefined;
  do {
    const page = await session.send("GET", "results", { query: { pattern, after, limit: 1000 }, signal });
    if (page.removed || page.removed_at_most || page.removed_incomplete) {
      session.warnSeldom(`removed ${pattern}`, `the results of ${pattern} lack items that a purge or keep_done has removed`);
    }
    for (const row of page.results) {
      for (const warning of [...(row.input_warnings ?? []), ...(row.result_warnings ?? [])]) session.warn(`${row.key}: ${warning}`);
      yield withoutValue(row, "a row of the results has no member value: write row.result, or row.input");
    }
    after = page.next;
  } while (after);
}
