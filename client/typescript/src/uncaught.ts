// Tells `raftboard work` or `run` that a program which it has started has died of Permanent.
// That command sees only an exit status, so it would try the item again. The program leaves a file for it, and does not
// park the item itself, because the job may still recover, as `node first.js || node fallback.js` does.
import { writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isMainThread } from "node:worker_threads";
import { setting } from "./access.js";
import { Permanent } from "./errors.js";

const MARKER = "died-of-permanent"; // As in cmd/raftboard/internal/job/stepdir.go.

function jobDirectory(): string | undefined {
  const directory = dirname(setting("IN") ?? "");
  return basename(directory).startsWith("raftboard-files-") ? directory : undefined;
}

/** Makes the failure of this process park the item, if the process runs in a job. */
export function markPermanent(): void {
  const directory = jobDirectory();
  try {
    if (directory) writeFileSync(join(directory, MARKER), "");
  } catch {
    // Without the file, the item only uses its other attempts before it is parked.
  }
}

/** Watches for uncaught errors if this process runs in a job. A program that has its own handler for them does not die, and is left alone. */
export function markUncaughtPermanent(): void {
  if (!jobDirectory() || !isMainThread) return;
  process.on("uncaughtExceptionMonitor", (error) => {
    const hasHandler = process.listenerCount("uncaughtException") > 0;
    if (error instanceof Permanent && !hasHandler) markPermanent();
  });
}
