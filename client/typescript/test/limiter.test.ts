// Jobs that share a limiter, which runs the task of one job in the asynchronous context of another.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, test } from "node:test";
import { type Job, Permanent } from "raftboard";
import { freshBoard, startNode, startProgram, until } from "./nodes.js";

const node = await startNode();
const quickly = { untilEmpty: true, retryAfterMs: 0, handleSignals: false };
const child = { child: true };

/** Runs one task at a time. As in p-queue, a task that had to wait is started by the one before it, and inherits its context. */
class Limiter {
  readonly waiting: (() => void)[] = [];
  #isBusy = false;

  add<T>(task: () => T | Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.waiting.push(async () => {
        try {
          resolve(await task());
        } catch (error) {
          reject(error);
        }
        this.#startNext();
      });
      if (!this.#isBusy) this.#startNext();
    });
  }

  #startNext(): void {
    this.#isBusy = this.waiting.length > 0;
    this.waiting.shift()?.();
  }
}

type Fresh = Awaited<ReturnType<typeof freshBoard>>;
type Guest = (job: Job, limit: Limiter["add"], fresh: Fresh) => unknown;

/**
 * Runs the job of claims/guest. Its first task waits in the limiter behind a step of claims/host, and so runs in that step's context.
 * Later attempts have the limiter to themselves. Returns the guest's result, or the error that says why it has none.
 */
async function runBehindHost(guest: Guest) {
  const fresh = await freshBoard(node);
  const { board } = fresh;
  const limiter = new Limiter();
  const [hostIsIn, guestHasRun] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const occupy = async () => {
    hostIsIn.resolve();
    await until(() => limiter.waiting.length);
  };
  const serve = async (job: Job) => {
    if (job.key === "claims/host") return job.step("hosting", () => limiter.add(occupy).then(() => guestHasRun.promise));
    if (job.key !== "claims/guest") return job.input;
    await hostIsIn.promise;
    return Promise.try(guest, job, limiter.add.bind(limiter), fresh).finally(guestHasRun.resolve);
  };
  await board.postAll(["claims/host", "claims/guest"].map((key) => ({ key, value: null })));
  await board.work("claims/**", serve, { ...quickly, concurrency: 2 }).catch((error) => assert.equal(error.code, "stuck"));
  const outcome = await board.result("claims/guest", { timeoutMs: 0 }).catch(String);
  return { ...fresh, outcome, parts: await board.keys("claims/part/*") };
}

function failOnce<T>(job: Job, result: T): T {
  if (job.attempt === 1) throw new Error("once more");
  return result;
}

describe("under a limiter", { concurrency: 4, timeout: 120_000 }, () => {
  test("a job that runs again posts nothing twice", async () => {
    const { outcome, parts } = await runBehindHost(async (job, limit) =>
      failOnce(job, await limit(() => job.board.postTo("claims/part", 1))),
    );
    assert.deepEqual(parts, [outcome]);
  });

  test("so does one that names its lease to the outer client", async () => {
    const { outcome, parts } = await runBehindHost(async (job, limit, { board }) =>
      failOnce(job, await limit(() => board.postTo("claims/part", 1, { lease: job.lease }))),
    );
    assert.deepEqual(parts, [outcome]);
  });

  test("a child has the right parent, which can wait for it", async () => {
    const { outcome, parts } = await runBehindHost((job, limit) =>
      limit(async () => {
        const posts = [job.board.post("claims/part/a", 1, child), job.board.postAll([{ key: "claims/part/b", value: 2 }], child)];
        const { rows } = await job.waitFor("parts", [...posts, job.board.postTo("claims/part", 3, child)]);
        return rows.map((row) => [row.result, row.child]);
      }),
    );
    assert.deepEqual([outcome, parts.length], [[1, 2, 3].map((value) => [value, true]), 3]);
  });

  test("a model's tools act for their own job", async () => {
    const { outcome } = await runBehindHost(async (job, limit, { command }) => {
      const tools = await job.board.tools();
      await command("send", job.key, "hello guest", "--as=bob");
      return limit(() => tools.bb_inbox?.execute({}));
    });
    assert.match(String(outcome), /hello guest/);
  });

  test("a post that may or may not be inside a step is refused", async () => {
    const { outcome, parts, warnings } = await runBehindHost((job, limit) =>
      job.step("post", () => limit(() => job.board.postTo("claims/part", 1))),
    );
    assert.match(String(outcome), /parked.*cannot tell whether.*AsyncLocalStorage\.bind/s);
    assert.deepEqual(parts, [], warnings.join("\n"));
  });

  test("so is one that the job's other step has started", async () => {
    const { outcome, parts } = await runBehindHost(async (job, limit) => {
      await limit(() => {});
      const own = new Limiter();
      return Promise.all([1, 2].map((n) => job.step(`post-${n}`, () => own.add(() => job.board.postTo("claims/part", n)))));
    });
    assert.match(String(outcome), /cannot tell whether/);
    assert.equal(parts.length, 1);
  });

  test("so is one that follows the last task of the job's only step", async () => {
    const { outcome, parts } = await runBehindHost(async (job, limit) => {
      await limit(() => {});
      const own = new Limiter();
      const begun = Promise.withResolvers<void>();
      const step = job.step("fetch", () => own.add(() => until(() => begun.resolve() ?? own.waiting.length)));
      const post = begun.promise.then(() => own.add(() => job.board.postTo("claims/part", 1)));
      return failOnce(job, await Promise.all([step, job.attempt === 1 ? post : job.board.postTo("claims/part", 1)]));
    });
    assert.deepEqual(parts, []);
    assert.match(String(outcome), /cannot tell whether the post is inside the step fetch/);
  });

  test("a step that does not await its post is not stored without it", async (t) => {
    const { board, env } = await freshBoard(node);
    await board.post("claims/parent", 1);
    const code = `await board.work("claims/*", (job) => Promise.all([
      job.step("slow", () => board.get("draft")),
      job.step("post", () => void job.board.postTo("claims/part", 1)),
    ]), { untilEmpty: true }).catch((error) => console.log(error.code));`;
    assert.equal(await startProgram(t, env, code).said(), "stuck");
    await board.retry("claims/parent");
    await board.work("claims/*", (job) => job.step("post", () => job.board.postTo("claims/part", 1)), quickly);
    assert.deepEqual(await board.keys("claims/part/*"), [await board.result("claims/parent")]);
  });

  test("a task that is bound, or has a step of its own, posts once", async () => {
    const { outcome, parts } = await runBehindHost(async (job, limit) => {
      const post = (n: number) => job.board.postTo("claims/part", n);
      const bound = () => limit(AsyncLocalStorage.bind(() => post(1)));
      const stepped = () => limit(() => job.step("inner", post, 2));
      return job.step("outer", async () => failOnce(job, await Promise.all([bound(), stepped()])));
    });
    assert.deepEqual(parts, (outcome as string[]).toSorted());
  });
});

describe("in a job, the outer client", { concurrency: 4, timeout: 120_000 }, () => {
  test("refuses what it would have to guess the job for", async () => {
    const { board } = await freshBoard(node);
    const calls: [call: () => unknown, fix: string][] = [
      [() => board.postTo("claims/part", 1), "job.board.postTo"],
      [() => board.postAndWait("claims/part", 1), "job.board.postAndWait"],
      [() => board.post("claims/part/a", 1, child), "job.board.post("],
      [() => board.post("claims/part/a", 1, { ask: "ann" }), "job.board.post("],
      [() => board.postAll([{ key: "claims/part/a", value: 1 }], child), "job.board.postAll"],
      [() => board.tools(), "job.board.tools"],
      [() => board.waitFor("w", []), "job.waitFor"],
      [() => board.sleep("s", 1), "job.sleep"],
    ];
    await board.post("claims/parent", 1);
    const job = async () => {
      for (const [call, fix] of calls) {
        await assert.rejects(Promise.try(call), (error) => error instanceof Permanent && error.message.includes(fix));
      }
      await board.post("claims/part/keyed", 1);
      return board.postTo("claims/part", 1, { lease: "" });
    };
    await board.work("claims/*", job, quickly);
    assert.deepEqual(await board.keys("claims/part/*"), [await board.result("claims/parent"), "claims/part/keyed"]);
  });

  test("is not needed by a model, whose equal posts count once each in every attempt", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/parent", 1);
    const job = async ({ board: own, step, attempt }: Job) => {
      const tools = await own.tools();
      const post = async () => tools.bb_post?.execute({ to: "claims/part", items: [{ text: "a part" }] });
      await step("first", post);
      await Promise.all([post(), post()]);
      assert.ok(attempt > 1);
      await step("second", post);
    };
    await board.work("claims/*", job, quickly);
    assert.equal((await board.keys("claims/part/*")).length, 4);
  });

  test("parks the item for a call of its tools, whose error a model's library would swallow", async () => {
    const { board } = await freshBoard(node);
    const tools = await board.tools();
    await board.post("claims/parent", 1);
    const job = () => tools.bb_post?.execute({ to: "claims/part", items: [{ text: "a part" }] }).catch(String);
    await assert.rejects(board.work("claims/*", job, quickly), { code: "stuck" });
    await assert.rejects(board.result("claims/parent"), /job\.board\.tools/);
    assert.deepEqual(await board.keys(), ["claims/parent"]);
  });
});
