// board.waitFor and board.sleep in a program that `raftboard work` has started, which inherits its job through the environment.
// `raftboard work` renews the lease, and learns from the board that the item waits. So this process only has to exit.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { setting } from "./access.js";
import { failedWaitOf, Permanent, Suspended } from "./errors.js";
import { Mask } from "./journal.js";
import { Lease } from "./lease.js";
import type { Session } from "./session.js";
import { markPermanent } from "./uncaught.js";
import { hasFiles } from "./uploads.js";
import { Waits } from "./waits.js";

/** A process has one such job, which all its clients share. */
let waits: Waits | undefined;

export function inheritedWaits(session: Session): Waits {
  waits ??= create(session);
  return waits;
}

function create(session: Session): Waits {
  const grant = { key: setting("KEY"), lease: setting("LEASE") };
  const neverDraining = new AbortController().signal;
  const waitsForRoom = true;
  const threadRenewedAt = () => 0; // No thread of this process renews the lease.
  const lease = new Lease(session, grant, neverDraining, waitsForRoom, threadRenewedAt);
  const thrown = new Set<unknown>(); // The errors that waits have thrown.
  // If nothing catches the error of a wait, a suspension exits with success, and a permanent error parks the item.
  const onUncaught = (error: Error) => {
    const hasHandler = process.listenerCount("uncaughtException") > 0;
    if (!thrown.has(error) || hasHandler) return;
    if (error instanceof Suspended) process.exit(0);
    if (!(error instanceof Permanent)) return;
    process.on("uncaughtException", (later) => later === error || console.error(later));
    created.end(error);
    void parkAndExit(lease, error);
  };
  const onThrow = (error: unknown) => {
    if (!thrown.size) process.on("uncaughtExceptionMonitor", onUncaught);
    thrown.add(error);
  };
  const interrupt = (error: unknown) =>
    process.nextTick(() => {
      throw error;
    });
  const complain = (message: string): never => {
    const mistake = new Permanent(message);
    onThrow(mistake);
    interrupt(mistake); // The job may catch what it is thrown.
    throw mistake;
  };
  const created = new Waits({ lease, obstacle, warn: session.warn, complain, onThrow, interrupt });
  process.once("exit", (status) => {
    if (!status && !created.ending) failAfterMistake(created);
  });
  return created;
}

/** An exiting process can send nothing, so it leaves the parking to `raftboard work`. */
function failAfterMistake(finished: Waits): void {
  try {
    finished.checkReturn();
    finished.checkAnswersRead();
  } catch (mistake) {
    console.error(String(mistake));
    markPermanent();
    process.exitCode = 1;
  }
}

async function parkAndExit(lease: Lease, error: Permanent): Promise<never> {
  const { session, grant } = lease;
  console.error(String(error));
  // A job that runs a batch has no single lease to fail. Its worker fails the items, with the last line of output as the reason.
  if (!grant.lease) process.exit(1);
  const reason = new Mask(session).line(String(error));
  const body = { park: true, reason, failed_wait: failedWaitOf(error) };
  await lease.send("POST", "fail", { body }).catch((cause) => session.warn(`the item was not parked: ${cause}`));
  process.exit(1);
}

/** Says why the job must not wait now, if there is a reason. */
async function obstacle(): Promise<string | undefined> {
  if (setting("BATCH_ITEM")) return "one item cannot leave its batch: run the worker without --batch";
  if (setting("STEP")) return `it is inside the step ${setting("STEP")}, which would run twice: wait before or after that step`;
  if (await hasFiles(setting("OUT"))) return "the files in RAFTBOARD_OUT would be lost: write them after the last wait";
  // If the job runs in a Git work tree, this is the path of the worker's program, which can list the changes in that tree.
  const worker = setting("TREE_CHECK");
  if (!worker) return undefined;
  const [changed] = (await promisify(execFile)(worker, ["tree-changes"], { maxBuffer: Infinity })).stdout.split("\n");
  return changed ? `the changes in the work tree, such as ${changed}, would be lost: make them after the last wait` : undefined;
}
