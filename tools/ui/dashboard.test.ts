import assert from "node:assert/strict";
import { execSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { accessTests } from "./access.ts";
import { approvalTests } from "./approval.ts";
import { attachmentTests } from "./attachments.ts";
import { attemptTests } from "./attempts.ts";
import { blackboardTests } from "./blackboard.ts";
import { newBoard, numbered, researchBoard } from "./boards.ts";
import { disturbanceTests } from "./disturbances.ts";
import { erasureTests } from "./erasure.ts";
import { api, binary, createToken, eventually, kill, nodes, openTab, operator, origin, shutDown, start, untilHealthy } from "./harness.ts";
import { nowTests } from "./now.ts";
import { outdatedTests } from "./outdated.ts";
import { parentTests } from "./parents.ts";
import { recordTests } from "./records.ts";
import { ruleTests } from "./rules.ts";
import { steeringTests } from "./steering.ts";
import { teamTests } from "./team.ts";
import { treeTests } from "./trees.ts";
import { audit, button, card, confirm, fill, follow, go, open, see, tabTo } from "./user.ts";
import { waitTests } from "./waits.ts";

// The demo runs beside the first tests, because it waits before its first failover.
const demo = spawn(binary, ["demo", "--ui", "--workers", "2"], { stdio: ["ignore", "ignore", "pipe"] });
let demoLog = "";
demo.stderr.on("data", (chunk) => {
  demoLog += chunk;
});
process.on("exit", () => demo.kill());
after(() => Promise.all([demo.kill(), shutDown()]));
await researchBoard("research");

const CONTENT = ["now", "items", "item?key=claims/parse-annual-report", "events", "phases?phase=market", "transcript", "files"];

test("a link survives signing in, and a revoked token signs out", async (t) => {
  assert.ok(readFileSync("n1.log", "utf8").includes(`${origin}/ui/`));
  const page = await open(t, `${origin}/#/research/items?status=parked`, "");
  const signIn = (token: string) =>
    page
      .getByLabel("Token")
      .fill(token)
      .then(() => button(page, "Sign in").click());
  await see(page, "raftboard invite");
  await signIn("rbt_wrong");
  await see(page, "The node refused your token");
  await audit(page, "login");
  const token = await createToken("bob", "--role observer");
  await signIn(token);
  await see(page, "1 parked item");
  assert.ok(!JSON.stringify([page.url(), await page.context().storageState()]).includes(token));
  await button(page, "Sign out").click();
  await signIn(token);
  await see(page, "1 parked item");
  await eventually(async () =>
    assert.ok(
      (await fetch(`${origin}/v1/tokens/${token.split("_")[1]}`, { method: "DELETE", headers: { Authorization: `Bearer ${operator}` } }))
        .ok,
    ),
  );
  await see(page, "The node refused your token");
});

for (const [look, options, background] of [
  ["light", {}, "rgb(246, 247, 249)"],
  ["dark-phone", { colorScheme: "dark", viewport: { width: 360, height: 860 } }, "rgb(14, 17, 22)"],
] as const) {
  test(`every screen passes axe and fits: ${look}`, async (t) => {
    const page = await open(t, "research/now", operator, options);
    for (const screen of [...CONTENT, "queues", "failures", "workers", "cluster", "access", "connect"]) {
      await go(page, `research/${screen}`);
      await audit(page, `${look}-${screen.split("?")[0]}`);
    }
    const colour = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    assert.equal(await colour(), background);
    await page.getByLabel("Theme").selectOption(look === "light" ? "dark" : "light");
    assert.notEqual(await colour(), background);
  });
}

test("the demo shows a failover, and ends on Ctrl-C", async (t) => {
  const page = await open(t, await eventually(() => /http:\S+/.exec(demoLog)?.[0] ?? assert.fail(demoLog)), "");
  await button(page, "Retry claims/f-1").click();
  await confirm(page, "Retried claims/f-1");
  await see(page, /peak [1-9]/);
  const term = await eventually(() => /^.*leads term (\d+)/s.exec(demoLog)?.[1] ?? assert.fail(demoLog));
  await follow(page, "System");
  await see(page.locator("td[data-label=Term]"), term);
  await see(page.locator("td[data-label='Round trips']"), /to node-\d <?\d+ ms/);
  assert.ok(demo.kill("SIGINT"), demoLog);
  assert.deepEqual(await once(demo, "exit"), [0, null]);
});

test("actions work by keyboard, and carry the generation or version that was shown", async (t) => {
  const board = await researchBoard("actions");
  const page = await open(t, "actions/now");
  await tabTo(page, "Skip to the content");
  await tabTo(page, "Release claims/compare-pricing");
  await see(page.getByRole("dialog"), "analyst-1");
  await board.call("items/release", { key: "claims/compare-pricing" });
  await board.claim("compare-pricing", "successor");
  await see(page, "successor");
  await confirm(page, "Nothing was changed");
  assert.equal(await board.status("compare-pricing"), "held");
  await page.keyboard.press("Escape");
  await tabTo(page, "Release claims/compare-pricing");
  await see(page.getByRole("dialog"), "successor");
  await page.keyboard.type("stuck\n");
  await see(page, "Nobody holds an item");
  assert.equal((await board.call("keys/claims/compare-pricing")).lease.reason, "stuck");

  await button(page, "Settle market").click();
  await page.getByLabel("Keep version 1").check();
  await audit(page, "settle");
  await page.getByLabel("Use what analyst-2 proposed").check();
  await confirm(page, "Settled");
  await go(page, "actions/phases?phase=market");
  await see(page, "9007199254740993");

  await go(page, "actions/items");
  for (const item of ["parse-annual-report", "fetch-patents", "list-vendors"]) {
    await button(page, `Retry claims/${item}`).click();
    await confirm(page, `claims/${item}.`);
    assert.equal(await board.status(item), "ready");
  }
});

test("a browser that would round a large integer does not post it", async (t) => {
  await (await newBoard("rounding")).post(["first"]);
  const page = await open(t, "rounding/items");
  await page.evaluate(() => Reflect.deleteProperty(JSON, "rawJSON"));
  await fill(page, "Post an item", { key: "claims/large", value: '{"id": 9007199254740993}' });
  await page.getByLabel("JSON").check();
  await page.click("dialog .primary");
  await see(page.getByRole("dialog"), "this browser would round");
  await page.fill("[name=value]", '{"id": 9007199254740991}');
  await confirm(page, "Posted claims/large");
});

test("a bulk action covers all pages of the filter, and only the items that were shown", async (t) => {
  const board = await newBoard("bulk");
  const delayed = { delay_ms: 3_600_000 };
  await board.post([...numbered("gpu", 60), "cpu"], delayed);
  const page = await open(t, "bulk/items?status=delayed");
  await page.getByLabel("Text").fill("GPU");
  await page.keyboard.press("Enter");
  await see(page, "60 delayed items");
  await follow(page, "Next page");
  await see(page, "claims/gpu-9");
  await button(page, "Retry all delayed").click();
  await see(page, "Retry 60 delayed items?");
  await board.post(["gpu-late"], delayed);
  await page.getByLabel("Note").fill("the GPUs are back");
  await button(page, "and 50 more").click();
  await see(page.getByRole("dialog"), "claims/gpu-59");
  await audit(page, "bulk");
  await confirm(page, "Retried 60 delayed items");
  await go(page, "bulk/items?text=gpu-59");
  await see(page, "Retried by alice: the GPUs are back");
  assert.partialDeepStrictEqual((await board.call("counts")).queues, [{ ready: 60, delayed: 2 }]);
});

waitTests(); // They need an empty "Needs you", and later tests leave a full board, of which the whole cluster warns.
nowTests();
parentTests();
treeTests();
approvalTests();
outdatedTests();
recordTests();
erasureTests();
blackboardTests();
steeringTests();
ruleTests();
disturbanceTests();
teamTests();
accessTests();
attemptTests();
attachmentTests();

test("Connect shows a browser on Windows the environment for PowerShell", async (t) => {
  const page = await open(t, "research/connect", operator, { userAgent: "Mozilla/5.0 (Windows NT 10.0; Win64; x64)" });
  await see(page, /\$env:RAFTBOARD_TOKEN = 'YOUR-TOKEN'/);
});

test("a token from Connect has only its role, and a key scope still has screens", async (t) => {
  const admin = await open(t, "research/connect");
  await button(admin, "Create a token").click();
  await admin.getByRole("textbox", { name: "Name" }).fill("carol");
  await admin.getByLabel("Role").selectOption("observer");
  await confirm(admin, /TOKEN=rbt_/);
  const token = /rbt_\w+/.exec(await admin.innerText("main"))?.[0];
  const [invite, login, mcp, , environment, curl] = await admin.locator("pre", { hasNotText: "raftboard work" }).allInnerTexts();
  assert.match(`${invite}\n${login}`, /^raftboard invite .*--boards research\nraftboard login STRING\nexport RAFTBOARD_BOARD=research$/);
  const terminal = `set -e; raftboard() { "$UI_BINARY" "$@"; }; echo ${operator} >admin.token; export RAFTBOARD_TOKEN_FILE=admin.token`;
  const script = [terminal, environment, mcp, curl, "raftboard token whoami"].join("\n");
  await eventually(() => assert.match(String(execSync(script, { stdio: "pipe" })), /compare-pricing.*carol/s));
  assert.doesNotMatch(readFileSync(".mcp.json", "utf8"), /admin\.token/);
  const page = await open(t, origin, token);
  for (const name of [
    "Release claims/compare-pricing",
    "Retry claims/parse-annual-report",
    "Cancel claims/compare-pricing",
    "Settle market",
  ]) {
    assert.ok(await button(page, name).first().isDisabled(), name);
  }
  for (const screen of CONTENT) await go(page, `research/${screen}`);
  assert.equal(
    (await fetch(`${origin}/v1/cluster/step-down`, { method: "POST", headers: { Authorization: `Bearer ${token}` } })).status,
    403,
  );

  const scoped = await open(t, "research/now", await createToken("dave", "--keys claims/parse-*"));
  for (const screen of CONTENT.slice(0, 4)) {
    await go(scoped, `research/${screen}`);
    await see(scoped, "claims/parse-annual-report");
    assert.doesNotMatch(await scoped.innerText("main"), /compare-pricing/);
  }
  // On a slow machine, the failure is older than the default window of the workers.
  for (const screen of ["queues", "failures", "workers?window=1+hour"]) {
    await go(scoped, `research/${screen}`);
    await see(scoped, screen === "queues" ? "1 parked" : "protected by a password");
  }
  await go(scoped, "research/items");
  await scoped.getByLabel("Key pattern").fill("**");
  await scoped.keyboard.press("Enter");
  await scoped.getByRole("alert").waitFor();
});

test("agents' text stays text, and the policy would stop it otherwise", async (t) => {
  const markup = '"><img src=x onerror=alert(1)><script>alert(1)</script>';
  const board = await researchBoard("hostile", markup + "W".repeat(60));
  await board.call("items/release", { key: "claims/compare-pricing", reason: markup });
  await board.call("append/facts/bidi", JSON.stringify(`a\u202eb\u2060${"\n".repeat(3000)}the end`));
  const { page, faults } = await openTab(`${origin}/ui/`, operator, { viewport: { width: 360, height: 860 } });
  t.after(() => page.close());
  for (const screen of CONTENT) {
    await go(page, `hostile/${screen}`);
    await see(page, markup);
    assert.equal(await page.locator("main img, main script").count(), 0);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360, screen);
  }
  await go(page, "hostile/item?key=facts/bidi");
  await see(page, "a\\u{202e}b\\u{2060}");
  assert.ok(await page.evaluate(() => document.documentElement.scrollHeight < 5000), "empty lines push the rest of the page away");
  await button(page, "Show all").click();
  await see(page, "the end");
  await page.goto(`${origin}/ui/#/hostile/item?key=c\u202ed`);
  await see(page.locator("h1"), "c\\u{202e}d");
  assert.equal(faults.join(), "");
  await assert.rejects(page.evaluate("document.body.innerHTML = '<b>'"), /TrustedHTML/);
  await assert.rejects(page.evaluate((url) => fetch(url, { mode: "no-cors" }), `https://${nodes[1].http}/ui/`));
  await eventually(() => assert.match(faults.join(), /connect-src/));
});

test("a proposal hides no text, and its dialog keeps the focus until the screen changes", async (t) => {
  const { call } = await newBoard("proposal");
  const local = { note: "a\u202eb\u{e0041}" };
  await call("phases", { phases: [{ id: "p" }] });
  await call("phases/p/write", { patch: { note: 1 }, version_read: 0 });
  await call("phases/p/resolve", { strategy: "escalate", local, version_read: 0, version_seen: 1 });
  const page = await open(t, "proposal/items");
  await go(page, "proposal/phases?phase=p");
  await see(page, /raftboard phase settle .*-b proposal/);
  await button(page, "Settle p").click();
  const text = await page.getByLabel("Proposed data").inputValue();
  assert.match(text, /^[\n -~]+$/);
  assert.deepEqual(JSON.parse(text), local);
  await page.getByLabel("Use what").check();
  await page.getByLabel("Proposed data").fill("[]");
  await confirm(page, "JSON object");
  await page.waitForSelector("dialog .primary:focus");
  await page.goBack();
  await page.waitForSelector("dialog", { state: "detached" });
});

test("on a phone, a user with a long name can page through long messages and sign out", async (t) => {
  const { call } = await newBoard("talk");
  await call("transcript", { desk: "ops", content: "the oldest" });
  await Promise.all(numbered("long", 20).map((start) => call("transcript", { desk: "ops", content: start.padEnd(60_000, " word") })));
  const page = await open(t, "talk/transcript", await createToken("w".repeat(48), "--role observer"), {
    viewport: { width: 360, height: 860 },
  });
  await page.getByRole("link", { name: "Older" }).press("Enter");
  await see(page, "the oldest");
  await page.waitForSelector("h1:focus");
  assert.ok(await button(page, "Sign out").evaluate((b) => b.getBoundingClientRect().right <= innerWidth));
});

test("screens follow the board", async (t) => {
  const board = await researchBoard("live");
  const page = await open(t, "research/transcript");
  await page.getByLabel("Board").selectOption("live");
  await follow(page, "1 reply");
  await see(page, "Thread #1");
  await page.getByLabel(/^Desk/).selectOption("ops");
  await see(page, "The crawler is back");
  assert.ok(page.url().endsWith("#/live/transcript?desk=ops"));
  for (const [screen, path, body] of [
    ["transcript", "transcript", { content: "news" }],
    ["files", "memory", { command: "create", path: "/shared_memory/notes/plan.md", file_text: "news" }],
    ["item?key=facts/a", "append/facts/a", '"news"'],
    ["events", "append/facts/news", "1"],
  ] as const) {
    await go(page, `live/${screen}`);
    await board.call(path, body);
    await see(page, "news");
  }
  await board.call("compact", { before_rev: 10 });
  await go(page, "live/events?kind=items");
  await see(page, "no longer keeps events");
  await board.claim("never-posted", "scout-1");
  await go(page, "live/item?key=claims/never-posted");
  await button(page, "Release claims/never-posted").waitFor();
});

test("the leader steps down, and the page reports a lost majority and a lost node", async (t) => {
  const { term } = await api("cluster"); // first, because an election may make the chosen successor the leader
  const page = await open(t, "research/cluster");
  await page.getByRole("button", { name: "Step down" }).click();
  await confirm(page, "Handed the lead");
  await eventually(async () => assert.ok((await api("cluster")).term > term));
  await go(page, "research/now");
  await Promise.all(nodes.slice(1).map(kill));
  await see(page, "cannot reach a leader");
  await see(page, "The node n3 does not answer");
  await see(card(page, "Time left"), "unknown");
  assert.match(await page.title(), /^\(Not live\)/);
  await see(await open(t, "research/cluster"), "raftboard recover");
  await kill(nodes[0]);
  await see(page, `The node at ${nodes[0].http} does not answer`);
  assert.ok(await button(page, "Release claims/compare-pricing").first().isDisabled());
  await audit(page, "gone");
  nodes.forEach(start);
  await untilHealthy();
  await see(page, /^Live$/);
});

test("100,000 items stay on the node, and the last of them still needs you", async (t) => {
  const board = await newBoard("large");
  for (const round of numbered("job", 50)) await Promise.all(numbered(round, 8).map((part) => board.post(numbered(part, 250))));
  await board.finish("job-9-7-99", "scout", "fail", { reason: "the needle", park: true });
  await board.claim("job-9-7-98", "scout");
  const page = await open(t, "large/now");
  let largest = 0;
  let hasToldCost = false;
  page.on("response", (response) => {
    largest = Math.max(largest, Number(response.headers()["content-length"] ?? 0));
    hasToldCost ||= /^read;dur=\d+$/.test(response.headers()["server-timing"] ?? "");
  });
  for (const [screen, text] of [
    ["now", "the needle"],
    ["items", "100,000 keys"],
    ["items?text=needle", "job-9-7-99"],
    ["events", "job-9-7-98"],
    ["item?key=claims/job-5-0-0", "by planner"],
  ]) {
    await go(page, `large/${screen}`);
    await see(page, text);
    assert.ok((await page.locator("*").count()) < 5000, screen);
  }
  await go(page, "large/events");
  const revisions = page.locator("td[data-label=Revision]");
  const oldestShown = Number(await revisions.last().innerText());
  await follow(page, "Older");
  await see(page, `Before revision ${oldestShown}`);
  const { events } = await board.call(`events?kind=post&limit=1&after_rev=${await revisions.first().innerText()}`);
  assert.deepEqual([await revisions.count(), events[0].rev], [250, oldestShown]);
  assert.ok(largest > 0 && largest < 200_000, `an answer had ${largest} bytes`);
  assert.ok(hasToldCost, "no answer says what it has cost the node");
});
