// With the option retryForMs, the board decides when a failed item is tried again. Without it, the worker chooses the pause.
// This file checks that option, and tells the user which items wait and until when.
import type { Session } from "./session.js";
import { now } from "./time.js";
import type { Answer, WorkOptions } from "./types.js";

const DAY_MS = 86_400_000;

const after = (ms: number) => `in ${ms / 1000} s, at ${new Date(Date.now() + ms).toTimeString().slice(0, 8)}`;

export const pauseAfter = (attempt: number) => Math.min(500 * 2 ** attempt, 300_000);

export function checkRetryFor({ retryForMs = 0, maxAttempts, retryAfterMs }: WorkOptions): void {
  if (!Number.isInteger(retryForMs) || retryForMs < 0 || retryForMs > DAY_MS) {
    throw new RangeError(`retryForMs must be a whole number from 0 to ${DAY_MS}, a day, as in retryForMs: 30 * 60_000`);
  }
  if (!retryForMs) return;
  if (maxAttempts === 1) throw new RangeError("retryForMs tries a failed item again, which maxAttempts: 1 forbids: leave out maxAttempts");
  if (retryAfterMs !== undefined) throw new RangeError("under retryForMs the board chooses the pauses: leave out retryAfterMs");
}

/** Warns of each namespace whose max_attempts would park an item before retryForMs has passed. */
export function warnOfHardLimits(session: Session, retryForMs: number, namespaces: Answer[]): void {
  for (const { pattern, max_attempts: limit = 0 } of namespaces) {
    let pausedMs = 0;
    for (let attempt = 1; attempt < limit && pausedMs < retryForMs; attempt++) pausedMs += pauseAfter(attempt);
    if (!limit || pausedMs >= retryForMs) continue;
    const effect = `${pattern} parks an item at attempt ${limit}, after pauses of ${pausedMs / 1000} s, which cuts retryForMs short`;
    session.warn(`${effect}: run ${command(session, `board settings '${pattern}:max_attempts=0'`)}`);
  }
}

/** Says what follows a failure, from the board's answer to it. */
export function outlook(session: Session, { key, retry_after_ms: pauseMs = 0 }: Answer, boardRetries: boolean): string {
  const when = after(pauseMs);
  // Without retryForMs, the answer does not say whether the namespace's limit has parked the item.
  if (!boardRetries) return `if attempts are left, it is tried again ${pauseMs ? when : "at once"}`;
  if (!pauseMs) return "it is parked";
  return `it is tried again ${when}; to end the wait, run ${command(session, `retry ${key} --status delayed`)}`;
}

const SLOT_WARNINGS_PER_MINUTE = 3; // In an outage every slot pauses.

/** The board pauses a slot, which runs one job at a time, if its jobs keep failing. Only the first pause after a success gets a warning. */
export class PausedSlots {
  readonly #paused = new Set<number>();
  #minuteEnds = now();
  #inMinute = 0; // The number of slots that have begun to pause in this minute.

  notePause(session: Session, slot: number, message: string): void {
    if (this.#paused.has(slot)) return;
    this.#paused.add(slot);
    if (now() >= this.#minuteEnds) {
      this.#minuteEnds = now() + 60_000;
      this.#inMinute = 0;
    }
    this.#inMinute++;
    if (this.#inMinute > SLOT_WARNINGS_PER_MINUTE) return;
    const isLast = this.#inMinute === SLOT_WARNINGS_PER_MINUTE;
    const others = isLast ? "; further slots that pause in this minute get no warning, but the dashboard shows them" : "";
    session.warn(`slot ${slot}: ${message}${others}`);
  }

  noteSuccess(slot: number): void {
    this.#paused.delete(slot);
  }
}

function command({ board }: Session, words: string): string {
  return `\`raftboard ${words}${board === "default" ? "" : ` -b ${board}`}\``;
}
