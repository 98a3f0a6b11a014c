// Takes held items from their holders, and puts them back into the queue.
import { dryRun } from "../api.js";
import { html } from "../widgets.js";
import { nameOf, selectionOf, targetFacts } from "./target.js";

const EFFECT =
  "The holder loses its lease, and the board refuses its later writes. raftboard work stops its command, but other workers may keep running.";

/** @param {Target} target @param {Session} session @returns {Promise<DialogContent>} */
export async function releaseDialog(target, session) {
  const request = { ...selectionOf(target), stalled: target.filter?.status === "stalled" || undefined };
  // For a filter, the node needs the number of items that we expect it to match. A dry run counts them.
  const expect = target.filter && (await dryRun(session, "items/release", request)).count;
  const subject = nameOf(target, expect);
  return {
    title: `Release ${subject}?`,
    verb: "Release",
    body: html`<p>${EFFECT}</p>${targetFacts(target, session)}
      <label>Reason, for the next worker<input name="reason" /></label>`,
    run: async (form, write) => {
      /** @type {Answer<"releaseItems">} */
      const { skipped } = await write("items/release", { ...request, expect, reason: form.get("reason") || undefined });
      return `Released ${subject}${skipped ? `, except ${skipped} whose state did not allow it` : ""}.`;
    },
  };
}
