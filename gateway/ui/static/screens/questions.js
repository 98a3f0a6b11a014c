// The screen Questions: all open questions that agents have sent to a person.
import { firstAsks } from "../asked.js";
import { useLive, useSession } from "../live.js";
import { QuestionList } from "../questions.js";
import { countText } from "../team.js";
import { h } from "../third_party/preact.js";
import { card, empty, html, pager, show } from "../widgets.js";

const PAGE = 20;

export function Questions() {
  const session = useSession();
  const { after } = session.params;
  /** @type {Loaded<Letters>} */
  const loaded = useLive((get) => get("questions", { after, limit: PAGE }), [after]);
  return html`
    ${card(
      "Needs you",
      show(loaded, (page) => [
        h(QuestionList, { page, after: Number(after ?? 0) }),
        !page.messages.length &&
          empty(after ? "No later question is open." : "No question of an agent is open. It asks one by writing to human."),
        pager("after", after, page.more > 0 && page.messages.at(-1)?.message),
      ]),
      html`<span class="count ${session.asked ? "bad" : "good"}">${countText(session.asked)}</span><small>Oldest first</small>`,
    )}
    ${Boolean(session.asks.data?.mine.length) && card("Questions of jobs", show(session.asks, firstAsks))}`;
}
