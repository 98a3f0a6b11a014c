import { setting } from "./access.js";
import { type Attempt, currentAttempt } from "./attempt.js";
import { batches, itemJson } from "./backlog.js";
import { hasCode, RaftboardError } from "./errors.js";
import { describeLostGetters } from "./getters.js";
import { rethrowWithMethod, rethrowWithOptions } from "./hints.js";
import { encode } from "./json.js";
import { inTurn } from "./key-turns.js";
import { Lock } from "./lock.js";
import { checkOptions } from "./options.js";
import { awaitEnd, warnOfUnfinished } from "./queue.js";
import { type Call, randomName, Session } from "./session.js";
import { backoff, now, pause } from "./time.js";
import type * as api from "./types.js";
import { Worker } from "./worker.js";

const MUTATE_RETRIES = 3;
const CONTENDED =
  "nothing was written, because other writers changed the key four times: call mutate again, " +
  "let every writer take turns with board.lock(key, () => board.mutate(key, change)), give each writer its own key, or use append";
const LONGEST_WAIT_MS = 3_600_000;

type Abortable = { signal?: AbortSignal };
type Change<T> = (value: T | undefined) => T | Promise<T>;
type MutateOptions = Omit<api.WriteOptions, "idempotencyKey">;
type PostOptions = api.ItemOptions & api.WriteOptions & { acceptIdentical?: boolean };

/** Reads the settings and the login. It sends nothing yet, so a worker can start during an outage. */
export async function connect(options: api.ConnectOptions = {}): Promise<Board> {
  return new Board(options);
}

/** A client of one board. Every call that does not succeed throws a RaftboardError, also after a conflict. */
export class Board {
  readonly #session: Session;
  readonly #namedAgent: string | undefined;
  #ownAgent: string | undefined;

  constructor(options: api.ConnectOptions = {}) {
    if (typeof options !== "object") throw new TypeError("give the settings as an object, as in connect({ url })");
    this.#session = new Session(options);
    checkOptions(this.#session, "connect", options);
    this.#namedAgent = options.agent;
  }

  /** Calls any route, with failover and an idempotency key. The path is relative to the board unless it starts with a slash. */
  async request<T = api.Answer>(method: string, path: string, options: api.RequestOptions = {}): Promise<T> {
    checkOptions(this.#session, "request", options);
    if (path.includes("?")) throw new TypeError("give the parameters as { query: { name: value } }, not in the path");
    const waits = path === "wait" || options.query?.after_rev !== undefined;
    const waitMs = Number(options.query?.wait_ms ?? (options.body as api.Answer)?.wait_ms ?? (waits ? LONGEST_WAIT_MS : 0));
    return this.#send<T>(method.toUpperCase(), path, { ...options, waitMs }).catch((error) => rethrowWithMethod(error, path));
  }

  /** Reads a key, or "KEY@VERSION". A missing or deleted key gives undefined. */
  async get<T = unknown>(key: string, options: Abortable = {}): Promise<api.Entry<T> | undefined> {
    checkOptions(this.#session, "get", options);
    return (await this.#read<T>(key, options)).entry;
  }

  async #read<T>(key: string, { signal }: Abortable): Promise<{ entry?: api.Entry<T>; version: number }> {
    try {
      const entry = await this.#send<api.Entry<T>>("GET", `keys/${key}`, { signal });
      return { entry, version: entry.version };
    } catch (error) {
      if (!hasCode(error, "not_found") || !error.details.key) throw error; // Without a key, the board itself is missing.
      return { version: error.details.version ?? 0 };
    }
  }

  /** Creates a key, or replaces the version `ifVersion`. */
  async set(key: string, value: unknown, options: api.WriteOptions & { ifVersion?: number | "*" } = {}): Promise<api.Written> {
    checkOptions(this.#session, "set", options);
    return this.#write("PUT", `keys/${key}`, value, options, { if_version: options.ifVersion ?? 0 });
  }

  /** Adds an entry to a key. With `unique`, a value that it already has is not added again. */
  async append(key: string, value: unknown, options: api.WriteOptions & { unique?: boolean } = {}): Promise<api.Written> {
    checkOptions(this.#session, "append", options);
    return this.#write("POST", `append/${key}`, value, options, { unique: options.unique });
  }

  #write(method: string, path: string, value: unknown, options: api.WriteOptions, more: Call["query"]): Promise<api.Written> {
    const { summary, source, cites: cite, lease, signal, idempotencyKey } = options;
    const query = { summary, source, cite, lease, ...more };
    const body = Buffer.from(encode(value));
    this.#warnOfGetters(path.slice(path.indexOf("/") + 1), value);
    return this.#send<api.Written>(method, path, { body, query, signal, idempotencyKey }).catch(rethrowWithOptions);
  }

  #warnOfGetters(key: string, value: unknown): void {
    const lost = describeLostGetters(value, "value");
    if (lost) this.#session.warnSeldom("getters", `${key}: ${lost}`);
  }

  /**
   * Replaces a value by `change(value)`, and keeps its files. The callers of one process take turns on a key.
   * It retries three conflicts with other writers, and reports and throws the fourth.
   */
  async mutate<T>(key: string, change: Change<T>, options: MutateOptions = {}): Promise<api.Written & { value: T }> {
    checkOptions(this.#session, "mutate", options);
    return this.#mutate(key, change, options, 1);
  }

  /** A retry keeps its turn. If the call has gone ahead without one, the retry lines up again, or those in line would always beat it. */
  #mutate<T>(key: string, change: Change<T>, options: MutateOptions, attempts: number): Promise<api.Written & { value: T }> {
    return inTurn(`${this.#session.board} ${key}`, options.signal, async () => {
      const { entry, version } = await this.#read<T>(key, options);
      const [value, attachments] = [await change(entry?.value), entry?.attachments];
      if (Array.isArray(entry?.value) && value === entry.value.length) {
        this.#session.warn(`mutate replaces the array ${key} by its length, which push returns: write (list) => [...list, item]`);
      }
      try {
        const query = { if_version: version, envelope: attachments && true };
        return { ...(await this.#write("PUT", `keys/${key}`, attachments ? { value, attachments } : value, options, query)), value };
      } catch (error) {
        if (!hasCode(error, "conflict")) throw error;
        if (attempts > MUTATE_RETRIES) {
          // The report's error could say that a write is in doubt, although the value has certainly not been written.
          await this.#send("POST", `report-conflict/${key}`, { body: { version: error.details.version, attempts } }).catch((cause) =>
            this.#session.warnSeldom("conflict", `the board has not recorded the conflict on ${key}: ${cause}`),
          );
          throw new RaftboardError({ ...error.details, hint: CONTENDED });
        }
        await pause(Math.random() * backoff(attempts), options.signal);
        return this.#mutate(key, change, options, attempts + 1);
      }
    });
  }

  /**
   * Waits for a lock on all the paths, runs `fn`, and unlocks. It excludes every other caller, in this process too.
   * If the lock is lost, `signal` aborts, and the call throws the code "no_lease" when `fn` has ended.
   */
  async lock<T>(
    paths: string | readonly string[],
    fn: (signal: AbortSignal) => T | PromiseLike<T>,
    options: api.LockOptions = {},
  ): Promise<T> {
    checkOptions(this.#session, "lock", options);
    const list = [paths].flat();
    const hasPaths = list.length > 0 && list.every((path) => path && typeof path === "string");
    if (!hasPaths || typeof fn !== "function") throw new TypeError("call lock(paths, async (signal) => result, options)");
    const signal = options.signal ?? this.#attempt()?.lease.job.signal;
    return new Lock(this.#session, list, { ...options, signal }).run(fn);
  }

  /** Ranks entries, inputs, results, messages and shared files by plain words. */
  async search(text: string, options: Abortable & { pattern?: string; limit?: number; offset?: number } = {}): Promise<api.Hits> {
    checkOptions(this.#session, "search", options);
    const { signal, ...query } = options;
    return this.#send("GET", "find", { query: { text: text.toWellFormed(), ...query }, signal, waitMs: this.#session.timeoutMs });
  }

  /** Posts one item. Its key must be new, unless the item is the same and you give `acceptIdentical`. */
  async post(key: string, value: unknown, options: PostOptions = {}): Promise<api.Posted> {
    checkOptions(this.#session, "post", options);
    const { lease, signal, idempotencyKey, acceptIdentical, ...item } = options;
    const body = { ...itemJson({ ...item, key, value }), accept_identical: acceptIdentical || undefined };
    this.#warnOfGetters(key, value);
    return this.#send<api.Posted>("POST", "items", { body, query: { lease }, signal, idempotencyKey }).catch(rethrowWithOptions);
  }

  /** Posts any number of items, prerequisites first, and leaves existing ones as they are. On a full board each batch waits for `waitMs`. */
  async postAll(items: Iterable<api.Item>, options: Abortable & { lease?: string; waitMs?: number } = {}): Promise<api.Posted> {
    checkOptions(this.#session, "postAll", options);
    const { lease, signal, waitMs = 0 } = options;
    const total = { posted: 0, existing: 0, different: 0 };
    const list = [...items];
    for (const item of list) checkOptions(this.#session, "an item of postAll", item);
    for (const body of batches(list)) {
      for (const { key, value } of body.items) this.#warnOfGetters(key, value);
      for (let failures = 0, deadline = now() + waitMs; ; await pause(backoff(failures++), signal)) {
        try {
          const answer = await this.#send<api.Posted>("POST", "items", { body, query: { lease }, signal });
          for (const name of ["posted", "existing", "different"] as const) total[name] += answer[name];
          break;
        } catch (error) {
          if (hasCode(error, "limit_board_bytes") && now() < deadline) continue;
          if (!(error instanceof RaftboardError) || !body.backlog.offset) throw error;
          const hint = `the board has taken ${body.backlog.offset} of the items: mend the cause, and post the list again to add the rest`;
          throw new RaftboardError({ ...error.details, hint, proposed: "unknown" });
        }
      }
    }
    if (total.different) {
      this.#session.warn(
        `${total.different} of the items already exist with another value, which stays: use new keys, or \`raftboard edit\``,
      );
    }
    return total;
  }

  /** Iterates over the done items by key. With `waitMs`, which may be Infinity, it first waits until no item can end by itself. */
  async *results<Result = unknown, Input = unknown>(
    pattern: string,
    options: Abortable & { waitMs?: number } = {},
  ): AsyncGenerator<api.ItemResult<Result, Input>> {
    checkOptions(this.#session, "results", options);
    const { waitMs, signal } = options;
    const session = this.#session;
    if (waitMs) await awaitEnd(session, pattern, waitMs, { signal, headers: this.#origin() });
    else await warnOfUnfinished(session, pattern, { signal });
    let after: string | undefined;
    do {
      const page = await session.send("GET", "results", { query: { pattern, after, limit: 1000 }, signal });
      if (page.removed || page.removed_at_most || page.removed_incomplete) {
        session.warnSeldom(`removed ${pattern}`, `the results of ${pattern} lack items that a purge or keep_done has removed`);
      }
      for (const row of page.results) {
        for (const warning of [...(row.input_warnings ?? []), ...(row.result_warnings ?? [])]) session.warn(`${row.key}: ${warning}`);
        yield row;
      }
      after = page.next;
    } while (after);
  }

  /** Claims items, and completes each with what `fn` returns, or fails it with what `fn` throws. The worker outlives outages. */
  work<Input = unknown>(pattern: string, fn: (job: api.Job<Input>) => unknown, options: api.WorkOptions = {}): Promise<api.WorkSummary> {
    checkOptions(this.#session, "work", options);
    return new Worker(this.#session, pattern, fn, options).run();
  }

  /** Returns the board's namespaces and rules, for the prompt of a model that has `tools`. */
  async prompt(): Promise<string> {
    return (await this.#session.send("GET", "prompt")).text;
  }

  /** Returns the tools for a model by name. `schema` wraps each JSON Schema, as `jsonSchema` of the Vercel AI SDK does. */
  async tools<Schema = api.Answer>(
    options: { schema?: (json: api.Answer) => Schema; toolsets?: readonly string[] } = {},
  ): Promise<Record<string, api.Tool<Schema>>> {
    checkOptions(this.#session, "tools", options);
    const { tools } = await this.#session.send("GET", "tools", { query: { toolsets: options.toolsets?.join() } });
    const creator = this.#attempt(); // A library may call a tool from outside the job's asynchronous context.
    const tool = ({ name, description, input_schema }: api.Answer): api.Tool<Schema> => ({
      description,
      inputSchema: options.schema?.(input_schema) ?? input_schema,
      execute: (input, call) => this.#callTool(name, input, this.#attempt() ?? creator, call?.abortSignal),
    });
    return Object.fromEntries(tools.map((one: api.Answer) => [one.name, tool(one)]));
  }

  async #callTool(name: string, body: unknown, attempt?: Attempt, signal = attempt?.lease.job.signal): Promise<string> {
    if (!this.#namedAgent && !attempt) this.#ownAgent ??= `typescript-${randomName()}`;
    const headers = { ...this.#origin(attempt), "raftboard-agent": this.#namedAgent ?? attempt?.actAsAgent() ?? this.#ownAgent ?? "" };
    const [path, call] = [`tools/${name}`, { body, headers, signal, waitMs: LONGEST_WAIT_MS, forModel: true }];
    const ofJob = !this.#namedAgent && attempt?.lease.session === this.#session;
    return (await (ofJob ? attempt.callTool(path, call) : this.#session.send("POST", path, call))).text;
  }

  /** Frees the locks, claims and idempotency keys of this client, which otherwise expire. A process can exit without it. */
  async close(): Promise<void> {
    const own = this.#ownAgent && (await this.#session.send("POST", "loops", { body: { nonce: this.#ownAgent } }));
    if (own) await this.#session.send("DELETE", `loops/${own.loop}`);
    this.#ownAgent = undefined;
    await this.#session.close();
  }

  #send<T>(method: string, path: string, call: Call): Promise<T> {
    return this.#session.send(method, path, { ...call, headers: { ...this.#origin(), ...call.headers } }) as Promise<T>;
  }

  /** The incarnation tells apart the boards of two clusters that have the same name. */
  #isOn(board: string, incarnation?: string): boolean {
    return board === this.#session.board && (!incarnation || incarnation === (this.#session.incarnation ?? incarnation));
  }

  #attempt(): Attempt | undefined {
    const attempt = currentAttempt.getStore();
    return attempt && this.#isOn(attempt.lease.session.board, attempt.lease.session.incarnation) ? attempt : undefined;
  }

  /** Names the item whose work a call is, here or under `raftboard work`, so that the board can end a circle of triggers. */
  #origin(attempt = this.#attempt()): Record<string, string> {
    if (!attempt && !this.#isOn(setting("BOARD") ?? "default", setting("INCARNATION"))) return {};
    const { key = "", depth } = attempt?.lease.grant ?? { key: setting("KEY"), depth: Number(setting("DEPTH")) };
    return { "raftboard-job": key, "raftboard-item": depth ? key || setting("BATCH_ITEM") : "" };
  }
}
