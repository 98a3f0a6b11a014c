import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { describe, test } from "node:test";
import type { Job } from "raftboard";
import { freshBoard, startNode } from "./nodes.js";

const internal = (name: string) => import(`./node_modules/raftboard/dist/${name}.js`);
const node = await startNode("n0", [], `--attachments=${resolve(mkdtempSync("store-"))}`);
const draining = { untilEmpty: true, handleSignals: false, maxAttempts: 1 };
const leftToOthers = { code: "stuck", message: /1 item waits for another worker, because the files of claims\/odd/ };

async function boardWithFiles(names: string[]) {
  const { board } = await freshBoard(node);
  const script = join(mkdtempSync("source-"), "script");
  writeFileSync(script, "#!/bin/sh\n", { mode: 0o700 });
  const [file] = await board.upload([script]);
  assert.ok(file?.executable);
  await board.post("claims/odd", 1, { attachments: names.map((name) => ({ ...file, name })) });
  return board;
}

function cannotHold([name = "", other]: string[]): boolean {
  if (!other) return process.platform === "win32";
  const trial = mkdtempSync("trial-");
  mkdirSync(join(trial, dirname(name)));
  return existsSync(join(trial, dirname(other)));
}

describe("names that a disk may not hold", { concurrency: true, timeout: 120_000 }, () => {
  for (const names of [["run-10:30.log"], ["aux.c"], ["Docs/a", "docs/b"], ["cafe\u0301/a", "caf\u00e9/b"]]) {
    test(`a job gets ${names} on its disk, or the item is left to others`, async () => {
      const board = await boardWithFiles(names);
      const work = board.work("claims/*", (job: Job) => readdirSync(`${job.inputDir}`).length, draining);
      if (cannotHold(names)) return assert.rejects(work, leftToOthers);
      await work;
      assert.equal(await board.result("claims/odd"), names.length);
    });
  }

  test("an item that one disk cannot hold keeps its only attempt for the next worker", async () => {
    const [board, { NeedsOtherDisk }] = [await boardWithFiles(["a"]), await internal("disk-names")];
    const refuse = () => Promise.reject(new NeedsOtherDisk("case", "two names are one"));
    await assert.rejects(board.work("claims/*", refuse, draining), leftToOthers);
    await board.work("claims/*", (job: Job) => job.attempt, draining);
    assert.equal(await board.result("claims/odd"), 1);
  });
});
