// An evaluation of 3,000 prompts in full swing, for pictures.
import { createHash } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { newBoard, traceback } from "./boards.ts";

const TASKS = ["parses ISO dates", "merges two sorted lists", "finds the longest palindrome", "validates an IBAN"];
const SUITES: Record<string, [count: number, prompt: (i: number) => string]> = {
  math: [1500, (i) => `A train covers ${120 + i} km in ${2 + (i % 5)} hours. What is its mean speed?`],
  code: [1000, (i) => `Write a function that ${TASKS[i % TASKS.length]}.`],
  vision: [500, (i) => `How many people are in photo ${4000 + i}?`],
};

function failureOf(n: number) {
  if (n % 37 === 5) return { reason: traceback("KeyError: 'score'"), park: true };
  if (n % 61 === 9) return { reason: `400 Bad Request: the prompt has ${8200 + n} tokens, and the limit is 8192`, park: true };
  if (n % 29 === 3) return { reason: `the model did not answer within ${30 + (n % 7)} s`, retry_after_ms: 90_000 };
  return undefined;
}

/** Returns a function that lets scripted agents work on the board for some time. */
export async function evaluationBoard(name: string) {
  const { call, post, claim, finish } = await newBoard(name);
  await post(["fetch-dataset", "build-grader"]);
  for (const item of ["fetch-dataset", "build-grader"]) await finish(item, "setup", "complete", { result: "ok" });
  await post(["start-sandbox"], { needs: ["claims/fetch-dataset", "claims/build-grader"] });
  for (const [suite, [count, prompt]] of Object.entries(SUITES)) {
    const items = Array.from({ length: count }, (_, i) => ({
      key: `claims/${suite}-${createHash("sha256").update(`${suite}${i}`).digest("hex").slice(0, 12)}`,
      value: { prompt: prompt(i), model: i % 2 ? "small" : "large" },
      needs: suite === "code" ? ["claims/start-sandbox"] : undefined,
    }));
    while (items.length) await call("items", { items: items.splice(0, 250) });
  }
  await post(["report"], { after: ["claims/math-*", "claims/code-*", "claims/vision-*"], needs: ["claims/build-grader"], for: "writer" });
  await post(["publish"], { needs: ["claims/report"] });
  await finish("start-sandbox", "setup", "complete", { result: "ok" });
  await call("queues", { pattern: "claims/vision-*", paused: true, reason: "the image host is down" });
  await call("queues", { pattern: "claims/code-*", max_running: 8 });
  await call("queues", { pattern: "claims/math-*", rate: { count: 1200, per_ms: 60_000 } });
  await call("items/cancel", { pattern: "claims/vision-f*", reason: "duplicates" });
  await post(["warm-cache"]);
  await claim("warm-cache", "setup", 900_000);

  let attempts = 0;
  const work = async (agent: string, next: string, pauseMs: number, end: number) => {
    for (;;) {
      const { lease } = await call("claims", { next, ttl_ms: 600_000, time_limit_ms: 900_000 }, agent);
      if (Date.now() > end) return;
      await setTimeout(pauseMs * (1 + 0.4 * Math.sin(Date.now() / 6000)));
      const failure = failureOf(attempts++);
      const result = { score: ((attempts * 37) % 100) / 100, tokens: 180 + ((attempts * 53) % 400) };
      await call(`claims/${lease}/${failure ? "fail" : "complete"}`, failure ?? { result }, agent);
    }
  };
  return (ms: number) =>
    Promise.all(
      ["gpu-1", "gpu-2", "gpu-3", "laptop"].map((agent, i) =>
        work(agent, i % 2 ? "claims/code-*" : "claims/math-*", 200 + 90 * i, Date.now() + ms),
      ),
    );
}
