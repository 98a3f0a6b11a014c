// The attempts at an item, and the log of one of them. Output makes no events, so the page polls for what is new.
import { lastWords, place, sumsList } from "./attempts.js";
import { bytes, duration, period, visible } from "./format.js";
import { useLive, useSession } from "./live.js";
import { unfolded } from "./previews.js";
import { hrefWith } from "./route.js";
import { useLayoutEffect, useRef } from "./third_party/hooks.js";
import { h } from "./third_party/preact.js";
import { suspendedAt } from "./waits.js";
import { badge, card, empty, html, refLink, refLinks, show, valueBlock } from "./widgets.js";

// The page keeps this much of a log. Both limits are above what one answer can hold, so it shows at least all that the board has.
const KEPT_CHARACTERS = 128 * 1024;
const KEPT_PIECES = 1000;

/** @typedef {Logs & {forgotten: number}} Followed `forgotten` counts the pieces that the page has dropped from the start. */

/** @param {Logs} logs */
const shownAttempt = ({ attempts, generation }) => attempts.find((a) => a.generation === generation);

/**
 * Names an attempt by its number, and adds its generation if another attempt has the same number. That happens because
 * a postponed or refunded attempt leaves its number to the next, and because a retry counts from 1 again.
 * @param {AttemptRow} a @param {Logs} logs
 */
function nameOf(a, { attempts }) {
  const shared = attempts.some((other) => other !== a && other.attempt === a.attempt);
  return a.attempt ? `Attempt ${a.attempt}${shared ? ` (generation ${a.generation})` : ""}` : `Generation ${a.generation}`;
}

/** @param {Followed} previous @param {Logs} news @returns {Followed} */
function extended(previous, news) {
  const all = [...previous.pieces, ...news.pieces];
  let characters = 0;
  const lastToGo = all.findLastIndex(({ text }, i) => {
    characters += text.length;
    return characters > KEPT_CHARACTERS || all.length - i > KEPT_PIECES;
  });
  return { ...news, pieces: news.pieces.length ? all.slice(lastToGo + 1) : previous.pieces, forgotten: previous.forgotten + lastToGo + 1 };
}

/**
 * Adds the new output to the log. If the query names no generation, it follows the newest attempt.
 * @param {Get} get @param {Params} query @param {Followed} [previous] @returns {Promise<Followed>}
 */
async function follow(get, query, previous) {
  if (previous) {
    /** @type {Logs} */
    const news = await get("logs", { ...query, from_stdout: previous.next_stdout, from_stderr: previous.next_stderr });
    // Our offsets are valid only for the same attempt. We compare the start time too, because an item that is
    // posted again after a purge may reuse a generation.
    const same = news.generation === previous.generation && shownAttempt(news)?.began_wall_ms === shownAttempt(previous)?.began_wall_ms;
    if (same) return extended(previous, news);
  }
  return { ...(await get("logs", query)), forgotten: 0 };
}

/** Stays at the end, unless the user has scrolled up to read. @param {{log: Followed}} props */
function Output({ log: { pieces, forgotten } }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  const atEnd = !box.current || box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < 8;
  useLayoutEffect(() => {
    if (atEnd) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [pieces]);
  return html`<pre class="log" ref=${box} role="log" aria-live="off" aria-label="Output" tabindex="0">${pieces.map(
    ({ stdout, dropped, text }, i) => html`<span key=${forgotten + i}>
      ${dropped && html`<mark>The board lacks ${bytes(dropped)} of standard ${stdout ? "output" : "error"} here.</mark>`}${visible(text)}
    </span>`,
  )}</pre>`;
}

/** Says why the log may lack something. @param {Followed} log @param {AttemptRow} attempt @param {string} board */
const gaps = (log, attempt, board) =>
  [
    log.logs_off &&
      html`This board takes no output. An operator turns that on with <code>raftboard board settings keep_logs=1 -b ${board}</code>`,
    log.forgotten > 0 && "The page keeps only the end of a long log.",
    attempt.log_gone && !attempt.shares_key && "If this attempt had a log, the board has dropped it to make room.",
    attempt.log_withheld && "Its log is withheld, because its job may also have run items that your token does not cover.",
    attempt.rejected && "A hook has rejected a part of this log.",
    attempt.stdout_is_result && "Its standard output became the result.",
    attempt.shares_key &&
      (attempt.log_gone
        ? html`Its batch's log is gone: either ${refLink(attempt.shares_key)}, which stored it, was removed, or the board needed the room.`
        : html`It shares the log of its batch with ${refLink(attempt.shares_key)}.`),
  ].filter(Boolean);

/** @param {Followed} log @param {Session} session */
function logCard(log, { board, params }) {
  const attempt = shownAttempt(log);
  const notes = attempt ? gaps(log, attempt, board) : ["The item no longer lists this attempt."];
  const nothing = !notes.length && empty(log.more ? "No output has arrived yet." : "This attempt sent no output.");
  return card(
    attempt ? `Log of ${nameOf(attempt, log).toLowerCase()}` : "Log",
    [log.pieces.length ? h(Output, { key: log.generation, log }) : nothing, notes.map(empty)],
    html`${attempt?.printed_bytes && html`<small>${bytes(attempt.printed_bytes)} printed</small>`}
      ${params.generation && html`<a href=${hrefWith({ generation: "" })}>Follow the newest attempt</a>`}`,
  );
}

/** @param {AttemptRow} a @param {Followed} log @param {Claim} claim */
function attemptEntry(a, log, claim) {
  const earlier = claim.previous?.find(({ generation }) => generation === a.generation);
  return html`<article key=${a.generation}>
    <header>
      <a href=${hrefWith({ generation: a.generation })} aria-current=${a.generation === log.generation}><b>${nameOf(a, log)}</b></a>
      ${badge(suspendedAt(a) ? "waited" : a.stopped ? "requeued" : (a.ended_by ?? "held"))}${a.began_wall_ms && html`<small>ran ${duration(a.ran_ms)}</small>`}
      <small>${period(a.began_wall_ms, earlier?.ended_at, true)}</small>
    </header>
    <p>${a.worker}${a.process && html` on ${place(a.process)}`}</p>
    ${lastWords({ ...a, last_line: undefined })}${sumsList(a.counts)}
    ${a.reason && valueBlock(unfolded(a.reason))}${refLinks(earlier?.partial_refs ?? earlier?.outdated_refs)}
    ${earlier?.input_ref && html`<p>This attempt had the input ${refLink(earlier.input_ref)}, which was edited since.</p>`}
  </article>`;
}

/** Returns the cards for the log and for the list of attempts, once an item has had an attempt. @param {Claim} [claim] */
export function useAttempts(claim) {
  const session = useSession();
  const query = { key: claim?.key, generation: session.params.generation };
  /** @type {Loaded<Followed | undefined>} */
  const loaded = useLive(async (get, previous) => claim && follow(get, query, previous), [query], {
    everyMs: claim?.status === "held" ? 500 : 2000,
  });
  const log = loaded.data?.attempts.length ? loaded.data : undefined;
  const cardOfLog = () => log && logCard(log, session);
  return {
    log: claim && show(loaded, cardOfLog),
    attempts:
      claim &&
      log &&
      card(
        "Attempts",
        log.attempts.map((a) => attemptEntry(a, log, claim)),
        sumsList(log.sums),
      ),
  };
}
