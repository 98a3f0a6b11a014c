// Rewrites the hints of refusals. A node's hints name HTTP routes and headers, and the new ones name commands or the calls of this package.
import { matcher } from "./backlog.js";
import { hasCode, RaftboardError } from "./errors.js";
import type { Answer } from "./types.js";

const MODE_OF_ROUTE: Answer = { append: "append", items: "leased", claims: "leased", queue: "leased", results: "leased", loops: "leased" };

/** The example has a placeholder for the job's function. With a working function, it would complete real items if somebody pasted it. */
export const exampleWorker = (pattern: string) => `board.work("${pattern}", yourFunction)`;

const HASH_OF_URL = 'createHash("sha256").update(url).digest("hex").slice(0, 32)';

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

/** Improves the hint of bad_key. It shows a valid spelling of a key such as Redis's "user:1", or the call that takes a pattern. */
export function withValidKey(error: RaftboardError, method: string, path: string, body?: Answer): RaftboardError {
  const [route, ...segments] = path.split("/");
  const key = route === "items" ? (body?.key ?? body?.to) : segments.join("/");
  if (typeof key !== "string") return error;
  const [beforeUrl, url] = key.split(/[:/]?https?:\/\//);
  if (url !== undefined) {
    return withHint(error, `a key cannot hold a URL, so use node:crypto to write \`"${beforeUrl || "urls"}/" + ${HASH_OF_URL}\``);
  }
  // Colons become slashes, and other forbidden characters become hyphens. An @ stays only before a final version number.
  const legal = key
    .replace(/[:/]+/g, "/")
    .replace(/^\//, "")
    .replace(/@(?!\d+$)|[^\w.*/@-]/g, "-");
  if (legal !== key) return withHint(error, `write "${legal}", because ${error.details.hint}`);
  const pattern = key.endsWith("/") ? `${key}**` : key;
  const calls: Answer = {
    "GET keys": `await board.list("${key}")`,
    "GET history": `await board.list("${key}")`,
    "GET results": `for await (const row of board.results("${pattern}", { waitMs: Infinity })) console.log(row.result)`,
    "DELETE keys": `await board.deleteAll("${pattern}")`,
    "POST items": body?.key && `await board.postTo("${key}", value)`,
  };
  const call = /\*|\/$/.test(key) && calls[`${method} ${route}`];
  return call ? withHint(error, `for a pattern, write \`${call}\``) : error;
}

/**
 * Improves the hint of undeclared_namespace. It shows how to declare the namespace. If the caller gave a queue's bare name
 * where a key or a pattern belongs, it also corrects the call, so that the next try does not fail for that.
 */
export function withDeclaration(error: RaftboardError, board: string, path: string, namespaces?: Answer[]): RaftboardError {
  const { key, add_namespace: suggested } = error.details;
  const route = path.split("/")[0] ?? "";
  const mode = MODE_OF_ROUTE[route] ?? "shared";
  const namesQueue = mode === "leased" && !/[/*]/.test(key);
  const meant = namesQueue ? `${key}/*` : key;
  const reading = `for await (const row of board.results("${meant}")) console.log(row.result)`;
  const calls: Answer = { items: `await board.postTo("${key}", value)`, results: reading, queue: reading };
  const corrected = calls[route] ?? `await ${exampleWorker(meant)}`;
  const correction = `the items of a queue lie below its name, so write \`${corrected}\``;
  if (namesQueue && namespaces?.some((space) => matcher(space.pattern).test(meant))) return withHint(error, correction);

  // Prefer the pattern that the node suggests, unless the node made it for a queue's bare name.
  const pattern = (!namesQueue && suggested?.pattern) || (namespaces ? freePattern(meant, namespaces) : meant);
  const setting = pattern.includes("*") ? `'${pattern}:mode=${mode}'` : `${pattern}:mode=${mode}`;
  const flag = board === "default" ? "" : ` -b ${board}`;
  const call = `await board.addNamespace("${pattern}", "${mode}")`;
  const declare = `an operator declares it with \`${call}\`, or with \`raftboard board settings${flag} ${setting}\``;
  return withHint(error, `${declare}; ${namesQueue ? correction : `\`raftboard schema${flag}\` shows the namespaces`}`);
}

/** Suggests the pattern of a new namespace for the key. It covers the key's siblings too, unless that would overlap a namespace. */
function freePattern(key: string, namespaces: Answer[]): string {
  const [head] = key.split("/");
  if (head === key) return key;
  const related = namespaces.map((space) => space.pattern).filter((pattern) => pattern.startsWith(`${head}/`));
  if (!related.length) return `${head}/**`;
  return related.join() === `${head}/*` ? `${head}/*/**` : key;
}
