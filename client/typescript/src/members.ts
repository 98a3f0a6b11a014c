// The list of nodes that a client calls. It learns the URLs of new nodes from the cluster, so the client works on after all are replaced.
import { setTimeout } from "node:timers/promises";
import { type Access, isLoopback } from "./access.js";
import { Endpoint } from "./endpoint.js";
import { NodeFiles } from "./nodefiles.js";
import { proxyFor } from "./proxy.js";
import { backoff, now } from "./time.js";

/** The watch is a long poll for changes of the members. It begins this late, so that a short program opens no connection for it. */
const WATCH_AFTER_MS = 500;
const WATCH_MS = 25_000;
const CONNECT_MS = 3000;
const RECHECK_MS = 1000;

/** What the watch needs of its session. */
interface Owner {
  credentials(): Record<string, string>;
}

const idle = (ms: number) => setTimeout(ms, undefined, { ref: false });

/**
 * The URLs that calls try: all configured ones, and the learned ones at which the cluster has answered.
 *
 * A learned URL is a spare until a node fails. It is then checked in the background, so that an address which this
 * machine cannot reach costs a call no time.
 */
export class Members {
  /** Calls go to the first one. */
  readonly endpoints: Endpoint[];
  readonly #files: NodeFiles;
  /** The cluster's ID, from the first node that has announced the members. */
  #clusterId = "";
  /** The log index of the newest list, so that a node which lags cannot bring an older one back. */
  #applied = 0;
  #announced: string[] = [];
  #checks: Promise<unknown> | undefined;
  #nextCheckAt = 0;
  #watch: AbortController | undefined;

  /** `owner` is a weak reference, so that the watch ends when a client that nobody has closed is garbage collected. */
  constructor(
    private readonly access: Access,
    private readonly owner: WeakRef<Owner>,
    warn: (message: string) => void,
  ) {
    this.endpoints = access.urls.map((url) => new Endpoint(url, access));
    this.#files = new NodeFiles(access, warn);
  }

  /** Takes the list of members that a node adds to an answer if the client does not know it yet. */
  note(source: Endpoint, announcement: string | undefined): void {
    try {
      if (announcement) this.#learn(source, announcement);
    } catch {
      // A damaged list must not cost the call its answer.
    }
    if (this.#watch || !this.#clusterId) return;
    this.#watch = new AbortController();
    void this.#watchForChanges(this.#watch.signal);
  }

  #learn(source: Endpoint, announcement: string): void {
    const listed = JSON.parse(announcement);
    source.membersVersion = listed.version;
    const ownUrl = new URL(listed.url);
    // Another port means that the user has configured a proxy or a tunnel. Calls should keep going through it, so no URLs are learned.
    if (ownUrl.port !== source.url.port) return;
    this.#clusterId ||= listed.cluster_id;
    if (listed.cluster_id !== this.#clusterId) return;
    source.ownOrigin = ownUrl.origin;
    if (listed.applied < this.#applied) return;
    this.#applied = listed.applied;
    const fromAfar = !isLoopback(source.url);
    this.#announced = usableOrigins(this.access, listed.urls, fromAfar);
    for (const endpoint of [...this.endpoints]) {
      const hasLeft = endpoint.isLearned && !this.#announced.includes(endpoint.url.origin);
      if (hasLeft && endpoint !== source) this.endpoints.splice(this.endpoints.indexOf(endpoint), 1);
    }
    this.#files.save(listed.cluster_id, this.#announced);
  }

  /**
   * All URLs, with the announced spares. If an entry has a `clusterId`, its server must show that ID before it gets the token.
   * An entry has a `tunnel` if the node is reached through a proxy.
   */
  known(): { url: string; clusterId?: string; tunnel?: object }[] {
    const inUse = this.endpoints.map(({ url, clusterId }) => ({ url: url.href.replace(/\/+$/, ""), clusterId }));
    const spares = this.#announced.filter((origin) => inUse.every(({ url }) => url !== origin));
    const nodes = [...inUse, ...spares.map((url) => ({ url, clusterId: this.#clusterId }))];
    // An endpoint's way tells whether its last connection went through a proxy.
    const ways = this.endpoints.map(({ dialer }) => dialer?.lastWay);
    return nodes.map((node, i) => {
      const way = ways[i] ?? ways.find(Boolean); // A node that was never called is most likely reached as the others are.
      return { ...node, tunnel: way === "proxy" ? proxyFor(new URL(node.url))?.request() : undefined };
    });
  }

  /** Sends later calls to the next node. */
  moveOn(failed: Endpoint): void {
    if (this.endpoints[0] !== failed) return;
    failed.closeIdle();
    this.endpoints.push(...this.endpoints.splice(0, 1));
    void this.checkSpares();
  }

  /** Adds the spares that answer to `endpoints`. It returns when each has answered or failed. */
  async checkSpares(): Promise<void> {
    if (!this.#checks && now() >= this.#nextCheckAt) {
      this.#nextCheckAt = now() + RECHECK_MS;
      const checks = this.#spares().map(async ([origin, clusterId]) => {
        const endpoint = new Endpoint(new URL(origin), this.access, clusterId);
        await endpoint.verify({ patienceMs: CONNECT_MS });
        this.endpoints.splice(1, 0, endpoint);
      });
      this.#checks = Promise.allSettled(checks).finally(() => (this.#checks = undefined));
    }
    await this.#checks;
  }

  /** Returns each URL with the ID that its server must show. */
  #spares(): [string, string][] {
    const spares = new Map(this.#announced.map((origin) => [origin, this.#clusterId]));
    for (const { clusterId, urls } of this.#files.read()) {
      if (this.#clusterId && clusterId !== this.#clusterId) continue;
      const fromAfar = false; // The files are on this machine.
      for (const origin of usableOrigins(this.access, urls, fromAfar)) spares.set(origin, clusterId);
    }
    const inUse = this.endpoints.flatMap((endpoint) => [endpoint.url.origin, endpoint.ownOrigin]);
    return [...spares].filter(([origin]) => !inUse.includes(origin));
  }

  /**
   * Runs the watch. Without it, a client that makes no call while all nodes are replaced would lose the cluster.
   * The watch keeps no process alive.
   */
  async #watchForChanges(signal: AbortSignal): Promise<void> {
    await idle(WATCH_AFTER_MS);
    const failed = new Set<Endpoint>();
    let rounds = 0; // How many times in a row all endpoints have failed.
    while (!signal.aborted && this.owner.deref()) {
      const endpoint = this.endpoints.find((one) => !failed.has(one));
      if (!endpoint) {
        failed.clear();
        await idle(5 * backoff(rounds++));
      } else if (await this.#waitAt(endpoint, signal).catch(() => false)) {
        rounds = 0;
      } else if (!signal.aborted) {
        failed.add(endpoint);
        const checks = this.checkSpares();
        // A spare that answers takes over at once, because the next change may follow soon.
        if (this.endpoints.every((one) => failed.has(one))) await Promise.race([checks, idle(RECHECK_MS)]);
      }
    }
  }

  /** Waits at one node for a change of the members. Returns true if that node is still a member, so that it will know of the next one. */
  async #waitAt(endpoint: Endpoint, signal: AbortSignal): Promise<boolean> {
    const known = endpoint.membersVersion;
    const { status, body } = await endpoint.send({
      method: "GET",
      target: `/v1/cluster/members?version=${encodeURIComponent(known)}&wait_ms=${WATCH_MS}`,
      headers: this.owner.deref()?.credentials(),
      patienceMs: CONNECT_MS,
      waitMs: WATCH_MS,
      inBackground: true,
      signal,
    });
    if (status !== 200) return false;
    this.#learn(endpoint, body.toString());
    if (endpoint.membersVersion === known) await idle(backoff(1)); // A node that is stopping answers at once.
    return this.#announced.includes(endpoint.ownOrigin);
  }

  close(): void {
    this.#watch?.abort();
    this.#watch = undefined;
    for (const endpoint of this.endpoints) endpoint.closeIdle();
  }
}

/**
 * Leaves out the URLs that would be less safe than the configured ones. `fromAfar` says that a node on another machine has sent the list.
 * Its loopback addresses would mean something else here, so they are left out too.
 */
function usableOrigins(access: Access, texts: string[], fromAfar: boolean): string[] {
  const protocol = access.urls.some((url) => url.protocol === "https:") ? "https:" : "http:";
  const isUsable = (url: URL) => {
    if (url.protocol !== protocol) return false;
    if (isLoopback(url)) return !fromAfar;
    return protocol === "https:" || !access.hasSecret;
  };
  const urls = texts.flatMap((text) => (URL.canParse(text) ? new URL(text) : []));
  return urls.filter(isUsable).map((url) => url.origin);
}
