// Results that no longer stand, and items whose input is missing.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered } from "./boards.ts";
import { createToken, eventually, operator } from "./harness.ts";
import { suspend } from "./parents.ts";
import { audit, button, card, confirm, follow, go, open, PHONE, see } from "./user.ts";

const OLD = "thirty apples";
const rowOf = (page: Page, key: string) => page.locator("tr", { has: page.locator("td.item").getByText(key, { exact: true }) });
const visibleText = (page: Page) => page.innerText("main");

/** The chain is part, sum, total. The part has been done a second time, and the report, which needs the total, has not begun. */
async function outdatedChain(name: string) {
  const board = await newBoard(name);
  const { call, post, finish } = board;
  await post(["part"]);
  await post(["sum"], { needs: ["claims/part"] });
  await post(["total"], { needs: ["claims/sum"] });
  await post(["report"], { needs: ["claims/total"] });
  await finish("part", "scout", "complete", { result: 30 });
  for (const item of ["sum", "total"]) await finish(item, "scout", "complete", { result: OLD });
  await call("items/retry", { key: "claims/part", status: "done" });
  await finish("part", "scout", "complete", { result: 20 });
  return board;
}

export function outdatedTests() {
  test("outdated: every screen says so, and shows the value only on request", async (t) => {
    await outdatedChain("stale");
    const page = await open(t, "stale/items");
    await see(rowOf(page, "claims/sum").locator(".status"), "outdated");
    await see(rowOf(page, "claims/report"), "Stuck behind an outdated result of claims/total");
    assert.doesNotMatch(await visibleText(page), new RegExp(OLD));
    await audit(page, "outdated-list");
    await follow(page, "outdated");
    await see(page, "2 outdated items");

    for (const route of ["board?text=apples", "board?ref=claims/total@2", "item?key=claims/total"]) {
      await go(page, `stale/${route}`);
      await see(page, "Show the outdated result");
      assert.doesNotMatch(await visibleText(page), new RegExp(OLD), route);
      await page.getByText("Show the outdated result").first().click();
      assert.match(await visibleText(page), new RegExp(OLD), route);
    }
    await see(card(page, "Dependencies").getByRole("link", { name: "claims/sum" }), "outdated");
    await see(card(page, "Dependencies").getByRole("link", { name: "claims/part" }), "done");
    assert.equal(await button(page, "Retry claims/total").count(), 0);
    await audit(page, "outdated-item");
  });

  test("outdated: Needs you names what is stuck, and one action redoes a chain", async (t) => {
    const { status } = await outdatedChain("redo-chain");
    const phone = await open(t, "redo-chain/now", await createToken("olga", "--role observer --keys claims/**"), PHONE);
    await see(card(phone, "Needs you"), "Stuck behind it: claims/report");
    await audit(phone, "outdated-needs-you-phone");
    const page = await open(t, "redo-chain/now");
    await see(rowOf(page, "claims/total"), "Stuck behind it: claims/report");
    await audit(page, "outdated-needs-you");
    await go(page, "redo-chain/item?key=claims/total");
    await button(page, "Redo claims/total").click();
    await audit(page, "outdated-redo");
    await confirm(page, "Sent back claims/total and 1 outdated item that it was made from.");
    assert.deepEqual([await status("part"), await status("sum"), await status("total")], ["done", "ready", "blocked"]);
  });

  test("outdated: accepting frees what was stuck, and a list redoes what it shows", async (t) => {
    const { status } = await outdatedChain("accepted");
    const page = await open(t, "accepted/item?key=claims/total");
    await button(page, "Accept claims/total").click();
    await confirm(page, "Accepted claims/total.");
    await eventually(async () => assert.match(await visibleText(page), new RegExp(OLD)));
    assert.equal(await status("report"), "ready");
    await go(page, "accepted/items?status=outdated&text=apples");
    await button(page, "Redo all outdated").click();
    await confirm(page, "Sent back 1 outdated item");
    assert.deepEqual([await status("part"), await status("sum")], ["done", "ready"]);
  });

  test("outdated: an item without its input can be accepted but not retried, and ends incomplete", async (t) => {
    const { call, post, finish, status } = await newBoard("gaps");
    const failing = numbered("a-fails", 6);
    await post(["part", ...failing]);
    await post(["sum"], { needs: ["claims/part"] });
    await post(["report"], { needs: ["claims/sum"] });
    await finish("part", "scout", "complete", { result: OLD });
    for (const item of failing) await finish(item, "scout", "fail", { reason: "the disk is full", park: true });
    await call("invalidate", { ref: "claims/part@2", reason: "miscounted" });
    const page = await open(t, "gaps/now");
    await see(rowOf(page, "claims/sum"), "Stuck behind it: claims/report");
    assert.equal(await card(page, "Needs you").locator(".count").innerText(), "7");
    assert.deepEqual(
      await card(page, "Needs you")
        .getByRole("button", { name: /^Retry/ })
        .allInnerTexts(),
      ["Retry all parked", "Retry 6"],
    );
    await audit(page, "gaps-needs-you");

    await go(page, "gaps/item?key=claims/part");
    await see(page, "Show the invalidated result");
    assert.equal(await button(page, "Accept claims/part").count(), 0);
    const trial = page.waitForResponse(/items\/retry/);
    await go(page, "gaps/item?key=claims/sum");
    await trial;
    await see(card(page, "Dependencies").getByRole("link", { name: "claims/part" }), "invalidated");
    await button(page, "Accept claims/sum").click();
    await see(page.getByRole("dialog"), "marked as incomplete");
    assert.equal(await button(page, "Retry claims/sum").count(), 0);
    await confirm(page, "Accepted claims/sum.");
    assert.equal(await status("sum"), "ready");
    await finish("sum", "scout", "complete", { result: 0 });
    await see(card(page, "State").locator(".badge"), "incomplete");
    await go(page, "gaps/items?status=done");
    await see(rowOf(page, "claims/sum"), "incomplete");
  });

  test("outdated: an item that a trigger posted for the old result offers no retry, and needs nobody", async (t) => {
    const { call, post, finish } = await newBoard("moot");
    await call("triggers", { name: "review", on: "claims/make/*", post: "claims/review/", event: "done" });
    await post(["make/a"]);
    await finish("make/a", "scout", "complete", { result: 1 });
    const key = await eventually(async () => (await call("search?pattern=claims/review/*")).matches[0].key);
    await finish(key.replace("claims/", ""), "scout", "complete", { result: OLD });
    await call("items/retry", { key: "claims/make/a", status: "done" });
    const page = await open(t, `moot/item?key=${key}`);
    await see(page, "It holds nothing up");
    assert.equal(await page.getByRole("button", { name: /^(Retry|Redo)/ }).count(), 0);
    await go(page, "moot/items?status=outdated");
    await see(page, "0 outdated items");
  });

  test("outdated: a wait names its expected and outdated items, and a done job keeps its waits", async (t) => {
    const { call, finish } = await outdatedChain("awaiting");
    await suspend(call, "claims/waiter", [], { name: "inputs", keys: ["claims/sum", "claims/paid"], timeout_ms: 7_200_000 });
    const page = await open(t, "awaiting/now", operator);
    await see(rowOf(page, "claims/sum"), "Stuck behind it: claims/waiter");
    await go(page, "awaiting/item?key=claims/waiter");
    await see(rowOf(page, "claims/paid"), "expected");
    await see(rowOf(page, "claims/sum").locator(".status"), "outdated");

    const child = { key: "claims/child", value: 1 };
    await suspend(call, "claims/parent", [child], { name: "parts" });
    await finish("child", "scout", "complete", { result: 1 });
    const { lease } = await call("claims", { key: "claims/parent", ttl_ms: 600_000 });
    await call(`claims/${lease}/wait`, { keys: [child.key], name: "parts" });
    await call(`claims/${lease}/complete`, { result: OLD });
    await go(page, "awaiting/item?key=claims/parent");
    await see(card(page, "Waits"), "1 of 1 done");

    // Without its child, the job cannot go on from its steps, but only begin again.
    await call("items/retry", { key: child.key, status: "done" });
    await button(page, "Redo claims/parent").waitFor();
    await finish("child", "scout", "complete", { result: 2 });
    await call("purge", { pattern: child.key });
    await page.reload();
    await button(page, "Retry claims/parent").waitFor();
    assert.equal(await button(page, "Redo claims/parent").count(), 0);
  });

  test("outdated: one cancel stops a tree, and counts the descendants that it may not", async (t) => {
    const { call, status } = await newBoard("tree");
    await suspend(
      call,
      "claims/mine/root",
      [
        { key: "claims/mine/child", value: 1 },
        { key: "claims/theirs", value: 2 },
      ],
      { name: "parts" },
    );
    const page = await open(t, "tree/item?key=claims/mine/root", await createToken("lena", "--role orchestrator --keys claims/mine/**"));
    await button(page, "Cancel claims/mine/root").click();
    await page.getByLabel("Also cancel descendants").check();
    await confirm(page, "Cancelled claims/mine/root and 1 descendant.");
    await see(page.getByRole("dialog"), "1 item that you did not post, or that your token does not cover");
    assert.deepEqual([await status("mine/child"), await status("theirs")], ["cancelled", "ready"]);
    await button(page, "Close").click();
    await button(page, "Cancel children").click();
    await see(page, "There is no descendant to cancel");
    await see(page.getByRole("dialog"), "1 item that you did not post");
  });
}
