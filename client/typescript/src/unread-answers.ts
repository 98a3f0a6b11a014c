// Notices a person's "no" that a job has never looked at. `if (await job.waitFor("approval", key))` makes that mistake,
// because the results are an object, which is always true.
import { inspect } from "node:util";
import type { WaitResults } from "./types.js";

export class UnreadAnswers {
  readonly #declined = new Set<string>();
  readonly #read = new Set<string>();

  watch(results: WaitResults): void {
    for (const row of results.rows) {
      if (!row.for || row.result !== false) continue; // Only an item for a named person, with the answer false, is watched.
      this.#declined.add(row.key);
      const note = () => this.#read.add(row.key);
      onRead(results, row.key, note);
      onRead(row, "result", note);
    }
  }

  /** Describes the first "no" that the job has not read, if there is one. */
  mistake(): string | undefined {
    const fix = "the results of a wait are an object, which is always true, so test results[key] === true";
    const key = [...this.#declined].find((declined) => !this.#read.has(declined));
    return key && `the answer to ${key} was false, and the job has never read it: ${fix}`;
  }
}

function onRead(target: object, name: string, note: () => void): void {
  let value = Reflect.get(target, name);
  Object.defineProperty(target, name, {
    get() {
      note();
      return value;
    },
    set(next) {
      value = next;
    },
  });
  // Otherwise console.log would show [Getter/Setter].
  Object.defineProperty(target, inspect.custom, { value: () => ({ ...target }), configurable: true });
}
