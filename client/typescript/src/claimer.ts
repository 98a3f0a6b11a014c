// Gets items for a worker's idle slots. A board limits waiting requests, so only one slot waits there, and it wakes the others.
import type { Granted, Slot } from "./attempt.js";
import { hasCode } from "./errors.js";
import type { Loops } from "./loops.js";
import type { Sync } from "./sync.js";
import { now, pause } from "./time.js";
import type { Answer } from "./types.js";

const WAIT_MS = 600_000;
const PASSED_OVER_MS = 2000; // The longest pause after a claim without an item. The reason may go away sooner than the board expects.
/** A slot that has found an item wakes so many others. A burst then fills all slots in a few requests, and a lone item wakes few. */
const WOKEN_BY_AN_ITEM = 4;

type Asked = Granted & { noMore: Answer };

/** The board passes over a slot whose jobs fail. It then rests, so that a healthier slot can wait for an item meanwhile. */
const mustRest = ({ field }: Answer) => field === "left_to_other_slots" || field === "slot_paused";
const isSettled = ({ grants, noMore }: Asked) => grants.length > 0 || mustRest(noMore);

export class Claimer {
  readonly #asleep: (() => void)[] = [];
  #hasWaiter = false;

  /** `beforeWait` is called when the queue has no item for the worker. */
  constructor(
    private readonly sync: Sync,
    private readonly loops: Loops,
    private readonly draining: AbortSignal,
    private readonly beforeWait: () => Promise<void>,
  ) {}

  /** Returns nothing if the slot was passed over. It throws once the worker drains. */
  async acquire(slot: Slot): Promise<Granted | undefined> {
    let asked: Asked | undefined;
    try {
      asked = await this.#ask(slot, 0);
      while (!isSettled(asked)) {
        await this.beforeWait();
        asked = await (this.#hasWaiter ? this.#sleep(slot) : this.#wait(slot));
      }
    } finally {
      // A slot that leaves without an item wakes one too, because some idle slot must wait at the board.
      if (!this.#hasWaiter) this.#wake(asked?.grants.length ? WOKEN_BY_AN_ITEM : 1);
    }
    if (asked.grants.length) return asked;
    await this.#rest(asked);
    return undefined;
  }

  async #sleep(slot: Slot): Promise<Asked> {
    await new Promise<void>((wake) => this.#asleep.push(wake));
    return this.#ask(slot, 0);
  }

  #wake(count: number): void {
    for (const wake of this.#asleep.splice(-count)) wake(); // The loops of the slots that slept last are the least likely to have ended.
  }

  async #wait(slot: Slot): Promise<Asked> {
    this.#hasWaiter = true;
    try {
      while (true) {
        const asked = await this.#ask(slot, WAIT_MS);
        if (isSettled(asked)) return asked;
        await this.#rest(asked);
      }
    } finally {
      this.#hasWaiter = false;
    }
  }

  #rest({ noMore }: Asked): Promise<unknown> {
    return pause(Math.min(noMore.retry_after_ms ?? 100, PASSED_OVER_MS), this.draining);
  }

  async #ask(slot: Slot, waitMs: number): Promise<Asked> {
    this.draining.throwIfAborted();
    const isNewLoop = !slot.loop;
    const loop = slot.loop ?? (await this.loops.openFor(slot));
    const askedAt = now();
    const part = { loop, claim: slot.size, slot: slot.number };
    // Draining aborts only a long poll. Any other aborted claim could still take effect after the loop was cleaned up.
    // A long poll needs an idempotency key more than a plain claim, with which the slot begins again after an error.
    const { claims: grants = [], no_more: noMore = {} } = await (waitMs
      ? this.sync.sendAlone(part, { waitMs, signal: this.draining, persists: () => true, hasWayWithFewerKeys: true })
      : this.sync.send(part, () => !this.draining.aborted, loop));
    if (grants.length || !noMore.code) return { grants, noMore, askedAt };
    const refusal = this.sync.refusal(noMore);
    const hasExpired = !isNewLoop && hasCode(refusal, "loop_ended", "not_found") && noMore.loop;
    if (!hasExpired) throw refusal;
    this.loops.forget(slot);
    return this.#ask(slot, waitMs);
  }
}
