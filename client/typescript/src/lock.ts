// Holds a lock on paths while a function runs.
import { AsyncLocalStorage } from "node:async_hooks";
import { sep } from "node:path";
import { failure, hasCode, isLeaseLost, type RaftboardError } from "./errors.js";
import { Keeper } from "./keeper.js";
import { Lease } from "./lease.js";
import { normalize, withRealPaths } from "./lock-paths.js";
import { BEST_EFFORT, randomName, type Session } from "./session.js";
import { backoff, now, pause } from "./time.js";
import type { Answer, LockOptions } from "./types.js";

const DEFAULT_TTL_MS = 60_000;
const LONGEST_WAIT_MS = 600_000;
/** A nested lock waits only this long by default, because the board cannot see a deadlock between two calls inside one outer lock. */
const NESTED_WAIT_MS = 60_000;
const QUIET_MS = 1000;
const ALL_AT_ONCE = "lock all the paths in one call, as in board.lock([a, b], …)";

/**
 * A loop is the session on the board that holds a lock. Nested locks share one. The board can then see a deadlock,
 * and it lets an inner lock go ahead of the callers that wait for the outer lock.
 */
type Loop = { id?: string; users: number };

/** The locks of this process that are held, or have been asked of a board. */
const active = new Set<Lock>();
const enclosing = new AsyncLocalStorage<Lock[]>();

const covers = (above: string, below: string) => above === "." || `${below}/`.startsWith(`${above}/`);

export class Lock {
  readonly #name: string;
  readonly #board: string;
  readonly #normalized: string[];
  /** The held locks inside whose functions this lock was asked for. */
  readonly #outer = enclosing.getStore()?.filter((lock) => lock.#held) ?? [];
  readonly #loop: Loop;
  readonly #deadline: number;
  readonly #stop = new AbortController();
  readonly #waiters = new Set<() => void>();
  #held = false;
  /** Says who has the paths, for warnings and the timeout's message. */
  #obstacle: string | undefined;

  constructor(
    private readonly session: Session,
    private readonly paths: readonly string[],
    private readonly options: LockOptions,
  ) {
    const { waitMs = this.#outer.length ? NESTED_WAIT_MS : Infinity } = options;
    if (!(waitMs >= 0)) throw new RangeError("waitMs must be 0 or more");
    this.#deadline = now() + waitMs;
    this.#name = `the lock on ${paths.join(", ")}`;
    this.#board = `${session.board} ${session.access.urls}`;
    // On Windows, a path with backslashes would exclude nobody.
    this.paths = withRealPaths(paths.map((path) => path.replaceAll(sep, "/")));
    this.#normalized = this.paths.map(normalize);
    const parent = this.#outer.find((lock) => lock.session === session);
    this.#loop = parent ? parent.#loop : { users: 0 };
  }

  async run<T>(fn: (signal: AbortSignal) => T | PromiseLike<T>): Promise<T> {
    const { signal } = this.options;
    signal?.throwIfAborted();
    const own = this.#outer.find((lock) => this.#overlaps(lock));
    if (own) throw failure("held", `${this.#name} is nested in ${own.#name}, so it would wait for ever`, ALL_AT_ONCE);
    const stop = () => this.#stop.abort(signal?.reason);
    signal?.addEventListener("abort", stop);
    const reminder = setInterval(() => this.#warnOfWait(), QUIET_MS);
    this.#loop.users++;
    try {
      for (let rival = this.#rival(); rival; rival = this.#rival()) await this.#awaitEndOf(rival);
      active.add(this);
      const askedAt = now();
      const grant = await this.#acquire();
      clearInterval(reminder);
      return await this.#hold(grant, askedAt, fn);
    } finally {
      clearInterval(reminder);
      signal?.removeEventListener("abort", stop);
      await this.#leaveLoop().catch((error) => this.session.warn(`${this.#name} may stay until it expires: ${error}`));
      active.delete(this);
      for (const wake of this.#waiters) wake();
    }
  }

  #overlaps(other: Lock): boolean {
    const touches = (mine: string) => other.#normalized.some((theirs) => covers(mine, theirs) || covers(theirs, mine));
    return this.#board === other.#board && this.#normalized.some(touches);
  }

  /**
   * Finds a lock of this process that must end before this one asks the board. The board does not make the locks of one loop
   * exclude each other. Calls for the same paths also wait here, because a board limits the number of waiting requests.
   */
  #rival(): Lock | undefined {
    if (this.#outer.length) return [...active].find((lock) => lock.#loop === this.#loop && this.#overlaps(lock));
    return [...active].find((lock) => lock.#name === this.#name && this.#overlaps(lock));
  }

  async #awaitEndOf(rival: Lock): Promise<void> {
    const { signal } = this.#stop;
    this.#obstacle = `another call in this process has ${rival.#name} first`;
    if (now() >= this.#deadline) throw this.#timeout();
    await new Promise<void>((resolve) => {
      const wake = () => {
        clearTimeout(timer);
        signal.removeEventListener("abort", wake);
        rival.#waiters.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, Math.min(this.#deadline - now(), LONGEST_WAIT_MS));
      signal.addEventListener("abort", wake);
      rival.#waiters.add(wake);
    });
    signal.throwIfAborted();
  }

  #warnOfWait(): void {
    if (this.#obstacle) this.session.warnSeldom(this.#name, `waiting for ${this.#name}: ${this.#obstacle}`);
  }

  #timeout(details?: Answer): RaftboardError {
    const hint = `raise waitMs, or ${this.#outer.length ? ALL_AT_ONCE : "leave it out"}`;
    return failure("timeout", `${this.#name} is not free: ${this.#obstacle}`, hint, details);
  }

  /** The first request does not wait, so that its answer names the holder. */
  async #acquire(): Promise<Answer> {
    const { signal } = this.#stop;
    this.#obstacle = undefined;
    const nextWaitMs = () => Math.ceil(Math.max(Math.min(this.#deadline - now(), LONGEST_WAIT_MS), 0));
    for (let waitMs = 0; ; waitMs = nextWaitMs()) {
      const call = { signal, persists: waitMs ? () => now() < this.#deadline : undefined }; // A wait also outlasts an outage.
      this.#loop.id ??= (
        await this.session.send("POST", "loops", { body: { nonce: `lock-${randomName()}`, label: "lock" }, ...call })
      ).loop;
      const body = { paths: this.paths, loop: this.#loop.id, ttl_ms: this.options.ttlMs ?? DEFAULT_TTL_MS, wait_ms: waitMs };
      try {
        const grant = await this.session.send("POST", "locks", { ...call, body, waitMs });
        return { ...grant, ttl_ms: body.ttl_ms, key: this.#name };
      } catch (error) {
        signal.throwIfAborted();
        const loopExpired = hasCode(error, "loop_ended", "not_found") && error.details.loop;
        if (loopExpired && !this.#outer.length) {
          this.#loop.id = undefined; // This process was cut off for a while, and the loop held nothing yet.
          await pause(backoff(1), signal);
          continue;
        }
        if (!hasCode(error, "held", "timeout", "not_ready")) throw error;
        const { field, message, locks: [first] = [] } = error.details;
        if (field === "deadlock") throw failure("held", message, ALL_AT_ONCE, error.details);
        this.#obstacle = first ? `${first.holder} has ${first.path} first, as \`raftboard locks\` shows` : message;
        if (now() >= this.#deadline) throw this.#timeout(error.details);
        if (waitMs) await pause(backoff(1), signal);
      }
    }
  }

  async #hold<T>(grant: Answer, askedAt: number, fn: (signal: AbortSignal) => T | PromiseLike<T>): Promise<T> {
    const { signal } = this.#stop;
    const keeper = new Keeper(this.session);
    const waitsForRoom = false;
    const lease = new Lease(this.session, grant, signal, waitsForRoom, () => keeper.renewedAt(grant.loop));
    const lost = lease.job.signal;
    lost.addEventListener("abort", () => this.#stop.abort(this.#loss(lost.reason.details?.message)));
    for (const warning of grant.warnings ?? []) this.session.warnSeldom(warning, warning);
    keeper.add(grant.loop);
    keeper.expect(grant.ttl_ms);
    let value: T;
    try {
      await lease.start(askedAt);
      signal.throwIfAborted();
      this.#held = true;
      value = await enclosing.run([...this.#outer, this], fn, signal);
      lost.throwIfAborted();
    } catch (error) {
      throw lost.aborted ? signal.reason : error;
    } finally {
      this.#held = false;
      lease.stop();
      keeper.close();
    }
    await this.#confirm(grant);
    return value;
  }

  /** The lock may have been taken away since its last renewal. */
  async #confirm(grant: Answer): Promise<void> {
    try {
      await this.session.send("POST", `locks/${grant.lock}/heartbeat`, { idempotencyKey: "" });
    } catch (error) {
      if (isLeaseLost(error) || hasCode(error, "loop_ended", "not_found", "reset")) throw this.#loss(error.details.message);
      // This only warns, because an error would make the caller repeat work that was done in time.
      this.session.warn(`the board could not confirm that ${this.#name} was held to the end: ${error}`);
    }
  }

  #loss(cause: string): RaftboardError {
    return failure("no_lease", `${this.#name} was lost: ${cause}`, "others may have changed what it guards, so check that and lock again");
  }

  /** Closing a loop frees its locks, including one whose grant has not arrived. */
  async #leaveLoop(): Promise<void> {
    const { id: loop } = this.#loop;
    const isLast = --this.#loop.users === 0;
    if (!loop) return;
    const call = this.#stop.signal.aborted ? BEST_EFFORT : {};
    if (isLast) await this.session.send("DELETE", `loops/${loop}`, call);
    else if (active.has(this)) {
      await this.session.send("POST", "locks/release", { ...call, body: { loop, paths: this.paths } }).catch((error) => {
        if (!hasCode(error, "held")) throw error; // "held" only means that this call never got the paths.
      });
    }
  }
}
