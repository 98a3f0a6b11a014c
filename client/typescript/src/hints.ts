// A node's hints speak of routes and headers. These name the fix for a user of this package.
import { hasCode, RaftboardError } from "./errors.js";
import type { Answer } from "./types.js";

const MODE_OF_ROUTE: Answer = { append: "append", items: "leased", claims: "leased", queue: "leased", results: "leased", loops: "leased" };

const withHint = (error: RaftboardError, hint: string) => new RaftboardError({ ...error.details, hint });

/** Throws the error of `set` or `post` again, with a hint that names their options. */
export function rethrowWithOptions(error: unknown): never {
  if (!(error instanceof RaftboardError)) throw error;
  const { key, field, version, message = "", hint = "" } = error.details;
  const mutate = "use board.mutate(key, (old) => next)";
  if (hint.includes("accept_identical")) {
    throw withHint(error, `choose another key, or pass { acceptIdentical: true } if ${key} may exist with the same value and options`);
  }
  if (hasCode(error, "conflict") && hint.includes("if_version")) {
    throw withHint(error, `${mutate}, or merge with the current value and pass { ifVersion: ${version ?? 0} }`);
  }
  if (hasCode(error, "bad_request") && field === "if_version") {
    if (message.endsWith("is written once")) throw withHint(error, "leave out ifVersion, and choose another key if this one exists");
    throw withHint(error, `${mutate}, or pass the version that board.get returns as ifVersion`);
  }
  if (hint.includes("POST /append/")) throw withHint(error, "add an entry with board.append(key, value)");
  if (hint.includes("?lease=")) throw withHint(error, "add an item with board.post(key, value), or in its job pass { lease: job.lease }");
  throw error;
}

/** Throws the error of `request` again. Who has guessed at the routes of locks is told of the method. */
export function rethrowWithMethod(error: unknown, path: string): never {
  if (!/^(un)?lock/.test(path) || !hasCode(error, "bad_request", "held")) throw error;
  const method = "board.lock(paths, async () => …) waits for a lock, renews it and releases it";
  throw withHint(error, error.details.hint ? `${method}; with request, ${error.details.hint}` : method);
}

/** Names the command that declares the key of a refused request, in the mode that its route needs. */
export function withDeclaration(error: RaftboardError, board: string, path: string, namespaces?: Answer[]): RaftboardError {
  const mode = MODE_OF_ROUTE[path.split("/")[0] ?? ""] ?? "shared";
  const pattern = namespaces ? freePattern(error.details.key, namespaces) : error.details.key;
  const setting = pattern.includes("*") ? `'${pattern}:mode=${mode}'` : `${pattern}:mode=${mode}`;
  const flag = board === "default" ? "" : ` -b ${board}`;
  const declare = `an operator declares it with \`raftboard board settings${flag} ${setting}\``;
  return withHint(error, `${declare}; \`raftboard schema${flag}\` shows the namespaces, where * is one level and ** is all`);
}

/** Covers the key's siblings too, unless that would overlap a namespace. */
function freePattern(key: string, namespaces: Answer[]): string {
  const [head] = key.split("/");
  if (head === key) return key;
  const related = namespaces.map((space) => space.pattern).filter((pattern) => pattern.startsWith(`${head}/`));
  if (!related.length) return `${head}/**`;
  return related.join() === `${head}/*` ? `${head}/*/**` : key;
}
