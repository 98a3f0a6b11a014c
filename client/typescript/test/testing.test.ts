// The export raftboard/testing.
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readdirSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { connect, type Job, RetryAfter } from "raftboard";
import { JobFailed, privateBoard } from "raftboard/testing";
import { z } from "zod";
import { execute, startProgram, stateOf, until } from "./nodes.js";

process.env.RAFTBOARD_BIN = process.env.TEST_BINARY;
const quietBoard = () => privateBoard({ warn: () => {} });
const DAY_MS = 86_400_000;

describe("a private board", { timeout: 120_000 }, () => {
  test("a run goes through children, a question and a sleep", async () => {
    await using board = await quietBoard();
    board.addBatchWorker("squares/*", (jobs) => jobs.map((job) => job.input ** 2), { size: 8, input: z.number() });
    const report = async (job: Job<number[]>) => {
      const squares = await job.waitFor(
        "squares",
        job.input.map((n) => job.board.postTo("squares", n, { child: true })),
      );
      const answers = await job.waitFor("approval", job.board.postTo("approvals", Object.values(squares), { ask: "ann" }));
      await job.sleep("a day", DAY_MS);
      return answers.rows.map(({ result, by }) => [result, by]);
    };
    board.addWorker("reports/*", report);
    const key = await board.postTo("reports", [2, 3]);
    const [question] = await board.runJobs();
    assert.deepEqual(question?.input, [4, 9]);
    await board.answer(question, "yes");
    await assert.rejects(board.result(key), { code: "timeout" });
    assert.deepEqual(await board.wake("reports/*"), [key]);
    assert.deepEqual(await board.result(key), [["yes", "ann"]]);
    assert.equal(await board.postAndWait("squares", 5), 25);
  });

  test("a pattern means what it does to work, and the bare name of a queue is refused with its fix", async () => {
    await using board = await quietBoard();
    board.addWorker("naps/", (job) => job.sleep("a day", DAY_MS));
    const key = await board.postTo("naps", 1);
    await board.runJobs();
    assert.deepEqual(await board.wake("naps/"), [key]);
    assert.equal(await board.result(key), null);
    board.addWorker("reports", () => "done");
    await board.postTo("reports", 1);
    await assert.rejects(board.runJobs(), /the keys below it are reports\/\*\*/);
  });

  test("wake lets a wait time out, and leaves other jobs alone", async () => {
    await using board = await quietBoard();
    board.addWorker(
      "orders/*",
      async (job) => (await job.waitFor("paid", "orders/paid/1", { timeoutMs: DAY_MS, partial: true })).failed.length,
    );
    await board.postAll(["a", "b"].map((name) => ({ key: `orders/${name}`, value: 1 })));
    await board.runJobs();
    await board.wake("orders/a");
    assert.equal(await board.result("orders/a"), 1);
    assert.equal((await board.counts("orders/*")).done, 1);
  });

  test("a job's error arrives with its stack after one attempt, while another job hangs, and the next call goes on", async () => {
    await using board = await quietBoard();
    const hanging = Promise.withResolvers<void>();
    let hangs = true;
    async function checkTheReport(job: Job) {
      if (job.key === "reports/b") return hangs ? new Promise(() => hanging.resolve()) : "b";
      await hanging.promise;
      assert.equal(job.attempt, 2);
      return "a";
    }
    board.addWorker("reports/*", checkTheReport, { concurrency: 2 });
    await board.postAll(["a", "b"].map((name) => ({ key: `reports/${name}`, value: 1 })));
    await assert.rejects(board.runJobs(), { name: "AssertionError", actual: 1, stack: /checkTheReport/ });
    assert.equal((await stateOf(board, "reports/a")).attempts, 1);
    hangs = false;
    assert.deepEqual([await board.result("reports/a"), await board.result("reports/b")], ["a", "b"]);
  });

  test("an error in the place of a batch's result arrives too", async () => {
    await using board = await quietBoard();
    const error = new RangeError("no such word");
    board.addBatchWorker("words/*", (jobs) => jobs.map((job) => (job.input === 1 ? error : 1)), { size: 2 });
    await board.postAll([0, 1].map((value) => ({ key: `words/${value}`, value })));
    await assert.rejects(board.runJobs(), (thrown) => thrown === error);
  });

  test("a tolerated error is tried again without a pause, and a delay is no error", async () => {
    await using board = await quietBoard();
    const errors = [new RangeError("busy"), new RangeError("busy"), new RetryAfter(DAY_MS)];
    board.addWorker("calls/*", (job) => (errors.length ? Promise.reject(errors.shift()) : job.attempt), {
      tolerate: RangeError,
      retryAfterMs: DAY_MS,
    });
    const key = await board.postTo("calls", 1);
    await board.runJobs();
    assert.deepEqual([errors, await board.wake()], [[], [key]]);
    assert.equal(await board.result(key), 3);
  });

  test("an item that always fails under retryForMs stays delayed", async () => {
    await using board = await quietBoard();
    board.addWorker("calls/*", () => Promise.reject(new RangeError("down")), { tolerate: [RangeError], retryForMs: DAY_MS });
    await board.postTo("calls", 1);
    await board.runJobs();
    assert.equal((await board.counts("calls/*")).delayed, 1);
  });

  test("a failure without an error of the job arrives as JobFailed", async () => {
    const cases = [
      { fn: () => 1, options: { input: z.string() }, reason: /does not fit/ },
      { fn: () => new Map([[1, 2]]), options: {}, reason: /cannot be stored/ },
      { fn: (job: Job) => once(job.signal, "abort"), options: { timeLimitMs: 1000 }, reason: /time.limit/ },
    ];
    for (const { fn, options, reason } of cases) {
      await using board = await quietBoard();
      board.addWorker<unknown>("calls/*", fn, options);
      await assert.rejects(board.postAndWait("calls", 1), (error) => error instanceof JobFailed && reason.test(error.reason));
      assert.equal((await stateOf(board, (await board.keys("calls/*"))[0] ?? "")).attempts, 1);
    }
  });

  test("runJobs returns when only the test could make more happen", async () => {
    await using board = await quietBoard();
    board.addWorker("calls/**", () => 1);
    await board.post("calls/held", 1);
    await board.request("POST", "claims", { body: { key: "calls/held" } });
    await board.post("calls/paused/a", 1);
    await execute(process.env.TEST_BINARY as string, ["queue", "pause", "calls/paused/*"]);
    await board.postAll([
      { key: "calls/anns", value: 1, assignee: "ann" },
      { key: "calls/next", value: 1, needs: ["calls/anns"] },
      { key: "calls/free", value: 1 },
    ]);
    assert.deepEqual(await board.runJobs(), []);
    assert.equal((await board.counts("calls/**")).done, 1);
  });

  test("mistakes name their fix", async () => {
    await using board = await privateBoard({ anyKey: false });
    await assert.rejects(board.set("notes/a", 1), { code: "undeclared_namespace" });
    await assert.rejects(board.runJobs(), /addWorker/);
    await assert.rejects(board.wake(), /call runJobs first/);
    await assert.rejects(board.answer(undefined, true), /no question/);
    assert.throws(() => board.addWorker("claims/*", () => 1, { untilEmpty: true } as never), /no option untilEmpty/);
    board.addWorker("claims/*", () => 1, { concurrency: 0 });
    await assert.rejects(board.runJobs(), /concurrency must be/);
  });

  test("the developer's variables rest while the code under test reaches the newest board", async () => {
    const own = { RAFTBOARD_BOARD: "production", RAFTBOARD_TOKEN: "a secret" };
    Object.assign(process.env, own);
    const before = { ...process.env };
    const [first, second] = [await quietBoard(), await quietBoard()];
    await (await connect()).set("draft", 1);
    assert.deepEqual([await first.get("draft"), (await second.get("draft"))?.value], [undefined, 1]);
    await first.close();
    assert.equal(process.env.RAFTBOARD_URL, second.url);
    await second.close();
    await second.close();
    assert.deepEqual({ ...process.env }, before);
    for (const name of Object.keys(own)) delete process.env[name];
  });

  test("a missing or unfit program gives the next step", async (t) => {
    t.after(() => Object.assign(process.env, { RAFTBOARD_BIN: process.env.TEST_BINARY }));
    process.env.RAFTBOARD_BIN = resolve("no-such-program");
    await assert.rejects(privateBoard(), /set RAFTBOARD_BIN to its path/);
    process.env.RAFTBOARD_BIN = process.execPath;
    await assert.rejects(privateBoard(), /0\.7\.0 or later.*Cannot find module/s);
  });

  test("the node ends, and deletes its data, with a test that forgets it or is killed", async (t) => {
    await using outer = await quietBoard();
    for (const ending of ["", `process.kill(process.pid, "SIGKILL")`]) {
      const TMPDIR = resolve(mkdtempSync("tmp-"));
      const code = `const { privateBoard } = await import("raftboard/testing"), fs = await import("node:fs");
        await privateBoard();
        console.log(fs.readdirSync(process.env.TMPDIR).length); ${ending}`;
      const program = startProgram(t, { TMPDIR, RAFTBOARD_URL: outer.url }, code);
      assert.equal(await program.said(), "1");
      await program.exit;
      await until(() => !readdirSync(TMPDIR).length);
    }
  });
});
