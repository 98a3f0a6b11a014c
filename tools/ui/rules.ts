// The dialogs for rules, schedules and conflicts of phases, while a second person acts and when an answer is lost.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, researchBoard } from "./boards.ts";
import { devNode } from "./dev-node.ts";
import { audit, button, confirm, fill, go, loseAnswer, open, see } from "./user.ts";

const STALE = "Nothing was changed";
const pattern = "claims/*";
type Budget = { text: string; spent: number };

const inDialog = (page: Page, text: string | RegExp) => see(page.getByRole("dialog"), text);
const sums = (rule: { budgets?: Budget[] }) => Object.fromEntries(rule.budgets?.map(({ text, spent }) => [text, spent]) ?? []);

/** A board with three items, whose screen Queues is open. `colleague` changes the rule, and `pay` runs a job. */
async function queue(t: TestContext, name: string) {
  const board = await newBoard(name);
  await board.post(["a", "b", "c"]);
  return {
    board,
    page: await open(t, `${name}/queues`),
    colleague: (changes: object) => board.call("queues", { pattern, ...changes }, "bob"),
    rule: async (of = pattern) => (await board.call("queues")).rules.find((r: { pattern: string }) => r.pattern === of),
    pay: (item: string, usd: number) => board.finish(item, "scout", "complete", { result: 1, report: { counts: { usd } } }),
  };
}

export function ruleTests() {
  test("rules: the groups of a rule come in pages, and each can get limits of its own", async (t) => {
    const board = await newBoard("groups");
    await board.post(Array.from({ length: 120 }, (_, i) => `c${1000 + i}`));
    await board.call("queues", { pattern, each: true, max_running: 1, budget: "usd=5" });
    await board.call("queues", { pattern, each: true, group: "c1119", budget: "usd=0" });
    const group = (name: string) => board.call(`queues/groups/${name}?pattern=${pattern}`);
    const page = await open(t, "groups/now");
    await see(page, "spent 0 of usd=0");
    await go(page, "groups/queues");
    await fill(page, `Limit each ${pattern}`, { running: "2" });
    await confirm(page, `Set the limits for each group of ${pattern}.`);
    await see(page, "each group: 2 running, usd=5");

    await page.getByRole("link", { name: `Groups of ${pattern}` }).click();
    await fill(page, "Limit claims/c1000", { running: "7" });
    await confirm(page, "Set the limits of claims/c1000.");
    assert.partialDeepStrictEqual(await group("c1000"), { max_running: 7, own: ["max_running"] });
    await page.getByRole("link", { name: "Next page" }).click();
    await fill(page, "Use default claims/c1119");
    await confirm(page, "Restored the default limits of claims/c1119.");
    assert.partialDeepStrictEqual(await group("c1119"), { has_budget: true, max_running: 2 });
    await audit(page, "groups");
  });

  test("rules: Needs you counts all groups that wait for a budget, and leads to them", async (t) => {
    const board = await newBoard("spent-groups");
    await board.post(Array.from({ length: 120 }, (_, i) => `c${1000 + i}`));
    await board.call("queues", { pattern, each: true, budget: "usd=0" });
    const page = await open(t, "spent-groups/now");
    await page.getByRole("link", { name: `Show all 120 groups of ${pattern} that wait for a budget` }).click();
    await see(page, "claims/c1099");
  });

  test("rules: Pause, Resume, Open and Finish act on the rule as it was shown, and only once", async (t) => {
    const { page, colleague, rule } = await queue(t, "toggles");
    const toggles = [
      ["Pause", "Paused", "paused", true],
      ["Resume", "Resumed", "paused", false],
      ["Open", "Opened", "open", true],
      ["Finish", "Finished", "open", false],
    ] as const;
    for (const [i, [verb, past, field, value]] of toggles.entries()) {
      await fill(page, `${verb} ${pattern}`, { reason: "my reason" });
      await colleague({ max_running: i + 1 });
      await confirm(page, STALE);
      await inDialog(page, `0 of ${i + 1} running`);
      assert.equal((await rule())[field], !value);
      // The colleague undoes the change before the page repeats it, so a second effect would show.
      await loseAnswer(page, async () => {
        assert.partialDeepStrictEqual(await rule(), { [field]: value, max_running: i + 1, reason: "my reason" });
        await colleague({ [field]: !value });
      });
      await confirm(page, `${past} ${pattern}.`);
      assert.equal((await rule())[field], !value);
      await colleague({ [field]: value });
    }
  });

  test("rules: Limit changes only what was typed, and keeps that beside a colleague's change", async (t) => {
    const { page, colleague, rule, pay } = await queue(t, "limit");
    await colleague({ budget: "usd=30,tokens=500/m" });
    await fill(page, `Limit ${pattern}`, { running: "2", budget: "tokens=500/m, usd=40" });
    await colleague({ rate: { count: 5, per_ms: 1000 }, budget: "tokens=900/m,calls=7", fair: true });
    await confirm(page, STALE);
    const fields = await Promise.all(["running", "rate", "budget"].map((name) => page.inputValue(`[name=${name}]`)));
    assert.deepEqual(fields, ["2", "5/s", "calls=7, tokens=900/m, usd=40"]);
    await audit(page, "limit");
    await pay("a", 12); // this is no change of the rule
    await loseAnswer(page, () => colleague({ max_running: 3 }));
    const sent = page.waitForRequest((request) => request.method() === "POST");
    await confirm(page, "Set the limits of");
    assert.deepEqual(Object.keys((await sent).postDataJSON()), ["pattern", "max_running", "budget", "reason", "if_version"]);
    assert.partialDeepStrictEqual(await rule(), { max_running: 3, rate: { count: 5 }, fair: true });
    assert.deepEqual(sums(await rule()), { "calls=7": 0, "tokens=900/m": 0, "usd=40": 12 });
  });

  test("rules: a budget keeps its sum under another spelling or window, and loses it only with consent", async (t) => {
    const { page, colleague, rule, pay } = await queue(t, "sums");
    await colleague({ budget: "usd=30" });
    await pay("a", 25);
    await fill(page, `Limit ${pattern}`, { budget: "USD=20" });
    await confirm(page, "spent 25 of usd=20");
    await see(page.locator("td[data-label='Time left']"), "budget spent");
    await fill(page, `Limit ${pattern}`, { budget: "usd=20/day" });
    await inDialog(page, "usd=20/day takes over what usd=20 has spent (25 so far)");
    await confirm(page, "spent 25 of usd=20/d");
    await fill(page, `Limit ${pattern}`, { budget: "eur=20" });
    await page.click("dialog .primary");
    await page.waitForSelector("dialog input:invalid:focus");
    await audit(page, "lose-sum");
    assert.deepEqual(sums(await rule()), { "usd=20/d": 25 });
    await page.getByLabel("Remove the budget usd=20/d, and forget what it has spent (25 so far)").check();
    await confirm(page, "spent 0 of eur=20");
    assert.deepEqual(sums(await rule()), { "eur=20": 0 });
  });

  test("rules: Reset forgets the ticked sums once, and not those of a budget that has changed", async (t) => {
    const { page, colleague, rule, pay } = await queue(t, "reset");
    await colleague({ budget: "usd=10,usd=99/d" });
    await pay("a", 12);
    await go(page, "reset/now");
    await fill(page, `Reset ${pattern}`);
    await colleague({ budget: "usd=11,calls=5" });
    await confirm(page, STALE);
    assert.ok(await page.getByLabel("usd=11, with 12 spent so far").isChecked());
    await audit(page, "reset");
    assert.deepEqual(sums(await rule()), { "calls=5": 0, "usd=11": 12, "usd=99/d": 12 });
    await loseAnswer(page, () => pay("b", 3));
    await confirm(page, "Reset the chosen budgets");
    assert.deepEqual(sums(await rule()), { "calls=5": 0, "usd=11": 3, "usd=99/d": 15 });
  });

  test("rules: Add a rule shows the rule that a colleague has added meanwhile", async (t) => {
    const { page, colleague, rule } = await queue(t, "add-rule");
    await fill(page, "Add a rule", { pattern: "claims/a*", running: "2", budget: "usd=5" });
    await colleague({ pattern: "claims/a*", max_running: 7, paused: true });
    await confirm(page, "claims/a* has this rule already");
    await inDialog(page, "0 of 7 running");
    assert.equal((await rule("claims/a*")).max_running, 7);
    await loseAnswer(page, () => colleague({ pattern: "claims/a*", budget: "usd=6" }));
    await confirm(page, "Set the rule of claims/a*.");
    assert.partialDeepStrictEqual(await rule("claims/a*"), { max_running: 2, paused: true, budgets: [{ text: "usd=6" }] });
  });

  test("rules: a queue says which part of it is stopped, and by what", async (t) => {
    const { page, board, colleague } = await queue(t, "stopped");
    const row = page.getByRole("row", { name: /^claims\/\* / });
    await colleague({ pattern: "claims/a*", budget: "usd=0" });
    for (const text of ["partly out of budget", "claims/a* has spent its budget"]) await see(row, text);
    await colleague({ pattern: "claims/a*", budget: "usd=none", paused: true });
    for (const text of ["partly paused", "claims/a* is paused"]) await see(row, text);
    await colleague({ budget: "usd=1", per_job: "usd=1" });
    await board.claim("b", "scout");
    await see(row, "running jobs may need the rest of the budget");
  });

  test("rules: the dialogs work at a held level 6, where a new window costs the sum", async (t) => {
    const { url, call } = await devNode(t, "--max-feature-level", "6");
    await call("items", { items: ["a", "b"].map((name) => ({ key: `claims/${name}`, value: 1 })) });
    await call("queues", { pattern, budget: "usd=30" });
    await call("triggers", { name: "hourly", post: "claims/tick/", every_ms: 3_600_000 });
    await call(`claims/${(await call("claims", { key: "claims/a" })).lease}/complete`, { report: { counts: { usd: 25 } } });
    const page = await open(t, `${url}/ui/#/default/queues`, "");
    await fill(page, `Limit ${pattern}`, { budget: "USD=40" });
    await call("queues", { pattern, max_running: 4 });
    await confirm(page, "spent 25 of usd=40");
    await see(page, "0 of 4 running");
    await button(page, `Reset ${pattern}`).click();
    await inDialog(page, "A reset needs feature level 7");
    await button(page, "Close").click();
    await fill(page, `Limit ${pattern}`, { budget: "usd=40/d" });
    await page.getByLabel("Remove the budget usd=40, and forget what it has spent (25 so far)").check();
    await confirm(page, "spent 0 of usd=40/d");
    for (const [verb, past] of Object.entries({ Pause: "Paused", Resume: "Resumed", Open: "Opened", Finish: "Finished" })) {
      await fill(page, `${verb} ${pattern}`);
      await confirm(page, `${past} ${pattern}.`);
    }
    await fill(page, "Add a rule", { pattern: "claims/b*", running: "1" });
    await confirm(page, "0 of 1 running");
    await go(page, "default/now");
    await fill(page, "Pause the schedule hourly");
    await confirm(page, "Paused the schedule hourly.");
  });

  test("rules: Pause and Resume of a schedule leave alone one that has taken its name", async (t) => {
    const board = await newBoard("switches");
    const add = (post: string, paused: boolean) => board.call("triggers", { name: "nightly", post, cron: "0 22 * * *", paused }, "bob");
    const remove = () => board.call("triggers/nightly", undefined, "bob", "DELETE");
    const isPaused = async () => Boolean((await board.call("triggers")).triggers[0].paused);
    await add("claims/first/", false);
    const page = await open(t, "switches/now");
    for (const [verb, paused] of Object.entries({ Pause: true, Resume: false })) {
      await fill(page, `${verb} the schedule nightly`);
      await remove();
      await add(`claims/${verb}/`, !paused);
      await confirm(page, STALE);
      await inDialog(page, `claims/${verb}/*`);
      assert.equal(await isPaused(), !paused);
      await loseAnswer(page, async () => {
        assert.equal(await isPaused(), paused);
        await add(`claims/${verb}/`, !paused);
      });
      await confirm(page, `${verb}d the schedule nightly.`);
      assert.equal(await isPaused(), !paused);
      await add(`claims/${verb}/`, paused);
    }
    await fill(page, "Pause the schedule nightly");
    await remove();
    await confirm(page, "The schedule is gone");
  });

  test("rules: Settle passes an agent's write of another key, and shows one of a key that it would write", async (t) => {
    const board = await researchBoard("settle");
    const phase = () => board.call("phases/market");
    const agentWrites = async (patch: object) =>
      board.call("phases/market/write", { patch, version_read: (await phase()).version }, "scout");
    const page = await open(t, "settle/phases");
    const text = '{"market_size": 5000, "source": "my estimate"}';
    await fill(page, "Settle market", { data: "{" });
    await page.getByLabel("Use what analyst-2 proposed").check();
    await page.click("dialog .primary");
    await inDialog(page, "is not JSON");
    await page.fill("[name=data]", text);
    await agentWrites({ source: "the annual report" });
    await confirm(page, STALE);
    await inDialog(page, "the annual report");
    assert.equal(await page.inputValue("[name=data]"), text);
    assert.deepEqual((await phase()).data, { market_size: 4200, source: "the annual report" });
    await agentWrites({ note: "checked" });
    await confirm(page, "Settled the conflict");
    assert.deepEqual((await phase()).data, { market_size: 5000, source: "my estimate", note: "checked" });

    const escalate = async (market_size: number) => {
      const local = { strategy: "escalate", local: { market_size }, version_read: 1, version_seen: (await phase()).version };
      await board.call("phases/market/resolve", local, "analyst-2");
      await fill(page, "Settle market");
      await page.getByLabel("Use what analyst-2 proposed").check();
    };
    await escalate(6000);
    await loseAnswer(page, () => agentWrites({ market_size: 7000 }));
    await page.click("dialog .primary");
    await page.getByRole("dialog").waitFor({ state: "detached" });
    assert.equal((await phase()).data.market_size, 7000);

    await button(page, "Settle market").waitFor({ state: "detached" });
    await escalate(8000);
    const colleague = await open(t, "settle/phases");
    await fill(colleague, "Settle market");
    await colleague.getByLabel("Keep version").check();
    await confirm(colleague, "Settled the conflict");
    await confirm(page, "The conflict is no longer open");
    assert.equal((await phase()).data.market_size, 7000);
  });
}
