// Lets the callers of mutate in one process take turns on a key, so that they do not use up each other's retries.
// One caller has the turn on a key, and the others wait in that key's line.
import { AsyncLocalStorage } from "node:async_hooks";
import { isTransient } from "./errors.js";

/** If the turn does not pass on for this long, all who wait go ahead. That is safe, because turns only serve to avoid conflicts. */
const STANDSTILL_MS = 5000;

interface Line {
  /** For each caller who waits, the function that lets it go ahead. */
  waiting: Set<() => void>;
  standstill: NodeJS.Timeout;
}

type Turn = { line: Line; over: boolean };

const lines = new Map<string, Line>();
/** The turns that the callers of the running code have taken. */
const outerTurns = new AsyncLocalStorage<Turn[]>();

/** Runs `task` after the earlier tasks for that key. */
export async function inTurn<T>(key: string, signal: AbortSignal | undefined, task: () => Promise<T>): Promise<T> {
  signal?.throwIfAborted();
  const outer = outerTurns.getStore()?.filter((turn) => !turn.over) ?? [];
  const existing = lines.get(key);
  if (outer.some((turn) => turn.line === existing)) return task(); // A nested call would otherwise wait for its own caller.
  const line = existing ?? openLine(key);
  if (existing) await waitIn(line, signal);
  const turn = { line, over: false };
  let inOutage = false;
  try {
    return await outerTurns.run([...outer, turn], task);
  } catch (error) {
    inOutage = isTransient(error); // In an outage, all who wait go ahead at once, or their timeouts would add up.
    throw error;
  } finally {
    turn.over = true;
    const [next] = line.waiting;
    if (next && !inOutage) {
      line.standstill.refresh();
      next();
    } else {
      closeLine(key, line);
    }
  }
}

function openLine(key: string): Line {
  const line: Line = { waiting: new Set(), standstill: setTimeout(() => closeLine(key, line), STANDSTILL_MS) };
  lines.set(key, line);
  return line;
}

function closeLine(key: string, line: Line): void {
  clearTimeout(line.standstill);
  if (lines.get(key) === line) lines.delete(key);
  for (const leave of line.waiting) leave();
}

function waitIn(line: Line, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = () => {
      line.waiting.delete(leave);
      reject(signal?.reason);
    };
    const leave = () => {
      line.waiting.delete(leave);
      signal?.removeEventListener("abort", abort);
      resolve();
    };
    line.waiting.add(leave);
    signal?.addEventListener("abort", abort, { once: true });
  });
}
