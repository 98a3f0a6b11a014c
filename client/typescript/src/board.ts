// The class Board, which has the package's public methods. It checks their arguments, and leaves most of the work to other modules.
import { setting } from "./access.js";
import type { Attempt } from "./attempt.js";
import { batches, itemJson } from "./backlog.js";
import { currentAttempt } from "./context.js";
import { readCounts } from "./counts.js";
import { deleteMatching, warnOfKeysBelow } from "./deleting.js";
import { awaitScrub, erase, scrub } from "./erase.js";
import { failure, hasCode, Permanent, RaftboardError } from "./errors.js";
import { saveFiles } from "./files.js";
import { follow } from "./follow.js";
import { isObject, refuseLostGetters } from "./getters.js";
import { limitQueue, readGroup, readGroups } from "./groups.js";
import { guidedEntry, guidedHits, guidedResults, withoutValue } from "./guesses.js";
import { checkHidden } from "./hidden-files.js";
import { rethrowWithMethod, rethrowWithOptions, rethrowWithVersion, withHint } from "./hints.js";
import { inheritedWaits } from "./inherited-waits.js";
import { asChildIfAsking, attemptOf, childMembers, inheritedLease, nameCall, type Poster, posterWith, sendPost } from "./job-posts.js";
import { encode } from "./json.js";
import { inTurn } from "./key-turns.js";
import { listing, refusing } from "./listing.js";
import { Lock } from "./lock.js";
import { applyChange, type Change } from "./mutation.js";
import { refuseUnknownOptions, SCHEDULE_EXAMPLE } from "./options.js";
import { readHistory, readKeys, readNames } from "./pages.js";
import { postList } from "./post-list.js";
import { readResults } from "./queue.js";
import { awaitResult, deadlineAfter } from "./result.js";
import { type Call, randomName, Session } from "./session.js";
import { cancel, retry } from "./steering.js";
import type { Trace } from "./telemetry.js";
import { backoff, pause } from "./time.js";
import { activeTrace, inheritedTrace, postInNewTrace } from "./traces.js";
import type * as api from "./types.js";
import { warnOfUnknownWords } from "./unknown-members.js";
import { uploadPaths } from "./uploads.js";
import { postedKeys } from "./wait-request.js";
import type { Waits } from "./waits.js";
import { loopAdvice, watch } from "./watch.js";
import { type Task, Worker } from "./worker.js";
import type { WorkerOptions } from "./worker-options.js";

const MUTATE_RETRIES = 3;
const CONTENDED =
  "nothing was written, because other writers changed the key four times: call mutate again, " +
  "let every writer take turns with board.lock(key, () => board.mutate(key, change)), give each writer its own key, or use append";
const LONGEST_WAIT_MS = 3_600_000;
const WHOSE_CALL = "the client of connect() cannot tell which job makes a call";
const OWN_TOOLS = `${WHOSE_CALL}: get the tools inside the job, with \`await job.board.tools()\``;
const SCOPED_TOOLS =
  "the tools of this client reach every group, and its worker has a scope: get a job's tools inside the job, with " +
  "`await job.board.tools()`, and those for other work from a second connect()";
const NO_TOOLS_IN_BATCH =
  "the tools of a batch would give each job the messages and locks of the others: " +
  "run these items with board.work, or let all jobs act as one with connect({ agent })";

type Abortable = { signal?: AbortSignal };
type MutateOptions<T> = Omit<api.WriteOptions, "idempotencyKey"> & { default?: T };
type DeleteOptions = api.CallOptions & { ifVersion?: number; lease?: string };
type PostToOptions = api.ItemOptions & api.WriteOptions & api.ChildOption & api.AskOption & api.NameOption;
type PostAllOptions = Abortable & api.ChildOption & { lease?: string; waitMs?: number };
type PostOptions = PostToOptions & { acceptIdentical?: boolean };

/**
 * Reads the settings and the login. It sends nothing yet, so a worker can start during an outage.
 *
 * @example
 * ```ts
 * import { connect } from "raftboard";
 *
 * const board = await connect({ timeoutMs: 60_000 }); // It finds the nodes through RAFTBOARD_URL or the saved login.
 * await board.set("draft", "hello");
 * console.log((await board.get("draft"))?.value); // => hello
 * ```
 */
export function connect(options: api.ConnectOptions = {}): Promise<Board> {
  const connecting = new Promise<Board>((resolve) => resolve(new Board(options)));
  return refusing(
    connecting,
    Object.getOwnPropertyNames(Board.prototype),
    "connect returns a promise: write `const board = await connect()`",
  );
}

/** What the constructor of Board gets in place of options, to make the client of one attempt. */
class Binding {
  constructor(
    readonly outer: Board,
    readonly attempt: Attempt,
  ) {}
}

function checkText(argument: unknown, example: string): void {
  if (typeof argument !== "string") throw new TypeError(`a string is missing: write the call like \`await board.${example}\``);
}

/**
 * A client of one board. A call that does not succeed throws a RaftboardError, also after a conflict.
 * A wrong argument may throw a TypeError or a RangeError instead.
 *
 * @example
 * ```ts
 * await board.append("facts/sea", "calm");
 * await board.append("facts/sea", "rough");
 * for (const { key, version, value } of await board.list("facts/*")) console.log(key, version, value);
 * // => facts/sea 1 calm
 * // => facts/sea 2 rough
 * ```
 */
export class Board {
  readonly #session: Session;
  readonly #namedAgent: string | undefined;
  /** The attempt that this client is bound to, if it is a `job.board`. */
  readonly #bound: Attempt | undefined;
  /**
   * The calls of postTo in a job whose outcome is unknown. It maps the idempotency key of each to the name that `nameCall` gave the call,
   * because a repeat must send the same name.
   */
  readonly #callsInDoubt = new Map<string | undefined, string>();
  /** `raftboard work` has started this process as a job. */
  readonly #hasInheritedJob = Boolean(setting("LEASE") ?? setting("BATCH_ITEM"));
  /** The agent name that the client has made up for calls of tools outside a job, if the user has named no agent. */
  #ownAgent: string | undefined;
  #scopedWorkers = 0;

  static {
    warnOfUnknownWords(Board.prototype, (board, subject, message) => {
      if (#session in board) board.#session.warnSeldom(subject, message);
    });
  }

  constructor(options: api.ConnectOptions = {}) {
    if (options instanceof Binding) {
      this.#session = options.attempt.sessionOfJob;
      // A named agent would share its news and messages among the jobs of all groups.
      this.#namedAgent = options.attempt.isScoped ? undefined : options.outer.#namedAgent;
      this.#bound = options.attempt;
      return;
    }
    if (typeof options !== "object") throw new TypeError('give the settings as an object, as in connect({ url: "http://127.0.0.1:8972" })');
    refuseUnknownOptions("connect", options);
    this.#session = new Session(options);
    this.#namedAgent = options.agent;
  }

  /**
   * Calls any route, with failover and an idempotency key. The path is relative to the board unless it starts with a slash.
   *
   * @example
   * ```ts
   * await board.post("claims/a", 1);
   * const { changed } = await board.request("POST", "items/edit", { body: { key: "claims/a", priority: 0 } });
   * console.log(changed); // => 1
   * ```
   */
  async request<T = api.Answer>(method: string, path: string, options: api.RequestOptions = {}): Promise<T> {
    refuseUnknownOptions("request", options);
    if (path.includes("?")) throw new TypeError("give the parameters as { query: { name: value } }, not in the path");
    const waits = path === "wait" || options.query?.after_rev !== undefined;
    const waitMs = Number(options.query?.wait_ms ?? (options.body as api.Answer)?.wait_ms ?? (waits ? LONGEST_WAIT_MS : 0));
    const namesTrace = Object.keys(options.headers ?? {}).some((name) => name.toLowerCase() === "traceparent");
    const writesKey = method.toUpperCase() === "PUT" && path.startsWith("keys/"); // A new key of a queue is an item.
    const mayPost = path === "items" || path === "txn" || writesKey;
    const headers = { ...(mayPost && !namesTrace ? this.#trace() : undefined), ...options.headers };
    const call = { ...options, headers, waitMs, isAnyRoute: true };
    return this.#send<T>(method.toUpperCase(), path, call).catch((error) => rethrowWithMethod(error, path));
  }

  /** Reads a key, or "KEY@VERSION". A missing or deleted key gives undefined. */
  get<T = unknown>(key: string, options: Abortable = {}): Promise<api.Entry<T> | undefined> {
    refuseUnknownOptions("get", options);
    const reading = this.#read<T>(key, options).then(({ entry }) => entry && guidedEntry(entry));
    return withoutValue(reading, `get returns a promise: write \`(await board.get("${key}"))?.value\``);
  }

  /** Lists entries by key, all at one revision. A name without * means that key and all below it. An append key gives each entry. */
  list<T = unknown>(pattern = "**", options: Abortable = {}): api.Listing<api.Entry<T>> {
    checkText(pattern, 'list("facts/**")');
    refuseUnknownOptions("list", options);
    return listing(`board.list("${pattern}")`, readKeys<api.Entry<T>>(this.#session, pattern, true, options.signal));
  }

  /** Like `list`, but gives only the name of each key. */
  keys(pattern = "**", options: Abortable = {}): api.Listing<string> {
    checkText(pattern, 'keys("facts/**")');
    refuseUnknownOptions("keys", options);
    return listing(`board.keys("${pattern}")`, readNames(this.#session, pattern, options.signal));
  }

  /** Lists the versions that the board keeps of a key, newest first. */
  history<T = unknown>(key: string, options: Abortable = {}): api.Listing<api.Version<T>> {
    checkText(key, 'history("draft")');
    refuseUnknownOptions("history", options);
    return listing(`board.history("${key}")`, readHistory<T>(this.#session, key, options.signal));
  }

  /** Returns what others wrote, as quoted text for a prompt. In a job, the other jobs of your name count as others. */
  async view(patterns: string | readonly string[], options: api.ViewOptions = {}): Promise<string> {
    const pattern = [patterns].flat();
    for (const one of pattern) checkText(one, 'view("findings/**", { about: "deadlock" })');
    refuseUnknownOptions("view", options);
    const { pin, about, limitTokens, mine, signal } = options;
    const { key: item, generation } = this.#attempt()?.lease.grant ?? this.#inheritedItem();
    // A job names its item and generation, so that the board can tell its writes from those of other jobs with the same name.
    const whose = item && !mine ? { item, generation } : { mine };
    const query = { pattern, pin, about: about?.toWellFormed(), limit_tokens: limitTokens, ...whose };
    const { text } = await this.#send<api.Answer>("GET", "view", { query, signal, waitMs: about ? this.#session.timeoutMs : 0 });
    const maySurprise = !text && !item && mine === undefined;
    if (maySurprise)
      this.#session.warnSeldom(
        "view",
        "the view is empty, and leaves out what you wrote: pass { mine: true } to see that, or false to end this warning",
      );
    return text;
  }

  /**
   * Follows changes in order, from now on. It outlasts failovers and outages without a gap or a repeat, or throws "compacted".
   *
   * @example
   * ```ts
   * const changes = await board.watch("facts/*");
   * await board.append("facts/sea", "calm");
   * for await (const { kind, key, value } of changes) {
   *   console.log(kind, key, value); // => append facts/sea calm
   *   break;
   * }
   * ```
   */
  watch<T = unknown>(patterns: string | readonly string[] = "**", options: api.WatchOptions = {}): api.Watch<T> {
    // biome-ignore lint/complexity/noArguments: the types must not offer a third parameter.
    if ([...arguments].some((argument) => typeof argument === "function")) throw new TypeError(loopAdvice(patterns));
    for (const one of [patterns].flat()) checkText(one, 'watch("facts/**")');
    refuseUnknownOptions("watch", options);
    return watch(this.#session, patterns, options);
  }

  /**
   * Gives the states, progress, pieces and ending of an item, in order. It outlasts failovers and outages without a gap or a repeat.
   * Await it first to get the error for a missing key or a bad cursor before you answer your own caller.
   *
   * @example
   * ```ts
   * await board.post("claims/poem", "the sea");
   * const worker = board.work("claims/*", (job) => job.emit(`${job.input} is calm`), { untilEmpty: true });
   * for await (const event of board.follow("claims/poem")) {
   *   if (event.kind === "piece") console.log(event.value); // => the sea is calm
   * }
   * await worker;
   * ```
   */
  follow<Piece = unknown, Result = unknown>(key: string, options: api.FollowOptions = {}): api.Following<Piece, Result> {
    checkText(key, 'follow("claims/report")');
    refuseUnknownOptions("follow", options);
    return follow(this.#session, key, options);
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

  /**
   * Creates a key, or replaces the version `ifVersion`.
   *
   * @example
   * ```ts
   * const { version } = await board.set("draft", { title: "Tides" });
   * await board.set("draft", { title: "The tides" }, { ifVersion: version });
   * const entry = await board.get<{ title: string }>("draft");
   * console.log(entry?.version, entry?.value.title); // => 2 The tides
   * ```
   */
  async set(key: string, value: unknown, options: api.WriteOptions & { ifVersion?: number | "*" } = {}): Promise<api.Written> {
    refuseUnknownOptions("set", options);
    return this.#write("PUT", `keys/${key}`, value, options, { if_version: options.ifVersion ?? 0 });
  }

  /** Adds an entry to a key. With `unique`, a value that it already has is not added again. */
  async append(key: string, value: unknown, options: api.WriteOptions & { unique?: boolean } = {}): Promise<api.Written> {
    refuseUnknownOptions("append", options);
    return this.#write("POST", `append/${key}`, value, options, { unique: options.unique });
  }

  /** Deletes a key, and tells whether it existed. A shared key needs the version that you read in `ifVersion`. */
  async delete(key: string, options: DeleteOptions = {}): Promise<boolean> {
    checkText(key, 'delete("draft", { ifVersion: 1 })');
    if (!key.includes("*")) refuseUnknownOptions("delete", options); // For a pattern, the board's refusal is the more useful error.
    const { ifVersion, lease, signal, idempotencyKey } = options;
    try {
      await this.#send("DELETE", `keys/${key}`, { query: { if_version: ifVersion, lease }, signal, idempotencyKey });
      return true;
    } catch (error) {
      if (hasCode(error, "not_found") && error.details.key === key) return false;
      const lacksVersion = hasCode(error, "bad_request") && error.details.field === "if_version";
      if (!lacksVersion && !hasCode(error, "conflict")) throw error;
      if (!(await this.#read(key, options)).entry) return false;
      throw withHint(error, `write \`await board.delete("${key}", { ifVersion: (await board.get("${key}"))?.version })\``);
    }
  }

  /** Deletes and counts what `keys(pattern)` lists. If a key changes meanwhile or may not be deleted, it deletes the others and throws. */
  async deleteAll(pattern: string, options: Abortable = {}): Promise<number> {
    checkText(pattern, 'deleteAll("cache/**")');
    refuseUnknownOptions("deleteAll", options);
    if (!pattern.includes("*")) throw new TypeError(`give a pattern, as in \`await board.deleteAll("${pattern.replace(/\/$/, "")}/**")\``);
    await warnOfKeysBelow(this.#session, pattern, options.signal);
    return deleteMatching((...request) => this.#send(...request), pattern, options.signal);
  }

  async #write(method: string, path: string, value: unknown, options: api.WriteOptions, more: Call["query"]): Promise<api.Written> {
    const { summary, source, cites: cite, lease, signal, idempotencyKey } = options;
    const query = { summary, source, cite, lease, ...more };
    const body = Buffer.from(encode(value));
    refuseLostGetters(path.slice(path.indexOf("/") + 1), value);
    const mayPost = more?.if_version === 0 || more?.if_version === "*"; // A new key of a queue is an item.
    const call = { body, query, signal, idempotencyKey, headers: mayPost ? this.#trace() : undefined };
    const written = await this.#send<api.Written & { warning?: string }>(method, path, call).catch(rethrowWithOptions);
    if (written.warning) this.#session.warn(written.warning);
    return written;
  }

  /**
   * Replaces a value by `change(value)`, and keeps its files. A missing key is refused, unless `default` gives its first value.
   * The callers of one process take turns on a key. It retries three conflicts with other writers, and reports and throws the fourth.
   *
   * @example
   * ```ts
   * const { value } = await board.mutate("draft", (old) => ({ edits: old.edits + 1 }), { default: { edits: 0 } });
   * console.log(value); // => { edits: 1 }
   * ```
   */
  async mutate<T>(key: string, change: Change<T>, options: MutateOptions<T> = {}): Promise<api.Written & { value: T }> {
    if (typeof change !== "function") throw new TypeError("call mutate(key, (old) => next, { default: first })");
    refuseUnknownOptions("mutate", options);
    return this.#mutate(key, change, options, 1);
  }

  /**
   * Makes one try of `mutate`, and calls itself for the next. `inTurn` lets the callers of this process change a key one at a time,
   * but lets all go ahead without a turn if that takes too long. A retry runs inside the turn of its first try. If that try had no
   * turn, the retry waits for one, because it would otherwise keep losing to the callers that have turns.
   */
  #mutate<T>(key: string, change: Change<T>, options: MutateOptions<T>, attempts: number): Promise<api.Written & { value: T }> {
    return inTurn(`${this.#session.board} ${key}`, options.signal, async () => {
      const { entry, version } = await this.#read<T>(key, options);
      const value = await applyChange(key, change, entry ? entry.value : structuredClone(options.default));
      const attachments = entry?.attachments;
      try {
        const query = { if_version: version, envelope: attachments && true };
        return { ...(await this.#write("PUT", `keys/${key}`, attachments ? { value, attachments } : value, options, query)), value };
      } catch (error) {
        if (!hasCode(error, "conflict")) throw error;
        if (attempts > MUTATE_RETRIES) {
          // A failed report only warns. Its error could say that a write is in doubt, although the value was certainly not written.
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

  /** Marks a key, "KEY@VERSION" or "msg:17" as wrong. Its entry shows that, as do those that cite it. */
  async invalidate(ref: string, options: api.CallOptions & { reason?: string } = {}): Promise<void> {
    checkText(ref, 'invalidate("facts/sea@1", { reason: "it is rough" })');
    refuseUnknownOptions("invalidate", options);
    const { reason, ...call } = options;
    await this.#send("POST", "invalidate", { ...call, body: { ref, reason } });
  }

  /**
   * Sends a message to names, to the keys of items, or to "all". "human" reaches a person. It is not private.
   * If `job.board` or a job of `raftboard work` sends it, the replies also reach later attempts at the item.
   */
  async send(to: string | readonly string[], text: string, options: api.SendOptions = {}): Promise<api.Sent> {
    if (typeof text !== "string") {
      throw new TypeError('send takes a name and a text; to add an item to a queue, write `await board.postTo("emails", value)`');
    }
    refuseUnknownOptions("send", options);
    const { replyTo, person, ...call } = options;
    const item = this.#bound?.lease.grant.key ?? this.#inheritedItem().key;
    const body = { to: [to].flat(), text, reply_to: replyTo, person };
    const { message, rev, absent = [], warning } = await this.#send<api.Answer>("POST", "inbox", { ...call, body, query: { item } });
    if (warning) this.#session.warn(warning);
    if (absent.length) this.#session.warn(`nobody called ${absent.join(" or ")} is here: message ${message} waits in that inbox`);
    return { message, rev, absent };
  }

  /**
   * Waits for a lock on all the paths, runs `fn`, and unlocks. It excludes every other caller, in this process too.
   * In a Git work tree, give paths from its top. Each is also locked as the disk spells it, and a link together with its target.
   * If the lock is lost, `signal` aborts, and the call throws the code "no_lease" when `fn` has ended.
   *
   * @example
   * ```ts
   * import { writeFile } from "node:fs/promises";
   *
   * await board.lock("notes.txt", (signal) => writeFile("notes.txt", "one writer at a time", { signal }));
   * ```
   */
  async lock<T>(
    paths: string | readonly string[],
    fn: (signal: AbortSignal) => T | PromiseLike<T>,
    options: api.LockOptions = {},
  ): Promise<T> {
    refuseUnknownOptions("lock", options);
    const list = [paths].flat();
    const hasPaths = list.length > 0 && list.every((path) => path && typeof path === "string");
    if (!hasPaths || typeof fn !== "function") throw new TypeError("call lock(paths, async (signal) => result, options)");
    return this.#untilStopped(options.signal, (signal) => new Lock(this.#session, list, { ...options, signal }).run(fn));
  }

  /**
   * Ranks entries, inputs, results, messages and shared files by plain words.
   *
   * @example
   * ```ts
   * await board.append("facts/sea", "The moon causes the tides.");
   * const { hits } = await board.search("tide", { pattern: "facts/*" });
   * console.log(hits[0]?.ref); // => facts/sea@1
   * ```
   */
  async search(text: string, options: Abortable & { pattern?: string; limit?: number; offset?: number } = {}): Promise<api.Hits> {
    refuseUnknownOptions("search", options);
    const { signal, ...query } = options;
    const call = { query: { text: text.toWellFormed(), ...query }, signal, waitMs: this.#session.timeoutMs };
    return guidedHits(await this.#send("GET", "find", call));
  }

  /**
   * Posts one item. Its key must be new, unless the item is the same and you give `acceptIdentical`.
   *
   * @example
   * ```ts
   * await board.post("claims/report", "sum up", { priority: 0 });
   * await board.post("claims/mail", "send the report", { needs: ["claims/report"] });
   * await board.work("claims/*", (job) => console.log(job.key), { untilEmpty: true });
   * // => claims/report
   * // => claims/mail
   * ```
   */
  async post(key: string, value: unknown, options: PostOptions = {}): Promise<api.Posted> {
    if (typeof key !== "string") {
      throw failure("bad_request", "the key is not a string", 'write `await board.postTo("emails", value)`, or post(key, value)', {
        field: "key",
      });
    }
    refuseUnknownOptions("post", options);
    const posted = await this.#betweenWaits(options, () => this.#post(key, value, options));
    postedKeys.set(posted, [key]);
    return posted;
  }

  async #post(key: string, value: unknown, options: PostOptions): Promise<api.Posted> {
    const { lease: given, child, signal, idempotencyKey, acceptIdentical, ...item } = asChildIfAsking(options);
    const members = { ...itemJson({ ...item, key, value }), accept_identical: acceptIdentical || undefined };
    const poster = child ? await this.#poster("post", { lease: given, child, signal }) : { lease: given };
    const { lease } = poster;
    const body = { ...members, ...childMembers(child, poster) };
    refuseLostGetters(key, value);
    const call = { body, query: { lease }, signal, idempotencyKey };
    return this.#traced(key, lease, (headers) => this.#sendPost<api.Posted>({ ...call, headers }, lease, options.name)).catch(
      rethrowWithOptions,
    );
  }

  /** Gives a post the headers of its trace. */
  #traced<T>(target: string, lease: string | undefined, send: (headers?: Trace) => Promise<T>): Promise<T> {
    const trace = this.#trace(attemptOf(lease));
    return trace ? send(trace) : postInNewTrace(target, send);
  }

  /** The trace of the caller. The context of a batch names only its first job, whose trace is not that of the others. */
  #trace(known = this.#bound): Trace | undefined {
    if (known) return known.trace.ofPost();
    const guessed = currentAttempt.getStore();
    if (guessed) return activeTrace() ?? (guessed.batch ? undefined : guessed.trace.ofPost());
    return activeTrace() ?? (this.#hasInheritedJob ? inheritedTrace() : undefined);
  }

  #sendPost<T>(call: Call, lease?: string, name?: string): Promise<T> {
    return sendPost((request) => this.#send<T>("POST", "items", request, attemptOf(lease)), call, lease, name);
  }

  /** Posts an item that is done at once, for a job that waits for its key with a timeout. The same signal again changes nothing. */
  async postSignal(key: string, value: unknown, options: Abortable = {}): Promise<api.Posted> {
    checkText(key, 'postSignal("claims/paid", value)');
    refuseUnknownOptions("postSignal", options);
    refuseLostGetters(key, value);
    const call = { body: { key, value, signal: true }, signal: options.signal };
    return this.#betweenWaits({}, () => this.#traced(key, undefined, (headers) => this.#sendPost({ ...call, headers })));
  }

  /** Posts an item under a new key in the queue, and returns that key. A job that runs again gets the same key, and posts nothing. */
  async postTo(queue: string, value: unknown, options: PostToOptions = {}): Promise<string> {
    refuseUnknownOptions("postTo", options);
    return (await this.#betweenWaits(options, () => this.#postTo("postTo", queue, value, options))).key;
  }

  async #postTo(method: string, queue: string, value: unknown, options: PostToOptions, more?: api.Answer): Promise<api.Answer> {
    checkText(queue, 'postTo("emails", value)');
    encode(value); // The body would leave out an undefined value.
    const { lease: given, child, signal, idempotencyKey, ...rest } = asChildIfAsking(options);
    const poster = await this.#poster(method, { lease: given, child, signal });
    const { lease, step } = poster;
    const item = { ...itemJson({ ...rest, value }), to: queue };
    const call = lease && options.name === undefined ? (this.#callsInDoubt.get(idempotencyKey) ?? nameCall(lease, item, step)) : undefined;
    refuseLostGetters(queue, value);
    try {
      const body = { ...item, ...more, call, ...childMembers(child, poster) };
      const request = { body, query: { lease }, signal, idempotencyKey };
      return await this.#traced(`${queue}/*`, lease, (headers) => this.#sendPost<api.Answer>({ ...request, headers }, lease, options.name));
    } catch (error) {
      const keyToRepeat = hasCode(error, "unavailable") && error.details.idempotency_key;
      if (call && keyToRepeat) this.#callsInDoubt.set(keyToRepeat, call);
      if (hasCode(error, "wrong_mode") && error.details.key?.startsWith(`${queue}/`)) {
        throw withHint(error, `the keys below ${queue} are no items, so give the queue another name`);
      }
      rethrowWithOptions(error);
    }
  }

  /**
   * Does `postTo` and then `result`.
   *
   * @example
   * ```ts
   * const stop = new AbortController();
   * const worker = board.work<number>("claims/squares/*", (job) => job.input ** 2, { signal: stop.signal });
   * console.log(await board.postAndWait("claims/squares", 4)); // => 16
   * stop.abort();
   * await worker;
   * ```
   */
  async postAndWait<Result = unknown>(queue: string, value: unknown, options: PostToOptions & api.ResultOptions = {}): Promise<Result> {
    refuseUnknownOptions("postAndWait", options);
    const { timeoutMs, ...rest } = options;
    const deadline = deadlineAfter(timeoutMs);
    const posted = await this.#betweenWaits(options, () => this.#postTo("postAndWait", queue, value, rest, { repost_removed: true }));
    return this.#result(posted, deadline, options.signal, attemptOf(options.lease));
  }

  /**
   * Waits until the item is done, and returns its result. It throws with the reason if the item is parked, cancelled or removed.
   * So it does if the result is outdated or invalidated, unless you pass `outdated`.
   */
  async result<Result = unknown>(key: string, options: api.ResultOptions & { outdated?: boolean } = {}): Promise<Result> {
    checkText(key, 'result("emails/1")');
    refuseUnknownOptions("result", options);
    return this.#result({ key, outdated: options.outdated || undefined }, deadlineAfter(options.timeoutMs), options.signal);
  }

  #result<Result>(posted: api.Answer, deadline: number, given?: AbortSignal, named?: Attempt): Promise<Result> {
    const headers = this.#origin(named);
    return this.#untilStopped(given, (signal) => awaitResult<Result>(this.#session, posted, deadline, { signal, headers }), named);
  }

  /**
   * Stores files and directories, for the option `attachments` of a post. It refuses a directory with hidden files by default.
   *
   * @example
   * ```ts
   * import { copyFile, writeFile } from "node:fs/promises";
   *
   * await writeFile("paper.txt", "the sea is calm tonight");
   * await board.post("claims/paper", "copy it", { attachments: await board.upload("paper.txt") });
   * await board.work("claims/*", (job) => copyFile(`${job.inputDir}/paper.txt`, `${job.outputDir}/copy.txt`), { untilEmpty: true });
   * ```
   */
  async upload(paths: string | readonly string[], options: Abortable & api.HiddenOption = {}): Promise<api.Attachment[]> {
    refuseUnknownOptions("upload", options);
    checkHidden(options);
    return uploadPaths((piece) => this.#send("POST", "uploads", { ...piece, signal: options.signal }), [paths].flat(), options);
  }

  /** Saves the files of a key or "KEY@VERSION", such as a `result_ref`, and returns their paths. It replaces no file. */
  async download(ref: string, directory: string, options: Abortable = {}): Promise<string[]> {
    for (const argument of [ref, directory]) checkText(argument, 'download(key, "out")');
    refuseUnknownOptions("download", options);
    return saveFiles(this.#session, ref, directory, options.signal);
  }

  /**
   * Posts any number of items, prerequisites first. It skips one that exists with the same value, and throws "conflict" for another value.
   * On a full board each batch waits for `waitMs`.
   */
  async postAll(items: Iterable<api.Item>, options: PostAllOptions = {}): Promise<api.Posted> {
    const list = [...items];
    if (list.some((item) => item?.key === undefined)) {
      const queue = typeof items === "string" ? items : "emails";
      throw new TypeError(
        `postAll takes a list of { key, value }; for new keys, write \`await Promise.all(values.map((value) => board.postTo("${queue}", value)))\``,
      );
    }
    refuseUnknownOptions("postAll", options);
    const keys = list.map((item) => item.key);
    const posted = await this.#betweenWaits(options, () => this.#postAll(list, options));
    postedKeys.set(posted, keys);
    return posted;
  }

  async #postAll(list: api.Item[], options: PostAllOptions): Promise<api.Posted> {
    const { child, signal, waitMs = 0 } = options;
    const poster = child ? await this.#poster("postAll", options) : { lease: options.lease };
    const { lease } = poster;
    for (const item of list) refuseUnknownOptions("an item of postAll", item);
    const bodies = batches(list).map((body): api.Answer => ({ ...body, ...childMembers(child, poster) }));
    for (const { key, value } of list) refuseLostGetters(key, value);
    const queue = String(list[0]?.key ?? "").replace(/[^/]*$/, "*");
    return this.#traced(queue, lease, (headers) =>
      postList((body) => this.#sendPost({ body, query: { lease }, headers, signal }), list, bodies, waitMs, signal),
    );
  }

  /**
   * Lists the items with their results, by key. If some are not done or still to come, it throws the code "wrong_state",
   * unless `partial` leaves them out. With `waitMs`, which may be Infinity, it first waits until no item can end by itself.
   * An outdated or invalidated result counts as not done. With `outdated`, it is listed, and its `standing` says which.
   */
  results<Result = unknown, Input = unknown>(
    pattern: string,
    options: Abortable & { waitMs?: number; partial?: boolean; outdated?: boolean } = {},
  ): AsyncGenerator<api.ItemResult<Result, Input>> {
    refuseUnknownOptions("results", options);
    const rows = readResults<api.ItemResult<Result, Input>>(this.#session, pattern, { ...options, headers: this.#origin() });
    return guidedResults(pattern, rows);
  }

  /** Counts the items of a pattern, or of a queue such as "emails", by their status. */
  async counts(pattern: string, options: Abortable = {}): Promise<api.Counts> {
    checkText(pattern, 'counts("emails/*")');
    refuseUnknownOptions("counts", options);
    return readCounts(this.#session, pattern, options);
  }

  /**
   * Withdraws the unfinished items of a key, a pattern or a list of keys, and stops their jobs. If some of several items must stay,
   * it changes the others and throws the code "not_ready", with the counts in `details`.
   *
   * @example
   * ```ts
   * await board.postAll([{ key: "claims/a", value: 1 }, { key: "claims/b", value: 2 }]);
   * await board.cancel("claims/*", { reason: "the wrong model" });
   * await board.retry("claims/a", { status: "cancelled" });
   * const { ready, cancelled } = await board.counts("claims/*");
   * console.log(ready, cancelled); // => 1 1
   * ```
   */
  async cancel(items: string | readonly string[], options: api.CancelOptions = {}): Promise<api.Steered> {
    refuseUnknownOptions("cancel", options);
    return cancel({ send: (...request) => this.#send(...request), warn: this.#session.warn }, items, options);
  }

  /** Limits how many items of a pattern run at once, how fast they start, or what they spend: all together, or each group apart. */
  async limitQueue(pattern: string, options: api.LimitOptions): Promise<void> {
    refuseUnknownOptions("limitQueue", options);
    return limitQueue((...request) => this.#send(...request), pattern, options);
  }

  /** Reads one group of a pattern that has limits for `each`, even one that the board has never seen. A token needs only its keys. */
  async group(pattern: string, name: string, options: { signal?: AbortSignal } = {}): Promise<api.Group> {
    refuseUnknownOptions("group", options);
    return readGroup((...request) => this.#send(...request), pattern, name, options.signal);
  }

  /** Yields by name the groups of such a pattern that have ready or running items, limits of their own, or spending. */
  async *groups(pattern: string, options: api.GroupsOptions = {}): AsyncGenerator<api.Group> {
    refuseUnknownOptions("groups", options);
    yield* readGroups((...request) => this.#send(...request), pattern, options);
  }

  /** Puts parked items back into the queue, or those of another `status`. It selects items and throws as `cancel` does. */
  async retry(items: string | readonly string[], options: api.RetryOptions = {}): Promise<api.Steered> {
    refuseUnknownOptions("retry", options);
    return retry({ send: (...request) => this.#send(...request), warn: this.#session.warn }, items, options);
  }

  /**
   * Removes records for good, in every mode and state, and stops their jobs. It takes an operator. A target is a pattern, a key,
   * "KEY@VERSION", "msg:NUMBER", "file:PATH" or "phase:ID". Unless each matches something, it throws "not_found" and changes nothing.
   *
   * If a wait fails, the error's `details` have the `field` "unscrubbed", what was `erased`, and the nodes in `scrub.pending`.
   */
  async erase(targets: string | readonly string[], options: api.EraseOptions = {}): Promise<api.Erased> {
    refuseUnknownOptions("erase", options);
    return erase((...request) => this.#send(...request), targets, options);
  }

  /** Has the nodes remove from their disks what the boards no longer have, such as deleted or refused text. It throws as `erase` does. */
  async scrub(options: api.ScrubOptions = {}): Promise<api.Scrub> {
    refuseUnknownOptions("scrub", options);
    return scrub((...request) => this.#send(...request), options);
  }

  /** Waits until all nodes have scrubbed their disks after an earlier `erase` or `scrub`. It throws as `erase` does. */
  async awaitScrub(scrubPoint: number, options: api.AwaitScrubOptions): Promise<api.Scrub> {
    refuseUnknownOptions("awaitScrub", options);
    return awaitScrub((...request) => this.#send(...request), scrubPoint, options);
  }

  /**
   * Claims items, and completes each with what `fn` returns, or fails it with what `fn` throws. The worker outlives outages.
   *
   * @example
   * ```ts
   * await board.postAll([{ key: "claims/a", value: "calm" }, { key: "claims/b", value: "rough" }]);
   * await board.work<string>("claims/*", (job) => job.input.toUpperCase(), { concurrency: 4, untilEmpty: true });
   * for await (const { key, result } of board.results("claims/*")) console.log(key, result);
   * // => claims/a CALM
   * // => claims/b ROUGH
   * ```
   */
  work<Input = unknown>(
    pattern: string,
    fn: (job: api.Job<Input>) => unknown,
    options: api.WorkOptions & api.InputOption<Input> = {},
  ): Promise<api.WorkSummary> {
    refuseUnknownOptions("work", options);
    return this.#work(pattern, { one: fn }, options);
  }

  /**
   * Like `work`, for a function that takes up to `size` jobs and returns a result for each, in their order. An Error in place of a
   * result fails only that item, and one that `fn` throws fails all. From its second attempt on, an item runs alone.
   *
   * @example
   * ```ts
   * await board.postAll(["log", "raft"].map((word) => ({ key: `claims/${word}`, value: word })));
   * await board.workBatch<string>("claims/*", (jobs) => jobs.map((job) => job.input.length), { size: 32, untilEmpty: true });
   * console.log(await board.result("claims/raft")); // => 4
   * ```
   */
  workBatch<Input = unknown>(
    pattern: string,
    fn: (jobs: api.Job<Input>[]) => unknown,
    options: api.WorkOptions & api.InputOption<Input> & { size: number },
  ): Promise<api.WorkSummary> {
    refuseUnknownOptions("workBatch", options ?? {});
    return this.#work(pattern, { many: fn, size: options?.size }, options ?? {});
  }

  #work(pattern: string, task: Task, options: WorkerOptions): Promise<api.WorkSummary> {
    const worker = new Worker(this.#session, pattern, task, options, (attempt) => boundTo(attempt, this));
    if (options.scope === undefined) return worker.run();
    this.#scopedWorkers++;
    return worker.run().finally(() => this.#scopedWorkers--);
  }

  /** This is `job.waitFor` for a program that `raftboard work` has started. */
  waitFor<T = unknown>(name: string, keys: api.WaitKeys, options?: api.WaitOptions): Promise<api.WaitResults<T>> {
    const key = keys === undefined ? JSON.stringify(name) : "key";
    return this.#waitsOfJob("waitFor", `write \`await board.result(${key})\``).waitFor(name, keys, options);
  }

  /** This is `job.sleep` for a program that `raftboard work` has started. */
  sleep(name: string, ms: number): Promise<void> {
    return this.#waitsOfJob("sleep", 'use setTimeout of "node:timers/promises"').sleep(name, ms);
  }

  /**
   * Completes an item that is assigned to you, such as a job's question. It warns if that job is not going to use the answer.
   * Give "KEY@VERSION", because a bare key is refused once it has asked anything else.
   */
  async answer(key: string, value: unknown, options: api.CallOptions = {}): Promise<void> {
    checkText(key, 'answer("approvals/7", "yes")');
    refuseUnknownOptions("answer", options);
    encode(value); // The body would leave out an undefined value.
    refuseLostGetters(key, value);
    const answering = this.#send<api.Answer>("POST", "items/answer", { ...options, body: { key, value } });
    const { message } = await answering.catch(rethrowWithVersion);
    if (message) this.#session.warn(message);
  }

  /**
   * Adds a schedule, or a trigger that follows events. Adding the same again changes nothing, so a worker can do so at its start.
   *
   * @example
   * ```ts
   * const { items } = await board.addTrigger("nightly", { cron: "0 22 * * *", tz: "Europe/Oslo", post: "claims/nightly/" });
   * console.log("a worker takes", items); // => a worker takes claims/nightly/*
   * ```
   */
  async addTrigger(name: string, options: api.TriggerOptions): Promise<api.TriggerChange> {
    if (typeof name !== "string" || typeof options !== "object") throw new TypeError(`write the call like \`${SCHEDULE_EXAMPLE}\``);
    refuseUnknownOptions("addTrigger", options);
    const { everyMs, maxDepth, stalledForMs, signal, ...same } = options;
    const body = { ...same, name, every_ms: everyMs, max_depth: maxDepth, stalled_for_ms: stalledForMs };
    refuseLostGetters(name, same.value);
    const added = await this.#send<api.TriggerChange>("POST", "triggers", { body, signal });
    if (added.warning && !same.paused) this.#session.warn(added.warning);
    return added;
  }

  /** Lists the schedules and the other triggers. */
  async triggers(options: Abortable = {}): Promise<api.Trigger[]> {
    refuseUnknownOptions("triggers", options);
    return (await this.#send<api.Answer>("GET", "triggers", options)).triggers;
  }

  /** Removes a schedule or another trigger, and keeps its items. */
  async removeTrigger(name: string, options: Abortable = {}): Promise<api.TriggerChange> {
    checkText(name, 'removeTrigger("nightly")');
    refuseUnknownOptions("removeTrigger", options);
    return this.#send("DELETE", `triggers/${name}`, options);
  }

  /** Lets a schedule post nothing until you resume it. */
  pauseSchedule(name: string, options: Abortable = {}): Promise<api.TriggerChange> {
    return this.#steerSchedule("pause", name, options);
  }

  /** The schedule goes on with its next time, and posts nothing for the times of its pause. */
  resumeSchedule(name: string, options: Abortable = {}): Promise<api.TriggerChange> {
    return this.#steerSchedule("resume", name, options);
  }

  async #steerSchedule(verb: "pause" | "resume", name: string, options: Abortable): Promise<api.TriggerChange> {
    checkText(name, `${verb}Schedule("nightly")`);
    refuseUnknownOptions(`${verb}Schedule`, options);
    return this.#send<api.TriggerChange>("POST", `triggers/${name}/${verb}`, options);
  }

  /**
   * Lets the board take the keys of a pattern, which needs the role operator. "shared" is for set, and "leased" for a queue.
   * Records expire after `keepMs`, unless an unfinished item needs them, and 0 keeps them for ever.
   * `keepMs` also changes a namespace that exists, and applies to the records that it has.
   */
  async addNamespace(
    pattern: string,
    mode: "shared" | "append" | "leased" | "owned",
    options: Abortable & { keepMs?: number } = {},
  ): Promise<void> {
    for (const argument of [pattern, mode]) checkText(argument, 'addNamespace("notes/**", "shared")');
    refuseUnknownOptions("addNamespace", options);
    const { keepMs, signal } = options;
    // JSON turns NaN into null, with which the records would stay for ever.
    if (keepMs !== undefined && !Number.isInteger(keepMs)) throw new TypeError(`keepMs is ${keepMs}: give whole milliseconds`);
    await this.#send("POST", "namespaces", { body: { pattern, mode, keep_ms: keepMs }, signal });
  }

  /** Returns the board's namespaces and rules, for the prompt of a model that has `tools`. */
  async prompt(): Promise<string> {
    return (await this.#session.send("GET", "prompt")).text;
  }

  /**
   * Returns the tools for a model by name. `schema` wraps each JSON Schema, as `jsonSchema` of the Vercel AI SDK does.
   * A job gets its own from `job.board`.
   *
   * @example
   * ```ts
   * const tools = await board.tools();
   * // A model's library makes such calls, and gives the model the text that they return.
   * await tools.bb_append?.execute({ key: "facts/tides", content: "the moon", summary: "the cause of tides" });
   * console.log((await board.get("facts/tides"))?.value); // => the moon
   * ```
   */
  async tools<Schema = api.Answer>(
    options: { schema?: (json: api.Answer) => Schema; toolsets?: readonly string[] } = {},
  ): Promise<Record<string, api.Tool<Schema>>> {
    refuseUnknownOptions("tools", options);
    this.#refuseUnscopedTools();
    const { tools } = await this.#session.send("GET", "tools", { query: { toolsets: options.toolsets?.join() } });
    if (!this.#namedAgent && this.#attempt()?.batch) throw new Permanent(NO_TOOLS_IN_BATCH);
    if (this.#guessedAgent()) throw new Permanent(OWN_TOOLS);
    const tool = ({ name, description, input_schema }: api.Answer): api.Tool<Schema> => ({
      description,
      inputSchema: options.schema?.(input_schema) ?? input_schema,
      execute: (input, call) => this.#callTool(name, input, call?.abortSignal),
    });
    return Object.fromEntries(tools.map((one: api.Answer) => [one.name, tool(one)]));
  }

  /** The context cannot be trusted to show that a job makes the call, so a client with a scoped worker has no tools of its own at all. */
  #refuseUnscopedTools(): void {
    const guessed = this.#guessedAttempt();
    if (!this.#scopedWorkers && !guessed?.isScoped) return;
    this.#session.warnSeldom("scope", SCOPED_TOOLS); // A model's library hands a tool's error to the model.
    guessed?.complain(SCOPED_TOOLS);
    throw new Permanent(SCOPED_TOOLS);
  }

  /** The attempt whose locks, messages and posts a tool would use, if only the context says so. A named agent has its own. */
  #guessedAgent(): Attempt | undefined {
    return this.#namedAgent ? undefined : this.#guessedAttempt();
  }

  async #callTool(name: string, body: unknown, given?: AbortSignal): Promise<string> {
    return this.#untilStopped(given, (signal) => this.#sendTool(name, body, signal));
  }

  async #sendTool(name: string, body: unknown, signal?: AbortSignal): Promise<string> {
    this.#refuseUnscopedTools();
    const postsWithoutKeys = name === "bb_post" && isObject(body) && Boolean(body.to);
    const guessed = postsWithoutKeys ? this.#guessedAttempt() : this.#guessedAgent();
    if (guessed) {
      // A model's library hands a tool's error to the model, so the job would go on without its tools.
      this.#session.warnSeldom("tools", OWN_TOOLS);
      guessed.complain(OWN_TOOLS);
    }
    const attempt = this.#attempt();
    const waits = this.#waits(attempt);
    if (waits?.ending) return waits.refuse();
    if (!this.#namedAgent && !attempt) this.#ownAgent ??= `typescript-${randomName()}`;
    const agent = this.#namedAgent ?? attempt?.actAsAgent() ?? this.#ownAgent ?? "";
    const headers = { ...this.#origin(attempt), ...this.#trace(), "raftboard-agent": agent };
    const path = `tools/${name}`;
    const ofJob = !this.#namedAgent && attempt;
    const send = async (query?: Call["query"]): Promise<string> => {
      const call = { body, query, headers, signal, waitMs: LONGEST_WAIT_MS, forModel: true };
      return (await (ofJob ? attempt.callTool(path, call) : this.#session.send("POST", path, call))).text;
    };
    return postsWithoutKeys ? this.#betweenWaits({}, async () => send(await this.#nameToolPost(body, signal))) : send();
  }

  /** Names a model's post without keys as that of a program is named, so that a later attempt of its job posts nothing twice. */
  async #nameToolPost(input: unknown, signal?: AbortSignal): Promise<Call["query"]> {
    const { lease, step } = await this.#poster("tools", { signal }).catch((error: unknown) => {
      if (error instanceof Permanent) this.#attempt()?.complain(error.message); // A model's library would swallow the error.
      throw error;
    });
    return lease ? { lease, call: nameCall(lease, { input }, step) } : {};
  }

  /** Frees the locks, claims and idempotency keys of this client, which otherwise expire. A process can exit without it. */
  async close(): Promise<void> {
    if (this.#bound) return; // The worker frees what a job holds, and still needs the connections.
    // The tools have run in a loop (a session on the board) of their own. Opening it again by its nonce gives the id to delete.
    const own = this.#ownAgent && (await this.#session.send("POST", "loops", { body: { nonce: this.#ownAgent } }));
    if (own) await this.#session.send("DELETE", `loops/${own.loop}`);
    this.#ownAgent = undefined;
    await this.#session.close();
  }

  #send<T>(method: string, path: string, call: Call, attempt = this.#attempt()): Promise<T> {
    const waits = method === "GET" ? undefined : this.#waits(attempt);
    // A suspended job must not write. Its `catch` may have taken the suspension for a failure, and would record that.
    if (waits?.ending) return waits.refuse();
    return this.#session.send(method, path, { ...call, headers: { ...this.#origin(attempt), ...call.headers } }) as Promise<T>;
  }

  /** Whether this client uses that board. The incarnation, a board's identity, tells apart boards of the same name on two clusters. */
  #isOn(board: string, incarnation?: string): boolean {
    if (board !== this.#session.board) return false;
    if (!incarnation) return true;
    const own = this.#session.incarnation ?? incarnation; // Until the client knows its own incarnation, it assumes a match.
    return own === incarnation;
  }

  /** Whether the variables that `raftboard work` sets are about this board. */
  #isInherited(): boolean {
    return this.#isOn(setting("BOARD") ?? "default", setting("INCARNATION"));
  }

  /** The item that `raftboard work` has started this process for, or the first of its batch. */
  #inheritedItem(): { key?: string; generation?: string } {
    return this.#isInherited() ? { key: setting("KEY") ?? setting("BATCH_ITEM"), generation: setting("GENERATION") } : {};
  }

  /** Says whose post this is, for one that a later attempt must recognize: a child, or an item without a key. */
  async #poster(method: string, { lease: given, child, signal }: api.WriteOptions & api.ChildOption): Promise<Poster> {
    const lease = given ?? this.#bound?.lease.grant.lease ?? (await this.#leaseOfProcess(method, signal));
    if (lease) return posterWith(lease);
    if (!child) return {};
    throw new TypeError("only a job on this board can post a child: leave out the options child and ask, or pass { lease } of the parent");
  }

  /** The lease of the job that `raftboard work` has started this process for, if its item is on this board. */
  async #leaseOfProcess(method: string, signal?: AbortSignal): Promise<string | undefined> {
    const session = this.#session;
    if (!currentAttempt.getStore() && !this.#hasInheritedJob) return undefined;
    // A new client does not know yet whether its board is the job's, or has the same name on another cluster.
    session.incarnation ??= (await session.send("GET", `/v1/boards/${session.board}`, { signal })).incarnation || undefined;
    if (!session.incarnation) return undefined;
    if (this.#guessedAttempt()) {
      const fix = `write job.board.${method}(…), or pass { lease: job.lease }, or { lease: "" } for a post of no job`;
      throw new Permanent(`nothing was posted, because ${WHOSE_CALL}: ${fix}`);
    }
    return this.#isInherited() ? inheritedLease() : undefined;
  }

  #waits(attempt = this.#attempt()): Waits | undefined {
    return attempt?.waits ?? (this.#hasInheritedJob && this.#isInherited() ? inheritedWaits(this.#session) : undefined);
  }

  #waitsOfJob(method: string, otherwise: string): Waits {
    if (this.#guessedAttempt()) throw new Permanent(`${WHOSE_CALL}: write job.${method}(…)`);
    const waits = this.#waits();
    if (!waits) throw new TypeError(`only a job on this board can give its item back and wait: elsewhere, ${otherwise}`);
    return waits;
  }

  /** Runs a post of a job so that it overlaps none of the job's waits. Outside a job, it simply runs the post. */
  async #betweenWaits<T>({ lease }: { lease?: string }, post: () => Promise<T>): Promise<T> {
    const attempt = attemptOf(lease) ?? this.#attempt();
    try {
      return await (this.#waits(attempt)?.pass(post) ?? post());
    } catch (error) {
      attempt?.waits.excuseLatePost(error);
      throw error;
    }
  }

  /** The attempt whose job makes this call, if its item is on this board. */
  #attempt(): Attempt | undefined {
    return this.#bound ?? this.#guessedAttempt();
  }

  /**
   * Runs a call under the signal that was given, or else under that of its job. The job has seen the stop only if that comes during the
   * call. The context of a batch names only its first job, whose cancel must not stop the others.
   */
  async #untilStopped<T>(given: AbortSignal | undefined, call: (signal?: AbortSignal) => Promise<T>, known = this.#bound): Promise<T> {
    const attempt = known ?? this.#guessedAttempt();
    if (given || !attempt) return call(given);
    const batch = known ? undefined : attempt.batch;
    const signal = batch?.signal ?? attempt.lease.job.signal;
    const noteStop = () => {
      for (const lease of batch ? attempt.lease.together : [attempt.lease]) lease.handOutSignal();
    };
    if (signal.aborted) noteStop();
    signal.addEventListener("abort", noteStop);
    try {
      return await call(signal);
    } finally {
      signal.removeEventListener("abort", noteStop);
    }
  }

  /** The attempt that the context names, unless this client is bound. It may be the wrong one, so it never gets a post or a wait. */
  #guessedAttempt(): Attempt | undefined {
    const attempt = this.#bound ? undefined : currentAttempt.getStore();
    return attempt && this.#isOn(attempt.lease.session.board, attempt.lease.session.incarnation) ? attempt : undefined;
  }

  /** The headers that name the item whose job makes a call. With them, the board can stop triggers that fire each other for ever. */
  #origin(attempt = this.#attempt()): Record<string, string> {
    if (!attempt && !this.#isInherited()) return {};
    const { key = "", depth } = attempt?.lease.grant ?? { key: setting("KEY"), depth: Number(setting("DEPTH")) };
    return { "raftboard-job": key, "raftboard-item": depth ? key || setting("BATCH_ITEM") : "" };
  }
}

function boundTo(attempt: Attempt, outer: Board): Board {
  return new Board(new Binding(outer, attempt) as api.ConnectOptions);
}
