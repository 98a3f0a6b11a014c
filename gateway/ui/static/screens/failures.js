// The screen Failures: the unfinished items that have failed, grouped by their reason.
import { bulkRequeue, groupRequeue } from "../actions/buttons.js";
import { number, plural, visible } from "../format.js";
import { mainQueue, useLive, useSession } from "../live.js";
import { unfolded } from "../previews.js";
import { ifNoQueue } from "../queues.js";
import { href } from "../route.js";
import { age, card, empty, filters, html, noneFor, refLink, show, valueBlock } from "../widgets.js";

/** @param {FailureGroup} group @param {string} [pattern] */
function failureGroup({ id, reason, count, parked, example, time }, pattern) {
  const name = visible(reason) || "No reason was given";
  const parts = [parked > 0 && `${number(parked)} parked`, count > parked && `${number(count - parked)} waiting or running again`];
  return html`<article class="failure" key=${id}>
    <header>
      <strong>${number(count)}</strong>
      <div>
        <h3><a class="key" href=${href("items", { pattern, failure: id })}>${name}</a></h3>
        <small>${parts.filter(Boolean).join(" · ")}${time && html` · last ${age(time)}`}</small>
      </div>
      ${groupRequeue({ status: parked ? "parked" : "delayed", pattern, failure: id }, name, parked ? number(parked) : "delayed")}
    </header>
    <details><summary>An example in full</summary><p>${refLink(example.key)}</p>${valueBlock(unfolded(example.reason))}</details>
  </article>`;
}

export function Failures() {
  const { params, scope, counts } = useSession();
  const { pattern = scope } = params;
  /** @type {Loaded<Answer<"getFailures", "total" | "parked" | "others" | "groups">>} */
  const failures = useLive(
    (get) => get("failures", { pattern, limit: 100 }).catch(ifNoQueue({ total: 0, parked: 0, others: 0, groups: [] })),
    [pattern],
    { on: counts?.rev, everyMs: 3000 },
  );
  return html`
    ${filters([["pattern", "Key pattern", mainQueue({ counts, scope })]])}
    ${show(failures, ({ total, parked, others, groups }) =>
      card(
        `${plural(total, "failed item")}, by reason`,
        [
          groups.length ? groups.map((group) => failureGroup(group, pattern)) : empty(noneFor("No unfinished item has failed.", pattern)),
          others > 0 && empty(`Rarer reasons account for ${plural(others, "more item")}. Narrow the pattern to see them.`),
          html`<footer><a href=${href("events", { kind: "failures", pattern })}>Show failed attempts in order of time</a></footer>`,
        ],
        parked > 0 && bulkRequeue({ status: "parked", pattern }),
      ),
    )}`;
}
