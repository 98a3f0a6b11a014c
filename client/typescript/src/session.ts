// Sends a client's requests. It fails over between nodes, and retries a write under one idempotency key, so that it is applied once.
import { randomBytes } from "node:crypto";
import { Access, setting } from "./access.js";
import { type Endpoint, type Exchange, type Reply, Silence, WrongServer } from "./endpoint.js";
import { failure, hasCode, RaftboardError } from "./errors.js";
import { withDeclaration, withValidKey } from "./hints.js";
import { decode, encode } from "./json.js";
import { Members } from "./members.js";
import { backoff, now, pause, Semaphore } from "./time.js";
import type { Answer, ConnectOptions, RequestOptions } from "./types.js";
import { systemUser } from "./user-name.js";

const FIRST_TRY_MS = 2000;
/** A call that has been failing for this long warns, and keeps trying. */
const QUIET_MS = 10_000;
const MAX_BODY_BYTES = 4 << 20;
const MAX_IN_FLIGHT = 64;
const SLOWEST_BYTES_PER_MS = 20;

/** An empty `idempotencyKey` sends none, for a request that is safe to repeat. */
export interface Call extends RequestOptions {
  /** How long the node may hold the request. */
  waitMs?: number;
  timeoutMs?: number;
  /** Limits the first try to this time, and exempts the call from MAX_IN_FLIGHT, so that a burst of other calls cannot cost a lease. */
  urgentMs?: number;
  /** The call outlasts its timeout for as long as this is true. */
  persists?: () => boolean;
  /** A refusal with a text for the model counts as an answer. */
  forModel?: boolean;
}

export type Send = (method: string, path: string, call: Call) => Promise<Answer>;

/** A series of idempotency keys that one call at a time uses. The board keeps only the newest, so a client never runs out. */
interface Lane {
  name: string;
  counter: number;
  /** A request of this lane got no answer, and may still arrive. Only the board's record of the lane stops it, so that must stay. */
  unanswered?: boolean;
}

/** For a clean-up or an extra read, which gives up soon, so that it cannot hold up a worker that stops. */
export const BEST_EFFORT: Call = { timeoutMs: 3000, persists: () => false };

export const randomName = () => randomBytes(12).toString("hex");

const printWarning = (message: string) => console.error(`raftboard: ${message}`);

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

  constructor(options: ConnectOptions) {
    this.access = new Access(options);
    this.board = options.board ?? setting("BOARD") ?? "default";
    this.timeoutMs = options.timeoutMs ?? milliseconds(setting("TIMEOUT") ?? "10s");
    if (!(this.timeoutMs > 0)) throw new RangeError("give timeoutMs a positive number, or RAFTBOARD_TIMEOUT a duration such as 30s");
    this.warn = options.warn ?? printWarning;
    const namesCluster = options.url || options.profile || options.login;
    if (!namesCluster && !options.board) this.incarnation = setting("INCARNATION");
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
    if (now() - (this.#warnedAt.get(subject) ?? -Infinity) < 60_000) return;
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
    const headers = this.#headers({}, true, FIRST_TRY_MS);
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
      let lane = needsKey ? (this.#lanes.pop() ?? { name: `lane:${randomName()}:`, counter: 0 }) : undefined;
      const idempotencyKey = lane ? lane.name + (++lane.counter).toString(16).padStart(12, "0") : call.idempotencyKey;
      try {
        // The wait for a place in #inFlight counts against the timeout only since the cluster last answered any call.
        return await this.#tryNodes(method, path, { ...call, idempotencyKey, body }, Math.max(began, this.#answeredAt), lane);
      } catch (error) {
        // The outcome is unknown, so the caller may repeat this key. The lane is not used again, so that the key stays its newest.
        if (!(error instanceof RaftboardError) || error.details.proposed === "unknown") lane = undefined;
        if (call.forModel && error instanceof RaftboardError && error.details.text) return error.details;
        throw error;
      } finally {
        if (lane) this.#lanes.push(lane);
      }
    };
    try {
      return await (call.waitMs || call.urgentMs || call.persists ? run() : this.#inFlight.take(run));
    } catch (error) {
      if (hasCode(error, "bad_key")) throw withValidKey(error, method, path, call.body as Answer);
      if (!hasCode(error, "undeclared_namespace") || !error.details.key || path.startsWith("/")) throw error;
      const schema = await this.send("GET", "schema", { ...BEST_EFFORT, signal: call.signal }).catch(() => undefined);
      throw withDeclaration(error, this.board, path, schema?.namespaces);
    }
  }

  /**
   * Tries the nodes in turn until one gives a final answer or the time is up. Each silent try doubles the patience of the next.
   * A write is in doubt once a try may have reached a node and got no clear answer.
   */
  async #tryNodes(method: string, path: string, call: Call & { body?: Uint8Array }, began: number, lane?: Lane): Promise<Answer> {
    const { body, signal, timeoutMs = this.timeoutMs } = call;
    const [endpoints, onBoard, target] = [this.#members.endpoints, !path.startsWith("/"), this.#target(path, call)];
    const waitMs = (call.waitMs ?? 0) + (body?.length ?? 0) / SLOWEST_BYTES_PER_MS;
    const firstTryMs = Math.min(call.urgentMs ?? Infinity, FIRST_TRY_MS, timeoutMs / endpoints.length);
    const causes = new Map<Endpoint, NodeJS.ErrnoException>();
    let [inDoubt, silences, waited] = [false, 0, 0];
    for (let tries = 1; ; tries++) {
      signal?.throwIfAborted();
      const [endpoint, sentAt, seenRev, token] = [endpoints[0] as Endpoint, now(), this.rev, this.access.token];
      const leftMs = call.persists?.() ? Infinity : began + waited + timeoutMs - sentAt;
      const patienceMs = Math.max(Math.min(firstTryMs * 2 ** Math.min(silences, 4), leftMs), Math.min(firstTryMs, 500));
      // The node must give up waiting for a leader before this try ends. Only its answer can show that nothing was done.
      const headers = this.#headers(call, onBoard, waitMs + patienceMs * 0.6);
      headers["raftboard-known-members"] = endpoint.membersVersion;
      const exchange: Exchange = { method, target, headers, body, patienceMs, waitMs, signal };
      let cause: Error;
      try {
        const reply = await endpoint.send(exchange);
        const answer = parse(reply, call);
        this.#members.note(endpoint, reply.headers["raftboard-members"] as string | undefined);
        if (reply.status < 500) this.#answeredAt = now();
        // A revision below one that this client has already seen may mean that the board has lost writes.
        if (onBoard && this.#noteHeaders(reply, call) < seenRev) await this.#checkRev(seenRev);
        if (reply.status < 300) return answer;
        cause = new RaftboardError(answer);
      } catch (error) {
        signal?.throwIfAborted();
        if (error === this.#lostWrites) throw error;
        cause = error as Error;
      }
      causes.set(endpoint, cause);
      waited = Math.min(waited + now() - sentAt, waitMs);
      const refusal = cause instanceof RaftboardError ? cause.details : undefined;
      const unanswered = refusal ? refusal.proposed === "unknown" : exchange.sent && !(cause instanceof WrongServer);
      if (unanswered && method !== "GET") inDoubt = true;
      if (lane) lane.unanswered ||= inDoubt;
      if (cause instanceof Silence) silences++;
      if (!refusal || refusal.code === "unauthenticated") this.access.reload();
      if (token !== this.access.token) continue; // The token has been replaced since this try, so the new one is tried at once.

      const limited = refusal?.status === 429;
      const isTemporary = !refusal || limited || ["unavailable", "read_timeout", "slow_reader"].includes(refusal.code);
      // The refusal is final, except that each node gets one try at reaching the attachment store.
      if (!isTemporary && !(refusal.code === "store_unavailable" && tries < endpoints.length)) {
        // A node gives these answers without looking up the idempotency key, so they do not show whether an earlier try was applied.
        if (inDoubt && ["unauthenticated", "reset", "internal"].includes(refusal.code)) throw this.#unavailable(causes, inDoubt, call);
        if (refusal.code !== "unauthenticated" || !this.access.origin) throw cause;
        throw new RaftboardError({ ...refusal, hint: `the token comes from ${this.access.origin}: log in with a new string` });
      }
      // If no node has ever answered and every URL leads to a wrong server, the settings are wrong, and waiting would not help.
      if (!this.#answeredAt && cause instanceof WrongServer) await this.#members.checkSpares();
      if (!this.#answeredAt && !inDoubt && endpoints.every((one) => causes.get(one) instanceof WrongServer)) {
        throw failure("bad_request", describe(causes), "check the URLs, and the login or cacert", { field: "url" });
      }
      if (!limited) this.#members.moveOn(endpoint);
      if (now() >= began + waited + timeoutMs && (tries >= endpoints.length || leftMs < 0)) {
        if (!call.persists?.()) throw limited && !inDoubt ? cause : this.#unavailable(causes, inDoubt, call);
      }
      if (tries >= endpoints.length && now() >= began + waited + Math.min(timeoutMs, QUIET_MS)) {
        this.warnSeldom("outage", `${describe(causes)}; the client keeps trying${refusal ? "" : `; ${this.#remedy()}`}`);
      }
      const askedMs = limited ? Math.min(refusal.retry_after_ms ?? 0, timeoutMs) : 0;
      if (limited || tries % endpoints.length === 0) await pause(askedMs + backoff(tries / endpoints.length - 1), signal);
    }
  }

  #unavailable(causes: Map<Endpoint, Error>, inDoubt: boolean, call: Call): RaftboardError {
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
    const headers = this.credentials();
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

  /** Returns the board's present revision, or Infinity if the answer may rightly show an older one, as a replayed answer does. */
  #noteHeaders({ headers }: Reply, call: Call): number {
    this.incarnation ??= headers["raftboard-incarnation"] as string | undefined;
    this.#mustFreeLanes ||= "raftboard-forget-lane" in headers;
    const rev = Number(headers["raftboard-rev"]);
    if (!rev || headers["raftboard-incarnation"] !== this.incarnation) return Infinity;
    this.rev = Math.max(this.rev, rev);
    return call.waitMs || headers["idempotent-replayed"] || headers["raftboard-stale"] ? Infinity : rev;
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
    const names = this.#lanes.splice(0).flatMap((lane) => (this.#mustFreeLanes && !lane.unanswered ? lane.name : []));
    while (names.length) await this.send("POST", "lanes/forget", { body: { lanes: names.splice(0, 256) }, idempotencyKey: "" });
    this.#members.close();
  }
}

function describe(causes: Map<Endpoint, NodeJS.ErrnoException>): string {
  return Array.from(causes, ([endpoint, cause]) => `${endpoint.url.origin}: ${cause.message || cause.code}`).join("; ");
}

function parse({ status, headers, body }: Reply, call: Call): Answer {
  if (status < 300 && call.raw) return { bytes: body };
  if (headers["content-type"]?.startsWith(status < 300 ? "application/json" : "application/problem+json")) {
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
