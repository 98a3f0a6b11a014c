// Notices the steps and waits that a job leaves behind, and keeps their errors from ending the process.

/** `justBegun` means that the job has neither waited for anything since the call, nor handed the step to a Promise.race. */
type Pending = { name: string; justBegun: boolean };

/** The errors whose unhandled rejection must not end the process, each with the function to call instead. */
const excused = new WeakMap<object, (() => void) | undefined>();

/** A promise that knows whether it is awaited, because `await` calls the `then` of a subclass. Its rejection never counts as unhandled. */
export class WatchedPromise<T> extends Promise<T> {
  isAwaited = false;

  static override get [Symbol.species]() {
    return Promise;
  }

  static of<T>(outcome: Promise<T>): WatchedPromise<T> {
    const watched = new WatchedPromise<T>((resolve) => resolve(outcome));
    Promise.prototype.then.call(watched, undefined, () => {});
    return watched;
  }

  // biome-ignore lint/suspicious/noThenProperty: the object is a promise.
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true;
    return super.then(onValue, onError);
  }
}

/** Tracks the running steps of one job, to tell whether the job has returned without awaiting one. */
export class PendingSteps {
  jobEnded = false;
  readonly #pending = new Set<Pending>();

  watch(name: string, step: Promise<unknown>): void {
    const call = { name, justBegun: true };
    this.#pending.add(call);
    step.then(
      () => this.#pending.delete(call),
      (error) => {
        this.#pending.delete(call);
        if (this.jobEnded) excuse(error);
      },
    );
    queueMicrotask(() => process.nextTick(() => (call.justBegun = false))); // This runs after all promises that are ready.
    // A job that races the step against a passed deadline also returns at once, which is no mistake. To notice such a race,
    // the step gets a `then` of its own: Promise.race calls it, and `await` does not.
    const noticingThen: typeof step.then = (onValue, onError) => {
      call.justBegun = false;
      return Promise.prototype.then.call(step, onValue, onError) as Promise<never>;
    };
    // biome-ignore lint/suspicious/noThenProperty: the object is a promise.
    Object.defineProperty(step, "then", { value: noticingThen, writable: true, configurable: true });
  }

  /** Describes a step that still runs. Unless the mistake is `certain`, that step may have lost a race. */
  leftBehind(): { message: string; certain: boolean } | undefined {
    const calls = [...this.#pending];
    const call = calls.find((one) => one.justBegun) ?? calls[0];
    if (!call) return undefined;
    const fix =
      "await it, and replace list.forEach(async …) by await Promise.all(list.map(async …)); " +
      "after Promise.race or Promise.any, await Promise.allSettled of the others";
    const exception = call.justBegun ? "" : "unless it has lost a Promise.race, ";
    return { message: `the job returned while its step ${call.name} was still running: ${exception}${fix}`, certain: call.justBegun };
  }
}

/**
 * Keeps an unhandled rejection with this error from ending the process, and calls `instead`. A step that outlives its job must reject,
 * so that its caller's `finally` runs. But in list.forEach(async …), that rejects a promise to which nobody can attach a handler.
 */
export function excuse(error: unknown, instead?: () => void): void {
  if (typeof error !== "object" || !error) return;
  excused.set(error, instead);
  process.off("unhandledRejection", onUnhandled).on("unhandledRejection", onUnhandled);
}

function onUnhandled(error: unknown): void {
  const programHandlesIt = process.listenerCount("unhandledRejection") > 1;
  // A call that job.signal has aborted gives the signal's reason as its cause.
  const ours = [error, (error as Error | undefined)?.cause].find((one) => excused.has(one as object));
  if (ours) excused.get(ours)?.();
  if (ours || programHandlesIt) return;
  process.off("unhandledRejection", onUnhandled);
  Promise.reject(error); // Node.js now treats it as if this listener had never existed.
}
