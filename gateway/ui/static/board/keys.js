// Listing the keys of several namespaces, and reading their values no more often than they change.
import { useLive, useSession } from "../live.js";

/**
 * Whether one segment of a pattern matches the text. A star in `text` is a character like any other.
 * @param {string} glob @param {string} text
 */
function coversSegment(glob, text) {
  const [first, ...parts] = glob.split("*");
  const last = parts.pop();
  if (last === undefined) return glob === text;
  let at = first.length;
  for (const part of parts) {
    at = text.indexOf(part, at);
    if (at < 0) return false;
    at += part.length;
  }
  return text.startsWith(first) && text.slice(at).endsWith(last);
}

/**
 * Intersects two patterns. It returns a list of one pattern for the keys that both match, or an empty list if there are none.
 * Where two segments have stars and neither covers the other, it takes that of `limit`. So the result always lies within `limit`,
 * but may match more than `pattern`.
 * @param {string} pattern @returns {string[]}
 */
export function narrowed(pattern, limit = "**") {
  const [ours, theirs] = [pattern.split("/"), limit.split("/")];
  const both = [];
  for (const [i, a] of ours.slice(0, theirs.length).entries()) {
    const b = theirs[i];
    if (a === "**" || b === "**") return [[...both, ...(a === "**" ? theirs : ours).slice(i)].join("/")];
    if (coversSegment(b, a)) both.push(a);
    else if (coversSegment(a, b) || (a.includes("*") && b.includes("*"))) both.push(b);
    else return [];
  }
  return ours.length === theirs.length ? [both.join("/")] : [];
}

/** @param {string[]} patterns @param {string} key */
export const anyMatches = (patterns, key) => patterns.some((pattern) => narrowed(pattern, key).length > 0);

/**
 * Merges the listings of some patterns into one page.
 * @param {Get} get @param {string[]} patterns @param {number} limit @returns {Promise<KeyPage>}
 */
export async function listKeys(get, patterns, limit, after = "") {
  /** @type {KeyPage[]} */
  const pages = await Promise.all([...new Set(patterns)].map((pattern) => get("keys", { pattern, limit, after })));
  const byKey = new Map(pages.flatMap((page) => page.keys.map((row) => [row.key, row])));
  const rows = [...byKey.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  // The page ends at the earliest key at which a listing was cut short. Otherwise the next page would skip the rest of that
  // listing.
  const ends = pages.flatMap((page) => page.next ?? []);
  if (rows.length > limit) ends.push(rows[limit - 1].key); // the merged rows are cut short too
  const [next] = ends.sort();
  return { keys: rows.filter((row) => !next || row.key <= next), next };
}

/**
 * Loads a page of a key's versions. The board records each read of a value as a change, so loading on every change would never stop.
 * This loads only when the key's row in a listing or `invalidations` has changed. That is the number of invalidations seen so far.
 * @param {string} key @param {Params} page @param {number} invalidations
 * @returns {Loaded<{stamp: string, count?: number, versions: Entry[], has_more?: boolean}>}
 */
export const useVersions = (key, page, invalidations) =>
  useLive(
    async (get, previous) => {
      const [row] = (await listKeys(get, [key], 1)).keys;
      const stamp = JSON.stringify([row, invalidations]);
      if (stamp === previous?.stamp) return previous;
      /** @type {Answer<"getHistory", "versions">} */
      const history = row ? await get(`history/${key}`, page) : { versions: [] };
      return { ...history, stamp, count: row?.count };
    },
    [key, page],
    { on: `${useSession().counts?.rev} ${invalidations}` },
  );
