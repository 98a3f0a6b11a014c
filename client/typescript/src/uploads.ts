// Uploads files in pieces. Each is a request of its own, so a transfer continues on any node and needs little memory.
import { createHash } from "node:crypto";
import { existsSync, type Stats } from "node:fs";
import { lstat, open, readdir, realpath, stat } from "node:fs/promises";
import { basename, join, relative, resolve, sep } from "node:path";
import { failure, hasCode, Permanent } from "./errors.js";
import { PIECE_BYTES, STORE_WAIT_MS } from "./files.js";
import { isHidden, isLitter, refusalOfHidden } from "./hidden-files.js";
import type { Call } from "./session.js";
import { sideBySide } from "./side-by-side.js";
import type { Answer, Attachment, HiddenOption } from "./types.js";

const MAX_FILES = 1000;
const STARTS = 3; // How often a file's upload may begin, if the node has forgotten the earlier pieces.

type LocalFile = { name: string; path: string; stats: Stats };
type SendPiece = (call: Call) => Promise<Answer>;

/** A file gets its base name, and a directory's files stand below its name. */
export async function uploadPaths(send: SendPiece, paths: readonly string[], options: HiddenOption): Promise<Attachment[]> {
  const search = new FileSearch(options);
  for (const path of paths) {
    const before = search.count;
    await search.add(path, basename(resolve(path)));
    if (search.count === before) throw failure("bad_request", `the directory ${path} has no files to attach`, "leave it out");
  }
  return uploadAll(send, search.files());
}

/** Uploads a job's output directory. If the board can never take its files, another run cannot help, so the error parks the item. */
export async function uploadOutputs(send: SendPiece, directory: string, options: HiddenOption): Promise<Attachment[]> {
  if (!existsSync(directory)) return []; // The job has removed it.
  try {
    const search = new FileSearch(options);
    await search.add(directory, "");
    return await uploadAll(send, search.files());
  } catch (cause) {
    // The caller words the refusal of hidden files, because it names the option of work.
    if (!hasCode(cause, "too_large", "bad_request", "bad_path") || cause.details.field === "hidden") throw cause;
    throw new Permanent(`the files in job.outputDir cannot be stored: ${cause.message}`, { cause });
  }
}

export async function hasFiles(directory: string | undefined): Promise<boolean> {
  if (!directory || !existsSync(directory)) return false;
  const entries = await readdir(directory, { recursive: true, withFileTypes: true });
  return entries.some((entry) => !entry.isDirectory() && !isLitter(entry.name));
}

/** Finds all the files of an upload before any is sent. */
class FileSearch {
  readonly #found: LocalFile[] = [];
  /** The hidden files and directories, if the caller has not said what happens to them. */
  readonly #refused: string[] = [];

  constructor(private readonly options: HiddenOption) {}

  get count(): number {
    return this.#found.length + this.#refused.length;
  }

  files(): LocalFile[] {
    if (this.#refused.length) throw refusalOfHidden(this.#refused);
    return this.#found;
  }

  /** Adds the file at `path`, or all files below it, under `name`. The caller has named this path, so it may be hidden itself. */
  async add(path: string, name: string): Promise<void> {
    const root = await realpath(path);
    await this.#visit(root, root, name);
  }

  async #visit(root: string, path: string, name: string): Promise<void> {
    const isDirectory = (await lstat(path)).isDirectory();
    const target = await realpath(path).catch(() => "");
    const isInside = target === root || target.startsWith(root + sep);
    // A link with a plain name can lead to a hidden file.
    const segments = [path, isInside ? target : root].flatMap((one) => relative(root, one).split(sep));
    if (segments.some(isHidden) && this.options.hidden !== "include") {
      if (!this.options.hidden && (!isDirectory || (await hasFiles(path)))) this.#refused.push(name);
      return;
    }
    if (!isDirectory) return this.#addFile(name, target, isInside ? await stat(target) : undefined);
    for (const child of (await readdir(path)).sort()) {
      if (!isLitter(child)) await this.#visit(root, join(path, child), name ? `${name}/${child}` : child);
    }
  }

  #addFile(name: string, path: string, stats: Stats | undefined): void {
    if (!stats?.isFile()) {
      const message = `${name} is neither a file nor a link to a file in its directory`;
      throw failure("bad_request", message, "remove it, or put a copy in its place");
    }
    const isTaken = this.#found.some((other) => other.name === name);
    if (isTaken) throw failure("bad_request", `two files are named ${name}`, "upload their directories");
    if (this.#found.length === MAX_FILES) throw failure("too_large", `there are more than ${MAX_FILES} files`, "put them into an archive");
    this.#found.push({ name, path, stats });
  }
}

function uploadAll(send: SendPiece, files: LocalFile[]): Promise<Attachment[]> {
  const sizeOf = (file: LocalFile) => file.stats.size;
  return sideBySide(files, sizeOf, (file) => upload(send, file, STARTS));
}

async function upload(send: SendPiece, file: LocalFile, startsLeft: number): Promise<Attachment> {
  const { name, stats } = file;
  const hash = createHash("sha256");
  let answer: Answer = {};
  let firstBytes: string | undefined;
  try {
    for await (const body of pieces(file)) {
      firstBytes ??= body.toString("latin1", 0, 4);
      hash.update(body);
      answer = await send({ body, query: { name, size: stats.size, resume: answer.resume }, waitMs: STORE_WAIT_MS, idempotencyKey: "" });
    }
  } catch (error) {
    const isForgotten = hasCode(error, "not_found") && error.details.field === "resume";
    if (!isForgotten || startsLeft === 1) throw error;
    return upload(send, file, startsLeft - 1);
  }
  if (answer.attachment?.sha256 !== hash.digest("hex")) {
    throw failure("attachment_lost", `${name} has arrived with another SHA-256`, "upload it again");
  }
  // Windows has no executable bit, so the first bytes decide there. Otherwise a script would not run on a worker with Linux.
  const isProgram = process.platform === "win32" ? firstBytes?.startsWith("#!") || firstBytes === "\x7fELF" : stats.mode & 0o100;
  return isProgram ? { ...answer.attachment, executable: true } : answer.attachment;
}

/** An empty file has one empty piece. */
async function* pieces({ name, path, stats }: LocalFile): AsyncGenerator<Buffer> {
  const state = ({ ino, size, mtimeMs }: Stats) => [ino, size, mtimeMs].join();
  const opened = await open(path);
  try {
    for (let offset = 0; offset === 0 || offset < stats.size; offset += PIECE_BYTES) {
      const piece = Buffer.alloc(Math.min(PIECE_BYTES, stats.size - offset));
      const { bytesRead } = await opened.read(piece, 0, piece.length, offset);
      if (bytesRead !== piece.length || state(await opened.stat()) !== state(stats)) {
        throw failure("bad_request", `${name} has changed during the upload`, "await whatever writes it");
      }
      yield piece;
    }
  } finally {
    await opened.close();
  }
}
