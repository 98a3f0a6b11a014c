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
  ['await board.mutate("count", () => value, { default: "" })', 'await board.set("count", value)'],
  ['await board.post("claims/a", 1); await board.post("claims/a", 2)', '(await board.keys("claims/*")).length === 2'],
  ['await board.set("draft", value)', '(await board.get("draft")).value === value'],
  ['await board.set("facts/a", value)', '(await board.get("facts/a")).value === value'],
  ['await board.delete("draft")', '!(await board.get("draft"))'],
  ['await board.delete("cache/*", { yes: true })', '!(await board.get("cache/a"))'],
  ['await board.mutate("cache/n", (n) => n + 1)', '(await board.get("cache/n")).value === 1'],
  ['board.get("draft").value', "pasted === 1"],
  ['(await board.get("draft")) + 1', "pasted === 1"],
];

const TOLD: [line: string, message: string][] = [
  ['raftboard.connect(options).get("draft")', "await connect()"],
  ['board.watch("draft", console.log)', 'for await (const event of board.watch("draft"))'],
  ['board.watch("draft", {}, console.log)', "for await"],
  ['(await board.watch("draft")).on("put", console.log)', "for await"],
  ['for (const row of board.list("cache/*"));', 'await board.list("cache/*")'],
  ['await board.work("emails", () => 1)', 'board.addNamespace("emails/**", "leased")'],
  ['await board.work("claims", () => 1, { untilEmpty: true })', "claims/**"],
  ['await board.work("claims/emials/*", () => 1, { untilEmpty: true })', "no item matches"],
  ['await board.set("cache:b", 1)', "joined by /"],
  ['await raftboard.connect({ ...options, agent: "bob" })', '{ name: "bob" }'],
  ['await board.postTo("claims", 1, { priority: "high" })', "from 0, which is claimed first, to 9"],
  ['await board.mutate("cache/b", (cart) => cart.items.push(1), { default: { items: [] } })', "return the whole value"],
  ['await board.mutate("cache/b", (task) => (task.done = true), { default: {} })', "return the whole value"],
  ['await board.postTo("claims", 1, { attachments: ["a.txt"] })', "board.upload(paths)"],
  ['await board.postTo("plan", 1)', "give the queue another name"],
  [worker("(job) => job.postTo"), "write job.board.postTo"],
  ['await board.post("claims/https://a.test/?p=1", 1)', "hash"],
  ['await board.set("cache/b", 1, "EX", 60)', "its options are an object"],
  ['await board.mutate("cache/b", (list) => [...list, 1])', "default:"],
  ['await board.mutate("cache/b", (text) => text + "!")', "default:"],
  ['await board.result("claims/a", { timeout: 1 })', "nothing was done, because result has no option timeout"],
  ['await board.list("cache/te")', '"cache/te*"'],
  ['await board.get("cache/*")', 'board.list("cache/*")'],
  ['await board.history("cache/*")', "board.keys(pattern)"],
  ['await board.post("claims/*", 1)', "board.keys(pattern)"],
  ['await board.getJobCounts("claims/*")', "counts(pattern)"],
  ['await board.send("claims", { to: "ann" })', "board.postTo"],
  ['await board.invalidate("draft", "wrong")', "an object with any of reason"],
  ['await board.incr("draft")', "everyday calls are get(key)"],
  ['await board.postTo("claims", 1, { attempts: 5 })', "postTo has no option attempts: it takes "],
  ['await board.work("claims/*", String, { rideOutMs: 1 })', "retryForMs"],
  ["if (board.frobnicate) board.frobnicate()", "everyday calls are get(key)"],
  ['await board.view("facts/*", { limit_tokens: 100 })', "write limitTokens"],
  [worker("(job) => job.fail"), "Permanent parks the item"],
  [worker("(job) => job.data.to"), "a job has no member data: it has key"],
  [`${worker("() => 7")} for await (const row of board.results("claims/*")) row.value`, "write row.result"],
  ['await board.results("claims").next()', "claims/**"],
  ['(await board.results("claims/*")).length', "rows.push(row)"],
  ['(await board.results("claims/*"))[0]', "rows.push(row)"],
  ['(await board.results("claims/*")).map(String)', "rows.push(row)"],
  ['for (const row of await board.results("claims/*"));', "rows.push(row)"],
  ['JSON.stringify(await board.results("claims/*"))', "rows.push(row)"],
  ['await board.set("cache/b/c", 1); await board.deleteAll("cache/*")', "such as cache/b/c"],
  ['await board.view("facts/*")', "mine: true"],
  ['await board.postAll(["a", "b"])', "board.postTo"],
  [worker("({ to }) => to"), "write job.input.to"],
];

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

  for (const [line, expected] of TOLD) {
    test(`is told what to write: ${line}`, async () => {
      const message = await (await newcomer()).firstMessage(line);
      assert.ok(message.includes(expected), message);
    });
  }
});
