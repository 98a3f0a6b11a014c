// Compares the workers of TypeScript and Python on empty jobs, each on its own board of one node.
// They take short turns while the others are suspended, so that a change in the machine's load affects all alike.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { freshBoard, startNode, until } from "./nodes.js";

const TURNS = 60;
const TURN_MS = 250;
const BACKLOG = 5000;

function commands(n: number): Record<string, [string, ...string[]]> {
  const python = process.env.TEST_PYTHON as string;
  const typescript = `import { connect } from "raftboard"; await (await connect()).work("claims/*", async (job) => job.input, { concurrency: ${n} })`;
  const [imports, job, work] = [
    "import asyncio, raftboard",
    "def job(lease): return lease.input",
    `work("claims/*", job, concurrency=${n})`,
  ];
  return {
    TypeScript: [process.execPath, "--input-type=module", "-e", typescript],
    "Python Board": [python, "-c", `${imports}\n${job}\nraftboard.connect().${work}`],
    "Python AsyncBoard": [python, "-c", `${imports}\nasync ${job}\nasyncio.run(raftboard.connect_async().${work})`],
  };
}

async function startWorker([program, ...args]: [string, ...string[]]) {
  const { board, env } = await freshBoard(node);
  const counts = async () => (await board.request("GET", "queue", { query: { pattern: "claims/*" } })).counts;
  let [posted, ranMs] = [0, 0];
  const post = (length: number) => board.postAll(Array.from({ length }, () => ({ key: `claims/n${posted++}`, value: 1 })));
  await post(BACKLOG);
  const child = spawn(program, args, { env: { ...env, PYTHONPATH: `${process.env.TEST_ROOT}/client/python/src` }, stdio: "inherit" });
  process.on("exit", () => child.kill("SIGKILL"));
  await until(async () => (await counts()).done);
  child.kill("SIGSTOP");
  const before = (await counts()).done;
  return {
    async turn() {
      const began = performance.now();
      child.kill("SIGCONT");
      await setTimeout(TURN_MS);
      child.kill("SIGSTOP");
      ranMs += performance.now() - began;
      const { ready } = await counts();
      assert.ok(ready, "the worker ran out of items: raise BACKLOG");
      await post(BACKLOG - ready);
    },
    async finish() {
      child.kill("SIGKILL");
      return Math.round((((await counts()).done - before) * 1000) / ranMs);
    },
  };
}

const node = await startNode();
for (const concurrency of [1, 32]) {
  const workers = [];
  for (const [name, command] of Object.entries(commands(concurrency))) workers.push({ name, ...(await startWorker(command)) });
  for (let turn = 0; turn < TURNS; turn++) for (const worker of workers) await worker.turn();
  const rates = await Promise.all(workers.map((worker) => worker.finish()));
  console.log(`concurrency ${concurrency}, items a second:`, workers.map(({ name }, i) => `${name} ${rates[i]}`).join(", "));
  if (rates[0] !== Math.max(...rates)) process.exitCode = 1;
}
