// Handing the lead of the cluster to another node.
import { Action } from "../dialog.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { typed } from "./fields.js";

/**
 * The request names both nodes. So it makes no other leader step down, even if it is sent twice.
 * @param {ClusterNode} leader @param {ClusterNode[]} successors @returns {DialogContent}
 */
const dialog = (leader, successors) => ({
  title: `Make ${leader.name} step down?`,
  verb: "Step down",
  body: html`<p>Writes pause for a moment, and workers keep their leases.</p>
    <label>Next leader<select name="to">${successors.map((node) => html`<option>${node.name}</option>`)}</select></label>`,
  run: async (form, write) => {
    const to = typed(form, "to");
    await write("/cluster/step-down", { from: leader.name, to });
    return `Handed the lead to ${to}.`;
  },
});

/** @param {ClusterNode} leader @param {ClusterNode[]} successors */
export const stepDownAction = (leader, successors) =>
  h(Action, { label: "Step down", subject: leader.name, roles: ["operator"], dialog: () => dialog(leader, successors) });
