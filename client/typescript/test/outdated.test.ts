import assert from "node:assert/strict";
import { test } from "node:test";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode("n0");
const draining = { untilEmpty: true, handleSignals: false };

test("an outdated result is read only on request, until it is accepted", { timeout: 120_000 }, async () => {
  const { board } = await freshBoard(node);
  const finish = () => board.work("claims/*", (job) => job.input, draining);
  const rows = async (options = {}) => {
    const found = [];
    for await (const { result, standing } of board.results("claims/*", options)) found.push(`${result} ${standing ?? "good"}`);
    return found;
  };
  await board.post("claims/part", 10);
  await board.post("claims/sum", 20, { needs: ["claims/part"] });
  await finish();
  await board.request("POST", "items/retry", { body: { key: "claims/part", status: "done" } });
  await finish();

  const remedy = /outdated.*raftboard retry claims\/sum --outdated.*raftboard accept claims\/sum/s;
  await assert.rejects(board.result("claims/sum"), /board.retry\("claims\/sum", { outdated: true }\).*raftboard accept claims\/sum/s);
  await assert.rejects(rows({ waitMs: 60_000 }), remedy);
  assert.deepEqual(await rows({ partial: true }), ["10 good"]);
  assert.deepEqual(await rows({ outdated: true }), ["10 good", "20 outdated"]);
  assert.equal(await board.result("claims/sum", { outdated: true }), 20);

  await board.request("POST", "items/accept", { body: { key: "claims/sum" } });
  assert.deepEqual(await rows(), ["10 good", "20 good"]);
});
