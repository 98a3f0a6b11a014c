// The steps of one attempt. A step is a named part of a job whose result the board stores, so that a later attempt can skip it.
import { createHash } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import { Capture } from "./capture.js";
import { inStep } from "./context.js";
import { failure, hasCode, isTransient, Permanent, StopWork, unstorable } from "./errors.js";
import { type Member, restore, spell } from "./getters.js";
import type { Journal } from "./journal.js";
import { encoding } from "./json.js";
import { KeptStep, type StepValue } from "./kept-step.js";
import type { JobLease } from "./lease.js";
import type { Pieces } from "./pieces.js";
import { now } from "./time.js";
import type { RunTrace } from "./traces.js";
import type { Answer } from "./types.js";

const MAX_NAME_BYTES = 256;
/** A claim or a stored step shows that the lease holds. For this long afterwards, a new step need not check that with a read. */
const CONFIRMED_MS = 100;
const OWN_NAME = "give each step its own name, for example with the index of its loop";
const PLAIN_DATA = "return the data that you need from the step as a plain object, and retry the item with --forget-steps";

/** What has happened to one name in this attempt. */
interface Use {
  calls: number;
  running: number;
  returned?: boolean;
  storing?: Promise<unknown>;
  /** This is set once two calls have overlapped. No later attempt could tell which result is whose, so the name is not stored. */
  forgetting?: Promise<unknown>;
}

type StepResult = { value: unknown; members: Member[] | "too_large" };

/** The members that JSON lacks, such as getters, are stored as a second step, so that other readers get the plain value. */
function nameOfMembers(name: string): string {
  const readable = `__members__/${name}`;
  return Buffer.byteLength(readable) <= MAX_NAME_BYTES ? readable : `__members__/${createHash("sha256").update(name).digest("hex")}`;
}

function resultIn(values: ReadonlyMap<string, unknown>, name: string): StepResult | undefined {
  if (!values.has(name)) return undefined;
  return { value: values.get(name), members: (values.get(nameOfMembers(name)) ?? []) as StepResult["members"] };
}

const NO_STEPS: ReadonlyMap<string, unknown> = new Map();

/** The values of all steps that were stored before this attempt, by name. It is undefined if the grant had no room for them. */
function stepsOf({ no_steps: hasNone, steps }: Answer): ReadonlyMap<string, unknown> | undefined {
  if (hasNone) return NO_STEPS;
  return steps && new Map(steps.map((step: Answer) => [step.name, step.value]));
}

export class Steps {
  running = 0;
  /**
   * If this is set, every step is looked up on the board before it runs. It is set once the job has read its lease, called a tool or
   * returned, because other code may then store steps, or the lease may be over.
   */
  mustRead = false;
  #confirmedAt = now();
  readonly #uses = new Map<string, Use>();
  readonly #warned = new Set<string>();
  readonly #classes = new Map<Answer, string>();
  readonly #granted: ReadonlyMap<string, unknown> | undefined;
  #closed = false;
  #stopped = false;

  /** `park` ends the attempt even if the job catches the error. */
  constructor(
    private readonly lease: JobLease,
    private readonly journal: Journal,
    private readonly trace: RunTrace,
    private readonly pieces: Pieces,
    private readonly park: (reason: Permanent) => void,
  ) {
    this.#granted = stepsOf(lease.grant);
  }

  /** Lets running steps finish, but no other begin. */
  close(): void {
    this.#closed = true;
  }

  /** The steps are being told to stop, so what they return from now on may be partial, and is not stored. */
  stop(): void {
    this.close();
    this.#stopped = true;
  }

  async run(name: string, fn: (...args: never[]) => unknown, args: never[]): Promise<unknown> {
    if (!/^[^\p{Cc}\p{Cs}]+$/u.test(name) || typeof name !== "string" || Buffer.byteLength(name) > MAX_NAME_BYTES) {
      throw new TypeError("give the step a name of 1 to 256 bytes without control characters");
    }
    if (typeof fn !== "function") throw new TypeError(`a step takes a function, not its result: write step("${name}", () => …)`);
    if (this.#closed) await setImmediate(); // A job that retries its step for ever must not starve the worker.
    this.#checkOpen(name);
    const use = this.#uses.get(name) ?? { calls: 0, running: 0 };
    this.#uses.set(name, use);
    use.calls++;
    use.running++;
    this.running++;
    try {
      if (use.running > 1) use.forgetting ??= this.#forget(name, use);
      if (use.forgetting) await use.forgetting;
      else if (use.returned)
        this.complain(`the step ${name} has already run in this attempt, so it would get its first result: ${OWN_NAME}`);
      const { value, members } = await this.#obtain(name, use, () => inStep(this.lease, name, fn, args));
      use.returned = true;
      if (members === "too_large") {
        this.complain(`the getters in the result of the step "${name}" are too large to store as JSON: ${PLAIN_DATA}`);
      }
      return restore(value, members, (path, why) =>
        this.complain(`the job reads ${spell("value", path)} of the step "${name}", which JSON cannot keep (${why}): ${PLAIN_DATA}`),
      );
    } finally {
      if (use.forgetting) this.pieces.reset(name); // This comes last, because forgetting the stored step resets its gaps too.
      use.running--;
      this.running--;
    }
  }

  /** Parks the item for a mistake of its job. */
  complain(message: string): never {
    throw this.#parkIfPermanent(new Permanent(message));
  }

  /** A step's value loses its methods in JSON. If the job has failed by calling one of them, this explains the error. */
  explain(error: unknown): unknown {
    const method = error instanceof TypeError && /\.(\w+) is not a function/.exec(error.message)?.[1];
    if (!method) return error;
    const owner = [...this.#classes].find(([prototype]) => method in prototype)?.[1];
    if (!owner) return error;
    const message = `${error.message}, and JSON does not keep the methods of ${owner}: ${PLAIN_DATA}`;
    return new Permanent(message, { cause: error });
  }

  /** Returns the error that it was given. */
  #parkIfPermanent(error: unknown): unknown {
    if (error instanceof Permanent) {
      this.close();
      this.park(error);
    }
    return error;
  }

  warnOnce(message: string): void {
    if (this.#warned.has(message)) return;
    this.#warned.add(message);
    this.journal.log(`warning: ${message}`);
    this.lease.session.warn(`${this.lease.grant.key}: ${message}`);
  }

  #checkOpen(name: string): void {
    if (this.#closed) throw failure("no_lease", `the job has failed, so the step ${name} does not begin`, "stop the work");
  }

  /** Returns the step's stored result, or runs the step and stores what it returns. */
  async #obtain(name: string, use: Use, fn: () => unknown): Promise<StepResult> {
    // This awaits even if there is nothing to look up, so that `fn` never runs before job.step has returned its promise.
    const found = await this.#find(name, use);
    this.#checkOpen(name);
    if (found && !use.forgetting) {
      this.journal.log(`the step ${name} has run before, so its stored result is used`);
      return found;
    }
    const mayHaveKept = this.lease.grant.previous?.length && !use.forgetting;
    if (!mayHaveKept) return this.#compute(name, use, fn);
    const kept = new KeptStep(this.lease, name);
    const result = (await this.#storeKept(name, use, kept)) ?? (await this.#compute(name, use, fn));
    await kept.place.remove().catch((error) => this.warnOnce(`the kept output of the step ${name} could not be removed: ${error}`));
    return result;
  }

  #compute(name: string, use: Use, fn: () => unknown): Promise<StepResult> {
    return this.trace.step(name, () => this.#runAndStore(name, use, fn));
  }

  async #runAndStore(name: string, use: Use, fn: () => unknown): Promise<StepResult> {
    let result: unknown;
    try {
      result = (await fn()) ?? null;
      if (this.#stopped) throw this.lease.job.signal.reason;
      this.lease.throwIfStopWasHeard();
    } catch (error) {
      this.pieces.reset(name);
      throw error;
    }
    let capture: Capture | undefined;
    try {
      capture = encoding("step.value", () => new Capture(result));
      for (const [prototype, path] of capture.classes) this.#classes.set(prototype, `${spell("value", path)} of the step "${name}"`);
      const flushing = this.pieces.endStep(name);
      if (flushing) await flushing;
      return await this.#storeUnlessShared(name, use, capture);
    } catch (error) {
      const mayBeStored = isTransient(error); // Its pieces must then stay. If it is not, the board resets them in the next attempt.
      if (!mayBeStored) this.pieces.reset(name);
      const where = capture && hasCode(error, "too_large", "limit_board_bytes") ? await this.#keep(name, capture) : "";
      throw this.#parkIfPermanent(this.lease.rejected(unstorable(`${where}the result of the step "${name}"`, error)));
    }
  }

  /** Keeps a value for which the board has no room. Returns its place as the start of a reason, because the board cuts a long one. */
  async #keep(name: string, value: StepValue): Promise<string> {
    const kept = new KeptStep(this.lease, name);
    try {
      await kept.keep(value);
    } catch (error) {
      if (error instanceof StopWork) throw error;
      this.warnOnce(`the output of the step ${name} could not be kept on this machine: ${error}`);
      return "";
    }
    this.warnOnce(`the step ${name} was not stored, and ${kept.place.where}`);
    return `${kept.place.where}; `;
  }

  /** Stores the value that this machine has kept of an earlier attempt. If that is of no use, the step must run, as it may be corrected. */
  async #storeKept(name: string, use: Use, kept: KeptStep): Promise<StepResult | undefined> {
    const value = await kept.find();
    this.#checkOpen(name);
    if (!value || use.forgetting) return undefined;
    try {
      const stored = await this.#storeUnlessShared(name, use, value, [kept.note]);
      this.journal.log(`the step ${name} did not run again, because this machine had kept its output`);
      return stored;
    } catch (error) {
      if (hasCode(error, "too_large", "forbidden")) return undefined;
      throw error;
    }
  }

  #storeUnlessShared(name: string, use: Use, value: StepValue, forget?: string[]): StepResult | Promise<StepResult> {
    if (use.forgetting) return value;
    const storing = this.#store(name, value, value.members, forget);
    use.storing = storing.catch(() => {});
    return storing;
  }

  /** The grant lists all stored steps, so most need no read. But one that is to run needs a lease that the board has just confirmed. */
  #find(name: string, use: Use): StepResult | Promise<StepResult | undefined> | undefined {
    const isGrantCurrent = this.#granted && !this.mustRead && use.calls === 1;
    if (!isGrantCurrent || !this.lease.isLive) return this.#lookUp(name);
    const isConfirmed = now() - this.#confirmedAt < CONFIRMED_MS;
    return resultIn(this.#granted, name) ?? (isConfirmed ? undefined : this.#lookUp(name));
  }

  /** Reads a step's stored result. The read also shows that the lease still holds. */
  async #lookUp(name: string): Promise<StepResult | undefined> {
    const values = new Map<string, unknown>();
    let after: string | undefined;
    do {
      const call = { query: { name: [name, nameOfMembers(name)], after }, signal: this.lease.job.signal };
      const page = await this.lease.send("GET", "steps", call).catch((error) => this.lease.passOn(error));
      for (const step of page.steps) values.set(step.name, step.value);
      after = page.next;
    } while (after);
    return resultIn(values, name);
  }

  /** Stores a step's value and its members. If the board finds them too large, "too_large" is stored in place of the members. */
  async #store(name: string, capture: StepValue, members: StepResult["members"], forget?: string[]): Promise<StepResult> {
    const steps: Answer[] = [{ name, value: capture.encoded }];
    if (members.length) steps.push({ name: nameOfMembers(name), value: members });
    try {
      // The job's counts go in the same commit, so that no crash keeps a result and loses its cost.
      const answer = await this.journal.withUnsentTotals((totals) => this.lease.sendPart({ steps: { steps, forget, ...totals } }));
      if (!answer.replayed) this.#confirmedAt = now();
      return { value: capture.value, members };
    } catch (error) {
      if (members === "too_large" || !members.length || !hasCode(error, "too_large")) throw error;
      return this.#store(name, capture, "too_large", forget);
    }
  }

  async #forget(name: string, use: Use): Promise<void> {
    this.warnOnce(`several steps named ${name} run side by side, so none is stored and a later attempt runs them again: ${OWN_NAME}`);
    this.pieces.share(name);
    await use.storing;
    await this.lease.sendPart({ steps: { forget: [name, nameOfMembers(name)] } });
  }
}
