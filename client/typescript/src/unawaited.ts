// Notices the steps and waits that a job leaves behind, and keeps their errors from ending the process.

export const AWAIT_THE_CALL =
  "await it, replace list.forEach(async …) by await Promise.all(list.map(async …)), " +
  "and give a Promise.race or Promise.any the steps themselves, or put it inside one step";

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
  /** Promise.all stops waiting for its other branches when one fails, so it is no mistake if they go on. */
  hasFailure = false;
  readonly #names = new Map<Promise<unknown>, string>();

  watch(name: string, step: Promise<unknown>): void {
    this.#names.set(step, name);
    step.then(
      () => this.#names.delete(step),
      (error) => {
        this.#names.clear();
        if (this.jobEnded) excuse(error);
        else this.hasFailure = true;
      },
    );
    // A race calls the `then` of each promise that it is given. So does Promise.all, and only the stack tells them apart.
    const noticingThen: typeof step.then = (onValue, onError) => {
      const caller = new Error().stack?.split("\n")[2] ?? "";
      if (/^\s*at (Function|Promise)\.(race|any) /.test(caller)) this.#names.delete(step);
      return Promise.prototype.then.call(step, onValue, onError) as Promise<never>;
    };
    // biome-ignore lint/suspicious/noThenProperty: the object is a promise.
    Object.defineProperty(step, "then", { value: noticingThen, writable: true, configurable: true });
  }

  /** Describes a step that still runs, unless it has lost a race, or another has failed meanwhile. */
  leftBehind(): string | undefined {
    const [name] = this.#names.values();
    return name === undefined ? undefined : `the job returned while its step ${name} was still running: ${AWAIT_THE_CALL}`;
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
