// Reads the outcome of a job's wait for other items. The results are a plain object, so that a job or a step can return them as they are.
import { matcher } from "./backlog.js";
import { Permanent } from "./errors.js";
import { isObject } from "./getters.js";
import { withTrap } from "./guesses.js";
import type { Lease } from "./lease.js";
import { ARRAY_METHODS, refusing, withHidden } from "./listing.js";
import type { Answer, Marks, WaitResults, WaitRow } from "./types.js";

const MAP_METHODS = ["get", "has", "keys", "values", "entries"];
const NO_COLLECTION = "the results of a wait are an object by key: write results[key], Object.values(results) or Object.entries(results)";
/** Promises and JSON look for these on any object. */
const PROBED = ["then", "toJSON"];

/** Reads the rows of all items of a wait. `first` is the first page, if the caller already has it. */
export async function readRows(lease: Lease, name: string, first?: Answer): Promise<WaitRow[]> {
  const read = (after?: string) => lease.send("GET", "wait", { query: { name, after }, signal: lease.job.signal });
  const rows: WaitRow[] = [];
  for (let page = first ?? (await read()); ; page = await read(page.next)) {
    rows.push(...page.items);
    if (!page.next) return rows;
  }
}

/** Puts the rows in the order of the keys and patterns that the job gave. The items of one pattern stay sorted by key. */
export function inOrderOf(keys: string[], rows: WaitRow[]): WaitRow[] {
  const places = new Map(keys.map((key, place) => [key, place]));
  const patterns = keys.flatMap((key, place) => (key.includes("*") ? { place, regexp: matcher(key) } : []));
  for (const { key } of rows) {
    if (!places.has(key)) places.set(key, patterns.find(({ regexp }) => regexp.test(key))?.place ?? keys.length);
  }
  return rows.toSorted((a, b) => Number(places.get(a.key)) - Number(places.get(b.key)));
}

/** A mark says that a result, or something that it cites, was found to be wrong. */
export function describeMark(key: string, mark: Marks): string {
  const doubt = mark.rests_on_invalidated?.length ? "rests on a record that is invalidated" : "may rest on a record that is invalidated";
  return `the result of ${key} ${mark.invalidated ? "is invalidated" : doubt}: see \`raftboard trace ${key}\``;
}

/** Builds what waitFor returns. It calls `complain` if the job takes the results for an array, a Map, or the one result that they hold. */
export function asResults(rows: WaitRow[], complain: (message: string) => never): WaitResults {
  const done = rows.filter((row) => row.status === "done");
  const results = Object.fromEntries(done.map((row) => [row.key, row.result ?? null]));
  const beside = { rows, failed: rows.filter((row) => row.status !== "done") };
  const clash = Object.keys(beside).find((name) => name in results);
  if (clash) throw new Permanent(`the results of a wait have a member ${clash} of their own: post the item ${clash} under another key`);

  const guard = (name: string, advice: string) => {
    if (!(name in results) && !PROBED.includes(name)) withTrap(results, name, () => complain(advice));
  };
  const whole = withHidden(results, beside);
  const only = done.length === 1 ? done[0]?.result : undefined;
  if (isObject(only) && !Array.isArray(only)) {
    for (const name of Object.keys(only)) guard(name, `a wait gives its results by key, even for one item: write results[key].${name}`);
  }
  for (const name of ["length", "size", "0"]) guard(name, NO_COLLECTION);
  return refusing(whole, [...ARRAY_METHODS, ...MAP_METHODS], NO_COLLECTION);
}
