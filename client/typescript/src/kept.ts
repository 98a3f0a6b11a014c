// Keeps the output of a job that has succeeded on this machine, until a later attempt can store it without running the job again.
import { existsSync } from "node:fs";
import { lstat, mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isTransient } from "./errors.js";
import { isLitter } from "./hidden-files.js";
import { Encoded } from "./json.js";
import { hashOf, KeptPlace } from "./kept-place.js";
import { BEST_EFFORT, type Session } from "./session.js";
import type { Answer } from "./types.js";

/** What is saved beside the files. */
type Saved = {
  key: string;
  task: string;
  /** The patterns that the item comes after. */
  after: string[];
  /** A hash of the names and sizes of the files. */
  listing: string;
  /** The generation of the attempt that made the output, and of the last that tried to store it. */
  madeIn: number;
  generation: number;
};

async function sizesIn(directory: string): Promise<[string, number][]> {
  const sizes: [string, number][] = [];
  for (const name of (await readdir(directory)).filter((name) => !isLitter(name)).sort()) {
    const path = join(directory, name);
    const info = await lstat(path);
    if (info.isDirectory()) sizes.push(...(await sizesIn(path)));
    else sizes.push([path, info.size]);
  }
  return sizes;
}

/** The place for the output of one item. */
export class KeptOutput {
  readonly files: string;
  readonly place: KeptPlace;
  /** It changes with the item's input, the note of a retry, and the result of a prerequisite. */
  readonly #task: string;

  constructor(
    private readonly session: Session,
    private readonly grant: Answer,
  ) {
    this.place = new KeptPlace([session.board, session.incarnation, grant.key]);
    this.files = join(this.place.path, "files");
    const needs = (grant.needs ?? []).map((need: Answer) => [need.key, need.result_ref]);
    this.#task = hashOf([grant.posted_version || grant.version, grant.retried?.note, needs]);
  }

  /**
   * Saves a result, and moves the job's directory of outputs here. They replace what an earlier attempt has kept.
   * If the folder is full with them, it throws StopWork, because no more jobs should be paid for.
   */
  async keep(result: Encoded, outputs: string | undefined): Promise<void> {
    await this.place.make();
    await (outputs && existsSync(outputs) ? rename(outputs, this.files) : mkdir(this.files));
    await writeFile(join(this.place.path, "value.json"), result.text);
    const sizes = await sizesIn(this.files);
    // Without an answer, the output is still good for an item that comes after nothing.
    const after = await this.#after().catch(() => []);
    const { key, generation } = this.grant;
    await this.#save({ key, task: this.#task, after, listing: hashOf(sizes), madeIn: generation, generation });
    await this.place.count(sizes.reduce((sum, [, size]) => sum + size, Buffer.byteLength(result.text)));
  }

  /** Whether the board says that the item has been erased or removed. Its output must then not be kept. */
  async isItemGone(): Promise<boolean> {
    const query = { pattern: this.grant.key, state: ["held", "free", "parked", "cancelled", "done"], limit: 1 };
    const answer = await this.session.send("GET", "claims", { ...BEST_EFFORT, query }).catch(() => undefined);
    return answer?.claims.length === 0;
  }

  /** Returns the kept result if the output is whole, and was made for the same task that this attempt has. */
  async find(): Promise<Encoded | undefined> {
    try {
      if (!(await this.place.exists())) return undefined;
      const saved: Saved = JSON.parse(await readFile(join(this.place.path, "result.json"), "utf8"));
      const isWhole = saved.listing === hashOf(await sizesIn(this.files));
      if (!isWhole || saved.task !== this.#task || !this.#continues(saved.generation)) return undefined;
      await this.#save({ ...saved, generation: this.grant.generation }); // An item lists only its last few attempts.
      return (await this.#prerequisitesChanged(saved))
        ? undefined
        : new Encoded(await readFile(join(this.place.path, "value.json"), "utf8"));
    } catch (error) {
      if (isTransient(error)) throw error;
      return undefined; // Nothing is kept, or it cannot be checked and so may be outdated.
    }
  }

  async #save(saved: Saved): Promise<void> {
    await writeFile(join(this.place.path, "new"), JSON.stringify(saved));
    await rename(join(this.place.path, "new"), join(this.place.path, "result.json"));
  }

  /** An output is outdated if its item was completed, cancelled, taken away by force or taken back to an earlier step after its attempt. */
  #continues(generation: number): boolean {
    for (const attempt of this.grant.previous) {
      if (["completed", "cancelled", "forced"].includes(attempt.ended_by)) return false;
      if (attempt.generation === generation) return !attempt.forgotten;
    }
    return false;
  }

  async #after(): Promise<string[]> {
    const { claims } = await this.session.send("GET", "claims", { ...BEST_EFFORT, query: { pattern: this.grant.key, limit: 1 } });
    return claims[0]?.after ?? [];
  }

  /** Looks for changes that the claim's answer does not show: other patterns in `after`, or an awaited item that has ended since. */
  async #prerequisitesChanged(saved: Saved): Promise<boolean> {
    const after = await this.#after();
    if (hashOf(after) !== hashOf(saved.after)) return true;
    const withoutResult = (this.grant.needs ?? []).filter((need: Answer) => !need.result_ref).map((need: Answer) => need.key);
    const patterns = [...after, ...withoutResult];
    if (!patterns.length) return false;
    const { attempts } = await this.session.send("GET", "logs", { query: { key: this.grant.key } });
    const beganMs = attempts.find((row: Answer) => row.generation === saved.madeIn)?.began_wall_ms ?? 0;
    for (const pattern of patterns) {
      let next: string | undefined;
      do {
        const page = await this.session.send("GET", "claims", { query: { pattern, state: ["done", "parked"], limit: 1000, after: next } });
        if (page.claims.some((row: Answer) => Date.parse(row.ended_at) > beganMs)) return true;
        next = page.next;
      } while (next);
    }
    return false;
  }
}
