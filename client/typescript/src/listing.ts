// Lets a caller take rows with `for await`, or all at once with `await`. Other modules share its helpers for hidden members.
import { inspect } from "node:util";
import type { Listing } from "./types.js";

export const ARRAY_METHODS = ["at", "every", "filter", "find", "flatMap", "forEach", "map", "reduce", "slice", "some", "sort"] as const;

/** The objects whose hidden members are ours, so that a step need not store them. */
export const hasHidden = new WeakSet<object>();

/** Adds members that JSON, a spread and console.log leave out. */
export function withHidden<T extends object, More extends object>(target: T, members: More): T & More {
  for (const name of Reflect.ownKeys(members)) {
    Object.defineProperty(target, name, { ...Object.getOwnPropertyDescriptor(members, name), enumerable: false });
  }
  hasHidden.add(target);
  return target as T & More;
}

/** Adds hidden methods of these names, which throw the advice. A method that the target already has stays. */
export function refusing<T extends object>(target: T, names: readonly PropertyKey[], advice: string): T {
  const refuse = () => {
    throw new TypeError(advice);
  };
  return withHidden(target, Object.fromEntries(names.filter((name) => !(name in target)).map((name) => [name, refuse])));
}

/** Gives the target the methods of a promise, which `start` makes when it is first needed. */
export function awaitable<T extends object, Value>(target: T, start: () => Promise<Value>): T & Promise<Value> {
  let promise: Promise<Value> | undefined;
  const forward =
    (name: keyof Promise<Value> & string) =>
    (...handlers: unknown[]) => {
      promise ??= start();
      return Reflect.apply(promise[name], promise, handlers);
    };
  const methods = (["then", "catch", "finally"] as const).map((name) => [name, forward(name)]);
  return withHidden(target, Object.fromEntries(methods));
}

/** `call` is the user's call as code, for the advice to a program that takes the listing for an array. */
export function listing<T>(call: string, rows: AsyncGenerator<T>): Listing<T> {
  const advice = `the rows have yet to arrive: write \`const rows = await ${call}\`, or \`for await (const row of ${call})\``;
  withHidden(rows, { [inspect.custom]: () => `[${advice}]` });
  return awaitable(refusing(rows, [Symbol.iterator, ...ARRAY_METHODS], advice), async () => {
    const all: T[] = [];
    for await (const row of rows) all.push(row);
    return all;
  });
}

export async function* generate<T>(rows: Iterable<T> | AsyncIterable<T>): AsyncGenerator<T> {
  yield* rows;
}
