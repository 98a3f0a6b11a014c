// A monotonic clock, pauses, and a limit on concurrent tasks.
import { setTimeout } from "node:timers/promises";

export const now = () => performance.now();

/** The jitter keeps many clients from returning at the same moment. */
export const backoff = (failures: number) => Math.min(50 * 2 ** failures, 1000) * (0.5 + Math.random() / 2);

/** Ends early, and gives false, when the signal aborts. */
export const pause = (ms: number, signal?: AbortSignal) => setTimeout(ms, true, { signal }).catch(() => false);

/** Lets a number of tasks run at once, and the others in the order of their arrival. */
export class Semaphore {
  readonly #line: (() => void)[] = [];

  constructor(public free: number) {}

  async take<T>(task: () => Promise<T>): Promise<T> {
    if (this.free-- <= 0) await new Promise<void>((resolve) => this.#line.push(resolve));
    try {
      return await task();
    } finally {
      this.free++;
      this.#line.shift()?.();
    }
  }
}
