// Stops the workers of a process on SIGTERM and SIGINT. They share one listener, because Node.js takes more than ten for a leak.
import { constants } from "node:os";

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
const LINGER_MS = 3000;

export interface Stoppable {
  /** Claims no more, and lets the running jobs finish. */
  drain(): void;
  /** Gives the items of the running jobs back. */
  abandon(): Promise<unknown>;
}

/** The workers that handle signals, each with the first signal that it has got. */
const listening = new Map<Stoppable, NodeJS.Signals | undefined>();
let running = 0; // Also counts the workers that do not handle signals.
let lingerTimer: NodeJS.Timeout | undefined;

export function noteWorkerStart(worker: Stoppable, handlesSignals: boolean): void {
  running++;
  clearTimeout(lingerTimer);
  if (!handlesSignals) return;
  if (!listening.size) for (const name of SIGNALS) process.on(name, onSignal);
  listening.set(worker, undefined);
}

/** Warns if the process outlives its last worker after a signal. The listener has kept that signal from ending it. */
export function noteWorkerEnd(worker: Stoppable, warn: (message: string) => void): void {
  const signal = listening.get(worker);
  stopListening(worker);
  running--;
  if (running || !signal) return;
  const fix = "after `await board.work(…)`, close your servers and timers, or call process.exit()";
  lingerTimer = setTimeout(() => warn(`the worker has stopped on ${signal}, but the process still runs: ${fix}`), LINGER_MS).unref();
}

function stopListening(worker: Stoppable): void {
  listening.delete(worker);
  if (!listening.size) for (const name of SIGNALS) process.off(name, onSignal);
}

async function onSignal(signal: NodeJS.Signals): Promise<void> {
  const toldBefore = [...listening].flatMap(([worker, first]) => (first ? [worker] : []));
  for (const [worker, first] of listening) {
    if (first) continue;
    listening.set(worker, signal);
    worker.drain();
  }
  if (!toldBefore.length) return;
  await Promise.allSettled(toldBefore.map((worker) => worker.abandon()));
  toldBefore.forEach(stopListening);
  if (process.listenerCount(signal)) return;
  // A job may never return. The first process of a container is immune to a signal that it does not handle, so it has to exit.
  process.kill(process.pid, signal);
  process.exit(128 + constants.signals[signal]);
}
