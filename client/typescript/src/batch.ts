// One call of the function of board.workBatch. Each item has an attempt of its own, whose job joins the batch and waits for its result.
import { setMaxListeners } from "node:events";
import type { Attempt } from "./attempt.js";
import { inAttempt } from "./context.js";
import { isPermanent } from "./errors.js";
import { guidedBatch } from "./guesses.js";
import type { Lease } from "./lease.js";
import type { Job } from "./types.js";

const NAMED_KEYS = 5;

export type BatchFunction = (jobs: Job<never>[]) => unknown;

type Member = { attempt: Attempt; job: Job<never>; resolve: (result: unknown) => void; reject: (error: unknown) => void };

/** Reading job.signal would count as a use of it by the job. */
const signalOf = ({ attempt }: Member): AbortSignal => attempt.lease.job.signal;

export class Batch {
  readonly #stop = new AbortController();
  /** Aborts once all jobs have been stopped. It is for the calls that belong to no single job. */
  readonly signal: AbortSignal = this.#stop.signal;
  /** The places of the items that have yet to join or to drop out. */
  readonly #awaited: Set<number>;
  /** By place, so that the jobs keep the order of the queue even if their files arrive in another. */
  readonly #members: Member[] = [];
  /** What the function has thrown for several items. */
  #shared: { error: unknown; keys: string[]; isTold: boolean } | undefined;

  constructor(
    private readonly fn: BatchFunction,
    size: number,
  ) {
    this.#awaited = new Set(Array.from({ length: size }, (_, place) => place));
    setMaxListeners(0, this.signal);
  }

  /** Returns the result of this job. */
  join(place: number, attempt: Attempt, job: Job<never>): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#members[place] = { attempt, job, resolve, reject };
      this.stopAwaiting(place);
    });
  }

  /** An attempt may end without its job, as when its files cannot be fetched. The others then run without it. */
  stopAwaiting(place: number): void {
    const wasLast = this.#awaited.delete(place) && !this.#awaited.size;
    if (!wasLast) return;
    // A job may have been stopped while it waited for the files of the others.
    const members = this.#members.filter(Boolean);
    for (const member of members) if (signalOf(member).aborted) member.reject(signalOf(member).reason);
    void this.#run(members.filter((member) => !signalOf(member).aborted));
  }

  has(lease: Lease): boolean {
    return this.#members.some(({ attempt }) => attempt.lease === lease);
  }

  isShared(error: unknown): boolean {
    return this.#shared !== undefined && this.#shared.error === error;
  }

  /** Names the items that share an error. It does so only once, so that a failed batch costs one warning. */
  nameOnce(): string | undefined {
    if (!this.#shared || this.#shared.isTold) return undefined;
    this.#shared.isTold = true;
    const { keys } = this.#shared;
    const more = keys.length > NAMED_KEYS ? ` and ${keys.length - NAMED_KEYS} more` : "";
    return `the batch of ${keys.slice(0, NAMED_KEYS).join(", ")}${more}`;
  }

  async #run(members: Member[]): Promise<void> {
    const [first] = members;
    if (!first) return;
    this.#stopAfterAll(members.map(signalOf));
    const leases = members.map(({ attempt }) => attempt.lease);
    for (const lease of leases) lease.together = leases;
    try {
      const jobs = guidedBatch(members.map(({ job }) => job));
      const results = checked(await inAttempt(first.attempt, this.fn, jobs), members.length);
      members.forEach(({ resolve, reject }, index) => {
        Promise.resolve(results[index]).then((result) => (result instanceof Error ? reject(result) : resolve(result)), reject);
      });
    } catch (thrown) {
      const error = members.length > 1 ? this.#share(thrown, members) : thrown;
      for (const { reject } of members) reject(error);
    }
  }

  #stopAfterAll(signals: AbortSignal[]): void {
    let left = signals.length;
    for (const signal of signals) {
      signal.addEventListener("abort", () => {
        left--;
        if (!left) this.#stop.abort(signal.reason);
      });
    }
  }

  /** An error for several items does not show which is hopeless, so it parks none. Each then runs alone. */
  #share(thrown: unknown, members: Member[]): unknown {
    const error = isPermanent(thrown) ? new Error((thrown as Error).message, { cause: thrown }) : thrown;
    this.#shared = { error, keys: members.map(({ attempt }) => attempt.lease.grant.key), isTold: false };
    return error;
  }
}

/** A function that returns nothing completes its items without results, as a single job does. */
function checked(results: unknown, count: number): unknown[] {
  if (results === undefined) return [];
  if (Array.isArray(results) && results.length === count) return results;
  const got = Array.isArray(results) ? `${results.length} results` : "no array";
  throw new TypeError(`the function got ${count} jobs and returned ${got}: return an array with a result for each job, in their order`);
}
