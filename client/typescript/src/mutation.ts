// Runs the function that mutate was given, and points out its usual mistakes.
import { failure, hasCode } from "./errors.js";
import { withHint } from "./hints.js";
import { encode } from "./json.js";
import type { Session } from "./session.js";

export type Change<T> = (value: T | undefined) => T | Promise<T>;

export async function applyChange<T>(session: Session, key: string, change: Change<T>, old: T | undefined): Promise<T> {
  const example = `await board.mutate("${key}", (n) => n + 1, { default: 0 })`;
  const missing = `${key} does not exist yet, so your function got undefined: give a first value, as in \`${example}\``;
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
  if (Array.isArray(old) && value === old.length) {
    session.warn(`mutate replaces the array ${key} by its length, which push returns: write (list) => [...list, item]`);
  } else if (old instanceof Object && typeof value !== "object") {
    const fix = "return the whole new value, as in (old) => ({ ...old, done: true })";
    session.warn(`mutate replaces all of ${key} by a ${typeof value}: ${fix}`);
  }
  if (old !== undefined) return value;
  if (typeof value === "string" && value.includes("undefined")) session.warn(missing);
  try {
    encode(value);
  } catch (error) {
    throw hasCode(error, "bad_encoding") && error.details.message.endsWith("is NaN") ? withHint(error, missing) : error;
  }
  return value;
}
