import { eventDetails, KINDS, readTail, withErrors } from "../feed.js";
import { useLive, useSession } from "../live.js";
import { hrefWith } from "../route.js";
import { age, badge, card, empty, filters, html, itemsLink, pager, refLink, show, table, tabs } from "../widgets.js";

export function Events() {
  const { params, scope, counts } = useSession();
  const { kind = "", pattern = scope, before } = params;
  const filter = { pattern, kind: KINDS[kind] ?? kind };
  const head = Math.min(counts?.rev ?? 0, (Number(before) || Infinity) - 1);
  /** @type {Loaded<import("../feed.js").Tail>} */
  const tail = useLive(async (get, previous) => withErrors(get, await readTail(get, filter, head, previous)), [filter, before], {
    on: head,
  });
  return html`
    ${filters([["pattern", "Key pattern", scope ?? "results/**"]])}
    ${tabs("kind", Object.keys(KINDS), kind, "all changes")}
    ${show(tail, ({ events, more, oldestKept, head }) =>
      card(
        before ? `Before revision ${before}` : "Newest first",
        [
          table(
            events,
            (e) => `${e.rev}.${e.sub}`,
            [
              ["Event", (e) => badge(e.kind), "status"],
              ["Key", (e) => (["queue_set", ...KINDS.triggers].includes(e.kind) ? itemsLink(e.key ?? "") : refLink(e.key)), "name"],
              ["By", (e) => e.author],
              ["Details", (e) => html`<span class="clamp">${eventDetails(e)}</span>`, "text"],
              ["When", (e) => age(e.time), "number"],
              ["Revision", (e) => e.rev, "number"],
            ],
            "No event matches.",
          ),
          !more && oldestKept && empty(`The board no longer keeps events before revision ${oldestKept}.`),
          pager("before", before, more && events.at(-1)?.rev),
        ],
        html`<a href=${hrefWith({ before: !before && head + 1 })}>${before ? "Resume" : "Pause"}</a>`,
      ),
    )}`;
}
