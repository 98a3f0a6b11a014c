import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { connect } from "raftboard";
import { freshBoard, startNode, startProgram, startRelay, until } from "./nodes.js";

const node = await startNode();
const never = () => assert.fail("this must not get the lock");

describe("a lock", { concurrency: true }, () => {
  test("excludes the other callers of its process, also inside another lock", async () => {
    const { board } = await freshBoard(node);
    const increment = async () => {
      const entry = await board.get<number>("draft");
      await board.set("draft", (entry?.value ?? 0) + 1, { ifVersion: entry?.version });
    };
    const contend = () => Promise.all(["a", "a", "./a/", "a/b"].map((path) => board.lock(path, increment)));
    await Promise.all([contend(), board.lock("outer", contend)]);
    assert.equal((await board.get("draft"))?.value, 8);
    assert.deepEqual((await board.request("GET", "locks")).locks, []);
  });

  test("says for whom it waits, and stops waiting when it is told to", async () => {
    const { board, options, warnings } = await freshBoard(node);
    const bob = await connect({ ...options, as: "bob" });
    const { lock } = await bob.request("POST", "locks", { body: { paths: ["a"] } });
    await assert.rejects(board.lock("a", never, { waitMs: 0 }), { code: "timeout", message: /bob/ });
    const stop = new AbortController();
    const stopped = board.lock("a", never, { signal: stop.signal });
    const waiting = board.lock("a/b", () => 7);
    await until(() => /waiting for the lock on a: bob/.test(warnings.join()));
    stop.abort();
    await assert.rejects(stopped, { name: "AbortError" });
    await bob.request("POST", `locks/${lock}/release`);
    assert.equal(await waiting, 7);
  });

  test("goes on waiting through an outage that is longer than the client's timeout and ends its loop", async (t) => {
    const { board, options, warnings } = await freshBoard(node);
    const { lock } = await board.request("POST", "locks", { body: { paths: ["a"] } });
    let isDown = true;
    const { url } = await startRelay(t, node, (route, nth) => (isDown && route === "locks" && nth > 1 ? "refuse" : false));
    const opened = await board.watch("**", { kinds: ["loop_open"], timeoutMs: 0 });
    const waiting = (await connect({ ...options, url, timeoutMs: 3000 })).lock("a", () => 7);
    await Promise.race([waiting, until(() => warnings.join().includes("keeps trying"))]);
    await board.request("DELETE", `loops/${(await opened.next()).value.loop}`);
    await board.request("POST", `locks/${lock}/release`);
    isDown = false;
    assert.equal(await waiting, 7);
  });

  test("refuses an overlapping lock inside it, and is released after that error", async () => {
    const { board } = await freshBoard(node);
    await assert.rejects(
      board.lock("a", () => board.lock("./a/b", never)),
      { code: "held", message: /nested/ },
    );
    assert.equal(await board.lock("a", () => board.lock("ab", () => 7), { waitMs: 0 }), 7);
  });

  test("throws instead of waiting in a deadlock", async () => {
    const { board } = await freshBoard(node);
    let holders = 0;
    const both = (first: string, second: string) =>
      board.lock(first, async () => {
        holders++;
        await until(() => holders === 2);
        await board.lock(second, () => {}, { waitMs: 30_000 });
      });
    const endings = await Promise.all([both("a", "b").catch(String), both("b", "a").catch(String)]);
    assert.match(endings.join(), /held: .*in one call/);
  });

  test("throws if it was lost, whether or not a renewal has noticed", async () => {
    const { board } = await freshBoard(node);
    const takeAway = () => board.request("POST", "locks/release", { body: { paths: ["a"], force: true } });
    const lost = { code: "no_lease", message: /was lost/ };
    await assert.rejects(board.lock(["a", "b"], takeAway), lost);
    await assert.rejects(
      board.lock("a", (signal) => takeAway().then(() => until(() => signal.aborted)), { ttlMs: 3000 }),
      lost,
    );
  });

  for (const [what, code] of [
    ["waits", "new Promise((resolve) => setTimeout(resolve, 8000))"],
    ["blocks", "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 8000)"],
  ]) {
    test(`outlasts its ttlMs while its function ${what}`, async (t) => {
      const { env } = await freshBoard(node);
      assert.deepEqual(await startProgram(t, env, `await board.lock("a", () => ${code}, { ttlMs: 5000 });`).exit, [0, null]);
    });
  }
});
