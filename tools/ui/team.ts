// The tests of questions, messages, agents and locks. They share the cluster of dashboard.test.ts.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered } from "./boards.ts";
import { createToken, eventually, operator } from "./harness.ts";
import { audit, button, confirm, follow, go, open, PHONE, see } from "./user.ts";

async function teamBoard(name: string) {
  const board = await newBoard(name);
  const ask = async (agent: string, text: string): Promise<number> => (await board.call("inbox", { to: ["human"], text }, agent)).message;
  const answers = async (message: number) => (await board.call(`inbox?answers_to=${message}&wait_ms=60000`)).messages;
  const lock = (agent: string, paths: string[], more: object = { ttl_ms: 1_800_000 }) => board.call("locks", { paths, ...more }, agent);
  return { ...board, ask, answers, lock };
}

const question = (page: Page, message: number) => page.locator(`[data-question="${message}"]`);
const replyBox = (page: Page, message: number) => question(page, message).getByRole("textbox");
const titled = (page: Page, start: string) => eventually(async () => assert.equal((await page.title()).slice(0, start.length), start));

export function teamTests() {
  test("a person answers questions by keyboard, and keeps the text and the focus while the list changes", async (t) => {
    const board = await teamBoard("asking");
    await board.post(["parser"]);
    await board.lock("scout", ["src/parser.go"], { lease: (await board.claim("parser", "scout")).lease });
    const earlier = [await board.ask("ann", "May I?"), await board.ask("bob", "And I?"), await board.ask("cy", "And me?")];
    const mine = await board.ask("scout", "Tabs or spaces?");
    const waiting = board.answers(mine);
    const page = await open(t, "asking/now");
    for (const text of ["Tabs or spaces?", "Works on claims/parser", "Has locked src/parser.go"]) await see(question(page, mine), text);
    await titled(page, "(4) Now");
    await page.getByRole("link", { name: "Team 4" }).waitFor();
    await audit(page, "needs-you");

    await replyBox(page, mine).pressSequentially("Tabs, ");
    await Promise.all(earlier.map((reply_to) => board.call("inbox", { reply_to, text: "Yes.", person: true })));
    const [second, third] = [await board.ask("ann", "Which licence?"), await board.ask("bob", "Which name?")];
    await question(page, third).waitFor();
    await page.keyboard.type("please.");
    await page.keyboard.press("Control+Enter");
    assert.partialDeepStrictEqual(await waiting, [{ from: "alice", text: "Tabs, please.", person: true }]);
    await see(page, "Replied to scout.");

    await page.keyboard.type("MIT"); // the focus has moved to the next question
    await board.call("inbox", { reply_to: second, text: "Apache.", person: true });
    await see(question(page, second), "no longer open");
    await page.keyboard.type("!");
    await go(page, "asking/questions");
    assert.equal(await replyBox(page, second).inputValue(), "MIT!");
    await button(page, `Remove #${second}`).press("Enter");

    await page.keyboard.type(" ");
    await page.keyboard.press("Control+Enter");
    await see(question(page, third), "the message is empty");
    await button(page, `Dismiss #${third}`).press("Enter");
    await confirm(page, `Dismissed question #${third}`);
    assert.match((await board.answers(third))[0].text, /Go on without an answer/);
    await see(page, "No question of an agent is open");
    assert.equal(await page.locator("[data-question]").count(), 0);
    await titled(page, "Questions");
  });

  test("a person writes to an agent, reads the answer, and ends a lock that it waits for", async (t) => {
    const board = await teamBoard("team");
    await board.lock("holder", ["src"]);
    const granted = board.lock("waiter", ["src/a b.go"], { wait_ms: 120_000 });
    const page = await open(t, "team/agents");
    await see(page.getByRole("row", { name: /waiting waiter/ }), "Waits to lock src/a b.go");
    await button(page, "Message holder").click();
    await page.keyboard.type("Are you done?");
    await page.fill("[name=to]", "holder, holdr");
    await confirm(page, "Nobody called holdr is here");
    await see(page.getByRole("row", { name: /working holder/ }).locator("[data-label=Unread]"), "1");
    await audit(page, "agents");
    const [sent] = (await board.call("inbox", undefined, "holder")).messages;
    assert.partialDeepStrictEqual(sent, { from: "alice", person: true });
    await board.call("inbox", { reply_to: sent.message, text: "Not yet." }, "holder");
    await follow(page, "Inbox 1");
    await see(page, "Not yet.");
    await button(page, "Mark these as read").click();
    await see(page, "There is no unread message");
    await follow(page, "all");
    await see(page, "Not yet.");

    await go(page, "team/locks?path=src/a b.go");
    await see(page.locator(".card", { hasText: "Waiting in line" }), "waiter");
    await audit(page, "locks");
    await button(page, "Force unlock src").click();
    await confirm(page, "Ended the lock of holder");
    assert.equal((await granted).outcome, "ok");
    await button(page, "Force unlock src/a b.go").click();
    await board.call("locks/release", { paths: ["src"] }, "waiter");
    await board.lock("successor", ["src/a b.go"]);
    await confirm(page, /look again|had already ended/);
    assert.partialDeepStrictEqual((await board.call("locks")).locks, [{ holder: "successor" }]);
    await go(page, "team/events?kind=locks");
    await follow(page, "lock:src/a%20b.go");
    await button(page, "Force unlock src/a b.go").waitFor();
  });

  test("on a phone, an observer sees hostile paths and messages as text, and is told why it cannot act", async (t) => {
    const board = await teamBoard("hostile-team");
    const markup = '"><img src=x onerror=alert(1)>';
    const path = `${markup}\n\u202e#?&%${"W".repeat(900)}`;
    await board.lock("scout", [path]);
    await board.ask("scout", `@watcher ${path}`);
    const page = await open(t, "hostile-team/now", await createToken("watcher", "--role observer"), PHONE);
    await see(page, "You cannot reply, because your token only reads");
    assert.equal(await page.getByRole("textbox").count(), 0);
    for (const screen of ["inbox", "agents", "questions", "locks"]) {
      await go(page, `hostile-team/${screen}`);
      await see(page, markup);
      assert.equal(await page.locator("main img").count(), 0);
      assert.doesNotMatch(await page.innerText("main"), /\u202e/);
      await audit(page, `hostile-${screen}`);
    }
    await page.getByRole("link", { name: `${markup}\\u{a}\\u{202e}#?&%` }).click();
    await page.waitForURL(/path=/);
    assert.ok(await page.getByRole("button", { name: "Force unlock" }).isDisabled()); // so the link found its lock
  });

  test("the locks and questions of a crowd come in pages", async (t) => {
    const agents = Number(process.env.UI_AGENTS ?? 10);
    const asked = Math.ceil(2.5 * agents);
    const board = await teamBoard("crowd");
    const names = numbered("agent", agents);
    await Promise.all(names.map((name) => board.lock(name, numbered(`src/${name}/file`, 50))));
    await Promise.all(numbered("Why", asked).map((text, i) => board.ask(names[i % agents], text)));
    const page = await open(t, "crowd/now", operator, PHONE);
    for (const [screen, text] of [
      ["now", `Show all ${asked} questions`],
      ["questions", "Next page"],
      [`questions?after=${asked - 5}`, `#${asked}`],
      ["agents", `${agents} asking`],
      ["locks", "Next page"],
      ["locks?path=src/agent-9/file-49", "src/agent-9/file-49"],
    ]) {
      await go(page, `crowd/${screen}`);
      await see(page, text);
      assert.ok((await page.locator(screen === "agents" ? "article" : "article, tbody tr").count()) <= 50, screen);
      assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, screen);
    }
    await titled(page, `(${asked}) Locks`);
    await go(page, "crowd/now");
    await see(page, "Has locked 50 paths");
    await audit(page, "crowd");
  });
}
