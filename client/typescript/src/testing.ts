// The export raftboard/testing. It gives a test a board of its own, on a real node, and runs the test's jobs on it.
import { Board } from "./board.js";
import { refuseUnknownOptions } from "./options.js";
import { type AddedWorker, type AddedWorkerOptions, allRows, endDelay, items, JobRun } from "./test-jobs.js";
import { CALLER, PATIENCE_MS, TestNode } from "./test-node.js";
import type { CallOptions, ConnectOptions, Job, WaitRow } from "./types.js";

export { type AddedWorkerOptions, JobFailed } from "./test-jobs.js";
export type { PrivateBoard };

export interface PrivateBoardOptions extends Pick<ConnectOptions, "warn"> {
  /** With false, a key needs a namespace, as it does on a cluster. */
  anyKey?: boolean;
}

/**
 * Starts a node on free ports of loopback, and returns its empty board. The node is the program that RAFTBOARD_BIN names, or else
 * `raftboard` on the PATH. It ends with `close`, or with this process.
 *
 * Until then, the RAFTBOARD_ variables lead to the newest such board and to no profile. So `connect()` in the code under test
 * reaches it, as does a program that the test starts.
 */
export async function privateBoard(options: PrivateBoardOptions = {}): Promise<PrivateBoard> {
  refuseUnknownOptions("privateBoard", options);
  return new PrivateBoard(await TestNode.start(options.anyKey ?? true), options.warn);
}

/** Leaves nothing to the variables, since a test may set some of its own. */
function settings(url: string, name: string, warn: ConnectOptions["warn"]): ConnectOptions {
  return { url, name, warn, profile: "none", board: "default", timeoutMs: PATIENCE_MS, token: "", cacert: "", cert: "", keyFile: "" };
}

/**
 * The board of one test. Its caller has the name "test" and every role. Once the test has added a worker, `result` and `postAndWait`
 * call `runJobs` first. If there is no result then, they throw at once, unless you give `timeoutMs`.
 */
class PrivateBoard extends Board implements AsyncDisposable {
  /** The node's HTTP URL. The dashboard is at /ui/ below it. */
  readonly url: string;
  readonly #node: TestNode;
  readonly #warn: ConnectOptions["warn"];
  readonly #workers: AddedWorker[] = [];
  #isRunning = false;

  constructor(node: TestNode, warn: ConnectOptions["warn"]) {
    super(settings(node.addresses.url, CALLER, warn));
    this.url = node.addresses.url;
    this.#node = node;
    this.#warn = warn;
  }

  /** Says which function runs the items of a pattern, with the options of `work`. Nothing runs until `runJobs`. */
  addWorker<Input = unknown>(pattern: string, fn: (job: Job<Input>) => unknown, options?: AddedWorkerOptions<Input>): void {
    this.#add("addWorker", { pattern, fn, options: options ?? {} });
  }

  /** Like `addWorker`, with the function and the options of `workBatch`. */
  addBatchWorker<Input = unknown>(
    pattern: string,
    fn: (jobs: Job<Input>[]) => unknown,
    options: AddedWorkerOptions<Input> & { size: number },
  ): void {
    this.#add("addBatchWorker", { pattern, fn, options: { ...options, size: options?.size ?? 0 } });
  }

  #add(method: "addWorker" | "addBatchWorker", worker: AddedWorker): void {
    if (typeof worker.pattern !== "string" || typeof worker.fn !== "function") {
      throw new TypeError(`${method} takes a pattern and then a function, as in board.${method}("emails/*", send)`);
    }
    refuseUnknownOptions(method, worker.options);
    this.#workers.push(worker);
  }

  /**
   * Runs the added workers side by side until nothing more can happen, and returns the questions that jobs wait for. Every item of
   * theirs has then ended, or waits: for an answer, another item, the clock or a queue's rule.
   *
   * The first error of a job stops the workers, and is thrown here. Its attempt has failed as usual, so another call goes on with
   * the next one. An attempt that fails without an error of its job throws JobFailed.
   */
  async runJobs(): Promise<WaitRow[]> {
    if (!this.#workers.length) throw new Error("no worker would run the jobs: call board.addWorker(pattern, fn) first");
    if (this.#isRunning) throw new Error("runJobs is running already: await that call");
    this.#isRunning = true;
    await new JobRun(this, [...this.#workers]).run().finally(() => (this.#isRunning = false));
    return (await allRows(this, "asked", "items")) as WaitRow[];
  }

  /**
   * Ends the sleep, the timeout of the wait, or the delay of the items of a key or pattern, and returns their keys. The jobs go on at
   * the next `runJobs`. It throws if none of these items waits for the clock.
   */
  async wake(pattern = "**"): Promise<string[]> {
    const rows = await items(this, pattern, "delayed", "blocked");
    const keys = rows.filter((row) => "free_in_ms" in row).map((row) => row.key);
    if (!keys.length) throw new Error(`no item of ${pattern} sleeps, has a timeout or is delayed: call runJobs first`);
    for (const key of keys) await endDelay(this, key);
    return keys;
  }

  /** Answers a question in the name of the person who was asked. Its job goes on at the next `runJobs`. */
  override async answer(question: string | WaitRow | undefined, value: unknown, options?: CallOptions): Promise<void> {
    if (!question) throw new TypeError("there is no question: pass a key, or one of the questions that runJobs has returned");
    const ref = typeof question === "string" ? question : (question.input_ref ?? question.key);
    const { claims } = await this.request("GET", "claims", { query: { pattern: ref.split("@")[0], state: "free" } });
    const person = new Board(settings(this.url, claims[0]?.for ?? CALLER, this.#warn));
    await person.answer(ref, value, options).finally(() => person.close());
  }

  get #runsJobsFirst(): boolean {
    return this.#workers.length > 0 && !this.#isRunning;
  }

  override async result<Result = unknown>(key: string, options: Parameters<Board["result"]>[1] = {}): Promise<Result> {
    if (!this.#runsJobsFirst) return super.result(key, options);
    await this.runJobs();
    return super.result(key, { ...options, timeoutMs: options.timeoutMs ?? 0 });
  }

  override async postAndWait<Result = unknown>(
    queue: string,
    value: unknown,
    options: Parameters<Board["postAndWait"]>[2] = {},
  ): Promise<Result> {
    if (!this.#runsJobsFirst) return super.postAndWait(queue, value, options);
    const { timeoutMs, ...rest } = options;
    return this.result(await this.postTo(queue, value, rest), { timeoutMs, signal: options.signal });
  }

  /** Stops the node, deletes its data, and restores the variables. */
  override async close(): Promise<void> {
    await super.close().finally(() => this.#node.stop());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
