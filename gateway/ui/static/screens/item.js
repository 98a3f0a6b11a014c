// The screen for one item or key: its state, run, waits, log, dependencies, versions, events and readers.
import { itemActions } from "../actions/buttons.js";
import { cancelChildrenAction } from "../actions/cancel.js";
import { eraseAction } from "../actions/erase.js";
import { itemMessageAction } from "../actions/messages.js";
import { askList, asksOf } from "../asked.js";
import { FilesOf, fileList } from "../attachments.js";
import { place, silence } from "../attempts.js";
import { heldBack, holderLink, leaseLeft, reasonOf, statusBadge } from "../claims.js";
import { Dependencies } from "../dependencies.js";
import { eventDetails, KINDS, readTail, withErrors } from "../feed.js";
import { duration, exactDuration, moment, number, plural, shortRef, visible } from "../format.js";
import { changesCard, waitsToLand } from "../landing.js";
import { useChanges, useLive, useSession } from "../live.js";
import { useAttempts } from "../log.js";
import { previewOf } from "../previews.js";
import { retriesText } from "../retries.js";
import { href } from "../route.js";
import { guarded, guardedByKey, standingNotice } from "../standing.js";
import { h } from "../third_party/preact.js";
import { RunCard } from "../tree.js";
import { useWaits, waitSentence, waitStatus } from "../waits.js";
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
  /** @type {[Answer<"explainKey">, Matches]} */
  const [why, found] = await Promise.all([get(`why/${key}`), get("search", { pattern: key })]);
  let match = found.matches.at(0);
  if (!match && why.rows.some((row) => ["held", "parked", "cancelled", "done"].includes(row.what))) {
    // A key can be claimed without ever having a value.
    /** @type {Answer<"listClaims">} */
    const { claims } = await get("claims", { pattern: key, state: ["held", "parked", "cancelled", "done"] });
    match = { key, claim: claims[0] };
  }
  // Readers and attempts have cards of their own, so the rows about them are left out.
  return { why: why.rows.filter((row) => !["read", "before", "runs"].includes(row.what)), landings: why.landings, match };
}

const NAMES_SHOWN = 5;

/** Lists only the first few, because the graph of dependencies shows the rest. @param {string[]} [names] */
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

/** @param {Match} match @param {string[]} [parents] */
function summary(match, parents = []) {
  const { claim } = match;
  // `previous` lists the attempts that have ended.
  const attemptCount = (claim?.previous?.length ?? 0) + (claim?.status === "held" ? 1 : 0);
  return card(
    "State",
    [
      standingNotice(claim),
      facts({
        Status: statusBadge(match),
        "Held back": heldBack(claim),
        "Stuck behind": claim?.held_up_by && !claim.standing && html`an outdated result of ${itemsLink(claim.held_up_by)}`,
        Wait: claim && waitStatus(claim) && waitSentence(claim),
        [parents.length > 1 ? "Parents" : "Parent"]: parents.length > 0 && parents.map((key) => html`<div>${itemsLink(key)}</div>`),
        "Ready in": claim?.status === "delayed" && !waitStatus(claim) && duration(claim.free_in_ms ?? 0),
        [claim?.question ? "Question to" : "Assigned to"]: claim?.for,
        Holder: holderLink(match),
        Host: place(claim?.running?.process),
        [attemptCount > 1 ? "Last began" : "Began"]: moment(claim?.acquired_at),
        Ended: ["done", "parked", "cancelled"].includes(claim?.status ?? "") && moment(claim?.ended_at),
        "Held for": claim?.status === "held" && age(claim.acquired_at, ""),
        Job: !waitsToLand(claim) && silence(claim?.running),
        Progress: visible(claim?.running?.progress),
        Lease: leaseLeft(match),
        "Time limit": claim?.time_limit_ms && exactDuration(claim.time_limit_ms),
        Generation: claim?.generation,
        Attempts: claim?.attempts,
        Retries: retriesText(claim),
        "Sent back": claim?.rounds && plural(claim.rounds.count, "time"),
        Priority: claim?.priority,
        Version: !claim && match.version,
        Result: refLink(claim?.result_ref),
        Needs: someItems(claim?.needs),
        After: someItems(claim?.after),
        Reason: reasonOf(claim),
      }),
      claim?.retried && retriedNote(claim.retried),
    ],
    [claim && itemMessageAction(claim), itemActions(match)],
  );
}

/**
 * Loads a page of the key's versions, and the item with its previews, which say which versions are the input and the result.
 * @param {Get} get @param {string} key @param {string} [before]
 */
async function loadValues(get, key, before) {
  /** @type {[Answer<"getHistory">, Matches]} */
  const [history, { matches }] = await Promise.all([
    get(`history/${key}`, { limit: 5, before_version: before }).catch((error) =>
      error.status === 404 ? { versions: [] } : Promise.reject(error),
    ),
    get("search", { pattern: key, previews: true }),
  ]);
  return { ...history, item: matches.at(0) };
}

/** @param {Version} v */
const refOf = (v) => `${v.key}@${v.version}`;

/** Labels a version as its item's input, result or the like, if the item refers to it. @param {Version} v @param {Match} [item] */
function roleOf(v, item) {
  const { input, result, claim } = item ?? {};
  const earlier = claim?.previous ?? [];
  // If the input that the item ran with is listed as replaced, the key's newest version is the input that a retry would get.
  const editedSince = input?.ref && input.ref === earlier[0]?.input_ref;
  const refsByRole = {
    Result: [result?.ref],
    Input: [input?.ref],
    "Earlier result": [claim?.retried?.result_ref],
    "Earlier input": earlier.map((a) => a.input_ref),
    "Partial work": earlier.flatMap((a) => a.partial_refs ?? a.outdated_refs),
    "Input for a retry": editedSince ? [`${v.key}@${item?.version}`] : [],
  };
  const found = Object.entries(refsByRole).find(([, refs]) => refs.some((ref) => ref && shortRef(ref) === refOf(v)));
  return found?.[0];
}

/** @param {Preview} preview */
const isReadable = ({ gone, withheld }) => !gone && !withheld;

/**
 * Shows a result or an input that is not among the listed versions, because it lies under another key or on another page.
 * @param {string} role @param {Version[]} shown @param {Preview} [preview] @param {Claim} [claim]
 */
const elsewhere = (role, shown, preview, claim) =>
  preview &&
  !shown.some((v) => refOf(v) === preview.ref) &&
  html`<article><header><b>${role}</b><a class="key" href=${preview.ref && href("board", { ref: preview.ref })}>${preview.ref}</a></header>
    ${guarded(claim, preview.ref, [
      html`<span class="clamp tall">${previewOf(preview)}</span>`,
      preview.ref && isReadable(preview) && h(FilesOf, { version: preview.ref }),
    ])}</article>`;

/** A version may be the result of this key's item, or of the item that it was written for. @param {Version} v @param {Claim} [claim] */
function contentOf(v, claim) {
  const content = [valueBlock(v.value), fileList(refOf(v), v.attachments)];
  const item = v.for_claim?.key ?? v.key;
  return item === v.key ? guarded(claim, refOf(v), content) : guardedByKey(item, refOf(v), content);
}

/** @param {Version} v @param {string} [role] @param {Claim} [claim] */
const version = (v, role, claim) => html`<article key=${v.version}>
  <header><b>${role ?? `Version ${v.version}`}</b><small>${role && `@${v.version} · `}${v.author} · ${age(v.time)}</small>
    ${!v.deleted && html`<small><a href=${href("board", { ref: `${v.key}@${v.version}` })}>Trace</a></small>`}</header>
  ${warnings(v)}${v.deleted ? html`<p>${v.erased ? "Erased." : "Deleted."}</p>` : contentOf(v, claim)}
  ${v.cites && facts({ Cites: refLinks(v.cites) })}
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
  /** @type {Loaded<Answer<"listReaders">>} */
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

/** @param {Claim} claim */
const runCard = (claim) => h(RunCard, { claim, actions: ["cancelled", "done"].includes(claim.status) && cancelChildrenAction(claim) });

export function Item() {
  const session = useSession();
  const {
    params: { key = "", before },
    counts,
    scope,
    asks,
  } = session;
  const filter = { pattern: key, kind: KINDS[""] };
  const state = useLive((get) => loadState(get, key), [key]);
  const { log, attempts } = useAttempts(state.data?.match?.claim);
  const waits = useWaits(state.data?.match?.claim);
  const questions = asksOf(key, asks.data);
  const values = useLive((get) => loadValues(get, key, before), [key, before], { on: useChanges(filter) });
  /** @type {Loaded<import("../feed.js").Tail>} */
  const tail = useLive(async (get, previous) => withErrors(get, await readTail(get, filter, counts?.rev ?? 0, previous)), [key], {
    on: counts?.rev,
  });
  // A deleted key matches nothing, but still has its versions.
  const erasable = state.data?.match?.key ?? values.data?.versions.at(0)?.key;
  return show(
    state,
    ({ why, landings, match }) => html`
    ${match && summary(match, waits.parents)}
    ${questions.length > 0 && card("Needs an answer", askList(questions))}
    ${match?.claim && runCard(match.claim)}
    ${waits.cards}
    ${changesCard(landings)}
    ${log}
    ${match?.claim && h(Dependencies, { key, name: key })}
    <div class="columns">
      <div>
        ${card(
          match?.claim ? "Input and result" : "Value",
          show(values, ({ versions, has_more, item }) => [
            elsewhere("Result", versions, item?.result, match?.claim),
            versions.length ? versions.map((v) => version(v, roleOf(v, item), match?.claim)) : empty("This key has no value."),
            elsewhere("Input", versions, item?.input),
            pager("before", before, has_more && versions.at(-1)?.version),
          ]),
          erasable && eraseAction(erasable, session),
        )}
        ${card("Why", whyList(why))}
      </div>
      <div>
        ${attempts}
        ${card(
          "Timeline",
          show(tail, (found) => timeline(found, key)),
        )}
        ${!scope && match?.version && html`<${Readers} name=${key} />`}
      </div>
    </div>`,
  );
}
