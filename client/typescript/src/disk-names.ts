// Checks the names of attached files before they are downloaded. Windows forbids some names, and many disks treat names that differ
// only in case or Unicode form as one, so that a file would replace another. The rules are those of client/worker/workpath.
import { existsSync, readdirSync } from "node:fs";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { failure, hasCode, type RaftboardError, RetryAfter } from "./errors.js";

const NOT_ON_WINDOWS = /[<>:"|?*\\]|[. ]$|^(con|prn|aux|nul|com[\d¹²³]|lpt[\d¹²³]|conin\$|conout\$) *(\.|$)/i;
const COMPARED_SPELLINGS = 8; // A disk that tells so many spellings of one name apart is not asked about every further pair.
const DELAY_MS = 60_000; // The board applies this delay only if it does not know the holder as a worker.

/** Two names with the same folded form may be one name on some disk. */
const fold = (name: string) => name.normalize("NFKD").toUpperCase().toLowerCase();

/** Gives an item back for workers with another disk. `limit` says what this disk cannot do: "names", "case" or "unicode". */
export class NeedsOtherDisk extends RetryAfter {
  constructor(
    readonly limit: string,
    problem: string,
  ) {
    super(DELAY_MS, `${problem}, so the item is left to workers with another disk`);
  }

  override toString(): string {
    return this.message;
  }
}

/** Turns a refusal of a NameSet into the ending of an attempt. Any other error stays as it is. */
export function forOtherDisks(error: unknown): unknown {
  const isUnfit = hasCode(error, "bad_path", "exists") && error.details.disk_limit;
  return isUnfit ? new NeedsOtherDisk(error.details.disk_limit, error.details.message) : error;
}

function clash(name: string, other: string): RaftboardError {
  const onlyCase = name.toLowerCase() === other.toLowerCase();
  const message = `this disk takes "${other}" and "${name}"${onlyCase ? "" : ", which differ in their Unicode form,"} for one name`;
  return failure("exists", message, "attach one under another name", { disk_limit: onlyCase ? "case" : "unicode" });
}

/** The entries of a directory, by their folded names. */
type Listing = Map<string, string[]>;

function list(directory: string): Listing {
  try {
    const entries = readdirSync(directory).map((entry) => entry.normalize());
    return Map.groupBy(entries, fold);
  } catch {
    return new Map(); // A directory may allow its use but no listing.
  }
}

/**
 * Returns the name of the existing entry that `name` would open, or else `name`.
 * Unicode forms are ignored, because some disks change those themselves.
 */
export function spelling(directory: string, name: string, listings = new Map<string, Listing>()): string {
  const cases = [...new Set([name, name.toUpperCase(), name.toLowerCase()])];
  if (cases.length === 1 || !cases.every((spelled) => existsSync(join(directory, spelled)))) return name;
  const listing = listings.get(directory) ?? list(directory);
  listings.set(directory, listing);
  const alike = listing.get(fold(name)) ?? [];
  return alike.includes(name.normalize()) ? name : (alike[0] ?? name);
}

/** The paths that are to be written below a directory. */
export class NameSet {
  /** The names that were added, by their parent's path and their folded form. */
  readonly #spellings = new Map<string, string[]>();
  readonly #listings = new Map<string, Listing>();

  constructor(private readonly directory: string) {}

  /** Throws if the disk cannot hold the path beside the earlier ones and the existing files. */
  async add(name: string): Promise<void> {
    let parent = "";
    for (const segment of name.split("/")) {
      const alike = this.#spellings.get(parent + fold(segment)) ?? [];
      if (!alike.includes(segment)) {
        await this.#check(parent, segment, alike);
        this.#spellings.set(parent + fold(segment), [...alike, segment]);
      }
      parent += `${segment}/`;
    }
  }

  async #check(parent: string, name: string, alike: string[]): Promise<void> {
    if (process.platform === "win32" && NOT_ON_WINDOWS.test(name)) {
      const message = `Windows allows no file or folder named "${parent}${name}"`;
      throw failure("bad_path", message, "attach it under another name", { disk_limit: "names" });
    }
    for (const other of alike.slice(0, COMPARED_SPELLINGS)) {
      if (await this.#takesForOne(name, other)) throw clash(parent + name, parent + other);
    }
    const existing = spelling(join(this.directory, parent), name, this.#listings);
    if (existing === name) return;
    const problem = `this disk takes "${parent}${name}" for the existing "${parent}${existing}"`;
    throw failure("exists", problem, "rename that, or use another directory");
  }

  /** Tries out in a temporary directory whether the disk treats the two names as one. */
  async #takesForOne(name: string, other: string): Promise<boolean> {
    await mkdir(this.directory, { recursive: true });
    const trial = await mkdtemp(join(this.directory, ".raftboard-"));
    try {
      await mkdir(join(trial, other));
      return existsSync(join(trial, name));
    } finally {
      await rm(trial, { recursive: true, force: true });
    }
  }
}
