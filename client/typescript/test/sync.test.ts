// What a worker's jobs have ready travels together, and no job suffers from that.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { type Board, connect, type Job } from "raftboard";
import { everySecondIsLost, freshBoard, resultsOf, startNode, startProgram, startRelay, stateOf, until } from "./nodes.js";

const hooks = resolve(mkdtempSync("hooks-"));
const hook = `#!/bin/sh
while read -r l; do case $l in *rubbish*) echo '{"reject":"no"}';; *tricky*) sleep 0.3; echo '{}';; *) echo '{}';; esac; done`;
writeFileSync(`${hooks}/before-write`, hook, { mode: 0o755 });
const [node, hooked] = await Promise.all([startNode(), startNode("n0", [], `--hooks=${hooks}`)]);
const once = { untilEmpty: true, handleSignals: false, maxAttempts: 1 };

const post = (board: Board, count: number, value: (n: number) => unknown = (n) => n) =>
  board.postAll(Array.from({ length: count }, (_, n) => ({ key: `claims/${n}`, value: value(n) })));

/** Returns a function that returns once so many jobs have called it. */
function meeting(count: number): () => Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  return () => {
    if (--count === 0) resolve();
    return promise;
  };
}

describe("requests of a worker", { concurrency: 4, timeout: 60_000 }, () => {
  test("jobs that are ready together share a request, for steps and for results", async (t) => {
    const { board, options } = await freshBoard(node);
    await post(board, 16);
    // On a busy machine a request is sent again, with the same body. A step may also be looked up, which has no body.
    const [stores, endings] = [new Set<string>(), new Set<string>()];
    const relay = await startRelay(t, node, (route, _, body) => {
      if (route === "steps" && body.length) stores.add(`${body}`);
      if (route === "complete") endings.add(`${body}`);
      return false;
    });
    const [begun, stepped] = [meeting(16), meeting(16)];
    const job = async (job: Job) => {
      const value = await job.step("a", () => begun().then(() => job.input));
      await stepped();
      return value;
    };
    await (await connect({ ...options, url: relay.url })).work("claims/*", job, { ...once, concurrency: 16 });
    assert.deepEqual([stores.size, endings.size], [1, 1]);
    for (const row of await resultsOf(board)) assert.equal(row.result, row.input);
  });

  test("a job does not wait for those that still run", async () => {
    const { board } = await freshBoard(node);
    await post(board, 2);
    const job = (job: Job) => job.input === 0 && board.result("claims/1");
    assert.equal((await board.work("claims/*", job, { ...once, concurrency: 2 })).done, 2);
  });

  test("a burst reaches all idle slots, and 600 of them fill several requests", async () => {
    const { board } = await freshBoard(node);
    const stop = new AbortController();
    const allRun = meeting(600);
    const working = board.work("claims/*", allRun, { concurrency: 600, handleSignals: false, signal: stop.signal });
    await until(async () => (await board.request("GET", "workers")).workers.length);
    await post(board, 600);
    assert.equal((await resultsOf(board, 60_000)).length, 600);
    stop.abort();
    assert.equal((await working).done, 600);
  });

  test("a result that a hook rejects, or that is too large, fails alone", async () => {
    const { board } = await freshBoard(hooked);
    await post(board, 6);
    const together = meeting(6);
    const job = (job: Job<number>) => together().then(() => ["rubbish", "x".repeat(5 << 20)][job.input] ?? job.input);
    const { details } = await board.work("claims/*", job, { ...once, concurrency: 6 }).catch((error) => error);
    assert.deepEqual([details.summary.done, details.parked.map(({ key }: Job) => key)], [4, ["claims/0", "claims/1"]]);
  });

  test("a request gets the time that a hook needs for its many results", async (t) => {
    const slowHooked = await startNode("n0", [], `--hooks=${hooks}`);
    const { board, options } = await freshBoard(slowHooked);
    await post(board, 32);
    const relay = await startRelay(t, slowHooked, () => false);
    const together = meeting(32);
    const job = () => together().then(() => "tricky");
    assert.equal((await (await connect({ ...options, url: relay.url })).work("claims/*", job, { ...once, concurrency: 32 })).done, 32);
    assert.ok(Number(relay.seen.complete) <= 2, `it took ${relay.seen.complete} tries`);
  });

  test("a result for which the node refuses the whole request fails alone", async () => {
    const { board } = await freshBoard(node);
    await post(board, 4);
    const together = meeting(4);
    const tooDeep = JSON.parse("[".repeat(200) + "]".repeat(200));
    const job = (job: Job) => together().then(() => job.input || tooDeep);
    const { details } = await board.work("claims/*", job, { ...once, concurrency: 4 }).catch((error) => error);
    assert.deepEqual([details.summary?.done, details.parked?.map(({ key }: Job) => key)], [3, ["claims/0"]]);
  });

  test("a result does not wait for an earlier one that is slow to get through", async (t) => {
    const { board, options } = await freshBoard(node);
    await post(board, 2);
    let isStuck = true;
    const relay = await startRelay(t, node, (_, __, body) => isStuck && body.includes("the slow one") && "refuse");
    const together = meeting(2); // Otherwise the second slot's claim could share the request that does not get through.
    const job = (job: Job) => together().then(async () => (job.input ? until(() => relay.seen.complete) : "the slow one"));
    const working = (await connect({ ...options, url: relay.url })).work("claims/*", job, { ...once, concurrency: 2 });
    await board.result("claims/1", { timeoutMs: 10_000 }).finally(() => (isStuck = false));
    assert.equal((await working).done, 2);
  });

  test("a request that is too large for a proxy goes again part by part", async (t) => {
    const { board, options } = await freshBoard(node);
    await post(board, 8);
    const relay = await startRelay(t, node, (_, __, body) => body.length > 5000 && "too large");
    const together = meeting(8);
    const job = () => together().then(() => "x".repeat(2000));
    assert.equal((await (await connect({ ...options, url: relay.url })).work("claims/*", job, { ...once, concurrency: 8 })).done, 8);
    assert.equal(relay.seen.complete, 9);
  });

  test("every step and job runs once although each second answer is lost", async (t) => {
    const { board, options } = await freshBoard(node);
    await post(board, 40);
    const relay = await startRelay(t, node, everySecondIsLost());
    const runs: string[] = [];
    const job = async (job: Job) => {
      runs.push(job.key);
      for (const name of ["a", "b"]) await job.step(name, () => job.count("usd", runs.push(job.key + name) && 1));
    };
    assert.equal((await (await connect({ ...options, url: relay.url })).work("claims/*", job, { ...once, concurrency: 8 })).done, 40);
    assert.deepEqual([runs.length, new Set(runs).size], [120, 120]);
    for (const row of await resultsOf(board)) assert.deepEqual([row.attempts, row.sums], [1, { usd: 2 }]);
  });

  test("a job that always causes an outage is given back three times, and then fails", async (t) => {
    const { board, options } = await freshBoard(node);
    await post(board, 1);
    let isRunning = false;
    const relay = await startRelay(t, node, (route, nth) => {
      if (route === "release" && nth === 1) return "slow"; // So a renewal hears of that release before its answer arrives.
      return route === "heartbeat" && isRunning && "lose";
    });
    const job = async (job: Job) => {
      isRunning = true;
      await until(() => job.signal.aborted);
      isRunning = false;
      throw job.signal.reason;
    };
    const worker = await connect({ ...options, url: relay.url });
    const { details } = await worker.work("claims/*", job, { ...once, ttlMs: 2000 }).catch((error) => error);
    assert.deepEqual([details.summary.givenBack, details.summary.failed], [3, 1]);
  });

  test("a lease lasts 30 s, unless the worker or the namespace says otherwise", async () => {
    const ttlOf = async (options: object, ...settings: string[]) => {
      const { board } = await freshBoard(node, ...settings);
      await post(board, 1);
      await board.work("claims/*", (job) => job.grant.ttl_ms, { ...once, ...options });
      return board.result("claims/0");
    };
    assert.deepEqual(
      [await ttlOf({}), await ttlOf({ ttlMs: 7000 }), await ttlOf({}, "claims/**:lease_ms=600000")],
      [30_000, 7000, 600_000],
    );
  });

  test("at level 6 a worker says so before it claims", async () => {
    const { board } = await freshBoard(await startNode("n0", [], "--max-feature-level=6"));
    await post(board, 1);
    await assert.rejects(
      board.work("claims/*", () => 1, once),
      { code: "not_active", message: /feature level 7.*--max-feature-level/ },
    );
    assert.equal((await stateOf(board, "claims/0")).attempts ?? 0, 0);
  });
});

describe("signals", { concurrency: 2, timeout: 60_000 }, () => {
  test("eleven workers of a process cause no warning, and one signal stops them all", async (t) => {
    const { env } = await freshBoard(node);
    const code = `const { signal } = new AbortController();
      const working = Array.from({ length: 11 }, () => board.work("claims/*", () => 1, { signal }));
      console.log("started");
      console.log((await Promise.all(working)).length);`;
    const { child, said, warned, exit } = startProgram(t, env, code);
    assert.equal(await said(), "started");
    child.kill("SIGTERM");
    assert.deepEqual([await said(), await warned(), await exit], ["11", undefined, [0, null]]);
  });

  const asFirstProcess = ["unshare", "--pid", "--fork", "--kill-child"];
  const canBeFirst = () => {
    try {
      return Boolean(execFileSync("unshare", [...asFirstProcess.slice(1), "true"], { stdio: "pipe" }));
    } catch {
      return false;
    }
  };

  test("a second signal ends the first process of a container", { skip: !canBeFirst() && "it needs unshare and root" }, async (t) => {
    const { board, env } = await freshBoard(node);
    await post(board, 1);
    const code = `await board.work("claims/*", () => new Promise(() => console.log(process.pid, !!setInterval(() => {}, 1000))));`;
    const { child, said, warned, exit } = startProgram(t, env, code, asFirstProcess);
    assert.equal(await said(), "1 true");
    const pid = Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"));
    process.kill(pid, "SIGTERM");
    assert.match(await warned(), /a second signal/);
    process.kill(pid, "SIGTERM");
    assert.deepEqual(await exit, [143, null]);
    assert.equal((await board.request("POST", "claims", { body: { key: "claims/0" } })).attempt, 1);
  });
});

// It runs alone, because the large requests of other tests can block this process for longer than its leases last.
test("leases outlast inputs that take longer to arrive", { timeout: 60_000 }, async (t) => {
  const { board, options } = await freshBoard(node);
  await post(board, 2, () => "x".repeat(20_000));
  const relay = await startRelay(t, node, (route, nth) => ["claims", "complete"].includes(route) && nth === 1 && "slow");
  const worker = await connect({ ...options, url: relay.url });
  assert.equal((await worker.work("claims/*", (job) => job.attempt, { ...once, ttlMs: 2000 })).done, 2);
  for (const row of await resultsOf(board)) assert.equal(row.result, 1);
});
