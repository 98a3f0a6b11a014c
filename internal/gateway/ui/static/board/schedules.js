// The triggers that post by the clock.
import { LEADS } from "../actions/roles.js";
import { Action } from "../dialog.js";
import { duration, exactDuration, moment, number, plural, visible } from "../format.js";
import { useSession } from "../live.js";
import { href } from "../route.js";
import { h } from "../third_party/preact.js";
import { badge, card, html, itemsLink, table } from "../widgets.js";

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
function pauseAction({ name, paused }) {
  const [verb, effect] = paused
    ? ["Resume", "It posts again at its next time. The times that passed while it was paused post nothing."]
    : ["Pause", "It posts nothing until you resume it. The items that it has posted go on."];
  /** @type {() => DialogContent} */
  const dialog = () => ({
    title: `${verb} the schedule ${name}?`,
    verb,
    body: html`<p>${effect}</p>`,
    run: (_, write) => write(`triggers/${name}/${verb.toLowerCase()}`, {}).then(() => `${verb}d the schedule ${name}.`),
  });
  return h(Action, { label: verb, subject: `the schedule ${name}`, roles: LEADS, quiet: !paused, dialog });
}

/** @type {Column<Trigger>[]} */
const COLUMNS = [
  ["Name", (t) => html`<b>${t.name}</b> ${t.paused ? badge("paused") : t.held_up && badge("held_up")}`, "queue"],
  [
    "When",
    (t) =>
      t.every_ms
        ? `every ${exactDuration(t.every_ms)}`
        : html`<code>${visible(t.cron)}</code><small class="below">${visible(t.tz)}</small>`,
  ],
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
