// The option input, with the real zod. The lint step checks the lines about types.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Board, InputSchema, Job, WorkOptions } from "raftboard";
import { z } from "zod";
import { freshBoard, resultsOf, startNode } from "./nodes.js";

const node = await startNode();
const Ask = z.object({ question: z.string(), depth: z.number().default(1), sources: z.array(z.object({ url: z.url() })).optional() });
const results = async (board: Board) => (await resultsOf(board)).map((row) => row.result);

export function typesOfInputs(board: Board, options: WorkOptions): void {
  void board.work("claims/*", (job) => job.input.depth satisfies number, { input: Ask });
  void board.work("claims/*", (job) => job.input satisfies Date, { ...options, input: z.string().transform((text) => new Date(text)) });
  void board.workBatch("claims/*", (jobs) => jobs.map((job) => job.input.question satisfies string), { input: Ask, size: 2 });
  void board.work<string>("claims/*", (job) => job.input.length, options);
  // @ts-expect-error The schema has no such member.
  void board.work("claims/*", (job) => job.input.answer, { input: Ask });
  // @ts-expect-error The schema has no such member.
  void board.workBatch("claims/*", (jobs) => jobs.map((job) => job.input.answer), { input: Ask, size: 2 });
  // @ts-expect-error The function wants another input.
  void board.work("claims/*", (job: Job<string>) => job.input, { input: Ask });
}

describe("typed inputs", { concurrency: true, timeout: 120_000 }, () => {
  test("a job gets the parsed input, and a misfit is parked at once until it is corrected", async () => {
    const { board, command } = await freshBoard(node);
    await board.post("claims/a", { question: "why" });
    await board.post("claims/b", { question: "how", sources: [{ url: "https://example.com" }, { url: 7 }] });
    const work = () => board.work("claims/*", (job) => job.input, { input: Ask, untilEmpty: true });
    await assert.rejects(work(), (error: { details: { summary: object } }) => {
      assert.partialDeepStrictEqual(error.details.summary, { done: 1, failed: 1 });
      return true;
    });
    await assert.rejects(board.result("claims/b"), /input\.sources\[1\]\.url: .*expected string.*raftboard edit/);
    await command("edit", "claims/b", '--value={"question":"how","depth":2}');
    await board.retry("claims/b");
    await work();
    assert.deepEqual(await results(board), [
      { question: "why", depth: 1 },
      { question: "how", depth: 2 },
    ]);
  });

  test("a reason with a thousand issues keeps its fix", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", Array(1000).fill(1));
    const input = z.array(z.string("is no text ".repeat(50)));
    await assert.rejects(
      board.work("claims/*", () => 1, { input, untilEmpty: true }),
      { code: "stuck" },
    );
    await assert.rejects(board.result("claims/a"), /input\[0\]: is no text.*and 997 more; correct it .* retry the item/);
  });

  test("a misfit leaves its batch, also under an asynchronous schema", async () => {
    const { board } = await freshBoard(node);
    await board.set("draft", ["ann", "cy"]);
    await board.postAll(["ann", "bob", "cy"].map((name) => ({ key: `claims/${name}`, value: { name } })));
    const isKnown = async (name: string) => (await board.get<string[]>("draft"))?.value.includes(name);
    const input = z.object({ name: z.string().refine(isKnown, "is unknown") }).transform(({ name }) => name.toUpperCase());
    const batches: string[][] = [];
    const working = board.workBatch("claims/*", (jobs) => void batches.push(jobs.map((job) => job.input)), {
      input,
      size: 3,
      untilEmpty: true,
    });
    await assert.rejects(working, { code: "stuck" });
    assert.deepEqual(batches, [["ANN", "CY"]]);
    await assert.rejects(board.result("claims/bob"), /input\.name: is unknown/);
  });

  test("a schema that throws or hangs fails only the attempt", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", 1);
    const fates = [() => Promise.reject(new Error("the directory is down")), () => new Promise<never>(() => {})];
    const input: InputSchema<string> = { "~standard": { validate: () => fates.shift()?.() ?? { value: "third" } } };
    const summary = await board.work("claims/*", (job) => job.input, { input, untilEmpty: true, retryAfterMs: 0, timeLimitMs: 3000 });
    assert.equal(summary.failed, 2);
    assert.deepEqual(await results(board), ["third"]);
  });

  test("what is no schema is refused before a claim", async () => {
    const { board } = await freshBoard(node);
    for (const input of [null, "Ask", { type: "object" }, Ask.parse]) {
      await assert.rejects(
        board.work("claims/*", () => 1, { input: input as never }),
        /takes a Standard Schema/,
      );
    }
  });
});
