// Tells when a queue has ended, and reads its results.
import { refuseNameOfQueue } from "./counts.js";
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

/** Counts the results. It throws unless all items have one and no more are to come, because the caller would take a part for the whole. */
function countAllDone(pattern: string, { counts, open, feeders, withdrawn }: Answer, withOutdated = false): number {
  const { outdated = 0, invalidated: wrongOrErased = 0, erased = 0, moot_done = 0 } = (!withOutdated && withdrawn) || {};
  // A trigger posted the moot items for results that were withdrawn. It posts others instead, so nothing is lacking.
  const cancelled = (counts.cancelled ?? 0) - (withdrawn?.moot_cancelled ?? 0);
  const { ready, held, delayed, blocked, parked } = counts;
  const invalidated = wrongOrErased - erased;
  const lacking = Object.entries({ ready, held, delayed, blocked, parked, cancelled, outdated, invalidated, erased });
  const lacks = lacking.filter(([, count]) => count).map(([status, count]) => `${count} ${status}`);
  if (open) lacks.push("the queue is open");
  // Feeders that were posted after a wait began are no reason, because a steady flow of work always has some.
  if (["awaited", "paused", "parked", "stuck"].some((kind) => feeders?.[kind])) lacks.push(feeders.note);
  if (!lacks.length) return counts.done - moot_done;
  const hint =
    (!withOutdated && withdrawn?.remedy) ||
    "pass waitMs to wait for those that can still run, or partial: true if the done ones are enough";
  throw failure("wrong_state", `not all items of ${pattern} are done: ${lacks.join(", ")}`, hint, { counts });
}

async function awaitEnd(session: Session, pattern: string, waitMs: number, call: Call): Promise<Answer> {
  const waitingSince = now();
  const deadline = waitingSince + waitMs;
  for (let postedBefore = 0; ;) {
    const began = now();
    const queue = await countQueue(session, pattern, postedBefore, { ...call, persists: () => now() < deadline });
    const { left, open, feeders, counts, stuck } = queue;
    if (!(left || open || feeders?.awaited)) {
      const without = counts.parked + (counts.cancelled ?? 0) + stuck;
      if (without) session.warn(`${without} of the items of ${pattern} have no result, because they are parked, cancelled or stuck`);
      else if (!counts.done) session.warn(`no item matches ${pattern}, so there is nothing to wait for`);
      if (feeders?.note) session.warn(`${pattern} is not complete: ${feeders.note}`);
      return queue;
    }
    if (now() >= deadline) throw failure("timeout", `${pattern} has ${left || "yet to get its"} unfinished items`, "wait longer", queue);
    postedBefore = feeders?.posted_before ?? postedBefore;
    const affordableMs = Math.min(250 + 10 * (now() - began), 3000); // A long queue is costly to count.
    const promptMs = 10 + (now() - waitingSince) / 4; // Short work must not be made to look long.
    await pause(Math.min(affordableMs, promptMs, deadline - now()), call.signal);
  }
}

interface Leniency {
  partial?: boolean;
  outdated?: boolean;
}

export async function* readResults<Row>(session: Session, pattern: string, options: Call & Leniency): AsyncGenerator<Row> {
  const { waitMs, partial, outdated, signal, headers } = options;
  const count = () => countQueue(session, pattern, 0, { signal, headers });
  // The count comes before the rows. Otherwise it would miss an item that ends behind a page that has been read.
  const ended = waitMs ? await awaitEnd(session, pattern, waitMs, { signal, headers }) : undefined;
  let unlisted = partial ? 0 : countAllDone(pattern, ended ?? (await count()), outdated);
  let after: string | undefined;
  do {
    const page = await session.send("GET", "results", { query: { pattern, after, outdated: outdated || undefined, limit: 1000 }, signal });
    if (!after && !page.results.length) await refuseNameOfQueue(session, pattern, { signal, headers });
    if (page.removed || page.removed_at_most || page.removed_incomplete) {
      session.warnSeldom(`removed ${pattern}`, `the results of ${pattern} lack items that purge, erase, keep_done or keep_ms has removed`);
    }
    for (const row of page.results) {
      for (const warning of [...(row.input_warnings ?? []), ...(row.result_warnings ?? [])]) session.warn(`${row.key}: ${warning}`);
      yield withoutValue(row, "a row of the results has no member value: write row.result, or row.input");
    }
    unlisted -= page.results.length;
    after = page.next;
  } while (after);
  if (unlisted > 0) countAllDone(pattern, await count(), outdated); // An item may have been retried before its page was read.
}
