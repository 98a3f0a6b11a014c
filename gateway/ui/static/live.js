// The session that all screens share, and the hooks that keep a screen up to date.
// A hidden browser tab loads only the counts that its title shows.
import { asProblem, queryString, reader, urlOf, watch } from "./api.js";
import { costOf, restAfter } from "./pace.js";
import { currentRoute } from "./route.js";
import { useContext, useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { createContext } from "./third_party/preact.js";

export const SessionContext = createContext(/** @type {Session} */ ({}));
export const useSession = () => useContext(SessionContext);

/** Whether the board is known to have its work queue turned on. @param {Pick<Session, "counts">} session */
export const hasWorkQueue = ({ counts }) => counts?.without.includes("lease") === false;

/** @param {Queue} queue */
export const unfinishedCount = ({ ready = 0, held = 0, delayed = 0, blocked = 0 }) => ready + held + delayed + blocked;

/**
 * The pattern for examples and defaults: the token's scope, or the queue with the most work left, or else the one that has had most.
 * @param {Pick<Session, "counts" | "scope">} session
 */
export function mainQueue({ counts, scope }) {
  /** @param {Queue} queue */
  const ended = ({ done = 0, parked = 0, cancelled = 0 }) => done + parked + cancelled;
  const [busiest] = counts?.queues.toSorted((a, b) => unfinishedCount(b) - unfinishedCount(a) || ended(b) - ended(a)) ?? [];
  return scope ?? busiest?.pattern ?? "";
}

/**
 * A signed-in user has a stored credential. The exception is a node's certificate, which has the reserved name "operator".
 * @param {Pick<Session, "me">} session
 */
export const isAuthenticated = ({ me }) => Boolean(me?.credential) || me?.principal === "operator";

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Counts an event of the window, and renders again on each. @param {string} type */
export function useWindowEvent(type) {
  const [count, setCount] = useState(0);
  useLayoutEffect(() => {
    const bump = () => setCount((n) => n + 1);
    addEventListener(type, bump);
    return () => removeEventListener(type, bump);
  }, [type]);
  return count;
}

export const refreshAll = () => dispatchEvent(new Event("refresh"));

/** Makes the screen start afresh. After a mere refresh, a card would keep its old text if that can no longer be read. */
export const forgetAll = () => dispatchEvent(new Event("forget"));

/** @param {(signal: AbortSignal) => Promise<unknown>} task @param {unknown[]} inputs */
function useRepeat(task, inputs, evenIfHidden = false) {
  const visibility = useWindowEvent("visibilitychange");
  // A plain effect waits for the next frame, which adds up on a screen whose loads depend on each other.
  useLayoutEffect(() => {
    const stop = new AbortController();
    (async () => {
      while (!stop.signal.aborted && (evenIfHidden || !document.hidden)) await task(stop.signal);
    })();
    return () => stop.abort();
  }, [visibility, ...inputs]);
}

/**
 * Loads data again and again, less often if that costs the node much. After an error it keeps the last data.
 * With `on`, it loads only when `on` has changed. Use that to read the values of keys, because the board records each such read.
 * A constant such as "once" loads only at first, and after `refreshAll`.
 * @template T
 * @param {(get: Get, previous?: T) => Promise<T>} load
 * @param {unknown[]} inputs What is loaded. A change discards the data.
 * @param {{on?: unknown, everyMs?: number, hiddenEveryMs?: number}} options
 * @returns {Loaded<T>}
 */
export function useLive(load, inputs, { on, everyMs = 1000, hiddenEveryMs } = {}) {
  const { board } = currentRoute();
  const id = JSON.stringify([board, inputs]);
  const [state, setState] = useState(/** @type {Loaded<T> & {id?: string}} */ ({}));
  const loaded = state.id === id ? state : {};
  const latest = useRef({ load, on, loaded });
  latest.current = { load, on, loaded };
  useRepeat(
    async (signal) => {
      const { load, on, loaded } = latest.current;
      let costMs = 0;
      const get = reader(board, [signal], (response) => {
        costMs += costOf(response);
      });
      /** @type {Loaded<T>} */
      const next = await load(get, loaded.data).then(
        (data) => ({ data }),
        (error) => ({ data: loaded.data, error: asProblem(error) }),
      );
      if (signal.aborted) return;
      setState({ ...next, id });
      if (document.hidden && hiddenEveryMs) await sleep(hiddenEveryMs);
      else await sleep(next.error ? 2000 : restAfter(costMs, everyMs));
      // After an error we normally load again. Two errors count as an answer instead: a bad request (400) would fail again,
      // and repeating a one-time search after "too many requests" (429) would keep a busy node busy.
      const isTooBusy = on === "once" && next.error?.status === 429;
      const answered = !next.error || next.error.status === 400 || isTooBusy;
      const waitsForChange = answered && on !== undefined;
      while (waitsForChange && on === latest.current.on && !signal.aborted) await sleep(200);
    },
    [id, useWindowEvent("refresh")],
    Boolean(hiddenEveryMs),
  );
  return loaded;
}

/** Returns a number that rises when matching events happen. A screen uses at most one such stream. @param {Params} filter */
export function useChanges(filter) {
  const [count, setCount] = useState(0);
  const url = urlOf(currentRoute().board, "events") + queryString(filter);
  useRepeat(
    async (signal) => {
      // Errors are ignored, because the page's other requests report an outage. No event is missed either:
      // opening the stream again counts as a change.
      await watch(url, signal, () => setCount((n) => n + 1)).catch(() => {});
      await sleep(3000);
    },
    [url],
  );
  return count;
}

/**
 * Reads all pages of a listing.
 * @template T @param {Get} get @param {string} path @param {string} member @param {Params} [params] @returns {Promise<T[]>}
 */
export async function allPages(get, path, member, params) {
  const rows = [];
  let after;
  do {
    /** @type {Record<string, T[]> & {next?: string}} */
    const page = await get(path, { ...params, after });
    rows.push(...page[member]);
    after = page.next;
  } while (after);
  return rows;
}
