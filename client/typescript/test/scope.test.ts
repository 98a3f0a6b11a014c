// The option scope, on a secured node and on one without authentication.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { type Board, type ConnectOptions, connect, type Job } from "raftboard";
import { freshBoard, raftboard, startNode, until } from "./nodes.js";

const [secured, open] = await Promise.all([startNode("n0", ["--init"]), startNode()]);
const [cacert, cert, keyFile] = ["ca.crt", "node.crt", "node.key"].map((name) => `${secured.dir}/tls/${name}`);
const PATTERN = "jobs/*/**";
const SCOPED = { scope: "studies/{group}/**", untilEmpty: true, maxAttempts: 1 };
const tokenFor = (...args: string[]) => raftboard("token", "create", ...args, `--data-dir=${secured.dir}`);
const token = await tokenFor("worker");

async function fill(operator: Board): Promise<void> {
  await operator.addNamespace("jobs/**", "leased");
  await operator.addNamespace("studies/**", "append");
  for (const group of ["acme", "bolt"]) await operator.append(`studies/${group}/tides`, `the tides, as ${group} sees them`);
}

async function securedBoard(more: ConnectOptions = {}) {
  const warnings: string[] = [];
  const name = `test-${randomUUID().slice(0, 8)}`;
  const options = { url: secured.url, board: name, cacert, timeoutMs: 60_000, warn: (text: string) => warnings.push(text) };
  const operator = await connect({ ...options, cert, keyFile });
  await operator.request("POST", "/v1/boards", { body: { board: name } });
  await fill(operator);
  return { operator, worker: await connect({ ...options, token, ...more }), options, warnings };
}

/** Runs the jobs, and throws what one of them has thrown. */
async function work(worker: Board, fn: (job: Job) => unknown, options = {}): Promise<void> {
  await worker.work(PATTERN, fn, { ...SCOPED, ...options }).catch((error) => assert.fail(error.details?.parked?.[0]?.reason ?? error));
}

async function assertConfined(operator: Board, worker: Board): Promise<void> {
  for (const group of ["acme", "bolt"]) await operator.post(`jobs/${group}/ask`, group);
  const job = async ({ board, input: own }: Job) => {
    const other = own === "acme" ? "bolt" : "acme";
    assert.match(String((await board.get(`studies/${own}/tides`))?.value), /the tides/);
    await board.append(`studies/${own}/more`, "calm");
    const calls = [
      () => board.get(`studies/${other}/tides`),
      async () => await board.list(`studies/${other}/**`),
      () => board.append(`studies/${other}/more`, "rough"),
      () => board.post(`jobs/${other}/more`, 1),
      () => board.result(`jobs/${other}/ask`),
      async () => await board.follow(`jobs/${other}/ask`),
      () => board.request("GET", `keys/studies/${other}/tides`),
      () => board.lock("draft", () => {}),
    ];
    for (const call of calls) await assert.rejects(call(), { code: "forbidden" }, String(call));
    const tools = await board.tools();
    const texts = [await tools.bb_search?.execute({ query: "tides" }), JSON.stringify(await board.search("tides"))];
    for (const text of texts) assert.deepEqual([text?.includes(`${own} sees`), text?.includes(other)], [true, false], text);
    assert.doesNotMatch(String(await tools.bb_get?.execute({ key: `studies/${other}/tides` })), /sees them/);
    await tools.bb_append?.execute({ key: `studies/${own}/model`, content: "a note", summary: "a note" });
  };
  await work(worker, job, { concurrency: 2 });
  assert.equal((await operator.keys("studies/*/model")).length, 2);
}

describe("scoped jobs", { timeout: 120_000 }, () => {
  test("job.board and its tools reach only the job's group, under a token", async () => {
    const { operator, worker } = await securedBoard();
    await assertConfined(operator, worker);
  });

  test("so they do if the worker has a certificate and names an agent", async () => {
    const { operator, options } = await securedBoard();
    await assertConfined(operator, await connect({ ...options, cert, keyFile, agent: "shared" }));
  });

  test("so they do without authentication", async () => {
    const { board } = await freshBoard(open);
    await fill(board);
    await assertConfined(board, board);
  });

  test("children, questions, waits and pieces work, and a parent that runs again posts nothing twice", async () => {
    const { operator, worker, options, warnings } = await securedBoard();
    await operator.post("jobs/acme/run", "parent");
    const working = work(worker, async (job) => {
      if (job.input !== "parent") return `${job.input} is done`;
      await job.step("plan", () => job.emit("planned"));
      const children = [
        job.board.postTo("jobs/acme/parts", "a", { child: true }),
        job.board.postTo("jobs/acme/parts", "b", { child: true, name: "b" }),
      ];
      const parts = Object.values(await job.waitFor("parts", children));
      const answers = await job.waitFor("approval", job.board.post("jobs/acme/approval", "send it?", { ask: "ann" }));
      await job.sleep("rest", 1);
      return [...parts, answers["jobs/acme/approval"]];
    });
    const ann = await connect({ ...options, token: await tokenFor("ann") });
    await until(() => operator.get("jobs/acme/approval"));
    await ann.answer("jobs/acme/approval", "yes");
    await working;
    assert.deepEqual(await operator.result("jobs/acme/run"), ["a is done", "b is done", "yes"]);
    assert.equal((await operator.counts("jobs/acme/parts/*")).done, 2);
    assert.deepEqual(
      warnings.filter((text) => !text.includes("ann")),
      [],
    );
  });

  test("a wait gets no result from beyond the scope", async () => {
    const { operator, worker } = await securedBoard();
    for (const group of ["acme", "bolt"]) await operator.post(`jobs/${group}/done`, 1);
    await operator.work(PATTERN, (job) => job.key, { untilEmpty: true });
    const beyond = ["jobs/bolt/done", "jobs/**", ["jobs/acme/done", "jobs/*/done"], "jobs/acme-2/done"];
    await operator.postAll([...beyond, ["jobs/acme/done", "jobs/acme/d*"]].map((value, i) => ({ key: `jobs/acme/${i}`, value })));
    const job = async ({ board, input }: Job<string>) => Object.values(await board.waitFor("it", input, { timeoutMs: 0, partial: true }));
    await assert.rejects(worker.work(PATTERN, job, SCOPED), { code: "stuck" });
    for (const i of beyond.keys()) await assert.rejects(operator.result(`jobs/acme/${i}`), /beyond its scope/);
    assert.deepEqual(await operator.result(`jobs/acme/${beyond.length}`), ["jobs/acme/done"]);
  });

  test("a job gets no files of a prerequisite beyond the scope", async () => {
    const { operator, worker } = await securedBoard();
    const groups = ["acme", "bolt", "common"];
    for (const group of groups) await operator.post(`jobs/${group}/files`, 1);
    await operator.work(PATTERN, (job) => writeFileSync(`${job.outputDir}/brief`, job.key), { untilEmpty: true });
    for (const group of groups) await operator.post(`jobs/acme/from-${group}`, group, { needs: [`jobs/${group}/files`] });
    const job = ({ input, inputDir }: Job<string>) => readFileSync(`${inputDir}/needs/jobs/${input}/files/brief`, "utf8");
    await assert.rejects(worker.work(PATTERN, job, { ...SCOPED, scope: "jobs/common/*" }), { code: "stuck" });
    await assert.rejects(operator.result("jobs/acme/from-bolt"), /files of jobs\/bolt\/files.*scope/);
    for (const group of ["acme", "common"]) assert.equal(await operator.result(`jobs/acme/from-${group}`), `jobs/${group}/files`);
  });

  test("a trigger's copy from beyond the scope is withheld", async () => {
    const { operator, worker, warnings } = await securedBoard();
    await operator.addTrigger("check", { on: "studies/**", post: "jobs/acme/" });
    writeFileSync("deal.txt", "the price");
    const attachments = await operator.upload("deal.txt");
    for (const group of ["acme", "bolt"]) {
      await operator.append(`studies/${group}/plan`, `the plan of ${group}`);
      await operator.request("POST", `append/studies/${group}/file`, { query: { envelope: true }, body: { value: "a file", attachments } });
    }
    const seen: Record<string, unknown> = {};
    const job = ({ input, grant }: Job) => {
      assert.doesNotMatch(JSON.stringify(grant), /of bolt/);
      const { key, value, withheld } = input as { key: string; value?: string; withheld?: true };
      seen[key] = value ?? withheld;
    };
    await assert.rejects(work(worker, job), /needs the files of studies\/bolt\/file, which its scope/);
    assert.deepEqual(seen, { "studies/acme/plan": "the plan of acme", "studies/acme/file": "a file", "studies/bolt/plan": true });
    assert.match(warnings.join(), /studies\/bolt\/plan lies beyond/);
  });

  test("the everyday calls and tools work within the scope", async () => {
    const { operator, worker } = await securedBoard();
    await operator.addNamespace("drafts/**", "shared");
    await operator.post("jobs/acme/run", "parent");
    const job = async ({ board, input }: Job) => {
      if (input !== "parent") return input;
      const changes = await board.watch("drafts/acme/*");
      await board.mutate("drafts/acme/a", (old) => old + 1, { default: 0 });
      assert.equal((await changes.next()).value.value, 1);
      assert.equal((await board.history("drafts/acme/a")).length, 1);
      assert.match(await board.view("studies/acme/**"), /acme sees/);
      assert.ok(await board.prompt());
      writeFileSync("paper.txt", "calm");
      const key = await board.postTo("jobs/acme/parts", "a", { attachments: await board.upload("paper.txt") });
      assert.equal((await board.download(key, mkdtempSync("files-"))).length, 1);
      assert.equal(await board.postAndWait("jobs/acme/parts", "b"), "b");
      assert.equal((await Array.fromAsync(board.results("jobs/acme/parts/*", { waitMs: 60_000 }))).length, 2);
      const tools = await board.tools();
      await tools.bb_post?.execute({ to: "jobs/acme/asked", items: [{ text: "c" }] });
      assert.equal((await board.keys("jobs/acme/asked/*")).length, 1);
      assert.match(String(await tools.bb_view?.execute({ patterns: ["studies/acme/**"] })), /acme sees/);
      return board.deleteAll("drafts/acme/*");
    };
    await work(worker, job, { scope: ["studies/{group}/**", "drafts/{group}/**"], concurrency: 2 });
    assert.equal(await operator.result("jobs/acme/run"), 1);
  });

  test("the credential ends with the lease, and a cost that comes later still arrives", async () => {
    const { operator, worker } = await securedBoard();
    await operator.post("jobs/acme/a", 1);
    let late: unknown;
    await work(worker, async (job) => {
      await job.board.get("studies/acme/tides");
      await operator.cancel(job.key);
      await until(() => job.signal.aborted);
      late = await job.board.get("studies/acme/tides").catch((error) => error.code);
      job.count("usd", 0.25);
    });
    assert.equal(late, "no_lease");
    assert.match(JSON.stringify(await operator.request("GET", "logs", { query: { key: "jobs/acme/a" } })), /"usd":0\.25/);
  });

  test("a scoped worker refuses the tools of the outer client, in whichever context they are called", async () => {
    const { operator, worker, options } = await securedBoard({ agent: "shared" });
    const search = async (board: Board) => {
      const tools = await board.tools();
      return async () => tools.bb_search?.execute({ query: "tides" });
    };
    const [outer, second] = [await search(worker), await search(await connect({ ...options, token, agent: "second" }))];
    const outsideJobs = AsyncLocalStorage.snapshot();
    const ways: Record<string, () => Promise<unknown>> = {
      early: outer,
      late: () => worker.tools(),
      second,
      limiter: () => outsideJobs(outer),
    };
    await operator.postAll(Object.keys(ways).map((name) => ({ key: `jobs/acme/${name}`, value: name })));
    await assert.rejects(
      worker.work<string>(PATTERN, (job) => ways[job.input]?.(), SCOPED),
      { code: "stuck" },
    );
    for (const name of Object.keys(ways)) await assert.rejects(operator.result(`jobs/acme/${name}`), /Permanent: .*job\.board\.tools/);
    assert.match(String(await outer()), /bolt sees/);
  });

  test("a program that raftboard work has started is confined too, and its token needs no TLS", async () => {
    const { board, options } = await freshBoard(open);
    await fill(board);
    await board.addNamespace("parts/**", "leased");
    await board.post("jobs/acme/run", 1);
    const code = `import { connect } from "${import.meta.resolve("raftboard")}";
      const board = await connect();
      await connect({ url: "http://node.invalid" }); // It sends nothing, and refuses any other token.
      const answers = await board.waitFor("part", board.postTo("parts/acme", 1, { child: true }));
      const read = (group) => board.get("studies/" + group + "/tides").then(() => "read", (error) => error.code);
      console.log(JSON.stringify([await read("acme"), await read("bolt"), ...Object.values(answers)]));`;
    const command = [
      "work",
      PATTERN,
      `--scope=${SCOPED.scope}`,
      "--scope=parts/{group}/**",
      "--until-empty",
      "--",
      process.execPath,
      "--input-type=module",
      "-e",
      code,
    ];
    const stop = new AbortController();
    const parts = board.work("parts/**", () => "part", { signal: stop.signal });
    await raftboard(`--endpoints=${open.grpc}`, `--board=${options.board}`, ...command).finally(() => stop.abort());
    await parts;
    assert.match(JSON.stringify(await board.result("jobs/acme/run")), /read\W+forbidden\W+part/);
  });

  test("a wrong scope stops the worker before it claims", async () => {
    const { operator, worker, options } = await securedBoard();
    await operator.post("jobs/acme/a", 1);
    const narrow = await connect({ ...options, token: await tokenFor("narrow", "--keys=jobs/**") });
    await assert.rejects(
      worker.work(PATTERN, () => 1, { scope: "studies/{customer}/**" }),
      { code: "bad_request", message: /\{group\}/ },
    );
    await assert.rejects(
      worker.work("jobs/acme/**", () => 1, SCOPED),
      { code: "bad_request" },
    );
    await assert.rejects(
      narrow.work(PATTERN, () => 1, SCOPED),
      { code: "forbidden" },
    );
    for (const scope of [true, null])
      await assert.rejects(
        worker.work(PATTERN, () => 1, { scope: scope as never }),
        /a pattern or a list/,
      );
    await assert.rejects(
      worker.workBatch(PATTERN, () => [], { ...SCOPED, size: 2 }),
      /use board\.work/,
    );
    await work(narrow, (job) => assert.equal(job.attempt, 1), { scope: [] });
  });

  test("jobs share their worker's connections", async () => {
    const { operator, worker } = await securedBoard();
    await operator.postAll(Array.from({ length: 100 }, (_, i) => ({ key: `jobs/c${i}/ask`, value: `studies/c${i}/note` })));
    const sockets = new Set<unknown>();
    const note = (message: unknown) => sockets.add((message as { request: { socket: unknown } }).request.socket);
    subscribe("http.client.response.finish", note);
    await work(worker, (job) => Promise.all([1, 2].map((n) => job.board.append(String(job.input), n))), {
      scope: ["studies/{group}/**", "facts/*"],
    });
    unsubscribe("http.client.response.finish", note);
    assert.equal((await operator.list("studies/*/note")).length, 200);
    assert.ok(sockets.size > 0 && sockets.size < 20, `${sockets.size} connections`);
  });
});
