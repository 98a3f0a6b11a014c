// The loops of a worker. A loop is a session on the board. Each slot holds its leases in one, and one more stands for the whole worker.
import { hostname } from "node:os";
import type { Slot } from "./attempt.js";
import { isTransient } from "./errors.js";
import { Keeper } from "./keeper.js";
import { BEST_EFFORT, type Call, randomName, type Session } from "./session.js";
import { MAX_PARTS } from "./sync.js";
import { now } from "./time.js";
import type { Answer, WorkOptions } from "./types.js";

const PRESENCE_MS = 10_000; // How often the worker renews its own loop. The board ends a loop that is silent for three times as long.
const SHORTEST_DEFAULT_TTL_MS = 10_000;

export class Loops {
  readonly keeper: Keeper;
  readonly #id = randomName();
  #pattern = "";
  /** The loop that shows the board that the worker as a whole is alive, with the time and the state of its last renewal. */
  #presence: { loop?: string; at: number; draining: boolean } = { at: now(), draining: false };

  constructor(
    private readonly session: Session,
    private readonly options: WorkOptions,
    private readonly draining: AbortSignal,
  ) {
    this.keeper = new Keeper(session);
  }

  async start(pattern: string, call: Call): Promise<void> {
    this.#pattern = pattern;
    this.#presence = { at: now(), draining: false, loop: await this.#open(this.#id, call) };
  }

  async openFor(slot: Slot): Promise<string> {
    slot.nonce = `job-${randomName()}`;
    slot.loop = await this.#open(slot.nonce, { persists: () => !this.draining.aborted }, slot.number);
    return slot.loop;
  }

  async #open(nonce: string, call: Call, slot?: number): Promise<string> {
    const { concurrency, retryForMs, untilEmpty } = this.options;
    const host = hostname().replace(/[^\w.-]/g, "-");
    const where = { host: host.slice(0, 64), pid: process.pid, slot, worker_id: this.#id, pattern: this.#pattern };
    const policy = {
      slots: concurrency ?? 1,
      retry_for_ms: retryForMs || undefined,
      until_empty: untilEmpty,
      draining: this.draining.aborted,
    };
    const { loop } = await this.session.send("POST", "loops", { ...call, body: { nonce, label: "work", process: { ...where, policy } } });
    this.keeper.add(loop);
    return loop;
  }

  /** Call it if the board has ended the loop. */
  forget(owner: Partial<Slot>): void {
    if (owner.loop) this.keeper.remove(owner.loop);
    owner.loop = undefined;
  }

  /** Closing a loop ends its waits and leases. This first releases its items, so that a job that has not started uses no attempt. */
  async close(owner: Partial<Slot>): Promise<void> {
    const { loop } = owner;
    if (!loop) return;
    this.forget(owner);
    try {
      const { claims } = await this.session.send("GET", `loops/${loop}`, BEST_EFFORT);
      const leases: string[] = claims.flatMap(({ lease }: Answer) => lease || []);
      // The board is about to fail an attempt that has exceeded its time limit. A release would keep that failure from counting.
      const isOverdue = (lease: string) => owner.overdue?.includes(lease);
      await this.#giveBack(leases.filter((lease) => !isOverdue(lease)));
      if (!leases.some(isOverdue)) await this.session.send("DELETE", `loops/${loop}`, BEST_EFFORT);
    } catch (error) {
      if (isTransient(error)) this.session.warnSeldom("parting", `the worker could not sign off, so what it holds will expire: ${error}`);
    }
  }

  /** The refusal of one lease, as after a cancel, leaves the others released. */
  async #giveBack(leases: string[]): Promise<void> {
    const parts = leases.map((lease) => ({ lease, release: { refund: true } }));
    while (parts.length) await this.session.send("POST", "sync", { ...BEST_EFFORT, body: { parts: parts.splice(0, MAX_PARTS) } });
  }

  /** The loop of a slot falls silent during a long job, or ends with it, so the worker renews one more loop for itself. */
  async stayPresent(hasJobs: boolean, call: Call): Promise<void> {
    const draining = this.draining.aborted;
    const isRecent = now() - this.#presence.at < PRESENCE_MS;
    const mustAnnounceDrain = draining !== this.#presence.draining && hasJobs;
    if (!this.#pattern || (isRecent && !mustAnnounceDrain)) return;
    const before = this.#presence.loop;
    this.#presence = { at: now(), draining, loop: await this.#open(this.#id, call) };
    if (before && before !== this.#presence.loop) this.keeper.remove(before);
  }

  /** Renews loops, and with them the leases of which the worker has not heard yet, until the returned function is called. */
  keepAlive(loops: string[]): () => void {
    const everyMs = Math.min(this.options.ttlMs ?? Infinity, SHORTEST_DEFAULT_TTL_MS) / 4;
    // The first renewal of a lease reports its loss.
    const renew = (loop: string) => this.session.send("PUT", `loops/${loop}`, { idempotencyKey: "", urgentMs: everyMs }).catch(() => {});
    let isOver = false;
    const renewAll = async () => {
      await Promise.all(loops.map(renew));
      if (!isOver) timer.refresh();
    };
    const timer = setTimeout(renewAll, everyMs);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }

  async leave(): Promise<void> {
    await this.close(this.#presence);
  }
}
