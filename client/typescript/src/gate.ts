// A job's wait may give the item back, which ends the lease that the job's steps and posts need. So those tasks pass through a gate.
// A wait closes the gate, and begins only when the running tasks have finished. New tasks are held back until the gate opens again.

type Held = { admit: () => void; reject: (reason: unknown) => void };

export class Gate {
  #running = 0;
  /** The tasks that are held back. It is undefined while the gate is open. */
  #held: Held[] | undefined;
  #onIdle: (() => void) | undefined;

  /** Runs the task. Even a closed gate lets it pass while other tasks run, because one of those may await it. */
  async pass<T>(task: () => Promise<T>): Promise<T> {
    const held = this.#running ? undefined : this.#held;
    // A held task is counted as running by open(), and any other task right here.
    if (held) await new Promise<void>((admit, reject) => held.push({ admit, reject }));
    else this.#running++;
    try {
      return await task();
    } finally {
      if (--this.#running === 0) this.#onIdle?.();
    }
  }

  get holdsTasks(): boolean {
    return Boolean(this.#held?.length);
  }

  close(): void {
    this.#held ??= [];
  }

  /** Returns when no task runs. */
  async idle(): Promise<void> {
    if (this.#running) await new Promise<void>((resolve) => (this.#onIdle = resolve));
  }

  /** Admits the held tasks. They count as running at once, so that the next wait cannot overtake them. */
  open(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    this.#running += held.length;
    for (const { admit } of held) admit();
  }

  /** Rejects the tasks that are held back, so that they never begin. */
  turnAway(reason: unknown): void {
    for (const { reject } of this.#held?.splice(0) ?? []) reject(reason);
    this.#onIdle?.();
  }
}
