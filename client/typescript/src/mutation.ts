// Runs the function that mutate was given, and points out its usual mistakes.
import { failure, hasCode } from "./errors.js";
import { withHint } from "./hints.js";
import { encode } from "./json.js";
import type { Session } from "./session.js";

export type Change<T> = (value: T | undefined) => T | Promise<T>;

/** A text that shows whether a value has changed. Unlike encode, this takes every value that the board may hold, such as 1e999. */
const fingerprint = (value: unknown) => JSON.stringify(value, (_name, part) => (typeof part === "bigint" ? String(part) : part));

/** Returns what `change` makes of the key's value. `old` is undefined if the key does not exist. */
export async function applyChange<T>(session: Session, key: string, change: Change<T>, old: T | undefined): Promise<T> {
  const example = `await board.mutate("${key}", (n) => n + 1, { default: 0 })`;
  const missing = `${key} does not exist yet, so your function got undefined: give a first value, as in \`${example}\``;
  const before = old instanceof Object ? fingerprint(old) : undefined;
  let value: T;
  try {
    value = await change(old);
  } catch (error) {
    if (old === undefined && error instanceof TypeError) session.warn(missing);
    throw error;
  }
  if (value === undefined) {
    throw failure(
      "bad_encoding",
      `the function for ${key} returned undefined`,
      "return the new value, as in (old) => ({ ...old, done: true })",
    );
  }
  if (before !== undefined && typeof value !== "object") checkChangeInPlace(key, before, fingerprint(old), value);
  if (old !== undefined) return value;
  // The key is new. A function that did not expect undefined tends to return NaN, or a text with the word "undefined" in it.
  if (typeof value === "string" && value.includes("undefined")) session.warn(missing);
  try {
    encode(value);
  } catch (error) {
    throw hasCode(error, "bad_encoding") && error.details.message.endsWith("is NaN") ? withHint(error, missing) : error;
  }
  return value;
}

/** Throws if the function has changed its argument and returned no object. It most likely meant to store the changed argument. */
function checkChangeInPlace(key: string, before: string, after: string, returned: unknown): void {
  const characters = (text: string) => [...text].sort().join("");
  if (characters(after) === characters(before)) return; // It has at most sorted the value, as in (list) => list.sort()[0].
  const isNewText = typeof returned === "string" && !(before + after).includes(JSON.stringify(returned));
  if (isNewText) return; // A new string cannot be the accidental result of an assignment or of pop.
  const message = `the function for ${key} changed the value in place and returned a ${typeof returned}`;
  const hint = "return the whole value, as in (list) => { list.push(item); return list; }";
  throw failure("bad_encoding", `${message}, so nothing was written`, hint);
}
