import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { connect, type Job, Permanent, RetryAfter } from "raftboard";
import { freshBoard, resultsOf, startNode, startProgram, startRelay, until } from "./nodes.js";

const node = await startNode();
const quickly = { size: 4, untilEmpty: true, handleSignals: false, retryAfterMs: 0 };
const inputsOf = (jobs: Job<number>[]) => jobs.map((job) => job.input);

async function withItems(count: number) {
  const fresh = await freshBoard(node);
  await fresh.board.postAll(Array.from({ length: count }, (_, n) => ({ key: `claims/${n}`, value: n })));
  return fresh;
}

/** Two items, of which only the second has a file. */
async function withFile() {
  const fresh = await withItems(1);
  const path = `${mkdtempSync("files-")}/paper.txt`;
  writeFileSync(path, "calm");
  await fresh.board.post("claims/1", 1, { attachments: await fresh.board.upload(path) });
  return fresh;
}

describe("workBatch", { concurrency: 4, timeout: 60_000 }, () => {
  test("gives each item its own result, step, cost and child, and does not wait for a batch to fill", async () => {
    const { board } = await withItems(6);
    const calls: number[][] = [];
    const infer = (jobs: Job<number>[]) => {
      calls.push(inputsOf(jobs));
      return jobs.map(async (job) => {
        job.count("usd", job.input);
        await job.board.postTo("claims/children", job.input, { child: true });
        return job.step("double", () => 2 * job.input);
      });
    };
    assert.equal((await board.workBatch("claims/*", infer, quickly)).done, 6);
    assert.deepEqual(calls, [
      [0, 1, 2, 3],
      [4, 5],
    ]);
    for (const { input, result, sums } of await resultsOf(board)) assert.deepEqual([result, sums?.usd ?? 0], [2 * Number(input), input]);
    assert.equal((await board.keys("claims/children/*")).length, 6);
  });

  test("an error in place of a result concerns that item alone", async () => {
    const { board } = await withItems(4);
    const calls: number[][] = [];
    const infer = (jobs: Job<number>[]) =>
      calls.push(inputsOf(jobs)) === 1 ? ["ok", new Permanent("no use"), new Error("503"), new RetryAfter(1)] : jobs.map(() => "again");
    const { details } = await board.workBatch("claims/*", infer, quickly).catch((error) => error);
    assert.deepEqual(details.summary, { done: 3, failed: 2, givenBack: 1, cancelled: 0, lost: 0 });
    assert.deepEqual(calls.slice(1).sort(), [[2], [3]]);
  });

  test("so does an error that a promise gives", async () => {
    const { board } = await withItems(2);
    const infer = (jobs: Job<number>[]) => jobs.map(async (job) => (job.input && job.attempt === 1 ? new Error("503") : "ok"));
    assert.deepEqual(await board.workBatch("claims/*", infer, quickly), { done: 2, failed: 1, givenBack: 0, cancelled: 0, lost: 0 });
  });

  test("each job may post while its step runs", async () => {
    const { board } = await withItems(2);
    const infer = (jobs: Job[]) =>
      jobs.map(async (job) => {
        const { promise: posted, resolve } = Promise.withResolvers();
        const { promise: begun, resolve: begin } = Promise.withResolvers<void>();
        const step = job.step("slow", () => Promise.all([begin(), posted]).then(() => 1));
        await begun.then(() => job.board.postTo("claims/children", job.input)).finally(() => resolve(0));
        return step;
      });
    assert.equal((await board.workBatch("claims/*", infer, quickly)).done, 2);
  });

  test("each job has its own files", async () => {
    const { board } = await withFile();
    await board.workBatch("claims/*", (jobs) => jobs.map(({ inputDir }) => [jobs.length, inputDir ? readdirSync(inputDir) : []]), quickly);
    assert.deepEqual(await board.result("claims/0"), [2, []]);
    assert.deepEqual(await board.result("claims/1"), [2, ["paper.txt"]]);
  });

  test("a job that is stopped while the files of another arrive does not run", async (t) => {
    const { options } = await withFile();
    const relay = await startRelay(t, node, (route) => route === "download" && "hang");
    const stop = new AbortController();
    const calls: number[][] = [];
    const infer = (jobs: Job<number>[]) => void calls.push(inputsOf(jobs));
    const worker = await connect({ ...options, url: relay.url });
    const working = worker.workBatch("claims/*", infer, { ...quickly, signal: stop.signal, drainTimeoutMs: 0 });
    await until(() => relay.seen.download);
    stop.abort();
    assert.deepEqual([(await working).givenBack, calls], [2, []]);
  });

  test("a batch that arrives after the stop goes back in one request, and uses no attempts", async (t) => {
    const { board, options } = await withItems(4);
    const stop = new AbortController();
    const relay = await startRelay(t, node, (route) => {
      if (route === "claims") stop.abort();
      return false;
    });
    await (await connect({ ...options, url: relay.url })).workBatch("claims/*", inputsOf, { ...quickly, signal: stop.signal });
    assert.equal(relay.seen.release, 1);
    await board.workBatch("claims/*", (jobs) => jobs.map((job) => job.attempt), quickly);
    for (const { result } of await resultsOf(board)) assert.equal(result, 1);
  });

  test("a thrown error fails all with one warning, and parks only the item that causes it alone", async () => {
    const { board, warnings } = await withItems(4);
    const infer = (jobs: Job<number>[]) => (inputsOf(jobs).includes(2) ? Promise.reject(new Permanent("bad")) : inputsOf(jobs));
    const { details } = await board.workBatch("claims/*", infer, quickly).catch((error) => error);
    assert.deepEqual([details.summary.done, details.parked.map(({ key }: Job) => key)], [3, ["claims/2"]]);
    assert.equal(warnings.length, 2);
    assert.match(
      warnings.join(),
      /^the batch of claims\/0, .*claims\/3: Error: bad; .*each is tried again alone.*claims\/2.*it is parked$/,
    );
  });

  test("results that do not match the jobs are stored for none", async () => {
    const { board, warnings } = await withItems(2);
    await assert.rejects(
      board.workBatch("claims/*", () => ["one"], { ...quickly, maxAttempts: 1 }),
      { code: "stuck" },
    );
    assert.deepEqual(await resultsOf(board), []);
    assert.match(warnings.join(), /got 2 jobs and returned 1 results/);
  });

  test("a function that takes the batch for one job completes nothing", async () => {
    const { board, warnings } = await withItems(2);
    const single = (job: unknown) => (job as Job).input;
    await assert.rejects(board.workBatch("claims/*", single, { ...quickly, maxAttempts: 1 }), { code: "stuck" });
    assert.match(warnings.join(), /an array of jobs: write jobs.map\(\(job\) => job.input\)/);
  });

  test("a cancel stops one job, and the others finish", async () => {
    const { board } = await withItems(2);
    const infer = async (jobs: Job[]) => {
      await board.cancel("claims/0");
      await until(() => jobs[0]?.signal.aborted);
      return jobs.map((job) => job.signal.aborted);
    };
    assert.deepEqual(await board.workBatch("claims/*", infer, quickly), { done: 1, failed: 0, givenBack: 0, cancelled: 1, lost: 0 });
    assert.equal(await board.result("claims/1"), false);
  });

  test("a cancel of the first job stops no call of the outer client, and a cancel of all does", async () => {
    const { board } = await withItems(2);
    const outcomes: unknown[] = [];
    const infer = async (jobs: Job[]) => {
      for (const job of jobs) {
        await board.cancel(job.key);
        await until(() => job.signal.aborted);
        outcomes.push(await board.lock("model", () => "locked").catch((error) => error.code));
      }
    };
    await board.workBatch("claims/*", infer, quickly);
    assert.deepEqual(outcomes, ["locked", "no_lease"]);
  });

  test("a function that reorders its jobs gives no item the result of another", async () => {
    for (const reorder of [(jobs: Job<number>[]) => jobs.sort((a, b) => b.input - a.input), (jobs: Job<number>[]) => jobs.reverse()]) {
      const { board, warnings } = await withItems(2);
      const infer = (jobs: Job<number>[]) => inputsOf(reorder(jobs));
      await assert.rejects(board.workBatch("claims/*", infer, { ...quickly, maxAttempts: 1 }), { code: "stuck" });
      assert.deepEqual(await resultsOf(board), []);
      assert.match(warnings.join(), /reorder a copy/);
    }
  });

  test("a job of a batch gets no tools, which would give it the messages and locks of the others", async () => {
    const { board, options, warnings } = await withItems(2);
    const infer = (jobs: Job[]) => jobs.map(async (job) => Object.keys(await job.board.tools()).length > 0);
    await assert.rejects(board.workBatch("claims/*", infer, quickly), { code: "stuck" });
    assert.match(warnings.join(), /board\.work.*agent/);
    await board.retry("claims/*");
    assert.equal((await (await connect({ ...options, agent: "all" })).workBatch("claims/*", infer, quickly)).done, 2);
  });

  test("a second SIGTERM gives a batch back in one request, and uses no attempts", async (t) => {
    const { board, env } = await withItems(100);
    const relay = await startRelay(t, node, () => false);
    const code = `await board.workBatch("claims/*", () => new Promise(() => console.log("begun")), { size: 100 });`;
    const { child, said, warned, exit } = startProgram(t, { ...env, RAFTBOARD_URL: relay.url }, code);
    await said();
    child.kill();
    await warned();
    child.kill();
    assert.deepEqual([await exit, relay.seen.release], [[null, "SIGTERM"], 1]);
    await board.workBatch("claims/*", (jobs) => jobs.map((job) => job.attempt), { ...quickly, size: 100 });
    for (const { result } of await resultsOf(board)) assert.equal(result, 1);
  });

  test("a job of a batch cannot wait", async () => {
    const { board, warnings } = await withItems(1);
    await assert.rejects(
      board.workBatch("claims/*", (jobs) => jobs.map((job) => job.sleep("nap", 1)), quickly),
      { code: "stuck" },
    );
    assert.match(warnings.join(), /board.work/);
  });

  test("needs a size", async () => {
    const { board } = await freshBoard(node);
    for (const size of [undefined, 0, 257]) await assert.rejects(board.workBatch("claims/*", inputsOf, { size } as never), /option size/);
  });
});
