import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { connect } from "raftboard";
import { freshBoard, startNode, startRelay } from "./nodes.js";

const node = await startNode();
const count = (length: number) => Array.from({ length }, (_, i) => i);

describe("reading and deleting keys", { concurrency: true, timeout: 120_000 }, () => {
  test("a list shows one revision on all its pages, and deleteAll removes them all", async () => {
    const { board } = await freshBoard(node);
    await board.postAll(count(1010).map((value) => ({ key: `claims/n${value}`, value })));
    const values = new Set();
    for await (const { value } of board.list("claims")) {
      if (!values.size) await board.post("claims/z", "late");
      values.add(value);
    }
    assert.deepEqual(values, new Set(count(1010)));
    assert.equal(await board.deleteAll("claims/n*"), 1010);
    assert.deepEqual(await board.keys(), ["claims/z"]);
  });

  test("a history comes newest first, over several pages", async () => {
    const { board } = await freshBoard(node);
    const ops = count(256).map((value) => ({ append: { key: "facts/a", value } }));
    for (const _ of count(2)) await board.request("POST", "txn", { body: { ops } });
    const versions = (await board.history("facts/a")).map(({ version }) => 512 - version);
    assert.deepEqual(versions, count(512));
  });

  test("a view shows what other names and other jobs wrote", async () => {
    const { board, options } = await freshBoard(node);
    await (await connect({ ...options, name: "ann" })).append("facts/a", "tides");
    await board.append("facts/b", "waves");
    assert.match(await board.view([], { about: "tides" }), /ann.*tides/s);
    assert.doesNotMatch(await board.view("facts/*"), /waves/);
    await board.post("claims/a", 1);
    await board.work("claims/*", () => board.view("facts/*"), { untilEmpty: true });
    assert.match(`${(await board.get("claims/a"))?.value}`, /waves/);
  });

  test("delete tells whether the key existed, and spares another version", async () => {
    const { board } = await freshBoard(node);
    assert.deepEqual([await board.delete("draft"), await board.delete("facts/a")], [false, false]);
    await board.set("draft", 1);
    await assert.rejects(board.delete("draft", { ifVersion: 7 }), { code: "conflict" });
    await assert.rejects(board.deleteAll("**", { dryRun: true } as object), /nothing was done/);
    assert.equal(await board.delete("draft", { ifVersion: 1 }), true);
  });

  test("deleteAll spares a key that changed after it was listed, and reports one that it may not delete", async (t) => {
    const { board, options } = await freshBoard(node);
    await Promise.all([board.set("draft", 1), board.append("facts/a", 1), board.append("facts/b", 1), board.post("claims/a", 1)]);
    await board.request("POST", "claims", { body: { key: "claims/a" } });
    let changed = false;
    const { url } = await startRelay(t, node, (route, nth) => {
      if (route !== "txn") return false;
      if (nth === 1) void Promise.all([board.mutate("draft", () => 2), board.append("facts/a", 2)]).then(() => (changed = true));
      return !changed && "refuse";
    });
    const { details } = await (await connect({ ...options, url })).deleteAll("**").catch((error) => error);
    assert.deepEqual([details.deleted, Object.keys(details.spared).sort()], [1, ["claims/a", "draft", "facts/a"]]);
    assert.match(details.spared.draft, /changed/);
    assert.deepEqual(await board.keys(), ["claims/a", "draft", "facts/a"]);
  });

  test("deleteAll deletes prerequisites after the items that need them", async () => {
    const { board } = await freshBoard(node);
    await board.postAll(count(6).map((value) => ({ key: `claims/${value}`, value, needs: value ? [`claims/${value - 1}`] : [] })));
    assert.equal(await board.deleteAll("claims/*"), 6);
  });

  test("a watch begins before the next write, outlasts lost answers, and resumes inside a revision", async (t) => {
    const { options } = await freshBoard(node);
    const { url } = await startRelay(t, node, (route, nth) => route === "wait" && nth % 3 > 0 && "lose");
    const board = await connect({ ...options, url });
    await board.append("facts/a", "earlier");
    const stop = new AbortController();
    const watch = board.watch("facts", { signal: stop.signal, timeoutMs: 30_000 });
    await board.request("POST", "txn", { body: { ops: count(3).map((value) => ({ append: { key: "facts/a", value } })) } });
    const first = (await watch.next()).value;
    stop.abort();
    assert.ok((await watch.next()).done);
    const values = [first.value];
    for await (const { value } of await board.watch("facts/*", { cursor: first.cursor, timeoutMs: 0 })) values.push(value);
    assert.deepEqual(values, count(3));
  });

  test("a watch throws if the board has dropped its events", async () => {
    const { board, command } = await freshBoard(node);
    const watch = await board.watch("facts/*");
    await board.append("facts/a", 1);
    await command("board", "compact", `--before=${(await board.append("facts/a", 2)).rev}`, "--yes");
    await assert.rejects(watch.next(), { code: "compacted", message: /board.list/ });
  });
});
