// One attempt at an item: it runs the user's function, the job, and tells the board how that has ended.
import { mkdtempSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { format, inspect } from "node:util";
import type { Batch } from "./batch.js";
import type { Board } from "./board.js";
import { comesFromStep, inAttempt } from "./context.js";
import { forOtherDisks, NeedsOtherDisk } from "./disk-names.js";
import {
  failedWaitOf,
  failure,
  hasCode,
  isPermanent,
  isTransient,
  PauseWorker,
  Permanent,
  RetryAfter,
  StopWork,
  Suspended,
  unstorable,
} from "./errors.js";
import { fetchInputs } from "./files.js";
import { describeLostGetters } from "./getters.js";
import { guidedJob } from "./guesses.js";
import { parseInput } from "./input.js";
import { beginCalls, forgetCalls, forgetSharedCalls } from "./job-posts.js";
import type { Journal } from "./journal.js";
import { Encoded, encode, encoding } from "./json.js";
import { KeptOutput } from "./kept.js";
import type { JobLease } from "./lease.js";
import { withHidden } from "./listing.js";
import { Pieces, type PieceTimer } from "./pieces.js";
import { removeTree } from "./remove-tree.js";
import { JobSession, type Scope } from "./scope.js";
import type { Call, Session } from "./session.js";
import { Steps } from "./steps.js";
import type { Sync } from "./sync.js";
import { now, pause } from "./time.js";
import type { RunTrace } from "./traces.js";
import type { Answer, Attachment, Job, WorkSummary } from "./types.js";
import { AWAIT_THE_CALL, excuse, PendingSteps } from "./unawaited.js";
import { hasFiles, uploadOutputs } from "./uploads.js";
import { Waits } from "./waits.js";
import type { WorkerOptions } from "./worker-options.js";

const FILES_DELAY_MS = 10_000;
// The least time for a failed job's steps to finish, unless the option ttlMs is set.
// The lease may be shorter than a call of a model.
const RUNNING_STEPS_MS = 60_000;
/** After a wait has suspended a job, the next job starts at most this much later, so that a `finally` can free what that job needs. */
const UNWINDING_MS = 1000;
const HAS_OUTPUTS = "the files in job.outputDir would be lost: write them after the last wait";

/** The output has hidden files, and the worker was not told what to do with them. */
class HiddenOutput extends Permanent {}

type Ending = keyof WorkSummary;
/** How an attempt counts in the summary if its lease has ended for this cause. */
const BY_CAUSE: Answer = { completed: "done", failed: "failed", time_limit: "failed", released: "givenBack", cancelled: "cancelled" };

/** Why an attempt has no result. */
type Setback = {
  /** What the job, or the worker's code around it, has thrown. */
  error: unknown;
  /** The reason for the stop if the job was stopped, because its error is then only an effect. Otherwise it is `error`. */
  cause: unknown;
  /** The cause as one line without secrets, which the board keeps. */
  reason: string;
};

/** A slot runs one job or one batch at a time, and a worker has as many slots as its concurrency. */
export type Slot = {
  number: number;
  /** How many items it claims at once. */
  size: number;
  /** The name under which the slot has opened its loop. */
  nonce: string;
  /**
   * The ID of the slot's loop, which is its session on the board. Each slot has its own, because the board would treat overlapping
   * failures in one loop as the failure of a batch.
   */
  loop?: string;
  /** The leases of the slot's last attempts that exceeded their time limit. */
  overdue: string[];
};

/** The grants of a claim, and when the claim was sent. Their leases cannot have begun before that. */
export type Granted = { grants: Answer[]; askedAt: number };

/** Makes the client that is bound to an attempt. */
export type BoardOf = (attempt: Attempt) => Board;

/** What an attempt needs of its worker. */
export type AttemptHost = { options: WorkerOptions; scope: Scope | undefined; pieceTimer: PieceTimer; boardOf: BoardOf };

const ATTEMPT = Symbol("attempt");

/** The members of a job that are made on first use. All jobs share these getters, because V8 is slow to give each object its own. */
const LAZY_MEMBERS = {
  outputDir: {
    configurable: true,
    get(this: { [ATTEMPT]: Attempt }) {
      return this[ATTEMPT].makeOutputDir();
    },
  },
  board: {
    configurable: true,
    get(this: { [ATTEMPT]: Attempt }) {
      return this[ATTEMPT].board;
    },
  },
};

type EagerMembers = Omit<Job<never>, keyof typeof LAZY_MEMBERS>;

function withLazyMembers(members: EagerMembers, attempt: Attempt): Job<never> {
  return Object.defineProperties(withHidden(members, { [ATTEMPT]: attempt }), LAZY_MEMBERS) as EagerMembers as Job<never>;
}

export class Attempt {
  /** The next item, if the request that completed this one has also claimed one. */
  next: Granted | undefined;
  /** An outage that stops the job uses no attempt. The worker clears this once the job may be the cause of outages. */
  forgivesOutage = true;
  /** The job has called a tool. */
  wasAgent = false;
  readonly waits: Waits;
  #unwinding: NodeJS.Timeout | undefined;
  #closed = false;
  /** The job has read its lease, and so may have given it to another process. */
  #hasHandedOn = false;
  readonly #steps: Steps;
  readonly #pieces: Pieces;
  readonly #pending = new PendingSteps();
  /** Why the attempt has ended without waiting for its job. */
  #interruption: Error | undefined;
  #stopWaiting: ((reason: Error) => void) | undefined;
  #pastDeadline = false;
  /** Gets the description of a step or wait that begins although the job has returned. */
  #onLateCall: ((mistake: string) => void) | undefined;
  #beganRev = 0;
  /** The revision up to which the job's tool calls have reported the board's news. */
  #newsRev = 0;
  #inputDir: string | undefined;
  #outputDir: string | undefined;
  #board: Board | undefined;
  #jobSession: JobSession | undefined;

  constructor(
    readonly lease: JobLease,
    private readonly journal: Journal,
    readonly trace: RunTrace,
    readonly slot: Slot,
    private readonly host: AttemptHost,
    readonly batch?: Batch,
  ) {
    this.#pieces = new Pieces(lease, host.pieceTimer, (message) => this.#steps.warnOnce(message));
    this.#steps = new Steps(lease, journal, trace, this.#pieces, (reason) => this.#interrupt(reason));
    this.waits = new Waits({
      lease,
      journal,
      pieces: this.#pieces,
      checkReach: (keys) => (this.sessionOfJob instanceof JobSession ? this.sessionOfJob.checkWait(keys) : undefined),
      obstacle: () => this.#obstacleToWaiting(),
      warn: (message) => this.#steps.warnOnce(message),
      complain: (message) => this.#steps.complain(message),
      onThrow: (error) => this.#onWaitError(error as Error),
      interrupt: (error) => this.#interrupt(error as Error),
    });
  }

  get board(): Board {
    this.#board ??= this.host.boardOf(this);
    return this.#board;
  }

  get isScoped(): boolean {
    return this.host.scope !== undefined;
  }

  /** What job.board and its tools send with. The worker's own requests, which may outlast the lease, use the lease's session. */
  get sessionOfJob(): Session {
    const { scope } = this.host;
    if (!scope) return this.lease.session;
    this.#jobSession ??= new JobSession(this.lease, scope, (token) => (this.journal.mask.jobToken = token));
    return this.#jobSession;
  }

  /** Parks the item for a mistake of its job, even if the job catches the error that this throws. */
  complain(message: string): never {
    return this.#steps.complain(message);
  }

  async #obstacleToWaiting(): Promise<string | undefined> {
    if (this.batch) return "it would end the jobs of a whole batch: run items that wait with board.work";
    return (await hasFiles(this.#outputDir)) ? HAS_OUTPUTS : undefined;
  }

  #onWaitError(error: Error): void {
    const interrupt = () => this.#interrupt(error);
    excuse(error, interrupt); // If the job leaves this error unhandled, that interrupts the attempt instead of ending the process.
    if (error instanceof Suspended) {
      this.#pieces.discard();
      this.lease.stop();
      this.lease.job.abort(error);
    }
    if (error === this.waits.ending) this.#unwinding ??= setTimeout(interrupt, UNWINDING_MS).unref();
  }

  /**
   * Returns the agent name for a job's tool calls. They run in the loop that holds the item, so that the job's locks and messages
   * belong to the item. The worker closes that loop when the job ends.
   */
  actAsAgent(): string {
    if (this.#closed) throw failure("no_lease", `the job of ${this.lease.grant.key} has ended`, "await its tool calls, or get new tools");
    this.wasAgent = true;
    this.#steps.mustRead = true; // A tool can end the item.
    return this.slot.nonce;
  }

  /**
   * A tool's answer also tells what is new on the board. The board's read position belongs to a loop, which is older than the job,
   * so each attempt tracks its own, and sends it as news_rev.
   */
  async callTool(path: string, call: Call): Promise<Answer> {
    const session = this.sessionOfJob;
    await this.#pieces.flush(); // A tool can end the item.
    const query = path === "tools/bb_view" ? { loop: this.slot.loop } : {}; // A view tells jobs apart only by the id of their loop.
    // The first call starts at the board's read position, or at the start of this attempt if that is earlier.
    const rev = this.#newsRev || Math.min(this.#beganRev, (await session.send("GET", "news", { signal: call.signal })).after_rev);
    const answer = await session.send("POST", path, { ...call, query: { ...call.query, ...query, news_rev: rev } });
    this.#newsRev = Math.max(this.#newsRev, answer.news_rev ?? 0);
    return answer;
  }

  /** `claimsNext` tells whether the completion is to claim the next item. */
  async run(fn: (job: Job<never>) => unknown, claimsNext: () => boolean): Promise<Ending> {
    const { lease } = this;
    this.#beganRev = lease.session.rev;
    beginCalls(this);
    try {
      if (await this.#storeKept()) return "done";
      const input = await this.#prepare();
      const result = await new Promise((resolve, reject) => {
        this.#stopWaiting = reject;
        Promise.resolve(inAttempt(this, fn, this.#job(input.value))).then(resolve, reject);
      }).finally(() => (this.#pending.jobEnded = true));
      this.#steps.mustRead = true; // A step that begins after the job has returned must ask the board, because the lease may be over.
      const encoded = this.#acceptResult(result);
      await this.#refuseLateCalls();
      await this.#deliver(encoded, claimsNext);
      if (lease.grant.previous?.length) await this.#removeKept();
      return "done";
    } catch (error) {
      // A wait that is still on its way may suspend the item during close(). So this notes first whether a wait has ended the job.
      const endingByWait = this.waits.ending;
      this.#steps.close();
      await this.waits.close();
      const isSuspended = this.waits.ending instanceof Suspended;
      if (!isSuspended) return await this.#settle(endingByWait ?? this.#steps.explain(error));
      // The item is no longer this attempt's to fail, so an error of the job itself would otherwise go unseen.
      const isOwnError = !endingByWait && !lease.loss;
      if (isOwnError)
        this.#steps.warnOnce(`the item waits, although its job has meanwhile ended with ${this.journal.mask.line(String(error))}`);
      return "waiting";
    }
  }

  /** Encodes what the job has returned, or throws if that must not become the item's result. */
  #acceptResult(result: unknown): Encoded {
    if (this.lease.loss) throw this.lease.loss; // What a stopped job returns is no result.
    if (this.#interruption instanceof Permanent) throw this.#interruption; // The job has caught the error for a mistake.
    this.waits.checkReturn();
    this.lease.throwIfStopWasHeard();
    const unawaited = this.#pending.leftBehind();
    if (unawaited) this.#steps.complain(unawaited);
    const lostGetters = describeLostGetters(result, "result");
    if (lostGetters) this.#steps.complain(lostGetters);
    const encoded = this.#encodeResult(result);
    this.waits.checkAnswersRead(); // This comes last, because encoding a result that holds the answers reads them.
    return encoded;
  }

  /**
   * Parks the item if a branch that the job has not awaited begins a step or a wait in the tick of the return. A later one gets only
   * a warning: until it begins, nothing tells its branch from a timer or a socket that has no part in the result.
   */
  async #refuseLateCalls(): Promise<void> {
    const mistakes: string[] = [];
    this.#onLateCall = (mistake) => mistakes.push(mistake);
    await setImmediate();
    if (mistakes[0]) this.#steps.complain(mistakes[0]);
    this.#onLateCall = (mistake) => this.#steps.warnOnce(`${mistake}; check the item's result`);
  }

  #noteCall(kind: "step" | "wait", name: string): void {
    if (!this.#onLateCall) return;
    const isExcused = this.#pending.hasFailure || comesFromStep(this.lease); // A step that has lost a race may have inner steps.
    if (!isExcused) this.#onLateCall(`the job returned before its ${kind} ${name} began: ${AWAIT_THE_CALL}`);
  }

  #encodeResult(result: unknown): Encoded {
    try {
      return new Encoded(encoding("body.result", () => encode(result ?? null, "body.result")));
    } catch (error) {
      throw this.lease.rejected(unstorable("the result", error));
    }
  }

  /** Completes the item. If the board cannot take the job's output, that is kept for a later attempt. */
  async #deliver(result: Encoded, claimsNext: () => boolean): Promise<void> {
    try {
      const attachments = this.#outputDir ? await this.#storeOutputs(this.#outputDir) : undefined;
      const askedAt = now();
      const claim = claimsNext() ? { claim: 1, slot: this.slot.number } : undefined;
      const { claims } = await this.#end("complete", { result, attachments }, claim).catch((error) => {
        throw this.lease.rejected(unstorable("the result", error));
      });
      if (claims) this.next = { grants: claims, askedAt };
    } catch (error) {
      // A higher limit, more room or the end of an outage lets the board take the same output, so the job need not run again.
      const mayBeStoredLater = error instanceof Permanent || error instanceof StopWork || isTransient(error);
      if (!mayBeStoredLater) throw error;
      const kept = new KeptOutput(this.lease.session, this.lease.grant);
      if (!hasCode(error, "unavailable") && (await kept.isItemGone())) throw error; // In an outage, nobody could say.
      await kept.keep(result, this.#outputDir).catch((cause) => {
        if (cause instanceof StopWork) throw cause;
        this.lease.session.warn(`the output of ${this.lease.grant.key} could not be kept on this machine: ${cause}`);
        throw error;
      });
      throw this.#namingPlace(kept, error);
    }
  }

  /** Completes the item with the output that an earlier attempt has kept on this machine. Returns false if the job must run. */
  async #storeKept(): Promise<boolean> {
    const { lease } = this;
    if (!lease.grant.previous?.length) return false;
    const kept = new KeptOutput(lease.session, lease.grant);
    const result = await kept.find().catch((error) => {
      throw isTransient(error) ? new RetryAfter(FILES_DELAY_MS, `its kept output cannot be checked now: ${error}`) : error;
    });
    if (!result) return false;
    try {
      const attachments = await this.#storeOutputs(kept.files);
      // This goes without the last report, after which the job could log nothing.
      await lease.sendPart({ complete: { result, attachments } }).catch((error) => {
        throw lease.rejected(unstorable("the result", error));
      });
    } catch (error) {
      // Hidden files need only a worker with the option for them.
      if (error instanceof StopWork || error instanceof HiddenOutput) throw this.#namingPlace(kept, error);
      if (lease.loss || isTransient(error)) throw error;
      this.journal.log(`the job runs again, because its earlier output still cannot be stored: ${error}`);
      return false;
    }
    await this.#removeKept();
    return true;
  }

  /** Once the item is done, what an earlier attempt has kept is stored or outdated. */
  async #removeKept(): Promise<void> {
    const { session, grant } = this.lease;
    await new KeptOutput(session, grant).place.remove().catch((error) => session.warn(`cleaning up after ${grant.key} failed: ${error}`));
  }

  /** Says where an output is kept. The place comes first in a reason, because the board cuts a long one. */
  #namingPlace(kept: KeptOutput, error: unknown): unknown {
    this.lease.keepsOutput = true;
    if (error instanceof Permanent)
      return this.lease.rejected(new Permanent(`${kept.place.where}; ${error.message}`, { cause: error.cause }));
    this.lease.session.warn(`${this.lease.grant.key}: ${kept.place.where}; start a worker there once it can be stored`);
    return error;
  }

  async #storeOutputs(directory: string): Promise<Attachment[]> {
    const { lease } = this;
    const send = (call: Call) => (this.#pastDeadline ? Promise.reject(this.#interruption) : lease.upload(call));
    try {
      return await uploadOutputs(send, directory, this.host.options);
    } catch (error) {
      if (!hasCode(error, "bad_request") || error.details.field !== "hidden") throw lease.rejected(error);
      throw new HiddenOutput(`pass work the option hidden: "skip" or "include", and retry the item; ${error.details.message}`);
    }
  }

  /** Most jobs write no files, so the directory is made when a job asks for it. */
  makeOutputDir(): string {
    if (this.#closed) throw failure("no_lease", `the job of ${this.lease.grant.key} has ended`, "await whatever writes its files");
    this.#outputDir ??= mkdtempSync(join(tmpdir(), "raftboard-outputs-"));
    return this.#outputDir;
  }

  #interrupt(reason: Error): void {
    this.#interruption ??= reason;
    this.#stopWaiting?.(reason);
  }

  /** Gives the item back without waiting for the job. A result that is already on its way to the board still counts. */
  stopAtDeadline(): void {
    const reason = failure("no_lease", "the worker was stopped, and its drainTimeoutMs has passed", "stop the work");
    this.#pastDeadline = true;
    this.lease.gaveUp = true;
    this.#steps.stop();
    this.#interrupt(reason);
    this.lease.job.abort(reason);
  }

  /** Fetches the item's files, and returns its input. */
  async #prepare(): Promise<{ value: unknown }> {
    const { session, grant, job } = this.lease;
    if (grant.input_gone) throw new Permanent("the board no longer has the input: give it again with `raftboard edit`");
    const mayBeCopy = grant.depth > 0; // Every item that a trigger has posted has a depth.
    if (mayBeCopy && this.sessionOfJob instanceof JobSession) {
      await this.sessionOfJob.withholdInput().catch((error) => {
        throw isTransient(error) ? new RetryAfter(FILES_DELAY_MS, `its input cannot be read now: ${error}`) : error;
      });
    }
    for (const warning of grant.input_warnings ?? []) {
      session.warn(`${grant.key}: ${warning}`);
      this.journal.log(`warning: ${warning}`);
    }
    const { input: schema } = this.host.options;
    const input = schema ? await this.#unlessStopped(() => parseInput(schema, grant.input)) : { value: grant.input };
    try {
      if (grant.has_attachments) {
        this.#inputDir = await mkdtemp(join(tmpdir(), "raftboard-inputs-"));
        await fetchInputs(session, grant.key, this.#inputDir, job.signal, (prerequisite, ref) =>
          this.sessionOfJob instanceof JobSession ? this.sessionOfJob.checkFiles(prerequisite, ref) : undefined,
        );
      }
    } catch (error) {
      const diskFailed = !this.#inputDir || ["ENOSPC", "EDQUOT", "EMFILE"].includes((error as Answer).code);
      if (diskFailed || isTransient(error)) throw new RetryAfter(FILES_DELAY_MS, `its files cannot be fetched now: ${error}`);
      throw forOtherDisks(error);
    }
    job.signal.throwIfAborted();
    return input;
  }

  /** For the user's code that gets no signal, and so could hold its slot for ever. */
  #unlessStopped<T>(task: () => Promise<T>): Promise<T> {
    const { signal } = this.lease.job;
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason));
      task().then(resolve, reject);
    });
  }

  #job(input: unknown): Job<never> {
    const { grant, session, job } = this.lease;
    const { key, attempt, lease, needs = [], input_warnings: inputWarnings = [] } = grant;
    const members: EagerMembers = {
      key,
      attempt,
      lease,
      needs,
      inputWarnings,
      grant,
      slot: this.slot.number,
      signal: job.signal,
      inputDir: this.#inputDir,
      input: input as never,
      step: (name: string, fn: (...args: never[]) => unknown, ...args: never[]) => {
        this.#noteCall("step", name);
        const step = this.waits.pass(() => this.#steps.run(name, fn, args));
        this.#pending.watch(name, step);
        return step as Promise<never>;
      },
      waitFor: (name, keys, options) => {
        this.#noteCall("wait", name);
        return this.waits.waitFor(name, keys, options);
      },
      sleep: (name, ms) => {
        this.#noteCall("wait", name);
        return this.waits.sleep(name, ms);
      },
      emit: (value) => this.#pieces.emit(value),
      emitter: () => this.#pieces.emitter(),
      log: (...parts) => this.journal.log(format(...parts)),
      progress: (...parts) => this.journal.progress(parts.length > 1 ? format(...parts) : parts[0]),
      count: (name, amount) => this.journal.count(name, amount),
      resultOf: async (needed) => {
        const ref = needs.find((need: Answer) => need.key === needed)?.result_ref;
        if (!ref) throw failure("not_found", `${key} has no prerequisite ${needed} with a result`, "look at job.needs");
        const call = { signal: job.signal, persists: () => !this.lease.loss };
        return (await session.send("GET", `keys/${ref}`, call).catch((error) => this.lease.passOn(error))).value;
      },
    };
    const whole = withLazyMembers(members, this);
    const onRead = (name: string | symbol) => {
      if (name === "signal") this.lease.handOutSignal();
      if (name !== "lease" && name !== "grant") return;
      this.#hasHandedOn = true;
      this.#steps.mustRead = true; // With the lease, other code can store steps too.
    };
    return guidedJob(whole, (message) => this.#steps.complain(message), onRead);
  }

  /**
   * Ends an attempt that has no result. The item goes back without using an attempt if the job has asked for a delay, or was stopped
   * through no fault of the item. Otherwise the attempt fails. If the lease is lost, the board has decided already.
   */
  async #settle(error: unknown): Promise<Ending> {
    const { lease } = this;
    const setback = this.#describeSetback(error);
    this.#logSetback(setback);
    this.trace.fail(setback.cause);
    // The board's answer to a failure says when the item is tried again. If that answer is due at once, the warning waits to include it.
    const isWarningDeferred = this.#failsAtOnce(error);
    if (!isWarningDeferred) this.#warnOfSetback(setback);

    await this.#awaitSteps();
    if (error instanceof StopWork) throw error; // The slot gives the item back once no other slot can claim it.

    try {
      if (lease.loss) throw lease.loss; // The board would refuse any request for this lease, so none is sent.
      if (error instanceof RetryAfter) {
        await this.#releaseWithDelay(error, setback.reason);
        return "givenBack";
      }
      if (this.#isCutShort()) {
        await this.#end("release", { refund: true });
        return "givenBack";
      }
      this.#tell(setback, await this.#fail(error, setback.reason));
      return "failed";
    } catch (refusal) {
      if (isWarningDeferred) this.#tell(setback);
      return this.#endingAfterRefusal(refusal, setback);
    }
  }

  #describeSetback(error: unknown): Setback {
    const { loss, job } = this.lease;
    const cause = loss ?? job.signal.reason ?? error;
    const hasOwnText = cause instanceof Error || typeof cause === "string"; // A job can throw any value.
    const reason = this.journal.mask.line(hasOwnText ? String(cause) : inspect(cause));
    return { error, cause, reason };
  }

  /** Tells the worker's user of a setback. `outlook` says what becomes of the item. */
  #tell({ cause, reason }: Setback, outlook?: string): void {
    const { session, grant } = this.lease;
    const what = this.batch?.isShared(cause) ? this.batch.nameOnce() : `attempt ${grant.attempt} at ${grant.key}`;
    if (what) session.warn(`${what}: ${reason}${outlook ? `; ${outlook}` : ""}`);
  }

  /** Adds the error to the attempt's log, with its stack if it may be a bug of the job. */
  #logSetback({ error, reason }: Setback): void {
    if (error === this.lease.loss) return; // The board knows why it has ended the lease.
    this.journal.log(error instanceof RetryAfter ? reason : inspect(error));
  }

  /** Whether an outage, a full board or a stop of the worker has ended the job. Then the item is not to blame for the job's error. */
  #isCutShort(): boolean {
    if (this.lease.hasRunOut && !this.forgivesOutage) return false;
    return this.lease.job.signal.aborted || this.lease.gaveUp;
  }

  /** Whether the error fails the attempt, and no running step delays that. */
  #failsAtOnce(error: unknown): boolean {
    const givesItemBack = error instanceof RetryAfter || error instanceof StopWork;
    const wasStopped = this.lease.loss || this.#isCutShort();
    return !givesItemBack && !wasStopped && !this.#steps.running;
  }

  #warnOfSetback(setback: Setback): void {
    const { error, reason } = setback;
    const { session, grant, loss, cause } = this.lease;
    if (error instanceof NeedsOtherDisk) {
      session.warnSeldom("disk", `${grant.key} uses no attempt: ${reason}`); // Every item with such files would repeat this.
      return;
    }
    // A job can complete its own item, as through a model's tool. That ends the lease, but nothing has gone wrong.
    const wasCompleted = error === loss && cause === "completed";
    if (!wasCompleted) this.#tell(setback, cause === "time_limit" ? grant.if_overdue : undefined);
  }

  /** Gives the item back without using an attempt. The delay holds up the worker after PauseWorker, and otherwise the item. */
  #releaseWithDelay(request: RetryAfter, reason: string): Promise<Answer> {
    const diskLimit = request instanceof NeedsOtherDisk ? request.limit : undefined;
    const delay =
      request instanceof PauseWorker ? { pause_worker_ms: request.delayMs } : { retry_after_ms: request.delayMs, disk_limit: diskLimit };
    return this.#end("release", { ...delay, reason }, undefined, delay);
  }

  /** Says how an attempt counts if the board has not taken its failure or release. */
  #endingAfterRefusal(refusal: unknown, { cause }: Setback): Ending {
    const { lease } = this;
    // A lost lease or an outage costs only this attempt. Any other refusal goes to the worker, because the next item may meet it too.
    const canGoOn = lease.loss || isTransient(refusal);
    if (!canGoOn) throw refusal;
    const isNews = refusal !== cause; // The warning about the setback has named its cause.
    if (isNews) lease.session.warn(`the board has not heard how that attempt at ${lease.grant.key} ended: ${refusal}`);
    return BY_CAUSE[lease.cause] ?? "lost";
  }

  /** Classifies a failure that waiting does not cure, for the board. "check" means that the job's finished work was refused. */
  #kindOf(error: unknown): "crash" | "check" | undefined {
    // job.count has refused a cost, so the job has paid for something that no budget knows of. Every further try would do the same.
    if (this.journal.hasRefusedCount) return "crash";
    return this.lease.rejections.has(error) ? "check" : undefined;
  }

  /** Fails the attempt, and says what becomes of the item. */
  async #fail(error: unknown, reason: string): Promise<string> {
    const parkOrPause = isPermanent(error) ? { park: true } : { retry_after_ms: this.host.options.retryAfterMs };
    const body = {
      ...parkOrPause,
      kind: this.#kindOf(error),
      keeps_output: this.lease.keepsOutput || undefined,
      failed_wait: failedWaitOf(error),
      reason,
    };
    const withoutReason = { ...body, reason: "a hook rejected the reason; see the worker's log" };
    const about = { attempt: this.lease.grant.attempt, of_batch: this.batch?.isShared(error) };
    return (await this.#end("fail", body, about, withoutReason)).outlook;
  }

  /** A job can fail while some of its steps still run, as under Promise.all. They are paid for, and only this lease can store them. */
  async #awaitSteps(): Promise<void> {
    const { lease } = this;
    const deadline = now() + (this.host.options.ttlMs ?? Math.max(lease.grant.ttl_ms, RUNNING_STEPS_MS));
    const hasTime = () => now() < deadline && !this.#pastDeadline;
    if (this.#steps.running) this.journal.log("the attempt ends when its running steps have finished");
    const mayStillStore = () => !lease.loss && (hasTime() || lease.sending);
    while (this.#steps.running && mayStillStore()) await pause(50);
  }

  /**
   * Completes, fails or releases the item. The last report goes in the same request, so it costs no commit of its own.
   * `more` has further members of the part. `withoutReason` is sent instead if a hook refuses the reason in `body`.
   */
  async #end(ending: "complete" | "fail" | "release", body: Answer, more?: Answer, withoutReason?: Answer): Promise<Answer> {
    const flushing = this.#pieces.close();
    // A result must not be stored without its pieces. After any other ending, the next attempt emits them again.
    if (flushing) await (ending === "complete" ? flushing : flushing.catch(() => {}));
    const report = this.journal.lastReport();
    try {
      const answer = await this.lease.sendPart({ [ending]: { ...body, report: report?.json }, ...more });
      if (answer.message && body.pause_worker_ms) this.lease.session.warnSeldom("pause", answer.message);
      report?.delivered();
      return answer;
    } catch (error) {
      const isFromHook = hasCode(error, "forbidden") && error.details.field === "hook";
      if (!withoutReason || !isFromHook) throw error;
      this.lease.session.warnSeldom("plain", `${this.lease.grant.key} goes back without its reason: ${error}`);
      return this.#end(ending, withoutReason, more);
    }
  }

  /** Stops the job, and gives the item back without using an attempt. */
  async abandon(sync: Sync): Promise<void> {
    this.#steps.stop();
    this.lease.job.abort(failure("no_lease", "the worker was stopped", "stop the work"));
    this.lease.endedBy("released");
    const release = { refund: true, report: this.journal.lastReport()?.json };
    await sync.send({ lease: this.lease.grant.lease, release }, () => false).finally(() => this.close());
  }

  async close(): Promise<void> {
    const { session, grant } = this.lease;
    const warn = (error: unknown) => session.warn(`cleaning up after ${grant.key} failed: ${error}`);
    this.#closed = true;
    clearTimeout(this.#unwinding);
    this.lease.stop();
    const mayStillRun = this.#steps.running || this.#interruption;
    if (mayStillRun) this.lease.job.abort(failure("no_lease", `the job of ${grant.key} has ended`, "stop the work"));
    this.journal.close();
    this.#pieces.discard();
    this.trace.end();
    forgetCalls(grant.lease);
    if (this.#hasHandedOn) await forgetSharedCalls(grant.lease).catch(warn);
    for (const directory of [this.#inputDir, this.#outputDir]) {
      if (directory) await removeTree(directory).catch(warn);
    }
  }
}
