// What the jobs of one process share: their turns on a key, the event loop and signals.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { type Board, connect, type Job } from "raftboard";
import { freeAddress, freshBoard, raftboard, resultsOf, startNode, startProgram, until } from "./nodes.js";

const node = await startNode();
const quickly = { untilEmpty: true, retryAfterMs: 0, handleSignals: false };
const increment = (old: number) => old + 1;
const never = () => new Promise<never>(() => {});
const block = (ms: number) => `Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${ms})`;
const postItems = (board: Board, length: number) =>
  board.postAll(Array.from({ length }, (_, value) => ({ key: `claims/n${value}`, value })));

describe("one process", { concurrency: 12, timeout: 180_000 }, () => {
  test("a job that blocks the event loop for longer than its lease, after 20 quick items, is done once", async (t) => {
    const { board, env } = await freshBoard(node);
    await postItems(board, 21);
    const code = `await board.work("claims/*", async (job) => {
      if (job.input < 20) return;
      const reading = (await connect()).get("draft");
      ${block(7000)};
      await reading;
      await job.step("after", () => console.log(job.grant.ttl_ms, job.attempt, job.signal.aborted));
    }, { untilEmpty: true, ttlMs: 5000 });`;
    const { said, warned, exit } = startProgram(t, env, code);
    assert.deepEqual([await warned(), await said(), await exit], [undefined, "5000 1 false", [0, null]]);
  });

  test("on a secured cluster, a blocked event loop also keeps the item that another slot gets meanwhile", async (t) => {
    const secured = await startNode("secured", ["--init"]);
    const login = /rblogin_\S+/.exec(await raftboard("invite", "ann", `--data-dir=${secured.dir}`))?.[0];
    const board = await connect({ url: secured.url, login, timeoutMs: 60_000 });
    await board.post("claims/a", "blocks");
    const code = `await board.work("claims/*", async (job) => {
      if (job.input !== "blocks") return;
      await board.post("claims/b", "arrives", { delayMs: 1500 });
      await job.step("before", () => 1);
      ${block(12_000)};
    }, { untilEmpty: true, concurrency: 2, ttlMs: 6000, maxAttempts: 1 });`;
    const { warned, exit } = startProgram(t, { RAFTBOARD_URL: secured.url, RAFTBOARD_LOGIN: login }, code);
    assert.deepEqual([await warned(), await exit, (await resultsOf(board)).length], [undefined, [0, null], 2]);
  });

  test("a worker that may not start a thread says what a blocked event loop costs, and works", async (t) => {
    const { board, env } = await freshBoard(node);
    await postItems(board, 1);
    const NODE_OPTIONS = "--permission --allow-net --allow-fs-read=* --no-warnings";
    const { warned, exit } = startProgram(t, { ...env, NODE_OPTIONS }, `await board.work("claims/*", () => 1, { untilEmpty: true });`);
    assert.match(await warned(), /blocks the event loop.*ttlMs/);
    assert.deepEqual(await exit, [0, null]);
  });

  test("a running step outlasts a lease that has shrunk, when its job fails", async () => {
    const { board } = await freshBoard(node);
    await postItems(board, 21);
    let paid = 0;
    const job = (job: Job) => {
      if (job.input !== 20) return;
      const outlasted = AbortSignal.timeout(job.grant.ttl_ms + 1500);
      const slow = job.step("slow", () => ++paid > 1 || until(() => outlasted.aborted));
      return Promise.all([slow, until(() => paid).then(() => assert.equal(job.attempt, 2))]).then(() => "done");
    };
    await board.work("claims/*", job, quickly);
    assert.equal(paid, 1);
  });

  test("8 jobs with their own clients mutate a counter 1,000 times without an error", async (t) => {
    const { board, options } = await freshBoard(node);
    await postItems(board, 8);
    const began = performance.now();
    const job = async () => {
      const own = await connect(options);
      for (let i = 0; i < 125; i++) await own.mutate("draft", increment, { default: 0 });
    };
    const { failed } = await board.work("claims/*", job, { ...quickly, concurrency: 8 });
    assert.deepEqual([failed, (await board.get("draft"))?.value], [0, 1000]);
    t.diagnostic(`1,000 increments took ${Math.round(performance.now() - began)} ms`);
  });

  test("across four processes, each mutate counts or throws an error that names the fix", async (t) => {
    const { board, env } = await freshBoard(node);
    const code = `console.log("ready");
      await once(process.stdin.resume(), "end");
      const call = () => board.mutate("draft", (old) => old + 1, { default: 0 }).then(() => "ok", String);
      console.log(JSON.stringify(await Promise.all(Array.from({ length: 250 }, call))));`;
    const programs = Array.from({ length: 4 }, () => startProgram(t, { ...env, RAFTBOARD_TIMEOUT: "60s" }, code));
    for (const { said } of programs) await said();
    for (const { child } of programs) child.stdin.end();
    const endings: string[] = (await Promise.all(programs.map(({ said }) => said()))).flatMap((line) => JSON.parse(line));
    const errors = endings.filter((ending) => ending !== "ok");
    assert.equal((await board.get("draft"))?.value, 1000 - errors.length);
    for (const error of errors) assert.match(error, /conflict.*call mutate again/);
    t.diagnostic(`${errors.length} of 1,000 calls threw`);
  });

  test("a mutate that hangs delays the others but makes none fail, and one that waits can be aborted", async () => {
    const { board } = await freshBoard(node);
    const stop = new AbortController();
    void board.mutate<number>("draft", never, { default: 0 });
    const aborted = board.mutate("draft", increment, { signal: stop.signal });
    const patient = Array.from({ length: 24 }, async () => {
      for (let i = 0; i < 5; i++) await board.mutate("draft", increment, { default: 0 });
    });
    stop.abort();
    await assert.rejects(aborted, { name: "AbortError" });
    await Promise.all(patient);
    assert.equal((await board.get("draft"))?.value, 120);
  });

  test("a nested mutate does not wait behind its caller", async () => {
    const { board } = await freshBoard(node);
    await board.set("draft", 0);
    const order: string[] = [];
    const outer = board.mutate("draft", () => board.mutate("draft", () => order.push("nested")));
    const next = board.mutate("draft", () => order.push("next"));
    await assert.rejects(outer, { code: "conflict", message: /call mutate again/ });
    await next;
    assert.equal(order[0], "nested");
  });

  test("at the deadline for draining, items go back without an attempt, even if their jobs ignore the signal", async () => {
    const { board, warnings } = await freshBoard(node);
    await postItems(board, 2);
    const stop = new AbortController();
    const signals: AbortSignal[] = [];
    const hang = (job: Job) => {
      if (signals.push(job.signal) === 2) stop.abort();
      return job.input ? never() : new Promise((resolve) => job.signal.addEventListener("abort", () => resolve("partial")));
    };
    const options = { ...quickly, concurrency: 2, signal: stop.signal, drainTimeoutMs: 100 };
    const { givenBack } = await board.work("claims/*", (job) => job.step("s", () => hang(job)), options);
    assert.deepEqual([givenBack, signals.every((signal) => signal.aborted)], [2, true]);
    assert.match(warnings.join(), /drainTimeoutMs has passed/);
    await board.work("claims/*", (job) => job.step("s", () => job.attempt), quickly);
    assert.deepEqual(
      (await resultsOf(board)).map((row) => row.result),
      [1, 1],
    );
  });

  test("a process that outlives its worker after a signal gets a warning", async (t) => {
    const { board, env } = await freshBoard(node);
    await postItems(board, 1);
    const { child, said, warned } = startProgram(
      t,
      env,
      `process.stdin.resume(); await board.work("claims/*", () => 1); console.log("returned");`,
    );
    await resultsOf(board, Infinity);
    child.kill("SIGTERM");
    assert.equal(await said(), "returned");
    await until(async () => /SIGTERM, but the process still runs.*close your servers/.test(await warned()));
  });

  test("the server of the page ends on SIGTERM", async (t) => {
    const { board, env } = await freshBoard(node);
    const code = /```js\n(.*?)```/s.exec(readFileSync(`${process.env.TEST_ROOT}/docs/typescript.md`, "utf8"))?.[1];
    const address = await freeAddress();
    const { child, exit } = startProgram(t, { ...env, PORT: address.split(":")[1] }, `${code}`);
    await postItems(board, 1);
    await resultsOf(board, 60_000);
    assert.equal(await (await fetch(`http://${address}`)).text(), "ok\n");
    child.kill("SIGTERM");
    assert.deepEqual(await exit, [0, null]);
  });

  test("a job sees what the job before it has found, with one slot as with two", async () => {
    for (const concurrency of [1, 2]) {
      const { board } = await freshBoard(node);
      await board.post("claims/a", "writes");
      await board.post("claims/b", "reads", { needs: ["claims/a"] });
      const job = async (job: Job) => {
        const tools = await job.board.tools();
        if (job.input === "reads") return tools.bb_view?.execute({ patterns: ["facts/*"] });
        await board.append("facts/a", "by the program");
        await tools.bb_append?.execute({ key: "facts/b", summary: "a finding", content: "by the model" });
      };
      await board.work("claims/*", job, { ...quickly, concurrency });
      for (const finding of [/by the program/, /by the model/]) assert.match(`${(await resultsOf(board))[1]?.result}`, finding);
    }
  });
});
