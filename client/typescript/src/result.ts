// Waits for the result of one item.
import { hasCode, RaftboardError } from "./errors.js";
import { exampleWorker, withHint } from "./hints.js";
import type { Call, Session } from "./session.js";
import { now } from "./time.js";
import type { Answer } from "./types.js";

const QUIET_MS = 3000;
const POLL_MS = 30_000;

export function deadlineAfter(timeoutMs = Infinity): number {
  if (typeof timeoutMs === "number" && timeoutMs >= 0) return now() + timeoutMs;
  throw new RangeError("timeoutMs must be a number of milliseconds, 0 or more");
}

/**
 * `rev` is the revision of the post, if it is known. With it, the board can tell the item from a later one under the same key.
 * `outdated` asks for the result even if it no longer stands.
 */
export async function awaitResult<T>(session: Session, { key, rev, outdated }: Answer, deadline: number, call: Call): Promise<T> {
  const toldOf = new Set(["running"]); // The reasons for waiting that need no further warning.
  const persists = () => now() < deadline;
  const pattern = key.replace(/\/[^/]*$/, "/*"); // The item's queue.
  let since = rev || undefined;
  // Each poll that times out says in `field` why the item is not done. The first poll is short, so that a warning comes early.
  for (let longestMs = QUIET_MS; ; longestMs = POLL_MS) {
    const waitMs = Math.ceil(Math.max(Math.min(deadline - now(), longestMs), 0));
    try {
      const row = await session.send("GET", `results/${key}`, { ...call, query: { wait_ms: waitMs, since, outdated }, waitMs, persists });
      for (const warning of row.warnings ?? []) session.warn(`${key}: ${warning}`);
      return row.result;
    } catch (error) {
      if (!hasCode(error, "timeout") || !persists()) throw explained(error, key);
      const { field, message } = error.details;
      const advice =
        field === "unserved" ? `; start one in another process, or before this call without await: \`${exampleWorker(pattern)}\`` : "";
      // The warning is limited for the whole queue, because a program may wait for a thousand of its items.
      if (!toldOf.has(field)) session.warnSeldom(`result ${field} ${pattern}`, message + advice);
      toldOf.add(field);
      since = error.details.rev || since;
    }
  }
}

function explained(error: unknown, key: string): unknown {
  if (!(error instanceof RaftboardError)) return error;
  const { field } = error.details;
  if (["timeout", "unavailable"].includes(error.code)) {
    return new RaftboardError({ ...error.details, key, hint: `the item stays, and \`await board.result("${key}")\` goes on waiting` });
  }
  const retry = (options: string) => `\`await board.retry("${key}", { ${options} })\``;
  if (field === "invalidated") return withHint(error, `to redo it: ${retry('status: "done"')}`);
  if (field === "outdated") {
    return withHint(error, `to redo it: ${retry("outdated: true")}; to use it as it is: \`raftboard accept ${key}\``);
  }
  if (!["parked", "cancelled"].includes(field)) return error;
  return withHint(error, `to run it again: ${retry(`status: "${field}"`)}`);
}
