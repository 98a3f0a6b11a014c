// The waits and sleeps of one attempt. If a wait is not over yet, the board suspends the item, and the wait throws Suspended to end
// the job. The job later runs again from the top, and the same wait then returns at once.
import { setImmediate } from "node:timers/promises";
import { enclosingStep } from "./context.js";
import { failedWaits, failure, hasCode, Permanent, Suspended, WaitFailed } from "./errors.js";
import { Gate } from "./gate.js";
import type { Journal } from "./journal.js";
import type { Lease } from "./lease.js";
import type { Pieces } from "./pieces.js";
import { Semaphore } from "./time.js";
import type { Answer, WaitOptions, WaitResults, WaitRow } from "./types.js";
import { excuse, WatchedPromise } from "./unawaited.js";
import { UnreadAnswers } from "./unread-answers.js";
import { SLEEP_EXAMPLE, sleepRequest, WAIT_EXAMPLE, waitRequest } from "./wait-request.js";
import { asResults, describeMark, inOrderOf, readRows } from "./wait-results.js";

/** Every attempt would meet these refusals. */
const INCURABLE = ["bad_request", "bad_encoding", "bad_key", "too_large", "wrong_state", "wrong_mode", "undeclared_namespace"];
const AWAIT_IT =
  "await it, replace list.forEach(async …) by await Promise.all(list.map(async …)), and use timeoutMs instead of Promise.race";
const QUIET_MS = 60_000;
/** Once a job has ended, only this many further waits reject. Later ones never settle, as nothing else stops a loop that catches all. */
const MAX_LATE_CALLS = 100;

/** Whatever runs the job: a worker of this package, or `raftboard work`. */
export interface WaitHost {
  lease: Lease;
  journal?: Journal;
  pieces?: Pieces;
  /** Throws if the job's scope does not reach these items. It returns nothing for a job without a scope. */
  checkReach?(keys: string[]): Promise<void> | undefined;
  /** Says why the job must not wait now, and what to change. */
  obstacle(): Promise<string | undefined>;
  warn(message: string): void;
  /** Parks the item, even if the job catches the error that this throws. */
  complain(message: string): never;
  /** Gets each error of a wait before the job does. */
  onThrow(error: unknown): void;
  /** Ends the job with an error that it has not thrown itself. */
  interrupt(error: unknown): void;
}

type Wait = { name: string; isSleep: boolean; refusal?: Permanent };

export class Waits {
  /** The error that ends the job even if the job catches it. It is set once the item is suspended, or nobody knows whether it is. */
  ending: unknown;
  readonly #gate = new Gate();
  readonly #promises = new Map<string, WatchedPromise<unknown>>();
  readonly #pending = new Set<Wait>();
  readonly #oneAtATime = new Semaphore(1);
  readonly #unread = new UnreadAnswers();
  #asking: Promise<unknown> | undefined;
  #closed = false;
  #lateCalls = 0;

  constructor(private readonly host: WaitHost) {}

  /** Runs a step or a post, but not during a wait. */
  pass<T>(task: () => Promise<T>): Promise<T> {
    return this.ending ? this.refuse() : this.#gate.pass(task);
  }

  /** A post that has outlived its attempt may have nobody to await it, and must not end the worker's process. */
  excuseLatePost(error: unknown): void {
    const isLate = this.#closed || hasCode(error, "no_lease", "stale_lease");
    if (!isLate || error === this.ending) return;
    excuse(error, () => this.host.warn(`a post has failed after its attempt had ended, so await every post: ${error}`));
  }

  /** Call it once the job's result is encoded, because an answer that the job returns counts as read. */
  checkAnswersRead(): void {
    const mistake = this.#unread.mistake();
    if (mistake) this.host.complain(mistake);
  }

  end(reason: unknown): void {
    this.ending ??= reason;
    this.#gate.turnAway(this.ending);
  }

  /** Throws `ending`. It first yields to the event loop, because a job that retries for ever must not starve the worker. */
  async refuse(): Promise<never> {
    throw await setImmediate(this.ending);
  }

  waitFor<T>(name: string, items: unknown, options?: WaitOptions): Promise<WaitResults<T>> {
    return this.#begin({ name, isSleep: false }, () => waitRequest(items, options)) as Promise<WaitResults<T>>;
  }

  sleep(name: string, ms: number): Promise<void> {
    return this.#begin({ name, isSleep: true }, () => sleepRequest(ms)) as Promise<void>;
  }

  /** Throws unless what the job has returned may be its result. */
  checkReturn(): void {
    if (this.ending) throw this.ending;
    const [pending] = this.#pending;
    if (pending) throw pending.refusal ?? new Permanent(`the job returned before its wait ${pending.name} was over: ${AWAIT_IT}`);
    for (const [name, { isAwaited }] of this.#promises) {
      if (!isAwaited) this.host.complain(`the job has not awaited its wait ${name}, so the code after it ran too early: ${AWAIT_IT}`);
    }
    this.#closed = true;
  }

  /** Lets no wait begin, and returns once it is known whether one that is on its way has suspended the item. */
  async close(): Promise<void> {
    this.#closed = true;
    // If a wait is under way, it has closed the gate. The steps and posts that the gate holds back must not begin any more.
    if (this.#oneAtATime.free < 1) this.#gate.turnAway(this.#tooLate());
    await this.#asking;
  }

  #tooLate(): unknown {
    if (this.ending) return this.ending;
    const error = failure("no_lease", `the job of ${this.host.lease.grant.key} has ended`, "await its waits");
    excuse(error);
    return error;
  }

  #checkOpen(): void {
    if (this.#closed || this.ending) throw this.#tooLate();
  }

  #begin(wait: Wait, request: () => Answer | Promise<Answer>): Promise<unknown> {
    const isLate = this.#closed || this.ending;
    if (isLate && ++this.#lateCalls > MAX_LATE_CALLS) return new Promise(() => {});
    wait.refusal = this.#misuse(wait);
    this.#pending.add(wait);
    const outcome = this.#run(wait, request).finally(() => this.#pending.delete(wait));
    const promise: WatchedPromise<unknown> = WatchedPromise.of(
      outcome.catch((error) => {
        this.host.onThrow(error);
        const isMistake = error instanceof Permanent && !(error instanceof WaitFailed);
        if (isMistake || !promise.isAwaited) this.host.interrupt(error);
        throw error;
      }),
    );
    this.#promises.set(wait.name, promise);
    return promise;
  }

  /** Returns the error for a wait that the job has called wrongly. */
  #misuse({ name, isSleep }: Wait): Permanent | undefined {
    if (typeof name !== "string" || !name) {
      return new Permanent(`a wait takes its name first, as in \`${isSleep ? SLEEP_EXAMPLE : WAIT_EXAMPLE}\``);
    }
    const step = enclosingStep(this.host.lease);
    if (step) return new Permanent(`the wait ${name} is inside the step ${step}, which would run twice: wait before or after that step`);
    if (this.#promises.has(name)) {
      const fix = "put the index of the loop in the name, or throw RetryAfter to poll";
      return new Permanent(`this attempt already has a wait named ${name}, so another would be over at once: ${fix}`);
    }
    const [other] = this.#pending;
    if (!other || !(isSleep || other.isSleep)) return undefined;
    const fix = "await one after the other, or limit waitFor with its option timeoutMs";
    const refusal = new Permanent(`a sleep cannot overlap another wait, as ${other.name} and ${name} do: ${fix}`);
    for (const pending of this.#pending) pending.refusal ??= refusal;
    return refusal;
  }

  async #run(wait: Wait, request: () => Answer | Promise<Answer>): Promise<unknown> {
    let body: Answer;
    try {
      this.#checkOpen();
      if (wait.refusal) throw wait.refusal;
      const made = request(); // It is awaited only if it is a promise. A needless await could change the order of the job's waits.
      body = { name: wait.name, ...(made instanceof Promise ? await made : made) };
    } catch (error) {
      if (error instanceof Permanent) wait.refusal = error;
      throw await setImmediate(error); // A job that retries for ever must not starve the worker.
    }
    return new Promise((resolve, reject) => {
      void this.#oneAtATime.take(async () => {
        await this.#wait(wait, body).then(resolve, async (error) => {
          reject(error);
          await setImmediate(); // If the error ends the job, the steps that were held back must not begin.
        });
        this.#gate.open();
      });
    });
  }

  async #wait(wait: Wait, body: Answer): Promise<WaitResults | undefined> {
    await this.#prepare(wait.name);
    this.#checkOpen();
    if (wait.refusal) throw wait.refusal;
    const asking = this.#ask(body).catch((error) => {
      throw this.#errorForJob(wait.name, error);
    });
    this.#asking = asking.catch(() => {});
    return asking;
  }

  async #prepare(name: string): Promise<void> {
    await this.#admitCallsOfThisTick(name);
    const delayed = `the wait ${name} begins when the running steps have finished, so none of them may await it`;
    const reminder = setTimeout(() => this.host.journal?.log(delayed), QUIET_MS).unref();
    await this.#gate.idle();
    clearTimeout(reminder);
    await setImmediate(); // This lets a failed step, or a missing await, end the job before the wait begins.
    this.#checkOpen();
    const obstacle = await this.host.obstacle();
    if (obstacle) throw new Permanent(`the wait ${name} is refused, because ${obstacle}`);
  }

  /**
   * Closes the gate behind the steps and posts that are called in the same tick as the wait, since they may cause what it waits for.
   * If nothing awaits the wait yet, the job may have forgotten the `await` before code that must not run early. So they stay behind it.
   */
  async #admitCallsOfThisTick(name: string): Promise<void> {
    this.#gate.close();
    await setImmediate();
    this.#checkOpen();
    if (!this.#gate.holdsTasks) return;
    if (this.#promises.get(name)?.isAwaited) {
      this.#gate.open();
      this.#gate.close();
    } else {
      this.host.journal?.log(`the next step or post begins after the wait ${name}: to run it first, give both to one Promise.all`);
    }
  }

  async #ask(body: Answer): Promise<WaitResults | undefined> {
    const { lease, journal } = this.host;
    if (lease.loss) throw lease.loss;
    if (lease.job.signal.aborted) lease.passOn(lease.job.signal.reason);
    await Promise.all([this.#sendLog(), this.host.pieces?.flush(), body.keys && this.host.checkReach?.(body.keys)]);
    const send = (totals?: Answer) => lease.send("POST", "wait", { body: { ...body, ...totals } });
    const answer = await (journal?.withUnsentTotals(send) ?? send()).catch(async (error) => {
      if (!hasCode(error, "wrong_state") || error.details.field !== "wait_failed") throw error;
      const failed = new WaitFailed(error.details.message, this.#results(body, await readRows(lease, body.name)));
      failedWaits.set(failed, body.name);
      throw failed;
    });
    if (answer.suspended) throw new Suspended(lease.grant.key, body.name);
    return body.keys && this.#results(body, await readRows(lease, body.name, answer));
  }

  /**
   * Sends the log now, because the wait's request carries only counts, and the worker may be killed before its next regular report.
   * It ignores a refusal, of which that report will warn.
   */
  async #sendLog(): Promise<void> {
    const { lease, journal } = this.host;
    if (!journal?.reporter.due.has(journal)) return;
    const { json, delivered } = journal.report();
    await lease.send("POST", "report", { body: json }).then(delivered, () => {});
  }

  #results({ keys }: Answer, rows: WaitRow[]): WaitResults {
    for (const { key, mark } of rows) if (mark) this.host.warn(describeMark(key, mark));
    const results = asResults(inOrderOf(keys, rows), this.host.complain);
    this.#unread.watch(results);
    return results;
  }

  /**
   * Returns the error that a failed wait throws. The job may go on only after an error that every attempt would get.
   * Any other error ends the job. Otherwise the job's `catch` could take an outage for a timeout of the wait.
   */
  #errorForJob(name: string, error: unknown): unknown {
    if (error instanceof Permanent) return error;
    if (hasCode(error, ...INCURABLE)) return new Permanent(`the wait ${name} is refused: ${error.message}`, { cause: error });
    this.end(error);
    return this.ending;
  }
}
