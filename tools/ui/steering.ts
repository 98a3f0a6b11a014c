// The tests of steering work, and of the screens that explain it. Most share the cluster of dashboard.test.ts.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered, traceback } from "./boards.ts";
import { devNode } from "./dev-node.ts";
import { createToken } from "./harness.ts";
import { audit, button, confirm, fill, go, open, see } from "./user.ts";

/** Confirms a dialog that the page itself refuses. */
const refused = (page: Page, message: string) => page.click("dialog .primary").then(() => see(page.getByRole("dialog"), message));

export function steeringTests() {
  test("an item is posted, edited and cancelled, and a refusal keeps what was typed", async (t) => {
    const board = await newBoard("steer");
    await board.post(["first"]);
    const page = await open(t, "steer/items");
    await fill(page, "Post an item", { key: "claims/first", value: '{"id": 9007199254740993', for: "erin", after: "claims/f*" });
    await page.getByLabel("JSON").check();
    await refused(page, "the value is not JSON");
    await page.fill("[name=value]", '{"id": 9007199254740993}');
    await page.fill("[name=after]", "");
    await confirm(page, /exists|already/);
    await audit(page, "post");
    await page.fill("[name=key]", "claims/second");
    await page.fill("[name=after]", "claims/f*");
    await confirm(page, "Posted claims/second");
    for (const text of ["id: 9007199254740993", "Assigned to erin", "Runs after claims/f*"]) await see(page, text);

    await fill(page, "Edit claims/first", { needs: "claims/second" });
    await confirm(page, /cycle|itself/);
    assert.equal(await page.inputValue("[name=needs]"), "claims/second");
    await page.keyboard.press("Escape");
    await fill(page, "Edit claims/second", { for: "", after: "", needs: "claims/first", delay: "soon" });
    assert.match(await page.inputValue("[name=value]"), /9007199254740993/);
    await refused(page, "not a length of time");
    await page.fill("[name=delay]", "");
    await page.getByLabel("Priority").selectOption("1");
    await confirm(page, "Edited claims/second");
    const [edited] = (await board.call("search?pattern=claims/second")).matches;
    const { priority, needs, after, for: assignee } = edited.claim;
    assert.deepEqual([edited.version, priority, needs, after, assignee], [1, 1, ["claims/first"], undefined, undefined]);

    await board.claim("first", "scout");
    await see(page, "Held by scout");
    await fill(page, "Cancel claims/first", { reason: "out of scope" });
    await page.getByLabel("Also cancel dependents (1 item)").check();
    await confirm(page, "Cancelled claims/first and 1 dependent, which ended 1 lease.");
    await go(page, "steer/items?status=cancelled");
    await see(page, "Cancelled by alice: out of scope");
    await fill(page, "Retry all cancelled");
    await confirm(page, "Retried 2 cancelled items");
    await go(page, "steer/events?kind=steering");
    await see(page, "out of scope");
  });

  test("an edit of a done item leaves its result with the old input, and the form shows the new one", async (t) => {
    const board = await newBoard("edit-done");
    await board.post(["fruit"], { value: "apple" });
    await board.finish("fruit", "scout", "complete", { result: "APPLE" });
    const page = await open(t, "edit-done/items?status=done");
    await fill(page, "Edit claims/fruit", { value: "banana" });
    await confirm(page, "The result of 1 done item stays.");
    await go(page, "edit-done/items");
    await see(page, /apple/);
    await fill(page, "Edit claims/fruit");
    assert.equal(await page.inputValue("[name=value]"), "banana");
  });

  test("a key that ends in a slash gets a generated name", async (t) => {
    await newBoard("named");
    const page = await open(t, "named/items");
    await fill(page, "Post an item", { key: "claims/", value: "1" });
    await confirm(page, "Posted claims/1");
  });

  test("a list is edited and cancelled, and the outcome counts what was left alone", async (t) => {
    const board = await newBoard("lists");
    await board.post(numbered("theirs", 3), { for: "erin" });
    const token = await createToken("frank", "--role worker");
    const page = await open(t, "lists/items", token);
    await fill(page, "Post an item", { key: "claims/mine", value: "plain words" });
    await confirm(page, "Posted claims/mine");
    await fill(page, "Cancel all");
    await see(page, "Cancel 1 item?");
    await see(page.getByRole("dialog"), "3 items that you did not post");
    await confirm(page, "Cancelled 1 item.");
    assert.deepEqual([await board.status("mine"), await board.status("theirs-0")], ["cancelled", "ready"]);

    const lead = await open(t, "lists/items?status=ready");
    await fill(lead, "Edit all ready");
    await refused(lead, "you have not changed a field");
    await lead.fill("[name=delay]", "1h30m");
    await lead.getByLabel("the assignee").check();
    await confirm(lead, "Edited 3 ready items");
    const { claim } = (await board.call("search?pattern=claims/theirs-2")).matches[0];
    assert.deepEqual([claim.for, Math.ceil(claim.free_in_ms / 1_800_000)], [undefined, 3]);

    await board.post(["broken"]);
    await board.finish("broken", "scout", "fail", { park: true });
    const supervisor = await open(t, "lists/now", await createToken("grace", "--role supervisor"));
    await fill(supervisor, "Retry claims/broken");
    await confirm(supervisor, "Retried claims/broken");
  });

  test("queues are paused, limited, opened and finished", async (t) => {
    const board = await newBoard("rules");
    await board.post(["gpu-1", "cpu-1"]);
    const rule = async () => (await board.call("queues")).rules.find((r: { pattern: string }) => r.pattern === "claims/gpu-*");
    const page = await open(t, "rules/queues");
    await fill(page, "Add a rule", { pattern: "claims/gpu-*", rate: "fast", reason: "the driver is broken" });
    await page.getByLabel("Paused").check();
    await refused(page, "is not a rate");
    await page.fill("[name=rate]", "5/10s");
    await confirm(page, "Set the rule of claims/gpu-*");
    await fill(page, "Limit claims/gpu-*", { running: "2", reason: "the driver is broken" });
    await confirm(page, "0 of 2 running");
    assert.partialDeepStrictEqual(await rule(), { paused: true, max_running: 2, rate: { count: 5, per_ms: 10_000 } });
    await fill(page, "Open claims/*");
    await confirm(page, "Opened claims/*");
    await fill(page, "Finish claims/*");
    await confirm(page, "Finished claims/*");
    await go(page, "rules/items");
    await see(page, "Held back: claims/gpu-* is paused");
    await board.call("queues", { pattern: "claims/*", paused: true });
    await go(page, "rules/now");
    await see(page, "claims/gpu-* is paused, with 1 ready item");
    await see(page, "the driver is broken");
    await fill(page, "Resume claims/gpu-*");
    await confirm(page, "Other rules still apply");
    assert.equal((await rule()).paused, false);
  });

  test("a spent budget needs a person, who raises it", async (t) => {
    const board = await newBoard("budgets");
    await board.post(["a", "b"]);
    await board.call("queues", { pattern: "claims/*", budget: "usd=2,tokens=900/m" });
    await board.finish("a", "scout", "complete", { result: 1, report: { counts: { usd: 2.5 } } });
    const page = await open(t, "budgets/now");
    await see(page, "spent 2.5 of usd=2");
    await see(page, "1 job reported no tokens");
    await audit(page, "budget");
    await fill(page, "Limit claims/*", { budget: "lots" });
    await refused(page, "is not a budget");
    await page.fill("[name=budget]", "usd=9");
    await page.getByLabel("Remove the budget tokens=900/m").check();
    await page.getByLabel("Fair").check();
    // The panel "Needs you" may keep warnings of the cluster, which the other tests share. Only the budget must leave it.
    await confirm(page, "Needs you");
    await page.locator(".needs").getByText("usd=").first().waitFor({ state: "detached" });
    const [{ fair, budgets }] = (await board.call("queues")).rules;
    assert.deepEqual([fair, budgets.length, budgets[0].limit, budgets[0].spent], [true, 1, 9, 2.5]);
  });

  test("an estimate is set, shown apart from reports, and removed", async (t) => {
    const board = await newBoard("estimates");
    await board.post(["a", "b"]);
    await board.call("queues", { pattern: "claims/*", budget: "usd=2", per_job: "usd=2" });
    await board.finish("a", "scout", "fail", { reason: "killed", kind: "crash" });
    const page = await open(t, "estimates/now");
    await see(page, "0 reported, 2 estimated");
    await fill(page, "Limit claims/*", { per_job: "usd=-1" });
    await refused(page, "like usd=1");
    await audit(page, "estimate");
    await page.fill("[name=per_job]", "usd=0.5");
    await confirm(page, "0.5 usd per job");
    await fill(page, "Limit claims/*", { per_job: "" });
    await confirm(page, "0 reported, 2 estimated");
    await page.getByText("0.5 usd per job").first().waitFor({ state: "detached" });
  });

  test("failures are grouped and retried by reason, and lists show inputs, results and errors", async (t) => {
    const board = await newBoard("reasons");
    await board.post(numbered("job", 6));
    const joined = `the command ended with 1: ${traceback("OSError: no space left").replaceAll(/\n */g, " | ")}`;
    await board.finish("job-5", "runner", "fail", { reason: joined, park: true });
    for (const i of [0, 1, 2]) await board.finish(`job-${i}`, "scout", "fail", { reason: `timed out after ${30 + i} s`, park: true });
    await board.finish("job-3", "scout", "fail", { reason: traceback("KeyError: 'score'"), park: true });
    await board.finish("job-4", "writer", "complete", { result: { grade: "excellent" } });
    const page = await open(t, "reasons/now");
    await see(page, /^After 1 attempt: KeyError: 'score'$/);
    await see(page, /^After 1 attempt: the command ended with 1: OSError: no space left$/);
    // The peak must count the work that was done before the page opened.
    const peakAboveZero = /peak ([1-9]|0\.)/;
    await see(page.locator(".tile", { hasText: "Throughput" }), peakAboveZero);
    await go(page, "reasons/events?kind=failures");
    await see(page, "KeyError: 'score'");
    await go(page, "reasons/items");
    for (const text of ["task: job-4", "grade: excellent"]) await see(page, text);
    await go(page, "reasons/workers");
    await see(page.getByRole("row", { name: "scout" }), /^4 100 %$/);
    await go(page, "reasons/failures");
    await page.getByRole("button", { name: /^Retry 3 timed out/ }).click();
    await confirm(page, "Retried 3 parked items");
    assert.deepEqual([await board.status("job-2"), await board.status("job-3")], ["ready", "parked"]);
    await page.getByRole("link", { name: "KeyError" }).click();
    await see(page, /^1 key$/);
  });

  test("the graph leads from item to item, and stays small with 1,000 dependents", async (t) => {
    const board = await newBoard("graph");
    await board.post(["fetch"]);
    await board.post(["index"], { needs: ["claims/fetch"] });
    for (const part of numbered("query", 4)) await board.post(numbered(part, 250), { needs: ["claims/index"] });
    const page = await open(t, "graph/item?key=claims/index");
    await see(page, "1 prerequisite · 1,000 unfinished dependents");
    await see(page, "994 more");
    assert.equal(await page.locator(".dependencies path.either").count(), 1);
    await see(page, "which may be of either kind");
    await audit(page, "graph");
    await button(page, "Show more").click();
    await see(page, "800 more");
    await page.locator("svg a", { hasText: /claims\/fetch\s*ready/ }).click();
    await see(page.locator("h1"), "claims/fetch");
  });

  test("Show more follows a chain of items further", async (t) => {
    const board = await newBoard("chain");
    await board.post(["stage-0"]);
    for (const n of [1, 2, 3, 4]) await board.post([`stage-${n}`], { needs: [`claims/stage-${n - 1}`] });
    const page = await open(t, "chain/item?key=claims/stage-4");
    await see(page, /1 more before/);
    await button(page, "Show more").click();
    await see(page.locator(".dependencies"), "claims/stage-0");
    await button(page, "Show fewer").click();
    await see(page, /1 more before/);
  });

  test("stacked marks, long words and overrides stay in their box", async (t) => {
    const text = `Z${"\u0301".repeat(200)} \u202eabc ${"W".repeat(80)}`;
    const board = await newBoard("marks");
    await board.post(["a", "b", "c"], { value: { text } });
    await board.finish("a", "scout", "fail", { reason: text, park: true });
    await board.call("items/cancel", { key: "claims/b", reason: text });
    await board.finish("c", "scout", "complete", { result: text });
    await board.call("queues", { pattern: "claims/*", paused: true, reason: text });
    const page = await open(t, "marks/now", undefined, { viewport: { width: 360, height: 860 } });
    const check = async (where: string) => {
      await see(page.locator(where === "dialog" ? where : "main"), /\[\+\d+ marks\]/);
      assert.doesNotMatch(await page.innerText("body"), /\p{M}{9}|\u202e/u, where);
      const tooWide = await page.$$eval(
        "html, .card, .notice, dialog",
        (boxes) => boxes.filter((box) => box.scrollWidth > box.clientWidth).length,
      );
      assert.equal(tooWide, 0, where);
    };
    for (const screen of ["now", "items", "item?key=claims/b", "queues", "workers", "events", "failures"]) {
      await go(page, `marks/${screen}`);
      await check(screen);
    }
    await page.getByRole("button", { name: /^Retry 1/ }).click();
    await check("dialog");
  });

  test("a full cluster names its budget, and not the board's size as its limit", async (t) => {
    const { url, call } = await devNode(t);
    const setBudget = (budget_bytes: string) =>
      fetch(`${url}/v1/cluster/memory-budget`, { method: "PUT", body: JSON.stringify({ budget_bytes }) });
    await setBudget("1MiB");
    // Post ever smaller batches, each size until it is refused. The page must call the budget used up although a few bytes are left.
    let posts = 0;
    for (const count of [100, 10, 1]) {
      const items = () => Array.from({ length: count }, () => ({ key: `claims/${posts++}`, value: 1 }));
      while (!(await call("items", { items: items() })).code);
    }
    const page = await open(t, `${url}/ui/#/default/now`, "");
    await see(page, /KiB used, and the cluster's memory budget is used up/);
    await setBudget("64MiB");
    await see(page, /KiB of [\d.]+ MiB used/);
  });
}
