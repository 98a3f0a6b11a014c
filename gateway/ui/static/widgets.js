// The parts that screens are made of.
import { advice } from "./advice.js";
import { element } from "./direction.js";
import { duration, shortRef, valueText, visible } from "./format.js";
import { refreshAll, useSession } from "./live.js";
import { currentRoute, href, hrefOfRef, hrefWith } from "./route.js";
import { drawnFrom, useIsStale } from "./stale.js";
import { useState } from "./third_party/hooks.js";
import htm from "./third_party/htm.js";
import { h } from "./third_party/preact.js";

export const html = htm.bind(element);

export const focusHeading = () => document.querySelector("h1")?.focus();

/** The style sheet's color for each status and kind of event. */
const TONES = Object.entries({
  good: "done complete completed phase_complete healthy leader valid landed usable",
  busy: "held working open claim reclaim in_progress phase_lock lock unread checking",
  warn: "stalled delayed degraded candidate lease_expired expired force_release forced warning superseded paused rests_on_invalidated sources_unknown flagged held_up abandoned dropped rests drains retrying ride-out looping outdated incomplete no_worker",
  bad: "parked park fail failed time_limit conflict persistent_conflict phase_escalate unreachable no_leader invalidated refused fence_rejected asking question backs_off slot_fails down full no_store not_shared wrong_store timed_out wrong_person missing",
  pending: "blocked waiting sleeping waited expected",
  withdrawn: "cancelled cancel revoked erase",
});

/** @param {string} word */
export const toneOf = (word) => TONES.find(([, words]) => words.split(" ").includes(word.replace(" ", "_")))?.[0] ?? "plain";

/** @param {string} word */
export const badge = (word) => html`<span class="badge ${toneOf(word)}">${word.replaceAll("_", " ")}</span>`;

/** A badge for each word whose value is set. @param {Record<string, unknown>} flags */
export const flagBadges = (flags) => Object.entries(flags).map(([word, isSet]) => isSet && badge(word));

/** @param {string} [ref] @param {number | false} [version] The version to open, if `ref` has none. */
export const refLink = (ref, version) =>
  ref && html`<a class="key" href=${hrefOfRef(version ? `${ref}@${version}` : ref)}>${visible(ref)}</a>`;

/** Links to the item of a key, or to the items of a pattern. @param {string} name */
export const hrefOfItems = (name) => (name.includes("*") ? href("items", { pattern: name }) : href("item", { key: name }));

/** @param {string} name */
export const itemsLink = (name) => html`<a class="key" href=${hrefOfItems(name)}>${visible(name)}</a>`;

/** @param {string[]} [refs] */
export const refLinks = (refs) => refs?.map((ref) => html`<div>${refLink(ref)}</div>`);

/** @param {unknown} text */
export const empty = (text) => html`<p class="empty">${text}</p>`;

/** @param {string} title @param {unknown} body @param {unknown} [aside] */
export const card = (title, body, aside) => html`<section class="card"><header><h2>${title}</h2>${aside}</header>${body}</section>`;

/** @param {string} label @param {unknown} value @param {unknown} [below] */
export const tile = (label, value, below) => html`<section class="card tile"><h2>${label}</h2><strong>${value}</strong>${below}</section>`;

/** Lists the facts that have a value. @param {Record<string, unknown>} all */
export const facts = (all) =>
  html`<dl>${Object.entries(all).map(([name, value]) => (value || value === 0) && html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;

/** Measures by the node's clock, since the browser's may be wrong. @param {{time: string, suffix: string}} props */
function Age({ time, suffix }) {
  const { counts, offline } = useSession();
  const now = counts && !offline ? Date.parse(counts.time) : Date.now();
  // Without "ago", this is how long something has lasted, and stale data cannot tell whether it still does.
  if (useIsStale() && !suffix) return "an unknown time";
  return html`<time datetime=${time} title=${time}>${duration(now - Date.parse(time))}${suffix}</time>`;
}

/** @param {string} [time] */
export const age = (time, suffix = " ago") => time && h(Age, { time, suffix });

/** @template T @param {T[]} rows @param {(row: T) => unknown} keyOf @param {Column<T>[]} columns @param {unknown} [ifNone] */
export function table(rows, keyOf, columns, ifNone) {
  if (!rows.length) return ifNone && empty(ifNone);
  return html`<table>
    <thead><tr>${columns.map(([heading, , className]) => html`<th scope="col" class=${className}>${heading}</th>`)}</tr></thead>
    <tbody>${rows.map(
      (row) => html`<tr key=${keyOf(row)}>
      ${columns.map(([heading, cell, className]) => html`<td class=${className} data-label=${heading}>${cell(row)}</td>`)}
    </tr>`,
    )}</tbody>
  </table>`;
}

/** @param {import("./api.js").Problem} error */
export const problem = (error) =>
  html`<p class="notice bad" role="alert"><b>${visible(error.message)}</b><span>${advice(error.body)}</span></p>`;

/** Shows nothing during an outage, because the page's banner already reports that. @param {{error: import("./api.js").Problem}} props */
const LoadError = ({ error }) => !useSession().offline && problem(error);

/** @template T @param {Loaded<T>} loaded @param {(data: T) => unknown} render */
export const show = ({ data, error }, render) =>
  html`${error && h(LoadError, { error })}${data ? drawnFrom([{ error }], render(data)) : !error && html`<p class="empty" aria-busy="true">Loading…</p>`}`;

const SHOWN_CHARACTERS = 4000;
const SHOWN_LINES = 60;

/** @param {{text: string}} props */
function LongText({ text }) {
  const [whole, setWhole] = useState(false);
  const start = text.slice(0, SHOWN_CHARACTERS).split("\n", SHOWN_LINES).join("\n");
  const cut = !whole && start.length < text.length;
  return html`<pre>${cut ? `${start}…` : text}</pre>
    ${cut && html`<button type="button" onClick=${() => setWhole(true)}>Show all</button>`}`;
}

/** @param {unknown} value */
export const valueBlock = (value) => h(LongText, { text: valueText(value) });

/** @param {{label: string, text: string, look?: string}} props */
function CopyButton({ label, text, look }) {
  const [outcome, setOutcome] = useState("");
  const copy = () =>
    navigator.clipboard.writeText(text).then(
      () => setOutcome("Copied"),
      () => setOutcome("The browser refused"),
    );
  return html`<button type="button" class=${look} aria-live="polite" onClick=${copy} onBlur=${() => setOutcome("")}>${outcome || label}</button>`;
}

/**
 * Returns no button if the page has no clipboard. Only a page with https or on loopback has one.
 * @param {string} label @param {string} text @param {string} [look]
 */
export const copyButton = (label, text, look) => navigator.clipboard && h(CopyButton, { label, text, look });

/** A record's mark says whether the record, or one that it was made from, no longer stands. @param {Mark} mark */
export function markBadge({ invalidated, rests_on_invalidated, rests_on_unknown, outdated }) {
  if (invalidated) return badge("invalidated");
  if (rests_on_invalidated) return badge("rests_on_invalidated");
  return outdated ? badge("outdated") : rests_on_unknown && badge("sources_unknown");
}

/** @param {Mark} mark */
export const warnings = ({ invalidated, rests_on_invalidated: restsOn, rests_on_unknown: unknown }) => html`
  ${invalidated && html`<p class="notice bad">Invalidated by ${invalidated.by}. ${visible(invalidated.reason)}</p>`}
  ${restsOn && html`<p class="notice warn">This rests on invalidated records: ${restsOn.map(shortRef).join(", ")}</p>`}
  ${unknown && html`<p class="notice warn">The board cannot follow all of its sources, and one may be invalidated.</p>`}`;

/** @param {(form: FormData) => unknown} handle @returns {(event: SubmitEvent) => void} */
export const submitting = (handle) => (event) => {
  event.preventDefault();
  handle(new FormData(/** @type {HTMLFormElement} */ (event.target)));
};

/** @param {{name: string, label: string, example: string, secret: boolean}} props */
function FilterField({ name, label, example, secret }) {
  const applied = useSession().params[name] ?? "";
  const [typed, setTyped] = useState({ applied, text: applied });
  // When the URL's parameter changes, its new value replaces what the user has typed.
  if (typed.applied !== applied) setTyped({ applied, text: applied });
  /** @param {{target: HTMLInputElement}} event */
  const onInput = ({ target }) => setTyped({ applied, text: target.value });
  return html`<label>${label}<input name=${name} value=${typed.text} placeholder=${example} onInput=${onInput} autocapitalize="off"
    autocomplete=${secret ? "off" : undefined} spellcheck=${!secret} /></label>`;
}

/**
 * A form whose fields are parameters of the URL. If a secret is pasted into a field, `redact` keeps it out of the URL.
 * @param {[name: string, label: string, example: string, redact?: (text: string) => string][]} fields
 * @param {Params} [reset] Further parameters of the URL that each search sets.
 */
export function filters(fields, reset) {
  const apply = submitting((form) => {
    const typed = fields.map(([name, , , redact = String]) => [name, redact(String(form.get(name)).trim())]);
    const { params } = currentRoute();
    location.assign(hrefWith({ ...reset, ...Object.fromEntries(typed) }));
    if (typed.every(([name, value]) => value === (params[name] ?? ""))) refreshAll(); // the same search again, so just reload
  });
  return html`<form class="filters" role="search" onSubmit=${apply}>
    ${fields.map(([name, label, example, redact]) => h(FilterField, { name, label, example, secret: Boolean(redact) }))}
    <button class="primary">Search</button>
  </form>`;
}

/** Links that set one parameter. @param {string} name @param {string[]} values @param {string} current */
export const tabs = (name, values, current = "", unset = "all") => html`<nav class="tabs" aria-label=${name}>
  ${values.map((value) => html`<a href=${hrefWith({ [name]: value })} aria-current=${value === current}>${value.replaceAll("_", " ") || unset}</a>`)}
</nav>`;

/** @param {string} label @param {string[]} values @param {string} current @param {(value: string) => unknown} choose */
export function select(label, values, current, choose) {
  /** @param {{target: HTMLSelectElement}} event */
  const onChange = ({ target }) => choose(target.value);
  return html`<label>${label}<select value=${current} onChange=${onChange}>
    ${[...new Set([...values, current])].map((value) => html`<option key=${value} value=${value}>${visible(value)}</option>`)}
  </select></label>`;
}

/**
 * Links to the first page and the next one. The URL's parameter `name` holds a page's cursor, and both links also set those in `keep`.
 * @param {"after" | "before"} name @param {string | undefined} current @param {string | number | false} [next] @param {Params} keep
 */
export function pager(name, current, next, keep = {}) {
  const [first, further] = name === "after" ? ["First page", "Next page"] : ["Newest", "Older"];
  return (
    Boolean(current || next) &&
    html`<footer>
    ${current && html`<a href=${hrefWith(keep)}>${first}</a>`}
    ${Boolean(next) && html`<a href=${hrefWith({ ...keep, [name]: next })}>${further}</a>`}
  </footer>`
  );
}

/** Says that a list is empty. A pattern without a star is one key, although it may be the name of a queue. @param {string} text @param {string} [pattern] */
export function noneFor(text, pattern) {
  if (!pattern || pattern.includes("*")) return text;
  const below = `${pattern.replace(/\/$/, "")}/**`;
  return html`${text} Only the key ${visible(pattern)} was looked at. <a href=${hrefWith({ pattern: below })}>Look at ${visible(below)}</a>`;
}
