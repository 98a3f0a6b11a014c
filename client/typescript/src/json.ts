// JSON without the silent changes of JSON.stringify and JSON.parse.
import { failure, Permanent, RaftboardError, RetryAfter } from "./errors.js";
import type { Answer } from "./types.js";

export const MAX_DEPTH = 1000;

/** Wraps a text that `encode` has returned. Inside a larger value, `encode` inserts that text as it is. */
export class Encoded {
  constructor(readonly text: string) {}
}

const refuse = (path: string, what: string, hint: string) =>
  failure("bad_encoding", `${path.slice(0, 200)} cannot be encoded as JSON: it ${what}`, hint);

/** Refuses a value that would read back as another. It honours toJSON, and leaves out undefined members. */
export function encode(value: unknown, path = "value", parents: unknown[] = []): string {
  if (value instanceof Encoded) return value.text;
  if (value instanceof Date && Number.isNaN(value.getTime())) throw refuse(path, "is an invalid Date", "use null");
  const plain: unknown = typeof (value as Answer)?.toJSON === "function" ? (value as Answer).toJSON() : value;
  if (plain === null || typeof plain === "boolean") return String(plain);
  if (typeof plain === "string") {
    if (!plain.isWellFormed()) throw refuse(path, "has half of a surrogate pair", "call toWellFormed() after you cut a text");
    return JSON.stringify(plain);
  }
  if (typeof plain === "number") {
    if (!Number.isFinite(plain)) throw refuse(path, `is ${plain}`, "use null or a string");
    return Math.abs(plain) > Number.MAX_SAFE_INTEGER ? plain.toExponential() : String(plain);
  }
  if (typeof plain === "bigint") {
    if (Number.isSafeInteger(Number(plain))) throw refuse(path, "is a bigint that would read back as a number", "use a number or a string");
    return String(plain);
  }
  if (parents.includes(plain) || parents.length > MAX_DEPTH) throw refuse(path, "contains itself, or is nested too deeply", "flatten it");
  const inside = [...parents, plain];
  if (Array.isArray(plain)) return `[${Array.from(plain, (one, i) => encode(one, `${path}[${i}]`, inside)).join()}]`;
  if (JSON.isRawJSON(plain)) throw refuse(path, "is raw JSON", "use a bigint for a large integer, and a string for an exact fraction");
  if (plain instanceof Promise) throw refuse(path, "has the type Promise", "await it");
  const type = plain?.constructor?.name;
  const members = Object.prototype.toString.call(plain) === "[object Object]" && Object.entries(plain as object);
  const isInstance = type && type !== "Object";
  // An instance without visible members keeps its state in private ones.
  if (!members || (!members.length && isInstance)) throw refuse(path, `has the type ${type}`, adviceFor(plain, parents));
  let text = ""; // Unlike join, appending does not copy a long string at each level.
  for (const [name, one] of members) {
    if (one !== undefined) text += `${text && ","}${encode(name, path)}:${encode(one, `${path}.${name}`, inside)}`;
  }
  return `{${text}}`;
}

export function isStream(one: unknown): boolean {
  // A Blob and a Response have a textStream too, as a method beside arrayBuffer.
  const isStreamedAnswer = "textStream" in Object(one) && !("arrayBuffer" in Object(one));
  return isStreamedAnswer || Symbol.asyncIterator in Object(one);
}

function adviceFor(value: unknown, parents: unknown[]): string {
  if ([value, ...parents].some(isStream)) return "read the stream to its end and use its data, as in await streamText(…).text";
  if (Object.prototype.toString.call(value) === "[object Response]") return "use its body, as in await response.json()";
  if (ArrayBuffer.isView(value)) return "use Array.from(…) or a text in base64";
  if (value instanceof Error) return "throw it, or use its message";
  return "use plain objects and arrays";
}

/** Runs `convert`, and reports an error of the value's toJSON or getters as bad_encoding, because each run would meet it again. */
export function encoding<T>(path: string, convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    if ([RaftboardError, Permanent, RetryAfter].some((ours) => error instanceof ours)) throw error;
    throw failure("bad_encoding", `${path} cannot be encoded as JSON: reading it throws ${error}`, "use plain objects and arrays");
  }
}

/** Most of an answer is in its strings, so walking the parsed value is much quicker than searching its text. */
function hasLargeNumber(parsed: unknown): boolean {
  for (const left = [parsed]; left.length;) {
    const value = left.pop();
    if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) return true;
    if (typeof value === "object" && value) for (const inner of Object.values(value)) left.push(inner);
  }
  return false;
}

/** An integer that a number would round, such as a 64-bit id, becomes a bigint. */
export function decode(text: string): Answer {
  const parsed = JSON.parse(text);
  if (!hasLargeNumber(parsed) || !/[:,[\s]-?\d{16}/.test(text)) return parsed;
  return JSON.parse(text, (_, value, { source = "" }: { source?: string } = {}) =>
    /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value,
  );
}
