// The public types. Options are in camel case, while records keep the names that they have over HTTP and in `-o json`.
//
// A record takes its members from the generated types in openapi.ts. It picks them by name, so that a new field of the server
// changes no public type by accident. It repeats a member only to describe it or to narrow its type.
// test/answer-types.ts makes the compiler check that each record fits the answer that it stands for.
import type { Board } from "./board.js";
import type * as http from "./openapi.js";

/** A JSON object of the HTTP interface. A node's /openapi.json describes its members. */
// biome-ignore lint/suspicious/noExplicitAny: the members depend on the route.
export type Answer = Record<string, any>;

/**
 * What a value becomes when it is stored and read again. A Date becomes a string, a getter keeps its value, and no method can be called.
 */
export type Stored<T> = T extends undefined ? null : AsJson<T>;
type AsJson<T> = T extends Json
  ? T
  : T extends { toJSON(): infer J }
    ? J & Moved<T>
    : T extends object
      ? { [K in keyof T]: AsJson<T[K]> }
      : T;

/** AsJson leaves these types as they are. The model libraries have recursive JSON types, and mapping those would never end. */
type Json = string | number | boolean | null | undefined | readonly Json[] | { [name: string]: Json };

/**
 * A step keeps a member that toJSON has only moved elsewhere in the JSON. Types cannot tell which members those are,
 * so this lists them for LangChain's messages.
 */
type Moved<T> = T extends { lc_serializable: boolean; content: unknown } ? Pick<T, keyof T & MessageMember> : unknown;
type MessageMember = "content" | "text" | "tool_calls" | "usage_metadata" | "response_metadata";

/** An option wins over its variable, such as RAFTBOARD_TOKEN_FILE for `tokenFile`, and that wins over the login. */
export interface ConnectOptions {
  /** The HTTP URLs of the nodes, as a list or with commas. */
  url?: string | readonly string[];
  board?: string;
  /** The name of a saved login, or "none". */
  profile?: string;
  /** A string from `raftboard invite`. */
  login?: string;
  token?: string;
  tokenFile?: string;
  cacert?: string;
  cert?: string;
  keyFile?: string;
  serverName?: string;
  /** Your name on a cluster without authentication. */
  as?: string;
  /** The same as `as`, which wins if you give both. */
  name?: string;
  /** Tool calls under one name are one agent. By default each client and each job is its own. */
  agent?: string;
  /** How long a call keeps trying the nodes. The default is 10 s. */
  timeoutMs?: number;
  /** Gets the warnings that otherwise go to standard error. */
  warn?: (message: string) => void;
}

export interface CallOptions {
  signal?: AbortSignal;
  /** Repeats a write whose outcome is unknown. Take it from the error's `details.idempotency_key`. */
  idempotencyKey?: string;
}

export interface RequestOptions extends CallOptions {
  query?: Record<string, string | number | boolean | readonly string[] | undefined>;
  /** A JSON value, or bytes that are sent as they are. */
  body?: unknown;
  headers?: Record<string, string>;
  /** Returns `{ bytes }` instead of decoding the answer, as for a download. */
  raw?: boolean;
}

export interface Provenance {
  summary?: string;
  source?: string;
  cites?: readonly string[];
}

export interface WriteOptions extends CallOptions, Provenance {
  /** With `job.lease`, the write happens only while the job holds its item. "" says that a post belongs to no job. */
  lease?: string;
}

export interface LockOptions {
  /** How long to wait before the call throws the code "timeout". The default is no limit, or 60 s inside another lock. */
  waitMs?: number;
  /** How long the lock outlives a process that has died. The default is 60 s. */
  ttlMs?: number;
  /** Ends the wait, and aborts the signal that your function gets. In a job, the default is `job.signal`. */
  signal?: AbortSignal;
}

export interface Written extends Required<Pick<http.Result, "key" | "version" | "rev">> {}

/** These members say that a record, or something that it cites, was found to be wrong, or that it is an outdated result. */
export interface Marks extends Pick<http.Mark, "rests_on_invalidated" | "rests_on_more" | "rests_on_unknown" | "outdated"> {
  invalidated?: Pick<http.Invalidation, "by" | "reason" | "time">;
}

export interface Entry<T> extends Written, Marks, Provenance, Pick<http.Entry, "author" | "time" | "attachments"> {
  value: T;
}

/** A version that deleted its key has no value. */
export type Version<T> = Entry<T | undefined> & Pick<http.Entry, "deleted">;

/** `await` gives all rows as an array. `for await` reads them page by page, which needs little memory. Use only one of the two. */
export type Listing<Row> = AsyncGenerator<Row> & Promise<Row[]>;

export interface ViewOptions {
  /** Patterns whose entries come first. */
  pin?: readonly string[];
  /** After the pins, shows only what matches these words, the best first. */
  about?: string;
  /** The default is 2,000. */
  limitTokens?: number;
  /** Also shows what you wrote. */
  mine?: boolean;
  signal?: AbortSignal;
}

export interface WatchOptions {
  /** Such as "set", "append", "delete", "post" or "complete". The default is every kind of change. */
  kinds?: readonly string[];
  /** Gives only the events that are addressed to this name or role. */
  to?: string;
  /** Begins after this revision, instead of now. */
  afterRev?: number;
  /** Begins after the event that had this cursor. */
  cursor?: string;
  /** With false, the events carry no values. */
  values?: boolean;
  /** Ends the loop once this time passes without an event. */
  timeoutMs?: number;
  /** Ends the loop without an error. */
  signal?: AbortSignal;
}

type EventMember = "kind" | "key" | "rev" | "sub" | "time" | "author" | "version" | "reason" | "value" | "value_gone" | "attachments";

export interface BoardEvent<T> extends Marks, Pick<http.FeedEvent, EventMember> {
  key: string;
  /** Numbers the events of one revision. */
  sub: number;
  /** Lets a later watch go on after this event. */
  cursor: string;
  value?: T;
  /** The board no longer has the value. */
  value_gone?: boolean;
}

/** Read it with `for await`. Awaiting the watch itself makes sure that it has begun. */
export type Watch<T> = AsyncGenerator<BoardEvent<T>> & Promise<AsyncGenerator<BoardEvent<T>>>;

export interface FollowOptions {
  /** Begins after the event that had this cursor, such as a browser's header Last-Event-ID, and not with all that the board has. */
  after?: string | null;
  /** Also gives the events of the item's descendants. */
  children?: boolean;
  /** Ends the loop without an error. */
  signal?: AbortSignal;
}

/** `step` is "" for a piece that was emitted outside steps. */
export type RunEvent<Piece = unknown, Result = unknown> = RunEventBase &
  (
    | { kind: "state"; state: string }
    | { kind: "progress"; progress: string }
    | { kind: "piece"; step: string; value: Piece }
    /** Drop the pieces that you have of this key and step. */
    | { kind: "reset"; step: string }
    /** Pieces of this key and step are missing. */
    | { kind: "gap"; step: string; reason: string }
    | { kind: "end"; state: "done" | "parked" | "cancelled"; result?: Result; result_gone?: boolean; reason?: string }
  );

interface RunEventBase {
  key: string;
  /** Lets a later `follow` go on after this event. */
  cursor: string;
  /** The text of this event as a server-sent event, for a service that relays it. */
  sse(): string;
}

export interface RunEvents<Piece, Result> extends AsyncIterableIterator<RunEvent<Piece, Result>, undefined>, AsyncDisposable {
  /** Closes the connection at once, also while `next` waits. */
  return(): Promise<IteratorResult<RunEvent<Piece, Result>, undefined>>;
}

/** Read it with `for await`. Awaiting it makes sure that the board has accepted the key and the cursor. */
export type Following<Piece, Result> = RunEvents<Piece, Result> & Promise<RunEvents<Piece, Result>>;

export interface Attachment extends Pick<http.Attachment, "name" | "size" | "sha256" | "executable"> {}

export interface Hits extends Pick<http.Answers["find"], "total" | "left_out" | "unmatched"> {
  hits: (Marks & Pick<http.Hit, "ref" | "key" | "kind" | "author" | "score" | "snippet" | "superseded">)[];
  /** What the search could not look at. */
  left_out: string[];
  /** The words that no record has. */
  unmatched?: string[];
}

export interface NameOption {
  /** Names a child, like a step. Its first value and key then stand, whatever later runs pass. A run may use each name once. */
  name?: string;
}

export interface ItemOptions extends Provenance {
  /** From 0, which is claimed first, to 9. */
  priority?: number;
  delayMs?: number;
  /** The items that must be done first. */
  needs?: readonly string[];
  /** Keys and patterns of the items that must have ended first, in any way. */
  after?: readonly string[];
  /** The item runs even if inputs were removed or invalidated, instead of being parked. Its result is marked incomplete. */
  acceptGaps?: boolean;
  assignee?: string;
  /** What `board.upload` has returned. */
  attachments?: readonly Attachment[];
}

export interface Item extends ItemOptions {
  key: string;
  value: unknown;
}

export interface ResultOptions {
  /** How long to wait before the call throws the code "timeout". The item stays. The default is no limit. */
  timeoutMs?: number;
  /** Ends the wait. In a job, the default is `job.signal`. */
  signal?: AbortSignal;
}

export interface Posted extends Pick<http.Answers["postItems"], "posted" | "existing" | "different"> {}

type ResultMember = "key" | "input" | "result" | "attempts" | "worker" | "result_ref" | "attachments" | "sums" | "run_sums" | "run_partial";
type ResultCaveat = "result_gone" | "result_withheld" | "standing" | "incomplete" | "input_warnings" | "repeated_step" | "result_warnings";

export interface ItemResult<Result, Input> extends Pick<http.ItemResult, ResultMember | ResultCaveat> {
  input: Input;
  result: Result;
  result_mark?: Marks;
  /** The name of a step that the job used twice, so that the second call got the result of the first. */
  repeated_step?: string;
  /** A sentence for each reason to doubt the result. */
  result_warnings?: string[];
}

/** The number of items in each status. */
export interface Counts extends Required<Pick<http.Counts, ItemStatus>> {}

export type ItemStatus = "ready" | "delayed" | "blocked" | "held" | "parked" | "done" | "cancelled";

/** A limit that is left out stays as it is. */
export interface LimitOptions extends CallOptions {
  /** The limits apply to each group apart. Under a pattern with "jobs" and a star as its first segments, "jobs/acme/1" is in the group "acme". */
  each?: boolean;
  /** With `each`: changes the named settings only for this group. */
  group?: string;
  /** With `group`: it has the default limits again. */
  inherit?: boolean;
  /** How many items may run at once. 0 removes the limit. */
  running?: number;
  /** At most `count` items start within any `perMs`. 0 removes the limit. */
  rate?: { count: number; perMs: number } | 0;
  /** No item starts once jobs have counted so much, as in "usd=50/30d,tokens=90000/m". "usd=none/30d" removes a budget. */
  budget?: string;
  /** What one job is expected to cost, as in "usd=1". It is reserved while the job runs, and charged if it crashes. */
  perJob?: string;
  /** The budgets whose sums begin again at 0, as in "usd/30d". */
  reset?: string;
  /** Groups take turns, as they always do under `each`. */
  fair?: boolean;
  reason?: string;
}

export interface GroupsOptions {
  /** Only the groups that have spent a budget. */
  spent?: boolean;
  signal?: AbortSignal;
}

export interface Budget extends Pick<http.QueueBudget, "text" | "name" | "limit" | "per_ms" | "per_job" | "spent" | "left" | "reserved"> {}

/** One group of a pattern that has limits for each group. */
export interface Group extends Pick<http.Rule, "pattern" | "max_running" | "rate" | "running" | "holds_back" | "counts"> {
  group: string;
  /** None of its budgets is spent. */
  has_budget: boolean;
  budgets: Budget[];
  /** The settings in which it does not follow the default, such as "budget usd/30d". */
  own: string[];
}

export interface SteerOptions extends CallOptions {
  /** Selects only the items with one of these statuses. */
  status?: ItemStatus | readonly ItemStatus[];
  /** Only counts. It does not throw for items that would have to stay, so read `left_alone`. */
  dryRun?: boolean;
}

export interface CancelOptions extends SteerOptions {
  reason?: string;
  /** Also cancels the items that need them. */
  dependents?: boolean;
  /** Also cancels the children of their jobs, and theirs, even below items that are done. Otherwise a warning names those. */
  children?: boolean;
}

export interface RetryOptions extends Omit<SteerOptions, "status"> {
  /** The default is "parked". With null, `forgetSteps` and `fromStep` also take the items that wait in the queue. */
  status?: SteerOptions["status"] | null;
  /** The next job finds it in `job.grant.retried`. */
  note?: string;
  /** Also redoes the done and held items that used an earlier result. */
  dependents?: boolean;
  /** The items start afresh, instead of resuming after their stored steps. */
  forgetSteps?: boolean;
  /** The job of one key forgets the step or wait of this name, and all that came after it. */
  fromStep?: string;
  /** Selects the outdated items instead of a status, and also redoes the outdated ones that they were made from. */
  outdated?: boolean;
}

type CancelMember = "changed" | "dependents" | "held" | "forbidden" | "children" | "children_left" | "children_left_keys" | "dry_run";
type RetryMember = "skipped" | "outdated" | "outdated_keys" | "withdrawn";

/** What a cancel or a retry has done. Each list has the first ten keys. */
export interface Steered
  extends Required<Pick<http.Answers["cancelItems"], CancelMember>>,
    Required<Pick<http.Answers["retryItems"], RetryMember>> {
  /** The items that were cancelled or redone along with the `changed` ones. */
  dependents: number;
  /** The leases that the call has ended. */
  held: number;
  /** The unfinished items that the cancelled ones have as children, or waited for. */
  children_left: number;
  /** The items that still rest on a result which the retry has sent back. */
  outdated: number;
  /** The items that triggers had posted for such a result, and that the retry has cancelled. */
  withdrawn: number;
  /** After a dry run, the items that would stay: you may not change the `forbidden` ones, and the `skipped` ones cannot run again. */
  left_alone: number;
}

export interface AwaitScrubOptions {
  /** How long to wait until all nodes have scrubbed their disks. If one has not, the call throws "unavailable". */
  waitMs: number;
  signal?: AbortSignal;
}

export interface ScrubOptions extends Partial<AwaitScrubOptions> {
  /** Each node also replaces its scheduled backups with a new one. That takes an operator of the whole cluster. */
  backups?: boolean;
}

export interface EraseOptions extends ScrubOptions, CallOptions {
  /** Only says what would be erased. */
  dryRun?: boolean;
}

/** How far the nodes have scrubbed their disks. */
export interface Scrub extends Pick<http.Scrub, "scrub_point"> {
  /** The nodes that may still hold erased text. */
  pending: Pick<http.PendingScrub, "node" | "why">[];
  /** The scheduled backups that may hold it, and that nobody has asked to replace. */
  older_backups: Pick<http.OlderBackups, "node" | "directory" | "files">[];
}

/** What an erasure has removed, or would remove. Each list has the first 100 entries. */
export interface Erased extends Pick<http.Erased, "dry_run" | "bytes" | "matches" | "more_citing" | "scrub_point"> {
  /** The keys, versions, messages, files and phases. */
  records: number;
  /** The other keys and versions with results or partial work of the items among them. */
  results: number;
  /** The attempts that were stopped. */
  running: number;
  /** The inputs that triggers had copied from them. */
  copies: number;
  /** The records that stay, and that may quote those. */
  citing: string[];
  /** The other boards, such as forks, on which a target matches too. */
  boards: string[];
  /** The patterns of deeper keys that stay, such as "a/**" for the target "a". */
  below: string[];
  /** Your token reaches only some keys or boards, so those lists leave out the others. */
  limited?: boolean;
  /** An earlier call had the same `idempotencyKey`. The counts include what it has erased, but the lists do not. */
  replayed?: boolean;
  /** It is there if the call has waited. */
  scrub?: Scrub;
}

export interface SendOptions extends CallOptions {
  /** The number of the message that this one answers. Its author gets it too, so `to` may be []. */
  replyTo?: number;
  /** A person has written it. Only such a reply closes a question to "human". */
  person?: boolean;
}

export interface Sent extends Pick<http.Answers["sendMessage"], "message" | "rev" | "absent"> {
  /** The recipients that have left or ended, or are unknown. */
  absent: string[];
}

export interface Tool<Schema> {
  description: string;
  inputSchema: Schema;
  /** Returns the text for the model, also after a refusal that the model can mend. */
  execute(input: unknown, options?: { abortSignal?: AbortSignal }): Promise<string>;
}

/**
 * One attempt at an item.
 *
 * @example
 * ```ts
 * import type { Job } from "raftboard";
 *
 * function countWords(job: Job<{ text: string }>): number {
 *   job.log("attempt", job.attempt, "at", job.key);
 *   return job.input.text.split(" ").length;
 * }
 * await board.post("claims/poem", { text: "the sea is calm" });
 * await board.work("claims/*", countWords, { untilEmpty: true });
 * console.log(await board.result("claims/poem")); // => 4
 * ```
 */
export interface Job<Input = unknown> {
  readonly key: string;
  readonly input: Input;
  /**
   * Aborts after a cancel, at the time limit, and when the lease is lost or no node has renewed it in time. If the job has taken the
   * signal, what it or a step returns after the abort is not stored, because that may be incomplete.
   */
  readonly signal: AbortSignal;
  /** From 1. */
  readonly attempt: number;
  /** From 0 to one below the concurrency, as for choosing a GPU. */
  readonly slot: number;
  readonly lease: string;
  /** A client that acts for this attempt, wherever it is called. Post through it, and get a model's tools from it. */
  readonly board: Board;
  /** Holds the item's files, and those of its prerequisites below needs/KEY/, until the job ends. It is unset without files. */
  readonly inputDir: string | undefined;
  /** The files that the job leaves in this directory are attached to its result. */
  readonly outputDir: string;
  /** A sentence for each part of the input that is invalidated, outdated or missing. */
  readonly inputWarnings: readonly string[];
  readonly needs: readonly Pick<http.Need, "key" | "result_ref" | "purged">[];
  /** The whole answer to the claim, with `previous`, `retried`, `input_marks` and `input_gaps`. */
  readonly grant: Answer;
  /** Reads the result of one of `needs`. */
  resultOf<T = unknown>(key: string): Promise<T>;
  /**
   * Runs `fn` and stores its result, unless an attempt at this item has already stored one under that name.
   *
   * @example
   * ```ts
   * await board.post("claims/poem", "the sea is calm");
   * await board.work("claims/*", async (job) => {
   *   const draft = await job.step("draft", () => `written in attempt ${job.attempt}`);
   *   if (job.attempt === 1) throw new Error("the mail server is down");
   *   return draft;
   * }, { untilEmpty: true, retryAfterMs: 0 });
   * console.log(await board.result("claims/poem")); // => written in attempt 1
   * ```
   */
  step<T>(name: string, fn: () => T | PromiseLike<T>): Promise<Stored<T>>;
  /** Passes `args` to `fn`. Only the name finds a stored result, so give each call its own. */
  step<T, Args extends unknown[]>(name: string, fn: (...args: Args) => T | PromiseLike<T>, ...args: Args): Promise<Stored<T>>;
  /**
   * Returns the results of the items, once all have ended. Until then it throws Suspended, which frees the slot and uses no attempt, and
   * the job later runs again from the top. It throws WaitFailed if a result is lacking. Give each wait its own name.
   *
   * @example
   * ```ts
   * await board.post("claims/sum", [1, 2, 3]);
   * await board.work<number | number[]>("claims/**", async (job) => {
   *   if (!Array.isArray(job.input)) return job.input ** 2;
   *   const children = job.input.map((n) => job.board.postTo("claims/squares", n, { child: true }));
   *   return Object.values(await job.waitFor<number>("squares", children));
   * }, { untilEmpty: true });
   * console.log(await board.result("claims/sum")); // => [ 1, 4, 9 ]
   * ```
   */
  waitFor<T = unknown>(name: string, keys: WaitKeys, options?: WaitOptions): Promise<WaitResults<T>>;
  /** Like `waitFor`, but waits until `ms` milliseconds have passed since an attempt first made this call. */
  sleep(name: string, ms: number): Promise<void>;
  /**
   * Sends a piece of output to the readers of `board.follow`, and never waits. If the step around the call fails, they are told to drop
   * its pieces. It throws for a value that is not JSON or has more than 64 KiB, and if the board has refused earlier pieces.
   */
  emit(value: unknown): void;
  /**
   * Returns an `emit` that belongs to the caller's step in any callback, also under a limiter. Once that step has failed, it emits
   * nothing. A plain `emit` cannot be sure of that, and leaves a gap.
   */
  emitter(): (value: unknown) => void;
  /** Adds a line to the attempt's log. It formats as console.log does, masks secrets, and never waits. */
  log(...parts: unknown[]): void;
  /** Says how far the job is. A number or an object is shown as text, and several arguments as by `log`. */
  progress(state: string | number | object, ...more: unknown[]): void;
  /**
   * Adds to a count such as "tokens" or "usd". Call it inside the step that has paid, so that it counts once.
   * An undefined amount adds nothing.
   */
  count(name: string, amount: number | undefined): void;
}

export interface HiddenOption {
  /**
   * What happens to the files and directories below a directory whose names begin with a dot. By default they are refused,
   * because they often hold secrets. The litter of Finder and Explorer is always skipped.
   */
  hidden?: "include" | "skip";
}

export interface WorkOptions extends HiddenOption {
  /** @deprecated `true` does nothing, and `false` is refused. */
  strict?: boolean;
  concurrency?: number;
  /**
   * Confines `job.board` and its tools to the job's own group of the worker's pattern, and to these keys, such as "findings/{group}/**".
   * The group is the segment of the job's key at the pattern's first whole `*`. It is no sandbox for the job's own code.
   */
  scope?: string | readonly string[];
  /** How long a lease lives after each renewal. The default is 30 s, or the namespace's own lease time. */
  ttlMs?: number;
  /** Returns when no item is left. It throws the code "stuck" if only parked items, or items that depend on them, are left. */
  untilEmpty?: boolean;
  /** Parks an item after so many attempts. The default is the namespace's limit, or else 3. With 0, only the namespace's limit applies. */
  maxAttempts?: number;
  /**
   * Tries a failed item again after pauses that double from 1 s to 5 min, and parks it once it has used its attempts and its pauses add
   * up to this time, at most a day. It excludes `maxAttempts: 1` and `retryAfterMs`.
   */
  retryForMs?: number;
  /** The delay after a failure. By default it doubles with each attempt, from 1 s to 5 min. */
  retryAfterMs?: number;
  timeLimitMs?: number;
  /** Drains the worker: running jobs finish, and no new one starts. */
  signal?: AbortSignal;
  /** How long jobs may run on after a stop. Then their items go back without using an attempt. By default there is no limit. */
  drainTimeoutMs?: number;
  /** With false, the worker leaves SIGTERM and SIGINT to your program. */
  handleSignals?: boolean;
}

export interface InputOption<Input> {
  /** `job.input` is what this schema makes of the item's input, and has its type. An input that does not fit parks the item. */
  input?: InputSchema<Input>;
}

/** What the worker needs of a Standard Schema, which libraries such as zod, Valibot and ArkType implement. */
export interface InputSchema<Output> {
  readonly "~standard": { readonly validate: (value: unknown) => Validated<Output> | Promise<Validated<Output>> };
}

type Validated<Output> = { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly InputIssue[] };

export interface InputIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/**
 * The attempts of one call of `work`, by how they ended. `failed` includes those that parked their item. `waiting` is absent if it is 0.
 */
export type WorkSummary = Record<"done" | "failed" | "givenBack" | "cancelled" | "lost", number> & { waiting?: number };

export interface ChildOption {
  /** Marks what a job posts as its child. The job may then post it again, and the board keeps it until the job's own item has ended. */
  child?: boolean;
}

export interface AskOption {
  /** Posts a child as a question to the person of this name. No worker takes it. */
  ask?: string;
}

/** A key, a pattern, what a post has returned, or a list of those. */
export type WaitKeys = string | Posted | { key: string } | Promise<WaitKeys> | Iterable<WaitKeys>;

export interface WaitOptions {
  /** Counts from the first attempt that has made the call. The default is no limit. With one, a key that is no item yet is awaited too. */
  timeoutMs?: number;
  /** Returns the results that there are, instead of throwing WaitFailed. */
  partial?: boolean;
  /** Ends the wait at the first result, and returns only that. It then fails only if no item has a result. */
  any?: boolean;
}

type WaitRowMember = "key" | "status" | "input" | "input_ref" | "by" | "for" | "reason" | "child" | "question";

/** What a wait knows of one item. */
export interface WaitRow<T = unknown> extends Pick<http.AwaitedItem, WaitRowMember | "result" | "result_ref" | "attachments"> {
  status: "done" | "parked" | "cancelled" | "timed_out" | "missing" | "removed" | "invalidated" | "wrong_person";
  /** `board.answer` takes this in place of the key, and is then refused if the question has changed. */
  input_ref?: string;
  result?: T;
  /** `board.download` takes this to fetch the attachments. */
  result_ref?: string;
  /** Who has completed the item. */
  by?: string;
  /** Why it is not done. */
  reason?: string;
  mark?: Marks;
  /** It was posted with `ask`. */
  question?: boolean;
}

/** The results of the done items by key, in the order in which you gave them. JSON and Object.values see only these. */
export type WaitResults<T = unknown> = Record<string, T> & WaitRows<T>;

/** This is an interface, so that the types of its members stay out of the type that Object.values gives for the results. */
interface WaitRows<T> {
  /** The items that have no result. */
  readonly failed: WaitRow<T>[];
  /** All items. */
  readonly rows: WaitRow<T>[];
}

/** Give `cron` or `everyMs` for a schedule, and `on` for a trigger that follows events. */
export interface TriggerOptions {
  /** What the keys of the items begin with, such as "claims/nightly/". */
  post: string;
  /** Five fields, such as "0 22 * * *", or a word such as "@daily". */
  cron?: string;
  /** The time zone of `cron`, such as "Europe/Oslo". Without it, a new schedule has UTC, and one that exists keeps its zone. */
  tz?: string;
  /** A multiple of 1000. */
  everyMs?: number;
  /** A schedule's jobs find this in `job.input.value`. Without it, a schedule that exists keeps its value. */
  value?: unknown;
  paused?: boolean;
  /** A pattern of keys. */
  on?: string;
  event?: "write" | "done" | "parked" | "invalidated" | "question" | "stalled" | "schedule";
  /** Also posts an item for what is there already. */
  existing?: boolean;
  /** Parks an item if a chain of more than this many triggers has led to it. The default is 8. */
  maxDepth?: number;
  /** For the event "stalled": how long the pattern may have work but no completion. The default is 15 minutes. */
  stalledForMs?: number;
  signal?: AbortSignal;
}

interface TriggerState extends Pick<http.Trigger, "name" | "items" | "next" | "paused" | "paused_by" | "warning"> {
  /** The pattern for a worker. */
  items: string;
  /** The next three times of a schedule that is not paused. */
  next?: string[];
  paused_by?: "request" | "fork" | "import";
}

export interface TriggerChange extends TriggerState, Pick<http.TriggerChange, "changed"> {}

type ScheduleMember = "cron" | "tz" | "every_ms" | "value" | "last_item" | "held_up" | "held_up_since" | "reason";

export interface Trigger extends TriggerState, Pick<http.Trigger, "event" | "on" | "post" | "author" | "posted" | ScheduleMember> {
  /** A time is due and has no item yet, which `reason` explains. */
  held_up?: "last_item" | "full" | "unreadable";
}

/** The input of an item that a schedule has posted. */
export interface Scheduled<T = unknown> {
  trigger: string;
  /** The due time, with the offset of the schedule's zone. */
  due: string;
  /** How many earlier due times got no item of their own. This item stands for them too. */
  missed: number;
  value: T;
}
