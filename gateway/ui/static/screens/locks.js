// The screen Locks: who has locked which paths, and who waits for them.
import { LEADS } from "../actions/roles.js";
import { asProblem } from "../api.js";
import { Action } from "../dialog.js";
import { duration, number, visiblePath } from "../format.js";
import { useLive, useSession } from "../live.js";
import { agentLink, pathLink } from "../team.js";
import { h } from "../third_party/preact.js";
import { age, card, empty, facts, filters, html, pager, refLink, show, table } from "../widgets.js";

const PAGE = 50;
/** The node lists at most this many waiting requests. */
const MOST_WAITING = 200;

/**
 * The request names the generation, so that it cannot end a later lock that the user did not see.
 * @param {PathLock} lock @returns {DialogContent}
 */
const unlockDialog = ({ path, holder, item, generation }) => ({
  title: `Take this lock from ${holder}?`,
  verb: "Force unlock",
  danger: true,
  body: html`<p>The holder is told that it lost the lock, and the next in line gets it. The board cannot stop the holder from writing to the file.</p>
    ${facts({ Path: html`<span class="key path">${visiblePath(path)}</span>`, Holder: holder, "For the item": item, Generation: generation })}`,
  run: async (_, write) => {
    const ended = `The lock of ${holder} had already ended.`;
    try {
      /** @type {Answer<"unlockPaths">} */
      const { unlocked } = await write("locks/release", { paths: [path], generation, force: true });
      return unlocked ? `Ended the lock of ${holder}.` : ended;
    } catch (error) {
      const { body } = asProblem(error);
      if (body.outcome !== "held") throw error;
      return `${ended} ${body.holder} has locked the path since, and keeps it.`;
    }
  },
});

/** @param {PathLock} lock */
const unlockAction = (lock) =>
  h(Action, { label: "Force unlock", subject: visiblePath(lock.path), roles: LEADS, dialog: () => unlockDialog(lock) });

/** @type {Column<PathLock>} */
const PATH = ["Path", (l) => html`<span class="clamp tall" title=${visiblePath(l.path)}>${pathLink(l.path)}</span>`, "item"];

/** @type {Column<PathLock>[]} */
const HELD = [
  PATH,
  ["Holder", (l) => agentLink(l.holder)],
  ["For the item", (l) => refLink(l.item)],
  ["Held for", (l) => age(l.since, "")],
  ["Lease left", (l) => (l.item ? "as its item" : duration(l.expires_in_ms ?? 0))],
  ["Action", unlockAction, "action"],
];

/** @type {Column<PathLock>[]} */
const WAITING = [
  PATH,
  ["Who waits", (l) => agentLink(l.holder)],
  ["For the item", (l) => refLink(l.item)],
  ["Waiting for", (l) => age(l.since, "")],
];

/** @param {PathLock[]} waiting */
const waitingCard = (waiting) =>
  waiting.length > 0 &&
  card(
    "Waiting in line",
    [
      table(waiting, (l) => waiting.indexOf(l), WAITING),
      waiting.length >= MOST_WAITING && empty(`These are the first ${MOST_WAITING}. Filter by path to see the others.`),
    ],
    html`<span class="count warn">${number(waiting.length)}</span><small>Oldest first</small>`,
  );

export function Locks() {
  const session = useSession();
  const { path, holder, after } = session.params;
  /** @type {Loaded<Answer<"listLocks">>} */
  const loaded = useLive((get) => get("locks", { path, holder, after, limit: PAGE }), [path, holder, after]);
  const none = path || holder || after ? "No lock matches." : "Nobody has locked a path.";
  return html`
    ${filters([
      ["path", "File or directory", "src/parser"],
      ["holder", "Holder", "scout"],
    ])}
    ${show(loaded, ({ locks, waiting, next }) => [
      card(
        "Locked paths",
        [table(locks, (l) => l.path, HELD, none), pager("after", after, next)],
        waiting.length > 0 && html`<span class="badge warn">${number(waiting.length)} waiting, listed below</span>`,
      ),
      waitingCard(waiting),
    ])}`;
}
