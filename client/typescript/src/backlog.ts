// Orders a list of items and splits it into requests.
import { createHash } from "node:crypto";
import { failure } from "./errors.js";
import { Encoded, encode } from "./json.js";
import type { Answer, Item } from "./types.js";

const BATCH_ITEMS = 256;
const BATCH_NEEDS = 4096;
const BATCH_BYTES = 256 << 10;
// Only this many bytes of encoded rows are kept. Later rows are encoded again when they are sent, so a long list is not in memory twice.
const CACHED_BYTES = 32 << 20;

type Part = { rows: Answer[]; offset: number; bytes: number; needs: number };

const hasRoom = (part: Part, bytes: number, needs: number) =>
  part.rows.length < BATCH_ITEMS && part.bytes + bytes <= BATCH_BYTES && part.needs + needs <= BATCH_NEEDS;

const prerequisites = (item: Item) => [...new Set(item.needs), ...new Set(item.after)];

/** Matches keys as the board does. */
export function matcher(pattern: string): RegExp {
  return new RegExp(`^${pattern.replace(/\*\*|\W/g, (part) => ({ "**": ".+", "*": "[^/]*" })[part] ?? `\\${part}`)}$`);
}

export function itemJson({ delayMs, assignee, needs, after, acceptGaps, ...same }: Partial<Item>): Answer {
  if ([same.attachments].flat().some((file) => typeof file === "string")) {
    const hint = "write `{ attachments: await board.upload(paths) }`; the job finds the files in job.inputDir";
    throw failure("bad_request", "attachments takes uploaded files, not paths", hint, { field: "attachments" });
  }
  const inputs = { needs: needs && [...new Set(needs)], after: after && [...new Set(after)], accept_gaps: acceptGaps || undefined };
  return { ...same, delay_ms: delayMs, for: assignee, ...inputs };
}

/** Returns the bodies of the requests. The list's hash lets the board resume an interrupted run. */
export function batches(list: Iterable<Item>): Answer[] {
  const items = ordered(list);
  // Each item tells the board how many others depend on it. Otherwise the setting keep_done could remove a done item before a later
  // request posts its dependents.
  const dependents = new Map<string, number>();
  for (const key of items.flatMap(prerequisites)) dependents.set(key, (dependents.get(key) ?? 0) + 1);
  const hash = createHash("sha256");
  const parts: Part[] = [];
  let total = 0;
  for (const [offset, item] of items.entries()) {
    const row = { ...itemJson(item), expected_dependents: dependents.get(item.key) };
    const value = new Encoded(encode(item.value, item.key));
    hash.update(`${item.key} ${value.text} ${item.attachments?.map((file) => file.sha256) ?? ""}\n`);
    const text = encode({ ...row, value }, item.key);
    const bytes = Buffer.byteLength(text);
    const needs = prerequisites(item).length;
    total += bytes;
    let part = parts.at(-1);
    if (!part || !hasRoom(part, bytes, needs)) {
      part = { rows: [], offset, bytes: 0, needs: 0 };
      parts.push(part);
    }
    part.rows.push(total <= CACHED_BYTES ? new Encoded(text) : row);
    part.bytes += bytes;
    part.needs += needs;
  }
  const id = hash.digest("hex").slice(0, 32);
  return parts.map(({ rows, offset }) => ({ items: rows, backlog: { id, offset, total: items.length } }));
}

/** Keeps the order, but moves each prerequisite before the first item that waits for it. */
function ordered(items: Iterable<Item>): Item[] {
  const listed = new Map<string, Item>();
  for (const item of items) {
    if (listed.has(item.key)) throw new TypeError(`two items have the key ${item.key}: give each its own`);
    listed.set(item.key, item);
  }
  const keys = [...listed.keys()];
  // This is a depth-first search. A pattern in `after` is a node too, whose prerequisites are the items that match it.
  const earlier = (name: string): string[] => {
    const item = listed.get(name);
    if (item) return prerequisites(item);
    if (!name.includes("*")) return []; // This key is not in the list.
    const pattern = matcher(name);
    return keys.filter((key) => pattern.test(key) && !listed.get(key)?.after?.includes(name));
  };
  const entered = new Set<string>(); // A node that is entered but not placed yet is on the path.
  const placed = new Set<string>(); // A node is placed after all its prerequisites, so this set has the final order.
  // This stack replaces recursion, for which a chain of prerequisites may be too long. Its root is a made-up node that needs all keys.
  const path = [{ name: "", rest: keys.values() }];
  for (let top = path.at(-1); top; top = path.at(-1)) {
    const { done, value: name } = top.rest.next();
    if (done) {
      placed.add(top.name);
      path.pop();
    } else if (!placed.has(name)) {
      if (entered.has(name)) throw new TypeError(`${top.name} and ${name} are in a cycle: remove an entry of needs or after`);
      entered.add(name);
      path.push({ name, rest: earlier(name).values() });
    }
  }
  return [...placed].flatMap((name) => listed.get(name) ?? []);
}
