// Reads long lists page by page.
import { hasCode } from "./errors.js";
import { withHint } from "./hints.js";
import type { Session } from "./session.js";
import type { Answer, Version } from "./types.js";

/** All pages show one revision. */
export async function* readKeys<Row>(session: Session, pattern: string, values: boolean, signal?: AbortSignal): AsyncGenerator<Row> {
  if (pattern === "*") session.warnSeldom("one level", '"*" matches only the keys without a slash: write "**" for all keys');
  const query: Answer = { [pattern.includes("*") ? "pattern" : "prefix"]: pattern, values, limit: 1000 };
  do {
    const page = await session.send("GET", "keys", { query, signal }).catch((error) => {
      if (!hasCode(error, "compacted")) throw error;
      throw withHint(error, "begin again, and await the whole list before you work on its rows");
    });
    const isEmpty = !page.keys.length && !page.cursor && !query.cursor;
    const isPlainName = /^[^*]*[^*/]$/.test(pattern); // it has no star, and does not end with a slash
    if (isEmpty && isPlainName) {
      session.warnSeldom("part of a name", `no key is at or below ${pattern}: write "${pattern}*" for the names that begin with it`);
    }
    yield* page.keys;
    query.cursor = page.cursor;
  } while (query.cursor);
}

export async function* readNames(session: Session, pattern: string, signal?: AbortSignal): AsyncGenerator<string> {
  for await (const { key } of readKeys<Answer>(session, pattern, false, signal)) yield key;
}

export async function* readHistory<T>(session: Session, key: string, signal?: AbortSignal): AsyncGenerator<Version<T>> {
  const query: Answer = { limit: 500 };
  do {
    const page = await session.send("GET", `history/${key}`, { query, signal }).catch((error) => {
      throw hasCode(error, "not_found") && error.details.key ? withHint(error, "`await board.keys()` shows what is there") : error;
    });
    query.before_version = page.has_more ? page.versions.at(-1).version : undefined;
    yield* page.versions;
  } while (query.before_version);
}
