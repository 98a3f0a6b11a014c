// The worker behind board.work. It has as many slots as its concurrency, and each slot claims an item, runs the job, and claims again.
// A slot holds its leases in a loop, which is a session on the board. To drain is to claim no more, and let running jobs finish.
import { setMaxListeners } from "node:events";
import { hostname } from "node:os";
import { Attempt, type BoardOf, CLAIM_HEADERS, type Granted, type Slot } from "./attempt.js";
import { matcher } from "./backlog.js";
import { failure, hasCode, isLeaseLost, isTransient } from "./errors.js";
import { checkHidden } from "./hidden-files.js";
import { warnOfHolder, warnOfNestedItems } from "./idle.js";
import { Journal, Reporter } from "./journal.js";
import { Keeper } from "./keeper.js";
import { Lease } from "./lease.js";
import { noteWorkerEnd, noteWorkerStart } from "./linger.js";
import { countQueue } from "./queue.js";
import { checkRetryFor, PausedSlots, warnOfHardLimits } from "./retrying.js";
import { BEST_EFFORT, type Call, randomName, type Session } from "./session.js";
import { backoff, now, pause, Semaphore } from "./time.js";
import type { Answer, Job, WorkOptions, WorkSummary } from "./types.js";

const WAIT_MS = 600_000;
const PRESENCE_MS = 10_000; // How often the worker renews its own loop. The board ends a loop that is silent for three times as long.
const PASSED_OVER_MS = 2000; // The longest pause after a claim without an item. The reason may go away sooner than the board expects.
const QUIET_IDLE_MS = 10_000;
const REMINDER_MS = 60_000;
const DEFAULT_ATTEMPTS = 3;
const NO_LIMIT = 2 ** 32 - 1; // A claim without a limit would get the board's default.
const SIGNALS = ["SIGTERM", "SIGINT"] as const;
const isWhole = (value: number, least: number, most: number) => Number.isInteger(value) && value >= least && value <= most;

export class Worker {
  readonly #id = randomName();
  readonly #summary: WorkSummary = { done: 0, failed: 0, givenBack: 0, cancelled: 0, lost: 0 };
  readonly #running = new Set<Attempt>();
  readonly #drain = new AbortController();
  readonly #draining = this.#drain.signal;
  readonly #untilDrained: Call = { signal: this.#draining, persists: () => true };
  readonly #waiting = new Semaphore(1); // A board limits waiting requests, so only one idle slot at a time waits at the board.
  readonly #toldOf = new Set<string>(); // The reasons for waiting that were logged since the last success.
  readonly #pausedSlots = new PausedSlots();
  readonly #reporter: Reporter;
  readonly #keeper: Keeper;
  #claim: Answer = {}; // What the bodies of all this worker's claims have in common.
  #jobOptions: WorkOptions = {};
  #error: unknown;
  #counting = false; // #stopIfEmpty is waiting for the queue's counts.
  #explainIdleAt = now() + QUIET_IDLE_MS;
  #lookedForNested = false;
  #firstSignal: NodeJS.Signals | undefined;
  #deadline: NodeJS.Timeout | undefined;
  #pastDeadline = false;
  /** The loop that shows the board that the worker as a whole is alive, with the time and the state of its last renewal. */
  #presence: { loop?: string; at: number; draining: boolean } = { at: now(), draining: false };

  constructor(
    private readonly session: Session,
    private readonly pattern: string,
    private readonly fn: (job: Job<never>) => unknown,
    private readonly options: WorkOptions,
    private readonly boardOf: BoardOf,
  ) {
    this.#reporter = new Reporter(session);
    this.#keeper = new Keeper(session);
    setMaxListeners(0, this.#draining);
  }

  async run(): Promise<WorkSummary> {
    const { concurrency = 1, handleSignals = true, signal, ttlMs, timeLimitMs, retryAfterMs = 0, drainTimeoutMs } = this.options;
    if (!isWhole(concurrency, 1, Infinity)) throw new RangeError("concurrency must be a whole number, 1 or more");
    if (!isWhole(retryAfterMs, 0, 86_400_000)) throw new RangeError("retryAfterMs must be a whole number from 0 to 86400000, a day");
    if (!isWhole(drainTimeoutMs ?? 0, 0, 86_400_000))
      throw new RangeError("drainTimeoutMs must be a whole number from 0 to 86400000, a day");
    checkRetryFor(this.options);
    checkHidden(this.options);
    if (typeof this.fn !== "function") throw new TypeError("call work(pattern, async (job) => result, options)");
    if (signal?.aborted) return this.#summary;
    const drain = () => this.#stop();
    signal?.addEventListener("abort", drain);
    if (handleSignals) for (const name of SIGNALS) process.on(name, this.#onSignal);
    noteWorkerStart();

    const over = new AbortController();
    const call = { signal: over.signal };
    // The code "reset" means that the board was restored, which voids every lease. Other errors are left to claims and renewals.
    const onError = (error: unknown) => hasCode(error, "reset") && [...this.#running].map(({ lease }) => lease.lose(error));
    const repeat = async (task: (call: Call) => Promise<unknown>) => {
      while (await pause(1000, over.signal)) await task.call(this, call).catch(onError);
    };
    const backgroundTasks = [this.#noticeEndings, this.#stayPresent, this.#stopIfEmpty, () => this.#reporter.send(call)].map(repeat);
    try {
      this.#claim = { next: this.pattern, ttl_ms: ttlMs, time_limit_ms: timeLimitMs, max_attempts: await this.#attemptLimit() };
      this.#jobOptions = { ...this.options, maxAttempts: this.#claim.max_attempts };
      this.#presence.loop = await this.#openLoop(this.#id, this.#untilDrained);
      await Promise.all(Array.from({ length: concurrency }, (_, number) => this.#serve({ number, nonce: "" })));
    } catch (error) {
      this.#stop(error);
    }
    over.abort();
    await Promise.all(backgroundTasks);
    await Promise.all([this.#reporter.flush(() => !this.#pastDeadline), this.#closeLoop(this.#presence)]);
    this.#keeper.close();
    clearTimeout(this.#deadline);
    signal?.removeEventListener("abort", drain);
    for (const name of SIGNALS) process.off(name, this.#onSignal);
    noteWorkerEnd(this.#firstSignal, this.session.warn);
    if (this.#error) throw this.#error;
    return this.#summary;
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

  readonly #onSignal = async (signal: NodeJS.Signals) => {
    this.#stop();
    if (!this.#firstSignal) {
      this.#firstSignal = signal;
      if (this.#running.size) this.session.warn("the worker stops when its jobs have ended; a second signal gives their items back");
      return;
    }
    await Promise.allSettled([...this.#running].map((attempt) => attempt.abandon()));
    process.off(signal, this.#onSignal);
    if (!process.listenerCount(signal)) process.kill(process.pid, signal); // A job may never return.
  };

  async #attemptLimit(): Promise<number> {
    const { maxAttempts, retryForMs } = this.options;
    if (maxAttempts !== undefined && !retryForMs) return maxAttempts || NO_LIMIT;
    const { namespaces } = await this.session.send("GET", "schema", this.#untilDrained);
    const overlaps = (space: Answer) => matcher(space.pattern).test(this.pattern) || matcher(this.pattern).test(space.pattern);
    const reached: Answer[] = namespaces.filter(overlaps);
    if (retryForMs) warnOfHardLimits(this.session, retryForMs, reached);
    // A lower limit of the item's own namespace still applies.
    return maxAttempts ?? Math.max(DEFAULT_ATTEMPTS, ...reached.map((space) => space.max_attempts ?? 0));
  }

  async #serve(slot: Slot): Promise<void> {
    for (let failures = 0; !this.#draining.aborted;) {
      try {
        let granted = await this.#acquire(slot);
        while (granted && !this.#draining.aborted) granted = await this.#attempt(granted, slot);
        failures = 0;
      } catch (error) {
        const loopEnded = hasCode(error, "loop_ended", "not_found") && error.details.loop;
        const isTemporary = isTransient(error) || hasCode(error, "limit_leases", ...(this.options.untilEmpty ? [] : ["limit_board_bytes"]));
        if (isTemporary) this.session.warnSeldom("claim", `the worker could not claim: ${error}`);
        else if (!loopEnded && !isLeaseLost(error)) this.#stop(error);
        await this.#closeLoop(slot);
        await pause(backoff(failures++), this.#draining);
      }
    }
    await this.#closeLoop(slot);
  }

  async #attempt({ grant, askedAt }: Granted, slot: Slot): Promise<Granted | undefined> {
    const waitsForRoom = !this.options.untilEmpty;
    const lease = new Lease(this.session, grant, this.#draining, waitsForRoom, () => this.#keeper.renewedAt(slot.loop));
    const attempt = new Attempt(lease, new Journal(grant.lease, this.#reporter), slot, this.#jobOptions, this.boardOf);
    this.#keeper.expect(grant.ttl_ms);
    this.#running.add(attempt);
    try {
      await lease.start(askedAt);
      if (this.#draining.aborted) return undefined;
      const nextClaim = () => (this.#draining.aborted || attempt.wasAgent ? {} : this.#claim);
      const ending = await attempt.run(this.fn, nextClaim);
      this.#summary[ending] = (this.#summary[ending] ?? 0) + 1;
      if (ending === "done") this.#noteSuccess(slot);
      return attempt.next;
    } finally {
      this.#running.delete(attempt);
      this.#explainIdleAt = Math.max(this.#explainIdleAt, now() + QUIET_IDLE_MS);
      await attempt.close();
      if (lease.cause === "time_limit") slot.overdue = grant.lease;
      // The loop may still hold something: a lock that the job took with a tool, or a lease whose request got no answer.
      if ((attempt.wasAgent || lease.gaveUp) && !attempt.next) await this.#closeLoop(slot);
    }
  }

  async #acquire(slot: Slot): Promise<Granted | undefined> {
    let asked = await this.#ask(slot, 0); // The first claim does not wait.
    // A slot is settled if it has an item, or if the board passes it over because its jobs fail. A settled slot stays out of #waiting.
    const settled = () => asked.grant.lease || ["left_to_other_slots", "slot_paused"].includes(asked.grant.field);
    const rest = () => pause(Math.min(asked.grant.retry_after_ms ?? 100, PASSED_OVER_MS), this.#draining);
    if (!settled()) {
      await this.#noteNearMiss();
      await this.#stopIfEmpty();
      await this.#waiting.take(async () => {
        asked = await this.#ask(slot, WAIT_MS);
        while (!settled()) {
          await rest();
          asked = await this.#ask(slot, WAIT_MS);
        }
      });
    }
    if (!asked.grant.lease) await rest(); // It pauses outside #waiting, so that a healthier slot can wait meanwhile.
    return asked.grant.lease ? asked : undefined;
  }

  async #ask(slot: Slot, waitMs: number): Promise<Granted> {
    this.#draining.throwIfAborted();
    // Draining aborts only a long poll. Any other aborted claim could still take effect after the loop was cleaned up.
    const call = waitMs ? this.#untilDrained : { persists: () => !this.#draining.aborted };
    if (!slot.loop) slot.nonce = `job-${randomName()}`;
    slot.loop ??= await this.#openLoop(slot.nonce, { persists: () => !this.#draining.aborted }, slot.number);
    const askedAt = now();
    const body = { ...this.#claim, loop: slot.loop, wait_ms: waitMs };
    try {
      return { askedAt, grant: await this.session.send("POST", "claims", { ...call, body, waitMs, headers: CLAIM_HEADERS }) };
    } catch (error) {
      if (!hasCode(error, "timeout", "not_ready", "held", "done", "cancelled")) throw error;
      this.#explainPause(error.details, slot);
      return { askedAt, grant: error.details };
    }
  }

  #explainPause({ field, message }: Answer, slot: Slot): void {
    if (field === "slot_paused") this.#pausedSlots.notePause(this.session, slot.number, message);
    if (!["backing_off", "riding_out"].includes(field) || this.#toldOf.has(field)) return;
    this.#toldOf.add(field);
    this.session.warn(`${message}: check this machine and the services that its jobs call`);
  }

  #noteSuccess(slot: Slot): void {
    this.#toldOf.clear();
    this.#pausedSlots.noteSuccess(slot.number);
  }

  async #openLoop(nonce: string, call: Call, slot?: number): Promise<string> {
    const { concurrency, retryForMs, untilEmpty } = this.options;
    const host = hostname().replace(/[^\w.-]/g, "-");
    const worker = { worker_id: this.#id, pattern: this.pattern };
    const where = { host: host.slice(0, 64), pid: process.pid, slot, ...worker };
    const policy = {
      slots: concurrency ?? 1,
      retry_for_ms: retryForMs || undefined,
      until_empty: untilEmpty,
      draining: this.#draining.aborted,
    };
    const { loop } = await this.session.send("POST", "loops", { ...call, body: { nonce, label: "work", process: { ...where, policy } } });
    this.#keeper.add(loop);
    return loop;
  }

  /** Closing a loop ends its waits and leases. This first releases its items, so that a job that has not started uses no attempt. */
  async #closeLoop(owner: Partial<Slot>): Promise<void> {
    const { loop } = owner;
    if (!loop) return;
    owner.loop = undefined;
    this.#keeper.remove(loop);
    try {
      for (const { lease } of (await this.session.send("GET", `loops/${loop}`, BEST_EFFORT)).claims) {
        // This attempt has exceeded its time limit, and the board is about to fail it. A release would keep that failure from counting.
        if (lease && lease === owner.overdue) return;
        if (lease) await this.session.send("POST", `claims/${lease}/release`, { ...BEST_EFFORT, body: { refund: true } });
      }
      await this.session.send("DELETE", `loops/${loop}`, BEST_EFFORT);
    } catch (error) {
      if (isTransient(error)) this.session.warnSeldom("parting", `the worker could not sign off, so what it holds will expire: ${error}`);
    }
  }

  /** The loop of a slot falls silent during a long job, or ends with it, so the worker renews one more loop for itself. */
  async #stayPresent(call: Call): Promise<void> {
    const draining = this.#draining.aborted;
    const isRecent = now() - this.#presence.at < PRESENCE_MS;
    const mustAnnounceDrain = draining !== this.#presence.draining && this.#running.size > 0;
    if (isRecent && !mustAnnounceDrain) return;
    const before = this.#presence.loop;
    this.#presence = { at: now(), draining, loop: await this.#openLoop(this.#id, call) };
    if (before && before !== this.#presence.loop) this.#keeper.remove(before);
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

  #hadJob(): boolean {
    return this.#running.size > 0 || Object.values(this.#summary).some(Boolean);
  }

  /** A worker that finds nothing at its start may have the wrong pattern. */
  async #noteNearMiss(): Promise<void> {
    if (this.#hadJob() || this.#lookedForNested) return;
    this.#lookedForNested = true;
    // The board refuses this read if no namespace has such keys, or the token may not read them.
    await warnOfNestedItems(this.session, this.pattern, BEST_EFFORT).catch(() => {});
  }

  async #explainWait(held: number): Promise<void> {
    if (!held || this.#running.size || now() < this.#explainIdleAt) return;
    this.#explainIdleAt = now() + REMINDER_MS;
    await warnOfHolder(this.session, this.pattern, held, BEST_EFFORT).catch((error) => {
      this.session.warn(`the worker waits for items that others hold, and cannot list them: ${error}`);
    });
  }

  async #stopIfEmpty(): Promise<void> {
    if (!this.options.untilEmpty || this.#running.size || this.#counting) return;
    this.#counting = true;
    const call = { ...this.#untilDrained, headers: CLAIM_HEADERS };
    const queue = await countQueue(this.session, this.pattern, 0, call).finally(() => (this.#counting = false));
    // An item is stranded if no running worker has a disk that can hold its files.
    const outOfReach = (queue.for_others ?? 0) + (queue.stranded?.items ?? 0);
    if (queue.left > outOfReach || queue.open) return this.#explainWait(queue.counts.held);
    await this.#noteNearMiss();
    const matchesNothing = !this.#hadJob() && !Object.values(queue.counts).some((count) => typeof count === "number" && count > 0);
    if (matchesNothing)
      this.session.warnSeldom(`empty ${this.pattern}`, `no item matches "${this.pattern}", so the worker has done nothing`);
    // Feeders are items elsewhere for which a trigger will post into this queue.
    if (queue.feeders?.note) this.session.warn(`${this.pattern} is not complete: ${queue.feeders.note}`);
    const message = `${this.pattern} has items that wait until you act: ${queue.counts.parked} parked and ${queue.stuck} blocked`;
    if (queue.stranded) {
      const { items, key = "a prerequisite", needs } = queue.stranded;
      const left = `${items} left to other workers, because the files of ${key} need ${needs}`;
      const whole = queue.counts.parked || queue.stuck ? `${message}; ${left}` : `${this.pattern} has ${left}`;
      const hint = "start a worker on Linux, or attach the files under other names";
      return this.#stop(failure("stuck", whole, hint, { ...queue, summary: this.#summary }));
    }
    const stuck = failure("stuck", message, `run \`raftboard why ${queue.parked[0]?.key}\``, { ...queue, summary: this.#summary });
    this.#stop(queue.counts.parked || queue.stuck ? stuck : undefined);
  }
}
