// One exchange with one node. It uses node:http, because fetch cannot be given a certificate authority, and hides whether a request
// was sent. A timer, the watchdog, aborts a request whose node has fallen silent.
import http from "node:http";
import https from "node:https";
import type { Socket } from "node:net";
import { urlToHttpOptions } from "node:url";
import { type Access, certificates, fingerprint } from "./access.js";
import { Dialer, type DialOptions, isTlsFailure } from "./dialer.js";
import { proxyFor } from "./proxy.js";
import { now } from "./time.js";

export interface Exchange {
  method: string;
  target: string;
  headers?: Record<string, string>;
  body?: string | Uint8Array;
  /** How long the node may be silent. */
  patienceMs: number;
  /** How long a long poll may take. The node may be silent for this time too, as long as it answers the probes of the watchdog. */
  waitMs?: number;
  signal?: AbortSignal;
  /** The wait for the answer keeps no process alive, and sends no probes. */
  inBackground?: boolean;
  /** Is called when a long answer begins to arrive. The function that it returns is called when the exchange is over. */
  whileArriving?: () => () => void;
  /** An answer that is a stream of events is returned at its first byte. From then on, only `signal` and its reader end it. */
  streams?: boolean;
  /** The endpoint sets this once the request may have reached the node. */
  sent?: boolean;
}

export type Reply = { status: number; headers: http.IncomingHttpHeaders; body: Buffer; stream?: http.IncomingMessage };

/** The server is not a node of this cluster, so it has done nothing. */
export class WrongServer extends Error {}

/** The node has not answered in time. */
export class Silence extends Error {}

const MAX_UNVERIFIED_BYTES = 1 << 20;
const LONG_ANSWER_BYTES = 16 << 10;
/**
 * How many timeouts the watchdog ignores because the event loop was blocked. Between two blocked spells, a request gets one iteration
 * of the event loop. Even a request on a new TLS connection needs fewer iterations than this.
 */
const MAX_BLOCKED_SPELLS = 8;

export class Endpoint {
  /** The node's URL in the cluster's list of members, which may differ from `url`. */
  ownOrigin = "";
  /** The version of the list of members that this node has sent last. */
  membersVersion = "none";
  /** This is set if a proxy applies to this node. */
  readonly dialer: Dialer | undefined;
  readonly #transport: typeof http | typeof https;
  /** The parts of `url` that a request needs. Node.js copies a request's options several times, and a whole URL would add many more. */
  readonly #address: http.RequestOptions;
  readonly #agent: http.Agent;
  #probe: Promise<unknown> | undefined;
  #showsCluster = false;

  /** A URL that was learned from the cluster, and not configured, has a `clusterId`. Its server gets the token only if it shows that ID. */
  constructor(
    readonly url: URL,
    private readonly access: Access,
    readonly clusterId?: string,
  ) {
    this.#transport = url.protocol === "https:" ? https : http;
    const { protocol, hostname, port, auth } = urlToHttpOptions(url);
    this.#address = { protocol, hostname, port, auth };
    const proxy = proxyFor(url);
    this.dialer = proxy && new Dialer(proxy, this.#transport === https);
    // Idle connections keep no process alive, and end before a node would close them.
    this.#agent = this.#newAgent({ keepAlive: true, timeout: 30_000 });
  }

  #newAgent(settings: http.AgentOptions): http.Agent {
    const { dialer } = this;
    const agent = new this.#transport.Agent(settings);
    if (!dialer) return agent;
    const createConnection = (options: DialOptions, done: (error: Error | null, socket?: Socket) => void) => {
      const fail = (error: Error) => done(options.dialing.aborted && !isTlsFailure(error) ? new Silence(error.message) : error);
      dialer.open(options).then((socket) => done(null, socket), fail);
    };
    return Object.assign(agent, { createConnection });
  }

  get isLearned(): boolean {
    return this.clusterId !== undefined;
  }

  get #lacksAuthority(): boolean {
    return Boolean(this.access.pin) && !this.access.tls.ca;
  }

  get #mustShowCluster(): boolean {
    return this.isLearned && !this.#showsCluster;
  }

  async send(exchange: Exchange): Promise<Reply> {
    if (this.#lacksAuthority || this.#mustShowCluster) await this.verify(exchange);
    exchange.signal?.throwIfAborted();
    return this.#run(exchange, this.#trust());
  }

  /** Throws unless the server may get the token. */
  async verify({ patienceMs, signal }: Pick<Exchange, "patienceMs" | "signal">): Promise<void> {
    const { access } = this;
    const asking = { method: "GET", patienceMs, signal };
    if (this.#lacksAuthority) {
      // Nothing vouches for this connection, so it carries no credential, and only the pinned certificate counts.
      const unverified = { agent: this.#newAgent({}), rejectUnauthorized: false };
      const { status, body } = await this.#run({ ...asking, target: "/ca.crt" }, unverified, MAX_UNVERIFIED_BYTES);
      if (status >= 500 || status === 429) throw new Error(`GET /ca.crt got the answer ${status}`);
      access.tls.ca ??= certificates(body.toString()).find((one) => fingerprint(one) === access.pin);
      if (!access.tls.ca) throw new WrongServer("it lacks the authority of the login string");
    }
    if (this.#mustShowCluster) {
      const { status, body } = await this.#run({ ...asking, target: "/v1/cluster/id" }, this.#trust(), MAX_UNVERIFIED_BYTES);
      this.#showsCluster = status === 200 && JSON.parse(body.toString())?.cluster_id === this.clusterId;
      if (!this.#showsCluster) throw new Error("it does not show the ID of this cluster");
    }
  }

  readonly #forgetCluster = () => {
    this.#showsCluster = false;
  };

  #trust(): https.RequestOptions {
    if (this.#transport === http) return { agent: this.#agent };
    return { agent: this.#agent, rejectUnauthorized: true, allowPartialTrustChain: true, ...this.access.tls };
  }

  closeIdle(): void {
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
  }

  #run(exchange: Exchange, options: https.RequestOptions, maxBytes = Infinity): Promise<Reply> {
    const { method, headers, patienceMs, signal } = exchange;
    const path = this.url.pathname.replace(/\/+$/, "") + exchange.target;
    const dialing = this.dialer && new AbortController();
    const forDialer = dialing && { dialing: dialing.signal, inBackground: exchange.inBackground };
    const request = this.#transport.request(Object.assign({ method, path, headers }, this.#address, options, forDialer));
    const authorization = headers?.authorization;
    const waitsUntil = now() + (exchange.waitMs ?? 0);
    let received = 0;
    let over = false;
    let blockedSpellsLeft = MAX_BLOCKED_SPELLS;
    const abort = (error: unknown) => {
      if (over) return;
      dialing?.abort();
      request.destroy(error instanceof Error ? error : undefined);
    };
    let watchedAt = now();
    // The watchdog aborts a request to a silent node. During a long poll, it probes the node with another request instead.
    const watchdog = setInterval(async () => {
      const before = received;
      // While a job blocks the event loop, the request may not even leave this process, which is not the node's fault.
      const wasBlocked = now() - watchedAt > patienceMs * 1.5;
      watchedAt = now();
      if (wasBlocked && blockedSpellsLeft-- > 0) return;
      await new Promise(setImmediate); // After a busy spell of this process, timers run before the answer is read.
      if (over || received > before) return;
      if (!exchange.sent || now() > waitsUntil + patienceMs / 2) return abort(new Silence("it did not answer in time"));
      if (exchange.inBackground) return;
      const asking = { method: "GET", target: "/v1/whoami", headers: authorization ? { authorization } : undefined, patienceMs };
      this.#probe ??= this.send(asking).finally(() => (this.#probe = undefined));
      return this.#probe.catch(abort);
    }, patienceMs);
    signal?.addEventListener("abort", abort);
    if (exchange.inBackground) watchdog.unref();
    request.on("socket", (socket) => {
      if (exchange.inBackground) socket.unref();
      // Another cluster can take over the address only after the node's connections have closed. So the ID is checked again then.
      if (!request.reusedSocket) socket.once("close", this.#forgetCluster);
    });

    let onEnd: (() => void) | undefined;
    const finish = () => {
      over = true;
      onEnd?.();
      clearInterval(watchdog);
      signal?.removeEventListener("abort", abort);
    };
    const reply = new Promise<Reply>((resolve, reject) => {
      const readyEvent = this.#transport === https ? "secureConnect" : "connect";
      const markSent = () => (exchange.sent = true);
      // A socket that is reused, or that comes from the proxy's dialer, is connected already.
      request.on("socket", (socket) => (request.reusedSocket || this.dialer ? markSent() : socket.once(readyEvent, markSent)));
      request.on("error", (error: NodeJS.ErrnoException) => {
        reject(!exchange.sent && isTlsFailure(error) ? new WrongServer(error.message) : error);
      });
      request.on("response", (response) => {
        if (exchange.streams && response.statusCode === 200 && response.headers["content-type"]?.startsWith("text/event-stream")) {
          const stream = untilAborted(response, signal);
          return resolve({ status: 200, headers: response.headers, body: Buffer.alloc(0), stream });
        }
        if (!(Number(response.headers["content-length"]) < LONG_ANSWER_BYTES)) onEnd = exchange.whileArriving?.();
        const chunks: Buffer[] = [];
        response.on("error", reject).on("data", (chunk: Buffer) => {
          chunks.push(chunk);
          watchdog.refresh();
          watchedAt = now();
          received += chunk.length;
          if (received > maxBytes) abort(new WrongServer("its answer is too long"));
        });
        response.on("end", () => resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) }));
      });
      request.end(exchange.body);
    });
    reply.then(finish, finish);
    return reply;
  }
}

function untilAborted(stream: http.IncomingMessage, signal?: AbortSignal): http.IncomingMessage {
  const close = () => stream.destroy();
  signal?.addEventListener("abort", close);
  // The reader meets an error when it reads. But it may not be reading when the connection breaks.
  return stream.on("error", () => {}).once("close", () => signal?.removeEventListener("abort", close));
}
