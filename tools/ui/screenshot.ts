// Takes the README's picture of a real cluster, on which scripted agents work for a minute.
import { setTimeout } from "node:timers/promises";
import { numbered, researchBoard } from "./boards.ts";
import { openTab, operator, origin, shutDown } from "./harness.ts";

const board = await researchBoard("research");
const pages = numbered("page", 250);
await board.post(pages);
const { page } = await openTab(`${origin}/ui/#/research/now`, operator, { viewport: { width: 1280, height: 806 }, deviceScaleFactor: 1.5 });
const hold = async (item: string, agent: string, ttl: number) => {
  await board.post([item]);
  await board.claim(item, agent, ttl);
};
await hold("crawl-vendor-docs", "scout-3", 90_000);
for (let end = Date.now() + 60_000, i = 0; Date.now() < end; i++) {
  await Promise.all([board.finish(pages[i], "scout-1", "complete", {}), setTimeout(340 + 140 * Math.sin(i / 11))]);
  if (i === 70) await board.post(numbered("filing", 50));
  if (i === 90) await hold("summarise-interviews", "writer", 120_000);
}
await page.screenshot({ path: "dashboard.png" });
await shutDown();
