// The page shows exactly the record that a link names, and words it so that a person can read it.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Locator, Page } from "playwright-core";
import { newBoard } from "./boards.ts";
import { createToken, eventually, origin } from "./harness.ts";
import { audit, button, card, confirm, follow, go, open, PHONE, see } from "./user.ts";

const HEBREW = "שלום לכולם Claude מה נשמע";

/** Checks that each copy of HEBREW within an element begins to the right of where it ends. */
async function assertRightToLeft(within: Locator) {
  await see(within, /שלום/);
  const orders = await within.evaluate((root) => {
    const found: boolean[] = [];
    for (const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT); walker.nextNode();) {
      const node = walker.currentNode as Text;
      if (!node.data.includes("שלום")) continue;
      const [first, last] = ["לכולם", "מה"].map((word) => {
        const range = new Range();
        range.setStart(node, node.data.indexOf(word));
        range.setEnd(node, node.data.indexOf(word) + word.length);
        return range.getBoundingClientRect();
      });
      // A sentence that is broken into two lines has no left and right half.
      if (first.width > 0) found.push(first.top < last.top || first.left > last.left);
    }
    return found;
  });
  assert.ok(orders.length > 0 && orders.every(Boolean), String(orders));
}

const marked = (page: Page) => page.locator("main .message[aria-current=true]");

export function recordTests() {
  test("records: a question that is retried is asked again", async (t) => {
    const { call, post, claim } = await newBoard("asked-again");
    await post(["job"]);
    const attempt = async () => {
      const { lease } = await claim("job", "worker");
      await call(`items?lease=${lease}`, { key: "claims/ok", value: "Ship it?", ask: "alice" }, "worker");
      const { suspended } = await call(`claims/${lease}/wait`, { name: "approval", keys: ["claims/ok"] }, "worker");
      if (!suspended) await call(`claims/${lease}/complete`, { result: "shipped" }, "worker");
    };
    await attempt();
    await call("items/answer", { key: "claims/ok@1", value: true }, "alice");
    await eventually(attempt);
    await call("items/retry", { key: "claims/ok", status: "done" });
    const page = await open(t, "asked-again/now");
    await see(card(page, "Needs you"), "Ship it?");
    await see(page, "claims/job is outdated");
    await audit(page, "asked-again");
    await button(page, "No to claims/ok").click();
    await confirm(page, "Answered claims/ok");
    assert.equal((await call("keys/claims/ok")).value, false);
  });

  test("records: a citation opens the version that it names", async (t) => {
    const { call } = await newBoard("cited");
    const path = "/shared_memory/plan.md";
    await call("memory", { command: "create", path, file_text: "the first plan" }, "ann");
    await call("phases", { phases: [{ id: "draft" }] });
    await call("phases/draft/write", { patch: { text: "the first draft" }, version_read: 0 }, "ann");
    await call("keys/draft", '"the first value"', "ann", "PUT");
    await call("append/findings/a?cite=file:f-1@1&cite=phase:draft@1&cite=draft@1", '"a finding"', "ann");
    await call("memory", { command: "str_replace", path, old_str: "first", new_str: "second" }, "bob");
    for (let i = 0; i < 30; i++) await call("memory", { command: "append", path, text: `line ${i}\n` }, "bob");
    await call("phases/draft/write", { patch: { text: "the second draft" }, version_read: 1 }, "ann");
    await call("keys/draft?if_version=1", '"the second value"', "bob", "PUT");

    const page = await open(t, "cited/files");
    await see(page, "Version 32 by bob");
    await follow(page, "Older");
    await follow(page, "Version 2");
    await see(page, "Version 2 by bob");
    for (const [ref, text, author] of [
      ["file:f-1@1", "the first plan", "Version 1 by ann"],
      ["phase:draft@1", "the first draft", "Version 1 by ann"],
      ["kv:draft@1", "the first value", "ann · "],
    ]) {
      await go(page, "cited/item?key=findings/a");
      await follow(page, ref);
      await see(page, text);
      await see(page, author);
      if (!ref.startsWith("kv")) await see(page.locator(".versions [aria-current=true]"), "Version 1");
      assert.doesNotMatch(await page.innerText("main"), /second/);
      await audit(page, `cited-${ref.split(":")[0]}`);
    }

    await call("files/f-1", undefined, "bob");
    await call("memory", { command: "delete", path }, "bob");
    await go(page, "cited/board?ref=file:f-1@1");
    await see(page, "the first plan");
    const phone = await open(t, "cited/files?file=f-1&version=1", undefined, PHONE);
    await see(phone, "This file does not exist any more.");
    await see(phone, "the first plan");
    await audit(phone, "cited-deleted");

    for (let read = 2; read < 102; read++) await call("phases/draft/write", { patch: { text: `${read}` }, version_read: read }, "ann");
    await go(page, "cited/phases?phase=draft&version=1");
    await see(page, "The board no longer keeps version 1 of phase:draft.");
    assert.equal(await page.locator("main pre").count(), 0);

    // The earlier versions are as well guarded as the newest.
    for (const [name, flags] of [
      ["phase:draft", "--role observer"],
      ["phase:draft", "--role supervisor --keys *"],
      ["file:f-1", "--role supervisor --keys *"],
    ]) {
      const headers = { Authorization: `Bearer ${await createToken("curious", flags)}` };
      assert.equal((await fetch(`${origin}/v1/boards/cited/history/${name}`, { headers })).status, 403);
    }
  });

  test("records: the reason of a failure is its error", async (t) => {
    const { post, finish } = await newBoard("error-lines");
    await post(["a", "b"]);
    const outputs = { a: "TypeError: no score | at ask (a.js:1:2) | Node.js v26.1.0", b: "the disk is full | cleaning up" };
    for (const [item, output] of Object.entries(outputs)) {
      await finish(item, `worker-${item}`, "fail", { reason: `the command ended with 1: ${output}`, park: true });
    }
    const page = await open(t, "error-lines/now");
    for (const screen of ["now", "items", "events", "workers", "failures"]) {
      await go(page, `error-lines/${screen}`);
      await eventually(async () => {
        const text = await page.innerText("main");
        assert.ok(text.includes("TypeError: no score") && text.includes("the disk is full"), screen);
        assert.doesNotMatch(text, /Node\.js v|cleaning up/);
      });
    }
    await go(page, "error-lines/item?key=claims/b");
    await see(page.locator("pre"), "cleaning up");
  });

  test("records: advice is for a person in a browser", async (t) => {
    const { call, post } = await newBoard("advice");
    await post(["a"]);
    await call("namespaces", { pattern: "emails/*", mode: "leased" });
    await call("items", { key: "emails/1", value: "Dear Ann" });
    const page = await open(t, "advice/items?pattern=letters");
    await see(page.getByRole("alert"), /The keys of this board are .*emails\/\*/);
    await page.getByLabel("Key pattern").fill("emails");
    await page.keyboard.press("Enter");
    await see(page.getByRole("alert"), "You may mean emails/*.");
    await audit(page, "advice");
    await follow(page, "emails/*");
    await see(page, "Dear Ann");

    const worded = (hint: string, next_step?: string) =>
      page.evaluate(
        async (refusal) => {
          const [{ advice }, { render }] = await Promise.all(["advice.js", "third_party/preact.js"].map((file) => import(`/ui/${file}`)));
          const box = document.createElement("p");
          render([advice(refusal)], box);
          return box.textContent;
        },
        { hint, next_step },
      );
    for (const [hint, want] of [
      ["choose another key, or look at it: GET /why/claims/a", "choose another key, or look at it: the screen of claims/a"],
      ['POST /items/retry with {"key":"claims/a","status":"done"}', "see the screen of claims/a, where you can retry it"],
      ["GET /queues?pattern=claims/* shows the rules; add ?loop=l1", "the Queues screen shows the rules"],
      ['make room with POST /purge with "state":"parked"', "make room with raftboard purge"],
      ["send the header Raftboard-Agent with your name, or name a loop from POST /loops", "try again in a moment"],
      ["give a shorter text", "give a shorter text"],
    ]) {
      assert.equal(await worded(hint, "retry"), want);
    }
  });

  test("records: a Hebrew sentence with a Latin word reads from right to left", async (t) => {
    const { call, finish } = await newBoard("hebrew");
    await call("items", { items: [HEBREW, { texts: [HEBREW] }].map((value, i) => ({ key: `claims/${i}`, value })) });
    await finish("0", "worker", "fail", { reason: `the command ended with 1: ${HEBREW}`, park: true });
    await call("transcript", { content: `@human ${HEBREW}` });
    await call("append/findings/a", JSON.stringify(HEBREW));
    await call("invalidate", { ref: "findings/a@1", reason: HEBREW });
    await call("memory", { command: "create", path: "/shared_memory/a.md", file_text: `# Notes\n${HEBREW}` });
    const page = await open(t, "hebrew/now");
    const screens = ["now", "items", "item?key=claims/0", "item?key=claims/1", "failures", "events", "transcript", "files"];
    for (const screen of [...screens, "board?ref=findings/a@1", "questions"]) {
      await go(page, `hebrew/${screen}`);
      await assertRightToLeft(page.locator("main"));
      await audit(page, `hebrew-${screen.replace(/\W/g, "")}`);
    }
    await page.locator("textarea").fill(HEBREW);
    assert.equal(await page.locator("textarea").evaluate((field) => getComputedStyle(field).direction), "rtl");
    await go(page, "hebrew/board?text=Claude");
    await audit(page, "hebrew-search");
    // The search marks the Latin word, and so splits the sentence.
    const directions = await page.locator("mark").evaluateAll((marks) => marks.map((mark) => getComputedStyle(mark).direction));
    assert.ok(directions.includes("rtl"));
  });

  test("records: giving a text its direction changes none of it", async (t) => {
    await newBoard("whole-text");
    const page = await open(t, "whole-text/now");
    const parts = ["שלום", "one two three ", "\u2028", "\u2029", "\r", "\n", '"', "\\"];
    const changed = await page.evaluate(async (parts) => {
      const [{ element }, { render }] = await Promise.all(["direction.js", "third_party/preact.js"].map((file) => import(`/ui/${file}`)));
      let texts = [""];
      for (let length = 0; length < 5; length++) texts = texts.flatMap((text) => parts.map((part) => text + part));
      return texts.filter((text) => {
        const box = document.createElement("div");
        render(element("p", null, text), box);
        return box.textContent !== text;
      });
    }, parts);
    assert.deepEqual(changed.slice(0, 5), []);
  });

  test("records: a link to one row of a long list shows that row", async (t) => {
    const { call } = await newBoard("long-thread");
    await call("transcript", { content: "the opening", desk: "ops" });
    for (let n = 2; n <= 120; n++) await call("transcript", { content: `reply ${n}.`, desk: "ops", to: 1 });
    for (let n = 1; n <= 30; n++) await call("append/findings/a", `"finding ${n}."`);
    const page = await open(t, "long-thread/board?ref=msg:5");
    await follow(page, "Open its thread");
    await see(marked(page), "reply 5.");
    await see(page, "reply 6.");
    await audit(page, "long-thread");
    await follow(page, "Newest");
    await see(page, "reply 120.");
    await follow(page, "in reply to #1");
    await see(marked(page), "the opening");
    await go(page, "long-thread/transcript?message=110");
    await see(marked(page), "reply 110.");
    assert.ok(await marked(page).evaluate((message) => message.getBoundingClientRect().bottom <= innerHeight));

    await go(page, "long-thread/board?ref=findings/a@2");
    await follow(page, "Open its topic");
    await see(page.locator(".finding:has([aria-current=true])"), "finding 2.");
  });
}
