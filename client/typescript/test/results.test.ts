import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { describe, test } from "node:test";
import { connect, type Job, Permanent } from "raftboard";
import { freshBoard, raftboard, startNode, startProgram, startRelay, until } from "./nodes.js";

const store = resolve(mkdtempSync("store-"));
const node = await startNode("n0", [], `--attachments=${store}`);
const draining = { untilEmpty: true, handleSignals: false, retryAfterMs: 0 };

describe("generated keys and results", { concurrency: true, timeout: 120_000 }, () => {
  test("postTo posts once although its answer is lost", async (t) => {
    const { board, options } = await freshBoard(node);
    const { url } = await startRelay(t, node, (route, nth) => route === "items" && nth === 1 && "lose");
    const keys = [await (await connect({ ...options, url })).postTo("claims", 1), await board.postTo("claims/*", 1)];
    assert.deepEqual(await board.keys(), keys);
  });

  test("a job that runs again posts nothing twice, and a skipped step hides no later post", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/parent", 1);
    const job = async ({ board, step, attempt }: Job) => {
      const post = () => board.postTo("claims/child", attempt === 1 ? { a: 1, b: 2 } : { b: 2, a: 1 });
      const keys = [await step("first", post), await post()];
      if (attempt === 1) throw new Error("once more");
      return [...keys, await post()].sort();
    };
    await board.work("claims/*", job, draining);
    assert.deepEqual(await board.result("claims/parent"), await board.keys("claims/child/*"));
  });

  test("a job can post to a board of the same name on another cluster", async () => {
    const [here, there] = await Promise.all([node, await startNode("other")].map(({ url }) => connect({ url, timeoutMs: 60_000 })));
    assert.ok(here && there);
    await here.post("claims/parent", 1);
    await here.work("claims/*", () => there.postTo("claims", 1), draining);
    assert.deepEqual(await there.keys(), [await here.result("claims/parent")]);
  });

  test("the processes of a job under raftboard work count their posts together", async () => {
    const { board, options } = await freshBoard(node);
    await board.post("claims/parent", 1);
    const post = `node -e 'import("raftboard").then(({ Board }) => new Board().postTo("claims/child", 1))'`;
    const flags = [`--endpoints=${node.grpc}`, `--board=${options.board}`, "--until-empty"];
    await raftboard("work", "claims/*", ...flags, "--", "sh", "-c", `${post} && ${post} && [ $RAFTBOARD_ATTEMPT = 2 ]`);
    assert.equal((await board.keys("claims/child/*")).length, 2);
  });

  test("processes that were handed a job's lease post once each, and leave no files", async (t) => {
    const { board, env } = await freshBoard(node);
    await board.post("claims/parent", 1);
    const job = async ({ board, lease, attempt }: Job) => {
      await board.postTo("claims/child", 1);
      const post = () => startProgram(t, env, `await board.postTo("claims/child", 1, { lease: "${lease}" })`).exit;
      await Promise.all([post(), post()]);
      directories.push(join(tmpdir(), `raftboard-lease-${createHash("sha256").update(lease).digest("hex").slice(0, 32)}`));
      if (attempt === 1) throw new Error("once more");
      return directories.map(existsSync);
    };
    const directories: string[] = [];
    await board.work("claims/*", job, draining);
    assert.equal((await board.keys("claims/child/*")).length, 3);
    assert.deepEqual([await board.result("claims/parent"), directories.some(existsSync)], [[false, true], false]);
  });

  test("a command that cannot count its posts makes none", async (t) => {
    const { board, env } = await freshBoard(node);
    const { lease } = await board.request("POST", "claims", { body: { key: "claims/parent" } });
    const job = { ...env, RAFTBOARD_LEASE: lease, RAFTBOARD_IN: join(node.dir, "absent", "in") };
    const code = `for (const lease of ["${lease}", ""]) console.log(await board.postTo("claims/child", 1, { lease }).catch(String))`;
    const { said } = startProgram(t, job, code);
    assert.match(await said(), /nothing was posted.*lease: ""/);
    assert.deepEqual([await said()], await board.keys("claims/child/*"));
  });

  test("postAndWait says that no worker serves it, and then returns the result", async () => {
    const { board, warnings } = await freshBoard(node);
    const waiting = board.postAndWait("claims", 6);
    await Promise.race([waiting, until(() => warnings.join().includes('board.work("claims/*"'))]);
    await board.work<number>("claims/*", (job) => job.input * 7, draining);
    assert.equal(await waiting, 42);
  });

  test("a timeout leaves the item, and a parked item gives its reason", async () => {
    const { board } = await freshBoard(node);
    await assert.rejects(board.postAndWait("claims", 1, { timeoutMs: -1 }), RangeError);
    const { code, details } = await board.postAndWait<never>("claims", 1, { timeoutMs: 1 }).catch((error) => error);
    assert.deepEqual([code, await board.keys()], ["timeout", [details.key]]);
    await assert.rejects(board.work("claims/*", () => Promise.reject(new Permanent("no ink")), draining));
    await assert.rejects(board.result(details.key), { code: "wrong_state", message: /claims\/.*no ink/ });
    await assert.rejects(board.result("claims/absent"), { code: "not_found" });
  });
});

describe("the files of a result", { timeout: 120_000 }, () => {
  test("arrive whole after a lost answer, and replace nothing", async (t) => {
    const { options } = await freshBoard(node);
    const { url } = await startRelay(t, node, (route, nth) => route === "uploads" && nth === 3 && "lose");
    const board = await connect({ ...options, url });
    const [source, target, bytes] = [mkdtempSync("in-"), mkdtempSync("out-"), randomBytes((4 << 20) + 1)];
    writeFileSync(`${source}/empty`, "", { mode: 0o700 });
    await board.post("claims/a", 1, { attachments: await board.upload(source) });
    let used = "";
    const job = ({ inputDir, outputDir }: Job) => {
      used = outputDir;
      cpSync(`${inputDir}`, outputDir, { recursive: true });
      writeFileSync(`${outputDir}/big`, bytes);
    };
    await board.work("claims/*", job, draining);
    const paths = [resolve(target, "big"), resolve(target, source, "empty")];
    assert.deepEqual([await board.download("claims/a", target), await board.download("claims/a", target)], [paths, paths]);
    assert.ok(readFileSync(`${target}/big`).equals(bytes));
    assert.deepEqual([statSync(`${target}/${source}/empty`).mode & 0o100, existsSync(used)], [0o100, false]);
    writeFileSync(`${target}/big`, "mine");
    await assert.rejects(board.download("claims/a", target), { code: "exists" });
  });

  test("park their item after one run if the board can never take them", async () => {
    const { board } = await freshBoard(node);
    await board.postAll(["link", "name"].map((value) => ({ key: `claims/${value}`, value })));
    const job = ({ input, outputDir }: Job) => {
      if (input === "link") return symlinkSync(resolve("package.json"), `${outputDir}/link`);
      mkdirSync(`${outputDir}/needs`);
      writeFileSync(`${outputDir}/needs/a`, "a");
    };
    const { details } = await board.work("claims/*", job, draining).catch((error) => error);
    assert.deepEqual([details.counts.parked, details.summary.failed], [2, 2]);
  });

  test("wait for a store that is down, and the job runs once", async () => {
    const { board, warnings } = await freshBoard(node);
    await board.post("claims/a", 1);
    renameSync(store, `${store}.away`);
    writeFileSync(store, "");
    const working = board.work("claims/*", (job) => writeFileSync(`${job.outputDir}/a`, "a"), draining);
    await Promise.race([working, until(() => warnings.join().includes("waits for the attachment store"))]);
    renameSync(store, `${store}.file`);
    renameSync(`${store}.away`, store);
    assert.deepEqual(await working, { done: 1, failed: 0, givenBack: 0, cancelled: 0, lost: 0 });
  });
});
