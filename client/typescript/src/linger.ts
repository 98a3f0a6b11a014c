// Warns when a process still runs after a signal has stopped its workers. A worker's handler keeps SIGTERM from ending the process,
// so an open server or timer keeps it alive.
const LINGER_MS = 3000;

let workers = 0;
let timer: NodeJS.Timeout | undefined;

export function noteWorkerStart(): void {
  workers++;
  clearTimeout(timer);
}

/** Warns if the process outlives its last worker after a signal. */
export function noteWorkerEnd(signal: NodeJS.Signals | undefined, warn: (message: string) => void): void {
  workers--;
  if (workers || !signal) return;
  const fix = "after `await board.work(…)`, close your servers and timers, or call process.exit()";
  timer = setTimeout(() => warn(`the worker has stopped on ${signal}, but the process still runs: ${fix}`), LINGER_MS).unref();
}
