// Parks the item if a program that `raftboard work` or `run` has started dies of Permanent.
// That command sees only an exit status, so it would try the item again.
import { isMainThread } from "node:worker_threads";
import { setting } from "./access.js";
import { failedWaitOf, hasCode, isLeaseLost, Permanent } from "./errors.js";
import { Journal, Reporter } from "./journal.js";
import { Session } from "./session.js";

/** Watches for uncaught errors if this process runs as a job. A program that has its own handler for them does not die, and is left alone. */
export function parkOnUncaughtPermanent(): void {
  if (!setting("LEASE") || !isMainThread) return;
  process.on("uncaughtExceptionMonitor", (error) => {
    if (!(error instanceof Permanent) || process.listenerCount("uncaughtException")) return;
    // Without the variable, a client would fall back to a default address, which may be another cluster's.
    if (!setting("URL")) return warnNotParked("RAFTBOARD_URL is not set, so run `raftboard fail --park` instead");
    console.error(error);
    void parkAndExit(error);
  });
}

/** Call this from a listener of uncaughtExceptionMonitor. It keeps the process alive until the board has answered. */
export async function parkAndExit(error: Permanent, session?: Session): Promise<never> {
  process.on("uncaughtException", (later) => later === error || console.error(later));
  // The rest of the program runs on meanwhile. If it exited with status 0, the worker would complete the item.
  process.on("exit", () => {
    process.exitCode = 1;
  });
  try {
    await park(error, session ?? new Session({}));
  } catch (cause) {
    if (!isLeaseLost(cause)) warnNotParked(cause);
  }
  process.exit(1);
}

const warnNotParked = (cause: unknown) => console.error(`raftboard: the item was not parked: ${cause}`);

async function park(error: Permanent, session: Session): Promise<void> {
  const lease = setting("LEASE");
  // A job that runs a batch has no single lease to fail. Its worker fails the items, with the last line of output as the reason.
  if (!lease) return;
  const { claims } = await session.send("GET", "claims", { query: { pattern: setting("KEY"), limit: 1 } });
  if (!claims[0]?.posted) return; // A key that only serves as a lock must stay free for others.
  const fail = (reason: string) =>
    session.send("POST", `claims/${lease}/fail`, { body: { park: true, reason, failed_wait: failedWaitOf(error) } });
  await fail(new Journal(lease, new Reporter(session)).line(String(error))).catch((refusal) => {
    const isFromHook = hasCode(refusal, "forbidden") && refusal.details.field === "hook";
    if (!isFromHook) throw refusal;
    return fail("a hook rejected the reason; see the worker's log");
  });
}
