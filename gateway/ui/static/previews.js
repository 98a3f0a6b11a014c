// Inputs, results and errors, short enough for a row of a list.
import { parse } from "./api.js";
import { bytes, visible } from "./format.js";
import { html, markBadge } from "./widgets.js";

/**
 * Splits the lines of a command's output, which raftboard work joins with bars. A stream that has bars of its own gets broken bars.
 * @param {string} error
 */
export function unfolded(error) {
  if (!/the command ended with|exceeded its time limit of /.test(error)) return error;
  const streams = error.split(/ \| (?=stdout: )/);
  return streams.flatMap((stream) => stream.replace(/ ¦$/, "").split(stream.includes(" ¦") ? " ¦ " : " | ")).join("\n");
}

/** The line that the node has picked from a reason. It sends none if that is the whole reason. @param {{reason?: string, reason_line?: string}} [of] */
export const reasonLine = (of) => visible(of?.reason_line ?? of?.reason);

/** Like `reasonLine`. @param {{last_error?: string, last_error_line?: string}} of */
export const lastErrorLine = (of) => visible(of.last_error_line ?? of.last_error);

/** Parses a preview, which may end in the middle of a string or an object. @param {Preview} preview @returns {unknown} */
function parsePreview({ text, truncated }) {
  for (const end of truncated ? ['"', '"}', "}"] : [""]) {
    try {
      return parse(text + end);
    } catch {
      // Another ending may fit.
    }
  }
  return text;
}

/** @param {unknown} value */
const compact = (value) => html`<bdi>${visible(typeof value === "string" ? value : JSON.stringify(value))}</bdi>`;

/** Shows a value without the quotes and braces of JSON's outer level. @param {Preview} [preview] */
export function previewOf(preview) {
  if (!preview) return undefined;
  if (preview.gone) return "The board no longer keeps it.";
  if (preview.withheld) return "Your token may not read it.";
  const value = parsePreview(preview);
  const mark = markBadge(preview);
  const members = value && Object.getPrototypeOf(value) === Object.prototype ? Object.entries(value) : [];
  const shown = members.length ? members.map(([name, member]) => html`<i>${visible(name)}:</i> ${compact(member)}${" "}`) : compact(value);
  return html`<span class="preview">${mark}${mark && " "}${shown}${preview.truncated && `… (${bytes(preview.bytes)})`}</span>`;
}

/** @param {Matches} found */
const signature = ({ matches }) =>
  matches.map(({ key, version, claim }) => [key, version, claim?.generation, claim?.status, claim?.standing]).join();

/**
 * Whether a record may have been marked as wrong or erased since `rev`. That changes rows that otherwise stay the same.
 * @param {Get} get @param {number} rev @param {string[]} [keys]
 */
const mayBeInvalidatedAfter = (get, rev, keys) =>
  get("events", { pattern: keys, kind: ["invalidate", "erase"], from_rev: rev + 1, limit: 1 }).then(
    ({ events }) => events.length > 0,
    () => true, // the board may no longer have those events
  );

/**
 * Searches with previews. The board records a read of each result and value shown, and that record is itself a change of the board,
 * so this asks for the previews again only when the rows or their warnings may be different.
 * `keys` are the patterns to which the user's token is limited, if any.
 * @param {Get} get @param {Params} query @param {Matches} [previous] @param {string[]} [keys] @returns {Promise<Matches>}
 */
export async function searchWithPreviews(get, query, previous, keys) {
  // Items of any status but these have no result, so their previews can be read each time.
  const mayHaveResults = !query.status || query.status === "done" || query.status === "outdated";
  if (!previous || !mayHaveResults) return get("search", { ...query, count: true, previews: true });
  /** @type {Matches} */
  const found = await get("search", { ...query, count: true });
  const changed =
    signature(found) !== signature(previous) || (found.rev !== previous.rev && (await mayBeInvalidatedAfter(get, previous.rev ?? 0, keys)));
  if (changed) return { ...(await get("search", { ...query, previews: true })), total: found.total };
  const matches = found.matches.map((match, i) => {
    const { input, result, value } = previous.matches[i];
    return { ...match, input, result, value };
  });
  return { ...found, matches };
}

/**
 * Reduces the line of an error to the part that the failures of one outage share, by leaving out ids and numbers. An HTTP status stays.
 * @param {string} [line]
 */
export const gist = (line = "") => line.replace(/\b(?![45]\d\d\b(?! ?ms))(?:req_|[\w.-]*\d)[\w.-]*/g, "");
