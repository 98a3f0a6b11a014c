// The list of topics, and the findings of the chosen one. A topic is a key of an append namespace, and a finding is one of its entries.
import { fileList } from "../attachments.js";
import { number, plural, visible } from "../format.js";
import { useLive, useSession } from "../live.js";
import { href } from "../route.js";
import { useRef } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { age, card, empty, html, markBadge, pager, show } from "../widgets.js";
import { anyMatches, listKeys, narrowed, useVersions } from "./keys.js";
import { excerpt, hrefHere, recordLink, useFocusOn } from "./parts.js";

const TOPICS_SHOWN = 100;
const FINDINGS_SHOWN = 20;

/** Links to a finding on a page of its topic that lists it. @param {Get} get @param {Entry} e */
export async function hrefInTopic(get, { key, version }) {
  const [newest] = (await listKeys(get, [key], 1)).keys;
  const isOnFirstPage = !newest || newest.version - version < FINDINGS_SHOWN;
  return href("board", { topic: key, ref: `${key}@${version}`, before: !isOnFirstPage && version + 1 });
}

/** @param {Entry} e */
function finding(e) {
  if (e.erased) return empty(`@${e.version} was erased.`);
  if (e.deleted) return empty(html`${e.author} deleted the findings below ${age(e.time)}.`);
  return html`<article class="finding" key=${e.version}>
    <header>${recordLink(`${e.key}@${e.version}`, `@${e.version}`, { topic: e.key })}
      <small>${e.author} · ${age(e.time)}${e.cites && ` · cites ${e.cites.length}`}</small>${markBadge(e)}</header>
    ${e.summary && html`<b class="clamp"><bdi>${visible(e.summary)}</bdi></b>`}
    <p class="clamp tall">${excerpt(e)}</p>${fileList(`${e.key}@${e.version}`, e.attachments)}
  </article>`;
}

/** @param {{topic: string, invalidations: number}} props */
function Findings({ topic, invalidations }) {
  const { before, after, topic: chosen, ref } = useSession().params;
  const loaded = useVersions(topic, { limit: FINDINGS_SHOWN, before_version: before }, invalidations);
  // The heading takes the focus when the user chooses a topic or a page, unless a record is open, which takes it instead.
  const box = useFocusOn(chosen && `${chosen} ${before}`, !ref);
  return html`<div ref=${box}>${card(
    visible(topic),
    show(loaded, ({ versions, has_more }) => [
      versions.length ? versions.map(finding) : empty("This topic has no findings."),
      pager("before", before, has_more && versions.at(-1)?.version, { topic, after, ref: "" }),
    ]),
    loaded.data?.count && html`<small>${plural(loaded.data.count, "finding")}</small>`,
  )}</div>`;
}

/**
 * Says what to do when no topic is listed. `spaces` has the patterns of all append namespaces, and `patterns` has those parts of
 * them that pass the filter.
 * @param {string[]} spaces @param {string[]} patterns @param {Session} session
 */
function howToStart(spaces, patterns, { board, params, scope }) {
  if (!spaces.length) {
    return empty(html`This board has no append namespace. An operator adds one:${" "}
      <code>raftboard board settings 'findings/*:mode=append' -b ${board}</code>`);
  }
  if (params.pattern || !patterns.length) return empty(`No topic matches ${visible(params.pattern ?? scope)}.`);
  const key = (patterns.find((pattern) => pattern.startsWith("findings/")) ?? patterns[0]).replace(/\*+/g, "api");
  return html`<article>
    <p>Nobody has recorded a finding yet. Agents append what they learn to a topic, and search the board before they start.</p>
    <pre>raftboard append ${key} --text 'The API allows 100 calls a minute.' -b ${board}</pre>
    <p><a href=${href("connect")}>Connect an agent.</a></p>
  </article>`;
}

/** @param {{spaces: string[], invalidations: number}} props */
export function Topics({ spaces, invalidations }) {
  const session = useSession();
  const { pattern = session.scope, after, topic: chosen } = session.params;
  const patterns = spaces.flatMap((space) => narrowed(space, pattern));
  const listing = useLive((get) => listKeys(get, patterns, TOPICS_SHOWN, after), [patterns, after], {
    on: session.counts?.rev,
    everyMs: 2000,
  });
  const rows = listing.data?.keys.filter((row) => anyMatches(spaces, row.key)) ?? [];
  // If the user has chosen no topic, the one that was written last opens by itself. That choice is made only once, so that the
  // topic does not change while somebody reads it.
  const opened = useRef("");
  opened.current ||= rows.toSorted((a, b) => b.rev - a.rev)[0]?.key;
  const topic = chosen ?? opened.current;
  if (!topic && !after && !listing.data?.next) {
    return card(
      "Findings",
      show(listing, () => howToStart(spaces, patterns, session)),
    );
  }
  /** @param {KeyRow} row */
  const link = ({ key, count = 0 }) =>
    html`<a key=${key} href=${hrefHere({ topic: key, before: "", ref: "", links: "" })} aria-current=${key === topic}>
      <span>${key.split(/(?<=\/)/).map((segment) => html`${segment}<wbr />`)}</span> <small>${number(count)}</small></a>`;
  return html`<div class="topics">
    ${card(
      "Topics",
      show(listing, ({ next }) => [
        rows.length ? html`<nav aria-label="Topics">${rows.map(link)}</nav>` : empty("This page has no topics."),
        pager("after", after, next),
      ]),
    )}
    ${topic && h(Findings, { topic, invalidations })}
  </div>`;
}
