// The errors that calls throw, those that jobs throw to steer their items, and the tests that tell them apart.
import type { Answer, WaitResults, WaitRow } from "./types.js";

/**
 * A call did not succeed. Test `code`, which also holds outcomes such as "conflict". `details` is the whole answer.
 *
 * @example
 * ```ts
 * import { RaftboardError } from "raftboard";
 *
 * await board.set("draft", "first");
 * try {
 *   await board.set("draft", "second");
 * } catch (error) {
 *   if (!(error instanceof RaftboardError)) throw error;
 *   console.log(error.code, error.details.version); // => conflict 1
 * }
 * ```
 */
export class RaftboardError extends Error {
  override name = "RaftboardError";
  readonly code: string;

  constructor(readonly details: Answer) {
    const code = details.code ?? details.outcome;
    super(`${code}: ${details.message ?? details.text}${details.hint ? ` (${details.hint})` : ""}`);
    this.code = code;
  }
}

/** Every item would fail in the same way, so a job that does not catch this stops its worker. */
export class StopWork extends RaftboardError {}

/** A job throws this to park its item, because another attempt would fail too. */
export class Permanent extends Error {
  override name = "Permanent";
}

/** A wait is over, and lacks results. Every attempt would get the same, so the item is parked unless the job catches this. */
export class WaitFailed extends Permanent {
  override name = "WaitFailed";
  readonly #results: WaitResults; // It is private, so that a log of the error does not copy the results.

  constructor(message: string, results: WaitResults) {
    super(message);
    this.#results = results;
  }

  /** What the wait would have returned with `partial`. */
  get results(): WaitResults {
    return this.#results;
  }

  get failed(): WaitRow[] {
    return this.#results.failed;
  }
}

/** Maps the error of a failed wait to the name of that wait. */
export const failedWaits = new WeakMap<object, string>();

/** Finds the failed wait among an error's causes. The board needs its name, so that a retry of the item repeats that wait. */
export function failedWaitOf(error: unknown): string | undefined {
  // The loop also visits what it adds to the set, and visits each cause once, even if the causes form a cycle.
  const causes = new Set([error]);
  for (const cause of causes) {
    if (!(cause instanceof Error)) continue;
    if (failedWaits.has(cause)) return failedWaits.get(cause);
    causes.add(cause.cause);
    if (cause instanceof AggregateError) for (const member of cause.errors) causes.add(member);
  }
  return undefined;
}

const LASTING_REFUSALS_OF_CHILDREN = ["not_child", "changed_child", "used_child", "mixed_pattern", "differing_run", "repeated_name"];

/** Whether every attempt would meet this error. */
export const isPermanent = (error: unknown): boolean =>
  error instanceof Permanent || (error instanceof RaftboardError && LASTING_REFUSALS_OF_CHILDREN.includes(error.details.field));

/** Ends a job whose item now waits. If the job catches this, it can store, post and complete nothing. */
export class Suspended extends Error {
  override name = "Suspended";

  constructor(key: string, wait: string) {
    super(`${key} waits at ${wait}, and its job runs again afterwards; this is no failure, so throw it on if you catch it`);
  }
}

/** Converts the text of a header Retry-After, which is a number of seconds or a date. */
function msOfRetryAfter(header: string): number {
  const isSeconds = /^\s*[\d.]+\s*$/.test(header);
  return isSeconds ? Number(header) * 1000 : Date.parse(header) - Date.now();
}

/** A job throws this to delay its item without using an attempt. `delay` is in milliseconds, or the text of a header Retry-After. */
export class RetryAfter extends Error {
  override name = "RetryAfter";
  readonly delayMs: number;

  constructor(delay: number | string, reason = "the job asked for a delay") {
    super(reason);
    const ms = typeof delay === "number" ? delay : msOfRetryAfter(delay);
    if (Number.isNaN(ms)) throw new TypeError(`${delay} is no delay: give milliseconds, or the text of a header Retry-After`);
    this.delayMs = Math.min(Math.max(Math.ceil(ms), 1), 86_400_000);
  }
}

/** Like RetryAfter, but the worker rests, and others can take the item at once. */
export class PauseWorker extends RetryAfter {
  override name = "PauseWorker";
}

export function failure(code: string, message: string, hint: string, more?: Answer): RaftboardError {
  return new RaftboardError({ ...more, code, message, hint });
}

/**
 * Turns the refusal of a value that is too large or not JSON into Permanent, since each run would meet it.
 * It returns other errors as they are.
 */
export function unstorable(what: string, cause: unknown): unknown {
  if (!hasCode(cause, "too_large", "bad_encoding")) return cause;
  const { message, hint, field } = cause.details;
  const raise = "it is too large, so return less or raise max_value_bytes (on the key's namespace, if that has its own)";
  const remedy = cause.code === "too_large" && field !== "proxy" ? raise : hint;
  return new Permanent(`${what} cannot be stored: ${cause.code}: ${message}; ${remedy}, and then retry the item`, { cause });
}

export function hasCode(error: unknown, ...codes: string[]): error is RaftboardError {
  return error instanceof RaftboardError && codes.includes(error.code);
}

export function isLeaseLost(error: unknown): error is RaftboardError {
  return hasCode(error, "lease_expired", "stale_lease", "no_lease", "not_holder");
}

export function isRateLimit(error: unknown): boolean {
  return error instanceof RaftboardError && error.details.status === 429;
}

/** The `field` of a wait that has ended while nodes had yet to scrub their disks. */
export const UNSCRUBBED = "unscrubbed";

/** Whether the same call may succeed later. */
export function isTransient(error: unknown): boolean {
  return hasCode(error, "unavailable", "store_unavailable") || isRateLimit(error);
}
