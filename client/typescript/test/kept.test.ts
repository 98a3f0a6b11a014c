import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { connect, type Job } from "raftboard";
import { freshBoard, resultsOf, startNode, startRelay } from "./nodes.js";

const node = await startNode();
const draining = { untilEmpty: true, handleSignals: false };

async function paidJob(size: number, options = {}) {
  const fresh = await freshBoard(node);
  const { board } = fresh;
  await board.post("claims/first/a", 1);
  await board.work("claims/first/*", () => 1, draining);
  await board.post("claims/a", 1, options);
  const paid = { runs: 0 };
  const job = (job: Job) => {
    paid.runs++;
    writeFileSync(`${job.outputDir}/notes`, "notes");
    return "x".repeat(size);
  };
  const set = (setting: string) => fresh.command("board", "settings", setting);
  const retry = (key: string, more = {}) => board.request("POST", "items/retry", { body: { key, status: "parked", ...more } });
  const stored = async () => {
    const row = (await resultsOf(board)).find((row) => row.key === "claims/a");
    return [String(row?.result).length, row?.attachments?.length, paid.runs];
  };
  return { board, set, retry, stored, work: () => board.work("claims/a", job, draining) };
}

test("a result that is too large is stored without another run once the limit is raised", async () => {
  const { set, retry, stored, work } = await paidJob(600_000, { after: ["claims/first/*"] });
  const { details } = await work().catch((error) => error);
  assert.match(details.parked[0].reason, /kept on .*max_value_bytes.*namespace/);
  await set("max_value_bytes=1MiB");
  await retry("claims/a");
  await work();
  assert.deepEqual(await stored(), [600_000, 1, 1]);
});

test("a result that has met a full board is stored without another run", async () => {
  const { set, stored, work } = await paidJob(100_000);
  await set("max_board_bytes=65536");
  await assert.rejects(work(), { code: "limit_board_bytes" });
  await set("max_board_bytes=10MiB");
  await work();
  assert.deepEqual(await stored(), [100_000, 1, 1]);
});

test("a worker that stops in an outage keeps its result", async (t) => {
  const { board, options } = await freshBoard(node);
  await board.post("claims/a", 1);
  const stop = new AbortController();
  const relay = await startRelay(t, node, (route) => route === "complete" && "refuse");
  const job = () => {
    stop.abort();
    return "paid";
  };
  const worker = await connect({ ...options, url: relay.url, timeoutMs: 1000 });
  await worker.work("claims/*", job, { handleSignals: false, signal: stop.signal, ttlMs: 2000 });
  await board.work("claims/*", () => "paid again", draining);
  assert.equal((await resultsOf(board))[0]?.result, "paid");
});

test("the job runs again if its output is still too large, or a prerequisite was done again", async () => {
  const { board, set, retry, stored, work } = await paidJob(600_000, { after: ["claims/first/*"] });
  await assert.rejects(work());
  await retry("claims/a");
  await assert.rejects(work());
  await set("max_value_bytes=1MiB");
  await retry("claims/first/a", { status: "done" });
  await board.work("claims/first/*", () => 2, draining);
  await retry("claims/a");
  await work();
  assert.deepEqual(await stored(), [600_000, 1, 3]);
});

class Reply {
  constructor(readonly parts: string[]) {}
  get first() {
    return this.parts[0];
  }
}

for (const [tight, then, how, length] of [
  ["max_value_bytes=1024", "max_value_bytes=1MiB", {}, 100_001],
  ["max_board_bytes=65536", "max_board_bytes=10MiB", undefined, 100_001],
  ["max_value_bytes=1024", "max_value_bytes=2048", {}, 2],
  ["max_value_bytes=1024", "max_value_bytes=1MiB", { forget_steps: true }, 2],
] as const) {
  test(`a step that was refused under ${tight} gives ${length} characters after ${then} and ${JSON.stringify(how)}`, async () => {
    const { board, set, retry } = await paidJob(0);
    const replies = [new Reply(["a", "x".repeat(100_000)]), new Reply(["b", "y"])];
    const job = async (job: Job) => {
      const reply = await job.step("ask", () => replies.shift() as Reply);
      return `${reply.first}${reply.parts[1]}`.length;
    };
    await set(tight);
    const { details } = await board.work("claims/a", job, draining).catch((error) => error);
    await set(then);
    if (how) {
      assert.match(details.parked[0].reason, /kept on .*max_value_bytes/);
      await retry("claims/a", how);
    }
    await board.work("claims/a", job, draining);
    assert.equal((await resultsOf(board)).find((row) => row.key === "claims/a")?.result, length);
  });
}
