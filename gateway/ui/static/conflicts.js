// Conflicts of phases that wait for a supervisor.
import { typedJSON } from "./actions/fields.js";
import { asProblem, reader } from "./api.js";
import { Action } from "./dialog.js";
import { visible, visibleJSON } from "./format.js";
import { allPages } from "./live.js";
import { h } from "./third_party/preact.js";
import { age, badge, html, refLink, table, valueBlock } from "./widgets.js";

/** How often one confirmation is sent, while agents keep writing other keys of the phase. */
const MOST_TRIES = 5;
const SETTLED = { title: "The conflict is no longer open", verb: "Settle", body: null };

/** @param {Phase} phase @param {string[]} keys */
const valuesOf = (phase, keys) => Object.fromEntries(keys.map((key) => [key, phase.data?.[key]]));

/** @param {FormData} form @returns {Record<string, unknown> | undefined} The keys to write, unless the user keeps the present data. */
function dataIn(form) {
  if (form.get("choice") === "keep") return undefined;
  return typedJSON(String(form.get("data")), "the proposed data", "correct it");
}

/**
 * Settling writes only the keys in the text. It goes ahead if an agent has written other keys since the dialog opened. If somebody has
 * written one of these or of those in conflict, the dialog shows that value first.
 * @param {Conflict} conflict @param {Session} session
 * @param {string[]} keys The keys whose present values to show. @returns {Promise<DialogContent>}
 */
async function decision(conflict, session, keys = conflict.overlap) {
  /** @type {() => Promise<Phase>} */
  const read = () => reader(session.board)(`phases/${conflict.phase}`);
  const phase = await read();
  const deleted = conflict.overlap.filter((key) => !Object.hasOwn(conflict.local ?? {}, key));
  let keysAtStake = keys;
  /** @param {Phase} newer */
  const isAsShown = (newer) => JSON.stringify(valuesOf(newer, keysAtStake)) === JSON.stringify(valuesOf(phase, keysAtStake));
  return {
    title: `Settle the conflict in ${phase.id}`,
    verb: "Settle",
    body: html`
      <label class="choice"><input type="radio" name="choice" value="keep" required />Keep version ${phase.version}</label>
      ${valueBlock(valuesOf(phase, keys))}
      <label class="choice"><input type="radio" name="choice" value="data" />Use what ${conflict.raised_by} proposed, with your edits</label>
      <textarea name="data" aria-label="Proposed data" rows="6" defaultValue=${visibleJSON(conflict.local ?? {})} />
      ${deleted.length > 0 && html`<p class="notice warn">The proposal lacks ${visible(deleted.join(", "))}. Settling deletes no keys.</p>`}`,
    again: async () => {
      /** @type {Conflict[]} */
      const open = await allPages(reader(session.board), "phase-conflicts", "conflicts");
      return open.some(({ id }) => id === conflict.id) ? decision(conflict, session, keysAtStake) : SETTLED;
    },
    run: async (form, write) => {
      const data = dataIn(form);
      keysAtStake = [...new Set([...conflict.overlap, ...Object.keys(data ?? {})])];
      const choice = data === undefined ? { keep: true } : { data };
      for (let tries = 1, { version } = phase; ; tries++) {
        try {
          await write(`phase-conflicts/${conflict.id}/settle`, { ...choice, if_version: version });
          return `Settled the conflict in ${phase.id}.`;
        } catch (error) {
          const newer = asProblem(error).body.outcome === "conflict" && tries < MOST_TRIES && (await read());
          if (!newer || !isAsShown(newer)) throw error;
          version = newer.version;
        }
      }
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
