// Lines of plain JavaScript that a newcomer may guess. Each works, or its message has code that works when it is pasted.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { compileFunction } from "node:vm";
import * as raftboard from "raftboard";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode();

const worker = (fn: string) => `await board.post("claims/b", { to: "ann" }); await board.work("claims/b", ${fn}, { untilEmpty: true });`;

const WORKING: [line: string, answer: unknown][] = [
  ['return (await (await raftboard.default.connect(options)).get("draft")).value', 1],
  ['return (await (await raftboard.connect({ ...options, name: "ann" })).request("GET", "/v1/whoami")).principal', "ann"],
  ['return (await board.list("cache/*")).map((row) => row.value)', [1]],
  ['for await (const { key } of board.list("cache/")) return key', "cache/a"],
  ['return board.keys("cache")', ["cache/a"]],
  ['return (await board.history("draft")).length', 1],
  [`const rows = await (async () => board.results("claims/*"))(); ${worker("() => 7")} return (await rows.next()).value.result`, 7],
  ['await board.post("claims/a", 1); return (await (await board.results("claims/*", { waitMs: 1 })).return()).done', true],
  ['const watch = board.watch("cache/"); await board.set("cache/b", 1); return (await watch.next()).value.key', "cache/b"],
  ['const watch = board.watch("claims"); await board.post("claims/b", 1); return (await watch.next()).value.key', "claims/b"],
  [`${worker("() => 7")} return (await (await board.results("claims/*")).next()).value.result`, 7],
  ['for (const hit of await board.search("tides")) return hit.key', "facts/a"],
  [
    'const hits = await board.search("tides"); return [hits.length, hits[0].key, hits.map((hit) => hit.ref)]',
    [1, "facts/a", ["facts/a@1"]],
  ],
  ['return (await board.mutate("cache/n", (n) => n + 1, { default: 0 })).value', 1],
  ['return board.lock("deploy", () => 7, { waitMs: Infinity })', 7],
  [
    `${worker("(job) => { job.progress({ page: 1 }); job.progress(50, 'left'); }")} return (await board.request("GET", "logs", { query: { key: "claims/b" } })).attempts[0].progress`,
    "50 left",
  ],
];

/** The last column is true once the code of the message has run. */
const PASTED: [line: string, proof: string][] = [
  ['await board.set("greeting", value)', 'await board.set("greeting", value)'],
  ['await board.postTo("emails", value)', 'await board.postTo("emails", value)'],
  ['await board.post("emails", value)', '(await board.keys("emails/*")).length === 1'],
  ['await board.post("claims", value)', '(await board.keys("claims/*")).length === 1'],
  ['await board.post("claims/*", value)', '(await board.keys("claims/*")).length === 1'],
  ['await board.add("claims", value)', '(await board.keys("claims/*")).length === 1'],
  ['await board.post("claims/a", 1); await board.post("claims/a", 2)', '(await board.keys("claims/*")).length === 2'],
  ['await board.set("draft", value)', '(await board.get("draft")).value === value'],
  ['await board.put("draft", value)', '(await board.get("draft")).value === value'],
  ['await board.put("cache/new", value)', '(await board.get("cache/new")).value === value'],
  ['await board.set("facts/a", value)', '(await board.get("facts/a")).value === value'],
  ['await board.delete("draft")', '!(await board.get("draft"))'],
  ['await board.del("cache:a")', '!(await board.get("cache/a"))'],
  ['await board.delete("cache/*", { yes: true })', '!(await board.get("cache/a"))'],
  ['await board.mutate("cache/n", (n) => n + 1)', '(await board.get("cache/n")).value === 1'],
  ['await board.incr("draft")', '(await board.get("draft")).value === 2'],
  ['await board.get("cache/*")', "pasted.length === 1"],
  ['await board.delete("cache/")', '!(await board.get("cache/a"))'],
  ['await board.postTo("claims", 1); await board.counts("claims")', "pasted.ready === 1"],
  ['await board.post_to("claims", value)', '(await board.keys("claims/*")).length === 1'],
  ["await board.getJobCounts()", "pasted.ready === 0"],
  ['board.get("draft").value', "pasted === 1"],
  ['(await board.get("draft")) + 1', "pasted === 1"],
];

const TOLD: [line: string, message: string][] = [
  ['raftboard.connect(options).get("draft")', "await connect()"],
  ['await raftboard.connect({ ...options, host: "localhost" })', "connect({ url:"],
  ['board.watch("draft", console.log)', 'for await (const event of board.watch("draft"))'],
  ['board.watch("draft", {}, console.log)', "for await"],
  ['(await board.watch("draft")).on("put", console.log)', "for await"],
  ['for (const row of board.list("cache/*"));', 'await board.list("cache/*")'],
  ['await board.work("emails", () => 1)', 'board.work("emails/*"'],
  ['await board.work("claims", () => 1, { untilEmpty: true })', 'board.work("claims/*"'],
  ['await board.work("claims/emials/*", () => 1, { untilEmpty: true })', "no item matches"],
  ['await board.set("cache:b", 1)', '"cache/b"'],
  ['await raftboard.connect({ ...options, agent: "bob" })', '{ name: "bob" }'],
  ['await board.postTo("claims", 1, { priority: "high" })', "from 0, which is claimed first, to 9"],
  ['await board.mutate("cache/b", (cart) => cart.items.push(1), { default: { items: [] } })', "return the whole value"],
  ['await board.mutate("cache/b", (task) => (task.done = true), { default: {} })', "return the whole value"],
  ['await board.postTo("claims", 1, { attachments: ["a.txt"] })', "board.upload(paths)"],
  ['await board.limit("claims", { concurrency: 1 })', "max_running: 1 "],
  ['await board.postTo("plan", 1)', "give the queue another name"],
  [worker("(job) => job.postTo"), "board.postTo("],
  ['await board.ask("bob", "Now?")', 'to: ["bob"], text: "Now?"'],
  ['await board.set("cache::a b", 1)', '"cache/a-b"'],
  ['await board.post("claims/https://a.test/?p=1", 1)', '"claims/" + createHash('],
  ['await board.work("claims/*", String, { limit: 2 })', "nothing was done, because work has no option limit: a worker"],
  ['await board.set("cache/b", 1, "EX", 60)', "keys do not expire"],
  ['await board.set("cache/b", 1, { ttl: 60 })', "keys do not expire"],
  ['await board.append("facts/b", 1, { as: "ann" })', 'connect({ name: "ann" })'],
  ['await board.mutate("cache/b", (list) => [...list, 1])', "default:"],
  ['await board.mutate("cache/b", (text) => text + "!")', "default:"],
  ['await board.postTo("claims", 1, { attempts: 5 })', "maxAttempts: 5"],
  ['await board.postTo("claims", 1, { delay: 1, attempts: 5, backoff: 1 })', "delayMs; postTo has no option attempts or backoff"],
  ['await board.postTo("claims", 1, { backoff: { type: "exponential" } })', "{ maxAttempts: 5 })`; its pauses double"],
  ['await board.postTo("claims", 1, { removeOnComplete: true })', "keep_done_ms"],
  ['await board.postTo("claims", 1, { timeout: 5 })', "timeLimitMs"],
  ['await board.work("claims/*", String, { untilEmpty: true, limiter: {} })', "rate: { count: 1, per_ms: 1000 }"],
  ['await board.getJobCounts("claims")', 'pattern: "claims/**"'],
  ['await board.postTo("claims", 1, { id: "a" })', "acceptIdentical: true"],
  ['await board.result("claims/a", { timeout: 1 })', "nothing was done, because result has no option timeout"],
  ['await board.list("cache/te")', '"cache/te*"'],
  ['await board.cancel("claims/")', '"claims/ID"'],
  ["if (board.frobnicate) board.frobnicate()", "everyday calls are get(key)"],
  [worker("(job) => job.updateProgress(50)"), "write job.progress(50)"],
  ['await board.post_to("claims", 1)', "board.postTo"],
  ['await board.view("facts/*", { limit_tokens: 100 })', "write limitTokens"],
  [worker("(job) => job.fail"), "new Permanent("],
  ['await board.claim("claims")', '"/release"'],
  [worker("(job) => job.data.to"), "write job.input"],
  [`${worker("() => 7")} for await (const row of board.results("claims/*")) row.value`, "write row.result"],
  ['await board.results("claims").next()', 'for await (const row of board.results("claims/*"))'],
  ['(await board.results("claims/*")).length', "rows.push(row)"],
  ['(await board.results("claims/*"))[0]', "rows.push(row)"],
  ['(await board.results("claims/*")).map(String)', "rows.push(row)"],
  ['for (const row of await board.results("claims/*"));', "rows.push(row)"],
  ['JSON.stringify(await board.results("claims/*"))', "rows.push(row)"],
  ['await board.set("cache/b/c", 1); await board.deleteAll("cache/*")', "such as cache/b/c"],
  ['await board.view("facts/*")', "mine: true"],
  ['await board.postAll(["a", "b"])', "board.postTo"],
  ['await board.post("claims/", 1)', 'board.postTo("claims/"'],
  [worker("({ to }) => to"), "write job.input.to"],
];

/** These run in order on one board. */
const REQUESTED = `status("claims/a") why("claims/a") edit("claims/a") cancel("claims/a") retry("claims/a") pause("claims")
  resume_queue("claims") limit("claims") openQueue("claims") finishQueue("claims") rules() failures("claims") claims() sums() removed()
  claim("claims") logs("claims/a") steps("claims/a") claimBatch("claims") cancel("claims") retry("claims") reopen("claims") purge("claims")
  trace("facts/a") whoRead("facts/a@1") invalidate("facts/a@1") send("all","hi") ask("Now?") waits("claims/a") say("hi")
  inbox() questions() news() who() locks() asked() files() phases() transcript() workers() standings() directory() bids()
  writeFile("a.md","hi") readFile("a.md") broadcast("hi") inbox("ann") assign("claims/a","ann") planDigest() phaseAudit() phaseConflicts() schema() callTool() memory() notice()`.split(
  /\s+/,
);

async function newcomer() {
  const { board, options, warnings } = await freshBoard(node);
  await board.addNamespace("cache/**", "shared");
  await Promise.all([board.set("draft", 1), board.set("cache/a", 1), board.append("facts/a", "tides")]);
  const run = (code: string, pasted?: unknown) => {
    const names = { raftboard, board, options, value: "hello", pasted };
    return compileFunction(`return (async () => { ${code} })()`, Object.keys(names))(...Object.values(names));
  };
  const firstMessage = async (line: string) => {
    await run(line).catch((error: Error) => warnings.push(error.message));
    return warnings[0] ?? assert.fail("there was no message");
  };
  return { run, firstMessage, warnings };
}

describe("a guess", { concurrency: 8, timeout: 120_000 }, () => {
  for (const [line, answer] of WORKING) {
    test(`works: ${line}`, async () => {
      const { run, warnings } = await newcomer();
      assert.deepEqual([await run(line), warnings], [answer, []]);
    });
  }

  for (const [line, proof] of PASTED) {
    test(`gets code to paste: ${line}`, async () => {
      const { run, firstMessage } = await newcomer();
      const message = await firstMessage(line);
      let pasted: unknown;
      for (const [, code] of message.matchAll(/`(\(?await .*?)`/g)) pasted = await run(`return ${code}`);
      assert.ok(await run(`return ${proof}`, pasted), message);
    });
  }

  test("at a method that only other clients have gets a request that works", async () => {
    const { run } = await newcomer();
    await run('await board.post("claims/a", 1); await board.post("claims/b", 1)');
    const failures: string[] = [];
    for (const call of REQUESTED) {
      const message = await run(`board.${call}`).catch(String);
      const code = /`(.*board.request.*)`/.exec(message)?.[1] ?? assert.fail(message);
      await run(code).catch((error: Error) => failures.push(`${code}: ${error}`));
    }
    assert.deepEqual(failures, []);
  });

  for (const [line, expected] of TOLD) {
    test(`is told what to write: ${line}`, async () => {
      const message = await (await newcomer()).firstMessage(line);
      assert.ok(message.includes(expected), message);
    });
  }
});
