// Notices a person's "no" that a job has never looked at. `if (await job.waitFor("approval", key))` makes that mistake,
// because the results are an object, which is always true.
import { inspect } from "node:util";
import type { WaitResults } from "./types.js";

export class UnreadAnswers {
  /** The key of a "no" for each wait of which the job has read no answer. One is enough, since `a && b` rightly skips the second. */
  readonly #declined = new Map<WaitResults, string>();

  watch(results: WaitResults): void {
    const answers = results.rows.filter((row) => row.for && row.status === "done"); // Only an item for a named person has an answer.
    const declined = answers.find((row) => row.result === false);
    if (!declined) return;
    this.#declined.set(results, declined.key);
    const note = () => this.#declined.delete(results);
    for (const row of answers) {
      onRead(results, row.key, note);
      onRead(row, "result", note);
    }
  }

  /** Describes the first "no" that the job has not read, if there is one. */
  mistake(): string | undefined {
    const fix = "the results of a wait are an object, which is always true, so test results[key] === true";
    const [key] = this.#declined.values();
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
