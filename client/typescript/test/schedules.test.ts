import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Job, Scheduled } from "raftboard";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode();
const nightly = { cron: "0 22 * * *", tz: "Europe/Oslo", post: "claims/nightly/" };

describe("a schedule", { concurrency: 4, timeout: 120_000 }, () => {
  test("is added once, listed, paused, resumed and removed", async () => {
    const { board, warnings } = await freshBoard(node);
    const added = await board.addTrigger("nightly", nightly);
    assert.deepEqual([added.changed, added.next?.map((time) => time.slice(11, 16))], [true, ["22:00", "22:00", "22:00"]]);
    await board.pauseSchedule("nightly");
    assert.deepEqual(warnings, []);
    assert.equal((await board.addTrigger("nightly", nightly)).changed, false);
    assert.match(warnings.join(), /paused/);
    const [row] = await board.triggers();
    assert.deepEqual([row?.cron, row?.tz, row?.paused_by, row?.next], [nightly.cron, nightly.tz, "request", undefined]);
    assert.equal((await board.resumeSchedule("nightly")).next?.length, 3);
    await board.removeTrigger("nightly");
    assert.deepEqual(await board.triggers(), []);
  });

  test("gives its job the due time and the value", async () => {
    const { board } = await freshBoard(node);
    const { items } = await board.addTrigger("poll", { everyMs: 1000, post: "claims/poll/", value: { id: 2n ** 60n } });
    const stop = new AbortController();
    await board.work(items, (job: Job<Scheduled>) => stop.abort(job.input), { signal: stop.signal, handleSignals: false });
    const { value, due }: Scheduled = stop.signal.reason;
    assert.deepEqual([value, Date.parse(due) % 1000], [{ id: 2n ** 60n }, 0]);
  });

  test("is not added after a mistake", async () => {
    const { board } = await freshBoard(node);
    const add = (more: object) => board.addTrigger("nightly", { ...nightly, ...more });
    await assert.rejects(add({ cron: "at night" }), { code: "bad_request", message: /\* \* \*/ });
    await assert.rejects(add({ tz: "Mars" }), { code: "bad_request", message: /Mars/ });
    await assert.rejects(add({ timezone: "UTC" }), /it takes .*tz/);
    await assert.rejects(add({ every: "10m" }), /write everyMs/);
    assert.deepEqual(await board.triggers(), []);
  });

  test("shares its calls with the triggers of events", async () => {
    const { board } = await freshBoard(node);
    await board.addTrigger("review", { on: "facts/*", post: "claims/review/", maxDepth: 2 });
    const [row] = (await board.request("GET", "triggers")).triggers;
    assert.deepEqual([row.on, row.max_depth], ["facts/*", 2]);
  });
});
