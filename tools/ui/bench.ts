// Prints, for each screen, how long it takes to load with 100,000 items, and what an open tab costs the node.
// A cell has the time to load, the node's CPU time for that in brackets, and then the tab's share of a core.
// The goals are one second, and 5 % of a core beyond what the node uses without a tab. It needs Linux.
// Usage: node bench.ts [PATTERN], where PATTERN chooses the screens.
import { setTimeout } from "node:timers/promises";
import { chromium, type Page } from "playwright-core";
import { FIRST_KEY, type LargeBoard, largeBoard } from "./bench-board.ts";

const SAMPLE_MS = 4000;
/** A tab repeats a load after 40 times its cost, or after 30 s at most. It is watched for long enough to include that. */
const watchTime = (loadCpuMs: number) => Math.max(SAMPLE_MS, Math.min(45 * loadCpuMs, 32_000));

const OF_ITEMS = ["now", "items", "items?status=done", "items?text=job-4999", `item?key=${FIRST_KEY}`, "runs", "queues", "failures"];
const OTHERS = "workers board events phases files questions asked inbox agents locks transcript cluster access connect".split(" ");
const screens = [...OF_ITEMS, ...OTHERS].filter((screen) => new RegExp(process.argv[2] ?? "").test(screen));

// Each kind of board has a node of its own, so that all can be watched at once.
const boards = await Promise.all([
  largeBoard("flat", "idle"),
  largeBoard("flat", "busy"),
  largeBoard("nested", "idle"),
  largeBoard("nested", "busy"),
]);
const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-gpu"],
});

/** The percentage of a core that each node uses. */
async function cpuShares(watchMs: number) {
  const [began, before] = [performance.now(), boards.map((board) => board.cpuMs())];
  await setTimeout(watchMs);
  return boards.map((board, i) => (100 * (board.cpuMs() - before[i])) / (performance.now() - began));
}

/** Returns the page's own time at which no part of the screen is still loading. */
async function untilLoaded(page: Page) {
  const loadedAt = () => document.querySelector("main:has(.card):not(:has([aria-busy]))") && performance.now();
  return Number(await (await page.waitForFunction(loadedAt, null, { timeout: 120_000 })).jsonValue());
}

/** Measures from following a link in an open dashboard, which has shown no data of the screen yet. */
async function load(page: Page, board: LargeBoard, screen: string, baselineShare: number) {
  await page.goto(`${board.url}/ui/#/default/no-screen`);
  await page.getByText("Live", { exact: true }).waitFor();
  const cpuBefore = board.cpuMs();
  const began = await page.evaluate((hash) => {
    location.assign(hash);
    return performance.now();
  }, `#/default/${screen}`);
  const ms = (await untilLoaded(page)) - began;
  const cpuMs = Math.max(0, board.cpuMs() - cpuBefore - (ms * baselineShare) / 100);
  const alerts = await page.getByRole("alert").allInnerTexts();
  if (alerts.length) throw new Error(`${screen} shows an error on the board "${board.name}": ${alerts}`);
  return { ms, cpuMs };
}

const printRow = (cells: string[]) => console.log(`| ${cells.join(" | ")} |`);
// A node still tidies up for a while after so many writes. The lowest of several samples leaves that out, and errs against the tab.
const samples: number[][] = [];
while (samples.length < 4) samples.push(await cpuShares(SAMPLE_MS));
const baseline = boards.map((_, i) => Math.min(...samples.map((shares) => shares[i])));
const tabs = await Promise.all(boards.map(() => browser.newPage()));
printRow(["screen", ...boards.map((board) => board.name)]);
printRow(["---", ...boards.map(() => "---")]);
printRow(["no tab", ...baseline.map((share) => `${share.toFixed(1)} %`)]);
const starts = [];
for (const [i, board] of boards.entries()) {
  await tabs[i].goto(`${board.url}/ui/#/default/connect`, { waitUntil: "commit" });
  starts.push(`${(await untilLoaded(tabs[i])).toFixed()} ms`);
}
printRow(["the page itself, with an empty cache", ...starts]);
for (const screen of screens) {
  await Promise.all(tabs.map((tab) => tab.goto("about:blank")));
  const loads = [];
  for (const [i, board] of boards.entries()) loads.push(await load(tabs[i], board, screen, baseline[i]));
  const shares = await cpuShares(watchTime(Math.max(...loads.map(({ cpuMs }) => cpuMs))));
  const cells = loads.map(({ ms, cpuMs }, i) => {
    const tabShare = Math.max(0, shares[i] - baseline[i]);
    return `${ms.toFixed()} ms (${cpuMs.toFixed()}), ${tabShare.toFixed(1)} %`;
  });
  printRow([`\`${screen}\``, ...cells]);
}
await Promise.all([browser.close(), ...boards.map((board) => board.stop())]);
