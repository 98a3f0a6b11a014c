// Helps a program that guesses wrongly at the shape of our objects, as with job.data for job.input. Plain JavaScript would silently
// give it undefined or "[object Object]". The wrappers here make such a guess work, or throw and say what to write instead.
import { inspect } from "node:util";
import { ARRAY_METHODS, refusing, withHidden } from "./listing.js";
import type { Session } from "./session.js";
import type { Entry, Hits, Job } from "./types.js";

/** BullMQ's and Python's names for the members of a job. */
const JOB_MEMBERS = new Map<PropertyKey, keyof Job>([
  ["data", "input"],
  ["value", "input"],
  ["payload", "input"],
  ["id", "key"],
  ["updateProgress", "progress"],
  ["input_dir", "inputDir"],
  ["output_dir", "outputDir"],
  ["input_warnings", "inputWarnings"],
  ["result_of", "resultOf"],
  ["wait_for", "waitFor"],
]);
const JOB_ARGUMENTS: Partial<Record<keyof Job, string>> = { progress: "(50)", resultOf: "(key)", waitFor: "(name, keys)" };
const PARK = 'import Permanent from "raftboard", and throw new Permanent("the reason") to park the item at once';
const POSTPONE = 'import RetryAfter from "raftboard", and throw new RetryAfter(30_000) to put the item back';
const BOARD_CALLS = ["post", "postTo", "postAndWait", "append", "set", "mutate", "search", "lock"];
const WAIT_WORDS = ["wait", "waitForEvent", "waitForChildren", "moveToWaitingChildren", "getChildrenValues"];
const SLEEP_WORDS = ["sleepUntil", "moveToDelayed"];
const JOB_ADVICE = new Map<PropertyKey, string>([
  ["attemptsMade", "write job.attempt - 1"],
  ["attempts", "write job.attempt"],
  ["name", "write job.key"],
  ["complete", "return the result"],
  ["ack", "return the result"],
  ["fail", `throw an error to try again, or ${PARK}`],
  ...BOARD_CALLS.map((name) => [name, `call it on the board, as in await board.${name}(…)`] as const),
  ["spawn", "write await board.postTo(queue, value, { child: true })"],
  ...WAIT_WORDS.map((name) => [name, 'write await job.waitFor("parts", keys)'] as const),
  ...SLEEP_WORDS.map((name) => [name, 'write await job.sleep("pause", 60_000)'] as const),
  ["park", PARK],
  ["discard", PARK],
  ["retry", POSTPONE],
  ["release", POSTPONE],
  ["attachments", "its files are in the directory job.inputDir"],
  ["files", "its files are in the directory job.inputDir"],
  ["attach", "write the files into job.outputDir"],
]);

/** `complain` parks the item. `onHandle` is called when the job reads its lease or its grant. */
export function guidedJob(job: Job<never>, session: Session, complain: (message: string) => never, onHandle: () => void): Job<never> {
  const get = (_: object, name: string | symbol) => {
    if (name === "lease" || name === "grant") onHandle();
    if (name in job) return Reflect.get(job, name);
    const meant = JOB_MEMBERS.get(name);
    if (name === Symbol.toPrimitive) complain("the function gets a job, not its input: write job.input");
    if (typeof name === "string" && name in Object(job.input)) complain(`a job has no member ${name}: write job.input.${name}`);
    if (JOB_ADVICE.has(name)) complain(`a job has no member ${String(name)}: ${JOB_ADVICE.get(name)}`);
    if (meant) {
      session.warnSeldom(
        `job ${String(name)}`,
        `job.${String(name)} has another name here: write job.${meant}${JOB_ARGUMENTS[meant] ?? ""}`,
      );
      return job[meant];
    }
    return undefined;
  };
  return new Proxy<Job<never>>(job, { get });
}

function refuse(advice: string): never {
  throw new TypeError(advice);
}

export function guidedEntry<T>(entry: Entry<T>): Entry<T> {
  const advice = `get returns an entry with the value and its version: write \`(await board.get("${entry.key}"))?.value\``;
  return refusing(entry, [Symbol.toPrimitive], advice);
}

/** Refuses to give the `value` of something that has none, such as a promise or a row of the results. */
export function withoutValue<T extends object>(target: T, advice: string): T {
  return withTrap(target, "value", () => refuse(advice));
}

/** Calls `onRead` when the member is read, unless the program has set it. */
export function withTrap<T extends object>(target: T, name: PropertyKey, onRead: () => never): T {
  const set = (value: unknown) => Object.defineProperty(target, name, { value, writable: true, enumerable: true });
  return withHidden(target, Object.defineProperty({}, name, { get: onRead, set, configurable: true }));
}

/**
 * Stops a program that takes the results for an array. Unlike the rows of board.list, they cannot be awaited. If they had a `then`,
 * an async function that returns them would wait for every row.
 */
export function guidedResults<Row>(pattern: string, rows: AsyncGenerator<Row>): AsyncGenerator<Row> {
  const advice = `the results are not an array: write \`const rows = []; for await (const row of board.results("${pattern}")) rows.push(row)\``;
  for (const name of [0, "length"]) withTrap(rows, name, () => refuse(advice));
  return withHidden(refusing(rows, [Symbol.iterator, "toJSON", ...ARRAY_METHODS], advice), { [inspect.custom]: () => `[${advice}]` });
}

/** Lets the answer of a search stand in for the array of its hits. */
export function guidedHits(answer: Hits): Hits {
  const { hits } = answer;
  const methods = [Symbol.iterator, ...ARRAY_METHODS].map((name) => [name, Reflect.get(hits, name).bind(hits)]);
  return withHidden(answer, { ...hits, length: hits.length, ...Object.fromEntries(methods) });
}
