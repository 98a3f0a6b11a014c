// Downloads attached files, for a job or into a directory of the caller.
import { createHash, randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import { lstat, mkdir, open, rename, rm } from "node:fs/promises";
import { dirname, join, resolve, sep } from "node:path";
import { NameSet } from "./disk-names.js";
import { failure, Permanent } from "./errors.js";
import type { Session } from "./session.js";
import { sideBySide } from "./side-by-side.js";
import type { Attachment } from "./types.js";

export const PIECE_BYTES = 4 << 20;
export const STORE_WAIT_MS = 60_000;

const sizeOf = (file: Attachment) => file.size;

/** `checkReach` throws if the job must not get the files of a prerequisite, or without one those of its input. */
export async function fetchInputs(
  session: Session,
  item: string,
  directory: string,
  signal: AbortSignal,
  checkReach: (prerequisite: string | undefined, ref: string) => Promise<void> | undefined,
): Promise<void> {
  const names = new NameSet(directory);
  let after: string | undefined;
  do {
    const page = await session.send("GET", "attachments", { query: { item, after }, signal });
    for (const { prerequisite, withheld, attachments, ref } of page.rows) {
      if (withheld) throw failure("forbidden", `the files of ${prerequisite ?? item} are withheld`, "use a token whose keys include them");
      await checkReach(prerequisite, ref ?? "");
      const below = prerequisite ? `needs/${prerequisite}/` : "";
      for (const file of attachments) await names.add(below + file.name);
      await sideBySide(attachments, sizeOf, (file) => download(session, ref, file, pathIn(directory, below + file.name), signal));
    }
    after = page.next;
  } while (after);
}

/**
 * Saves the files of a record in a directory, and returns their paths. Somebody else has chosen their names, so this replaces no file
 * and follows no link. A file appears only when it is whole.
 */
export async function saveFiles(session: Session, ref: string, directory: string, signal?: AbortSignal): Promise<string[]> {
  const [row] = (await session.send("GET", "attachments", { query: { ref }, signal })).rows;
  const names = new NameSet(directory);
  const files: Attachment[] = row?.attachments ?? [];
  for (const file of files) await names.add(file.name);
  return sideBySide(files, sizeOf, async (file) => {
    const path = pathIn(directory, file.name);
    if (await isSaved(resolve(directory), path, file)) return path;
    const unfinished = join(dirname(path), `.raftboard-${randomUUID()}`);
    try {
      await download(session, row.ref, file, unfinished, signal);
      await rename(unfinished, path);
    } catch (error) {
      await rm(unfinished, { force: true });
      throw error;
    }
    return path;
  });
}

/** Whether the path already holds this file. It throws if something else is in the file's way. */
async function isSaved(directory: string, path: string, file: Attachment): Promise<boolean> {
  const look = (place: string) => lstat(place).catch(() => undefined);
  const inTheWay = (place: string) => failure("exists", `${place} exists with other content`, "remove it, or use another directory");
  for (let parent = dirname(path); parent !== directory; parent = dirname(parent)) {
    if ((await look(parent))?.isDirectory() === false) throw inTheWay(parent);
  }
  const existing = await look(path);
  if (!existing) return false;
  if (!existing.isFile() || existing.size !== file.size) throw inTheWay(path);
  const hash = createHash("sha256");
  for await (const chunk of createReadStream(path)) hash.update(chunk);
  if (hash.digest("hex") !== file.sha256) throw inTheWay(path);
  return true;
}

export function pathIn(directory: string, name: string): string {
  const path = resolve(directory, name);
  if (path.startsWith(join(resolve(directory), sep)) && !name.split(/[/\\]/).includes("..")) return path;
  throw new Permanent(`${JSON.stringify(name)} is no safe name for a file: attach it under another`);
}

async function download(session: Session, ref: string, file: Attachment, path: string, signal?: AbortSignal): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  // "wx" fails if the path exists, as it does if the disk treats two of the names as one.
  const opened = await open(path, "wx", file.executable ? 0o700 : 0o600);
  const hash = createHash("sha256");
  try {
    for (let offset = 0; offset < file.size; offset += PIECE_BYTES) {
      const headers = { range: `bytes=${offset}-${Math.min(offset + PIECE_BYTES, file.size) - 1}` };
      const call = { query: { ref, name: file.name }, headers, raw: true, waitMs: STORE_WAIT_MS, signal };
      const { bytes } = await session.send("GET", "download", call);
      hash.update(bytes);
      await opened.writeFile(bytes);
    }
  } finally {
    await opened.close();
  }
  if (hash.digest("hex") === file.sha256) return;
  throw failure("attachment_lost", `${file.name} has arrived with another SHA-256`, "run `raftboard attachments check --verify`");
}
