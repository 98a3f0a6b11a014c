// The newest events of a filter. The API reads forwards, so this looks back through windows of revisions.
import { asProblem } from "./api.js";
import { visible } from "./format.js";
import { reasonLine } from "./previews.js";

const PAGE = 100;
const LOOKUPS_AT_ONCE = 10;

const items = "post claim reclaim release force_release lease_expired complete fail reopen park unpark cancel edit queue_set".split(" ");
const writes = "set append delete expire erase invalidate persistent_conflict".split(" ");
const phases = [
  ..."define lock unlock write complete reopen escalate resolve".split(" ").map((kind) => `phase_${kind}`),
  "execution_begin",
];
const messages = "message supersede contested_supersede digest archive".split(" ");
const locks = ["lock", "unlock"];
const triggers = ["trigger_add", "trigger_remove"];
const files = "delivered member_start member_end".split(" ");
const board = "board_create board_set board_close board_fork board_restore compaction".split(" ");

/** @type {Record<string, string[]>} */
export const KINDS = {
  "": [...items, ...writes, ...phases, ...messages, ...locks, ...files, ...triggers, ...board],
  failures: "fail park lease_expired force_release persistent_conflict phase_escalate".split(" "),
  items,
  steering: "cancel edit unpark reopen force_release queue_set".split(" "),
  writes,
  phases,
  messages,
  locks,
  files,
  triggers,
  refusals: ["conflict", "refused", "fence_rejected"],
  reads: ["read"],
  loops: ["loop_open", "loop_close", "loop_end"],
};

/**
 * The newest events up to revision `head`. `more` means that there are older ones.
 * @typedef {{events: BoardEvent[], head: number, more: boolean, oldestKept?: number}} Tail
 */

/**
 * Reads the events of the revisions from `from` to `to`, newest first. If they do not fit on one page, it returns nothing,
 * so that the caller tries a smaller window. A window of one revision cannot shrink, so that is read in pages.
 * @param {Get} get @param {Params} filter @param {number} from @param {number} to
 */
async function readWindow(get, filter, from, to) {
  const found = [];
  for (let start = /** @type {Params} */ ({ from_rev: from }); ;) {
    /** @type {Answer<"getEvents">} */
    const page = await get("events", { ...filter, ...start, limit: 3 * PAGE });
    found.push(...page.events.filter((event) => event.rev <= to));
    if (!page.has_more || page.rev >= to) return found.reverse();
    if (from < to) return undefined;
    start = { cursor: page.cursor };
  }
}

/**
 * Returns about a page of events up to revision `head`, newest first and in whole revisions.
 * @param {Get} get @param {Params} filter @param {number} head @param {Tail} [previous] What need not be read again.
 * @returns {Promise<Tail>}
 */
export async function readTail(get, filter, head, previous) {
  // The revisions above `floor` and up to `to` have yet to be read.
  let floor = previous?.head ?? 0;
  let oldestKept = previous?.oldestKept;
  let to = head;
  const found = [];
  // The window grows while it holds few events, and shrinks when it holds too many.
  for (let width = PAGE; to > floor && found.length < PAGE;) {
    width = Math.min(width, to - floor);
    try {
      const events = await readWindow(get, filter, to - width + 1, to);
      if (events) {
        found.push(...events);
        to -= width;
        width *= 4;
      } else {
        width = Math.ceil(width / 8);
      }
    } catch (error) {
      // If the board has dropped the events of this window, its refusal names the oldest revision that it still has.
      oldestKept = asProblem(error).body.oldest_rev;
      if (!oldestKept) throw error;
      floor = Math.max(floor + 1, oldestKept - 1);
    }
  }
  // If we have read back as far as the previous result, its events follow ours without a gap.
  const joins = to === previous?.head;
  if (joins) found.push(...previous.events);
  // Cut the list after one page, but not within a revision.
  const oldestShown = found[PAGE - 1]?.rev ?? 0;
  const events = found.filter((event) => event.rev >= oldestShown);
  const leavesSomeOut = to > floor || events.length < found.length;
  return { events, head, oldestKept, more: leavesSomeOut || (joins && previous.more) };
}

/** @param {BoardEvent} e */
const lacksError = (e) => (e.kind === "fail" || e.kind === "park") && e.error === undefined;

/**
 * Adds the line of the error to failures. Events do not hold it, so it comes from the attempts that each item still keeps.
 * @param {Get} get @param {Tail} tail @returns {Promise<Tail>}
 */
export async function withErrors(get, tail) {
  const keys = [...new Set(tail.events.filter(lacksError).map((e) => e.key))];
  /** @type {Map<string, Attempt[] | undefined>} */
  const attempts = new Map();
  while (keys.length) {
    /** @type {Matches[]} */
    const pages = await Promise.all(keys.splice(0, LOOKUPS_AT_ONCE).map((pattern) => get("search", { pattern })));
    for (const { key, claim } of pages.flatMap((page) => page.matches)) attempts.set(key, claim?.previous);
  }
  /** @param {BoardEvent} e */
  const errorOf = (e) => reasonLine(attempts.get(e.key ?? "")?.find((a) => a.generation === e.generation));
  return { ...tail, events: tail.events.map((e) => (lacksError(e) ? { ...e, error: errorOf(e) } : e)) };
}

/** @param {BoardEvent} e */
export const eventDetails = (e) =>
  [
    e.error || `${triggers.includes(e.kind) ? "the trigger " : ""}${visible(e.reason)}`,
    e.kind === "edit" && e.to && `for ${e.to}`,
    e.version && `version ${e.version}`,
    e.generation && `generation ${e.generation}`,
    e.holder && e.holder !== e.author && `of ${e.holder}`,
    e.code,
  ]
    .filter(Boolean)
    .join(" · ");
