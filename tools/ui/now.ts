// The screen Now: the running work, the queues without a worker, and what the page says when it knows no more.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { type TestContext, test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard, numbered } from "./boards.ts";
import { devNode } from "./dev-node.ts";
import { binary, createToken, eventually, operator } from "./harness.ts";
import { audit, button, card, confirm, follow, go, open, PHONE, see } from "./user.ts";

const tile = (page: Page, name: string) => card(page, name).locator("strong");
const unserved = (page: Page) => card(page, "Needs you").getByRole("row", { name: /^no worker/ });
const workCommands = (page: Page) => page.locator("pre", { hasText: "raftboard work" });

/** Pastes the environment and the one worker's command of the screen Connect into a shell, in which ./your-program prints "ripe". */
async function pasteWorker(t: TestContext, page: Page, token = "") {
  const command = await workCommands(page).innerText();
  const environment = await page.locator("pre", { hasText: "RAFTBOARD_ENDPOINTS" }).innerText();
  const cwd = resolve(mkdtempSync("terminal-"));
  writeFileSync(`${cwd}/your-program`, "#!/bin/sh\necho ripe\n", { mode: 0o755 });
  symlinkSync(binary, `${cwd}/raftboard`);
  symlinkSync(resolve("ca.crt"), `${cwd}/ca.crt`);
  const env = { ...process.env, PATH: `${cwd}:${process.env.PATH}` };
  const shell = spawn("sh", ["-c", `${environment.replace("YOUR-TOKEN", token)}\nexec ${command}`], { cwd, env, stdio: "ignore" });
  t.after(() => shell.kill("SIGKILL"));
  return command;
}

async function hasResult(call: (path: string) => Promise<{ result?: unknown }>, key: string) {
  await eventually(async () => assert.equal((await call(`results/${key}`)).result, "ripe"));
}

export function nowTests() {
  test("the first worker's command serves the queue that has work", async (t) => {
    const { url, call } = await devNode(t, "--any-key");
    const page = await open(t, `${url}/ui/#/default/items`, "");
    await call("items", { key: "fruit/apple", value: "apple" });
    await see(page, "fruit/apple");
    await page.waitForSelector("input[placeholder='fruit/**']");
    await button(page, "Post an item").click();
    assert.equal(await page.getByLabel("Key (").inputValue(), "fruit/");
    await page.getByLabel("Key (").fill("fruit/pear");
    await page.locator("dialog textarea").first().fill('"pear"');
    await confirm(page, "Posted fruit/pear");
    await go(page, "default/now");
    await see(unserved(page), "2 ready items");
    assert.doesNotMatch(await card(page, "Queues").innerText(), /claims/);
    await audit(page, "no-worker");
    await follow(page, "Connect a worker.");
    assert.match(await pasteWorker(t, page), /'fruit\/\*\*'/);
    await hasResult(call, "fruit/pear");
    await go(page, "default/now");
    await see(page, "Nothing is stalled");
  });

  test("each queue without a worker links to its own command", async (t) => {
    const { url, call } = await devNode(t, "--any-key");
    for (const key of ["claims/monday/a", "paused/a", "served/a", "served/b", "parents/a"]) await call("items", { key, value: 1 });
    await call("items", { key: "claims/for-bob", value: 1, for: "bob" });
    await call("queues", { pattern: "paused/**", paused: true });
    await call("claims", { next: "served/**", ttl_ms: 1_800_000 }); // as an agent does, without a record of its process
    const { lease } = await call("claims", { key: "parents/a", ttl_ms: 1_800_000 });
    assert.equal((await call(`items?lease=${lease}`, { key: "claims/approve", value: "Go on?", ask: "carol" })).outcome, "ok");
    const page = await open(t, `${url}/ui/#/default/now`, "");
    await see(unserved(page), "No worker named bob");
    assert.deepEqual(await unserved(page).locator(".item .key").allInnerTexts(), ["claims/*", "claims/monday/**"]);
    await go(page, "default/connect?queue=--endpoints%3Delsewhere");
    assert.equal(await workCommands(page).count(), 2);
    assert.doesNotMatch(await page.innerText("main"), /elsewhere/);
    for (const [pattern, key] of [
      ["claims/monday/**", "claims/monday/a"],
      ["claims/*", "claims/for-bob"],
    ]) {
      await go(page, "default/now");
      await follow(page, `Connect a worker for ${pattern}`);
      await pasteWorker(t, page);
      await hasResult(call, key);
    }
    await go(page, "default/now");
    assert.equal(await unserved(page).count(), 0);
  });

  test("a limited token gets a command for its own keys", async (t) => {
    const { post, call } = await newBoard("orchard");
    await post(["red-1", "blue-1", "blue-2"]);
    const token = await createToken("picker", "--role worker --keys claims/red-*");
    const page = await open(t, "orchard/now", token);
    await see(unserved(page), "1 ready item");
    assert.doesNotMatch(await page.innerText("main"), /blue/);
    await follow(page, "Connect a worker for claims/red-*");
    await pasteWorker(t, page, token);
    await hasResult(call, "claims/red-1");
  });

  test("what runs comes first, and 100 running items leave Needs you on the first screen", async (t) => {
    const { post, call, finish } = await newBoard("crowded");
    await post(["broken", ...numbered("job", 100)]);
    await finish("broken", "scout", "fail", { reason: "the disk is full", park: true });
    await call("claims/batch", { next: "claims/*", count: 100, ttl_ms: 1_800_000 }, "scout");
    for (const [look, options] of Object.entries({ desktop: {}, phone: PHONE })) {
      const page = await open(t, "crowded/now", operator, options);
      await see(card(page, "Needs you"), "the disk is full");
      assert.deepEqual((await page.locator("main h2").allInnerTexts()).slice(0, 2), ["Running", "Needs you"]);
      const heading = await page.getByRole("heading", { name: "Needs you" }).boundingBox();
      assert.ok(heading && heading.y < 700, `${look}: Needs you begins at ${heading?.y}`);
      await audit(page, `crowded-${look}`);
      await follow(page, "Show all 100 held items");
      await see(page, "100 held items");
    }
  });

  test("the costly loads of a tab share one allowance, and a cheap load keeps its interval", async (t) => {
    const page = await open(t, "research/cluster");
    // The query string gives the test a copy of the module, to which the page has charged nothing.
    const [first, second, cheap] = await page.evaluate<number[]>(`import("./pace.js?fresh").then(({ costOf, restAfter }) =>
      [150, 150, 1].map((ms) => restAfter(costOf(new Response("", { headers: { "Server-Timing": "read;dur=" + ms } })), 1000)))`);
    assert.ok(150 / first < 0.05 && 300 / second < 0.05, `the loads rest for ${first} and ${second} ms`);
    assert.equal(cheap, 1000);
  });

  test("a page whose node is dead claims nothing about the present", async (t) => {
    const { url, call, node } = await devNode(t);
    await call("items", { key: "claims/a", value: 1 });
    await call("claims", { key: "claims/a", ttl_ms: 1_800_000 });
    const claims = {
      now: [/healthy/, /leads term/, /Nothing is stalled/, /no progress/, /0 waiting/],
      cluster: [/healthy/, /Action\s+leader/, /0 nodes/],
      "item?key=claims/a": [/valid for/, /Held for\s+\d/],
      workers: [/working/],
      agents: [/working/],
    };
    const tabs = [];
    for (const [screen, phrases] of Object.entries(claims)) {
      const page = await open(t, `${url}/ui/#/default/${screen}`, "");
      for (const phrase of phrases) await eventually(async () => assert.match(await page.innerText("main"), new RegExp(phrase, "i")));
      tabs.push({ page, screen, phrases });
    }
    node.kill("SIGKILL");
    for (const { page, screen, phrases } of tabs) {
      await see(page, "does not answer");
      const text = await page.locator("main .card").allInnerTexts();
      for (const phrase of phrases) assert.doesNotMatch(text.join(), new RegExp(phrase, "i"), screen);
      assert.match(await page.title(), /^\(Not live\)/);
      await audit(page, `dead-${screen.split("?")[0]}`);
    }
    const [now, cluster] = tabs;
    await see(tile(now.page, "Cluster"), "unknown");
    await see(tile(cluster.page, "Leader"), "Unknown");
    assert.doesNotMatch(await cluster.page.innerText("main"), /Start the nodes/);
  });

  test("when one request fails, only what it shows becomes unknown", async (t) => {
    const { url, call } = await devNode(t);
    await call("items", { key: "claims/a", value: 1 });
    await call("claims", { key: "claims/a", ttl_ms: 1_800_000 });
    const page = await open(t, `${url}/ui/#/default/now`, "");
    for (const [route, name, present] of [
      ["cluster", "Cluster", "healthy"],
      ["forecast", "Time left", "no progress"],
      ["activity", "Queue depth", "0 waiting"],
      ["triggers", "Needs you", "Nothing is stalled"],
    ]) {
      const isLost = (to: URL) => to.pathname.endsWith(`/${route}`);
      await see(card(page, name), present);
      await page.route(isLost, (request) => request.abort("connectionreset"));
      await see(card(page, name), "unknown");
      assert.equal(await card(page, name).getByText(present).count(), 0);
      assert.doesNotMatch(await card(page, "Running").innerText(), /unknown/i);
      await page.unroute(isLost);
      await see(card(page, name), present);
    }
  });
}
