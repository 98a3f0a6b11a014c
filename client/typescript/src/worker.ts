// The worker behind board.work and board.workBatch. It has as many slots as its concurrency, and each slot claims, runs what it has
// got, and claims again. To drain is to claim no more, and let running jobs finish.
import { setMaxListeners } from "node:events";
import { Advisor } from "./advisor.js";
import { Attempt, type BoardOf, type Granted, type Slot } from "./attempt.js";
import { Batch, type BatchFunction } from "./batch.js";
import { Claimer } from "./claimer.js";
import { hasCode, isLeaseLost, isTransient } from "./errors.js";
import { Journal, Reporter } from "./journal.js";
import { JobLease } from "./lease.js";
import { Loops } from "./loops.js";
import { PieceTimer } from "./pieces.js";
import { checkScope, type Scope } from "./scope.js";
import type { Call, Session } from "./session.js";
import { noteWorkerEnd, noteWorkerStart, type Stoppable } from "./signals.js";
import { Sync } from "./sync.js";
import { backoff, pause } from "./time.js";
import { RunTrace } from "./traces.js";
import type { Answer, Job, WorkSummary } from "./types.js";
import { checkTask, checkWorkOptions, type WorkerOptions } from "./worker-options.js";

/** So often, outages may stop one item's job without using an attempt. A job can be their cause, and would then run without end. */
const FREE_OUTAGES = 3;

/** The user's function, which takes one job, or up to `size` of them. */
export type Task = { one: (job: Job<never>) => unknown } | { many: BatchFunction; size: number };

export class Worker implements Stoppable {
  readonly #summary: WorkSummary = { done: 0, failed: 0, givenBack: 0, cancelled: 0, lost: 0 };
  readonly #running = new Set<Attempt>();
  readonly #outages = new Map<string, number>(); // By key, how often an outage has stopped the item's job.
  readonly #drain = new AbortController();
  readonly #draining = this.#drain.signal;
  readonly #untilDrained: Call = { signal: this.#draining, persists: () => true };
  readonly #advisor: Advisor;
  readonly #loops: Loops;
  readonly #sync: Sync;
  readonly #reporter: Reporter;
  readonly #pieceTimer = new PieceTimer();
  readonly #claimer: Claimer;
  #scope: Scope | undefined;
  #error: unknown;
  #deadline: NodeJS.Timeout | undefined;
  #pastDeadline = false;
  #hasFoundNothing = false; // A claim has found no item, and no job has begun since.

  constructor(
    private readonly session: Session,
    private readonly pattern: string,
    private readonly task: Task,
    private readonly options: WorkerOptions,
    private readonly boardOf: BoardOf,
  ) {
    this.#advisor = new Advisor(session, options);
    this.#loops = new Loops(session, options, this.#draining);
    this.#sync = this.#newSync();
    this.#reporter = new Reporter(this.#sync);
    this.#claimer = new Claimer(this.#sync, this.#loops, this.#draining, () => {
      this.#hasFoundNothing = true;
      return this.#stopIfEnded();
    });
    setMaxListeners(0, this.#draining);
  }

  #newSync(): Sync {
    return new Sync(this.session, {
      members: () => this.#advisor.members,
      running: () => this.#running.size,
      onAnswer: (answer) => this.#advisor.tell(answer),
      keepAlive: (loops) => this.#loops.keepAlive(loops),
    });
  }

  async run(): Promise<WorkSummary> {
    const { concurrency = 1, handleSignals = true, signal } = this.options;
    checkWorkOptions(this.options);
    checkTask(this.task);
    checkScope(this.options, "many" in this.task);
    const size = "size" in this.task ? this.task.size : 1;
    if (signal?.aborted) return this.#summary;
    const drain = () => this.#stop();
    signal?.addEventListener("abort", drain);
    noteWorkerStart(this, handleSignals);

    const over = new AbortController();
    const backgroundTasks = this.#startBackgroundTasks(over.signal);
    try {
      const pattern = await this.#advisor.start(this.pattern, this.#untilDrained);
      await this.#adoptScope(pattern);
      await this.#loops.start(pattern, this.#untilDrained);
      await Promise.all(Array.from({ length: concurrency }, (_, number) => this.#serve({ number, size, nonce: "", overdue: [] })));
    } catch (error) {
      this.#stop(error);
    }
    over.abort();
    await backgroundTasks;
    await Promise.all([this.#reporter.flush(() => !this.#pastDeadline), this.#loops.leave()]);
    this.#loops.keeper.close();
    clearTimeout(this.#deadline);
    signal?.removeEventListener("abort", drain);
    noteWorkerEnd(this, this.session.warn);
    if (this.#error) throw this.#error;
    return this.#summary;
  }

  /** A scope that the board would refuse stops the worker before it has used an attempt of any item. */
  async #adoptScope(pattern: string): Promise<void> {
    if (this.options.scope === undefined) return;
    this.#scope = { pattern, scope: [this.options.scope].flat() };
    await this.session.send("POST", "scope/check", { ...this.#untilDrained, body: this.#scope, idempotencyKey: "" });
  }

  #startBackgroundTasks(signal: AbortSignal): Promise<unknown> {
    const call = { signal };
    // The code "reset" means that the board was restored, which voids every lease. Other errors are left to claims and renewals.
    const onError = (error: unknown) => hasCode(error, "reset") && [...this.#running].map(({ lease }) => lease.lose(error));
    const repeat = async (task: () => Promise<unknown>) => {
      while (await pause(1000, signal)) await task().catch(onError);
    };
    const tasks = [
      () => this.#noticeEndings(call),
      () => this.#loops.stayPresent(this.#running.size > 0, call),
      () => this.#stopIfEnded(),
      () => this.#reporter.sendDue(signal),
    ];
    return Promise.all(tasks.map(repeat));
  }

  drain(): void {
    this.#stop();
    if (this.#running.size) this.session.warn("the worker stops when its jobs have ended; a second signal gives their items back");
  }

  abandon(): Promise<unknown> {
    const sync = this.#newSync(); // In the usual one, requests that wait out an outage would hold up the releases.
    return Promise.allSettled([...this.#running].map((attempt) => attempt.abandon(sync)));
  }

  #stop(error?: unknown): void {
    // A call that the drain has aborted throws the drain's own reason, which is no failure.
    if (error !== this.#draining.reason) this.#error ??= error;
    this.#drain.abort();
    const { drainTimeoutMs } = this.options;
    if (drainTimeoutMs !== undefined) this.#deadline ??= setTimeout(() => this.#stopJobs(), drainTimeoutMs);
  }

  #stopJobs(): void {
    this.#pastDeadline = true;
    if (this.#running.size) this.session.warn("drainTimeoutMs has passed, so the worker stops its jobs and gives their items back");
    for (const attempt of this.#running) attempt.stopAtDeadline();
  }

  async #serve(slot: Slot): Promise<void> {
    for (let failures = 0; !this.#draining.aborted;) {
      try {
        let granted = await this.#claimer.acquire(slot);
        while (granted && !this.#draining.aborted) granted = await this.#work(granted, slot);
        failures = 0;
      } catch (error) {
        const loopEnded = hasCode(error, "loop_ended", "not_found") && error.details.loop;
        const waitsForRoom = hasCode(error, "limit_board_bytes") && !this.options.untilEmpty;
        const isTemporary = isTransient(error) || hasCode(error, "limit_leases") || waitsForRoom;
        if (isTemporary) this.session.warnSeldom("claim", `the worker could not claim: ${error}`);
        else if (!loopEnded && !isLeaseLost(error)) this.#stop(error);
        await this.#loops.close(slot);
        await pause(backoff(failures++), this.#draining);
      }
    }
    await this.#loops.close(slot);
  }

  /** Runs what a slot was granted. Returns its next item, if a completion has claimed one. */
  async #work({ grants, askedAt }: Granted, slot: Slot): Promise<Granted | undefined> {
    const { task } = this;
    const batch = "many" in task ? new Batch(task.many, grants.length) : undefined;
    const attempts = grants.map((grant) => this.#newAttempt(grant, slot, batch));
    const [first] = attempts as [Attempt];
    try {
      if ("one" in task) await this.#run(first, askedAt, task.one, () => !this.#draining.aborted && !first.wasAgent);
      else await this.#runBatch(attempts, askedAt, batch as Batch);
      return first.next;
    } finally {
      const overdue = attempts.filter(({ lease }) => lease.cause === "time_limit");
      if (overdue.length) slot.overdue = overdue.map(({ lease }) => lease.grant.lease);
      // The loop may still hold something: a lock that a job took with a tool, or a lease whose request got no answer.
      const mayHoldMore = attempts.some(({ wasAgent, lease }) => wasAgent || lease.gaveUp);
      if (mayHoldMore && !first.next) await this.#loops.close(slot);
    }
  }

  /** A batch claims the next only when it has ended. A result may wait for room, and new items would use up their time meanwhile. */
  async #runBatch(attempts: Attempt[], askedAt: number, batch: Batch): Promise<void> {
    const run = (attempt: Attempt, place: number) => {
      const join = (job: Job<never>) => batch.join(place, attempt, job);
      return this.#run(attempt, askedAt, join, () => false).finally(() => batch.stopAwaiting(place));
    };
    for (const outcome of await Promise.allSettled(attempts.map(run))) if (outcome.status === "rejected") throw outcome.reason;
  }

  #newAttempt(grant: Answer, slot: Slot, batch: Batch | undefined): Attempt {
    const { keeper } = this.#loops;
    const waitsForRoom = !this.options.untilEmpty;
    const lease = new JobLease(this.#sync, grant, this.#draining, waitsForRoom, () => keeper.renewedAt(slot.loop));
    keeper.expect(grant.ttl_ms);
    const journal = new Journal(grant.lease, this.#reporter);
    const host = { options: this.options, scope: this.#scope, pieceTimer: this.#pieceTimer, boardOf: this.boardOf };
    return new Attempt(lease, journal, new RunTrace(this.pattern, grant), slot, host, batch);
  }

  async #run(attempt: Attempt, askedAt: number, fn: (job: Job<never>) => unknown, claimsNext: () => boolean): Promise<void> {
    this.#running.add(attempt);
    this.#hasFoundNothing = false;
    try {
      await attempt.lease.start(askedAt);
      if (this.#draining.aborted) return;
      const { key } = attempt.lease.grant;
      const outages = this.#outages.get(key) ?? 0;
      attempt.forgivesOutage = outages < FREE_OUTAGES;
      const ending = await attempt.run(fn, claimsNext);
      if (ending === "done") this.#outages.delete(key);
      else if (attempt.lease.hasRunOut) this.#outages.set(key, outages + 1);
      this.#summary[ending] = (this.#summary[ending] ?? 0) + 1;
    } finally {
      this.#running.delete(attempt);
      this.#advisor.noteJobEnd();
      await attempt.close();
    }
  }

  /** Notices a cancel between renewals, in one read for all jobs. */
  async #noticeEndings(call: Call): Promise<void> {
    const held = new Map([...this.#running].map(({ lease }) => [lease.grant.lease, lease]));
    for (const handles = [...held.keys()]; handles.length;) {
      const body = { leases: handles.splice(0, 4096) };
      const { ended } = await this.session.send("POST", "claims/ended", { ...call, body, idempotencyKey: "", urgentMs: 1000 });
      for (const { lease, cause } of ended) held.get(lease)?.endedBy(cause);
    }
  }

  async #stopIfEnded(): Promise<void> {
    if (this.#running.size || !this.#hasFoundNothing) return;
    const end = await this.#advisor.checkForEnd(this.#untilDrained);
    if (end?.stuck) end.stuck.details.summary = this.#summary;
    if (end) this.#stop(end.stuck);
  }
}
