// Traces, with the real OpenTelemetry libraries, without them, and in a bundle.
import assert from "node:assert/strict";
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, test } from "node:test";
import { context, propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import { InMemorySpanExporter, type ReadableSpan, SimpleSpanProcessor, TracerProvider } from "@opentelemetry/sdk-trace";
import { build } from "esbuild";
import type { Board, Job } from "raftboard";
import { execute, freshBoard, raftboard, startNode, startProgram } from "./nodes.js";

const node = await startNode();
const exporter = new InMemorySpanExporter();
context.setGlobalContextManager(new AsyncLocalStorageContextManager());
propagation.setGlobalPropagator(new W3CTraceContextPropagator());
trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
const tracer = trace.getTracer("test");

const REMOTE = { traceparent: "00-11111111111111111111111111111111-2222222222222222-01", tracestate: "acme=a,other=b" };
const spansOf = (traceId: string) => exporter.getFinishedSpans().filter((span) => span.spanContext().traceId === traceId);

/** Returns the id of the new trace. */
function inSpan(name: string, task: () => Promise<unknown>): Promise<string> {
  return tracer.startActiveSpan(name, { root: true }, async (span) => {
    await task().finally(() => span.end());
    return span.spanContext().traceId;
  });
}

/** Each span as its path from the root, with a ! if it has failed. */
function treeOf(traceId: string): string[] {
  const spans = spansOf(traceId);
  const pathOf = (span: ReadableSpan): string => {
    const parent = spans.find((one) => one.spanContext().spanId === span.parentSpanContext?.spanId);
    return `${parent ? `${pathOf(parent)} > ` : ""}${span.name}${span.status.code === SpanStatusCode.ERROR ? "!" : ""}`;
  };
  return spans.map(pathOf).sort();
}

/** Claims all items, and gives the trace context of each by its key. */
async function tracesOn(board: Board): Promise<Record<string, { traceparent?: string; tracestate?: string }>> {
  const traces = new Map<string, object>();
  const note = ({ key, grant: { traceparent, tracestate } }: Job) => void traces.set(key, { traceparent, tracestate });
  await board.work("claims/**", note, { untilEmpty: true });
  return Object.fromEntries(traces);
}

describe("traces", { concurrency: true, timeout: 120_000 }, () => {
  test("a write that posts an item carries the current span", async () => {
    const { board } = await freshBoard(node);
    const traceId = await inSpan("request", async () => {
      await board.set("claims/set", 1);
      await board.request("PUT", "keys/claims/put", { query: { if_version: 0 }, body: 1 });
      await board.request("POST", "txn", { body: { ops: [{ set: { key: "claims/txn", value: 1 } }] } });
    });
    const ids = Object.values(await tracesOn(board)).map(({ traceparent }) => traceparent?.split("-")[1]);
    assert.deepEqual(ids, [traceId, traceId, traceId]);
  });

  test("a run is one trace, and a parent that runs again posts its children once", async () => {
    const { board } = await freshBoard(node);
    const traceId = await inSpan("request", () => board.post("claims/parent", "a secret input"));
    const working = () =>
      board.work(
        "claims/**",
        async (job) => {
          if (job.key !== "claims/parent") return 1;
          await job.step("plan", () => job.step("ask", () => tracer.startSpan("model").end()));
          const fail = () => Promise.reject(new RangeError("a secret message"));
          await job.step("flaky", fail).catch(() => {});
          const named = job.board.post("claims/parts/named", 1, { child: true });
          await job.waitFor("parts", [named, job.board.postTo("claims/parts", 2, { child: true })]);
        },
        { untilEmpty: true },
      );
    assert.deepEqual(treeOf(await inSpan("worker", working)), ["worker"]);
    assert.equal((await board.counts("claims/parts/*")).done, 2);
    const run = "request > run claims/**";
    const firstRun = [
      run,
      `${run} > step plan`,
      `${run} > step plan > step ask`,
      `${run} > step plan > step ask > model`,
      `${run} > step flaky!`,
    ];
    const children = [`${run} > run claims/**`, `${run} > run claims/**`];
    assert.deepEqual(treeOf(traceId), ["request", ...firstRun, ...children, run, `${run} > step flaky!`].sort());
    const spans = spansOf(traceId);
    assert.equal(spans.find(({ name }) => name.startsWith("run"))?.kind, SpanKind.CONSUMER);
    const attributes = { "raftboard.key": "claims/parent", "raftboard.attempt": 1, "raftboard.step": "flaky", "error.type": "RangeError" };
    assert.deepEqual(spans.find(({ name }) => name === "step flaky")?.attributes, attributes);
    assert.doesNotMatch(JSON.stringify(spans.map(({ attributes, events, status }) => [attributes, events, status])), /secret/);
  });

  test("a post outside any span opens one, and a failed attempt is an error", async () => {
    const { board } = await freshBoard(node);
    await board.postTo("claims/asks", 1);
    let traceId = "";
    await board.work(
      "claims/asks/*",
      (job) => {
        traceId = trace.getActiveSpan()?.spanContext().traceId ?? "";
        if (job.attempt === 1) throw new Error("the model is down");
      },
      { untilEmpty: true, retryAfterMs: 0 },
    );
    const post = "post claims/asks/*";
    assert.deepEqual(treeOf(traceId), [post, `${post} > run claims/asks/*`, `${post} > run claims/asks/*!`]);
  });

  test("posts of one tick each keep their own context, whichever call makes them", async () => {
    const { board } = await freshBoard(node);
    const tools = await board.tools();
    const ways = [
      (key: string) => board.post(key, 1),
      (key: string) => board.postAll([{ key, value: 1 }]),
      (key: string) => board.request("POST", "items", { body: { key, value: 1 } }),
      async (key: string) => tools.bb_post?.execute({ items: [{ key, text: "1" }] }),
    ];
    const keys = Array.from({ length: 200 }, (_, i) => `claims/${i}`); // More than the client sends at once.
    const ids = await Promise.all(keys.map((key, i) => inSpan("request", async () => ways[i % ways.length]?.(key))));
    const traces = await tracesOn(board);
    assert.deepEqual(
      keys.map((key) => traces[key]?.traceparent?.slice(3, 35)),
      ids,
    );
  });

  test("the jobs of a batch stay in their own traces", async () => {
    const { board } = await freshBoard(node);
    const ids = await Promise.all(["a", "b", "c"].map((name) => inSpan(name, () => board.post(`claims/in/${name}`, name))));
    await board.workBatch(
      "claims/in/*",
      (jobs) => jobs.map((job) => job.step("pass", () => job.board.post(`claims/out/${job.input}`, 1))),
      { size: 3, untilEmpty: true },
    );
    await board.work("claims/out/*", () => 1, { untilEmpty: true });
    const deepest = (name: string) => `${name} > run claims/in/* > step pass > run claims/out/*`;
    assert.deepEqual(
      ids.map((id) => treeOf(id).slice(3)),
      ["a", "b", "c"].map((name) => [deepest(name)]),
    );
  });

  test("the state and the decision of the sampler travel on", async () => {
    const { board } = await freshBoard(node);
    const unsampled = { ...REMOTE, traceparent: `00-${"3".repeat(32)}-${"4".repeat(16)}-00` };
    await context.with(propagation.extract(ROOT_CONTEXT, unsampled), () => board.post("claims/a", 1));
    await board.work("claims/a", (job) => job.board.post("claims/b", 1), { untilEmpty: true });
    const { traceparent = "", tracestate } = (await tracesOn(board))["claims/b"] ?? {};
    assert.match(traceparent, /^00-3{32}-(?!4{16})\w{16}-00$/);
    assert.equal(tracestate, REMOTE.tracestate);
    assert.deepEqual(spansOf("3".repeat(32)), []);
  });

  test("a malformed state keeps no post from working", async (t) => {
    const { board, env } = await freshBoard(node);
    const ids = { traceId: "1".repeat(32), spanId: "2".repeat(16), traceFlags: 1 };
    const traceState = { serialize: () => "Upper=1,acme=a,other=€" } as never;
    await context.with(trace.setSpanContext(ROOT_CONTEXT, { ...ids, traceState }), () => board.post("claims/a", 1));
    const stray = { RAFTBOARD_BATCH_ITEM: "claims/a", TRACEPARENT: REMOTE.traceparent, TRACESTATE: "not a list" };
    const code = `await board.post("claims/b", 1)`;
    assert.deepEqual(await startProgram(t, { ...stray, ...env }, code).exit, [0, null]);
    const traces = await tracesOn(board);
    assert.deepEqual(traces["claims/a"], { traceparent: REMOTE.traceparent, tracestate: "acme=a" });
    assert.deepEqual(traces["claims/b"], { traceparent: REMOTE.traceparent, tracestate: undefined });
  });

  test("without OpenTelemetry a job passes its item's context on, and other posts have none", async (t) => {
    const { board, env } = await freshBoard(node);
    await board.request("POST", "items", { body: { key: "claims/a", value: 1 }, headers: REMOTE });
    const code = `await board.work("claims/a", async (job) => [await job.board.post("claims/b", 1), await board.post("claims/c", 1)], { untilEmpty: true });
      await board.post("claims/d", 1)`;
    assert.deepEqual(await startProgram(t, env, code).exit, [0, null]);
    assert.deepEqual(await tracesOn(board), {
      "claims/b": REMOTE,
      "claims/c": REMOTE,
      "claims/d": { traceparent: undefined, tracestate: undefined },
    });
  });

  test("a program that raftboard work has started passes its item's context on, also to another board", async () => {
    const [{ board, options }, other] = [await freshBoard(node), await freshBoard(node)];
    await board.request("POST", "items", { body: { key: "claims/a", value: 1 }, headers: REMOTE });
    const code = `import { connect } from "${import.meta.resolve("raftboard")}";
      await (await connect(${JSON.stringify(other.options)})).post("claims/b", 1)`;
    await raftboard(
      `--endpoints=${node.grpc}`,
      `--board=${options.board}`,
      "work",
      "claims/*",
      "--until-empty",
      "--",
      process.execPath,
      "--input-type=module",
      "-e",
      code,
    );
    assert.deepEqual(await tracesOn(other.board), { "claims/b": REMOTE });
  });

  test("a bundle needs nothing, and finds the OpenTelemetry that is bundled with it", async () => {
    const job = `import { connect } from "raftboard";
      const board = await connect();
      await board.post("claims/a", 1);
      await board.work("claims/*", (job) => job.step("one", () => 1), { untilEmpty: true });
      console.log("done");`;
    const setup = `import { trace } from "@opentelemetry/api";
      import { TracerProvider } from "@opentelemetry/sdk-trace";
      const printer = { onStart() {}, onEnd: (span) => console.log(span.name) };
      trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [printer] }));`;
    const run = async (contents: string) => {
      const bundle = await build({
        stdin: { contents, resolveDir: process.cwd() },
        bundle: true,
        minify: true,
        platform: "node",
        format: "esm",
        write: false,
        metafile: true,
      });
      assert.deepEqual(bundle.warnings, []);
      const file = join(mkdtempSync(join(tmpdir(), "bundle-")), "worker.mjs");
      writeFileSync(file, bundle.outputFiles[0]?.text ?? "");
      const { env } = await freshBoard(node);
      const { stdout } = await execute(process.execPath, [file], { env: { ...env, RAFTBOARD_TIMEOUT: "60s" } });
      return { stdout, hasLibrary: Object.keys(bundle.metafile.inputs).some((name) => name.includes("opentelemetry")) };
    };
    assert.deepEqual(await run(job), { stdout: "done\n", hasLibrary: false });
    assert.deepEqual(await run(setup + job), { stdout: "post claims/a\nstep one\nrun claims/*\ndone\n", hasLibrary: true });
  });
});
