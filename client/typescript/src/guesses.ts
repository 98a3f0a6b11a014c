// Stops a program that mistakes the shape of our objects, as with job.data for job.input. Plain JavaScript would silently give it
// undefined or "[object Object]", and it would store a wrong result.
import { inspect } from "node:util";
import { ARRAY_METHODS, refusing, withHidden } from "./listing.js";
import type { Entry, Hits, Job } from "./types.js";

/**
 * What a job has in BullMQ or in our Python package. Other unknown members stay undefined, because loggers and test frameworks look for
 * members of their own on any object.
 */
const ABSENT_MEMBERS = new Set(
  `data value payload id name attempts attemptsMade updateProgress input_dir output_dir input_warnings result_of wait_for attachments files
  attach complete ack fail park discard retry release spawn wait waitForEvent waitForChildren moveToWaitingChildren getChildrenValues
  sleepUntil moveToDelayed`.split(/\s+/),
);
const BOARD_MEMBERS = new Set("post postTo postAll postAndWait tools append set mutate search lock send".split(" "));
const REORDER_A_COPY = "reorder a copy, as with jobs.toSorted(…), and return the results in the order of jobs";
const WAYS_TO_END = "return its result, or throw to fail it; Permanent parks the item, and RetryAfter puts it back";

/** `complain` parks the item. `onRead` hears of each member that the job reads. */
export function guidedJob(job: Job<never>, complain: (message: string) => never, onRead: (name: string | symbol) => void): Job<never> {
  const get = (_: object, name: string | symbol) => {
    onRead(name);
    if (name in job) return Reflect.get(job, name);
    if (name === Symbol.toPrimitive) complain("the function gets a job, not its input: write job.input");
    if (typeof name !== "string") return undefined;
    if (name in Object(job.input)) complain(`a job has no member ${name}: write job.input.${name}`);
    if (BOARD_MEMBERS.has(name)) complain(`a job has no member ${name}: write job.board.${name}`);
    if (ABSENT_MEMBERS.has(name))
      complain(`a job has no member ${name}: it has ${Object.getOwnPropertyNames(job).join(", ")}; ${WAYS_TO_END}`);
    return undefined;
  };
  return new Proxy<Job<never>>(job, { get });
}

function refuse(advice: string): never {
  throw new TypeError(advice);
}

/**
 * Stops a function that takes its batch for one job. It could return nothing, and so complete every item without a result.
 * Also stops one that reorders its jobs, because nothing would tell in which of the two orders it returns their results.
 */
export function guidedBatch(jobs: Job<never>[]): Job<never>[] {
  for (const name of ["key", "input", "inputDir", "outputDir", "signal", "step", "board"]) {
    withTrap(jobs, name, () => refuse(`the function of workBatch gets an array of jobs: write jobs.map((job) => job.${name})`));
  }
  for (const name of ["sort", "reverse"]) {
    withTrap(jobs, name, () => refuse(`jobs.${name} would give items the results of others: ${REORDER_A_COPY}`));
  }
  return jobs;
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
