// The items that a reviewer keeps sending back. Each time that it does so is a round.
import { plural } from "./format.js";
import { age, badge, html, refLink, table } from "./widgets.js";

/** @param {Rounds} rounds @param {string} board */
const details = ({ count, reviewer, since }, board) =>
  html`Sent back ${plural(count, "time")} in ${age(since, "")}${reviewer && html` by ${refLink(reviewer)}`}.
    <small class="below">To end this, open the reviewer and cancel it, or lower the limit:${" "}
    <code>raftboard board settings max_rounds=${count} -b ${board}</code></small>`;

/** @param {Matches} found @param {string} board */
export const roundsTable = ({ matches }, board) =>
  table(matches, (m) => m.key, [
    ["Status", () => badge("looping"), "status"],
    ["Item", (m) => refLink(m.key), "item"],
    ["Details", ({ claim }) => claim?.rounds && details(claim.rounds, board), "text"],
  ]);
