// The answer to a ranked search. A search reads the whole board, so it is repeated only when the user asks.
import { mistake } from "../actions/fields.js";
import { inDirectionOf } from "../direction.js";
import { number, plural, visible, visiblePath } from "../format.js";
import { refreshAll, useLive, useSession } from "../live.js";
import { hrefWith } from "../route.js";
import { guardedByKey } from "../standing.js";
import { h } from "../third_party/preact.js";
import { age, badge, card, empty, focusHeading, html, markBadge, pager, show } from "../widgets.js";
import { recordLink } from "./parts.js";

const HITS_SHOWN = 20;
const HITS_EVERY_MS = 10_000; // how often each result is checked for being outdated
const MAX_QUERY_BYTES = 4096;
const TEXT_CHANGES = "set append delete erase invalidate post edit complete reopen message supersede digest archive delivered".split(" ");
const WORD = /([\p{L}\p{M}\p{N}]+)/u;

/** @param {Get} get @param {Record<string, string>} params @returns {Promise<Hits>} */
async function find(get, { text, pattern, after }) {
  // The node has the same limit, but a much longer URL would be dropped before it could say so.
  const size = new TextEncoder().encode(text).length;
  if (size > MAX_QUERY_BYTES) {
    throw mistake(`the query has ${number(size)} bytes, and the limit is ${number(MAX_QUERY_BYTES)}`, "search for its most telling words");
  }
  return get("find", { text, pattern, offset: after, limit: HITS_SHOWN });
}

/**
 * The node does not say which words matched, so this shows those that begin with a word of the query.
 * @param {string} snippet @param {string} query
 */
function highlighted(snippet, query) {
  const words = query
    .toLowerCase()
    .split(WORD)
    .filter((word) => WORD.test(word));
  /** @param {string} part */
  const asked = (part) => words.some((word) => (word.length > 3 ? part.startsWith(word) : part === word));
  const parts = visible(snippet)
    .split(WORD)
    .map((part) => (asked(part.toLowerCase()) ? html`<mark>${part}</mark>` : part));
  return inDirectionOf(snippet, parts);
}

/** @param {Hit} hit @param {string} query */
function snippetOf({ kind, key, ref, summary, snippet }, query) {
  const text = html`${summary && html`<b class="clamp">${highlighted(summary, query)}</b>`}
    <p>${highlighted(snippet, query)}</p>`;
  return kind === "result" ? guardedByKey(key, ref, text, HITS_EVERY_MS) : text;
}

/** @param {Hit} hit @param {string} query */
const hitRow = (hit, query) => html`<article class="finding" key=${hit.ref}>
  <header>${recordLink(hit.ref, hit.kind === "file" ? visiblePath(hit.key) : hit.ref)}
    <small>${hit.kind !== "entry" && `${hit.kind} · `}${hit.author} · ${age(hit.time)}</small>${markBadge(hit)}${hit.superseded && badge("superseded")}</header>
  ${snippetOf(hit, query)}
</article>`;

/**
 * Offers another search once something has been written after `rev`, the revision at which the last search ran.
 * @param {{rev: number}} props
 */
function SearchAgain({ rev }) {
  const { counts, me, params } = useSession();
  const filter = { pattern: params.pattern ?? me?.keys, kind: TEXT_CHANGES, limit: 1 };
  /** @type {Loaded<Answer<"getEvents">>} */
  const { data, error } = useLive(
    // Once a change has been found, this asks no more. Until then, each request goes on where the last one ended.
    async (get, last) =>
      last?.events.length ? last : get("events", { ...filter, ...(last ? { cursor: last.cursor } : { from_rev: rev + 1 }) }),
    [rev, filter],
    { on: counts?.rev },
  );
  const again = () => {
    focusHeading(); // the button is about to vanish
    refreshAll();
  };
  const changed = Boolean(data?.events.length);
  return html`${changed && html`<small>The board has changed.</small>`}
    ${(changed || error) && html`<button type="button" onClick=${again}>Search again</button>`}`;
}

export function HitList() {
  const { text, pattern, after } = useSession().params;
  const found = useLive((get) => find(get, { text, pattern, after }), [text, pattern, after], { on: "once" });
  const skipped = Number(after ?? 0);
  /** @param {Hits} answer */
  const body = ({ hits, total, searched, left_out, unmatched }) => [
    hits.map((hit) => hitRow(hit, text)),
    !total && empty("Nothing has any of these words."),
    total > 0 && unmatched && empty(`These words matched nothing: ${visible(unmatched.join(", "))}.`),
    html`<footer><small role="status">${hits.length > 0 && hits.length < total && `These are hits ${number(skipped + 1)} to ${number(skipped + hits.length)}. `}
      Searched ${plural(searched, "record")}.${left_out.length > 0 && html` <b>Left out: ${left_out.join("; ")}.</b>`}</small></footer>`,
    pager("after", after, skipped + hits.length < total && skipped + hits.length),
  ];
  return card(
    found.data ? plural(found.data.total, "hit") : "Hits",
    show(found, body),
    html`${found.data && h(SearchAgain, { rev: found.data.rev })}<a href=${hrefWith({ text: "", ref: "", links: "" })}>Back to the topics</a>`,
  );
}
