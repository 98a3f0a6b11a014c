import assert from "node:assert/strict";
import { test } from "node:test";
import type { Job } from "raftboard";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode();

test("a job's view hides its own findings, also after a wait", async () => {
  const { board } = await freshBoard(node);
  const seen = async () => (await board.view("facts/*")).match(/found by claims\/\w/g) ?? [];
  const serve = async (job: Job) => {
    await job.step("note", () => board.append("facts/all", `found by ${job.key}`));
    const early = await job.step("look", seen);
    if (job.key === "claims/a") await job.waitFor("other", "claims/b");
    return [early, await seen()];
  };
  for (const key of ["claims/a", "claims/b"]) await board.post(key, 1);
  await board.work("claims/*", serve, { untilEmpty: true, handleSignals: false });
  assert.deepEqual(await board.result("claims/a"), [[], ["found by claims/b"]]);
});
