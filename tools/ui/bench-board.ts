// A node with 100,000 items, for the benchmark.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";

const binary = process.env.UI_BINARY ?? assert.fail("run this with tools/ui.sh");
const ITEMS = 100_000;
const BATCH = 250;
const RUNS = 20;
const HELD = 100;
const ITEMS_PER_SECOND = 10;

export const FIRST_KEY = "claims/report";

const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}-${i}`);

const report = { counts: { usd: 0.002, tokens: 700 } };
const completion = { complete: { result: { score: 0.5 }, report } };

/** Of ten attempts, eight complete their item, one parks it, and one fails and leaves it for later. */
function ending(n: number) {
  if (n % 10 === 0) return { fail: { reason: `400 Bad Request: the prompt has ${8200 + n} tokens`, park: true, report } };
  if (n % 10 === 1) return { fail: { reason: `the model did not answer in ${n % 60} s`, retry_after_ms: 3_600_000, report } };
  return completion;
}

async function startNode() {
  const line = "dev --grpc-addr 127.0.0.1:0 --http-addr 127.0.0.1:0";
  const node = spawn(binary, line.split(" "), { stdio: ["ignore", "pipe", "pipe"] });
  process.on("exit", () => node.kill());
  const url = await new Promise<string>((resolve, reject) => {
    node.on("exit", () => reject(new Error("the node ended at its start")));
    for (const input of [node.stdout, node.stderr])
      createInterface({ input }).on("line", (text) => {
        const found = /http:\/\/[\d.:]+/.exec(text);
        if (found) resolve(found[0]);
      });
  });
  const tasks = `/proc/${node.pid}/task`;
  /** The kernel counts each thread's time on a core in nanoseconds. */
  const cpuMs = () =>
    readdirSync(tasks).reduce((sum, id) => sum + Number.parseInt(readFileSync(`${tasks}/${id}/schedstat`, "utf8"), 10) / 1e6, 0);
  return { url, cpuMs, stop: () => node.kill() && once(node, "exit") };
}

/**
 * Half of the items have had an attempt, which has reported its cost. On a busy board, an agent goes on with the others.
 * Nested items are also one tree: FIRST_KEY has a child for each run, whose children are the run's items.
 */
export async function largeBoard(keys: "flat" | "nested", load: "idle" | "busy") {
  const node = await startNode();
  const call = async (path: string, body: unknown) => {
    const init = { method: "POST", headers: { "Raftboard-Agent": "scout" }, body: JSON.stringify(body) };
    const response = await fetch(`${node.url}/v1/boards/default/${path}`, init);
    const answer = await response.json();
    assert.ok(response.ok && !answer.refused, `${path}: ${JSON.stringify(answer).slice(0, 500)}`);
    return answer;
  };
  const pattern = keys === "flat" ? "claims/*" : "claims/*/**";
  const claim = async (count: number): Promise<{ lease: string }[]> =>
    (await call("claims/batch", { next: pattern, count, ttl_ms: 1_800_000 })).claims;
  const work = async (count: number, end: (n: number) => object) =>
    call("claims/finish", { items: (await claim(count)).map(({ lease }, n) => ({ lease, ...end(n) })) });

  /** Posts items, as the children of a job if `parent` names one. That job then ends. */
  const post = async (names: string[], parent?: string) => {
    const { lease } = parent ? await call("claims", { key: parent, ttl_ms: 1_800_000 }) : { lease: "" };
    for (let first = 0; first < names.length; first += BATCH) {
      const items = names.slice(first, first + BATCH).map((key) => ({ key, value: { prompt: `Grade the answer of ${key}.` } }));
      await call(lease ? `items?lease=${lease}` : "items", { items, child: Boolean(lease) });
    }
    if (lease) await call(`claims/${lease}/complete`, completion.complete);
  };

  if (keys === "flat") await post([FIRST_KEY, ...numbered("claims/job", ITEMS - 1)]);
  else {
    const runs = numbered("claims/run", RUNS);
    await post([FIRST_KEY]);
    await post(runs, FIRST_KEY);
    for (const run of runs) await post(numbered(`${run}/job`, ITEMS / RUNS), run);
  }
  for (let tried = 0; tried < ITEMS / 2; tried += BATCH) await work(BATCH, ending);
  await claim(HELD);

  let isWorking = load === "busy";
  const working = (async () => {
    while (isWorking) await Promise.all([work(1, () => completion), setTimeout(1000 / ITEMS_PER_SECOND)]);
  })();
  const stop = async () => {
    isWorking = false;
    await working;
    await node.stop();
  };
  return { ...node, stop, name: `${keys}, ${load}` };
}

export type LargeBoard = Awaited<ReturnType<typeof largeBoard>>;
