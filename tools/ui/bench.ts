// Prints, for each screen, how long it takes to load with 100,000 items, and what an open tab costs the node.
// Usage: node bench.ts [PATTERN], where PATTERN chooses the screens.
import { setTimeout } from "node:timers/promises";
import { chromium, type Page } from "playwright-core";
import { FIRST_KEY, type LargeBoard, largeBoard } from "./bench-board.ts";

/** A screen that reads the items repeats its costly requests seldom, so it is watched for longer. */
const WATCH_MS = { items: 15_000, other: 3000 };
const OF_ITEMS: Record<string, (board: LargeBoard) => string> = {
  Now: () => "now",
  Items: () => "items",
  "Items, of a pattern": (board) => `items?status=done&pattern=${board.pattern}`,
  "Items, by text": () => "items?text=job-4999",
  Item: () => `item?key=${FIRST_KEY}`,
  Runs: () => "runs",
  Queues: () => "queues",
  Failures: () => "failures",
  Workers: () => "workers",
  Board: () => "board",
};
const OTHERS = [
  "Events",
  "Phases",
  "Files",
  "Questions",
  "Asked",
  "Inbox",
  "Agents",
  "Locks",
  "Transcript",
  "Cluster",
  "Access",
  "Connect",
];
const screens = [
  ...Object.entries(OF_ITEMS).map(([name, route]) => ({ name, route, watchMs: WATCH_MS.items })),
  ...OTHERS.map((name) => ({ name, route: () => name.toLowerCase(), watchMs: WATCH_MS.other })),
].filter(({ name }) => new RegExp(process.argv[2] ?? "").test(name));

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

/** Returns the milliseconds from asking for the page until no part of the screen is still loading. */
async function load(page: Page, url: string) {
  await page.goto(url, { waitUntil: "commit" });
  const loaded = await page.waitForFunction(() => document.querySelector("main:has(.card):not(:has([aria-busy]))") && performance.now());
  const alerts = await page.getByRole("alert").allInnerTexts();
  if (alerts.length) throw new Error(`${url} shows an error: ${alerts}`);
  return Number(await loaded.jsonValue());
}

const printRow = (cells: string[]) => console.log(`| ${cells.join(" | ")} |`);
// A node still tidies up for a while after so many writes. The lowest of several samples leaves that out, and errs against the tab.
const samples: number[][] = [];
while (samples.length < 5) samples.push(await cpuShares(WATCH_MS.other));
const baseline = boards.map((_, i) => Math.min(...samples.map((shares) => shares[i])));
const tabs = await Promise.all(boards.map(() => browser.newPage()));
printRow(["screen", ...boards.map((board) => board.name)]);
printRow(["---", ...boards.map(() => "---")]);
printRow(["no tab", ...baseline.map((share) => `${share.toFixed(1)} %`)]);
for (const { name, route, watchMs } of screens) {
  await Promise.all(tabs.map((tab) => tab.goto("about:blank")));
  const loadMs: number[] = [];
  for (const [i, board] of boards.entries()) loadMs.push(await load(tabs[i], `${board.url}/ui/#/default/${route(board)}`));
  const shares = await cpuShares(watchMs);
  printRow([name, ...shares.map((share, i) => `${loadMs[i].toFixed()} ms, ${Math.max(0, share - baseline[i]).toFixed(1)} %`)]);
}
await Promise.all([browser.close(), ...boards.map((board) => board.stop())]);
