// job.emit and board.follow.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { describe, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { type Board, connect, type Job, Permanent, type RunEvent } from "raftboard";
import { everySecondIsLost, freshBoard, raftboard, startNode, startProgram, startRelay, until } from "./nodes.js";

const node = await startNode();
const KEY = "claims/a";

/** What a reader shows: the text of each step, with a question mark for a gap. */
class Screen {
  readonly events: RunEvent[] = [];
  readonly texts: Record<string, string> = {};
  readonly done: Promise<this>;

  constructor(events: AsyncIterable<RunEvent>) {
    this.done = this.#read(events);
  }

  async #read(events: AsyncIterable<RunEvent>): Promise<this> {
    for await (const event of events) {
      this.events.push(event);
      if (event.kind !== "piece" && event.kind !== "reset" && event.kind !== "gap") continue;
      const name = event.key === KEY ? event.step : `${event.key} ${event.step}`;
      if (event.kind === "reset") delete this.texts[name];
      else if (event.kind === "gap") this.texts[name] = `${this.texts[name] ?? ""}?`;
      else this.texts[name] = (this.texts[name] ?? "") + (typeof event.value === "string" ? event.value : JSON.stringify(event.value));
    }
    return this;
  }

  shows(step: string, text: string): Promise<unknown> {
    return until(() => this.texts[step] === text);
  }
}

async function followed(board: Board): Promise<Screen> {
  await board.post(KEY, 1);
  return new Screen(await board.follow(KEY, { children: true }));
}

const work = (board: Board, fn: (job: Job) => unknown) => board.work("claims/**", fn, { untilEmpty: true, retryAfterMs: 0 });

/** The live reader and one that comes after the end must show the same. */
async function assertShows(board: Board, screen: Screen, texts: object): Promise<void> {
  assert.deepEqual((await screen.done).texts, texts);
  assert.deepEqual((await new Screen(board.follow(KEY, { children: true })).done).texts, texts);
}

describe("emit and follow", { concurrency: true, timeout: 120_000 }, () => {
  test("a reader gets a run's pieces and ending, through children and a wait", async () => {
    const { board, warnings } = await freshBoard(node);
    const screen = await followed(board);
    await work(board, async (job) => {
      if (job.key !== KEY) return job.emit("of the child");
      job.emit("begun");
      await job.step("plan", () => ["a\n\n", "data: b", [1]].forEach(job.emit));
      await job.waitFor("part", job.board.post("claims/parts/b", 1, { child: true }));
      job.emit(" and ended");
      return "report";
    });
    await assertShows(board, screen, { "": "begun and ended", plan: "a\n\ndata: b[1]", "claims/parts/b ": "of the child" });
    const last = screen.events.at(-1) as RunEvent;
    assert.partialDeepStrictEqual(last, { kind: "end", key: KEY, state: "done", result: "report" });
    assert.equal(last.sse(), `id: ${last.cursor}\nevent: end\ndata: ${JSON.stringify(last)}\n\n`);
    assert.deepEqual(await Array.fromAsync(board.follow(KEY, { children: true, after: last.cursor })), [last]);
    assert.deepEqual(warnings, []);
  });

  test("a step that fails and runs again leaves only its last text, whatever the emitter of its first try gets", async () => {
    const { board } = await freshBoard(node);
    const screen = await followed(board);
    await work(board, async (job) => {
      await job.step("kept", () => job.emit(`attempt ${job.attempt}`));
      let leftRunning = () => {};
      const failing = async () => {
        leftRunning = job.emitter().bind(null, "late");
        job.emit("wrong");
        await screen.shows("draft", "wrong");
        job.emit("unsent\ud83d");
        throw new Error("the model broke off");
      };
      if (job.attempt === 1) await job.step("draft", failing).catch(() => {});
      await job.step("draft", () => [leftRunning(), job.emit("right")].length);
      await job.step("given up", () => Promise.reject(job.emit("lost"))).catch(() => {});
      job.emit(`outside ${job.attempt}`);
      if (job.attempt === 1) throw new Error("once more");
    });
    await assertShows(board, screen, { kept: "attempt 1", draft: "right", "": "outside 2" });
  });

  test("after a killed worker, a reader keeps the stored steps and drops the rest", async (t) => {
    const { board, env } = await freshBoard(node);
    const screen = await followed(board);
    const code = `await board.work("claims/*", async (job) => {
      await job.step("one", () => job.emit("first"));
      await job.step("two", () => new Promise(() => job.emit("cut sh")));
    }, { ttlMs: 3000 })`;
    const { child } = startProgram(t, env, code);
    await screen.shows("two", "cut sh");
    child.kill("SIGKILL");
    await work(board, async (job) => {
      for (const name of ["one", "two"]) await job.step(name, () => job.emit("second"));
    });
    await assertShows(board, screen, { one: "first", two: "second" });
  });

  test("concurrent and nested steps keep their texts in order, although answers are lost", async (t) => {
    const { board, options } = await freshBoard(node);
    const relay = await startRelay(t, node, everySecondIsLost("emit"));
    const screen = await followed(board);
    const names = ["a", "b", "c"];
    const words = Array.from({ length: 3000 }, (_, i) => `${i} `);
    await work(await connect({ ...options, url: relay.url }), (job) => {
      const write = async (name: string) => {
        await job.step(`inner ${name}`, () => job.emit(name));
        for (const word of words) job.emit(await setImmediate(word));
      };
      return Promise.all(names.map((name) => job.step(name, write, name)));
    });
    const texts = names.flatMap((name) => [
      [name, words.join("")],
      [`inner ${name}`, name],
    ]);
    await assertShows(board, screen, Object.fromEntries(texts));
    assert.ok((relay.seen.emit ?? 0) > 1);
  });

  test("a step, a wait and a result go only when the board has the pieces before them", async (t) => {
    const { board, options } = await freshBoard(node);
    const passed: string[] = [];
    const relay = await startRelay(t, node, (route, nth) => {
      if (route === "emit" && nth % 3) return "refuse";
      if (["emit", "steps", "wait", "complete"].includes(route)) passed.push(route);
      return false;
    });
    await board.post(KEY, 1);
    await work(await connect({ ...options, url: relay.url }), async (job) => {
      await job.step("draft", () => job.emit("a"));
      job.emit("b");
      await job.sleep("none", 0);
      job.emit("c");
    });
    assert.match(passed.join(" "), /^emit steps (emit wait )+emit complete$/);
  });

  test("a piece over the limit fails its call and not the result, and texts are joined only up to the limit", async () => {
    const { board } = await freshBoard(node);
    const screen = await followed(board);
    const largest = "é".repeat((65_536 - 2) / 2);
    await work(board, (job) => {
      assert.throws(() => job.emit(`${largest}x`), { code: "too_large", message: /several pieces/ });
      for (const value of [undefined, new Map([[1, 2]]), Number.NaN]) assert.throws(() => job.emit(value), { code: "bad_encoding" });
      for (let i = 0; i < 10; i++) job.emit(largest);
      for (let i = 0; i < 1000; i++) job.emit("\n".repeat(50));
      return job.attempt;
    });
    await assertShows(board, screen, { "": largest.repeat(10) + "\n".repeat(50_000) });
    assert.equal(await board.result(KEY), 1);
  });

  test("a piece that is nested too deeply fails its own call, and takes no other along", async () => {
    const { board } = await freshBoard(node);
    const screen = await followed(board);
    const deepest = Array(64)
      .fill(0)
      .reduce((inner) => [inner], '"[\\'.repeat(99));
    const wide = Array(99).fill({ a: ["\0"] });
    await work(board, (job) => {
      job.emit(deepest);
      assert.throws(() => job.emit([deepest]), { code: "bad_encoding", message: /nested/ });
      job.emit(wide);
    });
    await assertShows(board, screen, { "": JSON.stringify(deepest) + JSON.stringify(wide) });
  });

  test("a step that loses a race leaves no pieces, and is not stored without them", async (t) => {
    const { board, options } = await freshBoard(node);
    const screen = await followed(board);
    const mayEnd = Promise.withResolvers<void>();
    const relay = await startRelay(t, node, (route, nth) => {
      if (route === "complete") mayEnd.resolve();
      return route === "complete" && nth < 3 && "refuse";
    });
    await work(await connect({ ...options, url: relay.url }), (job) => {
      const slow = job.step("slow", () => [job.emit("half"), mayEnd.promise][1]);
      return Promise.race([slow, job.step("quick", async () => job.emit((await screen.shows("slow", "half")) && "whole"))]);
    });
    await assertShows(board, screen, { quick: "whole" });
    assert.equal(relay.seen.steps, 1);
  });

  test("a surrogate pair may be split between two pieces", async () => {
    const { board } = await freshBoard(node);
    const screen = await followed(board);
    await work(board, async (job) => {
      await job.step("split", async () => {
        job.emit("a\ud83d");
        await screen.shows("split", "a");
        await job.step("between", () => job.emit("b\ud83d"));
        for (const half of ["\ude00", "\ud83d", "", "\ude01"]) job.emit(half);
        assert.throws(() => job.emit("\ude00"), { code: "bad_encoding" });
      });
    });
    await assertShows(board, screen, { split: "a😀😁", between: "b\ufffd" });
  });

  test("many jobs share their requests, and each reader gets its own text", async (t) => {
    const { board, options } = await freshBoard(node);
    const relay = await startRelay(t, node, () => false);
    const keys = Array.from({ length: 100 }, (_, i) => `claims/n${i}`); // More than the client has calls in flight.
    await board.postAll(keys.map((key) => ({ key, value: 1 })));
    const screens = await Promise.all(keys.map(async (key) => new Screen(await board.follow(key))));
    const allRun = Promise.withResolvers<void>();
    let running = 0;
    const job = async ({ key, emit }: Job) => {
      if (++running === keys.length) allRun.resolve();
      await allRun.promise;
      for (const letter of key) emit(letter);
    };
    await (await connect({ ...options, url: relay.url })).work("claims/*", job, { concurrency: keys.length, untilEmpty: true });
    for (const [i, key] of keys.entries()) assert.deepEqual((await screens[i]?.done)?.texts, { [`${key} `]: key });
    assert.ok((relay.seen.emit ?? 0) < 10, `${relay.seen.emit} requests`);
  });

  test("an erasure ends the reader with an error, and the job's late pieces go nowhere", async () => {
    const { board } = await freshBoard(node);
    const screen = await followed(board);
    const ending = assert.rejects(screen.done, { code: "not_found" });
    const summary = await work(board, async (job) => {
      job.emit("early");
      await screen.shows("", "early");
      await board.erase(KEY);
      await until(() => [job.emit("late"), job.signal.aborted][1]);
      job.emit("later");
    });
    await ending;
    assert.deepEqual([screen.texts, summary.done, summary.failed], [{ "": "early" }, 0, 0]);
  });

  test("unsent pieces are bounded", async () => {
    const { board } = await freshBoard(node);
    await board.post(KEY, 1);
    const flood = (job: Job) => {
      for (let i = 0; i < 200; i++) job.emit("x".repeat(60_000));
    };
    await work(board, (job) => {
      assert.throws(() => flood(job), { code: "limit_pieces" });
      return job.attempt;
    });
    assert.equal(await board.result(KEY), 1);
  });

  test("pieces that the board refuses leave a gap, fail the next emit, and keep neither step nor result from being stored", async () => {
    const { board } = await freshBoard(node, "max_board_bytes=200000");
    const screen = await followed(board);
    await work(board, async (job) => {
      await job.step("long", () => Array(20).fill("x".repeat(60_000)).forEach(job.emit));
      assert.throws(() => job.emit("more"), { code: /^limit_/ });
      return job.attempt;
    });
    assert.equal(await board.result(KEY), 1);
    assert.ok((await screen.done).events.some((event) => event.kind === "gap" && event.step === "long"));
  });

  test("what a failed step has left running leaves a gap and throws nothing while another step runs", async () => {
    const { board } = await freshBoard(node);
    const screen = await followed(board);
    const errors: unknown[] = [];
    await work(board, async (job) => {
      const leftovers: ReturnType<typeof AsyncLocalStorage.snapshot>[] = [];
      const failing = job.step("first", async () => {
        job.emit("half");
        leftovers.push(AsyncLocalStorage.snapshot());
        await job.step("inner", () => leftovers.push(AsyncLocalStorage.snapshot()));
        throw new Error("the model is down");
      });
      await assert.rejects(failing, /is down/);
      const fallback = job.step("fallback", () => {
        for (const run of leftovers) run(job.emit, "late");
        job.emit("whole");
      });
      await fallback.catch((error) => errors.push(error));
    });
    assert.deepEqual(errors, []);
    await assertShows(board, screen, { fallback: "?whole", "": "?" });
  });

  for (const [how, texts] of [
    ["emit", { live: "?", "": "?" }],
    ["emitter", { live: "whole" }],
  ] as const) {
    test(`a limiter that runs a task in the context of a failed step loses no piece of job.${how} without a gap`, async () => {
      const { board } = await freshBoard(node);
      const screen = await followed(board);
      await work(board, async (job) => {
        const queued = Promise.withResolvers<() => void>();
        const broken = job.step("broken", async () => {
          void setImmediate(await queued.promise).then((next) => next());
          throw new Error("the model is down");
        });
        const live = job.step("live", () => {
          const emit = how === "emit" ? job.emit : job.emitter();
          return new Promise((resolve) => queued.resolve(() => resolve(emit("whole"))));
        });
        await Promise.allSettled([broken, live]);
      });
      await assertShows(board, screen, texts);
    });
  }

  for (const second of ["two", ""]) {
    test(`overlapping calls of one name leave a gap if the second emits "${second}"`, async () => {
      const { board } = await freshBoard(node);
      const screen = await followed(board);
      await work(board, async (job) => {
        const hasEnded = Promise.withResolvers<void>();
        const first = job.step("draft", () => [job.emit("one"), hasEnded.promise][1]);
        await screen.shows("draft", "one");
        hasEnded.resolve(await job.step("draft", () => job.emit(second)).then(() => {}));
        await Promise.all([first, job.step("quiet", () => 1), job.step("quiet", () => 2)]);
      });
      await assertShows(board, screen, { draft: "?" });
    });
  }

  test("a lane for which the board has no room hides no other", async (t) => {
    const { board, options } = await freshBoard(node);
    const screen = await followed(board);
    let refused: string | undefined;
    let refusals = 0;
    const relay = await startRelay(t, node, (route, _nth, _body, key) => {
      const lane = key.slice(0, -12);
      if (route === "emit") refused ??= lane;
      return route === "emit" && lane === refused && ++refusals < 5 && "no key left";
    });
    const worker = await connect({ ...options, url: relay.url });
    await Promise.all([1, 2, 3, 4].map((n) => worker.append("facts/a", n)));
    await work(worker, (job) => job.step("draft", () => job.emit("once")));
    await assertShows(board, screen, { draft: "once" });
    assert.equal(refusals, 1);
  });

  test("a worker whose waits get no idempotency key asks without waiting", async (t) => {
    const { options } = await freshBoard(node);
    let refusals = 0;
    let hasPolled = false;
    const relay = await startRelay(t, node, (route, _nth, body) => {
      const waits = route === "claims" && body.includes('"wait_ms"');
      hasPolled ||= route === "claims" && !waits && refusals > 0;
      return waits && ++refusals > 0 && "no key left";
    });
    const stop = new AbortController();
    const working = (await connect({ ...options, url: relay.url })).work("claims/**", () => {}, { signal: stop.signal });
    await until(() => refusals > 2);
    stop.abort();
    await working;
    assert(hasPolled);
  });

  test("pieces that a proxy refuses leave a gap", async (t) => {
    const { board, options } = await freshBoard(node);
    const screen = await followed(board);
    const relay = await startRelay(t, node, (_route, _nth, body) => body.length > 4000 && "too large");
    await work(await connect({ ...options, url: relay.url }), (job) => job.step("draft", () => job.emit("x".repeat(5000))));
    await assertShows(board, screen, { draft: "?" });
  });

  test("a piece whose step is unclear is refused", async () => {
    const { board } = await freshBoard(node);
    await board.post(KEY, 1);
    const inOtherContext = AsyncLocalStorage.snapshot();
    await work(board, async (job) => {
      inOtherContext(job.emit, "no step runs");
      const afterStep = await new Promise<typeof inOtherContext>((resolve) =>
        job.step("ended", () => resolve(AsyncLocalStorage.snapshot())),
      );
      await job.step("draft", async () => {
        await setImmediate();
        for (const run of [inOtherContext, afterStep]) assert.throws(() => run(job.emit, "whose?"), Permanent);
      });
      return job.attempt;
    });
    assert.equal(await board.result(KEY), 1);
  });

  test("a missing key and a bad cursor throw before the first event", async () => {
    const { board } = await freshBoard(node);
    await board.post(KEY, 1);
    await assert.rejects(async () => await board.follow("claims/none"), { code: "not_found" });
    await assert.rejects(board.follow(KEY, { after: "nonsense" }).next(), { code: "bad_request" });
    assert.throws(() => board.follow(KEY, { cursor: "1" } as never), /it takes after, children, signal/);
  });

  test("a reader goes on at another node without a gap or a repeat", async () => {
    const first = await startNode("n0", ["--init"]);
    const at = (...args: string[]) => raftboard(...args, `--data-dir=${first.dir}`, "--timeout=60s");
    const join = async (name: string) => startNode(name, [`--join=${/rbjoin_\S+/.exec(await at("invite", "--node"))}`]);
    const url = [first, await join("n1"), await join("n2")].map((one) => one.url);
    await until(async () => /"voters": ?3/.test(await at("status", "-o=json").catch((error) => error.stdout)));
    const options = { url, login: /rblogin_\S+/.exec(await at("invite", "ann"))?.[0], timeoutMs: 60_000, warn: () => {} };
    const [reader, worker] = [await connect(options), await connect(options)];
    const screen = await followed(reader);
    const words = Array.from({ length: 40 }, (_, i) => `${i} `);
    await work(worker, async (job) => {
      for (const [i, word] of words.entries()) {
        job.emit(word);
        if (i === 20) first.process.kill("SIGKILL");
        if (i % 4 === 3) await screen.shows("", words.slice(0, i + 1).join(""));
      }
    });
    await assertShows(reader, screen, { "": words.join("") });
    assert.equal(new Set(screen.events.map(({ kind, cursor }) => kind + cursor)).size, screen.events.length);
  });

  test("a reader that is abandoned closes its connection, and one that was only slow goes on", async (t) => {
    const { board, options } = await freshBoard(node);
    await board.post(KEY, 1);
    const relay = await startRelay(t, node, () => false);
    const reader = await connect({ ...options, url: relay.url });
    const closed = () => until(() => !relay.open.size);
    const waiting = async (signal?: AbortSignal) => {
      const events = await reader.follow(KEY, { signal });
      await events.next();
      assert.equal(relay.open.size, 1);
      return { events, next: events.next() };
    };

    for await (const _ of reader.follow(KEY)) break;
    await closed();
    const returned = await waiting();
    await returned.events.return();
    assert.ok((await returned.next).done);
    await closed();
    const stop = new AbortController();
    const aborted = await waiting(stop.signal);
    stop.abort();
    assert.ok((await aborted.next).done);
    await closed();
    const stream = Readable.from(await reader.follow(KEY));
    await once(stream, "data");
    await once(stream.destroy(), "close");
    await closed();

    const dropped = await reader.follow(KEY);
    await closed();
    await work(board, (job) => job.emit("later"));
    assert.deepEqual((await new Screen(dropped).done).texts, { "": "later" });
  });

  test("a service relays a run to a browser, which resumes with its last id", async (t) => {
    const { board } = await freshBoard(node);
    await board.post(KEY, 1);
    await work(board, (job) => [1, 2].forEach(job.emit));
    const server = createServer(async (request, response) => {
      const events = await board.follow(KEY, { after: request.headers["last-event-id"] as string | undefined });
      response.writeHead(200, { "content-type": "text/event-stream" }).on("close", () => events.return());
      for await (const event of events) response.write(event.sse());
      response.end();
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => server.close().closeAllConnections());
    const read = async (headers = {}) => (await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, { headers })).text();
    const whole = await read();
    const [upToFirst, id] = /^.*?id: (\S+)\nevent: piece\n.*?\n\n/s.exec(whole) ?? [];
    assert.equal(upToFirst + (await read({ "last-event-id": id })), whole);
  });
});
