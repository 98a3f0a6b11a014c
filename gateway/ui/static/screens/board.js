// The screen Board: the objective and the plan, the findings by topic, the search, and the triggers. Its cards are in ../board.
import { Aims } from "../board/aims.js";
import { HitList } from "../board/hits.js";
import { RecordCard } from "../board/record.js";
import { isSchedule, scheduleCard } from "../board/schedules.js";
import { Topics } from "../board/topics.js";
import { triggerCard, waitingNotice } from "../board/triggers.js";
import { exactDuration } from "../format.js";
import { useChanges, useLive, useSession } from "../live.js";
import { h } from "../third_party/preact.js";
import { card, empty, filters, html, show } from "../widgets.js";

/** Says which records go by themselves, so that nobody takes that for a loss. @param {Namespace[]} namespaces */
function expiryNote(namespaces) {
  const ages = namespaces.flatMap(({ pattern, keep_ms }) => (keep_ms ? [`${pattern} after ${exactDuration(keep_ms)}`] : []));
  return ages.length > 0 && html`<p><small>Records expire unless an unfinished item needs them: ${ages.join(", ")}.</small></p>`;
}

export function Board() {
  const session = useSession();
  const { board, params, counts, me, scope } = session;
  const pace = { on: counts?.rev, everyMs: 3000 };
  // `counts.without` lists the features that are turned off on this board: "kv" is keys, and "lease" is the work queue.
  const hasKeys = !counts?.without.includes("kv");
  const hasTriggers = !counts?.without.includes("lease");
  /** @type {Loaded<Answer<"getSchema">>} */
  const schema = useLive((get) => get("schema"), [], pace);
  // A schedule's row changes with the clock, even without a new revision. So the triggers are loaded by time alone.
  /** @type {Loaded<Answer<"listTriggers", "triggers">>} */
  const listed = useLive(async (get) => (hasTriggers ? get("triggers") : { triggers: [] }), [hasTriggers], { everyMs: pace.everyMs });
  // These events change the warnings on records whose own keys stay as they are, so the cards reload after each.
  const invalidations = useChanges({ kind: ["invalidate", "supersede", "erase"], pattern: me?.keys });
  /** @param {Answer<"getSchema">} settings */
  const content = ({ namespaces }) => {
    const spaces = namespaces.filter((space) => space.mode === "append").map((space) => space.pattern);
    const topics = hasKeys
      ? h(Topics, { key: params.pattern ?? scope, spaces, invalidations })
      : card("Findings", empty("This board has keys turned off. You can search its messages and files."));
    return html`
      ${hasKeys && h(Aims, { namespaces, invalidations })}
      ${filters(
        [
          ["text", "What is known about", "words in findings, results, messages or files"],
          ["pattern", "Key pattern", scope ?? "findings/**"],
        ],
        { topic: "", ref: "", links: "" },
      )}
      <div class="board">
        ${params.text ? h(HitList, {}) : topics}
        ${params.ref && h(RecordCard, { key: params.ref, name: params.ref, spaces, invalidations })}
      </div>
      ${expiryNote(namespaces)}
      ${
        hasTriggers &&
        show(listed, ({ triggers }) => [
          scheduleCard(triggers.filter(isSchedule)),
          triggerCard(
            triggers.filter((t) => !isSchedule(t)),
            board,
          ),
        ])
      }`;
  };
  return html`${waitingNotice(listed.data?.triggers ?? [], board)}${show(schema, content)}`;
}
