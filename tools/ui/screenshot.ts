// Takes the README's pictures of a real cluster, on which scripted agents work for a minute and a half.
import { setTimeout } from "node:timers/promises";
import { evaluationBoard } from "./evaluation.ts";
import { openTab, operator, origin, shutDown } from "./harness.ts";
import { incidentBoard } from "./incident.ts";

const incident = await incidentBoard("incident");
await incident.call("invalidate", { ref: "findings/database@2", reason: "That log is from staging." }, "verifier");
const work = await evaluationBoard("evaluation");
const working = work(100_000);
await setTimeout(90_000);
const { page } = await openTab(`${origin}/ui/#/evaluation/now`, operator, {
  viewport: { width: 1360, height: 1190 },
  deviceScaleFactor: 1.5,
});
await page.waitForSelector("main:has(.plot):not(:has([aria-busy]))");
await page.screenshot({ path: "dashboard.png" });
await page.setViewportSize({ width: 1360, height: 972 });
await page.goto(`${origin}/ui/#/incident/board?topic=findings/database&ref=findings/database@2`);
await page.waitForSelector("main:has(.record li):not(:has([aria-busy]))");
await page.screenshot({ path: "board.png" });
await working;
await shutDown();
