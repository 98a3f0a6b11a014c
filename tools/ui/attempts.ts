// Logs, runs and broken machines, with the command line's worker.
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { appendFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { newBoard, numbered } from "./boards.ts";
import { operator } from "./harness.ts";
import { audit, button, card, confirm, follow, go, open, PHONE, see } from "./user.ts";
import { GIT_ENV, work } from "./worker.ts";

const MARKUP = "<img src=x onerror=alert(1)>";

// A job counts as quiet after a minute, which passes beside the other tests.
const hung = await newBoard("hung");
await hung.post(["monday/train", "monday/upload", "tuesday/train"]);
await hung.post(
  numbered("idle", 30).map((run) => `${run}/a`),
  { for: "nobody" },
);
await hung.finish("tuesday/train", "scout", "complete", {});
const stopHung = await work(
  "hung",
  "gpu",
  `"$UI_BINARY" progress "epoch 3 of 9" --count tokens=1200 --count usd=0.0042; echo "waiting for ${MARKUP}" >&2; sleep 86400`,
);

export function attemptTests() {
  test("landing: an item shows its commit and files, and one that is held up needs you", async (t) => {
    execSync("git init -q repo && git -C repo -c user.name=a -c user.email=a@example.com commit --allow-empty -m first", { env: GIT_ENV });
    const board = await newBoard("landing");
    await board.post(["a"]);
    t.after(
      await work(
        "landing",
        "coder",
        `echo $RAFTBOARD_KEY | tee parser.go "${MARKUP}"; echo .gitignore >.gitignore`,
        "--git",
        "agents",
        "--check",
        'test ! -e "$HOME/broken"',
      ),
    );
    const page = await open(t, "landing/items?status=done");
    await see(page, /Landed on agents as [0-9a-f]{12}/);
    await see(page, MARKUP);
    await see(page, "Left out, because Git ignores them: .gitignore");
    writeFileSync("broken", "");
    await board.post(["b"]);
    await follow(page, "landing");
    await see(page, "1 landing item");
    await go(page, "landing/now");
    await see(card(page, "Needs you"), "Cannot land on agents yet: the check fails on the tip");
    await audit(page, "landing-now");
    await page.setViewportSize(PHONE.viewport);
    await go(page, "landing/item?key=claims/b");
    await see(card(page, "Changes"), "git show refs/raftboard/");
    await see(card(page, "Changes"), MARKUP);
    await audit(page, "landing-item");
  });

  test("attempts: a log follows its job and the next attempt, stays text, and is bounded", async (t) => {
    const board = await newBoard("logs");
    await board.post(["a"]);
    writeFileSync("printed", `\x1b[31m${MARKUP}\x1b[0m\n`);
    t.after(await work("logs", "printer", "tail -c +1 -f printed >&2"));
    const page = await open(t, "logs/item?key=claims/a");
    const log = page.getByRole("log");
    const print = (filler: string, line: string) => {
      appendFileSync("printed", `${filler}${line}\n`);
      return see(log, line);
    };
    await see(log, MARKUP);
    await print("", "second");
    assert.equal(await log.textContent(), `${MARKUP}\nsecond\n`);
    const flood = `${"x".repeat(199)}\n`.repeat(300);
    await print(flood, "flooded");
    await see(log, /The board lacks .* of standard error/);
    assert.ok(await log.evaluate((box) => box.scrollHeight - box.scrollTop - box.clientHeight < 8));
    await log.evaluate((box) => box.scrollTo(0, 0));
    await print("", "unseen");
    assert.equal(await log.evaluate((box) => box.scrollTop), 0);
    for (let i = 0; (await log.textContent())?.includes("second"); i++) {
      assert.ok(i < 40, "the page keeps all of the log");
      await print(flood, `flood ${i}.`);
    }
    await see(page, "The page keeps only the end");
    await print("", "last words");

    await board.call("items/cancel", { key: "claims/a" });
    await board.call("items/edit", { key: "claims/a", for: "successor" });
    await board.call("items/retry", { key: "claims/a", status: "cancelled" });
    t.after(await work("logs", "successor", "echo afresh >&2; echo 42"));
    await see(log, "afresh");
    assert.doesNotMatch(await log.innerText(), /last words/);
    await see(page.locator("article", { hasText: /^Result/ }), /^42$/);
    await see(page.locator("article", { hasText: /^Input/ }), /"task"/);
    await see(page, /^Log of attempt 1 \(generation \d\)$/);
    await see(card(page, "Attempts"), "Attempt 1 (generation 1)");
    await see(card(page, "Attempts"), /\d\d:\d\d:\d\d to /);
    await audit(page, "attempts");
    await card(page, "Attempts").getByRole("link").last().click();
    await see(log, "last words");
    await follow(page, "Follow the newest attempt");
    await see(log, "afresh");
  });

  test("attempts: a worker that backs off needs you until it has recovered", async (t) => {
    const board = await newBoard("broken");
    await board.post(numbered("job", 12));
    const script = `test -e credit && exec "$UI_BINARY" complete; echo "no credit ${MARKUP}" >&2; exit 1`;
    t.after(await work("broken", "agent", script, "--require-finish"));
    const page = await open(t, "broken/now");
    const row = page.getByRole("row", { name: /backs off.*process/ });
    await see(row, `no credit ${MARKUP}`);
    await see(row, (await board.call("workers")).workers[0].processes[0].process.host);
    await audit(page, "backs-off");
    await go(page, "broken/workers");
    await see(row, "agent takes claims/**");
    await audit(page, "processes");
    await go(page, "broken/now");
    writeFileSync("credit", "");
    await see(page, "12 of 12 done");
    await row.waitFor({ state: "detached" });
  });

  test("attempts: an outage is one row for its parked items, its events and its workers", async (t) => {
    const board = await newBoard("outage");
    await board.post(numbered("night/job", 8));
    for (let i = 0; i < 8; i++) await board.finish(`night/job-${i}`, "scout", "fail", { reason: `HTTP 503 (req_8fKq2L${i})`, park: true });
    const page = await open(t, "outage/events");
    await follow(page, "8 failed attempts");
    await see(page, "req_8fKq2L3");
    await go(page, "outage/now");
    await see(card(page, "Needs you").getByRole("row", { name: "HTTP 503" }), "8 items");
    for (const label of ["Began", "Ended"]) await see(page.locator(`td[data-label=${label}]`), /\d\d:\d\d/);
    await board.post(numbered("day/job", 40));
    for (const name of ["east", "west"]) t.after(await work("outage", name, 'echo "HTTP 502 (req_a$$)" >&2; exit 1', "--require-finish"));
    await see(page.getByRole("row", { name: "backs off" }), "2 workers");
    assert.equal(await page.getByRole("row", { name: "backs off" }).count(), 1);
    await audit(page, "outage");
  });

  test("attempts: a dead slot is named", async (t) => {
    const board = await newBoard("slots");
    await board.post(numbered("job", 200));
    t.after(await work("slots", "trainer", 'sleep 0.5; test "$RAFTBOARD_SLOT" = 0', "-j", "2"));
    const page = await open(t, "slots/now");
    await see(card(page, "Needs you").getByRole("row", { name: "slot fails" }), "slot 1");
  });

  test("attempts: a retry names the dependents with the old result, and a person writes to an item", async (t) => {
    const board = await newBoard("redo");
    for (const [name, redo] of [
      ["kept", false],
      ["redone", true],
    ] as const) {
      await board.post([name]);
      await board.post([`${name}-report`], { needs: [`claims/${name}`] });
      for (const item of [name, `${name}-report`]) await board.finish(item, "scout", "complete", { result: 1 });
      const page = await open(t, `redo/item?key=claims/${name}`);
      await button(page, `Retry claims/${name}`).click();
      await see(page.getByRole("dialog"), `claims/${name}-report`);
      await page.getByLabel("Also redo").setChecked(redo);
      await audit(page, "retry-dependents");
      await confirm(page, redo ? "and 1 dependent." : "Now outdated:");
      assert.equal(await board.status(`${name}-report`), redo ? "blocked" : "done");
    }
    const page = await open(t, "redo/item?key=claims/kept");
    await see(page, /^Earlier result$/);
    await button(page, "Message claims/kept").click();
    await page.fill("dialog [name=text]", "Use the new prices.");
    await page.fill("[name=to]", `${await page.inputValue("[name=to]")}, claims/kept-report`);
    await confirm(page, "claims/kept-report has ended");
    await board.claim("kept", "later");
    const { messages } = await board.call("inbox?item=claims/kept", undefined, "later");
    assert.match(messages[0].text, /Use the new prices\.$/);
  });

  test("attempts: a hung job looks hung, and each run has a row", async (t) => {
    t.after(stopHung);
    for (const [look, options] of [
      ["desktop", {}],
      ["phone", PHONE],
    ] as const) {
      const page = await open(t, "hung/now", operator, options);
      for (const text of ["quiet for", "epoch 3 of 9", `waiting for ${MARKUP}`, /slot\s0/]) await see(card(page, "Running"), text);
      await see(card(page, "Needs you"), "quiet for");
      await see(card(page, "Runs"), "claims/monday/**");
      await audit(page, `hung-${look}`);
      await follow(page, "claims/monday/train");
      await see(page.getByRole("log"), "waiting for");
      await audit(page, `hung-item-${look}`);
      await follow(page, "Runs");
      await follow(page, "Next page");
      for (const text of ["0 of 2 done", "tokens 1,200", "usd 0.0042", "no progress"])
        await see(page.getByRole("row", { name: /monday/ }), text);
      await see(page.getByRole("row", { name: /tuesday/ }), "1 of 1 done");
      await audit(page, `runs-${look}`);
      if (look === "phone") assert.ok(await page.locator(".sidebar").evaluate((menu) => menu.clientHeight < 0.15 * innerHeight));
    }
  });
}
