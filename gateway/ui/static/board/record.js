// One record in full: a version of a key, a message or a shared file. Its trace lists what it cites and what cites it.
import { eraseAction } from "../actions/erase.js";
import { mistake } from "../actions/fields.js";
import { invalidateAction } from "../actions/invalidate.js";
import { fileList } from "../attachments.js";
import { number, shortRef, visible } from "../format.js";
import { useLive, useSession } from "../live.js";
import { href, hrefOfMessage, hrefOfRef } from "../route.js";
import { guardedByKey } from "../standing.js";
import { h } from "../third_party/preact.js";
import { age, badge, card, empty, html, markBadge, refLink, show, valueBlock, warnings } from "../widgets.js";
import { anyMatches } from "./keys.js";
import { hrefHere, recordLink, useFocusOn } from "./parts.js";
import { hrefInTopic } from "./topics.js";

/** @param {Get} get @param {string} ref @returns {Promise<Opened>} */
async function readMessage(get, ref) {
  /** @type {Answer<"resolveCitation">} */
  const { message: m } = await get(`transcript/citations/${ref.slice("msg:".length)}`, { raw: true });
  if (!m) throw mistake(`the board does not have ${ref}`, "search for its words, which a digest may have");
  const note =
    (m.superseded_by && `msg:${m.superseded_by} supersedes it.`) ||
    (m.archived_by ? `It is archived, and msg:${m.archived_by} is its digest.` : "");
  return { ...m, ref, author: m.author.id, value: m.content, note, home: ["Open its thread", hrefOfMessage(m.sequence)] };
}

/** @param {Get} get @param {string} ref @returns {Promise<Opened>} */
async function readFile(get, ref) {
  /** @type {Trace} */
  const { record } = await get("trace", { ref, limit: 1 }); // it finds the version, if `ref` has none
  const exact = `${record.key}@${record.version}`;
  return { ...(await readVersion(get, exact)), ref: exact, home: ["Open it under Files", hrefOfRef(exact)] };
}

/** @param {Get} get @param {string} ref @returns {Promise<Entry>} */
const readVersion = (get, ref) =>
  get(`keys/${ref}`).catch((error) => {
    if (error.status !== 404 || !ref.includes("@")) throw error;
    throw mistake(`the board no longer keeps ${shortRef(ref)}, or never had it`, error.body.hint);
  });

/**
 * Loads the record that `ref` refers to. `spaces` has the patterns of the append namespaces, whose keys are shown as topics.
 * @param {Get} get @param {string} ref @param {string[]} spaces @returns {Promise<Opened>}
 */
async function readRecord(get, ref, spaces) {
  if (ref.startsWith("msg:")) return readMessage(get, ref);
  if (ref.startsWith("file:")) return readFile(get, ref);
  const e = await readVersion(get, ref);
  const exact = `${e.key}@${e.version}`;
  const key = e.for_claim?.key ?? e.key;
  if (anyMatches(spaces, e.key)) return { ...e, ref: exact, item: e.for_claim?.key, home: ["Open its topic", await hrefInTopic(get, e)] };
  return { ...e, ref: exact, item: key, home: [`Open ${key}`, href("item", { key })] };
}

/**
 * A row of a trace tells whether its record is invalidated, but not whether it rests on an invalidated record. So if the traced
 * record is in doubt, this flags each row that cites it.
 * @param {TraceRow} row @param {Mark} traced
 */
function citation({ ref, cites_it, distance, gone, author, invalidated }, traced) {
  const flagged = cites_it && (traced.invalidated || traced.rests_on_invalidated);
  const opensHere = author && !/^(phase|lease):/.test(ref); // these have screens of their own
  const about = [author, gone && "no longer kept", distance > 1 && `${distance} steps`].filter(Boolean);
  return html`<li key=${ref}>${opensHere ? recordLink(shortRef(ref)) : refLink(shortRef(ref))}<small>${about.join(" · ")}</small>
    ${markBadge({ invalidated }) || (flagged && badge("flagged"))}</li>`;
}

/** @param {{name: string}} props */
function Citations({ name }) {
  const { params, counts } = useSession();
  const { links } = params;
  /** @type {Loaded<Trace>} */
  const trace = useLive((get) => get("trace", { ref: name, after: links }), [name, links], { on: counts?.rev, everyMs: 2000 });
  return show(trace, ({ record, rows, next, truncated }) => {
    const paged = Boolean(links || next);
    const ways = ["Cites", "Cited by"].map((title) => {
      const found = rows.filter((row) => row.cites_it === (title === "Cited by"));
      return html`<article><h3>${title} ${found.length ? number(found.length) : "nothing"}${paged && " on this page"}</h3>
        ${found.length > 0 && html`<ul>${found.map((row) => citation(row, record))}</ul>`}</article>`;
    });
    return html`${ways}${truncated && empty("The trace stops at the nearest records. Open one of them to go further.")}
      ${paged && html`<footer>${links && html`<a href=${hrefHere({ links: "" })}>First citations</a>`}${next && html`<a href=${hrefHere({ links: next })}>More citations</a>`}</footer>`}`;
  });
}

/** Lists only what the record cites, because the node traces nothing for a token that is limited to some keys. @param {Opened} record */
const ownCitations = ({ cites }) => html`<article>
  <h3>Cites ${cites?.length ?? "nothing"}</h3>
  ${cites && html`<ul>${cites.map((ref) => html`<li>${ref.startsWith("kv:") ? recordLink(shortRef(ref)) : refLink(ref)}</li>`)}</ul>`}
  <small>To see what cites this record or to invalidate it, sign in with a token for the whole board.</small>
</article>`;

/** A shared file is erased only with all its versions. @param {Opened} record */
const erasable = ({ ref }) => (ref.startsWith("file:") ? ref.replace(/@\d+$/, "") : ref);

/** Gives the focus back to the link that opened the record. */
const focusOpener = () => /** @type {HTMLElement | null} */ (document.querySelector("main .key[aria-current=true]"))?.focus();

/** @param {{name: string, spaces: string[], invalidations: number}} props */
export function RecordCard({ name, spaces, invalidations }) {
  const session = useSession();
  const read = useLive((get) => readRecord(get, name, spaces), [name], { on: invalidations });
  const isGone = [400, 404, 410].includes(read.error?.status ?? 0); // it may have been erased, so its text must not stay on the screen
  const loaded = isGone ? { error: read.error } : read;
  /** @param {Opened} record */
  const content = ({ ref, value, attachments, item }) => {
    const all = [valueBlock(value), fileList(ref, attachments)];
    return item ? guardedByKey(item, ref, all) : all;
  };
  /** @param {Opened} record */
  const body = (record) => html`<article class=${typeof record.value === "string" && !name.startsWith("file:") ? "words" : ""}>
      <small>${record.author} · ${age(record.time)}${record.source && html` · from <bdi>${visible(record.source)}</bdi>`}</small>
      ${warnings(record)}${record.note && html`<p class="notice warn">${record.note}</p>`}
      ${record.summary && html`<b>${visible(record.summary)}</b>`}
      ${content(record)}
      <div class="toolbar"><a href=${record.home[1]}>${record.home[0]}</a>${invalidateAction(record, session)}${eraseAction(erasable(record), session)}</div>
    </article>
    ${session.scope ? ownCitations(record) : h(Citations, { name: record.ref })}`;
  return html`<div class="record" ref=${useFocusOn(name)}>${card(
    visible(loaded.data?.ref ?? name),
    show(loaded, body),
    html`<a href=${hrefHere({ ref: "", links: "" })} onClick=${focusOpener}>Close</a>`,
  )}</div>`;
}
