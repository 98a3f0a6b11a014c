// Keeps a worker's leases alive while a job blocks the event loop. The worker sends a regular message, the pulse, to a thread,
// which takes over the renewals when the pulses stop.
//
// The thread renews loops, which are the worker's sessions on the board, and with them all their leases. So it needs no message for
// each item, and also covers a claim whose answer the worker has yet to read.
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker as Thread } from "node:worker_threads";
import { KEEPER_THREAD } from "./keeper-thread.js";
import type { Session } from "./session.js";
import { now } from "./time.js";

const SHORTEST_ADAPTED_TTL_MS = 10_000; // If a queue's items finish quickly, the board shortens their leases, but not below this.
const PULSES_PER_TTL = 20;

/** All workers of a process share the thread. */
let shared: { thread: Thread; error?: unknown } | undefined;

function startThread(): NonNullable<typeof shared> {
  // The program's flags and NODE_OPTIONS could load its instrumentation a second time.
  const started: typeof shared = { thread: new Thread(KEEPER_THREAD, { eval: true, execArgv: [], env: {} }) };
  started.thread.on("error", (error) => (started.error = error)).unref();
  return started;
}

export class Keeper {
  /** The open loops, each with the time at which the thread sent its last successful renewal. */
  readonly #loops = new Map<string, number>();
  #ttlMs = Infinity;
  #port: MessagePort | undefined;
  #timer: NodeJS.Timeout | undefined;
  #failed = false;

  constructor(private readonly session: Session) {}

  add(loop: string): void {
    if (this.#loops.has(loop)) return;
    this.#loops.set(loop, -Infinity);
    if (this.#port) this.#pulse();
  }

  remove(loop: string): void {
    this.#loops.delete(loop);
  }

  /** Makes the pulse fast enough for a lease of this length. The first call starts the thread, so a worker without jobs needs none. */
  expect(ttlMs: number): void {
    if (ttlMs >= this.#ttlMs || this.#failed) return;
    this.#ttlMs = Math.min(ttlMs, SHORTEST_ADAPTED_TTL_MS);
    clearInterval(this.#timer);
    this.#timer = setInterval(() => this.#pulse(), this.#ttlMs / PULSES_PER_TTL).unref();
    this.#pulse();
  }

  renewedAt(loop = ""): number {
    this.#receive();
    return this.#loops.get(loop) ?? -Infinity;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#port?.close();
    this.#port = undefined;
  }

  #pulse(): void {
    try {
      if (shared?.error) throw shared.error;
      this.#port ??= this.#connect();
      const timing = { silenceMs: (2 * this.#ttlMs) / PULSES_PER_TTL, ttlMs: this.#ttlMs };
      this.#port.postMessage({ ...this.session.directions("loops/"), ...timing, loops: [...this.#loops.keys()] });
      this.#receive();
    } catch (error) {
      this.#failed = true;
      this.close();
      const fix = "allow worker threads, or set ttlMs above the longest time for which a job blocks";
      this.session.warn(`a job that blocks the event loop will lose its item, because no thread can renew its lease (${error}): ${fix}`);
    }
  }

  #connect(): MessagePort {
    shared ??= startThread();
    const { port1, port2 } = new MessageChannel();
    shared.thread.postMessage(port2, [port2]);
    return port1;
  }

  /** Reads the thread's messages synchronously. After a block, a lease's expiry timer runs before any message event would. */
  #receive(): void {
    while (this.#port) {
      const renewal = receiveMessageOnPort(this.#port)?.message;
      if (!renewal) return;
      const ageMs = Number(process.hrtime.bigint() - renewal.askedAt) / 1e6;
      if (this.#loops.has(renewal.loop)) this.#loops.set(renewal.loop, now() - ageMs);
    }
  }
}
