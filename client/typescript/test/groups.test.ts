// limitQueue, group and groups.
import assert from "node:assert/strict";
import { test } from "node:test";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode();
const pattern = "claims/*/**";

test("each group has a budget of its own, and the groups come in pages", { timeout: 120_000 }, async () => {
  const { board } = await freshBoard(node);
  await board.limitQueue(pattern, { each: true, running: 2, rate: { count: 60, perMs: 60_000 }, budget: "usd=1/30d", perJob: "usd=1" });
  await board.limitQueue(pattern, { each: true, group: "big", budget: "usd=5/30d", rate: 0 });
  const names = Array.from({ length: 150 }, (_, i) => `c${1000 + i}`);
  await board.postAll(["acme", "big", ...names].map((name) => ({ key: `claims/${name}/1`, value: 1 })));
  for (const name of ["acme", "big"]) {
    await board.work(`claims/${name}/*`, (job) => job.count("usd", 1), { untilEmpty: true, handleSignals: false });
  }

  assert.partialDeepStrictEqual(await board.group(pattern, "acme"), { has_budget: false, holds_back: "budget", budgets: [{ left: 0 }] });
  const big = await board.group(pattern, "big");
  assert.deepEqual([big.has_budget, big.budgets[0]?.left, big.rate, big.own], [true, 4, undefined, ["rate", "budget usd/30d"]]);
  assert.equal((await board.group(pattern, "unseen")).has_budget, true);
  const listed = (options = {}) => Array.fromAsync(board.groups(pattern, options), ({ group }) => group);
  assert.deepEqual(await listed(), ["acme", "big", ...names]);
  await board.limitQueue(pattern, { each: true, group: "big", inherit: true });
  assert.deepEqual(await listed({ spent: true }), ["acme", "big"]);

  await assert.rejects(board.limitQueue(pattern, { each: true, group: undefined, running: 9 }), /name of a group/);
  await assert.rejects(board.limitQueue("claims/**", { each: true, running: 9 }), /whole segment/);
});
