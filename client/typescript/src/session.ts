// Sends a client's requests. It fails over between nodes, and retries a write under one idempotency key, so that it is applied once.
import { randomBytes } from "node:crypto";
import { Access, setting } from "./access.js";
import { type Endpoint, type Exchange, type Reply, Silence, WrongServer } from "./endpoint.js";
import { failure, hasCode, isRateLimit, RaftboardError, UNSCRUBBED } from "./errors.js";
import { mayBeFromOlderNode, withCommandsForRoom, withDeclaration, withHint, withPatternCall } from "./hints.js";
import { decode, encode } from "./json.js";
import { HeldLane, type Lane } from "./lanes.js";
import { Members } from "./members.js";
import { backoff, now, pause, Semaphore } from "./time.js";
import type { Answer, ConnectOptions, RequestOptions } from "./types.js";
import { systemUser } from "./user-name.js";

const FIRST_TRY_MS = 2000;
/** A try gets at least this patience, even at the end of the call's time, unless the first try got less. */
const LEAST_PATIENCE_MS = 500;
const MAX_PATIENCE_DOUBLINGS = 4;
/** The node must give up waiting for a leader before the try ends. Only its answer can show that nothing was done. */
const LEADER_WAIT_SHARE = 0.6;
/** A call that has been failing for this long warns, and keeps trying. */
const QUIET_MS = 10_000;
const MAX_BODY_BYTES = 4 << 20;
const MAX_IN_FLIGHT = 64;
const SLOWEST_BYTES_PER_MS = 20;
const NEEDS_NEWER_NODES = "this client needs nodes of 0.6.0 or later: check their versions with `raftboard status`, and upgrade them";
const WORKER_NEEDS = "this worker needs nodes of 0.7.0 or later: upgrade the nodes first, and the workers last";
/** After these refusals, another node may do better. */
const WORTH_ANOTHER_NODE = ["unavailable", "read_timeout", "slow_reader"];
/** A node gives these refusals without looking up the idempotency key, so they do not show whether an earlier try was applied. */
const HIDES_EARLIER_TRIES = ["unauthenticated", "reset", "internal"];

/** The options of one call. If `idempotencyKey` is "", the call carries no key, which suits a request that is safe to repeat. */
export interface Call extends RequestOptions {
  /** How long the node may hold the request. */
  waitMs?: number;
  /** How long the node may be busy with the request. The first silence is still taken for a lost answer, which is far more common. */
  busyMs?: number;
  timeoutMs?: number;
  /** Limits the first try to this time, and exempts the call from MAX_IN_FLIGHT, so that a burst of other calls cannot cost a lease. */
  urgentMs?: number;
  /** The call outlasts its timeout for as long as this is true. */
  persists?: () => boolean;
  /** A refusal with a text for the model counts as an answer. */
  forModel?: boolean;
  /** The user has chosen the route and its fields. */
  isAnyRoute?: boolean;
  /** As in Exchange. */
  whileArriving?: () => () => void;
  /** The answer is `{ stream, leaveNode }`. The caller closes the stream, and calls `leaveNode` if it breaks off. */
  streams?: boolean;
  /** The caller has another way if the board has no idempotency key left, so that refusal is final. */
  hasWayWithFewerKeys?: boolean;
  /** The credential of a scoped job, which takes the place of the client's, and the lanes that belong to it. */
  job?: { token: string; lanes: Lane[] };
}

export type Send = (method: string, path: string, call: Call) => Promise<Answer>;

/** For a clean-up or an extra read, which gives up soon, so that it cannot hold up a worker that stops. */
export const BEST_EFFORT: Call = { timeoutMs: 3000, persists: () => false };

export const randomName = () => randomBytes(12).toString("hex");

const printWarning = (message: string) => console.error(`raftboard: ${message}`);

/** What the tries of one call have shown so far, and how much time they have. */
class Tries {
  /** Includes the try that is under way. */
  count = 0;
  /** A try of a write may have reached a node, and got no clear answer. */
  inDoubt = false;
  /** The last failure of each node. */
  readonly causes = new Map<Endpoint, NodeJS.ErrnoException>();
  #silences = 0;
  /** A node may hold the request for `waitMs`. This is how much of that the tries have used. It does not count against the timeout. */
  #waitedMs = 0;

  constructor(
    readonly began: number,
    readonly timeoutMs: number,
    readonly waitMs: number,
    readonly firstTryMs: number,
  ) {}

  get deadline(): number {
    return this.began + this.#waitedMs + this.timeoutMs;
  }

  /** From this moment on, a call that still fails warns. */
  get quietUntil(): number {
    return this.began + this.#waitedMs + Math.min(this.timeoutMs, QUIET_MS);
  }

  get hasMetSilence(): boolean {
    return this.#silences > 0;
  }

  /** Each silent try doubles the patience of the next. */
  patienceMs(leftMs: number): number {
    const doubledMs = this.firstTryMs * 2 ** Math.min(this.#silences, MAX_PATIENCE_DOUBLINGS);
    return Math.max(Math.min(doubledMs, leftMs), Math.min(this.firstTryMs, LEAST_PATIENCE_MS));
  }

  noteFailure(endpoint: Endpoint, exchange: Exchange, sentAt: number, cause: Error): void {
    this.causes.set(endpoint, cause);
    this.#waitedMs = Math.min(this.#waitedMs + now() - sentAt, this.waitMs);
    if (mayHaveRun(exchange, cause) && exchange.method !== "GET") this.inDoubt = true;
    if (cause instanceof Silence) this.#silences++;
  }
}

export class Session {
  readonly access: Access;
  readonly board: string;
  readonly timeoutMs: number;
  readonly warn: (message: string) => void;
  incarnation: string | undefined;
  rev = 0;
  readonly #name: string | undefined;
  readonly #members: Members;
  readonly #lanes: Lane[] = [];
  readonly #inFlight = new Semaphore(MAX_IN_FLIGHT);
  readonly #warnedAt = new Map<string, number>();
  readonly #startingWatches = new Set<Promise<unknown>>();
  #answeredAt = 0;
  /** The board holds many idempotency keys, and has asked its clients to free their lanes when they close. */
  #mustFreeLanes = false;
  /** The board's revision has gone back. Every later call throws this. */
  #lostWrites: Error | undefined;

  /** Given another session, it shares the settings and connections of that. */
  constructor(options: ConnectOptions | Session) {
    if (options instanceof Session) {
      this.access = options.access;
      this.board = options.board;
      this.timeoutMs = options.timeoutMs;
      this.warn = options.warn;
      this.incarnation = options.incarnation;
      this.#members = options.#members;
      return;
    }
    this.access = new Access(options);
    this.board = options.board ?? setting("BOARD") ?? "default";
    this.timeoutMs = options.timeoutMs ?? milliseconds(setting("TIMEOUT") ?? "10s");
    if (!(this.timeoutMs > 0)) throw new RangeError("give timeoutMs a positive number, or RAFTBOARD_TIMEOUT a duration such as 30s");
    this.warn = options.warn ?? printWarning;
    const namesCluster = options.url || options.profile || options.login;
    if (!namesCluster && !options.board) this.incarnation = setting("INCARNATION");
    // A parent process sets AS_IMPLIED if it has only derived the name in AS from its credential. Such a name does not count as stated.
    const stated = options.as ?? options.name ?? (setting("AS") === setting("AS_IMPLIED") ? undefined : setting("AS"));
    this.#name = stated ?? (this.access.token || this.access.tls.cert ? undefined : systemUser());
    if (options.agent && !stated && this.#name) {
      this.warn(
        `agent only names a session of tools, so this client acts as ${this.#name}: to change that, pass { name: "${options.agent}" }`,
      );
    }
    this.#members = new Members(this.access, new WeakRef(this), this.warn);
  }

  credentials(): Record<string, string> {
    const headers: Record<string, string> = {};
    if (this.access.token) headers.authorization = `Bearer ${this.access.token}`;
    if (this.#name) headers["raftboard-as"] = this.#name;
    return headers;
  }

  /** Warns at most once a minute about one subject. */
  warnSeldom(subject: string, message: string): void {
    // A subject may name a pattern, of which a program can use ever new ones. The oldest warning comes first.
    for (const [earlier, at] of this.#warnedAt) {
      if (now() - at < 60_000) break;
      this.#warnedAt.delete(earlier);
    }
    if (this.#warnedAt.has(subject)) return;
    this.#warnedAt.set(subject, now());
    this.warn(message);
  }

  /** A write that the program makes after it has called watch must not overtake the start of that watch. */
  holdWritesFor(start: Promise<unknown>): void {
    const release = () => this.#startingWatches.delete(start);
    this.#startingWatches.add(start);
    start.then(release, release);
  }

  /** What another thread needs to call a route of the board. */
  directions(path: string) {
    const onBoard = true;
    const headers = this.#headers({}, onBoard, FIRST_TRY_MS);
    return { nodes: this.#members.known(), target: this.#target(path, {}), headers, tls: this.access.tls };
  }

  /** Returns the answer to a success, and throws any other. The path is relative to the board unless it starts with a slash. */
  async send(method: string, path: string, call: Call = {}): Promise<Answer> {
    if (this.#lostWrites) throw this.#lostWrites;
    const body = call.body === undefined || call.body instanceof Uint8Array ? call.body : Buffer.from(encode(call.body, "body"));
    if (body && body.length > MAX_BODY_BYTES) {
      throw failure("too_large", `the request has ${body.length} bytes, and the limit is ${MAX_BODY_BYTES}`, "send less at once");
    }
    const began = now();
    const mayCauseEvents = method !== "GET" && !call.urgentMs;
    if (mayCauseEvents && this.#startingWatches.size) await Promise.allSettled(this.#startingWatches);
    const run = async () => {
      const needsKey = method !== "GET" && call.idempotencyKey === undefined;
      let lane = needsKey ? new HeldLane(call.job?.lanes ?? this.#lanes) : undefined;
      const idempotencyKey = lane ? lane.nextKey() : call.idempotencyKey;
      try {
        // This call may have queued for #inFlight. Its timeout starts at the cluster's latest answer to any call, if that came later.
        return await this.#tryNodes(method, path, { ...call, idempotencyKey, body }, Math.max(began, this.#answeredAt), lane);
      } catch (error) {
        // The outcome is unknown, so the caller may repeat this key. The lane is not used again, so that the key stays its newest.
        if (!(error instanceof RaftboardError) || error.details.proposed === "unknown") lane = undefined;
        if (call.forModel && error instanceof RaftboardError && error.details.text) return error.details;
        throw error;
      } finally {
        lane?.release();
      }
    };
    try {
      return await (call.waitMs || call.urgentMs || call.persists ? run() : this.#inFlight.take(run));
    } catch (error) {
      if (!call.isAnyRoute && mayBeFromOlderNode(error)) throw withHint(error, path === "sync" ? WORKER_NEEDS : NEEDS_NEWER_NODES);
      if (hasCode(error, "bad_key")) throw withPatternCall(error, method, path);
      if (path.startsWith("/")) throw error; // The hints below name this client's board, and such a path may be about another.
      throw this.explained(error);
    }
  }

  /** Gives a refusal of this client's board a hint that suits this package. */
  explained(error: unknown): unknown {
    if (hasCode(error, "limit_board_bytes", "limit_attachments")) return withCommandsForRoom(error, this.board);
    return hasCode(error, "undeclared_namespace") ? withDeclaration(error) : error;
  }

  /** Tries the nodes in turn until one gives a final answer or the time is up. */
  async #tryNodes(method: string, path: string, call: Call & { body?: Uint8Array }, began: number, lane?: HeldLane): Promise<Answer> {
    const { body, signal, whileArriving, streams, busyMs = 0, timeoutMs = this.timeoutMs } = call;
    const { endpoints } = this.#members;
    const onBoard = !path.startsWith("/");
    const target = this.#target(path, call);
    const waitMs = (call.waitMs ?? 0) + (body?.length ?? 0) / SLOWEST_BYTES_PER_MS;
    const firstTryMs = Math.min(call.urgentMs ?? Infinity, FIRST_TRY_MS, timeoutMs / endpoints.length);
    const tries = new Tries(began, timeoutMs, waitMs, firstTryMs);
    while (true) {
      tries.count++;
      signal?.throwIfAborted();
      const endpoint = endpoints[0] as Endpoint;
      const sentAt = now();
      const seenRev = this.rev;
      const { token } = this.access;
      const leftMs = call.persists?.() ? Infinity : tries.deadline - sentAt;
      const patienceMs = tries.patienceMs(leftMs);
      const headers = this.#headers(call, onBoard, waitMs + patienceMs * LEADER_WAIT_SHARE);
      headers["raftboard-known-members"] = endpoint.membersVersion;
      const heldMs = tries.hasMetSilence ? waitMs + busyMs : waitMs;
      const exchange: Exchange = { method, target, headers, body, patienceMs, waitMs: heldMs, signal, whileArriving, streams };

      let cause: Error;
      try {
        const reply = await endpoint.send(exchange);
        const answer = parse(reply, call);
        this.#members.note(endpoint, reply.headers["raftboard-members"] as string | undefined);
        if (reply.status < 500) this.#answeredAt = now();
        // A revision below one that this client has already seen may mean that the board has lost writes.
        if (onBoard && this.#noteHeaders(reply, call) < seenRev) await this.#checkRev(seenRev);
        if (reply.status < 300) return streams ? { stream: reply.stream, leaveNode: () => this.#members.moveOn(endpoint) } : answer;
        cause = new RaftboardError(answer);
      } catch (error) {
        signal?.throwIfAborted();
        if (error === this.#lostWrites) throw error;
        cause = error as Error;
      }

      tries.noteFailure(endpoint, exchange, sentAt, cause);
      if (tries.inDoubt) lane?.noteUnanswered();
      const lacksKey = !tries.inDoubt && hasCode(cause, "limit_idempotency_keys");
      if (lacksKey && call.hasWayWithFewerKeys) throw cause;
      const changesLane = lane && lacksKey;
      if (!(cause instanceof RaftboardError) || cause.details.code === "unauthenticated") this.access.reload();
      if (token !== this.access.token) continue; // The token has been replaced since this try, so the new one is tried at once.
      if (cause instanceof RaftboardError && this.#isFinal(cause, tries)) throw this.#finalError(cause, tries, call);
      if (!this.#answeredAt && cause instanceof WrongServer) await this.#members.checkSpares();
      this.#throwIfMisconfigured(tries);

      const limited = isRateLimit(cause);
      if (!limited) this.#members.moveOn(endpoint);
      if (this.#isOutOfTime(tries, leftMs) && !call.persists?.()) {
        throw limited && !tries.inDoubt ? cause : this.#unavailable(tries, call);
      }
      this.#warnOfOutage(tries, cause);
      const endsRound = tries.count % endpoints.length === 0;
      const askedMs = changesLane ? 0 : askedPauseMs(cause, timeoutMs); // Another call may soon free a lane that the board knows.
      if (limited || endsRound) await pause(askedMs + backoff(tries.count / endpoints.length - 1), signal);
      if (changesLane) call.idempotencyKey = lane.change();
    }
  }

  #hasTriedEveryNode(tries: Tries): boolean {
    return tries.count >= this.#members.endpoints.length;
  }

  /** Whether a refusal ends the call. */
  #isFinal(refusal: RaftboardError, tries: Tries): boolean {
    const { code, field } = refusal.details;
    if (field === UNSCRUBBED) return true; // Every node would say the same of the others.
    if (isRateLimit(refusal) || WORTH_ANOTHER_NODE.includes(code)) return false;
    // Each node gets one try at reaching the attachment store.
    if (code === "store_unavailable") return this.#hasTriedEveryNode(tries);
    return true;
  }

  /** What the caller gets for a final refusal. */
  #finalError(refusal: RaftboardError, tries: Tries, call: Call): RaftboardError {
    const { code } = refusal.details;
    if (tries.inDoubt && HIDES_EARLIER_TRIES.includes(code)) return this.#unavailable(tries, call);
    if (code !== "unauthenticated" || !this.access.origin || call.job) return refusal;
    return new RaftboardError({ ...refusal.details, hint: `the token comes from ${this.access.origin}: log in with a new string` });
  }

  /** If no node has ever answered and every URL leads to a wrong server, the settings are wrong, and waiting would not help. */
  #throwIfMisconfigured({ causes, inDoubt }: Tries): void {
    if (this.#answeredAt || inDoubt) return;
    if (this.#members.endpoints.every((one) => causes.get(one) instanceof WrongServer)) {
      throw failure("bad_request", describe(causes), "check the URLs, and the login or cacert", { field: "url" });
    }
  }

  /**
   * Whether the call must give up. If some node is still untried at the deadline, the call goes on until one try has begun after
   * the deadline. `leftMs` is the time that was left when the last try began.
   */
  #isOutOfTime(tries: Tries, leftMs: number): boolean {
    return now() >= tries.deadline && (this.#hasTriedEveryNode(tries) || leftMs < 0);
  }

  #warnOfOutage(tries: Tries, cause: Error): void {
    const isOutage = this.#hasTriedEveryNode(tries) && now() >= tries.quietUntil;
    if (!isOutage) return;
    const advice = cause instanceof RaftboardError ? "" : `; ${this.#remedy()}`;
    this.warnSeldom("outage", `${describe(tries.causes)}; the client keeps trying${advice}`);
  }

  #unavailable({ causes, inDoubt }: Tries, call: Call): RaftboardError {
    if (!inDoubt) return failure("unavailable", describe(causes), `nothing was done: ${this.#remedy()}`, { proposed: "no" });
    const hint = "a try may have been done: read first, or repeat the call with details.idempotency_key as its idempotencyKey";
    return failure("unavailable", describe(causes), hint, { proposed: "unknown", idempotency_key: call.idempotencyKey });
  }

  #remedy(): string {
    const renewal = this.access.origin ? "log in with a new string from `raftboard invite NAME`" : "give the new URLs";
    return `check that the nodes run; if all were replaced, ${renewal}`;
  }

  #target(path: string, call: Call): string {
    const whole = path.startsWith("/") ? path : `/v1/boards/${this.board}/${path}`;
    const escaped = /^[\w./~-]*$/.test(whole) ? whole : whole.split("/").map(encodeURIComponent).join("/");
    if (!call.query) return escaped;
    const pair = (name: string) => (value: string | number | boolean) => `${name}=${encodeURIComponent(value)}`;
    const pairs = Object.entries(call.query).flatMap(([name, values]) => [values ?? []].flat().map(pair(name)));
    return escaped + (pairs.length ? `?${pairs.join("&")}` : "");
  }

  #headers(call: Call, onBoard: boolean, leaderWaitMs: number): Record<string, string> {
    const headers: Record<string, string> = call.job ? { authorization: `Bearer ${call.job.token}` } : this.credentials();
    headers["user-agent"] = "raftboard-typescript";
    headers["raftboard-leader-wait-ms"] = String(Math.ceil(leaderWaitMs));
    if (call.idempotencyKey) headers["idempotency-key"] = call.idempotencyKey;
    if (onBoard && this.incarnation) headers["raftboard-incarnation"] = this.incarnation;
    Object.assign(headers, call.headers);
    for (const name of Object.keys(headers)) {
      const value = headers[name];
      if (!value) delete headers[name];
      else if (/[^ -~]/.test(value)) throw new TypeError(`${name} may contain only printable ASCII characters`);
    }
    return headers;
  }

  /**
   * Records what the headers say of the board, and returns the revision that they show. If that revision is missing or may rightly
   * be old, as in a replayed answer, it returns Infinity, so that the caller does not suspect lost writes.
   */
  #noteHeaders({ headers }: Reply, call: Call): number {
    this.incarnation ??= headers["raftboard-incarnation"] as string | undefined;
    this.#mustFreeLanes ||= "raftboard-forget-lane" in headers;
    const rev = Number(headers["raftboard-rev"]);
    if (!rev || headers["raftboard-incarnation"] !== this.incarnation) return Infinity;
    this.rev = Math.max(this.rev, rev);
    const wasHeldOpen = call.waitMs || call.streams;
    const isOfEarlierState = headers["idempotent-replayed"] || headers["raftboard-stale"];
    return wasHeldOpen || isOfEarlierState ? Infinity : rev;
  }

  /** Notices a board that has lost acknowledged writes, on which old versions and leases would mean something else. */
  async #checkRev(seenRev: number): Promise<void> {
    // Some answers rightly name an earlier revision, so the board itself is asked. If that fails, the next answer is checked.
    const board = await this.send("GET", `/v1/boards/${this.board}`, { urgentMs: FIRST_TRY_MS }).catch(() => undefined);
    if (!board || board.incarnation !== this.incarnation || board.rev >= seenRev) return;
    const message = `the board went back from rev ${seenRev} to rev ${board.rev}, so the cluster has lost acknowledged writes`;
    this.#lostWrites = failure("reset", message, "stop your workers, and follow docs/lost-writes.md");
    throw this.#lostWrites;
  }

  async close(): Promise<void> {
    const lanesToFree = this.#lanes.splice(0).filter((lane) => this.#mustFreeLanes && !lane.unanswered);
    const names = lanesToFree.map((lane) => lane.name);
    while (names.length) await this.send("POST", "lanes/forget", { body: { lanes: names.splice(0, 256) }, idempotencyKey: "" });
    this.#members.close();
  }
}

/** Whether a node may have carried out a try that failed. */
function mayHaveRun(exchange: Exchange, cause: Error): boolean {
  if (cause instanceof RaftboardError) return cause.details.proposed === "unknown";
  return Boolean(exchange.sent) && !(cause instanceof WrongServer);
}

/** How long a node or a proxy has asked the client to wait, but at most `limitMs`. */
function askedPauseMs(cause: Error, limitMs: number): number {
  if (!(cause instanceof RaftboardError && isRateLimit(cause))) return 0;
  return Math.min(cause.details.retry_after_ms ?? 0, limitMs);
}

function describe(causes: Map<Endpoint, NodeJS.ErrnoException>): string {
  return Array.from(causes, ([endpoint, cause]) => `${endpoint.url.origin}: ${cause.message || cause.code}`).join("; ");
}

function parse({ status, headers, body, stream }: Reply, call: Call): Answer {
  if (stream) return {};
  if (status < 300 && call.raw) return { bytes: body };
  const typeOfSuccess = call.streams ? "text/event-stream" : "application/json";
  if (headers["content-type"]?.startsWith(status < 300 ? typeOfSuccess : "application/problem+json")) {
    const answer = decode(body.toString());
    if (status < 300 || answer.code || answer.outcome) return answer;
  }
  const message = `a proxy or another server answered ${status} ${JSON.stringify(body.toString("utf8", 0, 100))}`;
  if (status === 413) return { code: "too_large", field: "proxy", message, hint: "raise the proxy's limit on request bodies to 4 MiB" };
  if (status === 414 || status === 431) return { code: "too_large", message: "the URL is too long", hint: "shorten the query or summary" };
  if (status === 429) return { code: "limit_requests", status, message, retry_after_ms: Number(headers["retry-after"]) * 1000 || 0 };
  // A proxy that answers 5xx or 408 may have passed the request on.
  throw status >= 300 && status < 500 && status !== 408 ? new WrongServer(message) : new Error(message);
}

function milliseconds(duration: string): number {
  const units: Answer = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
  return duration.split(/(?<=[a-z])(?=\d)/).reduce((sum, part) => sum + Number.parseFloat(part) * units[part.replace(/^[\d.]+/, "")], 0);
}
