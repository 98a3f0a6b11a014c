// These tests stop the clock, so they have a process of their own and run one after another.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Board, connect, type Job, RetryAfter } from "raftboard";
import { freshBoard, resultsOf, startNode, startRelay } from "./nodes.js";

const node = await startNode();
const clock = { ms: 0 };

/** Returns the result of one item, and how many requests its steps have cost. */
async function runItem(t: TestContext, run: (job: Job, board: Board) => Promise<unknown>, losesFirstAnswer = false) {
  const { board, options } = await freshBoard(node);
  const isFirstStep = (route: string, nth: number) => route === "steps" && nth === 1;
  const relay = await startRelay(t, node, (route, nth) => losesFirstAnswer && isFirstStep(route, nth) && "lose");
  await board.post("claims/a", 1);
  clock.ms = performance.now();
  t.mock.method(performance, "now", () => clock.ms);
  const worker = await connect({ ...options, url: relay.url });
  await worker.work("claims/*", (job) => run(job, board), { untilEmpty: true, maxAttempts: 1, handleSignals: false });
  return { result: (await resultsOf(board))[0]?.result, requests: relay.seen.steps };
}

async function twoLongSteps(job: Job) {
  const think = (name: string) => {
    clock.ms += 200;
    return name;
  };
  return (await job.step("a", think, "a")) + (await job.step("b", think, "b"));
}

test("a new step costs one request", async (t) => {
  assert.deepEqual(await runItem(t, twoLongSteps), { result: "ab", requests: 2 });
});

test("a replayed answer does not show that the lease holds, so the next step is looked up", async (t) => {
  assert.deepEqual(await runItem(t, twoLongSteps, true), { result: "ab", requests: 4 });
});

test("the steps of an earlier attempt come with the grant", async (t) => {
  const job = async (job: Job) => {
    const both = await twoLongSteps(job);
    if (!job.grant.previous) throw new RetryAfter(1);
    return both;
  };
  assert.deepEqual(await runItem(t, job), { result: "ab", requests: 2 });
});

for (const [member, handleOf] of Object.entries({ lease: (job: Job) => job.lease, grant: (job: Job) => job.grant.lease })) {
  test(`a step that was stored through job.${member} is found`, async (t) => {
    const { result } = await runItem(t, async (job, board) => {
      await board.request("POST", `claims/${handleOf(job)}/steps`, { body: { steps: [{ name: "a", value: "theirs" }] } });
      return job.step("a", () => "ours");
    });
    assert.equal(result, "theirs");
  });
}

test("after a pause, no step of a cancelled item begins", async (t) => {
  const step = t.mock.fn();
  await runItem(t, async (job, board) => {
    await board.request("POST", "items/cancel", { body: { keys: [job.key] } });
    clock.ms += 200;
    await job.step("a", step);
  });
  assert.equal(step.mock.callCount(), 0);
});

test("a step keeps an integer that a number would round", async (t) => {
  const id = 2n ** 53n + 1n;
  assert.equal((await runItem(t, (job) => job.step("a", () => id))).result, id);
});
