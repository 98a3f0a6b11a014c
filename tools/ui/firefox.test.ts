// Opens every screen once in Firefox. The other tests run in Chromium.
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { researchBoard } from "./boards.ts";
import { openFirefox } from "./firefox.ts";
import { eventually, operator, origin, shutDown } from "./harness.ts";
import { suspend } from "./parents.ts";

after(shutDown);

const NOT_IN_THE_MENU = ["item?key=claims/report", "item?key=claims/parse-annual-report", "phases?phase=market", "asked"];

test("every screen opens in Firefox, and a dialog writes", async (t) => {
  const { call, status } = await researchBoard("research");
  await suspend(call, "claims/report", [{ key: "claims/sign-off", value: "Publish?", ask: "alice" }], { name: "approval" });
  const { faults, evaluate, click, type, resize, screenshot } = await openFirefox(t, `${origin}/ui/#/research/now`);
  const see = (text: string) => eventually(async () => assert.ok((await evaluate(() => document.body.textContent)).includes(text), text));
  const texts = (selector: string) => evaluate((all) => [...document.querySelectorAll(all)].map((e) => e.textContent), selector);

  async function check(name: string) {
    await evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
    const hasLoaded = async () => (await texts("main:has(.card, [role=alert]):not(:has([aria-busy]))")).length > 0;
    await eventually(async () => assert.ok(faults.length > 0 || (await hasLoaded()), `${name} does not load`));
    await screenshot(name.replace(/\W+/g, "-"));
    assert.deepEqual([...faults, ...(await texts("[role=alert]"))], [], `${name}: ${faults}`);
    assert.ok(await evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} scrolls sideways`);
  }

  await click("input[type=password]");
  await screenshot("login");
  await type(operator);
  await click("form button");
  await see("Sign out");

  // Only the group of the present screen is unfolded, so each visit may add links. A Set's iterator also visits what is added.
  const screens = new Set(["#/research/now"]);
  for (const hash of screens) {
    await evaluate((to) => location.assign(to), hash);
    await check(hash.split("/")[2]);
    const links = await evaluate(() => [...document.querySelectorAll<HTMLAnchorElement>("nav[aria-label=Screens] a")].map((a) => a.hash));
    for (const link of links) screens.add(link);
  }
  assert.ok(screens.has("#/research/connect"), `the menu has led only to ${[...screens]}`);
  t.diagnostic(`opened ${screens.size} screens of the menu`);
  for (const screen of NOT_IN_THE_MENU) {
    await evaluate((to) => location.assign(to), `#/research/${screen}`);
    await check(screen);
  }

  await resize(360);
  await evaluate(() => location.assign("#/research/now"));
  await check("now-phone");
  await click("button[aria-label='Retry claims/parse-annual-report']");
  await see("Retry claims/parse-annual-report?");
  await screenshot("dialog-phone");
  await click("dialog .primary");
  await see("Retried claims/parse-annual-report");
  assert.equal(await status("parse-annual-report"), "ready");
  assert.deepEqual(faults, []);

  // An empty list proves nothing unless a fault would show in it.
  await evaluate(() => {
    document.body.append(Object.assign(document.createElement("style"), { textContent: "p {}" }));
    setTimeout(() => JSON.parse("planted"));
  });
  await eventually(() => assert.match(faults.toSorted().join("\n"), /SyntaxError.*style-src\S* refused inline/s));
});
