// What the two clients for Node.js share: the job, and the lines of a turn.
import { createInterface } from "node:readline";

export const [steps, concurrency] = process.argv.slice(2).map(Number);

let left = 0;
let onLast;

export async function answer({ text }, step) {
  if (!steps) return { text: text.slice(0, 4000) };
  let result = "";
  for (let n = 0; n < steps; n++) {
    const part = await step(`part-${n}`, () => ({ text: text.slice(800 * n, 800 * n + 2000) }));
    result += part.text.slice(0, 800);
  }
  return { text: result };
}

export function countJob() {
  if (--left === 0) onLast();
}

export async function takeTurns(post, readResults) {
  const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
  for await (const line of lines) {
    const items = JSON.parse(line);
    left = items.length;
    const allRan = new Promise((resolve) => (onLast = resolve));
    console.log("ready");

    await lines.next();
    await post(items);
    await allRan;
    console.log("ran");

    const { value: pattern } = await lines.next();
    console.log(JSON.stringify(await readResults(pattern, items)));
  }
  process.exit();
}
