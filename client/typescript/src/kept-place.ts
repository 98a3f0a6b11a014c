// The private folder for output that could not be stored. The workers in Go and Python use the same folder and bounds.
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { lstat, mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { StopWork } from "./errors.js";
import { removeTree } from "./remove-tree.js";

const MAX_BYTES = 20 * 2 ** 30;
const MAX_OUTPUTS = 1000;

export const hashOf = (value: unknown): string => createHash("sha256").update(JSON.stringify(value)).digest("hex").slice(0, 24);
const root = () => join(tmpdir(), `raftboard-kept-${process.getuid?.() ?? -1}`);

/** Another user may have made the folder first, in order to read or forge results. */
async function rootIsOurs(): Promise<boolean> {
  const info = await lstat(root()).catch(() => undefined);
  if (!info?.isDirectory()) return false;
  return process.platform === "win32" || (info.uid === process.geteuid?.() && !(info.mode & 0o077));
}

/** No output is removed to make room, because each may be the only copy of paid work. */
async function isFull(): Promise<boolean> {
  const names = await readdir(root());
  let bytes = 0;
  // Another worker may be about to write or remove an output.
  for (const name of names) bytes += Number(await readFile(join(root(), name, "bytes"), "utf8").catch(() => 0));
  return names.length >= MAX_OUTPUTS || bytes >= MAX_BYTES;
}

/** The directory for one output. */
export class KeptPlace {
  readonly path: string;

  /** `owner` is whatever tells the output from all others. */
  constructor(owner: unknown[]) {
    this.path = join(root(), hashOf(["typescript", ...owner]));
  }

  get where(): string {
    return `the output is kept on ${hostname()} in ${this.path}`;
  }

  async exists(): Promise<boolean> {
    return existsSync(this.path) && (await rootIsOurs());
  }

  /** Makes the directory, in place of what an earlier attempt has kept. */
  async make(): Promise<void> {
    await mkdir(root(), { mode: 0o700, recursive: true });
    if (!(await rootIsOurs())) throw new Error(`${root()} is not private to this user: remove it, or set TMPDIR`);
    await this.remove();
    await mkdir(this.path);
  }

  /** Notes the output's size. If the folder is full with it, this throws StopWork, because no more jobs should be paid for. */
  async count(bytes: number): Promise<void> {
    await writeFile(join(this.path, "bytes"), String(bytes));
    if (await isFull()) {
      const message = `${root()} is full of output that could not be stored`;
      throw new StopWork({ code: "limit_attachments", message, hint: "remove what you do not need there" });
    }
  }

  async remove(): Promise<void> {
    if (await this.exists()) await removeTree(this.path);
  }
}
