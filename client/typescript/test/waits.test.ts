import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { type Board, connect, type Job, Permanent, Suspended, WaitFailed, type WorkOptions } from "raftboard";
import { execute, freshBoard, startNode, startProgram, startRelay, stateOf, until } from "./nodes.js";

const node = await startNode();
const PARENT = "claims/parent";
const child = { child: true };
const quickly = { untilEmpty: true, retryAfterMs: 0, handleSignals: false };
const never = () => new Promise<never>(() => {});

type Parent = (job: Job, board: Board) => unknown;
type Fresh = Awaited<ReturnType<typeof freshBoard>>;

function double({ input }: Job): unknown {
  if (input === "bad") throw new Permanent("a bad child");
  return typeof input === "number" ? input * 2 : input;
}

async function outcomeOf(board: Board): Promise<{ result?: unknown; reason: string }> {
  return board.result(PARENT, { timeoutMs: 0 }).then(
    (result) => ({ result, reason: "" }),
    (error) => ({ reason: error.message }),
  );
}

/** One slot serves the parent and its children. */
async function run(parent: Parent, options: WorkOptions = {}, given?: Fresh) {
  const fresh = given ?? (await freshBoard(node));
  const { board } = fresh;
  const attempts: number[] = [];
  const serve = (job: Job) => {
    if (job.key !== PARENT) return double(job);
    attempts.push(job.attempt);
    return parent(job, job.board);
  };
  await board.post(PARENT, null);
  const summary = await board.work("claims/**", serve, { ...quickly, ...options }).catch((error) => {
    if (error.code !== "stuck") throw error;
    return error.details.summary;
  });
  return { ...fresh, summary, attempts, ...(await outcomeOf(board)) };
}

/** Runs the code as the parent's job under `raftboard work`. */
async function runInherited({ board, options }: Fresh, code: string, flags: string[] = [], cwd?: string) {
  const file = resolve(mkdtempSync("job-"), "job.mjs");
  writeFileSync(file, `import { connect } from "raftboard"; import fs from "node:fs"; const board = await connect(); ${code}`);
  await board.post(PARENT, null);
  const args = ["work", PARENT, `--endpoints=${node.grpc}`, `--board=${options.board}`, "--until-empty", ...flags, "--", "node", file];
  const env = { ...process.env, RAFTBOARD_TREES: resolve("trees") };
  const { stderr } = await execute(process.env.TEST_BINARY as string, args, { cwd, env }).catch((error) => error);
  return { stderr, ...(await outcomeOf(board)) };
}

const MISTAKES: [string, Parent, RegExp][] = [
  ["no await", (job) => void job.sleep("s", 1), /returned before its wait s was over: await it/],
  ["no name", (job) => job.sleep(1000 as never, undefined as never), /takes its name first/],
  ["no keys", (job) => job.waitFor("claims/a", undefined as never), /undefined names no item/],
  ["a stored list", async (job, board) => job.waitFor("w", await job.step("post", () => board.postAll([]))), /outside the step/],
  ["a text for a duration", (job) => job.sleep("s", "1h" as never), /'1h' is no number of milliseconds/],
  ["an unknown option", (job) => job.waitFor("w", [], { timeout: 1 } as never), /write timeoutMs/],
  ["a step around it", (job) => job.step("outer", () => job.sleep("s", 1)), /inside the step outer/],
  ["a repeated name", (job) => job.waitFor("w", []).then(() => job.waitFor("w", [])), /index of the loop/],
  ["a race with a sleep", (job) => Promise.race([job.waitFor("w", "claims/a"), job.sleep("s", 1)]), /option timeoutMs/],
  ["output files", (job) => Promise.all([writeFileSync(`${job.outputDir}/a`, ""), job.sleep("s", 1)]), /after the last wait/],
  ["a child whose key is taken", (_, board) => board.post(PARENT, 1, child), /cannot be a child of this job/],
  ["its own key", (job) => job.waitFor("w", PARENT), /the wait w is refused/],
  ["a key that is no item", (job) => job.waitFor("w", "claims/typo"), /WaitFailed.*claims\/typo/],
];

describe("a wait", { concurrency: 4, timeout: 180_000 }, () => {
  test("frees the slot, uses no attempt, and keeps steps, logs and counts", async () => {
    let plans = 0;
    const parent: Parent = async (job, board) => {
      await job.step("plan", () => job.log("plan number", ++plans));
      const one = await board.post("claims/z", 1, child);
      const list = await board.postAll(
        [3, 2].map((value) => ({ key: `claims/n${value}`, value })),
        child,
      );
      await board.post("claims/a/unmarked", 4);
      job.count("runs", 1);
      const results = await job.waitFor("parts", [one, "claims/a/*", list, "claims/z"]);
      await job.sleep("rest", 200);
      return job.step("keep", () => results).then((kept) => [Object.values(kept), results]);
    };
    const { board, result, attempts, summary, warnings, command } = await run(parent, { maxAttempts: 1 });
    assert.deepEqual(result, [[2, 8, 6, 4], { "claims/z": 2, "claims/a/unmarked": 8, "claims/n3": 6, "claims/n2": 4 }]);
    assert.deepEqual([plans, attempts, warnings], [1, [1, 1, 1], []]);
    assert.deepEqual(summary, { done: 5, waiting: 2, failed: 0, givenBack: 0, cancelled: 0, lost: 0 });
    assert.deepEqual((await board.results(PARENT).next()).value.sums, { runs: 3 });
    assert.match(await command("logs", PARENT, "--gen=1"), /plan number 1/);
  });

  test("reads several pages of children, which retention spares", async (t) => {
    const fresh = await freshBoard(node, "claims/**:keep_done=3");
    const relay = await startRelay(t, node, () => false);
    const sizes = Array.from({ length: 24 }, (_, i) => 60_000 + i);
    const items = sizes.map((size, i) => ({ key: `claims/n${i}`, value: "x".repeat(size) }));
    const parent: Parent = async (job, board) => {
      const texts = await job.waitFor<string>("parts", await board.postAll(items, child));
      return Object.values(texts).map((text) => text.length);
    };
    const { result, attempts } = await run(parent, {}, { ...fresh, board: await connect({ ...fresh.options, url: relay.url }) });
    assert.deepEqual([result, attempts], [sizes, [1, 1]]);
    assert.ok(Number(relay.seen.wait) > 3);
  });

  test("for a bad child gives partial results, or an error that parks at once", async () => {
    const seen: unknown[] = [];
    const { reason, attempts } = await run(async (job, board) => {
      const keys = await Promise.all([1, "bad"].map((value) => board.postTo("claims/part", value, child)));
      const results = await job.waitFor<number>("some", keys, { partial: true });
      const values: number[] = Object.values(results);
      seen.push(
        values,
        results.failed.map((row) => [row.status, row.input]),
      );
      await job.waitFor("all", keys).catch((error) => {
        if (error instanceof WaitFailed) seen.push(Object.values(error.results), error.failed.length);
        throw error;
      });
    });
    assert.deepEqual(seen, [[2], [["parked", "bad"]], [2], 1]);
    assert.deepEqual(attempts, [1, 1]);
    assert.match(reason, /parked.*WaitFailed.*claims\/part/s);
  });

  test("for a person times out, or says who has answered", async () => {
    const fresh = await freshBoard(node);
    const parent: Parent = async (job, board) => {
      const asked = await board.post("claims/ask", "May I?", { assignee: "ann", child: true });
      const early = await job.waitFor("briefly", asked, { timeoutMs: 1, partial: true });
      const answers = await job.waitFor("approval", asked);
      return [early.failed[0]?.status, answers["claims/ask"], answers.rows[0]?.by];
    };
    const running = run(parent, {}, fresh);
    await until(async () => (await stateOf(fresh.board, PARENT).catch(() => undefined))?.wait === "approval");
    await assert.rejects((await connect({ ...fresh.options, name: "bob" })).answer("claims/ask", true), /ann/);
    await (await connect({ ...fresh.options, name: "ann" })).answer("claims/ask", false);
    assert.deepEqual((await running).result, ["timed_out", false, "ann"]);
  });

  test("for a pattern covers the children that a run repeats or skips, and none that it has replaced", async () => {
    const postThree = async (board: Board, n: number) => {
      await board.post(`claims/part/one-${n}`, n, child);
      await board.postAll([{ key: `claims/part/all-${n}`, value: n }], child);
      return board.postTo("claims/part", n, child);
    };
    const { result } = await run(async (job, board) => {
      await postThree(board, 1);
      await job.step("skipped", postThree, board, 2);
      await job.sleep("nap", 50);
      await postThree(board, 3);
      return (await job.waitFor("parts", "claims/part/*")).rows.length;
    });
    assert.equal(result, 9);

    let runs = 0;
    const { reason } = await run(async (job, board) => {
      await board.postTo("claims/part", runs++, child);
      await job.sleep("nap", 50);
      return job.waitFor("parts", "claims/part/*");
    });
    assert.match(reason, /differs from the earlier ones/);
  });

  test("that has failed leaves a question whose answer gets a warning", async () => {
    const ask: Parent = async (job, board) =>
      job.waitFor("w", await board.post("claims/ask", "May I?", { assignee: "ann", child: true }), { timeoutMs: 1 });
    const { options, warnings } = await run(ask);
    await (await connect({ ...options, name: "ann" })).answer("claims/ask", true);
    assert.match(warnings.join(), /claims\/parent is parked/);
  });

  test("that has ended its job begins anew at a retry, although a parallel branch has stored a step", async () => {
    const parent: Parent = async (job) => {
      const waiting = job.waitFor("w", "claims/late");
      await waiting.catch(() => job.step("beside", () => 1));
      return (await waiting)["claims/late"];
    };
    const { board, reason } = await run(parent);
    assert.match(reason, /claims\/late is missing/);
    await board.post("claims/late", 21);
    await board.request("POST", "items/retry", { body: { pattern: PARENT, status: ["parked"] } });
    await board.work("claims/*", (job) => (job.key === PARENT ? parent(job, board) : double(job)), quickly);
    assert.equal((await outcomeOf(board)).result, 42);
  });

  test("for a question is not answered by a worker of the same name", async () => {
    const { result } = await run(async (job, board) => {
      const { principal: ask } = await board.request("GET", "/v1/whoami");
      const keys = [await board.postTo("claims/ok", 1, { ask }), await board.post("claims/sure", 1, { ask })];
      return (await job.waitFor("w", keys, { timeoutMs: 300, partial: true })).failed.map((row) => row.status);
    });
    assert.deepEqual(result, ["timed_out", "timed_out"]);
  });

  test("until a moment that has passed is over", async () => {
    const left = [200.5, -5];
    const { result, reason } = await run(async (job) => {
      await job.sleep("until", left.shift() ?? -5);
      await job.sleep("none", 0);
      return job.waitFor("nothing", []);
    });
    assert.deepEqual([result, reason], [{}, ""]);
  });

  test("that is caught lets the job store, post and complete nothing", async () => {
    let refusals: unknown[] = [];
    const { board, result, warnings } = await run(async (job, board) => {
      try {
        return await job.waitFor("w", await board.post("claims/a", 1, child));
      } catch {
        const calls = [job.step("s", assert.fail), board.post("claims/b", 1), board.set("draft", 1), job.sleep("s", 1)];
        refusals = await Promise.all(calls.map((call) => call.catch((error) => error instanceof Suspended && job.signal.aborted)));
        return "caught";
      }
    });
    assert.deepEqual([result, refusals, warnings], [{ "claims/a": 2 }, [true, true, true, true], []]);
    assert.deepEqual(await board.keys(), ["claims/a", PARENT]);
  });

  test("ends a job that retries it for ever, and frees a lock", async () => {
    const { result, warnings } = await run(async (job, board) => {
      await board.lock("gpu", () => job.sleep("locked", 200));
      while (await job.sleep("rest", 200).catch(() => true));
      return "rested";
    });
    assert.deepEqual([result, warnings], ["rested", []]);
  });

  test("lets running steps finish, holds back later ones, and takes turns with other waits", async () => {
    const order: string[] = [];
    const { result, warnings } = await run((job, board) => {
      order.push("top");
      const before = job.step("before", async () => {
        await job.step("nested", () => board.post("claims/a", 1, child));
        order.push("before");
      });
      const first = job.waitFor("first", "claims/a");
      const after = before.then(() => job.step("after", () => board.post("claims/b", 2, child).then(() => void order.push("after"))));
      return Promise.all([before, first, after, job.waitFor("second", "claims/b")]);
    });
    assert.deepEqual([result, warnings], [[null, { "claims/a": 2 }, null, { "claims/b": 4 }], []]);
    assert.deepEqual(order, ["top", "before", "top", "after", "top"]);
  });

  test("takes posts that are still on their way", async () => {
    const { result, warnings } = await run((job, board) => {
      const posts = [1, 2].map((n) => board.postTo("claims/part", n, child));
      return job.waitFor("w", posts).then(Object.values);
    });
    assert.deepEqual([result, warnings], [[2, 4], []]);
  });

  test("admits a later step that a running one awaits", async () => {
    const { result } = await run((job) => {
      const later = job.step("a", () => 1).then(() => job.step("b", () => 2));
      return Promise.all([job.step("c", () => later), job.waitFor("w", [])]);
    });
    assert.deepEqual(result, [2, {}]);
  });

  test("parks its item for a person's no that the job has not read", async () => {
    const fresh = await freshBoard(node);
    const ann = await connect({ ...fresh.options, name: "ann" });
    for (const key of ["claims/ignored", "claims/returned"]) {
      await fresh.board.post(key, "May I?", { assignee: "ann" });
      await ann.answer(key, false);
    }
    const parent: Parent = async (job) => (await job.waitFor("a", "claims/ignored")) && job.waitFor("b", "claims/returned");
    assert.match((await run(parent, {}, fresh)).reason, /ignored was false.*=== true/);
    await fresh.board.request("POST", "items/retry", { body: { key: PARENT, status: "parked" } });
    await fresh.board.work(PARENT, (job) => job.waitFor("b", "claims/returned"), quickly);
    assert.deepEqual(await fresh.board.result(PARENT), { "claims/returned": false });
  });

  test("needs the version in an answer once the question has changed", async () => {
    const { board, options } = await freshBoard(node);
    const ann = await connect({ ...options, name: "ann" });
    await board.post("claims/pay", "Pay 10?", { assignee: "ann" });
    await board.request("POST", "items/edit", { body: { key: "claims/pay", value: "Pay 99999?" } });
    await assert.rejects(ann.answer("claims/pay", true), /is now claims\/pay@2.*board\.answer\("claims\/pay@VERSION", value\)/s);
    await ann.answer("claims/pay@2", false);
    assert.equal(await board.result("claims/pay"), false);
  });

  test("lets a job stop reading answers at the first no", async () => {
    const { board, options } = await freshBoard(node);
    const ann = await connect({ ...options, name: "ann" });
    const keys = ["claims/first", "claims/second"];
    for (const key of keys) {
      await board.post(key, "May I?", { assignee: "ann" });
      await ann.answer(key, false);
    }
    await board.post(PARENT, 1);
    await board.work(PARENT, async (job) => (await job.waitFor("both", keys)).rows.every((row) => row.result === true), quickly);
    assert.equal(await board.result(PARENT), false);
  });

  test("or a post that outlives its attempt does not end the process", async (t) => {
    const { board, env } = await freshBoard(node);
    await board.post(PARENT, 1);
    const code = `let go;
      const ended = new Promise((resolve) => (go = resolve));
      await board.work("claims/*", (job) => void ended.then(() => job.board.postTo("claims/part", 1, { child: true })), { untilEmpty: true });
      go();`;
    assert.deepEqual(await startProgram(t, env, code).exit, [0, null]);
  });

  test("does not hide the failure of a step beside it", async () => {
    const { reason, summary } = await run((job) => Promise.all([job.step("s", () => assert.fail("planned")), job.sleep("rest", 200)]));
    assert.match(reason, /planned/);
    assert.deepEqual([summary.failed, summary.waiting], [3, undefined]);
  });

  test("without await lets no step pass its failure, and parks its item after a success too", async () => {
    let steps = 0;
    const forgetful = (input: unknown) => async (job: Job, board: Board) => {
      void job.waitFor("check", await board.post("claims/a", input, child));
      return job.step("deploy", () => ++steps);
    };
    assert.match((await run(forgetful("bad"))).reason, /WaitFailed/);
    assert.equal(steps, 0);
    assert.match((await run(forgetful(1))).reason, /has not awaited its wait check/);
  });

  test("in a dropped promise ends its job, not the process", async (t) => {
    const { board, env } = await freshBoard(node);
    await board.post(PARENT, 1);
    const code = `import { setTimeout } from "node:timers/promises";
      const { details } = await board.work("claims/*", (job) => {
        [1].forEach(async () => { await job.sleep("rest", 200); await job.waitFor("w", "claims/typo"); });
        setTimeout(1e6, 0, { signal: job.signal }).catch((error) => { if (error.cause.name === "Suspended") throw error; });
        return new Promise(() => {});
      }, { untilEmpty: true }).catch((error) => error);
      console.log(details.summary.waiting, details.parked[0].reason);
      Promise.reject(new Error("the program's own"));`;
    const { said, exit } = startProgram(t, env, code);
    assert.match(await said(), /^1 .*WaitFailed/);
    assert.deepEqual(await exit, [1, null]);
  });

  test("outlasts lost answers", async (t) => {
    const fresh = await freshBoard(node);
    const relay = await startRelay(t, node, (route, nth) => route === "wait" && nth % 2 === 1 && "lose");
    const lossy = { ...fresh, board: await connect({ ...fresh.options, url: relay.url }) };
    const parent: Parent = async (job, board) => job.waitFor("w", await board.post("claims/a", 1, child)).catch(() => "caught");
    const { result, attempts } = await run(parent, {}, lossy);
    assert.deepEqual([result, attempts, relay.seen.wait], [{ "claims/a": 2 }, [1, 1], 4]);
  });

  test("parks a job that mistakes the results for something else", async () => {
    const { reason } = await run(async (job, board) => {
      const results = await job.waitFor("w", await board.post("claims/a", { approved: true }, child));
      assert.throws(() => (results as unknown as number[]).map(String), /Object.values/);
      return Boolean(results.approved);
    });
    assert.match(reason, /results\[key\].approved/);
  });

  for (const [mistake, parent, fix] of MISTAKES) {
    test(`with ${mistake} parks its item at once`, async () => {
      const { reason, attempts } = await run(parent);
      assert.match(reason, fix);
      assert.deepEqual(attempts, [1]);
    });
  }

  test("that is refused parks its item, even if the job catches that", async () => {
    assert.match((await run((job) => job.sleep("s", Number.NaN).catch(never))).reason, /NaN is no number/);
  });

  test("and a child are refused outside a job", async () => {
    const { board } = await freshBoard(node);
    assert.throws(() => board.waitFor("claims/a", undefined as never), /board.result\("claims\/a"\)/);
    await assert.rejects(board.post("claims/a", 1, child), /only a job/);
    await assert.rejects(board.postTo("claims", 1, child), /only a job/);
    await assert.rejects(board.postAll([{ key: "claims/a", value: 1 }], child), /only a job/);
  });

  test("works under raftboard work", async (t) => {
    const fresh = await freshBoard(node);
    const stop = new AbortController();
    const children = fresh.board.work("claims/part/*", double, { signal: stop.signal, handleSignals: false });
    t.after(() => Promise.all([stop.abort(), children]));
    const code = `const key = await board.postTo("claims/part", 21, { child: true });
      const results = await board.waitFor("w", key);
      await board.sleep("rest", 200);
      console.log(results[key]);`;
    const { result, stderr } = await runInherited(fresh, code, ["--max-attempts=1"]);
    assert.equal(result, 42);
    assert.doesNotMatch(stderr, /Suspended/);
  });

  test("under raftboard work parks its item if it fails or would lose work", async () => {
    const reasonOf = async (code: string, flags = ["--max-attempts=100"], cwd?: string) =>
      (await runInherited(await freshBoard(node), code, flags, cwd)).reason;
    const sleep = 'await board.sleep("s", 1)';
    assert.match(await reasonOf('await board.waitFor("w", "claims/typo")'), /WaitFailed/);
    assert.match(await reasonOf(`fs.writeFileSync(process.env.RAFTBOARD_OUT + "/a", ""); ${sleep}`), /after the last wait/);
    assert.match(await reasonOf('const all = await board.waitFor("w", []); try { all.length } catch {}'), /Object.values/);
    assert.match(await reasonOf('await board.sleep("s", NaN).catch(() => {})'), /NaN is no number/);
    assert.match(await reasonOf('board.waitFor("w", []); console.log(1)'), /has not awaited/);
    assert.match(await reasonOf(sleep, ["--batch=2", "--max-attempts=1"]), /without --batch/);
    const cwd = mkdtempSync("repo-");
    const init = "git init && git config user.name ann && git config user.email ann@example.com && git commit --allow-empty -m first";
    await execute("sh", ["-c", init], { cwd });
    assert.match(await reasonOf(`fs.writeFileSync("new.txt", ""); ${sleep}`, ["--git=agents"], cwd), /such as new.txt/);
  });
});
