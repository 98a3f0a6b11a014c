// Lets a wait begin only when the steps and posts of its job have finished, and holds back new ones from then on.

type Held = { admit: () => void; reject: (reason: unknown) => void };

export class Gate {
  #running = 0;
  #held: Held[] | undefined;
  #onIdle: (() => void) | undefined;

  /** No task is held back while others run, because one of those may await it. */
  async pass<T>(task: () => Promise<T>): Promise<T> {
    const held = this.#running ? undefined : this.#held;
    if (held) await new Promise<void>((admit, reject) => held.push({ admit, reject }));
    else this.#running++;
    try {
      return await task();
    } finally {
      if (--this.#running === 0) this.#onIdle?.();
    }
  }

  /** Returns when nothing runs. */
  async close(): Promise<void> {
    this.#held ??= [];
    if (this.#running) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }

  /** The tasks count as running at once, so that the next wait cannot overtake them. */
  open(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.#running += held.length;
    for (const { admit } of held) admit();
  }

  /** The tasks that are held back never begin. */
  turnAway(reason: unknown): void {
    for (const { reject } of this.#held?.splice(0) ?? []) reject(reason);
    this.#onIdle?.();
  }
}
