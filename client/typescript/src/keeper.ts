// Keeps a worker's leases while a job blocks the event loop. The worker sends a pulse to a thread, which renews when the pulse stops.
// The thread renews whole loops. That costs an item nothing, and also keeps a grant whose answer the worker has yet to read.
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker as Thread } from "node:worker_threads";
import { KEEPER_THREAD } from "./keeper-thread.js";
import type { Session } from "./session.js";
import { now } from "./time.js";

const SHORTEST_ADAPTED_TTL_MS = 10_000; // After quick items, the board shortens new leases down to this.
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
  /** The open loops, each with a moment before the thread last renewed it. */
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

  /** Is called before each job, so a worker that gets no item starts no thread. */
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

  /** Does not wait for events, because after a block the timer of a lease's expiry runs before them. */
  #receive(): void {
    while (this.#port) {
      const renewal = receiveMessageOnPort(this.#port)?.message;
      if (!renewal) return;
      const ageMs = Number(process.hrtime.bigint() - renewal.askedAt) / 1e6;
      if (this.#loops.has(renewal.loop)) this.#loops.set(renewal.loop, now() - ageMs);
    }
  }
}
