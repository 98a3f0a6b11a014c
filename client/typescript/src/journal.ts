// A Journal collects the log, the progress and the counts of one attempt, and a worker's Reporter sends them to the board as reports.
// A report gives output with its offset and counts as totals, so sending one twice does no harm.
import { inspect } from "node:util";
import { hasCode, isTransient } from "./errors.js";
import { masked, secretsIn } from "./masking.js";
import type { Session } from "./session.js";
import type { Sync } from "./sync.js";
import { now } from "./time.js";
import type { Answer } from "./types.js";

const TAIL_BYTES = 32 << 10;
const LINE_BYTES = 512;
const REQUEST_BYTES = 512 << 10;
const MAX_COUNT_NAMES = 16;
const LAST_COUNTS_MS = 60_000;
const NO_BYTES: Buffer = Buffer.alloc(0);
const EXAMPLE = 'as in job.count("usd", 0.02)';

/** Keeps the secrets of the environment, and the client's token, out of an attempt's text. */
export class Mask {
  /** The credential of a scoped job. */
  jobToken = "";
  #secrets: string[] | undefined;

  constructor(private readonly session: Session) {}

  bytes(text: string): Buffer {
    this.#secrets ??= secretsIn(process.env);
    return Buffer.from(masked(text, [...this.#secrets, this.session.access.token ?? "", this.jobToken]));
  }

  /** Returns a short text without secrets. It masks before it cuts, or the start of a secret would stay. */
  line(text: string): string {
    return new TextDecoder().decode(this.bytes(text).subarray(0, LINE_BYTES), { stream: true });
  }
}

export class Journal {
  readonly counts = new Map<string, number>();
  unsent = NO_BYTES;
  hasRefusedCount = false;
  readonly mask: Mask;
  #progress: string | undefined;
  #printed = 0; // The bytes of the whole log so far. `unsent` is the end of that log.
  #printedAt = 0;
  #changes = 0; // Rises with each change, so that a report can tell whether it is still the newest.
  #additions = 0; // Rises with each addition to a count.
  #additionsSent = 0; // What #additions was when the last delivered report was made.
  #closed = false;

  constructor(
    readonly lease: string,
    readonly reporter: Reporter,
  ) {
    this.mask = new Mask(reporter.sync.session);
  }

  log(text: string): void {
    const data = this.mask.bytes(`${text}\n`);
    this.unsent = Buffer.concat([this.unsent, data.subarray(-TAIL_BYTES)]).subarray(-TAIL_BYTES);
    this.#printed += data.length;
    this.#printedAt = now();
    this.#changed();
  }

  progress(state: unknown): void {
    this.#progress = this.mask.line(typeof state === "string" ? state : inspect(state, { breakLength: Infinity, compact: true }));
    this.#changed();
  }

  count(name: string, amount: number | undefined): void {
    try {
      this.#add(name, amount);
    } catch (refusal) {
      this.hasRefusedCount = true;
      throw refusal;
    }
  }

  #add(name: string, amount: number | undefined): void {
    if (typeof name !== "string" || !/^[\w.-]{1,32}$/.test(name)) {
      throw new RangeError(`${inspect(name)} cannot name a count: use 1 to 32 letters, digits, ".", "-" and "_", ${EXAMPLE}`);
    }
    if (amount === undefined) return;
    const total = (this.counts.get(name) ?? 0) + Number(amount);
    if (!Number.isFinite(amount) || amount < 0 || total > 1e15) {
      throw new RangeError(`${name} is ${inspect(amount)}: count a number from 0 to 1e15, ${EXAMPLE}`);
    }
    if (!this.counts.has(name) && this.counts.size === MAX_COUNT_NAMES) throw new RangeError(`use at most ${MAX_COUNT_NAMES} counts`);
    this.counts.set(name, total);
    this.#additions++;
    this.#changed();
  }

  /** Returns the counts for a report. The board never lowers a count that `rising` lists, so reports may arrive in any order. */
  #totals(): Answer {
    const rising = this.counts.size ? [...this.counts.keys()] : undefined;
    return { counts: Object.fromEntries(this.counts), rising };
  }

  /** Gives `commit` the totals that the board may lack, if there are any. */
  withUnsentTotals(commit: (totals?: Answer) => Promise<Answer>): Promise<Answer> {
    return commit(this.#additions > this.#additionsSent ? this.#totals() : undefined);
  }

  close(): void {
    if (!this.#closed && this.#printed) this.#changed();
    this.#closed = true;
  }

  /**
   * Returns the report to send with the attempt's ending. If the answer to an earlier report arrives later, the journal becomes due again.
   */
  lastReport(): ReturnType<Journal["report"]> | undefined {
    this.close();
    return this.reporter.due.has(this) ? this.report() : undefined;
  }

  #changed(): void {
    this.#changes++;
    this.reporter.due.add(this);
  }

  /** Returns a report, and a function to call when the board has taken it. */
  report(): { json: Answer; delivered: () => void } {
    const changes = this.#changes;
    const additions = this.#additions;
    const end = this.#printed;
    const json: Answer = { progress: this.#progress, ...this.#totals(), last: this.#closed };
    if (this.unsent.length) json.output = [{ offset: end - this.unsent.length, data: this.unsent.toString("base64") }];
    if (end) json.quiet_ms = Math.ceil(now() - this.#printedAt);
    const delivered = () => {
      const printedSinceReport = this.#printed - end;
      this.unsent = this.unsent.subarray(Math.max(this.unsent.length - printedSinceReport, 0));
      this.#additionsSent = additions;
      // A journal that has changed since the report stays due, but goes to the back of the line.
      this.reporter.due.delete(this);
      if (this.#changes > changes) this.reporter.due.add(this);
    };
    return { json, delivered };
  }
}

/** Sends the journals of a worker's attempts, a bounded number at a time. */
export class Reporter {
  /** The journals with unsent changes. The one that has waited longest comes first. */
  readonly due = new Set<Journal>();

  constructor(readonly sync: Sync) {}

  /** Returns when the reports have been sent, or when the signal aborts. */
  async sendDue(signal: AbortSignal): Promise<void> {
    if (!this.due.size) return;
    const { promise: aborted, resolve } = Promise.withResolvers();
    signal.addEventListener("abort", resolve);
    await Promise.race([this.#send((part) => this.sync.send(part, () => false)), aborted]);
    signal.removeEventListener("abort", resolve);
  }

  /** Returns false if an outage has kept a report from the board. */
  async #send(send: (part: Answer) => Promise<Answer>): Promise<boolean> {
    let room = REQUEST_BYTES;
    const journals = [...this.due].filter((journal) => {
      room -= journal.unsent.length + LINE_BYTES;
      return room > 0;
    });
    const sendOne = async (journal: Journal) => {
      const { json, delivered } = journal.report();
      try {
        await send({ lease: journal.lease, report: json });
      } catch (error) {
        if (isTransient(error)) return false;
        const isPurged = hasCode(error, "not_found"); // Such an item needs no log.
        if (!isPurged) this.sync.session.warnSeldom("report", `the board did not take the log or counts of a job: ${error}`);
      }
      delivered();
      return true;
    };
    return (await Promise.all(journals.map(sendOne))).every(Boolean);
  }

  /** Sends what is left when the worker ends. In an outage it tries longer for counts than for logs, because queue budgets need them. */
  async flush(mayWait: () => boolean): Promise<void> {
    const deadline = now() + ([...this.due].some((journal) => journal.counts.size) ? LAST_COUNTS_MS : 0);
    const persists = () => now() < deadline && mayWait();
    while (this.due.size) {
      if (await this.#send((part) => this.sync.send(part, persists))) continue;
      return this.sync.session.warn("the last logs and counts of some attempts have not reached the board, so its sums may lack them");
    }
  }
}
