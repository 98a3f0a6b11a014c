// Sends what a worker's jobs have ready, such as results, failures and steps, in one request of the route sync. Each of these is a part.
// A request goes at once, and what becomes ready meanwhile goes in the next. So a lone job never waits for company.
import { hasCode, RaftboardError } from "./errors.js";
import { encode } from "./json.js";
import { BEST_EFFORT, type Call, type Session } from "./session.js";
import type { Answer } from "./types.js";

export const MAX_PARTS = 256;
/** The board takes so many endings, steps and claimed items in one request. */
const MAX_OPERATIONS = 512;
/** In UTF-8, so many characters stay below the megabyte to which many proxies limit a request. A longer part goes alone. */
const MAX_LENGTH = 300_000;
/** A request holds back the next for at most this long, so that a large result or a slow hook does not stall the other jobs. */
const HOLD_MS = 100;
const MAX_IN_FLIGHT = 4;
/** A node's hook may take this long for each part, and may get them one after the other. */
const HOOK_MS = 1000;
/** A node or a proxy refuses a whole request with these codes, although only one part, or their sum, may be the cause. */
const CAUSED_BY_CONTENT = ["too_large", "bad_encoding", "bad_request"];

/** The board grants an item with files only if the claim has the header raftboard-attachments, which promises to fetch them. */
export const CLAIM_HEADERS = { "raftboard-attachments": "true", "raftboard-lean-grants": "true" };

type Part = {
  text: string;
  operations: number;
  /** The loop for which the part claims items, if it does. */
  loop: string | undefined;
  /** It is an ending or a step, as opposed to a report or the claim of an idle slot. */
  isWork: boolean;
  persists: () => boolean;
  resolve: (outcome: Answer) => void;
  reject: (error: unknown) => void;
};

/** What a Sync needs of its worker. */
export interface SyncHost {
  /** The members that each request has beside its parts, as JSON without the braces. */
  members(): string;
  /** How many jobs run. */
  running(): number;
  /** Gets each answer before the parts get their outcomes. */
  onAnswer(answer: Answer): void;
  /** Keeps the leases of these loops alive until the returned function is called. */
  keepAlive(loops: string[]): () => void;
}

export class Sync {
  readonly #ready: Part[] = [];
  #readyLength = 0;
  #inFlight = 0;
  /** The requests for whose answers the ready parts wait. One without work is not among them, because a lone job would wait for it. */
  readonly #holding = new Set<Part[]>();
  #isScheduled = false;

  constructor(
    readonly session: Session,
    private readonly host: SyncHost,
  ) {}

  /**
   * Returns the part's outcome, or throws its refusal. In an outage, a request is repeated for as long as one of its parts persists.
   * `loop` is the one for which the part claims.
   */
  send(part: Answer, persists: () => boolean, loop?: string): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const queued = partOf(part, persists, loop, resolve, reject);
      this.#ready.push(queued);
      this.#readyLength += queued.text.length;
      const isLastJob = part.complete && this.host.running() === 1;
      if (isLastJob) this.#flush();
      else this.#schedule();
    });
  }

  /** Sends a part in a request of its own, which waits for no other. */
  sendAlone(part: Answer, call: Call = BEST_EFFORT): Promise<Answer> {
    return new Promise((resolve, reject) => {
      void this.#exchange([partOf(part, () => false, part.loop, resolve, reject)], call);
    });
  }

  /** The request leaves once the jobs that can run now have run, since they often end in the same turn of the event loop. */
  #schedule(): void {
    if (this.#isScheduled || !this.#maySend()) return;
    this.#isScheduled = true;
    setImmediate(this.#flush);
  }

  #maySend(): boolean {
    if (!this.#ready.length || this.#inFlight === MAX_IN_FLIGHT) return false;
    const isFull = this.#ready.length >= MAX_PARTS || this.#readyLength >= MAX_LENGTH; // It could not gain by waiting.
    return isFull || !this.#holding.size;
  }

  readonly #flush = () => {
    this.#isScheduled = false;
    while (this.#maySend()) void this.#sendTogether(this.#takeRequest());
  };

  async #sendTogether(parts: Part[]): Promise<void> {
    const stopHolding = () => {
      this.#holding.delete(parts);
      this.#schedule();
    };
    this.#inFlight++;
    if (parts.some((part) => part.isWork)) this.#holding.add(parts);
    const timer = setTimeout(stopHolding, HOLD_MS);
    await this.#exchange(parts, callFor(parts));
    clearTimeout(timer);
    this.#inFlight--;
    stopHolding();
  }

  #takeRequest(): Part[] {
    let count = 0;
    let length = 0;
    let operations = 0;
    for (const part of this.#ready) {
      operations += part.operations;
      const isOver = count === MAX_PARTS || operations > MAX_OPERATIONS || length + part.text.length > MAX_LENGTH;
      if (count && isOver) break;
      count++;
      length += part.text.length;
    }
    this.#readyLength -= length;
    return this.#ready.splice(0, count);
  }

  /** Settles every part, and so never throws. */
  async #exchange(parts: Part[], call: Call): Promise<void> {
    try {
      const wait = call.waitMs ? `,"wait_ms":${call.waitMs}` : "";
      const body = Buffer.from(`{${this.host.members()}${wait},"parts":[${parts.map((part) => part.text).join()}]}`);
      // On a slow link, the new leases could run out while their inputs arrive.
      const whileArriving = () => this.host.keepAlive(parts.flatMap((part) => part.loop ?? []));
      const answer = await this.session.send("POST", "sync", { ...call, body, headers: CLAIM_HEADERS, whileArriving });
      this.host.onAnswer(answer);
      parts.forEach((part, index) => {
        const outcome = answer.parts[index];
        if (outcome.status) part.reject(this.refusal(outcome));
        else part.resolve(outcome);
      });
    } catch (error) {
      const mayPassAlone = parts.length > 1 && hasCode(error, ...CAUSED_BY_CONTENT);
      if (mayPassAlone) await Promise.all(parts.map((part) => this.#exchange([part], callFor([part]))));
      else for (const part of parts) part.reject(error);
    }
  }

  /** The error that a call of its own would have thrown for this refusal. */
  refusal(outcome: Answer): unknown {
    return this.session.explained(new RaftboardError(outcome));
  }
}

function callFor(parts: Part[]): Call {
  const persists = () => parts.some((part) => part.persists());
  return persists() ? { persists, busyMs: HOOK_MS * parts.filter((part) => part.isWork).length } : BEST_EFFORT;
}

function partOf(
  part: Answer,
  persists: Part["persists"],
  loop: string | undefined,
  resolve: Part["resolve"],
  reject: Part["reject"],
): Part {
  const claims = part.claim ?? 0;
  const isWork = Boolean(part.lease) && !part.report;
  return { text: encode(part, "body"), operations: 1 + claims, loop: claims ? loop : undefined, isWork, persists, resolve, reject };
}
