import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Board, Job } from "raftboard";
import { freshBoard, startNode, until } from "./nodes.js";

const node = await startNode();
const KEY = "claims/parent";

/** Returns the job's result, or the error that says why it has none. Any other item gets its input as its result. */
async function run(parent: (job: Job, board: Board) => unknown) {
  const { board, warnings } = await freshBoard(node);
  await board.post(KEY, null);
  const serve = (job: Job) => (job.key === KEY ? parent(job, job.board) : job.input);
  await board.work("claims/*", serve, { untilEmpty: true, handleSignals: false }).catch((error) => assert.equal(error.code, "stuck"));
  return { board, warnings, outcome: await board.result(KEY, { timeoutMs: 0 }).catch(String) };
}

async function microtasks(): Promise<void> {
  for (let i = 0; i < 50; i++) await null;
}

describe("in the tick of a wait", { concurrency: true }, () => {
  test("a step runs first, and only once", async () => {
    let sent = 0;
    const { outcome } = await run((job, board) => {
      const send = () => board.post("claims/reply", "yes").then(() => ++sent);
      return Promise.all([job.waitFor("reply", "claims/reply"), job.step("send", send)]);
    });
    assert.deepEqual([outcome, sent], [[{ "claims/reply": "yes" }, 1], 1]);
  });

  test("a post runs first, also from another branch", async () => {
    const { outcome } = await run(async (job, board) => {
      const post = () => board.post("claims/reply", "yes", { child: true });
      return (await Promise.all([job.waitFor("reply", "claims/reply"), microtasks().then(post)]))[0];
    });
    assert.deepEqual(outcome, { "claims/reply": "yes" });
  });

  test("a step runs after the wait if the job awaits that later", async () => {
    const { board, outcome } = await run(async (job, board) => {
      const part = job.waitFor("part", await board.post("claims/part", 5, { child: true }));
      const seen = await job.step("look", () => board.result("claims/part", { timeoutMs: 0 }));
      return [seen, await part];
    });
    assert.deepEqual(outcome, [5, { "claims/part": 5 }]);
    assert.match(JSON.stringify(await board.request("GET", "logs", { query: { key: KEY } })), /begins after the wait part.*Promise.all/);
  });
});

describe("after its job has returned", { concurrency: true }, () => {
  const calls: Record<string, (job: Job) => Promise<unknown>> = {
    "step late": (job) => job.step("late", () => 1),
    "wait late": (job) => job.sleep("late", 1),
  };
  for (const [name, call] of Object.entries(calls)) {
    test(`the ${name} parks the item if it begins in the same tick`, async () => {
      const { outcome } = await run((job) => void microtasks().then(() => call(job).catch(() => {})));
      assert.match(String(outcome), new RegExp(`returned before its ${name} began`));
    });
  }

  test("a step that begins once the item is done does not run, and the worker warns", async () => {
    let late = () => Promise.resolve<unknown>(undefined);
    const { outcome, warnings } = await run((job) => {
      late = () => job.step("late", assert.fail);
      return 1;
    });
    await assert.rejects(late, { code: "no_lease" });
    assert.equal(outcome, 1);
    assert.match(warnings.join(), /claims\/parent: the job returned before its step late began/);
  });

  test("a branch may go on if the job has caught the failure of another", async () => {
    const { outcome, warnings } = await run((job) => {
      const bad = job.step("bad", () => Promise.reject(new Error("no")));
      const other = bad.catch(microtasks).then(() => job.step("other", () => until(() => job.signal.aborted)));
      return Promise.all([bad, other]).catch(() => "fallback");
    });
    assert.deepEqual([outcome, warnings], ["fallback", []]);
  });
});
