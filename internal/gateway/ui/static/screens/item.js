import { itemActions } from "../actions/buttons.js";
import { heldBack, holderLink, leaseLeft, reasonOf, statusBadge } from "../claims.js";
import { Dependencies } from "../dependencies.js";
import { eventDetails, KINDS, readTail, withErrors } from "../feed.js";
import { duration, exactDuration, number, visible } from "../format.js";
import { useChanges, useLive, useSession } from "../live.js";
import { unfolded } from "../previews.js";
import { href } from "../route.js";
import { h } from "../third_party/preact.js";
import {
  age,
  badge,
  card,
  empty,
  facts,
  html,
  itemsLink,
  pager,
  refLink,
  refLinks,
  show,
  table,
  toneOf,
  valueBlock,
  warnings,
} from "../widgets.js";

/** @param {Why[]} rows */
export const whyList = (rows) =>
  rows.map(
    (row) => html`<article>
  <header>${badge(row.what)}<b>${visible(row.who)}</b><span>${visible(row.about)}</span></header>
  ${row.command && html`<code>${visible(row.command)}</code>`}
</article>`,
  );

/** @param {Get} get @param {string} key */
async function loadState(get, key) {
  /** @type {[{rows: Why[]}, Matches]} */
  const [why, found] = await Promise.all([get(`why/${key}`), get("search", { pattern: key })]);
  let match = found.matches.at(0);
  if (!match && why.rows.some((row) => ["held", "parked", "cancelled", "done"].includes(row.what))) {
    // A key can be claimed without ever having a value.
    /** @type {{claims: Claim[]}} */
    const { claims } = await get("claims", { pattern: key, state: ["held", "parked", "cancelled", "done"] });
    match = { key, claim: claims[0] };
  }
  // Readers and attempts have cards of their own.
  return { why: why.rows.filter((row) => row.what !== "read" && row.what !== "before"), match };
}

const NAMES_SHOWN = 5;

/** The graph has the rest. @param {string[]} [names] */
const someItems = (names) =>
  names && [
    names.slice(0, NAMES_SHOWN).map((name) => html`<div>${itemsLink(name)}</div>`),
    names.length > NAMES_SHOWN && html`<small>and ${number(names.length - NAMES_SHOWN)} more</small>`,
  ];

/** @param {Retried} retried */
const retriedNote = ({ by, note, result_ref, worker }) => html`<article>
  <header><b>Retried by ${by}</b>${result_ref && html`<span>The earlier result${worker && ` of ${worker}`} is ${refLink(result_ref)}.</span>`}</header>
  ${note && valueBlock(note)}
</article>`;

/** @param {Match} match */
function summary(match) {
  const { claim } = match;
  return card(
    "State",
    [
      facts({
        Status: statusBadge(match),
        "Held back": heldBack(claim),
        "Ready in": claim?.status === "delayed" && duration(claim.free_in_ms ?? 0),
        "Assigned to": claim?.for,
        Holder: holderLink(match),
        "Held for": claim?.status === "held" && age(claim.acquired_at, ""),
        "Lease left": leaseLeft(match),
        "Time limit": claim?.time_limit_ms && exactDuration(claim.time_limit_ms),
        Generation: claim?.generation,
        Attempts: claim?.attempts,
        Priority: claim?.priority,
        Version: match.version,
        Result: refLink(claim?.result_ref),
        Needs: someItems(claim?.needs),
        After: someItems(claim?.after),
        Reason: reasonOf(claim),
      }),
      claim?.retried && retriedNote(claim.retried),
    ],
    itemActions(match),
  );
}

/** @param {Version} v */
const version = (v) => html`<article key=${v.version}>
  <header><b>Version ${v.version}</b><small>${v.author} · ${age(v.time)}</small>
    ${!v.deleted && html`<small><a href=${href("board", { ref: `${v.key}@${v.version}` })}>Trace</a></small>`}</header>
  ${warnings(v)}${v.deleted ? html`<p>Deleted.</p>` : valueBlock(v.value)}${v.cites && facts({ Cites: refLinks(v.cites) })}
</article>`;

/** @param {Attempt} a */
const attempt = (a) => html`<article>
  <header>${badge(a.ended_by)}<b>${a.owner}</b><small>generation ${a.generation} · ${age(a.ended_at)}</small></header>
  ${a.reason && valueBlock(unfolded(a.reason))}${refLinks(a.partial_refs ?? a.outdated_refs)}
  ${a.input_ref && html`<p>This attempt had the input ${refLink(a.input_ref)}, which was edited since.</p>`}
</article>`;

/** @param {import("../feed.js").Tail} tail @param {string} key */
const timeline = ({ events, more, oldestKept }, key) => html`
  <ol class="timeline">${events.map(
    (e) => html`<li class=${toneOf(e.kind)}>
    <b class="word">${e.kind.replaceAll("_", " ")}</b> by ${e.author} <small>${age(e.time)}</small><p>${eventDetails(e)}</p>
  </li>`,
  )}</ol>
  ${
    more
      ? html`<footer><a href=${href("events", { pattern: key })}>Show all events</a></footer>`
      : oldestKept && empty(`The board no longer keeps events before revision ${oldestKept}.`)
  }`;

/** @param {{name: string}} props */
function Readers({ name }) {
  /** @type {Loaded<{readers: Reader[], forgotten?: number}>} */
  const loaded = useLive((get) => get("readers", { ref: name }), [name], { on: useSession().counts?.rev, everyMs: 3000 });
  return card(
    "Readers",
    show(loaded, ({ readers }) =>
      table(
        readers,
        (r) => r.principal,
        [
          ["Reader", (r) => r.principal],
          ["Version", (r) => r.highest_version, "number"],
          ["Last read", (r) => age(r.time), "number"],
        ],
        "Nobody but its author has read this.",
      ),
    ),
    loaded.data?.forgotten && html`<small>and ${loaded.data.forgotten} earlier ones</small>`,
  );
}

export function Item() {
  const {
    params: { key = "", before },
    counts,
    scope,
  } = useSession();
  const filter = { pattern: key, kind: KINDS[""] };
  const state = useLive((get) => loadState(get, key), [key]);
  /** @type {Loaded<{versions: Version[], has_more?: boolean}>} */
  const history = useLive(
    (get) =>
      get(`history/${key}`, { limit: 5, before_version: before }).catch((error) =>
        error.status === 404 ? { versions: [] } : Promise.reject(error),
      ),
    [key, before],
    { on: useChanges(filter) },
  );
  /** @type {Loaded<import("../feed.js").Tail>} */
  const tail = useLive(async (get, previous) => withErrors(get, await readTail(get, filter, counts?.rev ?? 0, previous)), [key], {
    on: counts?.rev,
  });
  return show(
    state,
    ({ why, match }) => html`
    ${match && summary(match)}
    ${match?.claim && h(Dependencies, { key, name: key })}
    <div class="columns">
      <div>
        ${card(
          "Value",
          show(history, ({ versions, has_more }) => [
            versions.length ? versions.map(version) : empty("This key has no value."),
            pager("before", before, has_more && versions.at(-1)?.version),
          ]),
        )}
        ${card("Why", whyList(why))}
        ${match?.claim?.previous && card("Earlier attempts", match.claim.previous.map(attempt))}
      </div>
      <div>
        ${card(
          "Timeline",
          show(tail, (found) => timeline(found, key)),
        )}
        ${!scope && match?.version && html`<${Readers} name=${key} />`}
      </div>
    </div>`,
  );
}
