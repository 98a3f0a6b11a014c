// What "Needs you" says while items wait, and how it looks on a phone.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered } from "./boards.ts";
import { eventually, kill, nodes, operator, start, untilHealthy } from "./harness.ts";
import { audit, button, card, confirm, follow, go, open, PHONE, see } from "./user.ts";
import { GIT_ENV, work } from "./worker.ts";

type Board = Awaited<ReturnType<typeof newBoard>>;

const RETRY_FOR = { retry_for_ms: 1_800_000 };
const RIDE_OUT = { ride_out_ms: 1_800_000 };
const LONG = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15";
const LONG_NAME = `agent-${LONG.slice(0, 40)}`;
const LONG_REASON = `HTTP 503 from https://provider.example/v1/${LONG}`;

/** Opens the loop of a worker, and returns a function that takes its next item and ends the attempt. */
async function worker({ call }: Board, pattern: string, policy: object) {
  const process = { host: LONG, pid: 4711, worker_id: crypto.randomUUID().slice(0, 8), pattern, policy };
  const { loop } = await call("loops", { ttl_ms: 600_000, process }, LONG_NAME);
  return async (how: string, body: object) => {
    const { lease } = await eventually(() => call(`claims?loop=${loop}`, { next: pattern, max_attempts: 3 }, LONG_NAME));
    await call(`claims/${lease}/${how}`, body, LONG_NAME);
  };
}

const needsRow = (page: Page, name: string) => card(page, "Needs you").getByRole("row", { name }).first();

async function assertNoAllClear(page: Page) {
  assert.doesNotMatch(await page.innerText("main"), /Nothing is stalled|Connect a worker/);
}

/** Lists what sticks out of the card, the details that are squeezed beside something else, and the rows that fill half the screen. */
function misfits(needs: Element) {
  const frame = needs.getBoundingClientRect();
  const those = (selector: string, isWrong: (box: DOMRect) => boolean) =>
    [...needs.querySelectorAll(selector)]
      .filter((e) => e.checkVisibility() && isWrong(e.getBoundingClientRect()))
      .map((e) => e.textContent);
  return {
    outside: those("td, a, button, code, textarea, .badge", (box) => box.left < frame.left || box.right > frame.right),
    squeezed: those("td.text", (box) => box.width < 0.85 * frame.width),
    tall: those("tr", (box) => box.height > innerHeight / 2),
  };
}

async function addStuckQueues({ call, post, finish }: Board) {
  await call("triggers", { name: "night", on: `claims/idle-${LONG}/*`, event: "stalled", post: "claims/notify-", stalled_for_ms: 1000 });
  await call("queues", { pattern: `claims/paused-${LONG}/*`, paused: true });
  const count = "input_tokens_of_the_large_model";
  await call("queues", { pattern: `claims/paid-${LONG}/*`, budget: `${count}=1000000` });
  await post([`idle-${LONG}/a`, `paid-${LONG}/a`, `paid-${LONG}/b`], { for: LONG_NAME });
  await finish(`paid-${LONG}/a`, LONG_NAME, "complete", { report: { counts: { [count]: 1_234_567 } } });
}

async function addStuckItems({ call, post, claim, finish }: Board) {
  await post([`stalled/${LONG}`, `quiet/${LONG}`, `parked/${LONG}`]);
  await claim(`stalled/${LONG}`, LONG_NAME, 150_000);
  await call(`claims/${(await claim(`quiet/${LONG}`, LONG_NAME)).lease}/report`, { progress: LONG, log: `${LONG_REASON}\n` }, LONG_NAME);
  await finish(`parked/${LONG}`, LONG_NAME, "fail", { reason: LONG_REASON, park: true });
}

async function addFailingWorkers(board: Board) {
  await board.call("queues", { pattern: "claims/teams/**", fair: true });
  await board.post([...numbered(`teams/${LONG}/job`, 6), `last/${LONG}`], { for: LONG_NAME });
  const retrying = await worker(board, "claims/teams/**", RETRY_FOR);
  for (let i = 0; i < 6; i++) await retrying("fail", { reason: LONG_REASON, retry_after_ms: 600_000 });
  const riding = await worker(board, "claims/last/*", RIDE_OUT);
  for (let i = 0; i < 2; i++) await riding("fail", { reason: LONG_REASON });
}

async function addDecisions({ call }: Board) {
  await call("inbox", { to: ["human"], text: `May I skip this? ${LONG_REASON}` }, LONG_NAME);
  await call("phases", { phases: [{ id: LONG }] });
  await call(`phases/${LONG}/write`, { patch: { [LONG]: 1 }, version_read: 0 });
  await call(`phases/${LONG}/resolve`, { strategy: "escalate", local: { [LONG]: 2 }, version_read: 0, version_seen: 1 }, LONG_NAME);
}

async function addEndlessReview({ call, post, finish }: Board) {
  const [draft, review] = [`draft/${LONG}`, `review/${LONG}`];
  await post([draft], { for: LONG_NAME });
  await post([review], { needs: [`claims/${draft}`] });
  for (let round = 0; round < 5; round++) {
    await finish(draft, LONG_NAME, "complete", { result: round });
    await finish(review, "reviewer", "complete", { result: "no" });
    await call("items/retry", { key: `claims/${draft}`, status: "done", dependents: true }, "reviewer");
  }
}

export function waitTests() {
  test("waits: an endless review needs you until its reviewer is cancelled", async (t) => {
    const board = await newBoard("rounds");
    await addEndlessReview(board);
    const page = await open(t, "rounds/now");
    await see(needsRow(page, "looping"), "Sent back 5 times");
    await follow(page, `claims/review/${LONG}`);
    await button(page, `Cancel claims/review/${LONG}`).click();
    await confirm(page, "Cancelled claims/review");
    await go(page, "rounds/now");
    assert.equal(await needsRow(page, "looping").count(), 0);
  });

  test("waits: an item whose files no worker can hold needs you", async (t) => {
    const board = await newBoard("disks");
    const { attachment } = await eventually(() => board.call("uploads?name=aux.c", "text"));
    await board.post(["source"]);
    await board.finish("source", "scout", "complete", { attachments: [attachment] });
    await board.post(["build"], { needs: ["claims/source"] });
    await (await worker(board, "claims/*", {}))("release", { disk_limit: "names" });
    const page = await open(t, "disks/now");
    await see(needsRow(page, "claims/build"), "No running worker has a disk");
    await follow(page, "claims/build");
    await see(page, "it is left to workers with a disk that allows");
  });

  test("waits: a postponed item still shows its failure", async (t) => {
    const { post, finish } = await newBoard("postponed");
    await post(["job"]);
    await finish("job", "scout", "fail", { reason: "HTTP 503" });
    await finish("job", "scout", "release", { reason: "not yet" });
    await see(await open(t, "postponed/items"), "Failed before: HTTP 503");
  });

  test("waits: last attempts that wait out a ride-out need you", async (t) => {
    const board = await newBoard("ride-out");
    await board.post(numbered("job", 3));
    const next = await worker(board, "claims/*", RIDE_OUT);
    for (let i = 0; i < 6; i++) await next("fail", { reason: "HTTP 503" });
    const page = await open(t, "ride-out/now");
    for (const text of ["3 failed items", "HTTP 503", /ends at \d\d:\d\d \(in (2\d|30)m/, "--retry-for"])
      await see(needsRow(page, "ride-out"), text);
    await assertNoAllClear(page);
    await audit(page, "ride-out");
  });

  test("waits: one provider's items need you while the others succeed, and a button ends their pauses", async (t) => {
    const board = await newBoard("providers");
    await board.post([...numbered("east/job", 3), "west/job"]);
    await board.post(["east/tomorrow"], { delay_ms: 86_400_000 });
    const next = await worker(board, "claims/**", RETRY_FOR);
    for (let i = 0; i < 3; i++) await next("fail", { reason: "HTTP 503", retry_after_ms: 600_000 });
    await next("complete", {});
    const page = await open(t, "providers/item?key=claims/east/job-0");
    await see(page, "1 failure, with pauses of 10m 0s out of 30m");
    await go(page, "providers/now");
    const row = needsRow(page, "retrying");
    for (const text of ["claims/east/**", "3 failed items", "HTTP 503", /next pause ends in \d+m/]) await see(row, text);
    await assertNoAllClear(page);
    await audit(page, "retrying");
    await row.getByRole("button", { name: "Retry now" }).click();
    await confirm(page, "Retried 3 ");
    for (let i = 0; i < 3; i++) await next("complete", {});
    await see(page, "Nothing is stalled");
    assert.equal(await board.status("east/tomorrow"), "delayed");
  });

  test("on a phone, every kind of row under Needs you fits with long keys", async (t) => {
    const board = await newBoard("phone");
    for (const add of [addStuckItems, addStuckQueues, addFailingWorkers, addDecisions, addEndlessReview]) await add(board);
    execSync("git init -q repo && git -C repo -c user.name=a -c user.email=a@example.com commit --allow-empty -m first", { env: GIT_ENV });
    await board.post([`code/${LONG}`]);
    t.after(await work("phone", "lander", `touch ${LONG} "$HOME/red"`, "--git", LONG, "--check", 'test ! -e "$HOME/red"'));
    const page = await open(t, "phone/now", operator, PHONE);
    const needs = card(page, "Needs you");
    const check = async (picture: string, texts: string[]) => {
      for (const text of texts) await see(needs, text);
      await audit(page, picture);
      assert.deepEqual(await needs.evaluate(misfits), { outside: [], squeezed: [], tall: [] });
    };
    await check("phone-at-once", [
      "no completion for",
      "budget",
      "May I skip",
      "backs off",
      "retrying",
      "ride-out",
      "held up",
      "parked",
      "conflict",
      "looping",
    ]);

    const many = numbered(`parked/${LONG}`, 6);
    await board.post(many, { for: LONG_NAME });
    for (const item of many) await board.finish(item, LONG_NAME, "fail", { reason: LONG_REASON, park: true });
    await check("phone-later", ["7 items", "quiet for", "not renewed"]);

    t.after(() => {
      start(nodes[2]);
      return untilHealthy();
    });
    await kill(nodes[2]);
    await check("phone-node", ["The node n3 does not answer"]);
  });
}
