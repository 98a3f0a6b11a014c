// Sends what a job emits. The pieces of one attempt go in order, with one request at a time, so that a repeat cannot overtake another.
import { AsyncLocalStorage } from "node:async_hooks";
import { comesFromFailedStep, runningStepsOf, stepOfPiece } from "./context.js";
import { failure, hasCode, isTransient } from "./errors.js";
import { describeLostGetters } from "./getters.js";
import { Encoded, encode, encoding } from "./json.js";
import type { JobLease } from "./lease.js";
import { excuse } from "./unawaited.js";

const HOLD_MS = 25;
const MAX_PIECE_BYTES = 64 << 10; // As boardpb.MaxPieceBytes.
const MAX_PIECE_DEPTH = 64; // As state.MaxDepth.
const MAX_PART_PIECES = 1024;
/** Half of what the board takes in a part, so that a part also fits a request beside others. */
const MAX_PART_BYTES = 256 << 10;
const MAX_UNSENT_BYTES = 8 << 20;
/** What a piece costs beside its value and the name of its step. */
const OVERHEAD_BYTES = 32;
const QUOTES = 2;
const STRAY_ADVICE =
  "the job has emitted in the context of a step that has failed, so readers get a gap instead: " +
  "call job.emitter() in each step, and emit with what that returns";

/** What stands in the place of a value: readers drop the step's pieces, or learn that some are missing, or both. */
type Signal = { reset?: true; lost?: true };
/** It has `json` or a `signal`. `bytes` is the size of the first. `number` counts the attempt's pieces, up to this one. */
type Piece = { step: string; json?: string; signal?: Signal; bytes: number; number: number };

const costOf = ({ step, bytes }: Piece) => bytes + Buffer.byteLength(step) + OVERHEAD_BYTES;
const isText = (json: string | undefined): json is string => Boolean(json?.startsWith('"'));

/** Holds the pieces of all of a worker's jobs until the same moment, so that they share one request and one commit. */
export class PieceTimer {
  readonly #due = new Set<() => void>();

  add(send: () => void): void {
    if (!this.#due.size) setTimeout(this.#fire, HOLD_MS);
    this.#due.add(send);
  }

  readonly #fire = () => {
    const due = [...this.#due];
    this.#due.clear();
    for (const send of due) send();
  };
}

export class Pieces {
  readonly #unsent: Piece[] = [];
  /** It includes the pieces that are on their way. */
  #unsentBytes = 0;
  #count = 0;
  /** The number of the last piece for which the board has answered. */
  #answered = 0;
  #sending: Promise<void> | undefined;
  /** The steps that have emitted since they began. */
  readonly #emitters = new Set<string>();
  /** Those among them that have a gap. */
  readonly #gapped = new Set<string>();
  /** The names whose calls have overlapped. Readers could not tell their pieces apart. */
  readonly #shared = new Set<string>();
  /** By step, the first half of a surrogate pair with which its last text has ended. JSON cannot carry that alone. */
  readonly #halves = new Map<string, string>();
  /** The board has refused pieces, and the job has yet to hear of it. */
  #refusal: unknown;
  /** The worker has given up on the cluster while pieces were on their way. */
  #outage: unknown;
  #closed = false;
  #hasEmitted = false;

  constructor(
    private readonly lease: JobLease,
    private readonly timer: PieceTimer,
    private readonly warn: (message: string) => void,
  ) {}

  /** Returns an emit that belongs to the caller's step, in whatever context it is called. */
  emitter(): (value: unknown) => void {
    const isBound = !comesFromFailedStep(this.lease);
    return AsyncLocalStorage.bind((value: unknown) => this.emit(value, isBound));
  }

  /** `isBound` says that the job has chosen the caller's context, which a limiter's task merely inherits. */
  emit(value: unknown, isBound = false): void {
    this.#hasEmitted = true;
    // An attempt that has lost its item has no readers. An error would end the process if it came from a stream's callback.
    if (this.lease.loss || this.#outage) return;
    if (this.#closed) {
      const isExpected = isBound || this.lease.job.signal.aborted;
      if (!isExpected) this.warn("the job has emitted after its attempt had ended, so no reader gets that");
      return;
    }
    const step = stepOfPiece(this.lease);
    if (step === undefined) {
      if (!isBound) this.#loseStray();
    } else if (this.#shared.has(step)) this.#addGap(step);
    else this.#addValue(step, value);
  }

  /** A piece in the context of a failed step may be its leftover. But a limiter may also run any other code of the job there. */
  #loseStray(): void {
    for (const step of ["", ...runningStepsOf(this.lease)]) this.#addGap(step);
    if (!this.lease.job.signal.aborted) this.warn(STRAY_ADVICE);
  }

  #addGap(step: string): void {
    if (this.#gapped.has(step)) return;
    this.#gapped.add(step);
    this.#add(step, undefined, { lost: true });
  }

  #addValue(step: string, value: unknown): void {
    this.#throwRefusal();
    const half = this.#halves.get(step) ?? "";
    const text = typeof value === "string" ? half + value : undefined;
    const nextHalf = text && /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(-1) : "";
    const json = encodePiece(nextHalf ? text?.slice(0, -1) : (text ?? value));
    if (this.#unsentBytes > MAX_UNSENT_BYTES) {
      const message = `nothing was emitted, because more than ${MAX_UNSENT_BYTES} bytes of this job's pieces have yet to reach the board`;
      throw failure("limit_pieces", message, "emit less at once, and check that the nodes run");
    }
    if (text === undefined) this.#endText(step);
    if (nextHalf) this.#halves.set(step, nextHalf);
    else this.#halves.delete(step);
    if (json !== '""') this.#add(step, json);
  }

  #throwRefusal(): void {
    const refusal = this.#refusal;
    this.#refusal = undefined;
    if (!refusal) return;
    excuse(refusal);
    throw refusal;
  }

  #add(step: string, json?: string, signal?: Signal): void {
    const piece = { step, json, signal, bytes: Buffer.byteLength(json ?? ""), number: ++this.#count };
    if (json || signal?.lost) this.#emitters.add(step);
    const last = this.#unsent.at(-1);
    const continuesLast = last?.step === step && isText(last.json) && isText(json);
    if (continuesLast && last.bytes + piece.bytes - QUOTES <= MAX_PIECE_BYTES) {
      last.json = last.json?.slice(0, -1) + json.slice(1);
      last.bytes += piece.bytes - QUOTES;
      last.number = piece.number;
      this.#unsentBytes += piece.bytes - QUOTES;
    } else {
      this.#unsent.push(piece);
      this.#unsentBytes += costOf(piece);
    }
    this.timer.add(this.#sendDue);
  }

  /** A half that gets no other becomes the replacement character, as in any decoder. */
  #endText(step: string): void {
    if (this.#halves.delete(step)) this.#add(step, '"\ufffd"');
  }

  /** Call it when the function of a step has returned, and store the step afterwards. It returns nothing if the job has never emitted. */
  endStep(step: string): Promise<void> | undefined {
    // The step may lack pieces. If the attempt's ending is refused, the next attempt would skip the step, and readers never get them.
    if (this.#closed && this.#hasEmitted) throw failure("no_lease", `the job has ended before its step ${step}`, "stop the work");
    this.#endText(step);
    return this.#count ? this.flush() : undefined;
  }

  /** Call it when calls of a name overlap. */
  share(step: string): void {
    this.#shared.add(step);
  }

  /** Tells readers to drop what a step has emitted. If its name is shared, some of that may count, so a gap takes its place. */
  reset(step: string): void {
    const isShared = this.#shared.has(step);
    this.#halves.delete(step);
    if (!isShared) this.#gapped.delete(step);
    if (this.#emitters.delete(step) && !this.#closed) this.#add(step, undefined, isShared ? { reset: true, lost: true } : { reset: true });
  }

  /**
   * Returns when the board has answered for all that was emitted before the call. After an outage it throws, because a step or result
   * that was stored without its pieces would leave readers with a part, and no sign of that.
   */
  async flush(): Promise<void> {
    for (const count = this.#count; this.#answered < count;) await this.#send();
    if (this.#outage) throw this.#outage;
  }

  /** Takes no more pieces, and sends those that it has. It returns nothing if the job has never emitted. */
  close(): Promise<void> | undefined {
    for (const step of runningStepsOf(this.lease)) this.reset(step); // It has lost a race, and has no part in the result.
    for (const step of [...this.#halves.keys()]) this.#endText(step);
    this.#closed = true;
    return this.#count ? this.flush() : undefined;
  }

  /** The attempt is over, so what is unsent has no readers. */
  discard(): void {
    this.#closed = true;
    this.#unsent.length = 0;
    this.#answered = this.#count;
  }

  readonly #sendDue = () => void this.flush().catch(() => {}); // The job's next step or its ending meets the same error.

  #send(): Promise<void> {
    this.#sending ??= this.#sendPart(this.#takePart()).finally(() => (this.#sending = undefined));
    return this.#sending;
  }

  /** Resets go apart from values, because the board may refuse those, and a reader must still drop what has failed. */
  #takePart(): Piece[] {
    const isReset = !this.#unsent[0]?.json;
    let bytes = 0;
    const end = this.#unsent.findIndex((piece, index) => {
      bytes += costOf(piece);
      return index === MAX_PART_PIECES || bytes > MAX_PART_BYTES || !piece.json !== isReset;
    });
    return this.#unsent.splice(0, end < 0 ? Infinity : end);
  }

  /** It never throws. */
  async #sendPart(part: Piece[]): Promise<void> {
    const pieces = part.map(({ step, json, signal }) => (json ? { step, value: new Encoded(json) } : { step, ...signal }));
    const readersKnow = await this.#deliver(pieces);
    if (!readersKnow) await this.#deliver([...new Set(part.map(({ step }) => step))].map((step) => ({ step, lost: true })));
    for (const piece of part) this.#unsentBytes -= costOf(piece);
    this.#answered = Math.max(this.#answered, part.at(-1)?.number ?? 0);
  }

  /** Returns whether readers get the pieces or a gap. A full board and a hook leave one, but a proxy does not. */
  async #deliver(pieces: object[]): Promise<boolean> {
    try {
      if (!this.lease.loss && !this.#outage) await this.lease.sendPart({ emit: pieces }, { isExpendable: true });
      return true;
    } catch (error) {
      this.#noteFailure(error);
      return hasCode(error, "limit_board_bytes") || (hasCode(error, "forbidden") && error.details.field === "hook");
    }
  }

  #noteFailure(error: unknown): void {
    if (this.lease.loss) return;
    if (isTransient(error)) {
      this.#outage = error;
      return;
    }
    this.#refusal ??= error;
    this.lease.session.warnSeldom("pieces", `${this.lease.grant.key}: the board has refused pieces, so readers lack them: ${error}`);
  }
}

function encodePiece(value: unknown): string {
  const json = encoding("the piece", () => encode(value, "the piece"));
  const lostGetters = describeLostGetters(value, "value");
  if (lostGetters) throw failure("bad_encoding", "nothing was emitted", lostGetters);
  const bytes = Buffer.byteLength(json);
  if (bytes > MAX_PIECE_BYTES) {
    throw failure("too_large", `the piece has ${bytes} bytes as JSON, and the limit is ${MAX_PIECE_BYTES}`, "emit it in several pieces");
  }
  // The board would refuse it together with its neighbours, after this call has returned, and leave readers no gap.
  if (depthOf(json) > MAX_PIECE_DEPTH) throw failure("bad_encoding", `the piece is nested deeper than ${MAX_PIECE_DEPTH}`, "flatten it");
  return json;
}

function depthOf(json: string): number {
  if (json.startsWith('"')) return 0;
  let depth = 0;
  let deepest = 0;
  for (const [token] of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]/g)) {
    if (token === "[" || token === "{") deepest = Math.max(deepest, ++depth);
    else if (token === "]" || token === "}") depth--;
  }
  return deepest;
}
