// cancel, retry, invalidate, counts and send.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type Board, connect, type Job, Permanent } from "raftboard";
import { freshBoard, raftboard, startNode, startRelay, until } from "./nodes.js";

const node = await startNode();
const quickly = { untilEmpty: true, retryAfterMs: 0, handleSignals: false };
const NONE = { ready: 0, delayed: 0, blocked: 0, held: 0, parked: 0, done: 0, cancelled: 0 };

async function withItems(...names: string[]) {
  const fresh = await freshBoard(node);
  await fresh.board.postAll(names.map((name) => ({ key: `claims/${name}`, value: name })));
  return fresh;
}

/** Runs the items of claims/*, of which some may be parked. */
const drain = (board: Board, fn: (job: Job) => unknown) =>
  board.work("claims/*", fn, quickly).catch((error) => assert.equal(error.code, "stuck"));

function park(): never {
  throw new Permanent("planned");
}

describe("cancel and retry", { concurrency: 4, timeout: 120_000 }, () => {
  test("take a key, a pattern or a list, and a dry run only counts", async () => {
    const { board, warnings } = await withItems("a", "b", "c", "d");
    await board.post("claims/sum", 0, { needs: ["claims/a"] });
    const tried = await board.cancel("claims/*", { dryRun: true, status: "ready" });
    assert.deepEqual([tried.changed, tried.dry_run, await board.counts("claims/*")], [4, true, { ...NONE, ready: 4, blocked: 1 }]);
    const one = await board.cancel("claims/a", { reason: "not needed", dependents: true });
    assert.deepEqual([one.changed, one.dependents, one.left_alone], [1, 1, 0]);
    await assert.rejects(board.result("claims/a"), /not needed.*await board.retry\("claims\/a", { status: "cancelled" }\)/s);
    assert.equal((await board.cancel(["claims/b", "claims/c"])).changed, 2);
    assert.equal((await board.cancel([])).changed, 0);
    assert.deepEqual([await board.counts("claims/*"), warnings], [{ ...NONE, ready: 1, cancelled: 4 }, []]);

    assert.equal((await board.retry("claims/*")).changed, 0);
    assert.match(warnings.join(), /retry found no item to change in claims\/\*/);
    await assert.rejects(board.retry("claims/a"), /pass { status: "cancelled" }/);
    assert.equal((await board.retry("claims/*", { status: ["cancelled", "parked"] })).changed, 4);
  });

  test("refuse what would select other items than the caller means", async () => {
    const { board } = await withItems("a");
    for (const items of [undefined, "", [undefined], { key: "claims/a" }]) await assert.rejects(board.cancel(items as never), TypeError);
    await assert.rejects(board.cancel("claims/*", { status: [] }), /status is empty/);
    await assert.rejects(board.cancel("claims/*", { dry_run: true } as never), /write dryRun/);
    await assert.rejects(board.retry("claims/a", { fromStep: "" }), /fromStep is empty/);
    await assert.rejects(board.cancel("claims/typo"), { code: "not_found" });
    assert.deepEqual(await board.counts("claims/*"), { ...NONE, ready: 1 });
  });

  test("throw after a partial change", async () => {
    const secured = await startNode("secured", ["--init"]);
    const login = /rblogin_\S+/.exec(await raftboard("invite", "ann", `--data-dir=${secured.dir}`))?.[0];
    const token = await raftboard("token", "create", "bob", "--keys=claims/**", `--data-dir=${secured.dir}`);
    const options = { url: secured.url, login, timeoutMs: 60_000 };
    const [ann, bob] = [await connect(options), await connect({ ...options, token })];
    await ann.post("claims/ann", 1);
    await bob.postAll(["claims/bob", "claims/other"].map((key) => ({ key, value: 1 })));
    const refusalOf = async (call: Promise<unknown>) => {
      const { code, details } = await call.then(() => assert.fail("a part has passed for the whole")).catch((error) => error);
      return [code, details?.field, details?.changed];
    };
    assert.equal((await bob.cancel("claims/*", { dryRun: true })).left_alone, 1);
    assert.deepEqual(await refusalOf(bob.cancel("claims/*")), ["not_ready", "left_alone", 2]);
    await ann.cancel("claims/ann");
    assert.deepEqual(await refusalOf(bob.retry("claims/*", { status: "cancelled" })), ["not_ready", "left_alone", 2]);
    await assert.rejects(bob.cancel("**"), { code: "forbidden" });
    assert.deepEqual(await refusalOf(bob.cancel(["claims/other", "claims/typo"])), ["not_ready", "left_alone", 1]);
  });

  test("act once although their answer is lost", async (t) => {
    const { options } = await withItems("a", "b");
    const { url } = await startRelay(t, node, (route, nth) => ["cancel", "retry"].includes(route) && nth === 1 && "lose");
    const lossy = await connect({ ...options, url });
    assert.equal((await lossy.cancel("claims/*")).changed, 2);
    assert.equal((await lossy.retry("claims/*", { status: "cancelled" })).changed, 2);
  });

  test("a cancel names the children that it leaves, or takes them along", async () => {
    const { board, warnings } = await withItems("a", "b");
    const stop = new AbortController();
    const parent = (job: Job) => job.waitFor("w", job.board.post(`claims/part/${job.input}`, 1, { child: true }));
    const working = board.work("claims/*", parent, { signal: stop.signal, handleSignals: false });
    await until(async () => (await board.counts("claims/*")).blocked === 2).finally(() => stop.abort());
    await working;
    assert.deepEqual((await board.cancel("claims/a")).children_left_keys, ["claims/part/a"]);
    assert.equal((await board.cancel("claims/b", { children: true })).children, 1);
    assert.match(warnings.join("\n"), /^cancelling claims\/a leaves 1 children.*claims\/part\/a.*$/);
  });

  test("a retry passes its note on, and keeps or forgets steps", async () => {
    const { board } = await withItems("a");
    const seen: unknown[] = [];
    const job = async (job: Job) => {
      if (job.grant.retried?.note) seen.push(job.grant.retried.note);
      for (const name of ["first", "second"]) await job.step(name, () => seen.push(name));
      park();
    };
    await drain(board, job);
    for (const options of [{ note: "again" }, { fromStep: "second" }, { forgetSteps: true }]) {
      seen.push("retry");
      await board.retry("claims/a", options);
      await drain(board, job);
    }
    const steps = seen.filter((entry) => entry !== "again").join(" ");
    assert.deepEqual([seen[3], steps], ["again", "first second retry retry second retry first second"]);
  });

  test("a retry names the results that it makes outdated, and redoes them", async () => {
    const { board, warnings } = await withItems("part");
    await board.post("claims/sum", 0, { needs: ["claims/part"] });
    let runs = 0;
    await drain(board, () => ++runs);
    assert.deepEqual((await board.retry("claims/part", { status: "done" })).outdated_keys, ["claims/sum"]);
    assert.match(warnings.join(), /leaves 1 items outdated/);
    await board.retry("claims/sum", { outdated: true });
    await drain(board, () => ++runs);
    assert.equal(await board.result("claims/sum"), 4);
    assert.equal((await board.retry("claims/part", { status: "done", dependents: true })).dependents, 1);
  });
});

test("invalidate marks a record and what cites it", async () => {
  const { board } = await freshBoard(node);
  await board.append("facts/a", "flat");
  await board.append("facts/b", "has an edge", { cites: ["facts/a@1"] });
  await board.invalidate("facts/a@1", { reason: "it is round" });
  assert.equal((await board.get("facts/a"))?.invalidated?.reason, "it is round");
  assert.deepEqual((await board.get("facts/b"))?.rests_on_invalidated, ["kv:facts/a@1"]);
  await assert.rejects(board.invalidate("facts/typo"), { code: "not_found" });
});

test("counts takes the name of a queue, and warns if nothing matches", async () => {
  const { board, warnings } = await withItems("a", "deep/b");
  for (const name of ["claims", "claims/", "claims/**"]) assert.deepEqual(await board.counts(name), { ...NONE, ready: 2 });
  await board.addNamespace("deploy", "leased");
  await board.post("deploy", 1);
  for (const key of ["deploy", "claims/a"]) assert.deepEqual([await board.counts(key), warnings], [{ ...NONE, ready: 1 }, []]);
  assert.deepEqual(await board.counts("claims/typo/*"), NONE);
  assert.match(warnings.join(), /no item matches "claims\/typo\/\*"/);
});

test("the name of a queue is not taken for an empty queue", async () => {
  const { board } = await withItems("a");
  await board.postTo("claims/emails", 1);
  const refusal = { code: "bad_request", message: /claims\/emails\/\*\*/ };
  await assert.rejects(board.counts("claims/emails"), refusal);
  for (const partial of [false, true]) await assert.rejects(Array.fromAsync(board.results("claims/emails", { partial })), refusal);
  await board.postTo("claims/a", 1);
  for (const key of ["claims/a", "claims/none"]) assert.deepEqual(await Array.fromAsync(board.results(key, { partial: true })), []);
});

test("send reaches an inbox, warns of an absent name, and names a job's item", async () => {
  const { board, options, warnings } = await withItems("a");
  const bob = await connect({ ...options, name: "bob" });
  const { message } = await bob.send("human", "May I?");
  await board.send([], "Yes.", { replyTo: message, person: true });
  await drain(board, async (job) => [await job.board.send("bob", "Mine."), await board.send("bob", "Nobody's.")]);
  const { messages } = await bob.request("GET", "inbox");
  const rows = messages.map((row: Record<string, unknown>) => [row.text, row.reply_to, row.person, row.from_item]);
  assert.deepEqual(rows, [
    ["Yes.", message, true, undefined],
    ["@bob Mine.", undefined, undefined, "claims/a"],
    ["@bob Nobody's.", undefined, undefined, undefined],
  ]);
  assert.deepEqual((await board.send("bbo", "Hello.")).absent, ["bbo"]);
  assert.match(String(warnings.at(-1)), /nobody called bbo/);
});
