import { setTimeout } from "node:timers/promises";

export const now = () => performance.now();

/** The jitter keeps many clients from returning at the same moment. */
export const backoff = (failures: number) => Math.min(50 * 2 ** failures, 1000) * (0.5 + Math.random() / 2);

/** Ends early, without an error, when the signal aborts. */
export const pause = (ms: number, signal?: AbortSignal) => setTimeout(ms, undefined, { signal }).catch(() => {});

/** Runs a task after each pause, until the signal aborts. */
export async function every(ms: number, signal: AbortSignal, task: () => Promise<unknown>): Promise<void> {
  for (await pause(ms, signal); !signal.aborted; await pause(ms, signal)) await task();
}

/** Lets a number of tasks run at once, and the others in the order of their arrival. */
export class Turns {
  readonly #line: (() => void)[] = [];

  constructor(private free: number) {}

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
