// One lease on an item or on paths, which is renewed until it ends.
import { setMaxListeners } from "node:events";
import { failure, hasCode, isLeaseLost, isRateLimit, isTransient, type RaftboardError, StopWork } from "./errors.js";
import { BEST_EFFORT, type Call, type Session } from "./session.js";
import type { Sync } from "./sync.js";
import { backoff, now, pause, Semaphore } from "./time.js";
import type { Answer } from "./types.js";

const MAX_IN_FLIGHT = 16; // A job may start thousands of steps at once.

export class Lease {
  /** Tells the job to stop. */
  readonly job = new AbortController();
  /**
   * Why the lease has ended. It stays unset if the lease has expired only by this client's clock, because after an outage the board may
   * still take a result.
   */
  loss: RaftboardError | undefined;
  /** A request has waited in vain for the cluster, or for room on a full board. */
  gaveUp = false;
  /** This machine has output of the job that could not be stored. */
  keepsOutput = false;
  /** The errors with which the job's result, output files or steps were refused. */
  readonly rejections = new Set<unknown>();
  /** The leases that one call of the worker's function has got, this one among them. */
  together: Lease[] = [this];
  /** The job has taken its signal, or has got the reason for its stop as an error. */
  #mayHearStop = false;
  readonly #timers: { renewal?: NodeJS.Timeout; expiry?: NodeJS.Timeout; limit?: NodeJS.Timeout } = {};
  readonly #inFlight = new Semaphore(MAX_IN_FLIGHT);
  #renewing: AbortController | undefined;
  #expiresAt = 0;
  #over = false;
  #sending = 0;

  /**
   * `draining` aborts when the worker begins to stop.
   * `waitsForRoom` makes requests wait while the board or its attachment store is full. Otherwise they stop the worker.
   * `threadRenewedAt` tells when the thread of keeper.ts, which stands in for a blocked event loop, sent its last renewal.
   */
  constructor(
    readonly session: Session,
    readonly grant: Answer,
    private readonly draining: AbortSignal,
    private readonly waitsForRoom: boolean,
    private readonly threadRenewedAt: () => number,
  ) {
    setMaxListeners(0, this.job.signal);
  }

  /** Starts the renewals. `askedAt` is when the claim was sent, and the lease cannot have begun before that. */
  async start(askedAt: number): Promise<void> {
    const { time_limit_in_ms: limitMs = Infinity, ttl_ms: ttlMs } = this.grant;
    this.#schedule("limit", now() + limitMs, () => this.endedBy("time_limit"));
    if (now() - askedAt < ttlMs / 3) this.#renewed(askedAt);
    // If the answer was slow, as after a wait or a retry, the age of the lease is unknown. So it is renewed before the job begins.
    while (now() >= this.#expiresAt && !this.#over && !this.draining.aborted) await this.#renew();
  }

  #schedule(timer: "renewal" | "expiry" | "limit", at: number, task: () => void): void {
    clearTimeout(this.#timers[timer]);
    // A timer can wait at most 2 ** 31 - 1 ms. Only a time limit can be further off, and the board tells the worker when that has passed.
    if (!this.#over && at - now() < 2 ** 31 - 1) this.#timers[timer] = setTimeout(task, Math.max(at - now(), 0));
  }

  #renewed(askedAt: number): void {
    const { ttl_ms: ttlMs } = this.grant;
    this.#expiresAt = askedAt + ttlMs;
    this.#schedule("renewal", askedAt + ttlMs / 3, () => this.#renew());
    if (now() < this.#expiresAt) this.#schedule("expiry", this.#expiresAt, () => this.#expire());
  }

  #expire(): void {
    const { key, ttl_ms: ttlMs } = this.grant;
    const validUntil = this.threadRenewedAt() + ttlMs;
    if (now() < validUntil) this.#schedule("expiry", validUntil, () => this.#expire());
    else this.job.abort(failure("lease_expired", `no node renewed the lease of ${key} for ${ttlMs} ms`, "stop the work"));
  }

  async #renew(): Promise<void> {
    clearTimeout(this.#timers.renewal);
    this.#renewing ??= new AbortController();
    const askedAt = now();
    const call = { idempotencyKey: "", urgentMs: this.grant.ttl_ms / 6, signal: this.#renewing.signal };
    try {
      const { lock, lease } = this.grant;
      await this.session.send("POST", lock ? `locks/${lock}/heartbeat` : `claims/${lease}/heartbeat`, call);
      this.#renewed(askedAt);
    } catch (error) {
      if (isTransient(error)) this.#schedule("renewal", now() + backoff(1), () => this.#renew());
      else if (!this.#over) this.lose(error as RaftboardError);
    }
  }

  endedBy(cause: string): void {
    const what = { cancelled: "was cancelled", time_limit: "exceeded its time limit" }[cause] ?? `is no longer yours (${cause})`;
    this.lose(failure("no_lease", `${this.grant.key} ${what}`, "stop the work", { your_lease: { cause } }));
  }

  /** Remembers why a result or a step was not stored, unless the cluster is at fault, and returns that error. */
  rejected(error: unknown): unknown {
    if (!isTransient(error)) this.rejections.add(error);
    return error;
  }

  get cause(): string {
    return this.loss?.details.your_lease?.cause ?? "";
  }

  /** Whether the job was stopped because no node renewed the lease in time. */
  get hasRunOut(): boolean {
    // A renewal can hear of the worker's own release before the answer to that arrives.
    const wasTaken = this.loss && this.cause !== "released";
    return !wasTaken && hasCode(this.job.signal.reason, "lease_expired");
  }

  /** Returns the signal for the job's own use. Nothing tells whether code that has a signal acts on it, so it is assumed to. */
  handOutSignal(): AbortSignal {
    this.#mayHearStop = true;
    return this.job.signal;
  }

  /** Throws an error on to the job, which may catch it and return what it has so far. */
  passOn(error: unknown): never {
    if (this.job.signal.aborted) this.#mayHearStop = true;
    throw error;
  }

  /**
   * Call this when the job or a step returns. It throws if the job may have stopped early, because after an outage the board would
   * still take that part of a result. A batch may give up all its items when one signal aborts.
   */
  throwIfStopWasHeard(): void {
    const ranOut = this.together.find((lease) => lease.#mayHearStop && lease.hasRunOut);
    if (ranOut) this.job.abort(ranOut.job.signal.reason);
    if (ranOut || this.#mayHearStop) this.job.signal.throwIfAborted();
  }

  get isLive(): boolean {
    return !this.#over && !this.job.signal.aborted;
  }

  get sending(): boolean {
    return this.#sending > 0;
  }

  lose(error: RaftboardError): void {
    this.loss ??= error;
    this.stop();
    // The job's model can end the item by calling a tool. The job is then not aborted, so that the model can finish its answer.
    const endedByModel = !this.grant.lock && ["completed", "failed", "released"].includes(this.cause);
    if (!endedByModel) this.job.abort(error);
  }

  stop(): void {
    this.#over = true;
    Object.values(this.#timers).forEach(clearTimeout);
    this.#renewing?.abort();
  }

  /** Calls a route of this claim. */
  send(method: string, route: string, call: Call): Promise<Answer> {
    return this.#inFlight.take(() => this.#call(method, `claims/${this.grant.lease}/${route}`, call));
  }

  /** Sends a piece of the job's output, and outlasts an outage of the attachment store too. */
  async upload(call: Call): Promise<Answer> {
    if (this.loss) throw this.loss;
    return this.#call("POST", "uploads", call);
  }

  #call(method: string, path: string, call: Call): Promise<Answer> {
    return this.persistently((persists) =>
      this.session.send(method, path, this.gaveUp ? { ...BEST_EFFORT, ...call } : { persists, ...call }),
    );
  }

  /**
   * Outlasts an outage and a full board, because giving up would throw paid work away.
   * A worker that is stopping tries only for the length of the lease. What `isExpendable` does not wait for room.
   */
  protected async persistently(send: (persists: () => boolean) => Promise<Answer>, { isExpendable = false } = {}): Promise<Answer> {
    const began = now();
    const hasTime = () => !this.draining.aborted || now() < began + this.grant.ttl_ms;
    const persists = () => !this.loss && !this.gaveUp && hasTime();
    this.#sending++;
    try {
      for (let failures = 0; ; failures++) {
        try {
          return await send(persists);
        } catch (error) {
          this.#throwUnlessPassing(error, persists, isExpendable);
          await pause(backoff(failures));
        }
      }
    } finally {
      this.#sending--;
    }
  }

  #throwUnlessPassing(error: unknown, persists: () => boolean, isExpendable: boolean): void {
    if (isLeaseLost(error) && error !== this.job.signal.reason) this.lose(error);
    this.gaveUp ||= !persists();
    if (this.gaveUp) throw error;
    if (isRateLimit(error)) return; // Of one part, whose request has been answered.
    if (isExpendable || !hasCode(error, "limit_board_bytes", "limit_attachments", "store_unavailable")) throw error;
    // The board or the attachment store has no room, or the store is down. An outage of the store is always waited out.
    const storeIsDown = error.code === "store_unavailable" && !["no_store", "full"].includes(error.details.field);
    if (!this.waitsForRoom && !storeIsDown) throw new StopWork(error.details);
    const awaited = error.code === "store_unavailable" ? "the attachment store" : "room";
    this.session.warnSeldom("room", `${this.grant.key} waits for ${awaited}: ${error.message}`);
  }
}

/** The lease of a worker's job, whose ending and steps travel together with those of the worker's other jobs. */
export class JobLease extends Lease {
  constructor(
    private readonly sync: Sync,
    grant: Answer,
    draining: AbortSignal,
    waitsForRoom: boolean,
    threadRenewedAt: () => number,
  ) {
    super(sync.session, grant, draining, waitsForRoom, threadRenewedAt);
  }

  /** Once the lease has given up, a part goes alone, because a request that waits out an outage would hold it up. */
  sendPart(members: Answer, options?: { isExpendable: boolean }): Promise<Answer> {
    const { lease, loop } = this.grant;
    const part = { lease, ...members };
    return this.persistently((persists) => (this.gaveUp ? this.sync.sendAlone(part) : this.sync.send(part, persists, loop)), options);
  }
}
