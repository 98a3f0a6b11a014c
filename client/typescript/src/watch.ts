// Follows the board's events by long polls from a cursor, which is valid at every node.
import { hasCode, RaftboardError } from "./errors.js";
import { ARRAY_METHODS, awaitable, generate, refusing } from "./listing.js";
import type { Session } from "./session.js";
import { now } from "./time.js";
import type { Answer, BoardEvent, Watch, WatchOptions } from "./types.js";

const POLL_MS = 20_000;
const NOT_OFFERED = [Symbol.iterator, ...ARRAY_METHODS, "on", "subscribe", "close", "cancel", "stop"];

export function loopAdvice(patterns: unknown): string {
  const loop = `for await (const event of board.watch(${JSON.stringify(patterns) ?? ""})) console.log(event.key, event.value)`;
  return `a watch is read in a loop, which break or the option signal ends: write \`${loop}\``;
}

/** As in a list, a name without a wildcard stands for that key and all below it. A colon names something other than a key. */
function withKeysBelow(pattern: string): string[] {
  if (/[*:]|^\//.test(pattern)) return [pattern];
  return pattern.endsWith("/") ? [`${pattern}**`] : [pattern, `${pattern}/**`];
}

export function watch<T>(session: Session, patterns: string | readonly string[], options: WatchOptions): Watch<T> {
  if (!((options.timeoutMs ?? 0) >= 0)) throw new RangeError("timeoutMs must be 0 or more");
  const feed = new Feed(session, [patterns].flat(), options);
  const firstPage = feed.open();
  session.holdWritesFor(firstPage);
  const events = feed.follow<T>(firstPage);
  const reader = () => refusing(generate(events), NOT_OFFERED, loopAdvice(patterns));
  // The caller may loop over the watch at once, or await it first to be sure that it has begun.
  return awaitable(reader(), () => firstPage.then(reader));
}

class Feed {
  /** The patterns that the requests name, which may add the keys below those that the caller gave. */
  #asked: string[];

  constructor(
    private readonly session: Session,
    private readonly patterns: string[],
    private readonly options: WatchOptions,
  ) {
    this.#asked = patterns.flatMap(withKeysBelow);
  }

  /**
   * Reads the first page, which fixes where the watch begins.
   * It does not wait, because a long poll that broke off would lose the starting point.
   */
  async open(): Promise<Answer> {
    const start = { after_rev: this.options.afterRev, cursor: this.options.cursor };
    const noWait = 0; // A deadline in the past.
    const page = await this.#read(start, noWait).catch((error) => {
      if (!hasCode(error, "forbidden", "bad_request")) throw error;
      // The token may reach only the key itself, or the key may be too long to have others below it.
      this.#asked = this.patterns.flatMap((pattern) => withKeysBelow(pattern).slice(0, 1));
      return this.#read(start, noWait);
    });
    const unmatched = this.patterns.filter((pattern) => withKeysBelow(pattern).every((one) => page.unmatched?.includes(one)));
    if (unmatched.length) this.session.warn(`no namespace of the board matches ${unmatched.join(", ")} yet: check the watch's patterns`);
    return page;
  }

  async *follow<T>(firstPage: Promise<Answer>): AsyncGenerator<BoardEvent<T>> {
    const { signal, timeoutMs = Infinity } = this.options;
    try {
      let page = await firstPage;
      do {
        // Each event gets a cursor of its own. That starts like the page's cursor, with the board's incarnation and a dash.
        const incarnation = page.cursor.slice(0, page.cursor.lastIndexOf("-") + 1);
        for (const event of page.events) {
          signal?.throwIfAborted();
          yield { ...event, cursor: `${incarnation}${event.rev}.${event.sub}` };
        }
        // Poll until a page has events. If none has come within timeoutMs, the watch ends.
        const deadline = now() + timeoutMs;
        do page = await this.#read({ cursor: page.cursor }, deadline);
        while (!page.events.length && now() < deadline);
      } while (page.events.length);
    } catch (error) {
      if (!signal?.aborted) throw error;
    }
  }

  async #read(position: Answer, deadline: number): Promise<Answer> {
    const { kinds: kind, to, values = true, signal } = this.options;
    const waitMs = Math.ceil(Math.max(Math.min(deadline - now(), POLL_MS), 0));
    const query = { pattern: this.#asked, kind, to, values, ...position, wait_ms: waitMs, limit: 1000 };
    try {
      return await this.session.send("GET", "wait", { query, waitMs, signal, persists: () => now() < deadline });
    } catch (error) {
      if (!hasCode(error, "compacted")) throw error;
      const hint = "await a new board.watch(pattern) without cursor and afterRev, and then read the present state with board.list(pattern)";
      throw new RaftboardError({ ...error.details, hint });
    }
  }
}
