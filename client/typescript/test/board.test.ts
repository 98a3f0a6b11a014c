import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { connect } from "raftboard";
import { execute, freeAddress, freshBoard, resultsOf, startAnyKeyNode, startNode, startRelay, until } from "./nodes.js";

const node = await startNode();
const fromRoot = (path: string) => readFileSync(`${process.env.TEST_ROOT}/${path}`, "utf8");
const internal = (name: string) => import(`./node_modules/raftboard/dist/${name}.js`);

describe("the client", { concurrency: 4, timeout: 180_000 }, () => {
  test("the examples of the page do what it says", async () => {
    const blocks = [...fromRoot("docs/typescript.md").matchAll(/```ts\n(.*?)```\n(?:(?:Run it[^\n]*\n)?```text\n(.*?)```)?/gs)];
    assert.equal(blocks.length, 7);
    for (const [i, [, code = "", output = ""]] of blocks.entries()) {
      const { board, options, env } = await freshBoard(node);
      const program = i ? [`page${i + 1}.js`] : ["--input-type=module", "-e", code];
      const running = execute(process.execPath, program, { env: { ...env, RAFTBOARD_BIN: process.env.TEST_BINARY } });
      const asksAnn = code.includes("claims/approvals");
      if (asksAnn) {
        const question = await until(async () => (await board.request("GET", "asked")).items[0]);
        await (await connect({ ...options, name: "ann" })).answer(question.input_ref, true);
      }
      const { stdout, stderr } = await running;
      assert.equal(stdout, output);
      // A worker says on standard error that it has parked an item, or for whom it waits.
      if (!asksAnn && !code.includes("Permanent")) assert.equal(stderr, "");
      if (!code.includes("generateText")) continue;
      const [row] = await resultsOf(board);
      assert.match(`${row?.result}`, /facts\/tides/);
      assert.deepEqual([row?.sums, (await board.get("facts/tides"))?.value], [{ tokens: 20 }, "the moon"]);
    }
  });

  test("the worker of the README can run twice", async (t) => {
    const program = ["--input-type=module", "-e", /```js\n(.*?)```/s.exec(fromRoot("README.md"))?.[1] ?? ""];
    const env = { RAFTBOARD_URL: await startAnyKeyNode(t) };
    for (const _ of [1, 2]) assert.deepEqual({ ...(await execute(process.execPath, program, { env })) }, { stdout: "HELLO\n", stderr: "" });
  });

  test("an append is refused if its namespace would ignore unique", async () => {
    const { board } = await freshBoard(node);
    await board.append("findings/a", 1, { unique: true });
    await assert.rejects(board.append("questions", 1, { unique: true }), { code: "wrong_mode" });
  });

  test("a missing key is undefined, but a missing board and a conflict are errors", async () => {
    const { board, options } = await freshBoard(node);
    assert.equal(await board.get("draft"), undefined);
    await assert.rejects((await connect({ ...options, board: "absent" })).get("draft"), { code: "not_found" });
    await board.set("draft", null);
    await assert.rejects(board.set("draft", 2), { code: "conflict" });
    await assert.rejects(board.get("draft?raw"), { code: "bad_key" });
    await board.post("claims/a", 1);
    await assert.rejects(board.post("claims/a", 1), { name: "RaftboardError" });
    assert.equal((await board.post("claims/a", 1, { acceptIdentical: true })).existing, 1);
  });

  test("a very long URL is refused, and not taken for an outage", async () => {
    const board = await connect({ ...(await freshBoard(node)).options, timeoutMs: 10_000 });
    const long = "x".repeat(300_000);
    await assert.rejects(board.append("facts/a", 1, { summary: long }), { code: "too_large" });
    await assert.rejects(board.search(long), { code: "too_large" });
  });

  test("results throws instead of leaving out an item", async () => {
    const { board } = await freshBoard(node);
    const count = async (rows: AsyncIterable<unknown>) => {
      let n = 0;
      for await (const _ of rows) n++;
      return n;
    };
    await board.postAll(Array.from({ length: 1001 }, (_, i) => ({ key: `claims/${1000 + i}`, value: i })));
    await assert.rejects(board.results("claims/*").next(), { code: "wrong_state", message: /1001 ready/ });
    await board.work("claims/*", () => 1, { untilEmpty: true, concurrency: 32 });
    const rows = board.results("claims/*");
    await rows.next();
    await board.request("POST", "items/retry", { body: { key: "claims/2000", status: "done" } }); // It is on the second page.
    await assert.rejects(count(rows), /1 ready/);
    await board.request("POST", "items/cancel", { body: { key: "claims/2000" } });
    await assert.rejects(board.results("claims/*", { waitMs: 60_000 }).next(), /1 cancelled/);
    assert.equal(await count(board.results("claims/*", { partial: true })), 1000);
  });

  test("results throws if more items are to come", async () => {
    const { board } = await freshBoard(node);
    await board.addTrigger("grade", { on: "claims/ask/*", event: "done", post: "claims/grade/" });
    await board.post("claims/ask/1", 1);
    await assert.rejects(board.results("claims/grade/*").next(), { code: "wrong_state", message: /triggers will post more/ });
    await board.request("POST", "queues", { body: { pattern: "claims/ask/*", paused: true, open: true } });
    await assert.rejects(board.results("claims/grade/*", { waitMs: 60_000 }).next(), { code: "wrong_state", message: /1 paused/ });
    await board.request("POST", "queues", { body: { pattern: "claims/other/*", open: true } });
    await assert.rejects(board.results("claims/other/*").next(), { code: "wrong_state", message: /the queue is open/ });
    assert.ok((await board.results("claims/other/*", { partial: true }).next()).done);
  });

  test("mutate writes nothing if its function returns what push has returned", async () => {
    const { board } = await freshBoard(node);
    await board.set("draft", ["c", "a"]);
    await assert.rejects(
      board.mutate("draft", (list) => (list as string[]).push("b")),
      /return the whole value/,
    );
    assert.equal((await board.mutate("draft", (list) => (list as string[]).splice(0).join())).value, "c,a");
  });

  test("mutate retries three times, revives a deleted key and keeps files", async () => {
    const { board } = await freshBoard(node);
    let runs = 0;
    await assert.rejects(
      board.mutate<unknown>("draft", () => board.set("draft", ++runs, { ifVersion: runs - 1 }), { default: {} }),
      { code: "conflict" },
    );
    assert.equal(runs, 4);
    await board.request("DELETE", "keys/draft", { query: { if_version: 4 } });
    const { version } = await board.mutate("draft", (same) => same, { default: "new" });
    const { attachment } = await board.request("POST", "uploads", { query: { name: "a" }, body: Buffer.from("x") });
    await board.request("PUT", "keys/draft", {
      query: { envelope: true, if_version: version },
      body: { value: 1, attachments: [attachment] },
    });
    await board.mutate<number>("draft", (old) => old + 1);
    const entry = await board.get("draft");
    assert.deepEqual([entry?.value, entry?.attachments?.length], [2, 1]);
  });

  test("a value reads back as it was, or is refused", async () => {
    const { board } = await freshBoard(node);
    const circle: unknown[] = [];
    circle.push(circle);
    const unfit = [NaN, -Infinity, new Map(), new Set([1]), "\ud83d", { "\udc00": 1 }, [undefined], 1n, () => 1, Symbol(), circle];
    for (const bad of [...unfit, new Date(NaN), new Error("x"), Promise.resolve(), new Float32Array(1), /x/]) {
      await assert.rejects(board.set("draft", { bad }), { code: "bad_encoding", message: /value\.bad/ });
    }
    const value = { id: 2n ** 63n + 1n, large: 3e17, small: 0.12345678901234568, text: '😀\\": 12345678901234567890', empty: {} };
    await board.set("draft", { ...value, at: new Date(0), absent: undefined });
    await board.mutate("draft", (same) => same);
    assert.deepEqual((await board.get("draft"))?.value, { ...value, at: "1970-01-01T00:00:00.000Z" });
  });

  test("a long list is posted in order and once, and its results come in pages", async () => {
    const { board } = await freshBoard(node);
    const parts = Array.from({ length: 1100 }, (_, i) => ({ key: `claims/n${i}`, value: i, needs: i ? [] : ["claims/n1099"] }));
    const items = [{ key: "claims/sum", value: 0, after: ["claims/n*"] }, ...parts];
    await assert.rejects(board.postAll([...items, { key: "claims/nx", value: 0, needs: ["claims/sum"] }]), /cycle/);
    assert.equal((await board.postAll(items)).posted, 1101);
    assert.equal((await board.postAll(items)).posted, 0);
    await assert.rejects(resultsOf(board, 1), { code: "timeout" });
    const order: string[] = [];
    const working = board.work("claims/*", (job) => order.push(job.key), { concurrency: 32, untilEmpty: true });
    assert.equal((await resultsOf(board, Infinity)).length, 1101);
    assert.deepEqual([(await working).done, order.at(-1)], [1101, "claims/sum"]);
  });

  test("a write applies once past a dead node, a hung one and a lost answer", async (t) => {
    const { options } = await freshBoard(node);
    const [hung, lossy] = [await startRelay(t, node, () => "hang"), await startRelay(t, node, () => "lose")];
    const board = await connect({ ...options, url: `http://${await freeAddress()}, ${hung.url},${lossy.url},${node.url}/` });
    await Promise.all(Array.from({ length: 100 }, (_, i) => board.append("facts/a", i)));
    assert.equal((await board.get("facts/a"))?.version, 100);
  });

  test("a long wait leaves a node that hangs", async (t) => {
    const { options } = await freshBoard(node);
    const board = await connect({ ...options, url: [(await startRelay(t, node, () => "hang")).url, node.url] });
    assert.ok((await board.request("POST", "claims", { body: { key: "claims/a", wait_ms: 600_000 } })).lease);
  });

  test("an outage says whether a write may have happened, and its key repeats it", async (t) => {
    const { board, options } = await freshBoard(node);
    const failureAt = async (url: string) =>
      (await connect({ ...options, url, timeoutMs: 500 })).append("facts/a", 1).catch((error) => error.details);
    assert.equal((await failureAt(`http://${await freeAddress()}`)).proposed, "no");
    const { proposed, idempotency_key: idempotencyKey } = await failureAt((await startRelay(t, node, () => "lose")).url);
    assert.deepEqual([proposed, (await board.append("facts/a", 1, { idempotencyKey })).version], ["unknown", 1]);
  });

  test("a board that was created again is noticed", async () => {
    const { board, options, command } = await freshBoard(node);
    await board.set("draft", 1);
    await command("board", "delete", `${options.board}`, "--yes");
    await board.request("POST", "/v1/boards", { body: { board: options.board } });
    await assert.rejects(board.set("draft", 1), { code: "reset" });
  });

  test("it masks the same secrets as Go", async () => {
    const { masked, secretsIn } = await internal("masking");
    for (const one of JSON.parse(fromRoot("client/worker/joblog/testdata/secrets.json"))) {
      const got = masked([...one.masked, ...one.shown].join("|"), secretsIn(one.environment));
      assert.deepEqual(got.split("|"), [...one.masked.map(() => "***"), ...one.shown]);
    }
  });

  test("the name of a file cannot leave its directory", async () => {
    const { pathIn } = await internal("files");
    for (const name of ["../x", "/x", "needs/a/../b", "", "a\\..\\b"]) assert.throws(() => pathIn("in", name), /no safe name/);
  });
});
