// The screen Transcript: the messages of one desk, which is a channel of the conversation, or of one thread.
import { eraseAction } from "../actions/erase.js";
import { KINDS } from "../feed.js";
import { visible } from "../format.js";
import { allPages, useChanges, useLive, useSession } from "../live.js";
import { pageWith } from "../paging.js";
import { href, hrefOfMessage, hrefOfRef, hrefWith } from "../route.js";
import { useLayoutEffect } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { age, badge, card, empty, flagBadges, html, pager, select, show, valueBlock, warnings } from "../widgets.js";

const PAGE = 50;

/** @param {Message} m @param {boolean} isWanted Whether a link has led to this message. @param {Session} session */
const message = (
  m,
  isWanted,
  session,
) => html`<article class="message" key=${m.sequence} aria-current=${isWanted} tabindex=${isWanted ? -1 : undefined}>
  <span class="avatar" aria-hidden="true">${m.author.id[0]}</span>
  <header>
    <b>${m.author.id}</b><small>${visible(m.author.label)} #${m.sequence} · ${age(m.time)}</small>
    ${m.author.kind === "person" && badge("person")}${m.kind !== "chat" && badge(m.kind)}
    ${flagBadges({ superseded: m.superseded_by, archived: m.archived_by })}
    ${m.parent && html`<a href=${hrefOfMessage(m.parent)}>in reply to #${m.parent}</a>`}
    ${m.replies > 0 && html`<a href=${href("transcript", { desk: m.desk, thread: m.sequence })}>${m.replies} ${m.replies === 1 ? "reply" : "replies"}</a>`}
    ${eraseAction(`msg:${m.sequence}`, session)}
  </header>
  ${warnings(m)}${valueBlock(m.content)}
</article>`;

/** @param {Answer<"getConversation">} page */
const numbersOf = ({ messages }) => messages.map((m) => m.sequence);

/** @param {number} wanted */
const notListed = (wanted) =>
  html`<article><p class="notice warn"><span>This thread no longer lists <a href=${hrefOfRef(`msg:${wanted}`)}>message #${wanted}</a>.</span></p></article>`;

/** `wanted` is a message that the page must show. @param {{desk?: string, thread?: number | string, wanted?: number}} props */
function Conversation({ desk: chosen, thread, wanted = 0 }) {
  const session = useSession();
  const { before } = session.params;
  const on = useChanges({ kind: [...KINDS.messages, "invalidate", "erase"] });
  /** @type {Loaded<string[]>} */
  const desks = useLive((get) => allPages(get, "transcript/desks", "desks"), [], { on });
  const desk = chosen ?? desks.data?.find((name) => name === "General") ?? desks.data?.[0] ?? "General";
  /** @type {(get: Get, cursor?: number | string) => Promise<Answer<"getConversation">>} */
  const load = (get, cursor = before) => get("transcript", { desk, thread, before: cursor, raw: !thread, window: PAGE });
  const page = useLive((get) => pageWith((cursor) => load(get, cursor), numbersOf, wanted, PAGE), [desk, thread, before, wanted], { on });
  useLayoutEffect(() => {
    /** @type {HTMLElement | null} */ (document.querySelector(".message[aria-current=true]"))?.focus();
  }, [wanted, Boolean(page.data)]);
  return html`
    <div class="filters">${show(desks, (names) => select("Desk", names, desk, (name) => location.assign(href("transcript", { desk: name }))))}</div>
    ${card(
      thread ? `Thread #${thread}` : "Newest first",
      show(page, ({ messages, truncation, oldest_included, before: found }) => [
        wanted > 0 && !messages.some((m) => m.sequence === wanted) && notListed(wanted),
        (thread ? messages : messages.toReversed()).map((m) => message(m, m.sequence === wanted, session)),
        !messages.length && empty("There are no messages here."),
        pager("before", found ? String(found) : before, truncation !== "none" && oldest_included, { desk, thread, message: "" }),
      ]),
      thread && html`<a href=${hrefWith({ desk, thread: "", message: "" })}>Back to the desk</a>`,
    )}`;
}

/** A link to a message has only its number, so this looks up its desk and its thread. @param {{wanted: number}} props */
function ThreadOf({ wanted }) {
  /** @type {Loaded<Answer<"resolveCitation">>} */
  const found = useLive((get) => get(`transcript/citations/${wanted}`, { raw: true }), [wanted], { on: "once" });
  return show(found, ({ message: m }) =>
    m
      ? h(Conversation, { desk: m.desk, thread: m.parent ?? m.sequence, wanted })
      : card("Thread", empty(`The board does not have message #${wanted}.`)),
  );
}

export function Transcript() {
  const { desk, thread, message: wanted } = useSession().params;
  return wanted ? h(ThreadOf, { wanted: Number(wanted) }) : h(Conversation, { desk, thread });
}
