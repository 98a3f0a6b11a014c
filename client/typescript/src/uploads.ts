// Uploads files in pieces. Each is a request of its own, so a transfer continues on any node and needs little memory.
import { createHash } from "node:crypto";
import { existsSync, type Stats } from "node:fs";
import { lstat, open, readdir, realpath, stat } from "node:fs/promises";
import { basename, join, resolve, sep } from "node:path";
import { failure, hasCode, Permanent } from "./errors.js";
import { PIECE_BYTES, STORE_WAIT_MS } from "./files.js";
import type { Call } from "./session.js";
import type { Answer, Attachment } from "./types.js";

const MAX_FILES = 1000;
const STARTS = 3; // How often a file's upload may begin, if the node has forgotten the earlier pieces.

type LocalFile = { name: string; path: string; stats: Stats };
type SendPiece = (call: Call) => Promise<Answer>;

/** A file gets its base name, and a directory's files stand below its name. */
export async function uploadPaths(send: SendPiece, paths: readonly string[]): Promise<Attachment[]> {
  const found: LocalFile[] = [];
  for (const path of paths) {
    const root = await realpath(path);
    const before = found.length;
    await find(found, root, root, basename(resolve(path)));
    if (found.length === before) throw failure("bad_request", `the directory ${path} has no files`, "leave it out");
  }
  return uploadAll(send, found);
}

/** Uploads a job's output directory. If the board can never take its files, another run cannot help, so the error parks the item. */
export async function uploadOutputs(send: SendPiece, directory: string): Promise<Attachment[]> {
  if (!existsSync(directory)) return []; // The job has removed it.
  try {
    const found: LocalFile[] = [];
    const root = await realpath(directory);
    await find(found, root, root, "");
    return await uploadAll(send, found);
  } catch (cause) {
    if (!hasCode(cause, "too_large", "bad_request", "bad_path", "not_active")) throw cause;
    throw new Permanent(`the files in job.outputDir cannot be stored: ${cause.message}`, { cause });
  }
}

export async function hasFiles(directory: string | undefined): Promise<boolean> {
  if (!directory || !existsSync(directory)) return false;
  return (await readdir(directory, { recursive: true, withFileTypes: true })).some((entry) => !entry.isDirectory());
}

/** Adds the file at `path`, or all files below it, to `found` under `name`. A link must lead to a file within `root`. */
async function find(found: LocalFile[], root: string, path: string, name: string): Promise<void> {
  if ((await lstat(path)).isDirectory()) {
    for (const child of (await readdir(path)).sort()) await find(found, root, join(path, child), name ? `${name}/${child}` : child);
    return;
  }
  const target = await realpath(path).catch(() => "");
  const isInside = target === root || target.startsWith(root + sep);
  const stats = isInside ? await stat(target) : undefined;
  if (!stats?.isFile()) {
    throw failure(
      "bad_request",
      `${name} is neither a file nor a link to a file in its directory`,
      "remove it, or put a copy in its place",
    );
  }
  if (found.some((other) => other.name === name)) throw failure("bad_request", `two files are named ${name}`, "upload their directories");
  if (found.length === MAX_FILES) throw failure("too_large", `there are more than ${MAX_FILES} files`, "put them into an archive");
  found.push({ name, path: target, stats });
}

async function uploadAll(send: SendPiece, files: LocalFile[]): Promise<Attachment[]> {
  const uploaded: Attachment[] = [];
  for (const file of files) uploaded.push(await upload(send, file, STARTS));
  return uploaded;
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
  const isExecutable = answer.takes_executable && isProgram;
  return isExecutable ? { ...answer.attachment, executable: true } : answer.attachment;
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
