// A lane is a series of idempotency keys that one call at a time uses. The board keeps only the newest, so a client never runs out.
import { randomBytes } from "node:crypto";

export interface Lane {
  name: string;
  counter: number;
  /** A request of this lane got no answer. If it arrives late, only the board's record of the lane stops it, so close keeps the lane. */
  unanswered?: boolean;
}

/** The lane of one call. It is the last of the free ones, or a new one. */
export class HeldLane {
  #lane: Lane;

  constructor(private readonly free: Lane[]) {
    this.#lane = this.#take();
  }

  #take(): Lane {
    return this.free.pop() ?? { name: `lane:${randomBytes(12).toString("hex")}:`, counter: 0 };
  }

  nextKey(): string {
    return this.#lane.name + (++this.#lane.counter).toString(16).padStart(12, "0");
  }

  noteUnanswered(): void {
    this.#lane.unanswered = true;
  }

  /** The board has no room for this lane, but may have for another. Returns a key of that. */
  change(): string {
    this.free.unshift(this.#lane);
    this.#lane = this.#take();
    return this.nextKey();
  }

  release(): void {
    this.free.push(this.#lane);
  }
}
