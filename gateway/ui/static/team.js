// What the screens about agents share: messages, paths, and what an agent is doing.
import { number, plural, visible, visiblePath } from "./format.js";
import { useLive } from "./live.js";
import { href, hrefOfMessage } from "./route.js";
import { age, flagBadges, html, itemsLink, valueBlock, warnings } from "./widgets.js";

/** The node counts the messages that follow a page only up to this number. */
const MOST_COUNTED = 1000;
const LISTED = 3;
const QUESTIONS_ON_NOW = 5;

/** @type {Letters} */
const NO_LETTERS = { messages: [], more: 0, read_through: 0 };

/** @param {Letters} page */
export const letterCount = ({ messages, more }) => messages.length + more;

/** @param {number} count */
export const countText = (count) => (count >= MOST_COUNTED ? `${number(MOST_COUNTED - 1)}+` : number(count));

/** Loads the open questions and the unread count, for the menu and the page's title. @param {Me} [me] @param {Counts} [counts] */
export function usePending(me, counts) {
  const readsWholeBoard = me && !me.keys;
  const hasTranscript = counts && !counts.without.includes("transcript");
  const readable = Boolean(readsWholeBoard && hasTranscript);
  /** @type {Loaded<Letters>} */
  const questions = useLive(async (get) => (readable ? get("questions", { limit: QUESTIONS_ON_NOW }) : NO_LETTERS), [readable], {
    hiddenEveryMs: 15000,
  });
  // GET /news gives only the count. If we fetched the messages themselves, the board would record a read of each.
  /** @type {Loaded<Answer<"getNews", "unread">>} */
  const news = useLive(async (get) => (readable ? get("news", { after_rev: counts?.rev }) : { unread: 0 }), [readable], { everyMs: 2000 });
  return { questions, asked: questions.data ? letterCount(questions.data) : 0, unread: news.data?.unread ?? 0 };
}

/** @returns {Loaded<Answer<"listAgents", "agents" | "total">>} */
export const useAgents = (wanted = true) =>
  useLive(async (get) => (wanted ? get("who", { limit: 1000 }) : { agents: [], total: 0 }), [wanted], { everyMs: 2000 });

/** @param {string} path */
export const pathLink = (path) => html`<a class="key path" href=${href("locks", { path })}><bdi>${visiblePath(path)}</bdi></a>`;

/** @param {string} name */
export const agentLink = (name) => html`<a href=${href("agents", { name })}>${visible(name)}</a>`;

/**
 * One line such as "Works on a, b". With a `lead` from countLink, it lists only the first names.
 * @param {string} verb @param {string[]} names @param {(name: string) => unknown} link @param {unknown} [lead]
 */
const activity = (verb, names, link, lead) =>
  names.length > 0 &&
  html`<span class="clamp">${verb} ${lead}${names.slice(0, lead ? LISTED : undefined).map((name, i) => [i > 0 && ", ", link(name)])}</span>`;

/**
 * Starts a long list with its count, as in "12 items, such as". The count comes first, because the end of the line may be cut off.
 * @param {number} count @param {string} noun @param {string} link
 */
const countLink = (count, noun, link) => count > LISTED && html`<a href=${link}>${plural(count, noun)}</a>, such as `;

/** @param {Agent} agent */
export const doings = ({ name, items, held, paths, locks, waits_for, waits_for_paths }) => [
  activity("Works on", items, itemsLink, countLink(held, "item", href("items", { holder: name, status: "held" }))),
  activity("Has locked", paths, pathLink, countLink(locks, "path", href("locks", { holder: name }))),
  activity("Waits for", waits_for, itemsLink),
  activity("Waits to lock", waits_for_paths, pathLink),
];

/** The author and text of a message. @param {Letter} letter @param {unknown} [badges] @param {string} [text] */
export const letterParts = (letter, badges, text = letter.text) => html`
  <span class="avatar" aria-hidden="true">${letter.from[0]}</span>
  <header>
    <b>${visible(letter.from)}</b><small>#${letter.message} · ${age(letter.at)}</small>
    ${letter.from_item && html`<small>while on ${itemsLink(letter.from_item)}</small>`}
    ${badges}${flagBadges({ person: letter.person, superseded: letter.superseded_by, archived: letter.archived_by })}
    ${letter.reply_to && html`<a href=${hrefOfMessage(letter.reply_to)}>in reply to #${letter.reply_to}</a>`}
  </header>
  ${warnings(letter)}${valueBlock(text)}`;
