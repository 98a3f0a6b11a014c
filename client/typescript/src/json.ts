// JSON without the silent changes of JSON.stringify and JSON.parse.
import { randomUUID } from "node:crypto";
import { failure, Permanent, RaftboardError, RetryAfter } from "./errors.js";
import type { Answer } from "./types.js";

export const MAX_DEPTH = 1000;

/** Refuses a value that would read back as another. It honours toJSON, and leaves out undefined members. */
export function encode(value: unknown, path = "value", parents: unknown[] = []): string {
  const refuse = (what: string, hint: string) =>
    failure("bad_encoding", `${path.slice(0, 200)} cannot be encoded as JSON: it ${what}`, hint);
  if (value instanceof Date && Number.isNaN(value.getTime())) throw refuse("is an invalid Date", "use null");
  const plain: unknown = typeof (value as Answer)?.toJSON === "function" ? (value as Answer).toJSON() : value;
  if (plain === null || typeof plain === "boolean") return String(plain);
  if (typeof plain === "string") {
    if (!plain.isWellFormed()) throw refuse("has half of a surrogate pair", "call toWellFormed() after you cut a text");
    return JSON.stringify(plain);
  }
  if (typeof plain === "number") {
    if (!Number.isFinite(plain)) throw refuse(`is ${plain}`, "use null or a string");
    return Math.abs(plain) > Number.MAX_SAFE_INTEGER ? plain.toExponential() : String(plain);
  }
  if (typeof plain === "bigint") {
    if (Number.isSafeInteger(Number(plain))) throw refuse("is a bigint that would read back as a number", "use a number or a string");
    return String(plain);
  }
  if (parents.includes(plain) || parents.length > MAX_DEPTH) throw refuse("contains itself, or is nested too deeply", "flatten it");
  const inside = [...parents, plain];
  if (Array.isArray(plain)) return `[${Array.from(plain, (one, i) => encode(one, `${path}[${i}]`, inside)).join()}]`;
  if (plain instanceof Promise) throw refuse("has the type Promise", "await it");
  const type = plain?.constructor?.name;
  const members = Object.prototype.toString.call(plain) === "[object Object]" && Object.entries(plain as object);
  const isInstance = type && type !== "Object";
  // An instance without visible members keeps its state in private ones.
  if (!members || (!members.length && isInstance)) throw refuse(`has the type ${type}`, adviceFor(plain, parents));
  const defined = members.filter(([, one]) => one !== undefined);
  return `{${defined.map(([name, one]) => `${encode(name, path)}:${encode(one, `${path}.${name}`, inside)}`).join()}}`;
}

export const isStream = (one: unknown) => Symbol.asyncIterator in Object(one) || "textStream" in Object(one);

function adviceFor(value: unknown, parents: unknown[]): string {
  if ([value, ...parents].some(isStream)) return "read the stream to its end and use its data, as in await streamText(…).text";
  if (Object.prototype.toString.call(value) === "[object Response]") return "use its body, as in await response.json()";
  if (ArrayBuffer.isView(value)) return "use Array.from(…) or a text in base64";
  if (value instanceof Error) return "throw it, or use its message";
  return "use plain objects and arrays";
}

/** A toJSON or a getter that throws would do so after each run, so `convert` fails as it does for any value that is not JSON. */
export function encoding<T>(path: string, convert: () => T): T {
  try {
    return convert();
  } catch (error) {
    if ([RaftboardError, Permanent, RetryAfter].some((ours) => error instanceof ours)) throw error;
    throw failure("bad_encoding", `${path} cannot be encoded as JSON: reading it throws ${error}`, "use plain objects and arrays");
  }
}

/** An integer that a number would round, such as a 64-bit id, becomes a bigint. */
export function decode(text: string): Answer {
  if (!/[:,[\s]-?\d{16}/.test(text)) return JSON.parse(text);
  const mark = randomUUID(); // A reviver of Node 20 does not get a number's digits, so they pass as a marked string.
  const marked = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${mark}${token}"` : token,
  );
  return JSON.parse(marked, (_, value) => (typeof value === "string" && value.startsWith(mark) ? BigInt(value.slice(mark.length)) : value));
}
