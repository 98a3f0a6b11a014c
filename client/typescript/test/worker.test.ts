import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { type Board, connect, type Job, PauseWorker, Permanent, RetryAfter } from "raftboard";
import { everySecondIsLost, freshBoard, raftboard, resultsOf, startNode, startProgram, startRelay, stateOf, until } from "./nodes.js";

const node = await startNode();
const quickly = { untilEmpty: true, retryAfterMs: 0, handleSignals: false };
const aborted = (job: Job) => job.signal.aborted || once(job.signal, "abort");
const upload = async (board: Board, name: string, body: Buffer) =>
  (await board.request("POST", "uploads", { query: { name }, body })).attachment;

async function withItems(...names: string[]) {
  const fresh = await freshBoard(node);
  await fresh.board.postAll(names.map((name) => ({ key: `claims/${name}`, value: name })));
  return fresh;
}

describe("the worker", { concurrency: 6, timeout: 180_000 }, () => {
  test("a job that is killed in step 4 resumes there", async (t) => {
    const { env, board } = await withItems("a");
    const code = (dies: number) => `await board.work("claims/*", async (job) => {
      const all = [];
      for (let n = 1; n <= 6; n++) all.push(await job.step("s" + n, () => n === ${dies} ? process.kill(process.pid, 9) : ${dies}));
      return all;
    }, { concurrency: 2, ttlMs: 3000, untilEmpty: true });`;
    assert.deepEqual(await startProgram(t, env, code(4)).exit, [null, "SIGKILL"]);
    assert.deepEqual(await startProgram(t, env, code(0)).exit, [0, null]);
    assert.deepEqual((await resultsOf(board))[0]?.result, [4, 4, 4, 0, 0, 0]);
  });

  test("a step returns what a later attempt sees, and does not start after a cancel", async () => {
    const { board, command } = await withItems("a");
    const seen: unknown[] = [];
    const job = async (job: Job) => {
      const date: string = await job.step("a b&ü/+", () => new Date(job.attempt));
      seen.push(date, await job.step("nothing", () => void seen.push("ran")));
      await job.step("fails once", () => assert.equal(job.attempt, 2));
      await board.request("POST", "items/cancel", { body: { key: job.key } });
      const confirmedUntil = performance.now() + 100; // For so long, a stored step shows that the lease holds.
      await until(() => performance.now() > confirmedUntil);
      await job.step("fenced", () => seen.push("fenced"));
    };
    assert.deepEqual(await board.work("claims/*", job, quickly), { done: 0, failed: 1, givenBack: 0, cancelled: 1, lost: 0 });
    assert.deepEqual(seen, ["ran", new Date(1).toJSON(), null, new Date(1).toJSON(), null]);
    assert.match(await command("logs", "claims/a"), /the step nothing has run before, so its stored result is used/);
  });

  test("when one of several steps fails, those that run are stored and no other begins", async () => {
    const { board, warnings } = await withItems("a");
    const paid: string[] = [];
    const job = (job: Job) => {
      const pay = (name: string) => job.step(name, () => paid.push(`${name} ${job.attempt}`) && until(() => warnings.length));
      const fails = () => until(() => paid.length).then(() => assert.equal(job.attempt, 2));
      return Promise.all([pay("first").then(() => pay("second")), job.step("fails", fails)]);
    };
    await board.work("claims/*", job, quickly);
    assert.deepEqual(paid, ["first 1", "second 2"]);
  });

  test("a step that outlives its failed job by a ttl is told to stop", async () => {
    const { board } = await withItems("a");
    let signal: AbortSignal | undefined;
    const job = (job: Job) => {
      signal ??= job.signal;
      return job.attempt > 1 || new Promise((_, reject) => job.step("hangs", () => new Promise(() => reject(new Error("too slow")))));
    };
    const { failed } = await board.work("claims/*", job, { ...quickly, ttlMs: 3000 });
    assert.deepEqual([failed, signal?.aborted], [1, true]);
  });

  test("many steps share a few connections, and one that nobody awaits does not end the process", async (t) => {
    const { board, env } = await withItems("a");
    const code = `await board.work("claims/*", async (job) => {
      job.step("not awaited", () => Promise.reject(new Error("no")));
      const sockets = () => process.getActiveResourcesInfo().filter((kind) => kind === "TCPSocketWrap").length;
      return Math.max(...await Promise.all(Array.from({ length: 200 }, (_, i) => job.step("s" + i, () => i).then(sockets))));
    }, { untilEmpty: true });`;
    assert.deepEqual(await startProgram(t, env, code).exit, [0, null]);
    const most = Number((await resultsOf(board))[0]?.result);
    assert.ok(most < 50, `${most} connections`);
  });

  test("a hook may refuse a step, a result or a reason, and the worker goes on", async () => {
    const hooks = resolve(mkdtempSync("hooks-"));
    const script = `while read -r line; do case $line in *hunter2*) echo '{"reject":"no passwords"}';; *) echo '{}';; esac; done`;
    writeFileSync(`${hooks}/before-write`, `#!/bin/sh\n${script}\n`, { mode: 0o700 });
    const { board } = await freshBoard(await startNode("hooked", [], `--hooks=${hooks}`));
    const run = async (key: string, job: (job: Job) => unknown) => {
      await board.post(key, 1);
      return board.work(key, job, { ...quickly, maxAttempts: 1 }).catch((error) => error.details.parked[0].reason);
    };
    assert.match(await run("claims/step", (job) => job.step("s", () => "hunter2").then(() => 1)), /no passwords/);
    assert.match(await run("claims/result", () => "hunter2"), /no passwords/);
    assert.match(await run("claims/reason", () => assert.fail("hunter2")), /a hook rejected the reason/);
    let runs = 0;
    const { givenBack, done } = await run("claims/delay", (job) =>
      runs++ ? job.log("hunter2") : Promise.reject(new RetryAfter(1, "hunter2")),
    );
    assert.deepEqual([givenBack, done], [1, 1]);
  });

  test("a job does not use up the news of another", async () => {
    const { board, command } = await withItems("a", "b");
    const heard: boolean[] = [];
    let running = 0;
    const job = async (job: Job) => {
      const tools = await job.board.tools();
      const hears = async () => /plan has changed/.test(`${await tools.bb_claims?.execute({})}`);
      if (++running === 2) await command("set", "plan", '"rebase"', "--as=bob");
      else await until(() => heard.length);
      heard.push(await hears(), await hears());
    };
    await board.work("claims/*", job, { ...quickly, concurrency: 2 });
    assert.deepEqual(heard, [true, false, true, false]);
  });

  test("a result outlasts an outage that is longer than the timeout", async (t) => {
    const { board, options, warnings } = await withItems("a");
    const relay = await startRelay(t, node, (route) => route === "complete" && !/502.*keeps trying/.test(warnings.join()) && "refuse");
    let runs = 0;
    await (await connect({ ...options, url: relay.url, timeoutMs: 2000 })).work("claims/*", () => ++runs, quickly);
    assert.deepEqual([runs, (await resultsOf(board))[0]?.result], [1, 1]);
  });

  const untilStopped = (job: Job) => until(() => job.step(`probe ${Math.random()}`, () => false).catch(() => true));
  const failAtAbort = (signal: AbortSignal) => once(signal, "abort").then(() => signal.throwIfAborted());
  const endedCalls = async ({ board, key }: Job, place: string) => {
    await board.result(key, { timeoutMs: 0 }).catch(() => {});
    if (place !== "batch") await (await board.tools()).bb_inbox?.execute({}); // A batch has no tools.
    await board.lock(key, () => assert.fail("this spares the lock its last renewal")).catch(() => {});
  };
  const stoppedJobs: Record<string, [(job: Job, place: string) => unknown, string]> = {
    "looks at its signal": [aborted, "again"],
    "combines its signal with another": [(job) => once(AbortSignal.any([job.signal]), "abort"), "again"],
    "skips a step that does not begin": [untilStopped, "again"],
    "catches the error of a call": [(job) => job.board.postAndWait("claims/x/nobody", 1).catch(() => {}), "again"],
    "has its lock cut short": [(job) => job.board.lock(job.key, failAtAbort).catch(() => {}), "again"],
    "has ended its calls before": [(job, place) => endedCalls(job, place).then(() => setTimeout(3500)), "first"],
    "never looks": [() => setTimeout(3500), "first"],
  };
  for (const [name, [outlastLease, expected]] of Object.entries(stoppedJobs)) {
    for (const place of ["job", "step", "batch"]) {
      test(`without answers to its renewals, a ${place} that ${name} gives the result "${expected}"`, async (t) => {
        const { board, options } = await withItems("a", "b");
        let isOver = false;
        const relay = await startRelay(t, node, (route) => route === "heartbeat" && !isOver && "lose");
        const compute = async (job: Job) => {
          if (isOver) return "again";
          await outlastLease(job, place);
          isOver = true;
          return "first";
        };
        const worker = await connect({ ...options, url: relay.url });
        const settings = { ...quickly, ttlMs: 3000, maxAttempts: 1 };
        const computeAll = async (jobs: Job[]) => Array(jobs.length).fill(await compute(jobs[0] as Job));
        if (place === "batch") await worker.workBatch("claims/*", computeAll, { ...settings, size: 2 });
        else await worker.work("claims/*", (job) => (place === "job" ? compute(job) : job.step("parts", compute, job)), settings);
        const results = (await resultsOf(board)).map((row) => row.result);
        assert.deepEqual(results.sort(), place === "batch" ? [expected, expected] : ["again", expected]);
      });
    }
  }

  test("renewals keep a job beyond its ttl, until its time limit fails the attempt", async () => {
    const { board } = await withItems("a");
    const job = async (job: Job) => Promise.all([(await job.board.tools()).bb_list?.execute({}), aborted(job)]);
    const { details } = await board.work("claims/*", job, { ...quickly, ttlMs: 3000, timeLimitMs: 4000, maxAttempts: 1 }).catch((e) => e);
    assert.deepEqual([details.code, details.summary.failed, details.parked[0].ended_by], ["stuck", 1, "time_limit"]);
  });

  test("a cancel stops a job long before its renewal, and its log and counts arrive", async () => {
    const { board, command } = await withItems("a");
    process.env.ACME_API_KEY = "sk-very-secret";
    const job = async (job: Job) => {
      job.log("calling with %s", process.env.ACME_API_KEY);
      job.progress("half");
      job.count("usd", 1);
      await aborted(job);
      job.count("usd", 2);
      job.log("goodbye");
    };
    const working = board.work("claims/*", job, { ...quickly, ttlMs: 600_000 });
    await until(async () => /calling/.test(await command("claims")));
    await command("cancel", "claims/a");
    assert.equal((await working).cancelled, 1);
    const log = JSON.stringify(await board.request("GET", "logs", { query: { key: "claims/a" } }));
    for (const part of ["calling with ***\\ngoodbye", "half", '"usd":3']) assert.ok(log.includes(part), log);
  });

  test("a restored board stops a job long before its renewal, and ends the worker", async () => {
    const own = await startNode("restored");
    const { board } = await freshBoard(own);
    const command = (...args: string[]) => raftboard(...args, `--endpoints=${own.grpc}`);
    await board.post("claims/a", 1);
    await command("snapshot", "save", `${own.dir}.snap`);
    let stopped = false;
    const job = async (job: Job) => {
      await command("snapshot", "restore", `${own.dir}.snap`, "--yes");
      stopped = await until(() => job.signal.aborted);
    };
    await assert.rejects(board.work("claims/*", job, { ...quickly, ttlMs: 600_000 }), { code: "reset" });
    assert.ok(stopped);
  });

  test("each item runs once although answers are lost", async (t) => {
    const { board, options } = await withItems("a", "b", "c");
    const relay = await startRelay(t, node, everySecondIsLost());
    const summary = await (await connect({ ...options, url: relay.url })).work("claims/*", (job) => job.count("usd", 1), quickly);
    assert.equal(summary.done, 3);
    for (const row of await resultsOf(board)) assert.deepEqual([row.attempts, row.sums], [1, { usd: 1 }]);
  });

  const failures: [string, (job: Job) => unknown, number, RegExp][] = [
    ["an error", () => Promise.reject(new Error("é".repeat(600))), 3, /Error: é+$/],
    ["Permanent", () => Promise.reject(new Permanent("no use")), 1, /no use/],
    ["a large result", () => "x".repeat(600_000), 1, /too large.*max_value_bytes/],
    ["a huge result", () => "x".repeat(5 << 20), 1, /too large/],
    ["NaN", () => ({ score: NaN }), 1, /result.score cannot be encoded/],
    ["a missing Retry-After", () => Promise.reject(new RetryAfter(null as never)), 3, /is no delay/],
    ["a large step", (job) => job.step("s", () => "x".repeat(600_000)), 1, /step "s".*too large/],
    ["a Map in a step", (job) => job.step("s", () => new Map()), 1, /step "s".*Map/],
  ];
  for (const [name, job, runs, reason] of failures) {
    test(`${name} parks the item after run ${runs}`, async () => {
      const { board } = await withItems("a");
      const { details } = await board.work("claims/*", job, { ...quickly, signal: AbortSignal.timeout(30_000) }).catch((error) => error);
      assert.match(details.parked[0].reason, reason);
      assert.equal(details.summary.failed, runs);
    });
  }

  test("a delay and a pause use no attempt", async () => {
    const { board } = await withItems("a");
    const errors = [new RetryAfter("0"), new RetryAfter(new Date().toUTCString()), new PauseWorker(200, "no credit")];
    const summary = await board.work("claims/*", () => errors.length && Promise.reject(errors.pop()), { ...quickly, maxAttempts: 1 });
    assert.deepEqual([summary.givenBack, summary.done], [3, 1]);
  });

  test("a broken slot parks nothing", async () => {
    const { board } = await withItems(..."abcdefghijklmnopqrst");
    assert.equal((await board.work("claims/*", (job) => assert.ok(job.slot), { ...quickly, concurrency: 2 })).done, 20);
  });

  test("a result waits for room, but with untilEmpty the worker gives the item back and stops", async () => {
    const { board, command, warnings } = await freshBoard(node, "max_board_bytes=1048576");
    await board.post("claims/a", 1);
    for (const text of "ab") await board.append("facts/a", text.repeat(450_000));
    const large = () => "x".repeat(500_000);
    const step = (job: Job) => job.step("s", large);
    const options = { ...quickly, maxAttempts: 1, ttlMs: 10_000, signal: AbortSignal.timeout(30_000) };
    for (const job of [step, large]) await assert.rejects(board.work("claims/*", job, options), { code: "limit_board_bytes" });
    await command("edit", "claims/a", "--value", "2"); // The kept result is then outdated, so the next job runs.
    const stop = new AbortController();
    const working = board.work("claims/*", (job) => step(job).finally(() => stop.abort()), { maxAttempts: 1, signal: stop.signal });
    await Promise.race([working, until(() => /waits for room/.test(warnings.join()))]);
    assert.match(warnings.join(), /waits for room/);
    await command("board", "settings", "max_board_bytes=104857600");
    assert.equal((await working).done, 1);
  });

  test("a full board does not let the next worker lose the same result", async () => {
    const { board, command } = await freshBoard(node);
    await board.post("claims/a", "x".repeat(2000));
    await command("board", "settings", "max_board_bytes=1024");
    let runs = 0;
    const job = () => String(++runs).repeat(5000);
    await assert.rejects(board.work("claims/*", job, quickly), { code: "limit_board_bytes" });
    await assert.rejects(board.work("claims/*", job, { ...quickly, concurrency: 2 }), /the worker takes no item/);
    assert.equal(runs, 1);
  });

  test("SIGTERM lets the job finish, and starts no other", async (t) => {
    const { board, env } = await withItems("a");
    const code = `await board.work("claims/*", (job) => { console.log(job.key); return once(process.stdin.resume(), "end"); }, { concurrency: 2 });`;
    const { child, said, warned, exit } = startProgram(t, env, code);
    assert.equal(await said(), "claims/a");
    child.kill("SIGTERM");
    await warned();
    await board.post("claims/b", 2);
    child.stdin.end();
    assert.deepEqual([await exit, await said(), (await stateOf(board, "claims/a")).status], [[0, null], undefined, "done"]);
    assert.equal((await board.request("POST", "claims", { body: { key: "claims/b" } })).attempt, 1);
  });

  test("a second signal gives the item back", async (t) => {
    const { board, env } = await withItems("a");
    const { child, said, warned, exit } = startProgram(
      t,
      env,
      `await board.work("claims/*", () => new Promise(() => console.log("runs")));`,
    );
    for (const next of [said, warned]) await next().then(() => child.kill("SIGINT"));
    assert.deepEqual(await exit, [null, "SIGINT"]);
    assert.equal((await board.request("POST", "claims", { body: { key: "claims/a" } })).attempt, 1);
  });

  test("a stop gives back a grant whose answer has not arrived", async (t) => {
    const { board, options } = await freshBoard(node);
    const relay = await startRelay(t, node, (route, nth) => route === "claims" && nth > 1 && "hang");
    const stop = new AbortController();
    const working = (await connect({ ...options, url: relay.url })).work("claims/*", () => 1, { signal: stop.signal });
    await until(() => Number(relay.seen.claims) > 1);
    await board.post("claims/a", 1);
    await until(() => relay.seen.whoami);
    stop.abort();
    assert.equal((await working).done, 0);
    assert.equal((await board.request("POST", "claims", { body: { key: "claims/a" } })).attempt, 1);
  });

  test("a job gets its files and its prerequisite's result, and does not run on a damaged file", async (t) => {
    const { board, options } = await withItems("a");
    const [large, small] = [randomBytes(4 << 20), Buffer.from("notes")];
    const { lease } = await board.request("POST", "claims", { body: { key: "claims/a" } });
    await board.request("POST", `claims/${lease}/complete`, { body: { result: 7, attachments: [await upload(board, "n.txt", small)] } });
    const query = { name: "d/large", size: 2 * large.length };
    const { resume } = await board.request("POST", "uploads", { query, body: large });
    const { attachment } = await board.request("POST", "uploads", { query: { ...query, resume }, body: large });
    await board.post("claims/b", 1, { needs: ["claims/a"], attachments: [attachment] });
    await board.post("claims/c", 1, { needs: ["claims/a"] });
    const relay = await startRelay(t, node, (route, nth) => route === "download" && (nth === 1 ? "damage" : nth === 4 && "lose"));
    const directories: string[] = [];
    const job = async (job: Job) => {
      directories.push(`${job.inputDir}`);
      if (job.key === "claims/b") assert.ok(readFileSync(`${job.inputDir}/d/large`).equals(Buffer.concat([large, large])));
      assert.deepEqual([readFileSync(`${job.inputDir}/needs/claims/a/n.txt`), await job.resultOf("claims/a")], [small, 7]);
      assert.deepEqual(job.inputWarnings, []);
    };
    const { done, failed } = await (await connect({ ...options, url: relay.url })).work("claims/*", job, quickly);
    assert.deepEqual([done, failed, directories.map(existsSync)], [2, 1, [false, false]]);
  });

  test("jobs are separate agents, each bound to its item", async () => {
    const { board, command } = await withItems("a", "b");
    const texts: string[] = [];
    const job = async (job: Job) => {
      const tools = await job.board.tools();
      const call = async (name: string, input: object) => `${await tools[name]?.execute(input)}`;
      await command("send", job.key, `hello ${job.input}`, "--as=bob");
      await call("bb_append", { key: "facts/x", summary: "a finding", content: `found by ${job.input}` });
      texts.push(await call("bb_lock", { paths: ["x.go"] }));
      await until(() => texts.length >= 2);
      return `${await call("bb_inbox", {})} ${await call("bb_view", { patterns: ["facts/*"] })}`.match(/(hello|found by) \w/g);
    };
    await board.work("claims/*", job, { ...quickly, concurrency: 2 });
    assert.equal(texts.filter((text) => /until your claim/.test(text)).length, 1, texts.join("\n"));
    assert.deepEqual(
      (await resultsOf(board)).map((row) => `${row.result}`),
      ["hello a,found by b", "hello b,found by a"],
    );
    await (await board.tools()).bb_lock?.execute({ paths: ["y.go"] });
    await board.close();
    assert.deepEqual((await board.request("GET", "locks")).locks, []);
  });

  test("a model may finish the item itself", async () => {
    const { board } = await withItems("a", "b");
    const summary = await board.work(
      "claims/*",
      async (job) => (await job.board.tools()).bb_finish?.execute({ lease: job.lease, action: "complete", content: "mine" }),
      quickly,
    );
    assert.deepEqual([summary.done, (await resultsOf(board))[1]?.result], [2, "mine"]);
  });

  test("a circle of triggers ends", async () => {
    const { board, command } = await freshBoard(node);
    await command("trigger", "add", "echo", "--on=facts/*", "--post=claims/echo/", "--max-depth=2");
    await board.append("facts/a", 0);
    let runs = 0;
    await board
      .work("claims/**", () => ++runs < 9 && board.append("facts/a", runs), quickly)
      .catch((error) => assert.equal(error.code, "stuck"));
    assert.equal(runs, 2);
  });

  test("a mistake in its settings ends the worker", async () => {
    const { board, options } = await freshBoard(node);
    await assert.rejects(
      board.work("claims/*", () => 1, { concurrency: 0 }),
      RangeError,
    );
    await assert.rejects(
      board.work("claims/*", () => 1, { ...quickly, retryAfterMs: 2 ** 32 }),
      RangeError,
    );
    await assert.rejects(
      board.work("nowhere/*", () => 1),
      { name: "RaftboardError" },
    );
    await assert.rejects(
      (await connect({ ...options, board: "absent" })).work("claims/*", () => 1),
      { code: "not_found" },
    );
  });
});
