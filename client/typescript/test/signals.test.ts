import assert from "node:assert/strict";
import { test } from "node:test";
import type { Board, Job } from "raftboard";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode();
const PARENT = "claims/parent";

/** Runs a parent and its children to their end. The parent is told how often it has run. */
async function run(parent: (job: Job, board: Board, runs: number) => unknown) {
  const { board } = await freshBoard(node);
  let runs = 0;
  const inputs: unknown[] = [];
  const serve = (job: Job) => {
    if (job.key === PARENT) return parent(job, job.board, ++runs);
    inputs.push(job.input);
    return job.input;
  };
  await board.post(PARENT, null);
  await board.work("claims/**", serve, { untilEmpty: true, handleSignals: false }).catch((error) => assert.equal(error.code, "stuck"));
  return { inputs, runs, result: await board.result(PARENT, { timeoutMs: 0 }).catch((error) => error.message) };
}

test("the first signal ends a wait for any", async () => {
  const { result } = await run(async (job, board) => {
    for (const key of ["claims/paid", "claims/paid", "claims/aborted"]) await board.postSignal(key, 5);
    return job.waitFor("outcome", ["claims/aborted", "claims/never", "claims/paid"], { any: true, timeoutMs: 3_600_000 });
  });
  assert.deepEqual(result, { "claims/paid": 5 });
});

test("a named child keeps its first value", async () => {
  const outcome = await run(async (job, board, runs) => {
    const key = await board.postTo("claims/part", runs, { child: true, name: "part" });
    return (await job.waitFor("part", key))[key];
  });
  assert.deepEqual(outcome, { inputs: [1], runs: 2, result: 1 });
});

test("a name that is used twice parks the job", async () => {
  const { result, runs } = await run(async (_, board) => {
    for (const value of [1, 2]) await board.post(`claims/part/${value}`, value, { child: true, name: "part" });
  });
  assert.match(String(result), /has used the name/);
  assert.equal(runs, 1);
});

test("a run that differs is parked before it posts", async () => {
  const { result, ...rest } = await run(async (job, board, runs) =>
    job.waitFor("part", await board.postTo("claims/part", runs, { child: true })),
  );
  assert.match(String(result), /differs from the earlier ones/);
  assert.deepEqual(rest, { inputs: [1], runs: 2 });
});

test("acceptGaps reaches the board", async () => {
  const { board } = await freshBoard(node);
  await board.postAll([{ key: "claims/sum", value: 1, acceptGaps: true }]);
  await board.post("claims/sum", 1, { acceptIdentical: true, acceptGaps: true });
  await assert.rejects(board.post("claims/sum", 1, { acceptIdentical: true }), { code: "conflict" });
});
