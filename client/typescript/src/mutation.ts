// Runs the function that mutate was given, and refuses a result that is most likely an accident, because it would replace good data.
import { failure } from "./errors.js";
import { isObject } from "./getters.js";

export type Change<T> = (value: T) => T | Promise<T>;

/** Returns what `change` makes of the key's value. `old` is undefined if the key does not exist, and the call has no default. */
export async function applyChange<T>(key: string, change: Change<T>, old: T | undefined): Promise<T> {
  if (old === undefined) {
    const hint = `check the key, or give a first value, as in \`await board.mutate("${key}", (n) => n + 1, { default: 0 })\``;
    throw failure("not_found", `${key} does not exist, so nothing was written`, hint, { key });
  }
  const before = isObject(old) ? new Before(old) : undefined;
  const value = await change(old);
  if (value === undefined) {
    const hint = "return the new value, as in (old) => ({ ...old, done: true })";
    throw failure("bad_encoding", `the function for ${key} returned undefined`, hint);
  }
  if (!before?.isReplacedByAccident(value, change.length > 0)) return value;
  const message = `nothing was written, because the function for ${key} returned a part of the value, or what an assignment or a method gave`;
  const whole = "return the whole value, as in (list) => { list.push(item); return list; }";
  throw failure("bad_encoding", message, `${whole}; to replace it by something else, write () => value, or use set with ifVersion`);
}

/** An object or an array, and what it held before a function could change it in place. */
class Before {
  readonly #parts: Set<unknown>;
  readonly #fingerprint: string;
  readonly #length: number | undefined;

  constructor(private readonly argument: object) {
    this.#parts = partsOf(argument);
    this.#fingerprint = fingerprint(argument);
    this.#length = Array.isArray(argument) ? argument.length : undefined;
  }

  /** An arrow function without braces returns the value of its expression, as (o) => o.tags = ["x"] returns only the tags. */
  isReplacedByAccident(returned: unknown, takesArgument: boolean): boolean {
    if (returned === this.argument) return false;
    const now = fingerprint(this.argument);
    if (isObject(returned) && fingerprint(returned) === now) return false; // A copy of the whole loses nothing.
    const isChanged = now !== this.#fingerprint;
    const wasPart = this.#parts.has(returned);
    const isPart = partsOf(this.argument).has(returned);
    if (returned === null) return isChanged;
    if (typeof returned === "string") return (takesArgument || isChanged) && (wasPart || isPart);
    // This needs no change, because (o) => o.done = true changes nothing the second time.
    if (!isObject(returned)) return takesArgument || isChanged;
    if (isPart && !wasPart) return true;
    return isChanged && (wasPart || this.#mayBeFromSplice(returned));
  }

  /** The method splice returns the elements that it has removed. */
  #mayBeFromSplice(returned: object): boolean {
    if (!Array.isArray(returned)) return false;
    if (!Array.isArray(this.argument) || !returned.length) return true;
    const kept = new Set(this.argument);
    if (!returned.every((element) => this.#parts.has(element))) return false;
    const areAllRemoved = returned.every((element) => !kept.has(element));
    return areAllRemoved || this.argument.length + returned.length === this.#length;
  }
}

/** The value, and everything inside it. */
function partsOf(value: object): Set<unknown> {
  const parts = new Set<unknown>([value]);
  for (const part of parts) if (isObject(part)) for (const inner of Object.values(part)) parts.add(inner);
  return parts;
}

/** A text that shows whether a value has changed. Sorting is no change, because (list) => list.sort().slice(0, 3) is correct. */
function fingerprint(value: unknown): string {
  if (!isObject(value)) return typeof value === "string" ? JSON.stringify(value) : String(value);
  if (Array.isArray(value)) return `[${value.map(fingerprint).sort()}]`;
  return `{${Object.entries(value).map(([name, inner]) => `${JSON.stringify(name)}:${fingerprint(inner)}`)}}`;
}
