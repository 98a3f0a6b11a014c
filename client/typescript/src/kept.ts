// Keeps the output of a job that has succeeded on this machine, until a later attempt can store it without running the job again.
// The workers in Go and Python use the same folder and bounds.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { lstat, mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { isTransient, StopWork } from "./errors.js";
import { isLitter } from "./hidden-files.js";
import { Encoded } from "./json.js";
import { removeTree } from "./remove-tree.js";
import { BEST_EFFORT, type Session } from "./session.js";
import type { Answer } from "./types.js";

const MAX_BYTES = 20 * 2 ** 30;
const MAX_OUTPUTS = 1000;
const MAX_AGE_MS = 7 * 24 * 3600_000;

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

const hashOf = (value: unknown) => createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 24);
const root = () => join(tmpdir(), `raftboard-kept-${process.getuid?.() ?? -1}`);

/** Another user may have made the folder first, in order to read or forge results. */
async function rootIsOurs(): Promise<boolean> {
  const info = await lstat(root()).catch(() => undefined);
  if (!info?.isDirectory()) return false;
  return process.platform === "win32" || (info.uid === process.geteuid?.() && !(info.mode & 0o077));
}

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

/** Removes the outputs that no attempt has tried to store for a week, and tells whether the others have reached a bound. */
async function sweep(): Promise<boolean> {
  const sizes: number[] = [];
  for (const place of (await readdir(root())).map((name) => join(root(), name))) {
    try {
      if (Date.now() - (await lstat(place)).mtimeMs > MAX_AGE_MS) await removeTree(place);
      else sizes.push(Number(await readFile(join(place, "bytes"), "utf8")));
    } catch {
      // Another worker writes or removes it.
    }
  }
  return sizes.length >= MAX_OUTPUTS || sizes.reduce((sum, size) => sum + size, 0) >= MAX_BYTES;
}

/** The place for the output of one item. */
export class KeptOutput {
  readonly files: string;
  readonly where: string;
  readonly #place: string;
  /** It changes with the item's input, the note of a retry, and the result of a prerequisite. */
  readonly #task: string;

  constructor(
    private readonly session: Session,
    private readonly grant: Answer,
  ) {
    this.#place = join(root(), hashOf(["typescript", session.board, session.incarnation, grant.key]));
    this.files = join(this.#place, "files");
    this.where = `the output is kept on ${hostname()} in ${this.#place}`;
    const needs = (grant.needs ?? []).map((need: Answer) => [need.key, need.result_ref]);
    this.#task = hashOf([grant.posted_version || grant.version, grant.retried?.note, needs]);
  }

  /**
   * Saves a result, and moves the job's directory of outputs here. They replace what an earlier attempt has kept.
   * If the folder is full with them, it throws StopWork, because no more jobs should be paid for.
   */
  async keep(result: Encoded, outputs: string | undefined): Promise<void> {
    await mkdir(root(), { mode: 0o700, recursive: true });
    if (!(await rootIsOurs())) throw new Error(`${root()} is not private to this user: remove it, or set TMPDIR`);
    await this.remove();
    await mkdir(this.#place);
    await (outputs && existsSync(outputs) ? rename(outputs, this.files) : mkdir(this.files));
    await writeFile(join(this.#place, "value.json"), result.text);
    const sizes = await sizesIn(this.files);
    await writeFile(join(this.#place, "bytes"), String(sizes.reduce((sum, [, size]) => sum + size, Buffer.byteLength(result.text))));
    // Without an answer, the output is still good for an item that comes after nothing.
    const after = await this.#after().catch(() => []);
    const { key, generation } = this.grant;
    await this.#save({ key, task: this.#task, after, listing: hashOf(sizes), madeIn: generation, generation });
    if (await sweep()) {
      const message = `${root()} is full of output that could not be stored`;
      throw new StopWork({ code: "limit_attachments", message, hint: "remove what you do not need there" });
    }
  }

  /** Returns the kept result if the output is whole, and was made for the same task that this attempt has. */
  async find(): Promise<Encoded | undefined> {
    try {
      if (!(await rootIsOurs())) return undefined;
      const saved: Saved = JSON.parse(await readFile(join(this.#place, "result.json"), "utf8"));
      const isWhole = saved.listing === hashOf(await sizesIn(this.files));
      if (!isWhole || saved.task !== this.#task || !this.#continues(saved.generation)) return undefined;
      await this.#save({ ...saved, generation: this.grant.generation }); // An item lists only its last few attempts.
      return (await this.#prerequisitesChanged(saved)) ? undefined : new Encoded(await readFile(join(this.#place, "value.json"), "utf8"));
    } catch (error) {
      if (isTransient(error)) throw error;
      return undefined; // Nothing is kept, or it cannot be checked and so may be outdated.
    }
  }

  remove(): Promise<void> {
    return removeTree(this.#place);
  }

  async #save(saved: Saved): Promise<void> {
    await writeFile(join(this.#place, "new"), JSON.stringify(saved));
    await rename(join(this.#place, "new"), join(this.#place, "result.json"));
  }

  /** An output is outdated if its item was completed, cancelled or taken away by force after its attempt. */
  #continues(generation: number): boolean {
    for (const attempt of this.grant.previous) {
      if (["completed", "cancelled", "forced"].includes(attempt.ended_by)) return false;
      if (attempt.generation === generation) return true;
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
