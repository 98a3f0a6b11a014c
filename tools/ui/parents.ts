// Jobs that wait for their children, a person or the clock, and the schedules that post them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { newBoard, numbered } from "./boards.ts";
import { devNode } from "./dev-node.ts";
import { createToken, eventually, operator } from "./harness.ts";
import { audit, button, card, confirm, follow, go, open, PHONE, see } from "./user.ts";

type Call = Awaited<ReturnType<typeof newBoard>>["call"];
type Child = { key: string; value: unknown; for?: string; ask?: string };

const MARKUP = '<img src="x"> Publish the report?';
const parts = (count: number, more = {}) => numbered("claims/part/p", count).map((key, value) => ({ key, value, ...more }));

/** Posts an item, and acts as its job: it posts the children, and waits for them. */
export async function suspend(call: Call, key: string, children: Child[], wait: object) {
  await call("items", { items: [{ key, value: "the nightly report" }] });
  const { lease } = await call("claims", { key, ttl_ms: 600_000 });
  for (let i = 0; i < children.length; i += 250) await call(`items?lease=${lease}`, { items: children.slice(i, i + 250), child: true });
  const keys = children.length ? children.map((child) => child.key) : undefined;
  assert.ok((await call(`claims/${lease}/wait`, { keys, ...wait })).suspended);
}

export function parentTests() {
  test("waiting: a parent leads to its 10,000 children and back", async (t) => {
    const { call, finish } = await newBoard("family");
    await suspend(call, "claims/a-report", parts(10_000), { name: "parts", partial: true, timeout_ms: 7_200_000 });
    await finish("part/p-0", "scout", "complete", { result: 0 });
    await finish("part/p-1", "scout", "fail", { reason: MARKUP, park: true });
    const page = await open(t, "family/items?status=blocked");
    await see(page, "Waits at “parts”");
    await follow(page, "claims/a-report");
    await see(card(page, "Waits"), /1 of 10,000 done · 1 without a result · 9,998 to go · times out/);
    const list = card(page, "Items of “parts”");
    await see(list, "Completed by scout");
    await see(list, MARKUP);
    await audit(page, "parent");
    await follow(page, "not done");
    const notDone = parts(10_000)
      .map(({ key }) => key)
      .sort()
      .slice(1);
    await eventually(async () => assert.deepEqual(await list.locator("td.item").allInnerTexts(), notDone.slice(0, 20)));
    await follow(page, "Next page");
    await eventually(async () => assert.deepEqual(await list.locator("td.item").allInnerTexts(), notDone.slice(20, 40)));
    await follow(page, "Show all children");
    await card(page, "Children").getByRole("link", { name: "claims/part/p-10", exact: true }).click();
    await card(page, "State").getByRole("link", { name: "claims/a-report" }).click();
    await see(card(page, "Attempts"), "waited");
  });

  test("waiting: a sleep shows its end, and a woken item no failure", async (t) => {
    const { call, finish } = await newBoard("sleepy");
    await suspend(call, "claims/nap", [], { name: "cool-off", sleep_ms: 7_000_000 });
    await suspend(call, "claims/woken", parts(1), { name: "parts" });
    await finish("part/p-0", "scout", "complete", { result: 0 });
    const page = await open(t, "sleepy/items", operator, PHONE);
    await see(page.getByRole("row", { name: "sleeping" }), /Sleeps at “cool-off” until .* \(in 1h/);
    await see(page, "Has waited at “parts”");
    await audit(page, "sleeping-list");
    await follow(page, "claims/nap");
    await see(card(page, "Waits"), /Sleeps until .* \(in 1h/);
    await audit(page, "sleeping");
    await button(page, "Retry claims/nap").click();
    await confirm(page, "Retried claims/nap");
    await see(card(page, "Waits"), "over");
  });

  test("waiting: the time left says that a queue waits for an answer or the clock", async (t) => {
    const { call, post } = await newBoard("patient");
    const question = (run: string) => [{ key: `claims/${run}/question`, value: "Publish?", ask: "ann" }];
    await suspend(call, "claims/asks/report", question("asks"), { name: "approval" });
    const page = await open(t, "patient/now");
    await see(card(page, "Time left"), "waits for an answer");
    await see(card(page, "Queues"), "waits for an answer");

    await suspend(call, "claims/sleeps/nap", [], { name: "cool-off", sleep_ms: 7_000_000 });
    await go(page, "patient/queues");
    await see(page, "waits for an answer and the clock");

    // No worker takes the other item of this run, and the question must not hide that.
    await suspend(call, "claims/unserved/report", question("unserved"), { name: "approval" });
    await post(["unserved/job"]);
    await go(page, "patient/runs");
    await see(page.getByRole("row", { name: "claims/asks/**" }), /^waits for an answer$/);
    await see(page.getByRole("row", { name: "claims/sleeps/**" }), "waits for the clock");
    await see(page.getByRole("row", { name: "claims/unserved/**" }), "no progress");
    await audit(page, "time-left");
  });

  test("waiting: cancelling a parent offers to cancel its children", async (t) => {
    const { call, status } = await newBoard("orphans");
    await suspend(call, "claims/report", parts(12), { name: "parts" });
    await suspend(call, "claims/other", [{ key: "claims/kept", value: 1 }], { name: "parts" });
    const page = await open(t, "orphans/items?status=blocked");
    await button(page, "Cancel claims/report").click();
    await confirm(page, "12 unfinished descendants are left");
    await see(page.getByRole("dialog"), /claims\/part\/p-0.*and 2 more/);
    await audit(page, "children-left");
    assert.equal(await status("part/p-9"), "ready");
    await confirm(page, "Cancelled 12 descendants.");
    assert.deepEqual([await status("part/p-9"), await status("kept")], ["cancelled", "ready"]);

    await button(page, "Cancel all blocked").click();
    await confirm(page, "1 unfinished descendant is left");
    await button(page, "Close").click();
    await go(page, "orphans/item?key=claims/other");
    await button(page, "Cancel children").click();
    await confirm(page, "Cancelled 1 descendant.");
    assert.equal(await status("kept"), "cancelled");
  });

  test("waiting: without tokens, anybody answers as the person asked", async (t) => {
    const { url, call } = await devNode(t);
    const questions = numbered("claims/ask/q", 6).map((key) => ({ key, value: MARKUP, for: "ann" }));
    await suspend(call, "claims/report", questions, { name: "approval" });
    const page = await open(t, `${url}/ui/`, "");
    await see(card(page, "Needs you"), MARKUP);
    assert.match(await page.title(), /^\(6\)/);
    await audit(page, "asked-dev");
    await follow(page, "Show all 6 questions of jobs");
    const answers = Object.entries({ Yes: true, No: false, "Answer in words": "42" });
    for (const [i, [label, expected]] of answers.entries()) {
      const { key } = questions[i];
      await button(page, `${label} to ${key}`).click();
      if (typeof expected === "string") await page.getByLabel("Your answer").fill(expected);
      await confirm(page, `Answered ${key} as ann.`);
      const { result, by } = (await call("waits/claims/report?name=approval")).items[i];
      assert.deepEqual([result, by], [expected, "ann"]);
    }
    await see(page, "3 questions of jobs");
  });

  test("waiting: a typed no is a refusal", async (t) => {
    const { url, call } = await devNode(t);
    const answers = Object.entries({ "No.": false, " false": false, YES: true, "no more than 10": "no more than 10" });
    const questions = answers.map((_, i) => ({ key: `claims/ask/q${i}`, value: "Pay?", for: "ann" }));
    await suspend(call, "claims/report", questions, { name: "approval" });
    const page = await open(t, `${url}/ui/`, "");
    for (const [i, [words, expected]] of answers.entries()) {
      await button(page, `Answer in words to ${questions[i].key}`).click();
      await page.getByLabel("Your answer").fill(words);
      await confirm(page, `Answered ${questions[i].key} as ann.`);
      assert.equal((await call("waits/claims/report?name=approval")).items[i].result, expected);
    }
  });

  test("waiting: with tokens, only the person asked answers, and no worker is asked", async (t) => {
    const { call, status } = await newBoard("approvals");
    // More than a page of a worker's items come before the question, and ann runs a worker for other items too.
    for (const name of ["gpu", "ann"]) {
      await call("loops", { ttl_ms: 600_000, process: { host: "h", pid: 1, worker_id: name, pattern: "claims/part/*" } }, name);
    }
    const question = { key: "claims/sign-off", value: { question: "Pay the invoice?", usd: 40 }, for: "ann" };
    await suspend(call, "claims/report", [...parts(1100, { for: "gpu" }), question], { name: "all" });

    const other = await open(t, "approvals/now");
    await follow(other, "Show 1 question for other people");
    await see(other, "Only ann can answer.");
    assert.equal(await button(other, "Yes to claims/sign-off").count(), 0);
    assert.doesNotMatch(await other.title(), /^\(/);

    const page = await open(t, "approvals/now", await createToken("ann", "--role worker --keys claims/**"), PHONE);
    await see(card(page, "Needs you"), "Pay the invoice?");
    await audit(page, "asked-phone");
    await button(page, "Yes to claims/sign-off").click();
    await audit(page, "answer-phone");
    await call("items/edit", { key: question.key, value: "Pay 4,000?" });
    await button(page, "Answer Yes").click();
    await see(page, "the question has changed");
    assert.equal(await status("sign-off"), "ready");
    await go(page, "approvals/item?key=claims/report");
    await see(card(page, "Needs an answer"), "Pay 4,000?");
    await button(page, "No to claims/sign-off").click();
    await confirm(page, "Answered claims/sign-off as ann.");
    assert.equal((await call("keys/claims/sign-off")).value, false);
  });

  test("waiting: a question needs you, although a worker of your name serves its queue", async (t) => {
    const { call } = await newBoard("own-name");
    await call("loops", { ttl_ms: 600_000, process: { host: "h", pid: 1, worker_id: "ann", pattern: "claims/*" } }, "ann");
    await suspend(call, "claims/report", [{ key: "claims/sign-off", value: "Ship it?", ask: "ann" }], { name: "all" });
    const page = await open(t, "own-name/now", await createToken("ann", "--role worker --keys claims/**"));
    await see(card(page, "Needs you"), "Ship it?");
  });

  test("schedules show their next time, a pause, and what holds them up", async (t) => {
    const { call } = await newBoard("clock");
    await call("triggers", { name: "yearly", post: "claims/yearly/", cron: "0 22 1 7 *", tz: "Europe/Oslo" });
    await call("triggers", { name: "poll", post: "claims/poll/", every_ms: 1000 });
    const page = await open(t, "clock/now", operator, { timezoneId: "UTC" });
    await see(card(page, "Schedules"), "Jul 1, 20:00:00");
    const heldUp = card(page, "Needs you").getByRole("row", { name: "The schedule poll" });
    await see(heldUp, /last item has ended: claims\/poll\/\d/);
    await audit(page, "schedules");
    await heldUp.getByRole("button").click();
    await confirm(page, "Paused the schedule poll.");
    await heldUp.waitFor({ state: "detached" });
    await see(card(page, "Schedules"), "None until it is resumed");

    await call("fork", { to: "clock-copy" });
    const copy = await open(t, "clock-copy/board", operator, { ...PHONE, timezoneId: "Europe/Oslo" });
    await see(copy, "Paused, because this board is a fork");
    await button(copy, "Resume the schedule yearly").click();
    await confirm(copy, "Jul 1, 22:00:00");
    await audit(copy, "schedules-phone");
  });
}
