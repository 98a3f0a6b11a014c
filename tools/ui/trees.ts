// A run as a tree, and the totals of a flat queue.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered } from "./boards.ts";
import { createToken, eventually, operator } from "./harness.ts";
import { audit, button, card, follow, go, open, PHONE, see, tabTo } from "./user.ts";

/** A board on which `job` acts as the job of an item: it posts these children, and ends with this cost. */
async function boardOfJobs(name: string) {
  const board = await newBoard(name);
  async function job(item: string, usd: number, children: string[] = [], ending = "complete", more = {}) {
    const { lease } = await board.claim(item, "scout");
    const items = children.map((child) => ({ key: `claims/${child}`, value: 1 }));
    if (items.length) await board.call(`items?lease=${lease}`, { items, child: true }, "scout");
    await board.call(`claims/${lease}/${ending}`, { report: { counts: { usd, tokens: 1000 } }, ...more }, "scout");
  }
  return { ...board, job };
}

const SOURCES = numbered("source/s", 25).sort();

async function reportBoard(name: string) {
  const board = await boardOfJobs(name);
  await board.post(["report"]);
  await board.job("report", 0.05, ["topic/market", "topic/pricing", "write-up"]);
  await board.job("topic/market", 0.1, SOURCES);
  await board.job("topic/pricing", 0.2, [], "fail");
  await board.job("topic/pricing", 0.2);
  await board.job("source/s-0", 1);
  await board.job("source/s-1", 2, [], "fail", { park: true });
  return board;
}

const row = (page: Page, key: string) => page.getByRole("row").filter({ has: page.getByRole("link", { name: key, exact: true }) });
const seeItems = (page: Page, names: string[]) =>
  eventually(async () =>
    assert.deepEqual(
      await card(page, "Run").locator("td.item a").allInnerTexts(),
      names.map((name) => `claims/${name}`),
    ),
  );

export function treeTests() {
  for (const [look, options] of Object.entries({ desk: {}, phone: PHONE })) {
    test(`tree: a run unfolds and pages by keyboard, with the sums of each part: ${look}`, async (t) => {
      const { job } = await reportBoard(`tree-${look}`);
      const page = await open(t, `tree-${look}/runs`, operator, options);
      await see(row(page, "claims/report"), "usd 3.55");
      await audit(page, `tree-runs-${look}`);
      await follow(page, "claims/report");
      await see(card(page, "Run").locator("dl"), "usd 3.55");
      await see(card(page, "Run").locator("dl"), "4 of 29 done · 24 ready · 1 parked");
      await see(row(page, "claims/topic/market"), "usd 3.1");
      await see(row(page, "claims/topic/pricing"), "usd 0.4");

      await tabTo(page, "Children of claims/topic/market");
      await seeItems(page, ["topic/market", ...SOURCES.slice(0, 20), "topic/pricing", "write-up"]);
      await see(row(page, "claims/source/s-1"), "parked");
      await tabTo(page, "Next children of claims/topic/market");
      await seeItems(page, ["topic/market", ...SOURCES.slice(20), "topic/pricing", "write-up"]);
      assert.equal(await page.locator(":focus").innerText(), "Next");
      await job("source/s-9", 10);
      await see(card(page, "Run").locator("dl"), "usd 13.55");
      await audit(page, `tree-${look}`);
      await page.getByLabel("Hide what is done").check();
      await seeItems(page, ["topic/market", ...SOURCES.slice(1, 21), "write-up"]);
      await button(page, "Children of claims/topic/market").click();
      await seeItems(page, ["topic/market", "write-up"]);

      await go(page, `tree-${look}/item?key=claims/source/s-1`);
      await card(page, "Run").getByRole("link", { name: "claims/report" }).click();
      await see(card(page, "Run").locator("dl"), "usd 13.55");
    });
  }

  test("tree: a deep chain goes on at its deepest row", async (t) => {
    const { post, job } = await boardOfJobs("deep-tree");
    const links = numbered("link", 12);
    await post([links[0]]);
    for (const [i, link] of links.entries()) await job(link, 1, links.slice(i + 1, i + 2));
    const page = await open(t, "deep-tree/item?key=claims/link-0", operator, PHONE);
    for (const link of links.slice(1, 6)) await button(page, `Children of claims/${link}`).click();
    await see(row(page, "claims/link-6"), "Open it to go deeper");
    assert.equal(await button(page, "Cancel children").count(), 0);
    await audit(page, "tree-deep");
    await follow(page, "claims/link-6");
    await see(card(page, "Run").locator("dl"), /This part in all.*usd 6/);
  });

  test("tree: the totals say what a purge or a token leaves out", async (t) => {
    const { call } = await reportBoard("pruned");
    const limited = await open(
      t,
      "pruned/item?key=claims/topic/market",
      await createToken("tom", "--role observer --keys claims/topic/**"),
    );
    await see(card(limited, "State"), "done");
    await go(limited, "pruned/runs");
    await see(row(limited, "claims/topic/**"), "usd 0.5");
    assert.doesNotMatch(await limited.innerText("main"), /source|report/);
    const wider = await open(t, "pruned/item?key=claims/report", await createToken("tim", "--role observer --keys claims/*"));
    await see(card(wider, "Run"), "Your token is limited");
    await see(card(wider, "Run").locator("dl"), "1 of 2 done");

    const page = await open(t, "pruned/item?key=claims/report");
    await call("purge", { pattern: "claims/topic/pricing" });
    await see(card(page, "Run"), "cannot tell whether any belonged to it");
    await call("purge", { pattern: "claims/topic/market" });
    await see(card(page, "Run"), "They are not listed");
    await see(card(page, "Run").locator("dl"), "usd 3.55");
    await audit(page, "tree-removed");
  });

  test("tree: a flat queue has its totals on Runs and on Now", async (t) => {
    const { post, job } = await boardOfJobs("flat");
    await post(["a", "b"]);
    await job("a", 0.1);
    await job("b", 0.2);
    const page = await open(t, "flat/now");
    await see(card(page, "Runs").getByRole("row", { name: "claims/*" }), "usd 0.3");
    await go(page, "flat/runs");
    await see(row(page, "claims/*"), "tokens 2,000");
    for (const column of ["Began", "Ended"]) await see(page.locator(`td[data-label=${column}]`), /\d:\d\d/);
  });
}
