import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { connect, type Job } from "raftboard";
import { everySecondIsLost, freshBoard, resultsOf, startNode, startProgram, startRelay, until } from "./nodes.js";

const hooks = resolve(mkdtempSync("hooks-"));
const hook = `#!/bin/sh\nwhile read -r l; do case $l in *rubbish*) echo '{"reject":"no"}';; *) echo '{}';; esac; done`;
writeFileSync(`${hooks}/before-write`, hook, { mode: 0o755 });
const node = await startNode("n0", [], `--hooks=${hooks}`);
const twice = { untilEmpty: true, handleSignals: false, maxAttempts: 2 };
const down = () => Promise.reject(new Error("503"));

async function withItems(count: number, on = node) {
  const fresh = await freshBoard(on);
  await fresh.board.postAll(Array.from({ length: count }, (_, n) => ({ key: `claims/${n}`, value: n })));
  return fresh;
}

describe("retries and costs", { concurrency: 8, timeout: 120_000 }, () => {
  test("under retryForMs an item outlasts its attempts, and is parked when its pauses add up and two slots have failed it", async () => {
    const { board, warnings } = await withItems(1);
    const slots: number[] = [];
    const job = (job: Job) => slots.push(job.slot) && down();
    await assert.rejects(board.work("claims/*", job, { ...twice, concurrency: 2, retryForMs: 1200 }), { code: "stuck" });
    assert.deepEqual(slots.slice(-2).sort(), [0, 1]);
    const story = /^attempt 1 at claims\/0: Error: 503; it is tried again in 1s, at .*retry -b .*--status delayed.*in 200ms.*it is parked$/;
    assert.match(warnings.join(), story);
  });

  test("under retryForMs a rejected result or step gets no extra tries", async () => {
    const { board } = await withItems(2);
    const job = (job: Job) => (job.input ? "rubbish" : job.step("ask", () => "rubbish"));
    const { details } = await board.work("claims/*", job, { ...twice, retryForMs: 10_000 }).catch((error) => error);
    assert.equal(details.summary.failed, 4);
  });

  test("under retryForMs a job that fails after a refused amount gets no extra tries", async () => {
    const { board } = await withItems(1);
    const job = (job: Job) => job.count("usd", NaN);
    const { details } = await board.work("claims/*", job, { ...twice, retryForMs: 4000 }).catch((error) => error);
    assert.equal(details.summary.failed, 2);
  });

  test("under retryForMs a job at its time limit says when it is tried again", async () => {
    const { board, warnings } = await withItems(1);
    const stop = new AbortController();
    const job = (job: Job) => until(() => job.signal.aborted).then(() => stop.abort());
    await board.work("claims/*", job, { ...twice, timeLimitMs: 1000, retryForMs: 60_000, signal: stop.signal });
    assert.match(warnings.join(), /time limit.*tried again after at most 1s/);
  });

  test("under retryForMs paused slots say so once, and all leave the queue to the healthy one", async () => {
    const { board, warnings } = await withItems(40);
    const job = (job: Job) => (job.slot ? down() : until(() => /all slots that pause/.test(warnings.join())));
    assert.equal((await board.work("claims/*", job, { ...twice, concurrency: 5, retryForMs: 60_000 })).done, 40);
    assert.equal(warnings.join().match(/slot \d: /g)?.length, 1);
  });

  test("retryForMs refuses options that contradict it, and warns of a namespace that cuts it short", async () => {
    const { board, warnings } = await freshBoard(node, "claims/**:max_attempts=3");
    const work = (options: object) => board.work("claims/*", down, { ...twice, retryForMs: 3000, ...options });
    for (const name of ["maxAttempts", "retryAfterMs"]) await assert.rejects(work({ [name]: 1 }), RegExp(`leave out ${name}`));
    for (const retryForMs of [-1, 86_400_001, "30m"]) await assert.rejects(work({ retryForMs }), /as in retryForMs/);
    await work({});
    assert.doesNotMatch(warnings.join(), /max_attempts/);
    await work({ retryForMs: 4000 });
    assert.match(warnings.join(), /3s of pauses.*max_attempts=0/);
  });

  test("a crash just after a step keeps its count", async (t) => {
    const { board, env } = await withItems(1);
    const code = `await board.work("claims/*", async (job) => {
      await job.step("ask", () => job.count("usd", 1));
      process.kill(process.pid, 9);
    });`;
    await startProgram(t, env, code).exit;
    assert.deepEqual((await board.request("GET", "logs", { query: { key: "claims/0" } })).sums, { usd: 1 });
  });

  test("a malformed count fails its job, even without an amount", async () => {
    const { board } = await withItems(1);
    const job = (job: Job) => {
      job.count("cached", undefined);
      Reflect.apply(job.count, job, ["usd=1"]);
    };
    const { details } = await board.work("claims/*", job, twice).catch((error) => error);
    assert.match(details.parked[0].reason, /'usd=1' cannot name a count/);
  });

  test("a count is added once through failed steps and lost answers, and a malformed one is refused", async (t) => {
    const { board, options } = await withItems(1);
    const relay = await startRelay(t, node, everySecondIsLost("steps", "fail", "complete"));
    const job = async (job: Job) => {
      for (const wrong of [-1, "0.02", 1n, NaN]) {
        assert.throws(() => Reflect.apply(job.count, job, ["usd", wrong]), /as in job.count\("usd", 0.02\)/);
      }
      const call = (n: number) => {
        job.count("usd", 1);
        assert.notEqual(n, job.attempt);
      };
      for (const n of [0, 1]) await job.step(`call-${n}`, call, n);
    };
    await (await connect({ ...options, url: relay.url })).work("claims/*", job, { ...twice, retryAfterMs: 0 });
    assert.deepEqual((await resultsOf(board))[0]?.sums, { usd: 3 });
  });
});
