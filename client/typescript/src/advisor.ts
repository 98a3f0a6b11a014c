// Asks the board what the workers of all languages leave to it: what their claims say, when a queue has ended, and what to tell the user.
import { failure, type RaftboardError } from "./errors.js";
import { encode } from "./json.js";
import type { Call, Session } from "./session.js";
import { CLAIM_HEADERS } from "./sync.js";
import { now } from "./time.js";
import type { Answer, WorkOptions } from "./types.js";

/** The queue has ended. `stuck` is set if it has items that wait for a person. */
export type End = { stuck?: RaftboardError };

export class Advisor {
  /** The members of each request of sync: the terms of its claims, and the worker's description. They are encoded once. */
  members = "";
  #worker: Answer = {};
  readonly #quietUntil = new Map<string, number>(); // By the subject of a notice.
  #hadJob = false;
  #idleSince = now();
  #askAgainAt = 0;
  #isAsking = false;

  constructor(
    private readonly session: Session,
    private readonly options: WorkOptions,
  ) {}

  /** Returns the pattern that the worker serves. It throws if the cluster is too old for this worker. */
  async start(pattern: string, call: Call): Promise<string> {
    const { maxAttempts, retryForMs, untilEmpty, ttlMs, timeLimitMs } = this.options;
    const worker = {
      pattern,
      language: "typescript",
      utc_offset_s: -60 * new Date().getTimezoneOffset(),
      max_attempts: maxAttempts,
      retry_for_ms: retryForMs,
      until_empty: untilEmpty,
    };
    const { pattern: next, max_attempts, ttl_ms } = await this.#ask({ ...worker, asks: "start" }, call);
    const terms = { next, max_attempts, ttl_ms: ttlMs ?? ttl_ms, time_limit_ms: timeLimitMs };
    this.#worker = { ...worker, pattern: next, max_attempts };
    this.members = encode({ ...terms, worker: this.#worker }).slice(1, -1);
    return next;
  }

  noteJobEnd(): void {
    this.#hadJob = true;
    this.#idleSince = now();
    if (this.options.untilEmpty) this.#askAgainAt = 0;
  }

  /** Call it while no job runs. It returns nothing if the worker is to go on, or if it is too early to ask again. */
  async checkForEnd(call: Call): Promise<End | undefined> {
    if (this.#isAsking || now() < this.#askAgainAt) return undefined;
    this.#isAsking = true;
    const idleSince = this.#idleSince;
    const worker = { ...this.#worker, asks: "idle", had_job: this.#hadJob, idle_ms: Math.floor(now() - idleSince) };
    const { verdict, ask_again_ms, stuck, queue } = await this.#ask(worker, call).finally(() => (this.#isAsking = false));
    if (verdict !== "go_on") return { stuck: stuck && failure("stuck", stuck.message, stuck.hint, queue) };
    const hasMissedJob = this.options.untilEmpty && idleSince !== this.#idleSince;
    if (!hasMissedJob) this.#askAgainAt = now() + ask_again_ms;
    return undefined;
  }

  /** Prints the notices of an answer. */
  tell({ notices = [] }: Answer): void {
    for (const { subject, text, quiet_ms: quietMs } of notices) {
      if (now() < (this.#quietUntil.get(subject) ?? 0)) continue;
      this.#quietUntil.set(subject, now() + quietMs);
      this.session.warn(text);
    }
  }

  async #ask(worker: Answer, call: Call): Promise<Answer> {
    const answer = await this.session.send("POST", "sync", { ...call, body: { worker }, headers: CLAIM_HEADERS, idempotencyKey: "" });
    this.tell(answer);
    return answer;
  }
}
