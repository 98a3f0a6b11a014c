// The screen Agents: who has been on the board lately, and what each is doing.
import { messageAction } from "../actions/messages.js";
import { number, plural, visible } from "../format.js";
import { useSession } from "../live.js";
import { href } from "../route.js";
import { ifLive } from "../stale.js";
import { countText, doings, useAgents } from "../team.js";
import { age, badge, card, empty, filters, html, show, table, tabs, toneOf } from "../widgets.js";

const STATUSES = ["asking", "working", "waiting", "idle", "gone"];

/** @param {Agent} agent */
const nameAndSessions = ({ name, sessions, last_seen }) =>
  html`<b>${visible(name)}</b><small class="clamp">${sessions > 1 && `${number(sessions)} sessions · `}${last_seen && html`seen ${age(last_seen)}`}</small>`;

/** @param {Agent} agent */
const asks = ({ question }) =>
  question && html`<span class="clamp">Asks <a href=${href("questions", { after: question - 1 })}>question #${question}</a></span>`;

/** @type {Column<Agent>[]} */
const COLUMNS = [
  ["Status", (a) => ifLive(badge(a.status), badge("unknown")), "status"],
  ["Agent", nameAndSessions, "worker"],
  ["Doing", (a) => [asks(a), doings(a)], "text doings"],
  ["Unread", (a) => countText(a.unread), "number"],
  ["Action", (a) => messageAction(a.name), "action"],
];

/** @param {Agent[]} agents */
const tally = (agents) =>
  html`<span class="badges">${STATUSES.map((status) => {
    const count = agents.filter((a) => a.status === status).length;
    return count > 0 && html`<span class="count ${toneOf(status)}">${number(count)} ${status}</span>`;
  })}</span>`;

export function Agents() {
  const session = useSession();
  const { status = "", name = "" } = session.params;
  const loaded = useAgents();
  /** @param {Agent} agent */
  const matches = (agent) => (!status || agent.status === status) && agent.name.toLowerCase().includes(name.toLowerCase());
  return html`
    ${filters([["name", "Name", "scout"]])}
    <div class="toolbar">${tabs("status", ["", ...STATUSES], status)}${messageAction()}</div>
    ${show(loaded, ({ agents, total }) => {
      // Names stay in their places while they work and wait, so that a button does not move under the pointer.
      const rows = agents.filter(matches).sort((a, b) => Number(a.status === "gone") - Number(b.status === "gone"));
      const nobody = html`Nobody has been here within the last hour. <a href=${href("connect")}>Connect an agent.</a>`;
      return card(
        plural(rows.length, "agent"),
        [
          table(rows, (a) => a.name, COLUMNS, total ? "No agent matches." : nobody),
          total > agents.length &&
            empty(`This covers the ${number(agents.length)} names of ${number(total)} that are here or were seen last.`),
        ],
        ifLive(tally(rows), null),
      );
    })}`;
}
