// The screen Board, and how the other screens show triggers.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered } from "./boards.ts";
import { createToken, operator } from "./harness.ts";
import { incidentBoard } from "./incident.ts";
import { audit, button, confirm, follow, go, open, PHONE, see, tabTo } from "./user.ts";

async function search(page: Page, text: string) {
  await page.getByLabel("What is known about").fill(text);
  await page.keyboard.press("Enter");
}

export function blackboardTests() {
  test("Board: invalidating a finding flags what rests on it, also for those who may only look", async (t) => {
    await incidentBoard("wrong");
    const route = "wrong/board?ref=findings/database@2";
    const observer = await open(t, route, await createToken("olga", "--role observer"));
    await see(observer, "Cited by");
    const scoped = await open(t, route, await createToken("sam", "--role orchestrator --keys findings/d*"));
    await see(scoped, "a token for the whole board");
    for (const other of [observer, scoped]) assert.equal(await button(other, "Invalidate findings/database@2").count(), 0);

    const page = await open(t, "wrong/board");
    await see(page, "why checkout has timed out");
    await page.getByRole("link", { name: "@2", exact: true }).press("Enter");
    await page.waitForSelector(".record h2:focus");
    await see(page.locator(".record"), "facts/deploys@1");
    await tabTo(page, "Invalidate findings/database@2");
    await page.getByLabel("Reason").fill("That log is from staging.");
    await confirm(page, "Invalidated by alice. That log is from staging.");
    await see(page.locator(".record li", { hasText: "decisions@1" }), "flagged");
    for (const each of [page, observer, scoped]) await see(each.locator(".finding", { hasText: "A pool of 20" }), "rests on invalidated");
    await audit(page, "board");
    await follow(page, "Close");
    await page.waitForSelector(".finding a:focus");

    await search(scoped, "deadlock");
    await see(scoped, "Left out: messages, files and the keys");
    assert.equal(await scoped.getByRole("alert").count(), 0);
  });

  test("Board: an open list marks a value that is invalidated, and a search names the words without a hit", async (t) => {
    const { call } = await incidentBoard("zebra");
    await call("append/facts/zebra", '"stripes"');
    const page = await open(t, "zebra/items?pattern=facts/zebra");
    await see(page, "stripes");
    await call("invalidate", '{"ref":"facts/zebra@1"}');
    await see(page.locator(".preview"), "invalidated");
    await go(page, "zebra/board?text=stripes+giraffe");
    await see(page, "These words matched nothing: giraffe.");
  });

  test("Board: a search opens every kind of hit, and runs again only when asked", async (t) => {
    const { call } = await incidentBoard("finding");
    const page = await open(t, "finding/board?text=deadlock");
    await see(page, "7 hits");
    let searches = 0;
    page.on("request", (request) => request.url().includes("/find?") && searches++);
    for (const [snippet, home] of [
      ["Has anybody seen", "Open its thread"],
      ["14:07 first", "Open it under Files"],
      ["on a copy", "Open claims/reproduce"],
      ["Nine of ten", "Open claims/reproduce"],
    ]) {
      await page.locator(".finding", { hasText: snippet }).click();
      await see(page.locator(".record:not(:has(.notice))", { hasText: snippet }), home);
    }
    await call("append/facts/news", '"another deadlock"');
    await see(page, "The board has changed");
    await audit(page, "board-search");
    await button(page, "Search again").click();
    await see(page, "8 hits");
    assert.equal(searches, 1);

    await page.route(/find\?text=slow/, () => {}); // it stays on its way
    await Promise.all([page.waitForRequest(/text=slow/), search(page, "slow")]);
    await Promise.all([
      page.waitForEvent("requestfailed", (request) => request.url().includes("text=slow")),
      search(page, "é".repeat(3000)),
    ]);
    await see(page, "the query has 6,000 bytes");
    await go(page, "finding/items?text=Postgres&pattern=findings/*");
    await follow(page, "Version 1");
    await see(page.locator(".record"), "212 deadlocks");
  });

  test("Board: a custom schema on a phone, from empty to several pages of hostile text", async (t) => {
    const { call } = await newBoard("notes", { namespaces: ["notes/*", "notes/*/**"].map((pattern) => ({ pattern, mode: "append" })) });
    const page = await open(t, "notes/board", operator, PHONE);
    await see(page, "raftboard append notes/api");
    const value = `<img src=x> a\u202eb ${"W".repeat(80)}`;
    const append = (keys: string[]) => call("txn", { ops: keys.map((key) => ({ append: { key, value } })) });
    await append(Array(21).fill("notes/a"));
    await follow(page, "Older");
    await follow(page, "@1");
    await see(page.locator(".record"), "<img src=x> a\\u{202e}b");
    await audit(page, "board-phone");

    const flat = numbered("notes/t", 60);
    const nested = flat.map((key) => `${key}/deep`);
    await append(flat);
    await append(nested);
    const topics = async () => (await page.locator(".topics nav a").allTextContents()).map((text) => text.split(" ")[0]);
    await see(page, "Next page");
    const first = await topics();
    await follow(page, "Next page");
    await see(page, "First page");
    assert.deepEqual([...first, ...(await topics())], ["notes/a", ...flat, ...nested].sort());
    await search(page, "img");
    await see(page, "141 hits");
    await follow(page, "Next page");
    await see(page, "hits 21 to 40");
    await see(page, "<img src=x> a\\u{202e}b");
  });

  test("Needs you: a stalled queue has a row until an item is completed", async (t) => {
    const { call, post, claim } = await newBoard("standstill");
    await call("triggers", { name: "night", on: "claims/job-*", event: "stalled", post: "claims/notify-", stalled_for_ms: 1000 });
    await post(["job-1"]);
    const page = await open(t, "standstill/now");
    await see(page, "no worker takes its items");
    await see(page, "raftboard work 'claims/job-*' -b standstill -- COMMAND");
    await call(`claims/${(await claim("job-1", "planner")).lease}/complete`, {});
    await see(page, "Nothing is stalled");
  });

  test("Board: triggers show their items, a circle and a lack of room", async (t) => {
    const { call, post, claim } = await newBoard("circle");
    await call("triggers", { name: "again", on: "claims/**", event: "done", post: "claims/again/", max_depth: 1 });
    await post(["first"]);
    for (let i = 0; i < 2; i++) await call(`claims/${(await call("claims", { next: "claims/**" })).lease}/complete`, { result: i });
    await post(["last"]);
    const { lease } = await claim("last", "planner");
    await call("append/facts/large?text=true", "x".repeat(4096));
    await call("settings", { ...(await call("settings")), max_board_bytes: 4096 }, "planner", "PUT");
    await call(`claims/${lease}/complete`, {});
    const page = await open(t, "circle/board");
    await see(page, "1 item waiting to be posted");
    await follow(page, "claims/again/*");
    await see(page, "Not started: 2 triggers in a row");
    await go(page, "circle/events?kind=triggers");
    await see(page, "the trigger again");
    await follow(page, "claims/again/*");
    await see(page, "2 keys");
  });
}
