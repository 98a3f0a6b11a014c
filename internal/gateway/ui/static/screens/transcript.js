// The screen Transcript: the messages of one desk, which is a channel of the conversation, or of one thread.
import { KINDS } from "../feed.js";
import { visible } from "../format.js";
import { allPages, useChanges, useLive, useSession } from "../live.js";
import { href, hrefWith } from "../route.js";
import { age, badge, card, empty, flagBadges, html, pager, select, show, valueBlock, warnings } from "../widgets.js";

const PAGE = 50;

/** @param {Message} m */
const message = (m) => html`<article class="message" key=${m.sequence}>
  <span class="avatar" aria-hidden="true">${m.author.id[0]}</span>
  <header>
    <b>${m.author.id}</b><small>${visible(m.author.label)} #${m.sequence} · ${age(m.time)}</small>
    ${m.author.kind === "person" && badge("person")}${m.kind !== "chat" && badge(m.kind)}
    ${flagBadges({ superseded: m.superseded_by, archived: m.archived_by })}
    ${m.parent && html`<a href=${hrefWith({ desk: m.desk, thread: m.parent })}>in reply to #${m.parent}</a>`}
    ${m.replies > 0 && html`<a href=${hrefWith({ desk: m.desk, thread: m.sequence })}>${m.replies} ${m.replies === 1 ? "reply" : "replies"}</a>`}
  </header>
  ${warnings(m)}${valueBlock(m.content)}
</article>`;

export function Transcript() {
  const { desk: chosen, thread, before } = useSession().params;
  const on = useChanges({ kind: [...KINDS.messages, "invalidate"] });
  /** @type {Loaded<string[]>} */
  const desks = useLive((get) => allPages(get, "transcript/desks", "desks"), [], { on });
  const desk = chosen ?? desks.data?.find((name) => name === "General") ?? desks.data?.[0] ?? "General";
  /** @type {Loaded<Answer<"getConversation">>} */
  const page = useLive((get) => get("transcript", { desk, thread, before, raw: !thread, window: PAGE }), [desk, thread, before], { on });
  return html`
    <div class="filters">${show(desks, (names) => select("Desk", names, desk, (name) => location.assign(href("transcript", { desk: name }))))}</div>
    ${card(
      thread ? `Thread #${thread}` : "Newest first",
      show(page, ({ messages, truncation, oldest_included }) => [
        messages.length ? (thread ? messages : messages.toReversed()).map(message) : empty("There are no messages here."),
        pager("before", before, truncation !== "none" && oldest_included),
      ]),
      thread && html`<a href=${hrefWith({ thread: "" })}>Back to the desk</a>`,
    )}`;
}
