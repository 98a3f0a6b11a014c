// Takes held items from their holders, and puts them back into the queue.
import { html } from "../widgets.js";
import { textField, typed } from "./fields.js";
import { steeringDialog } from "./steer.js";

const EFFECT =
  "The holder loses its lease, and the board refuses its later writes. raftboard work stops its command, but other workers may keep running.";

/** @param {Target} target @param {Session} session */
export const releaseDialog = (target, session) =>
  steeringDialog(
    {
      route: "release",
      verb: "Release",
      past: "Released",
      // Only a pattern has a dry run here.
      selects: target.match ? { key: undefined, pattern: target.match.key } : { stalled: target.filter.status === "stalled" },
      prepare: () => ({
        body: html`<p>${EFFECT}</p>${textField("Reason, for the next worker", "reason")}`,
        read: (form) => ({ fields: { reason: typed(form, "reason") } }),
      }),
    },
    target,
    session,
  );
