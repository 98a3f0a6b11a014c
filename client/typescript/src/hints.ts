// Rewrites the hints of refusals. A node's hints name HTTP routes and headers, and the new ones name commands or the calls of this package.
import { hasCode, RaftboardError } from "./errors.js";

/** The example has a placeholder for the job's function. With a working function, it would complete real items if somebody pasted it. */
export const exampleWorker = (pattern: string) => `board.work("${pattern}", yourFunction)`;

export const withHint = (error: RaftboardError, hint: string) => new RaftboardError({ ...error.details, hint });

/** A node of 0.6.0 knows every route and field that the methods of this package use, and an older one refuses some as unknown. */
export function mayBeFromOlderNode(error: unknown): error is RaftboardError {
  if (!hasCode(error, "bad_request")) return false;
  return ["path", "method"].includes(error.details.field) || (error.details.message ?? "").endsWith('" is unknown');
}

/** Throws the error of `answer` again. If the key needs its version, the hint names this package's calls. */
export function rethrowWithVersion(error: unknown): never {
  if (!hasCode(error, "wrong_state") || error.details.field !== "bare_key") throw error;
  const { key } = error.details;
  throw withHint(error, `read it with board.get("${key}"); then answer that version: board.answer("${key}@VERSION", value)`);
}

/** Throws the error of `set` or `post` again, with a hint that names their options. */
export function rethrowWithOptions(error: unknown): never {
  if (!(error instanceof RaftboardError)) throw error;
  const { key, field, version, message = "", hint = "" } = error.details;
  const mutate = `to replace the value, write \`await board.mutate(${key ? `"${key}"` : "key"}, (old) => value)\``;
  if (hasCode(error, "conflict") && hint.includes("accept_identical")) {
    const fresh = key?.includes("/")
      ? `get a new key with \`await board.postTo("${key.replace(/\/[^/]*$/, "")}", value)\``
      : "choose another key";
    throw withHint(error, `${fresh}, or pass { acceptIdentical: true } if ${key} may exist with the same value and options`);
  }
  if (hasCode(error, "conflict") && hint.includes("if_version")) {
    throw withHint(error, `${mutate}, or merge with the current value and pass { ifVersion: ${version ?? 0} }`);
  }
  if (hasCode(error, "bad_request") && field === "if_version") {
    if (message.endsWith("is written once")) throw withHint(error, "leave out ifVersion, and choose another key if this one exists");
    throw withHint(error, `${mutate}, or pass the version that board.get returns as ifVersion`);
  }
  if (hint.includes("POST /append/")) throw withHint(error, `add an entry with \`await board.append("${key}", value)\``);
  if (hasCode(error, "wrong_mode") && ["shared", "single"].includes(field)) {
    throw withHint(error, `this key holds one value, so choose another for a list or a queue; ${mutate}`);
  }
  if (hint.includes("?lease=")) throw withHint(error, "add an item with board.post(key, value), or in its job pass { lease: job.lease }");
  throw error;
}

/** Throws the error of `request` again. If a route for locks has refused, the hint points to `board.lock`. */
export function rethrowWithMethod(error: unknown, path: string): never {
  if (!/^(un)?lock/.test(path) || !hasCode(error, "bad_request", "held")) throw error;
  const method = "board.lock(paths, async () => …) waits for a lock, renews it and releases it";
  throw withHint(error, error.details.hint ? `${method}; with request, ${error.details.hint}` : method);
}

/** Gives the error about a full board or cluster a hint that names commands, since a person must make room. */
export function withCommandsForRoom(error: RaftboardError, board: string): RaftboardError {
  const { field, largest_board: largest } = error.details;
  const stats = (name: string) => `\`raftboard stats --room -b ${name}\` shows what takes the room, and how to remove it`;
  const raise = (limit: string) => `or raise the limit with \`raftboard board settings -b ${board} ${limit}=SIZE\``;
  if (error.code === "limit_attachments") {
    const purge = `save what you need, then remove finished items with \`raftboard purge -b ${board} "**" --state done\``;
    return withHint(error, `${purge}; ${raise("max_board_attachment_bytes")}`);
  }
  if (!["memory_budget", "disk_budget"].includes(field)) return withHint(error, `${stats(board)}; ${raise("max_board_bytes")}`);
  const look = `\`raftboard status\` shows an operator which boards use it${largest ? `; ${stats(largest)}` : ""}`;
  return withHint(error, `${look}; if the nodes have the room, raise the budget with \`raftboard node settings ${field}=SIZE\``);
}

/** Names the method for a pattern, if a method for one key has got one. */
export function withPatternCall(error: RaftboardError, method: string, path: string): RaftboardError {
  const pattern = /^keys\/(.*\*.*)/.exec(path)?.[1];
  const call = method === "DELETE" ? "deleteAll" : "list";
  if (pattern) return withHint(error, `this takes one key, and \`await board.${call}("${pattern}")\` a pattern`);
  if (!error.details.hint?.includes("GET /keys?pattern=")) return error;
  return withHint(error, "this takes one key, and no pattern; board.keys(pattern) lists the keys that match");
}

/** Adds this package's call for the namespace that the node suggests, if it does. */
export function withDeclaration(error: RaftboardError): RaftboardError {
  const { hint, add_namespace: space } = error.details;
  return space ? withHint(error, `${hint}; here, that is \`await board.addNamespace("${space.pattern}", "${space.mode}")\``) : error;
}
