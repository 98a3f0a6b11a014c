import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { AIMessage } from "@langchain/core/messages";
import type { Job } from "raftboard";
import * as answers from "./answers.js";
import { freshBoard, resultsOf, startNode, until } from "./nodes.js";

const node = await startNode();
const SECRET = "hunter2-hunter2";
type Run = (job: Job) => Promise<unknown>;

async function runItem(job: Run) {
  const fresh = await freshBoard(node);
  await fresh.board.post("claims/a", 1);
  const options = { untilEmpty: true, retryAfterMs: 0, handleSignals: false };
  const ending = await fresh.board.work("claims/*", job, options).catch((error) => error.details);
  return { ...fresh, reason: ending.parked?.[0].reason, failed: (ending.summary ?? ending).failed };
}

/** Fails the first attempt after `job`, and returns what it has given in each attempt. */
async function runTwice(job: Run) {
  const seen: unknown[] = [];
  const ending = await runItem(async (attempt) => {
    seen.push(await job(attempt));
    if (attempt.attempt === 1) throw new Error("planned");
  });
  return { ...ending, seen, warnings: ending.warnings.filter((text) => !text.includes("planned")) };
}

class Vector {
  constructor(readonly x: number) {}
  get negated(): Vector {
    return new Vector(-this.x);
  }
  get itself(): Vector {
    return this;
  }
}

const vault = new WeakMap<object, string>();

class Account {
  readonly #key = SECRET;
  readonly name = "ann";
  readonly opened = new Date(0);
  readonly password = { clear: SECRET, toJSON: () => ({ masked: true }) };
  declare readonly hidden: string;
  constructor() {
    vault.set(this, SECRET);
    Object.defineProperty(this, "hidden", { value: SECRET });
  }
  get year() {
    return this.opened.getUTCFullYear();
  }
  get key() {
    return this.#key;
  }
  get fromVault() {
    return vault.get(this);
  }
  get fromMasked() {
    return `Bearer ${this.password.clear}`;
  }
  get fromEnvironment() {
    return `${this.name}:${process.env.ACME_API_KEY}`;
  }
  get fromModule() {
    return SECRET;
  }
  get throws(): string {
    throw new Error(SECRET);
  }
  get later() {
    return Promise.reject(new Error("nobody awaits this"));
  }
  get roles() {
    return new Set([this.name]);
  }
  greet() {
    return this.name;
  }
}
process.env.ACME_API_KEY = "hunter2-of-the-environment";

describe("the value of a step", { concurrency: 6, timeout: 180_000 }, () => {
  const long = "x".repeat(150_000);
  const toolCalls = [{ id: "1", name: "look", args: { at: "sky" } }];
  const kept: Record<string, [Run, unknown]> = {
    generateText: [
      async (job) => {
        const { text, usage, steps, response } = await job.step("ask", () => answers.vercelText("the ", "moon"));
        return [text.toUpperCase(), usage.totalTokens, steps[0]?.text, response.timestamp.endsWith("Z")];
      },
      ["THE MOON", 10, "the moon", true],
    ],
    "a long answer": [async (job) => (await job.step("ask", answers.vercelText, long)).text === long, true],
    "an answer with a tool": [
      async (job) => (await job.step("ask", answers.vercelWithTool, async () => "noted")).steps[0]?.toolResults[0]?.output,
      "noted",
    ],
    "an answer whose tool has failed": [
      async (job) =>
        (await job.step("ask", () => answers.vercelWithTool(() => Promise.reject(new Error("no ink"))))).text.includes("no ink"),
      true,
    ],
    generateObject: [async (job) => (await job.step("ask", answers.vercelObject)).object.cause, "the moon"],
    "the text of streamText": [(job) => job.step("ask", () => answers.vercelStream().text), "the moon"],
    "a completion of OpenAI": [
      (job) => job.step("ask", answers.openAiChat).then((one) => [one.choices[0]?.message.content, one._request_id]),
      ["the moon", "req_1"],
    ],
    "a response of OpenAI": [async (job) => (await job.step("ask", answers.openAiResponse)).output_text, "the moon"],
    "a message of Anthropic": [
      (job) => job.step("ask", answers.anthropicMessage).then((one) => [one.content, one._request_id]),
      [[{ type: "text", text: "the moon" }], "req_1"],
    ],
    "a message of LangChain": [
      async (job) => {
        const message = await job.step("ask", () => answers.langChain.invoke("tides?"));
        return [message.content, message.text, message.lc, (await answers.langChain.invoke([message as never])).text];
      },
      ["the moon", "the moon", 1, "the moon"],
    ],
    "a message of LangChain with blocks and tool calls": [
      async (job) => {
        const blocks = ["the ", "moon"].map((text) => ({ type: "text" as const, text }));
        const both = await job.step("ask", () =>
          [{ content: blocks }, { contentBlocks: blocks }].map(
            (fields) => new AIMessage({ ...structuredClone(fields), tool_calls: toolCalls }),
          ),
        );
        return both.flatMap((one) => [one.text, one.tool_calls?.[0]?.name, typeof one.response_metadata, one.usage_metadata]);
      },
      ["the moon", "look", "object", undefined, "the moon", "look", "object", undefined],
    ],
    "the value of an inner step": [
      async (job) => (await job.step("outer", () => job.step("ask", answers.vercelText, "the moon"))).text,
      "the moon",
    ],
    "a class with endless getters": [async (job) => (await job.step("n".repeat(256), () => new Vector(job.attempt))).itself.negated.x, -1],
    "a class with secrets": [async (job) => (await job.step("ask", () => new Account())).year, 1970],
  };
  for (const [name, [job, expected]] of Object.entries(kept)) {
    test(`${name} reads the same before and after a resume`, async () => {
      const { seen, warnings, board } = await runTwice(job);
      assert.deepEqual({ seen, warnings }, { seen: [expected, expected], warnings: [] });
      assert.match(JSON.stringify(await board.request("GET", "logs", { query: { key: "claims/a" } })), /has run before/);
    });
  }

  for (const member of ["key", "hidden", "fromVault", "fromMasked", "fromEnvironment", "fromModule", "throws", "later", "roles"] as const) {
    test(`the member ${member} is not stored, and a job that reads it is parked`, async () => {
      const read: Run = async (job) => (await job.step("ask", () => [new Account()]))[0]?.[member];
      const named = new RegExp(`value\\[0\\].${member} of the step "ask".*JSON.*--forget-steps`);
      const { reason, failed, board } = await runItem((job) => read(job).catch(() => "caught"));
      assert.match(reason, named);
      assert.equal(failed, 1);
      const { steps } = await board.request("GET", "steps/claims/a");
      assert.doesNotMatch(JSON.stringify(steps), /hunter2/);
      assert.equal(JSON.stringify(steps.at(-1).value), JSON.stringify([new Account()]));
    });
  }

  const refused: Record<string, [Run, RegExp]> = {
    "a stream": [(job) => job.step("s", answers.vercelStream), /read the stream to its end/],
    "a Response": [(job) => job.step("s", () => new Response("x")), /response.json/],
    "raw JSON": [(job) => job.step("s", () => ({ id: JSON.rawJSON("12345678901234567890") })), /value.id.*use a bigint/],
    "a typed array": [(job) => job.step("s", () => ({ vector: new Float32Array(1) })), /value.vector.*Array.from/],
    "an Error, even if the job catches the refusal": [(job) => job.step("s", () => new Error("x")).catch(() => 1), /its message/],
    "a step whose toJSON throws": [(job) => job.step("s", () => ({ toJSON: () => assert.fail("broken") })), /broken/],
    "a result whose toJSON throws": [async () => ({ toJSON: () => assert.fail("broken") }), /broken/],
    "the text of a Buffer": [async (job) => `${await job.step("s", () => Buffer.from("x"))}`, /value.toString/],
    // @ts-expect-error: the type says that the method is gone.
    "a method": [async (job) => (await job.step("s", () => new Account())).greet(), /greet.*methods of value of/],
    // @ts-expect-error: the type says that it is a string.
    "a method of a Date": [async (job) => (await job.step("s", () => new Account())).opened.getTime(), /methods of value.opened/],
    "a result with getters": [() => answers.vercelText("x"), /getters of result .*text/],
    "a result with the getters of a step": [
      async (job) => ({ answer: await job.step("s", answers.vercelText, "x") }),
      /getters of result.answer .*text/,
    ],
  };
  for (const [name, [job, fix]] of Object.entries(refused)) {
    test(`the worker parks the item after one run for ${name}`, async () => {
      const { reason, failed } = await runItem(job);
      assert.match(reason, fix);
      assert.deepEqual([failed, reason.includes("JSON")], [1, true]);
    });
  }

  test("a write of a value with getters is refused", async () => {
    const { board } = await freshBoard(node);
    const value = [new Vector(2)];
    const writes = [board.set("draft", value), board.postTo("claims", value), board.postAll([{ key: "claims/a", value }])];
    await Promise.all(writes.map((write) => assert.rejects(write, /nothing was written.*getters of value\[0\]/)));
    assert.deepEqual(await board.keys(), []);
  });

  test("getters that are too large park the item", async () => {
    class Padded extends Vector {
      get padding() {
        return " ".repeat(this.x);
      }
    }
    const job: Run = async (job) => (await job.step("s", () => new Padded(600_000))).x;
    assert.match((await runItem(job)).reason, /too large/);
  });
});

describe("the name of a step", { concurrency: 6, timeout: 180_000 }, () => {
  const inLoop: Run = async (job) => {
    let text = "";
    for (const letter of "abc") text += await job.step("ask", () => letter).catch(() => "caught");
    return text;
  };

  test("steps that share it side by side each get their own value, also after a resume", async () => {
    const job: Run = async (job) => {
      const ask = (letter: string) => job.step("ask", () => letter);
      return [...(await Promise.all([..."abc"].map(ask))), await ask("d")].join("");
    };
    const { seen, warnings } = await runTwice(job);
    assert.deepEqual([...seen, ...warnings.map((text) => /side by side/.test(text))], ["abcd", "abcd", true, true]);
  });

  test("a stored step is forgotten when others run beside it", async () => {
    const seen: string[] = [];
    const job: Run = async (job) => {
      const letters = [...(["a", "bc", "d"][job.attempt - 1] ?? "")];
      seen.push(...(await Promise.all(letters.map((letter) => job.step("ask", () => letter)))));
      assert.equal(job.attempt, 3);
    };
    await runItem(job);
    assert.equal(seen.join(""), "abcd");
  });

  test("the worker parks a repeat at once, and stops a job that catches the error", async () => {
    let signal: AbortSignal | undefined;
    const { reason, failed } = await runItem(async (job) => {
      signal = job.signal;
      await inLoop(job);
      await until(() => job.signal.aborted);
    });
    assert.match(reason, /step ask .*its own name/);
    assert.deepEqual([failed, signal?.aborted], [1, true]);
  });

  test("a job that catches that error and returns at once is parked too", async () => {
    assert.match((await runItem(inLoop)).reason, /its own name/);
  });

  test("it may be used again after its function has failed", async () => {
    const job: Run = (job) => job.step("ask", () => assert.fail()).catch(() => job.step("ask", Math.max, 1, 2));
    const { board, warnings } = await runItem(job);
    assert.deepEqual([(await resultsOf(board))[0]?.result, warnings], [2, []]);
  });
});
