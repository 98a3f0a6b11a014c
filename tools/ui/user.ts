// What a user does on a page, for the tests.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import axe from "axe-core";
import type { BrowserContextOptions, Locator, Page, Request } from "playwright-core";
import { eventually, openTab, operator, origin } from "./harness.ts";

export const PHONE = { colorScheme: "dark", viewport: { width: 360, height: 860 } } as const;

export const see = (within: Page | Locator, text: string | RegExp) => within.getByText(text).first().waitFor();
export const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
export const card = (page: Page, name: string) => page.locator(".card", { has: page.getByRole("heading", { name, exact: true }) });
export const follow = (page: Page, name: string) => page.getByRole("link", { name, exact: true }).first().click();

/** Presses a button with the keyboard alone. */
export async function tabTo(page: Page, name: string) {
  await button(page, name).waitFor();
  for (let i = 0; !(await button(page, name).evaluate((b) => b === document.activeElement)); i++) {
    assert.ok(i < 100, `Tab does not reach ${name}`);
    await page.keyboard.press("Tab");
  }
  await page.keyboard.press("Enter");
}

/** Every test fails on an exception, a policy violation or a request to another origin. */
export async function open(t: TestContext, route: string, token = operator, options: BrowserContextOptions = {}) {
  const { page, faults } = await openTab(route.startsWith("http") ? route : `${origin}/ui/#/${route}`, token, options);
  t.after(async () => {
    if ("passed" in t && !t.passed) t.diagnostic(`${faults}\n${(await page.innerText("body")).replace(/\s+/g, " ").slice(0, 2000)}`);
    await page.close();
    assert.deepEqual(faults, []);
  });
  return page;
}

export async function go(page: Page, route: string) {
  await page.evaluate((hash) => location.assign(hash), `#/${route}`);
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve))));
  await page.waitForSelector("main:has(.card):not(:has([aria-busy], [role=alert]))");
}

/** Opens a dialog and fills in its fields by name. */
export async function fill(page: Page, action: string, fields: Record<string, string> = {}) {
  await button(page, action).click();
  await page.waitForSelector("dialog .primary");
  for (const [name, text] of Object.entries(fields)) await page.fill(`dialog [name=${name}]`, text);
}

const isWrite = (request: Request) => "idempotency-key" in request.headers();

/** Confirms the open dialog. */
export async function confirm(page: Page, outcome: string | RegExp) {
  await Promise.all([page.waitForResponse((r) => isWrite(r.request()) && r.status() !== 503), page.click("dialog .primary")]);
  await see(page, outcome);
}

/**
 * Lets the page's next write reach the node, and drops the answer. `meanwhile` runs before the page learns of that.
 * The test fails unless an answer was dropped by the time that the page closes.
 */
export async function loseAnswer(page: Page, meanwhile?: () => Promise<unknown>) {
  let isLost = false;
  page.on("close", () => assert.ok(isLost, "the page has sent no write"));
  await page.route("**/v1/**", async (route) => {
    if (isLost || !isWrite(route.request())) return route.fallback();
    isLost = true;
    await eventually(async () => assert.notEqual((await route.fetch()).status(), 503));
    await meanwhile?.();
    await route.abort("connectionreset");
  });
}

export async function audit(page: Page, name: string) {
  if (process.env.UI_SCREENSHOTS) await page.screenshot({ path: `${process.env.UI_SCREENSHOTS}/${name}.png`, fullPage: true });
  if (await page.evaluate("!window.axe")) await page.evaluate(axe.source);
  const violations = await page.evaluate<axe.Result[]>("axe.run({preload: false, resultTypes: ['violations']}).then((r) => r.violations)");
  assert.deepEqual(
    violations.map((v) => `${name}: ${v.id} ${v.nodes[0].html} ${v.nodes[0].failureSummary}`),
    [],
  );
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} scrolls sideways`);
}
