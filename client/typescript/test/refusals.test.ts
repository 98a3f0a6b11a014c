// Calls that would store the wrong thing, or publish a secret. Each is refused, and leaves the board as it was.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { describe, test } from "node:test";
import { type Answer, connect, type Job } from "raftboard";
import { freshBoard, resultsOf, startNode, startRelay } from "./nodes.js";

const node = await startNode();
const draining = { untilEmpty: true, handleSignals: false, retryAfterMs: 0 };
const namesOf = (files: readonly { name: string }[] = []): string[] => files.map(({ name }) => name);

// biome-ignore-start lint/suspicious/noAssignInExpressions: these are the mistakes.
const ACCIDENTS: [value: unknown, change: (old: Answer) => unknown][] = [
  [{ title: "a" }, (o) => (o.tags = ["x"])],
  [{ tags: ["x"] }, (o) => (o.tags = ["x"])],
  [{ title: "a" }, (o) => (o.meta = { seen: true })],
  [{ meta: { n: 1 } }, (o) => Object.assign(o.meta, { n: 2 })],
  [{ n: 12 }, (o) => (o.n = 21)],
  [{ done: true }, (o) => (o.done = true)],
  [{ owner: "ann" }, (o) => (o.owner = null)],
  [{ name: "a" }, (o) => (o.name += "b")],
  [["x"], (list) => list.includes("x") || list.push("x")],
  [[{ id: 1 }, { id: 2 }], (list) => list.pop()],
  [[1, 1, 2], (list) => list.splice(0, 1)],
  [[1, 2], (list) => list.splice(1, 0, 7)],
  [[1, 2], (list) => list.splice(0, 1, 7)],
];
// biome-ignore-end lint/suspicious/noAssignInExpressions: these are the mistakes.

const MEANT: [value: unknown, change: (old: Answer) => unknown, stored: unknown][] = [
  [{ a: 1 }, (o) => Object.assign(o, { b: 2 }), { a: 1, b: 2 }],
  [{ n: 1 }, (o) => o.n++ && { ...o }, { n: 2 }],
  [[1, 2], (list) => list.push(3) && list.slice(-2), [2, 3]],
  [[1, 2], (list) => list.shift() && list.slice(), [2]],
  [[1], (list) => list.pop() && list.slice(), []],
  [[1], (list) => list.shift() && [...(list as number[]), 2], [2]],
  [[3, 1, 2], (list) => list.sort().slice(0, 2), [1, 2]],
  [[1], (list) => ({ items: list }), { items: [1] }],
  [{ inner: { a: 1 } }, (o) => o.inner, { a: 1 }],
  [{ a: 1 }, () => 7, 7],
];

describe("mutate", { concurrency: 4, timeout: 120_000 }, () => {
  for (const [value, change] of ACCIDENTS) {
    test(`refuses ${change} for ${JSON.stringify(value)}`, async () => {
      const { board } = await freshBoard(node);
      await board.set("draft", value);
      await assert.rejects(board.mutate("draft", change as never), /return the whole value/);
      assert.deepEqual((await board.get("draft"))?.value, value);
    });
  }

  for (const [value, change, stored] of MEANT) {
    test(`takes ${change}`, async () => {
      const { board } = await freshBoard(node);
      await board.set("draft", value);
      assert.deepEqual((await board.mutate("draft", change as never)).value, stored);
    });
  }

  test("refuses a missing key, unless it has a default", async () => {
    const { board } = await freshBoard(node);
    for (const change of [(o: object) => ({ ...o, a: 1 }), (n?: number) => (n ?? 0) + 1, (text: string) => `${text}!`, () => 7]) {
      await assert.rejects(board.mutate("draft", change as never), { code: "not_found", message: /does not exist.*default/s });
    }
    assert.equal(await board.get("draft"), undefined);
    assert.equal((await board.mutate<number | null>("draft", (n) => (n ?? 0) + 1, { default: null })).value, 1);
  });
});

describe("a write", { concurrency: 4, timeout: 120_000 }, () => {
  test("with an unknown option does nothing", async () => {
    const { board, options } = await freshBoard(node);
    const calls = {
      acceptIdentical: () => board.post("claims/a", 1, { accept_identical: true } as object),
      delayMs: () => board.postAll([{ key: "claims/b", value: 1, delay_ms: 1 } as never]),
      ifVersion: () => board.set("draft", 2, { if_version: 0 } as object),
      cites: () => board.append("facts/a", 2, { cite: [] } as object),
      default: () => board.mutate("draft", () => 1, { initial: 0 } as object),
      waitMs: () => board.lock("a", () => board.set("draft", 1), { timeout: 1 } as object),
      timeoutMs: () => connect({ ...options, timeout: 1 } as object),
      untilEmpty: async () => board.work("claims/*", () => 1, { until_empty: true, signal: AbortSignal.abort() } as object),
    };
    for (const [option, call] of Object.entries(calls))
      await assert.rejects(call, RegExp(`nothing was done.*(write|it takes) .*${option}`));
    assert.deepEqual(await board.keys(), []);
  });

  test("of a list with another value for an existing item posts nothing", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    const list = (value: number) => [
      { key: "claims/a", value },
      { key: "claims/b", value: 0, needs: ["claims/a"] },
    ];
    await assert.rejects(board.postAll(list(2)), { code: "conflict", message: /nothing was posted, because claims\/a/ });
    assert.deepEqual(await board.keys(), ["claims/a"]);

    await board.request("POST", "items/edit", { body: { key: "claims/a", priority: 1 } });
    assert.deepEqual(await board.postAll(list(1)), { posted: 1, existing: 1, different: 0 });
    const changed = ["a", "b", "c"].map((name) => ({ key: `claims/${name}`, value: 1 }));
    await assert.rejects(board.postAll(changed), /1 of the items exist with another value.*posted 1 others/);
  });
});

describe("a worker", { concurrency: 4, timeout: 120_000 }, () => {
  test("takes strict only if it is true, and names the replacement of a removed option", async () => {
    const { board } = await freshBoard(node);
    const work = async (options: object) => board.work("claims/*", () => 1, { ...draining, ...options });
    await work({ strict: true });
    await assert.rejects(work({ strict: false }), /no option strict: every worker parks/);
    for (const name of ["rideOutMs", "backOffAlone"]) await assert.rejects(work({ [name]: 1 }), /pass retryForMs/);
  });

  test("fails a job that counts without a name", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    const job = (job: Job) => job.count(0.02 as never, undefined);
    const ending = await board.work("claims/*", job, { ...draining, maxAttempts: 1 }).catch((error) => error);
    assert.match(ending.details.parked[0].reason, /0.02 cannot name a count/);
  });

  test("with maxAttempts 0 outlasts the board's default", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    const summary = await board.work("claims/*", (job) => assert.equal(job.attempt, 5), { ...draining, maxAttempts: 0 });
    assert.deepEqual([summary.failed, summary.done], [4, 1]);
  });
});

function fill(folder: string): string {
  for (const name of ["a.txt", ".env", ".git/config", "sub/.npmrc", "sub/THUMBS.DB", ".DS_Store", "._a.txt", "desktop.ini"]) {
    mkdirSync(dirname(`${folder}/${name}`), { recursive: true });
    writeFileSync(`${folder}/${name}`, name);
  }
  symlinkSync(".env", `${folder}/link`);
  return folder;
}
const ALL = [".env", ".git/config", "a.txt", "link", "sub/.npmrc"];

describe("hidden files", { concurrency: 4, timeout: 120_000 }, () => {
  test("of an upload travel only if they are named or asked for", async (t) => {
    const { url, seen } = await startRelay(t, node, () => false);
    const board = await connect({ ...(await freshBoard(node)).options, url });
    const folder = fill(mkdtempSync(".project-"));
    const below = (names: string[]) => names.map((name) => `${folder}/${name}`);
    const refusal = await board.upload(["package.json", folder]).catch((error) => error);
    assert.deepEqual([refusal.details?.hidden, seen.uploads], [below([".env", ".git", "link", "sub/.npmrc"]), undefined]);
    assert.match(refusal.message, /\.env.*hidden: "skip"/);
    assert.deepEqual(namesOf(await board.upload(folder, { hidden: "skip" })), below(["a.txt"]));
    assert.deepEqual(namesOf(await board.upload(folder, { hidden: "include" })), below(ALL));
    assert.deepEqual(namesOf(await board.upload(below([".env", ".DS_Store"]))), [".env", ".DS_Store"]);
    await assert.rejects(board.upload(folder, { hidden: true as never }), /"include" or "skip"/);
  });

  test("of a job park its item and stay on the disk, unless the worker includes or skips them", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    let folder = "";
    const job = (job: Job) => {
      folder = fill(job.outputDir);
    };
    const { details } = await board.work("claims/*", job, draining).catch((error) => error);
    const [, place] = /kept on .* in (.*?); .*hidden: "skip".*\.env/.exec(details.parked[0].reason) ?? [];
    assert.deepEqual([details.summary.failed, readFileSync(`${place}/files/a.txt`, "utf8")], [1, "a.txt"]);
    for (const [hidden, status, names] of [["skip", "parked", ["a.txt"]] as const, ["include", "done", ALL] as const]) {
      await board.request("POST", "items/retry", { body: { key: "claims/a", status } });
      await board.work("claims/*", job, { ...draining, hidden });
      assert.deepEqual([namesOf((await resultsOf(board))[0]?.attachments), existsSync(folder)], [names, false]);
    }
  });
});
