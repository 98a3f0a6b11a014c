// Checks the options of a worker before it claims anything.
import { checkHidden } from "./hidden-files.js";
import { checkSchema } from "./input.js";
import type { InputOption, WorkOptions } from "./types.js";
import type { Task } from "./worker.js";

export type WorkerOptions = WorkOptions & InputOption<unknown>;

const DAY_MS = 86_400_000;
const MAX_BATCH = 256;

const isWhole = (value: number, least: number, most: number) => Number.isInteger(value) && value >= least && value <= most;

export function checkWorkOptions(options: WorkerOptions): void {
  const { concurrency = 1, retryAfterMs = 0, drainTimeoutMs = 0 } = options;
  if (!isWhole(concurrency, 1, Infinity)) throw new RangeError("concurrency must be a whole number, 1 or more");
  if (!isWhole(retryAfterMs, 0, DAY_MS)) throw new RangeError(`retryAfterMs must be a whole number from 0 to ${DAY_MS}, a day`);
  if (!isWhole(drainTimeoutMs, 0, DAY_MS)) throw new RangeError(`drainTimeoutMs must be a whole number from 0 to ${DAY_MS}, a day`);
  checkRetryFor(options);
  checkHidden(options);
  checkSchema(options.input);
}

export function checkTask(task: Task): void {
  if ("one" in task) {
    if (typeof task.one !== "function") throw new TypeError("call work(pattern, async (job) => result, options)");
    return;
  }
  if (typeof task.many !== "function") throw new TypeError("call workBatch(pattern, async (jobs) => results, { size: 32 })");
  if (!isWhole(task.size, 1, MAX_BATCH)) throw new RangeError(`give workBatch the option size, a whole number from 1 to ${MAX_BATCH}`);
}

function checkRetryFor({ retryForMs = 0, maxAttempts, retryAfterMs }: WorkOptions): void {
  if (!isWhole(retryForMs, 0, DAY_MS)) {
    throw new RangeError(`retryForMs must be a whole number from 0 to ${DAY_MS}, a day, as in retryForMs: 30 * 60_000`);
  }
  if (!retryForMs) return;
  if (maxAttempts === 1) throw new RangeError("retryForMs tries a failed item again, which maxAttempts: 1 forbids: leave out maxAttempts");
  if (retryAfterMs !== undefined) throw new RangeError("under retryForMs the board chooses the pauses: leave out retryAfterMs");
}
