// Erases records for good, and waits until the nodes have scrubbed their disks.
import { failure, hasCode, isTransient, RaftboardError, UNSCRUBBED } from "./errors.js";
import type { Send } from "./session.js";
import { now } from "./time.js";
import type { Answer, AwaitScrubOptions, Erased, EraseOptions, Scrub, ScrubOptions } from "./types.js";

/** A node erases all that matches within one request, however much that is. */
const ERASING_MS = 600_000;
/** A wait is sent in pieces, so that a node which falls silent costs only one of them. */
const WAIT_PIECE_MS = 5000;
/** The node that is asked waits for the others, and one that is down makes that slow. */
const STATUS_MS = 5000;
const SCRUB_PATH = "/v1/cluster/scrub";

export async function erase(send: Send, named: string | readonly string[], options: EraseOptions): Promise<Erased> {
  const { dryRun, waitMs, backups, signal, idempotencyKey } = options;
  const targets = [named].flat();
  if (!targets.length || targets.some((target) => typeof target !== "string")) {
    const kinds = '"findings/c-17/**", "KEY", "KEY@VERSION", "msg:NUMBER", "file:PATH" or "phase:ID"';
    throw new TypeError(`nothing was erased: give a string or a list of strings such as ${kinds}`);
  }
  if (waitMs !== undefined) checkWait(waitMs);
  const preview = await send("POST", "erase", { body: { targets, dry_run: true }, signal, busyMs: ERASING_MS }).catch((error) => {
    const mayBeErased = idempotencyKey && !dryRun && hasCode(error, "not_found"); // by an earlier call with this key
    if (!mayBeErased) throw error;
  });
  if (dryRun) return preview as Erased;

  const erased = await send("POST", "erase", { body: { targets, backups }, signal, idempotencyKey, busyMs: ERASING_MS });
  // The first answer was lost, and no node can list what has gone since.
  if (erased.replayed && preview) {
    for (const name of ["matches", "citing", "more_citing", "boards"]) erased[name] = preview[name];
    if (!idempotencyKey) delete erased.replayed;
  }
  if (waitMs !== undefined) erased.scrub = await waitForNodes(send, erased.scrub_point, { waitMs, signal }, erased);
  return erased as Erased;
}

export async function scrub(send: Send, { waitMs, backups, signal }: ScrubOptions): Promise<Scrub> {
  if (waitMs !== undefined) checkWait(waitMs);
  const { scrub_point } = await send("POST", SCRUB_PATH, { body: { backups }, signal });
  return waitMs === undefined ? ask(send, scrub_point, { signal }) : waitForNodes(send, scrub_point, { waitMs, signal });
}

export async function awaitScrub(send: Send, point: number, options: AwaitScrubOptions): Promise<Scrub> {
  checkWait(options?.waitMs);
  if (!(Number.isInteger(point) && point > 0)) {
    throw new TypeError("give the scrub_point of an erasure that was no dry run, of a scrub, or of the details of a failed wait");
  }
  return waitForNodes(send, point, options);
}

function checkWait(waitMs: unknown): void {
  if (typeof waitMs === "number" && waitMs >= 0) return;
  throw new TypeError("nothing was done, because waitMs is a number of milliseconds from 0 up: write { waitMs: 120_000 }");
}

function ask(send: Send, scrub_point: number, { waitMs, signal }: Partial<AwaitScrubOptions>): Promise<Scrub> {
  return send("GET", SCRUB_PATH, { query: { scrub_point, wait_ms: waitMs }, waitMs: (waitMs ?? 0) + STATUS_MS, signal }) as Promise<Scrub>;
}

async function waitForNodes(send: Send, point: number, { waitMs, signal }: AwaitScrubOptions, erased?: Answer): Promise<Scrub> {
  const deadline = now() + waitMs;
  while (true) {
    try {
      const leftMs = Math.ceil(Math.max(deadline - now(), 0));
      return await ask(send, point, { waitMs: Math.min(leftMs, WAIT_PIECE_MS), signal });
    } catch (error) {
      if (!(error instanceof RaftboardError)) throw error;
      if (!isTransient(error) || now() >= deadline) throw unscrubbed(error, point, erased);
    }
  }
}

/** The cause may say that nothing was done, which is true only of the wait. */
function unscrubbed({ details: { message, scrub } }: RaftboardError, scrub_point: number, erased?: Answer): RaftboardError {
  const done = erased ? `the count of erased records is ${erased.records}, but ` : "";
  const why = scrub ? message : `no node has said whether the disks are scrubbed: ${message}`;
  const hint = `the nodes go on by themselves; to wait again: \`await board.awaitScrub(${scrub_point}, { waitMs: 120_000 })\``;
  return failure("unavailable", done + why, hint, { field: UNSCRUBBED, scrub_point, scrub, erased });
}
