// Turns the arguments of waitFor and sleep into a request. A mistake would be the same in every attempt, so it is permanent.
import { inspect } from "node:util";
import { Permanent } from "./errors.js";
import { isObject } from "./getters.js";
import { refuseUnknownOptions } from "./options.js";
import type { Answer, WaitOptions } from "./types.js";

export const WAIT_EXAMPLE = 'await job.waitFor("parts", keys)';
export const SLEEP_EXAMPLE = 'await job.sleep("pause", 60_000)';

/** Maps what `post` or `postAll` has returned to the keys that it has posted, so that a job can pass it to waitFor. */
export const postedKeys = new WeakMap<object, string[]>();

const show = (value: unknown) => inspect(value, { depth: 0, breakLength: Infinity }).slice(0, 100);

function milliseconds(value: unknown, example: string): number {
  if (typeof value !== "number" || !Number.isSafeInteger(Math.ceil(value))) {
    throw new Permanent(`${show(value)} is no number of milliseconds: write the call like \`${example}\``);
  }
  return Math.max(Math.ceil(value), 0); // A job may pass `deadline - Date.now()`, which is negative in the attempt after the wait.
}

export function sleepRequest(ms: unknown): Answer {
  return { sleep_ms: milliseconds(ms, SLEEP_EXAMPLE) };
}

export function waitRequest(items: unknown, options: WaitOptions = {}): Answer | Promise<Answer> {
  const given = flatten(items);
  if (given.some((one) => one instanceof Promise)) return Promise.all(given).then((posted) => waitRequest(posted, options));
  const keys = [...new Set(given.flatMap(keysOf))];
  try {
    refuseUnknownOptions("waitFor", options);
  } catch (cause) {
    throw new Permanent((cause as Error).message);
  }
  const { timeoutMs = Infinity, partial, any } = options;
  const example = 'await job.waitFor("parts", keys, { timeoutMs: 60_000 })';
  return { keys, partial, any, timeout_ms: timeoutMs === Infinity ? undefined : milliseconds(timeoutMs, example) };
}

function flatten(items: unknown): unknown[] {
  const isList = isObject(items) && !postedKeys.has(items) && Symbol.iterator in items;
  return isList ? Array.from(items as Iterable<unknown>, flatten).flat() : [items];
}

function keysOf(items: unknown): string[] {
  if (typeof items === "string") return [items];
  if (isObject(items)) {
    const posted = postedKeys.get(items);
    if (posted) return posted;
    const isOfSeveral = items.posted + items.existing > 1;
    if (typeof items.key === "string" && !isOfSeveral) return [items.key];
    if ("posted" in items) {
      throw new Permanent("a step does not keep the keys of postAll: pass the keys, or post with { child: true } outside the step");
    }
  }
  throw new Permanent(`${show(items)} names no item: give the wait a name, and then keys or patterns, as in \`${WAIT_EXAMPLE}\``);
}
