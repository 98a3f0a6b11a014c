// Conflicts of phases that wait for a supervisor.
import { parse, reader } from "./api.js";
import { Action } from "./dialog.js";
import { visible, visibleJSON } from "./format.js";
import { h } from "./third_party/preact.js";
import { age, badge, html, refLink, table, valueBlock } from "./widgets.js";

/** @param {Conflict} conflict @param {Session} session @returns {Promise<DialogContent>} */
async function decision(conflict, session) {
  /** @type {Phase} */
  const phase = await reader(session.board)(`phases/${conflict.phase}`);
  const current = Object.fromEntries(conflict.overlap.map((key) => [key, phase.data?.[key]]));
  const deleted = conflict.overlap.filter((key) => !Object.hasOwn(conflict.local ?? {}, key));
  return {
    title: `Settle the conflict in ${phase.id}`,
    verb: "Settle",
    body: html`
      <label class="choice"><input type="radio" name="choice" value="keep" required />Keep version ${phase.version}</label>
      ${valueBlock(current)}
      <label class="choice"><input type="radio" name="choice" value="data" />Use what ${conflict.raised_by} proposed, with your edits</label>
      <textarea name="data" aria-label="Proposed data" rows="6" defaultValue=${visibleJSON(conflict.local ?? {})} />
      ${deleted.length > 0 && html`<p class="notice warn">The proposal lacks ${visible(deleted.join(", "))}. Settling deletes no keys.</p>`}`,
    run: async (form, write) => {
      const choice = form.get("choice") === "keep" ? { keep: true } : { data: parse(String(form.get("data"))) };
      await write(`phase-conflicts/${conflict.id}/settle`, { ...choice, if_version: phase.version });
      return `Settled the conflict in ${phase.id}.`;
    },
  };
}

/** @param {Conflict[]} conflicts */
export const conflictTable = (conflicts) =>
  table(conflicts, (c) => c.id, [
    ["Status", () => badge("conflict"), "status"],
    ["Phase", (c) => refLink(`phase:${c.phase}`), "name"],
    [
      "Details",
      (c) => html`<span class="clamp">Escalated by ${c.raised_by} ${age(c.time)}: ${visible(c.overlap.join(", "))}</span>`,
      "text",
    ],
    [
      "Action",
      (c) => h(Action, { label: "Settle", subject: c.phase, roles: ["supervisor"], dialog: (session) => decision(c, session) }),
      "action",
    ],
  ]);
