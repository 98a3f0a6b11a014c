// Runs one job, and tells the board how it has ended.
import { AsyncLocalStorage } from "node:async_hooks";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { format, inspect } from "node:util";
import { failure, hasCode, isTransient, isUnsupported, PauseWorker, Permanent, RetryAfter, StopWork } from "./errors.js";
import { fetchInputs } from "./files.js";
import type { Journal } from "./journal.js";
import { decode, encode } from "./json.js";
import type { Lease } from "./lease.js";
import { type Call, PARTING } from "./session.js";
import { now, pause } from "./time.js";
import type { Answer, Job, Stored, WorkSummary } from "./types.js";

const FILES_DELAY_MS = 10_000;
const NO_STEPS = { code: "not_active", message: "steps need feature level 5", hint: "upgrade every node to 0.5.0 or later" };

type Ending = keyof WorkSummary;
const BY_CAUSE: Answer = { completed: "done", failed: "failed", time_limit: "failed", released: "givenBack", cancelled: "cancelled" };

/** Each slot has its own loop, because the board takes failures that overlap in one loop for those of a batch. */
export type Slot = { number: number; nonce: string; loop?: string; overdue?: string };

/** A grant, with a moment before the board began to count its time. */
export type Granted = { grant: Answer; askedAt: number };

/** Items with files go only to workers that say that they fetch them. */
export const CLAIM_HEADERS = { "raftboard-attachments": "true", "raftboard-lean-grants": "true" };

/** The attempt whose job makes a call. */
export const currentAttempt = new AsyncLocalStorage<Attempt>();

export class Attempt {
  /** The item that the completion has claimed. */
  next: Granted | undefined;
  wasAgent = false;
  #closed = false;
  #failed = false;
  #runningSteps = 0;
  #beganRev = 0;
  #newsRev = 0;
  #inputDir: string | undefined;

  constructor(
    readonly lease: Lease,
    private readonly journal: Journal,
    readonly slot: Slot,
  ) {}

  /** A job calls tools in the loop that holds its item, which binds its locks and messages to that. The loop then ends with the job. */
  actAsAgent(): string {
    if (this.#closed) throw failure("no_lease", `the job of ${this.lease.grant.key} has ended`, "await its tool calls, or get new tools");
    this.wasAgent = true;
    return this.slot.nonce;
  }

  /** The board keeps one position in the news for a name, and other jobs move that, so each job keeps its own. */
  async callTool(path: string, call: Call): Promise<Answer> {
    const { session } = this.lease;
    const query = path === "tools/bb_view" ? { loop: this.slot.loop } : {}; // A view tells jobs apart only by the id of their loop.
    try {
      const rev = this.#newsRev || Math.min(this.#beganRev, (await session.send("GET", "news", { signal: call.signal })).after_rev);
      const answer = await session.send("POST", path, { ...call, query: { ...query, news_rev: rev } });
      this.#newsRev = Math.max(this.#newsRev, answer.news_rev ?? 0);
      return answer;
    } catch (error) {
      if (!isUnsupported(error)) throw error;
      return session.send("POST", path, { ...call, query }); // A node before 0.5.0 has only the name's position.
    }
  }

  /** `nextClaim` gives the claim that rides on the completion. */
  async run(fn: (job: Job<never>) => unknown, nextClaim: () => Answer, retryAfterMs?: number): Promise<Ending> {
    const { lease } = this;
    this.#beganRev = lease.session.rev;
    try {
      await this.#prepare();
      const result = await currentAttempt.run(this, fn, this.#job());
      if (lease.loss) throw lease.loss; // What a stopped job returns is no result.
      const askedAt = now();
      const { claim } = await storing("the result", () => this.#end("complete", { result: result ?? null, ...nextClaim() }));
      if (claim?.lease) this.next = { grant: claim, askedAt };
      return "done";
    } catch (error) {
      return await this.#settle(error, retryAfterMs);
    }
  }

  async #prepare(): Promise<void> {
    const { session, grant, job } = this.lease;
    if (grant.input_gone) throw new Permanent("the board no longer has the input: give it again with `raftboard edit`");
    for (const warning of grant.input_warnings ?? []) {
      session.warn(`${grant.key}: ${warning}`);
      this.journal.log(`warning: ${warning}`);
    }
    try {
      if (grant.has_attachments) {
        this.#inputDir = await mkdtemp(join(tmpdir(), "raftboard-inputs-"));
        await fetchInputs(session, grant.key, this.#inputDir, job.signal);
      }
    } catch (error) {
      const diskFailed = !this.#inputDir || ["ENOSPC", "EDQUOT", "EMFILE"].includes((error as Answer).code);
      throw diskFailed || isTransient(error) ? new RetryAfter(FILES_DELAY_MS, `its files cannot be fetched now: ${error}`) : error;
    }
    job.signal.throwIfAborted();
  }

  #job(): Job<never> {
    const { grant, session, job } = this.lease;
    const { key, attempt, lease, needs = [], input_warnings: inputWarnings = [] } = grant;
    const facts = { key, attempt, lease, needs, inputWarnings, grant, slot: this.slot.number, signal: job.signal };
    return {
      ...facts,
      inputDir: this.#inputDir,
      input: grant.input as never,
      step: (name, fn) => {
        this.#runningSteps++;
        const step = this.#step(name, fn);
        step.catch(() => {}).then(() => this.#runningSteps--); // A job that fails may never await its other steps.
        return step;
      },
      log: (...parts) => this.journal.log(format(...parts)),
      progress: (text) => this.journal.progress(text),
      count: (name, amount) => amount === undefined || this.journal.count(name, amount),
      resultOf: async (needed) => {
        const ref = needs.find((need: Answer) => need.key === needed)?.result_ref;
        if (!ref) throw failure("not_found", `${key} has no prerequisite ${needed} with a result`, "look at job.needs");
        return (await session.send("GET", `keys/${ref}`, { signal: job.signal, persists: () => !this.lease.loss })).value;
      },
    };
  }

  async #step<T>(name: string, fn: () => T | PromiseLike<T>): Promise<Stored<T>> {
    if (!/^[^\p{Cc}\p{Cs}]+$/u.test(name) || typeof name !== "string" || Buffer.byteLength(name) > 256) {
      throw new TypeError("give the step a name of 1 to 256 bytes without control characters");
    }
    if (typeof fn !== "function") throw new TypeError(`a step takes a function, not its result: write step("${name}", () => …)`);
    const found = await this.lease.send("GET", "steps", { query: { name }, signal: this.lease.job.signal }).catch((error) => {
      throw isUnsupported(error) ? new StopWork(NO_STEPS) : error;
    });
    if (this.#failed) throw failure("no_lease", `the job has failed, so the step ${name} does not begin`, "stop the work");
    if (found.steps.length) {
      const again = found.steps[0].generation === this.lease.grant.generation;
      const warning = `the step ${name} has already run in this attempt, and gives that result; give each step its own name`;
      this.journal.log(again ? warning : `the step ${name} has run before, so its stored result is used`);
      if (again) this.lease.session.warn(`${this.lease.grant.key}: ${warning}`);
      return found.steps[0].value;
    }
    const value = (await fn()) ?? null;
    return storing(`the result of the step "${name}"`, async () => {
      const step = decode(encode({ name, value }, "step"));
      await this.lease.send("POST", "steps", { body: { steps: [step] } });
      return step.value;
    });
  }

  /** Ends an attempt that has no result. */
  async #settle(error: unknown, retryAfterMs?: number): Promise<Ending> {
    const { lease, journal } = this;
    const { key, attempt } = lease.grant;
    const cause = lease.loss ?? lease.job.signal.reason ?? error;
    const reason = journal.line(cause instanceof Error || typeof cause === "string" ? String(cause) : inspect(cause));
    if (error !== lease.loss) journal.log(error instanceof RetryAfter ? reason : inspect(error));
    if (error !== lease.loss || lease.cause !== "completed") lease.session.warn(`attempt ${attempt} at ${key}: ${reason}`);
    this.#failed = true;
    // Promise.all rejects while other steps still run. They are paid for, and only this lease can store them.
    const deadline = now() + lease.grant.ttl_ms;
    while (this.#runningSteps && !lease.loss && (now() < deadline || lease.sending)) await pause(50);
    if (error instanceof StopWork) throw error; // The slot gives the item back once no other slot can claim it.
    try {
      if (lease.loss) throw lease.loss;
      if (error instanceof RetryAfter) {
        const plain = { retry_after_ms: error.delayMs };
        await this.#end("release", { ...(error instanceof PauseWorker ? { pause_worker_ms: error.delayMs } : plain), reason }, plain);
      } else if (lease.job.signal.aborted || lease.gaveUp) {
        await this.#end("release", { refund: true }); // The trouble was the cluster's, not the item's.
      } else {
        const how = error instanceof Permanent ? { park: true } : { retry_after_ms: retryAfterMs ?? Math.min(500 * 2 ** attempt, 300_000) };
        await this.#end("fail", { ...how, reason }, { ...how, reason: "a hook rejected the reason; see the worker's log" });
        return "failed";
      }
      return "givenBack";
    } catch (refusal) {
      if (!lease.loss && !isTransient(refusal)) throw refusal;
      if (refusal !== cause) lease.session.warn(`the board has not heard how that attempt at ${key} ended: ${refusal}`);
      return BY_CAUSE[lease.cause] ?? "lost";
    }
  }

  /** The last report rides on the ending, so it costs no commit. `plain` is the body for a hook or an old node that refuses `body`. */
  async #end(route: string, body: Answer, plain?: Answer): Promise<Answer> {
    const report = this.journal.lastReport();
    try {
      const answer = await this.lease.send("POST", route, { body: { ...body, report: report?.json }, headers: CLAIM_HEADERS });
      if (answer.message && body.pause_worker_ms) this.lease.session.warnSeldom("pause", answer.message);
      report?.delivered();
      return answer;
    } catch (error) {
      if (!plain || !(isUnsupported(error) || (hasCode(error, "forbidden") && error.details.field === "hook"))) throw error;
      this.lease.session.warnSeldom("plain", `${this.lease.grant.key} goes back without a reason or a pause of the worker: ${error}`);
      return this.#end(route, plain);
    }
  }

  /** Stops the job, and gives the item back without using an attempt. */
  async abandon(): Promise<void> {
    this.lease.job.abort(failure("no_lease", "the worker was stopped", "stop the work"));
    this.lease.endedBy("released");
    const body = { refund: true, report: this.journal.lastReport()?.json };
    await this.lease.session.send("POST", `claims/${this.lease.grant.lease}/release`, { ...PARTING, body }).finally(() => this.close());
  }

  async close(): Promise<void> {
    const { session, grant } = this.lease;
    const warn = (error: unknown) => session.warn(`cleaning up after ${grant.key} failed: ${error}`);
    this.#closed = true;
    this.lease.stop();
    if (this.#runningSteps) this.lease.job.abort(failure("no_lease", `the job of ${grant.key} has ended`, "stop the work"));
    this.journal.close();
    if (this.#inputDir) await rm(this.#inputDir, { recursive: true, force: true }).catch(warn);
  }
}

/** A value that is too large or is not JSON would fail in the same way after each run. */
async function storing<T>(what: string, store: () => Promise<T>): Promise<T> {
  try {
    return await store();
  } catch (cause) {
    if (!hasCode(cause, "too_large", "bad_encoding")) throw cause;
    const { message, hint, field } = cause.details;
    const step = cause.code === "too_large" && field !== "proxy" ? "it is too large, so return less or raise max_value_bytes" : hint;
    throw new Permanent(`${what} cannot be stored: ${cause.code}: ${message}; ${step}, and then retry the item`, { cause });
  }
}
