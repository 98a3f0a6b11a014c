// Names a job's calls of postTo, so that the board gives a later attempt the same items instead of new ones.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setting } from "./access.js";
import type { Attempt } from "./attempt.js";
import { stepOfPost } from "./context.js";
import { failure, hasCode } from "./errors.js";
import { isObject } from "./getters.js";
import { withHint } from "./hints.js";
import { decode, encode } from "./json.js";
import type { Call } from "./session.js";
import type { Answer, AskOption, Attachment, ChildOption } from "./types.js";

/** For each lease, how often its attempt has made each call. The inner map is keyed by the call's hash. */
const repeats = new Map<string, Map<string, number>>();
/** The attempts that run in this process, by their leases. */
const ownLeases = new Map<string, Attempt>();

/** The job that makes a post, by its lease, and the step around the post. A post of no job has neither. */
export type Poster = { lease?: string; step?: string };

const sha256 = (text: string) => createHash("sha256").update(text).digest("hex");

/** Where the processes to which a job has handed its lease count their posts. Python's _workspace.py names it in the same way. */
const leaseDirectory = (lease: string) => join(tmpdir(), `raftboard-lease-${sha256(lease).slice(0, 32)}`);

export const beginCalls = (attempt: Attempt) => ownLeases.set(attempt.lease.grant.lease, attempt);

export const attemptOf = (lease = ""): Attempt | undefined => ownLeases.get(lease);

export function forgetCalls(lease: string): void {
  repeats.delete(lease);
  ownLeases.delete(lease);
}

export async function forgetSharedCalls(lease: string): Promise<void> {
  if (existsSync(leaseDirectory(lease))) await rm(leaseDirectory(lease), { recursive: true, force: true });
}

/** The lease of the job that `raftboard work` has started this process for. */
export function inheritedLease(): string | undefined {
  if (setting("LEASE") || !setting("BATCH_ITEM")) return setting("LEASE");
  throw new TypeError(
    "in a batch, name the item that posts, so that a retry posts nothing twice: postTo(queue, value, { lease: item.lease })",
  );
}

export async function posterWith(lease: string): Promise<Poster> {
  const attempt = attemptOf(lease);
  if (attempt) return { lease, step: await stepOfPost(attempt.lease) };
  return { lease, step: lease === setting("LEASE") ? setting("STEP") : undefined };
}

/** A question is always a child. */
export function asChildIfAsking<Options extends AskOption & ChildOption>(options: Options): Options {
  if (options.ask === undefined) return options;
  // Without a name, a worker would take the question, and its result would pass for the answer.
  if (typeof options.ask !== "string" || !options.ask) throw new TypeError('ask is the name of a person: write { ask: "ann" }');
  return { ...options, child: true };
}

/** The members that mark posted items as children. They name the enclosing step, because later runs skip a post inside a stored step. */
export const childMembers = (child: boolean | undefined, { step }: Poster): Answer => (child ? { child, step } : {});

/** The name is a hash of the item and its step, and the number of equal calls so far. A later attempt arrives at the same names. */
export function nameCall(lease: string, item: Answer, step = ""): string {
  // A delay, the tickets of files and the order of a list may differ from one attempt to the next.
  const attachments = item.attachments?.map((file: Attachment) => [file.name, file.sha256]).sort();
  const lists = { attachments, needs: [...(item.needs ?? [])].sort(), after: [...(item.after ?? [])].sort() };
  // The round trip through JSON leaves only plain values, whose members can be sorted.
  const call = decode(encode(["ts", step, { ...item, ...lists, delay_ms: undefined }]));
  const hash = sha256(encode(sorted(call)));
  const counts = repeats.get(lease) ?? new Map<string, number>();
  let count = (counts.get(hash) ?? 0) + 1;
  const isOwn = ownLeases.has(lease);
  // Several processes may share any other lease, so skip the numbers that they have taken.
  while (!isOwn && !reserve(lease, `post-${sha256(lease + hash)}-${count}`)) count++;
  repeats.set(lease, counts.set(hash, count));
  // Other processes count apart from the one that claimed the lease, so their names must differ from its names.
  return `${hash}-${isOwn || lease === setting("LEASE") ? "" : "shared-"}${count}`;
}

const DIFFERING_RUN =
  "a child that is posted with { name } keeps its first value; for this job, restore the earlier code and retry it, " +
  "or run its children again with `raftboard retry KEY --forget-steps`";

/** Sends a post of items. If it has a name, no other post of the attempt may have that, unless this one fails. */
export async function sendPost<T>(send: (call: Call) => Promise<T>, call: Call, lease?: string, name?: string): Promise<T> {
  const giveBack = lease && name !== undefined ? takeName(lease, name) : undefined;
  for (let request = call; ; request = { ...call, idempotencyKey: undefined }) {
    try {
      return await send(request);
    } catch (error) {
      // The board gives the job's other branches time to repeat their earlier posts. A node holds each such request for a few seconds.
      if (hasCode(error, "wrong_state") && error.details.field === "catching_up") continue;
      giveBack?.();
      throw hasCode(error, "wrong_state") && error.details.field === "differing_run" ? withHint(error, DIFFERING_RUN) : error;
    }
  }
}

/** Returns a function that gives the name back. The command line and Python reserve a name with the same file. */
function takeName(lease: string, name: string): () => void {
  const id = `name-${sha256(lease + name)}`;
  const counts = repeats.get(lease) ?? new Map<string, number>();
  const isOwn = ownLeases.has(lease);
  if (isOwn ? counts.has(id) : !reserve(lease, id)) {
    const message = `this run has used the name ${JSON.stringify(name)} for a child already, so this post would get that child`;
    throw failure("bad_request", message, "give each child its own name; in a loop, put the index into the name", {
      field: "repeated_name",
    });
  }
  if (!isOwn) return () => rmSync(join(sharedDirectory(lease), id), { force: true });
  repeats.set(lease, counts.set(id, 1));
  return () => counts.delete(id);
}

const sharedDirectory = (lease: string) => (lease === setting("LEASE") ? jobDirectory() : madeLeaseDirectory(lease));

/** Returns false if another process of this job has taken the name. They take names by creating files. */
function reserve(lease: string, name: string): boolean {
  const isInherited = lease === setting("LEASE");
  try {
    writeFileSync(join(sharedDirectory(lease), name), "", { flag: "wx" });
    return true;
  } catch (cause) {
    if ((cause as Answer).code === "EEXIST" && (cause as Answer).syscall === "open") return false;
    const where = isInherited ? "the directory above $RAFTBOARD_IN" : "$TMPDIR";
    const fix = 'let this one write there, or pass { lease: "" } to post anew in every attempt';
    throw new Error(`nothing was posted, because the processes of a job count their posts in ${where} (${cause}): ${fix}`, { cause });
  }
}

function jobDirectory(): string {
  const input = setting("IN");
  if (!input) throw new Error("that variable is empty");
  return dirname(input);
}

function madeLeaseDirectory(lease: string): string {
  mkdirSync(leaseDirectory(lease), { recursive: true, mode: 0o700 });
  return leaseDirectory(lease);
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (!isObject(value)) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sorted(value[name])]));
}
