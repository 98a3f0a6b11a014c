// Names a job's calls of postTo, so that the board gives a later attempt the same items instead of new ones.
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setting } from "./access.js";
import { isObject } from "./getters.js";
import { decode, encode } from "./json.js";
import type { Session } from "./session.js";
import { currentStep } from "./steps.js";
import type { Answer, AskOption, Attachment, ChildOption } from "./types.js";

/** For each lease, how often its attempt has made each call. The inner map is keyed by the call's hash. */
const repeats = new Map<string, Map<string, number>>();

const sha256 = (text: string) => createHash("sha256").update(text).digest("hex");

export const forgetCalls = (lease: string) => repeats.delete(lease);

/** The lease of the job that `raftboard work` has started this process for. */
export function inheritedLease(): string | undefined {
  if (setting("LEASE") || !setting("BATCH_ITEM")) return setting("LEASE");
  throw new TypeError(
    "in a batch, name the item that posts, so that a retry posts nothing twice: postTo(queue, value, { lease: item.lease })",
  );
}

const enclosingStep = (lease: string) => currentStep.getStore() ?? (lease === setting("LEASE") ? setting("STEP") : undefined);

/** A question is always a child. */
export function asChildIfAsking<Options extends AskOption & ChildOption>(options: Options): Options {
  if (options.ask === undefined) return options;
  // Without a name, a worker would take the question, and its result would pass for the answer.
  if (typeof options.ask !== "string" || !options.ask) throw new TypeError('ask is the name of a person: write { ask: "ann" }');
  return { ...options, child: true };
}

/** The members that mark posted items as children. They name the enclosing step, because later runs skip a post inside a stored step. */
export const childMembers = (child?: boolean, lease?: string): Answer => (child && lease ? { child, step: enclosingStep(lease) } : {});

/** The name is a hash of the item and its step, and the number of equal calls so far. A later attempt arrives at the same names. */
export function nameCall(session: Session, lease: string, item: Answer): string {
  const isInherited = lease === setting("LEASE");
  const step = enclosingStep(lease) ?? "";
  // A delay, the tickets of files and the order of a list may differ from one attempt to the next.
  const attachments = item.attachments?.map((file: Attachment) => [file.name, file.sha256]).sort();
  const lists = { attachments, needs: [...(item.needs ?? [])].sort(), after: [...(item.after ?? [])].sort() };
  // The round trip through JSON leaves only plain values, whose members can be sorted.
  const call = decode(encode(["ts", step, { ...item, ...lists, delay_ms: undefined }]));
  const hash = sha256(encode(sorted(call)));
  const counts = repeats.get(lease) ?? new Map<string, number>();
  let count = (counts.get(hash) ?? 0) + 1;
  // Several processes may share an inherited lease, so skip the numbers that the others have taken.
  while (isInherited && !reserve(session, `post-${sha256(lease + hash)}-${count}`)) count++;
  repeats.set(lease, counts.set(hash, count));
  return `${hash}-${count}`;
}

/** Returns false if another process of this job has taken the name. They take names by creating files in the job's directory. */
function reserve(session: Session, name: string): boolean {
  try {
    const input = setting("IN");
    if (!input) throw new Error("RAFTBOARD_IN is not set");
    writeFileSync(join(dirname(input), name), "", { flag: "wx" });
  } catch (error) {
    if ((error as Answer).code === "EEXIST") return false;
    session.warnSeldom("posts", `equal posts from several processes of this job make only one item (${error}): let their values differ`);
  }
  return true;
}

function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (!isObject(value)) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sorted(value[name])]));
}
