// A plan is what a dry run says that an action on items would do. A dialog shows it, and then sends the etags of exactly those items.
// The board leaves alone any that has changed meanwhile.
import { dryRun } from "../api.js";
import { number, visible } from "../format.js";
import { useState } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";

const KEYS_SHOWN = 10;
const KEYS_ADDED = 1000;

/** A cluster that is held below feature level 7 only counts the items. @param {Session} session */
export const canList = ({ cluster }) => !cluster || cluster.level >= 7;

/** @param {Session} session @param {string} route @param {object} request @returns {Promise<Plan>} */
export async function makePlan(session, route, request, list = canList(session)) {
  /** @type {Steered} */
  const { items, ...counts } = await dryRun(session, `items/${route}`, { ...request, list });
  const byEffect = Object.groupBy(items ?? [], (item) => item.effect);
  const listed = (/** @type {string[]} */ ...effects) => effects.flatMap((effect) => byEffect[effect] ?? []);
  // A very long list is cut off, and the action then takes only what is on it.
  return { ...counts, changed: items ? listed("changed").length : counts.changed, isListed: Boolean(items), listed };
}

/** @param {ListedItem[]} items */
export const etagsOf = (items) => Object.fromEntries(items.map(({ key, etag }) => [key, etag]));

/** @param {ListedItem[]} items */
export const keysOf = (items) => items.map(({ key }) => key);

/** The keys are no links, because leaving the screen would close the dialog. @param {{items: {key: string}[]}} props */
function KeyList({ items }) {
  const [shown, setShown] = useState(KEYS_SHOWN);
  const more = items.length - shown;
  return html`<ul class="keys" tabindex=${shown > KEYS_SHOWN ? 0 : undefined}>
    ${items.slice(0, shown).map(({ key }) => html`<li class="key">${visible(key)}</li>`)}
    ${more > 0 && html`<li><button type="button" class="quiet" onClick=${() => setShown(shown + KEYS_ADDED)}>and ${number(more)} more</button></li>`}
  </ul>`;
}

/** @param {{key: string}[]} items */
export const keyList = (items) => items.length > 0 && h(KeyList, { items });

/** @param {string} heading @param {unknown[]} lines */
export const notice = (heading, lines) =>
  lines.length > 0 && html`<p class="notice warn" role="alert"><b>${heading}</b>${lines.map((line) => html`<span>${line}</span>`)}</p>`;

/** Names the children that their job forgets. @param {string} when @param {Plan} plan */
export function childrenPart(when, plan) {
  const children = plan.listed("child");
  return (
    children.length > 0 && [
      html`<p class="notice warn">${when}, so these children are withdrawn, with their descendants:</p>`,
      keyList(children),
    ]
  );
}
