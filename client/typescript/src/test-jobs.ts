// Runs the workers of a test until nothing more can happen, and hands the test what its jobs throw.
// The workers are the ordinary ones. This module only wraps their functions, watches the board, and stops them.
import type { Board } from "./board.js";
import { failure, hasCode, RetryAfter, Suspended } from "./errors.js";
import { CALLER } from "./test-node.js";
import { now, pause } from "./time.js";
import type { Answer, InputOption, Job, WorkOptions } from "./types.js";

const LOOK_EVERY_MS = 10;
/** For so long an item may be due while no job runs and the board does not change. */
const IDLE_LIMIT_MS = 30_000;
/** After a job's error, the other jobs get so long to finish. */
const DRAIN_MS = 1000;
/**
 * One call ends so many pauses between the attempts at an item, and then leaves it delayed. Under retryForMs an item that always
 * fails would never be parked, because a pause that is cut short does not count.
 */
const MAX_SKIPPED_PAUSES = 20;
/** The rows of `why` that say that a rule stops a ready item. */
const HELD_BACK = ["paused", "limited", "budget"];

type ErrorClass = abstract new (...args: never[]) => unknown;

export interface AddedWorkerOptions<Input> extends Omit<WorkOptions, "signal" | "untilEmpty">, InputOption<Input> {
  /** An error of these classes only fails its attempt, as it does in production, and the next attempt begins without a pause. */
  tolerate?: ErrorClass | readonly ErrorClass[];
}

export type AddedWorker = { pattern: string; fn: (given: never) => unknown; options: AddedWorkerOptions<unknown> & { size?: number } };

/** An attempt has failed although its job has thrown nothing: the input does not fit, the result is not JSON, or the time is over. */
export class JobFailed extends Error {
  override name = "JobFailed";

  constructor(
    readonly key: string,
    readonly reason: string,
  ) {
    super(`${key} failed: ${reason}`);
  }
}

const hasFailed = (row: Answer) => row.state === "parked" || ["failed", "time_limit"].includes(row.ended_by);
const attemptIn = ({ key, generation }: Answer) => `${generation} ${key}`;

/** One call of `runJobs`. */
export class JobRun {
  readonly #stop = new AbortController();
  readonly #errors: unknown[] = [];
  /** The jobs whose functions run now. */
  readonly #jobs = new Set<Job<never>>();
  /** The failed attempts that are no news: their job has thrown, or they came before this run. */
  readonly #known = new Set<string>();
  readonly #skippedPauses = new Map<string, number>(); // By key.
  /** Why the last look at the board did not end the run. */
  #due = "";

  constructor(
    private readonly board: Board,
    private readonly workers: readonly AddedWorker[],
  ) {}

  async run(): Promise<void> {
    for (const { pattern } of this.workers) {
      for (const row of await items(this.board, pattern, "delayed", "parked")) if (hasFailed(row)) this.#known.add(attemptIn(row));
    }
    const running = this.workers.map((worker) => this.#work(worker).catch((error) => this.#fail(error)));
    await this.#watch().catch((error) => this.#fail(error));
    this.#stop.abort();
    await Promise.all(running);
    if (this.#errors.length) throw this.#errors[0];
  }

  #fail(error: unknown): void {
    this.#errors.push(error);
    this.#stop.abort();
  }

  async #work(worker: AddedWorker): Promise<unknown> {
    const { tolerate: _, size, ...given } = worker.options;
    const options = { drainTimeoutMs: DRAIN_MS, handleSignals: false, ...given, signal: this.#stop.signal };
    const call = (argument: unknown) => worker.fn(argument as never);
    if (size === undefined) return this.board.work(worker.pattern, (job) => this.#observe(worker, [job], () => call(job)), options);
    return this.board.workBatch(worker.pattern, (jobs) => this.#runBatch(worker, jobs, () => call(jobs)), { ...options, size });
  }

  /** A batch can also fail one item, with an Error or a rejected promise in the place of its result. */
  async #runBatch(worker: AddedWorker, jobs: Job[], call: () => unknown): Promise<unknown> {
    const results = await this.#observe(worker, jobs, call);
    if (!Array.isArray(results) || results.length !== jobs.length) return results;
    const outcomeAt = async (place: number) => {
      const result = await results[place];
      if (result instanceof Error) throw result;
      return result;
    };
    return jobs.map((job, place) => this.#observe(worker, [job], () => outcomeAt(place)));
  }

  /** Notes an error of the jobs, and lets it go on to the worker, which ends their attempts as it always does. */
  async #observe(worker: AddedWorker, jobs: Job[], call: () => unknown): Promise<unknown> {
    for (const job of jobs) {
      this.#jobs.add(job as Job<never>);
      // No pause follows a time limit, so the board may grant the item again before the next look at it.
      job.signal.addEventListener("abort", () => {
        if (job.signal.reason?.details?.your_lease?.cause === "time_limit") this.#reportOnce(worker, job.grant, "its time limit is over");
      });
    }
    try {
      return await call();
    } catch (error) {
      // Waiting, asking for a delay and being stopped are a job's ordinary business.
      const isFailure = !(error instanceof Suspended || error instanceof RetryAfter || jobs.every((job) => job.signal.aborted));
      if (isFailure) {
        for (const job of jobs) this.#known.add(attemptIn(job.grant));
        this.#report(worker, error);
      }
      throw error;
    } finally {
      for (const job of jobs) this.#jobs.delete(job as Job<never>);
    }
  }

  #report({ options }: AddedWorker, error: unknown): void {
    const isTolerated = [options.tolerate ?? []].flat().some((kind) => error instanceof kind);
    if (!isTolerated) this.#fail(error);
  }

  /** `item` is a grant, or a row of the board's list. */
  #reportOnce(worker: AddedWorker, item: Answer, reason: string): void {
    if (this.#known.has(attemptIn(item))) return;
    this.#known.add(attemptIn(item));
    this.#report(worker, new JobFailed(item.key, reason));
  }

  /** Returns once a whole look at the board, during which that has not changed, has found nothing to do. */
  async #watch(): Promise<void> {
    let rev = await this.#rev();
    let changedAt = now();
    while (await pause(LOOK_EVERY_MS, this.#stop.signal)) {
      this.#due = "";
      for (const worker of this.workers) await this.#lookAt(worker);
      const revBefore = rev;
      rev = await this.#rev();
      if (rev !== revBefore || this.#hasLiveJob) changedAt = now();
      else if (!this.#due) return;
      if (now() - changedAt < IDLE_LIMIT_MS) continue;
      throw failure("timeout", `no job has run for ${IDLE_LIMIT_MS / 1000} s, although ${this.#due}`, "ask `raftboard why` about it");
    }
  }

  get #hasLiveJob(): boolean {
    return this.#jobs.values().some((job) => !job.signal.aborted);
  }

  /** A read of a queue waits for a large change, which takes several commits, to be complete. */
  async #rev(): Promise<number> {
    return (await this.board.request("GET", "queue", { query: { pattern: "**" } })).rev;
  }

  async #lookAt(worker: AddedWorker): Promise<void> {
    for (const row of await items(this.board, worker.pattern, "held", "delayed", "parked")) {
      if (row.state !== "held" && hasFailed(row)) await this.#afterFailure(row, worker);
      // Without a process, the test has claimed the item itself, and only the test can end that lease.
      else if (row.state === "held" && row.running?.process) this.#due = `${row.key} is held`;
    }
    if (!this.#due && !this.#hasLiveJob) this.#due = await this.#findClaimable(worker.pattern);
  }

  async #afterFailure(row: Answer, worker: AddedWorker): Promise<void> {
    this.#reportOnce(worker, row, row.reason ?? row.ended_by ?? "parked");
    const skipped = this.#skippedPauses.get(row.key) ?? 0;
    if (row.state !== "free" || skipped === MAX_SKIPPED_PAUSES || this.#stop.signal.aborted) return;
    this.#skippedPauses.set(row.key, skipped + 1);
    this.#due = `${row.key} waits for its next attempt`;
    await endDelay(this.board, row.key);
  }

  async #findClaimable(pattern: string): Promise<string> {
    for (const row of await items(this.board, pattern, "ready")) {
      if (row.question || (row.for ?? CALLER) !== CALLER) continue;
      const { rows } = await this.board.request<{ rows: Answer[] }>("GET", `why/${row.key}`);
      if (!rows.some(({ what }) => HELD_BACK.includes(what))) return `${row.key} is ready: ${rows.map(({ about }) => about).join("; ")}`;
    }
    return "";
  }
}

export async function allRows(board: Board, path: string, member: string, query: Answer = {}): Promise<Answer[]> {
  const pages: Answer[][] = [];
  let after: string | undefined;
  do {
    const page = await board.request("GET", path, { query: { ...query, after } });
    pages.push(page[member]);
    after = page.next;
  } while (after);
  return pages.flat();
}

export async function items(board: Board, pattern: string, ...statuses: string[]): Promise<Answer[]> {
  const read = (status: string) => {
    const selector = ["held", "parked"].includes(status) ? { state: status } : { status };
    return allRows(board, "claims", "claims", { pattern: pattern.replace(/\/$/, "/**"), ...selector });
  };
  return (await Promise.all(statuses.map(read))).flat();
}

/** It edits one key alone, since the edit of a pattern or a list spares sleeps and timeouts. */
export async function endDelay(board: Board, key: string): Promise<void> {
  await board.request("POST", "items/edit", { body: { key, delay_ms: 0 } }).catch((error) => {
    const isTaken = hasCode(error, "wrong_state"); // The delay has run out by itself, and a worker has the item.
    if (!isTaken) throw error;
  });
}
