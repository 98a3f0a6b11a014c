// The triggers that post by the clock.
import { LEADS } from "../actions/roles.js";
import { reader } from "../api.js";
import { Action } from "../dialog.js";
import { duration, exactDuration, moment, number, plural, visible } from "../format.js";
import { useSession } from "../live.js";
import { href } from "../route.js";
import { h } from "../third_party/preact.js";
import { badge, card, facts, html, itemsLink, table, valueBlock } from "../widgets.js";

const SHOWN_ON_NOW = 5;

/** @param {Trigger} trigger */
export const isSchedule = ({ event }) => event === "schedule";

/** @type {Record<string, string>} */
const PAUSED_BY = { fork: "Paused, because this board is a fork", import: "Paused, because this board was imported or restored" };

/** @param {{schedule: Trigger}} props */
function NextTime({ schedule: { paused, paused_by = "", next: [time] = [] } }) {
  const { counts } = useSession();
  if (paused) return PAUSED_BY[paused_by] ?? "None until it is resumed";
  if (!time) return "None";
  return html`<time datetime=${time} title=${time}>${moment(time)}</time>
    <small class="below">in ${duration(Date.parse(time) - Date.parse(counts?.time ?? ""))}</small>`;
}

/** @param {Trigger} schedule */
const times = ({ every_ms, cron, tz }) =>
  every_ms ? `every ${exactDuration(every_ms)}` : html`<code>${visible(cron)}</code><small class="below">${visible(tz)}</small>`;

const EFFECTS = {
  Pause: "It posts nothing until you resume it. The items that it has posted go on.",
  Resume: "It posts again at its next time. The times that passed while it was paused post nothing.",
};

/**
 * The request names the version that is shown, so it cannot act on a schedule that has taken the name since.
 * @param {keyof typeof EFFECTS} verb @param {Trigger} schedule @param {Session} session @returns {DialogContent}
 */
function switchDialog(verb, schedule, session) {
  const { name, version, paused, items, value } = schedule;
  return {
    title: `${verb} the schedule ${name}?`,
    verb,
    body: html`<p>${EFFECTS[verb]}</p>
      ${facts({ Now: paused ? "paused" : "running", When: times(schedule), Items: items, Value: value !== undefined && valueBlock(value) })}`,
    again: async () => {
      /** @type {Answer<"listTriggers">} */
      const { triggers } = await reader(session.board)("triggers");
      const fresh = triggers.find((other) => other.name === name && isSchedule(other) && !other.removed);
      return fresh ? switchDialog(verb, fresh, session) : { title: "The schedule is gone", verb, body: null };
    },
    run: async (_, write) => {
      /** @type {Answer<"pauseSchedule">} */
      const { changed } = await write(`triggers/${name}/${verb.toLowerCase()}`, { if_version: version });
      return changed ? `${verb}d the schedule ${name}.` : `The schedule ${name} was like that already.`;
    },
  };
}

/** @param {Trigger} schedule */
function pauseAction(schedule) {
  const { name, paused } = schedule;
  const verb = paused ? "Resume" : "Pause";
  const dialog = (/** @type {Session} */ session) => switchDialog(verb, schedule, session);
  return h(Action, { label: verb, subject: `the schedule ${name}`, roles: LEADS, quiet: !paused, dialog });
}

/** @type {Column<Trigger>[]} */
const COLUMNS = [
  ["Name", (t) => html`<b>${t.name}</b> ${t.paused ? badge("paused") : t.held_up && badge("held_up")}`, "queue"],
  ["When", times],
  ["Next time", (schedule) => h(NextTime, { schedule })],
  ["Items", (t) => [itemsLink(t.items), t.last_item && html`<small class="below">last: ${itemsLink(t.last_item)}</small>`], "text"],
  ["Posted", (t) => number(t.posted), "number"],
  ["Action", pauseAction, "action"],
];

/** @param {Trigger[]} rows @param {string} noun */
const linkToAll = (rows, noun) =>
  rows.length > SHOWN_ON_NOW && html`<footer><a href=${href("board")}>Show all ${plural(rows.length, noun)}</a></footer>`;

/** @param {Trigger[]} schedules @param {unknown} [footer] */
export const scheduleCard = (schedules, footer) =>
  schedules.length > 0 &&
  card("Schedules", [table(schedules, (t) => t.name, COLUMNS), footer], html`<small>Next times are in your time zone</small>`);

/** @param {Trigger[]} schedules */
export const firstSchedules = (schedules) => scheduleCard(schedules.slice(0, SHOWN_ON_NOW), linkToAll(schedules, "schedule"));

/** @param {Trigger} schedule */
const whyHeldUp = ({ held_up, last_item, reason }) =>
  held_up === "last_item" && last_item ? html`It posts again once its last item has ended: ${itemsLink(last_item)}` : visible(reason);

/** @param {Trigger[]} schedules */
export const heldUpSchedules = (schedules) => [
  table(schedules.slice(0, SHOWN_ON_NOW), (t) => t.name, [
    ["Status", () => badge("held_up"), "status"],
    ["Schedule", (t) => html`The schedule <b>${t.name}</b><small class="below">due since ${moment(t.held_up_since)}</small>`, "name"],
    ["Details", whyHeldUp, "text"],
    ["Action", pauseAction, "action"],
  ]),
  linkToAll(schedules, "held-up schedule"),
];
