// Compares the workers of TypeScript and Python on empty jobs. They take turns on one node, each in a new process and on a new board.
import assert from "node:assert/strict";
import { execute, freshBoard, resultsOf, startNode } from "./nodes.js";

const ROUNDS = 3;
const items = Number(process.argv[2]);
const python = process.env.TEST_PYTHON as string;
const inPython = (work: string) => `import asyncio, raftboard, time
starts = []
def job(lease):
    starts.append(time.perf_counter())
    return lease.input
async def async_job(lease):
    return job(lease)
${work}
print(starts[-1] - starts[0])`;

// Each prints the seconds from its first job to its last, which leaves out how it starts and how it notices the end.
const workers = (n: number): Record<string, [string, ...string[]]> => ({
  TypeScript: [
    process.execPath,
    "--input-type=module",
    "-e",
    `import { connect } from "raftboard";
    const starts = [];
    await (await connect()).work("claims/*", async (job) => (starts.push(performance.now()), job.input), { concurrency: ${n}, untilEmpty: true });
    console.log((starts.at(-1) - starts[0]) / 1000);`,
  ],
  "Python Board": [python, "-c", inPython(`raftboard.Board().work("claims/*", job, concurrency=${n}, until_empty=True)`)],
  "Python AsyncBoard": [
    python,
    "-c",
    inPython(`asyncio.run(raftboard.AsyncBoard().work("claims/*", async_job, concurrency=${n}, until_empty=True))`),
  ],
});

const node = await startNode();
for (const concurrency of [1, 32]) {
  const rates: Record<string, number[]> = {};
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, [program, ...args]] of Object.entries(workers(concurrency))) {
      const { board, env } = await freshBoard(node);
      await board.postAll(Array.from({ length: items }, (_, value) => ({ key: `claims/n${value}`, value })));
      const { stdout } = await execute(program, args, { env: { ...env, PYTHONPATH: `${process.env.TEST_ROOT}/client/python/src` } });
      assert.equal((await resultsOf(board)).length, items);
      rates[name] = [...(rates[name] ?? []), Math.round(items / Number(stdout))].sort((a, b) => a - b);
    }
  }
  for (const [name, all] of Object.entries(rates)) console.log(`concurrency ${concurrency}, ${name}: ${all.join(", ")} items a second`);
  const [own = 0, ...others] = Object.values(rates).map((all) => all[ROUNDS >> 1] ?? 0);
  console.log(`TypeScript's median is ${(own / Math.max(...others)).toFixed(2)} times that of the faster Python worker`);
  if (own < Math.max(...others)) process.exitCode = 1;
}
