// The frame around the screens: signing in, navigation, and the state of the connection.
import { switchToken, token } from "./api.js";
import { useAsks } from "./asked.js";
import { Dialog } from "./dialog.js";
import { visible } from "./format.js";
import { SessionContext, useLive, useSession, useWindowEvent } from "./live.js";
import { currentRoute, href } from "./route.js";
import { Access } from "./screens/access.js";
import { Agents } from "./screens/agents.js";
import { Asked } from "./screens/asked.js";
import { Board } from "./screens/board.js";
import { ClusterScreen, withoutPresent } from "./screens/cluster.js";
import { Connect } from "./screens/connect.js";
import { Events } from "./screens/events.js";
import { Failures } from "./screens/failures.js";
import { Files } from "./screens/files.js";
import { Inbox } from "./screens/inbox.js";
import { Item } from "./screens/item.js";
import { Items } from "./screens/items.js";
import { Locks } from "./screens/locks.js";
import { Login } from "./screens/login.js";
import { Now } from "./screens/now.js";
import { Phases } from "./screens/phases.js";
import { Questions } from "./screens/questions.js";
import { Queues } from "./screens/queues.js";
import { Runs } from "./screens/runs.js";
import { Transcript } from "./screens/transcript.js";
import { Workers } from "./screens/workers.js";
import { countText, usePending } from "./team.js";
import { useEffect, useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { h, render } from "./third_party/preact.js";
import { empty, focusHeading, html, problem, select } from "./widgets.js";

/**
 * `wholeBoard` means that a token which is limited to some keys cannot use the screen.
 * @typedef {{title: string, view: () => import("./third_party/preact.js").ComponentChildren, feature?: string, wholeBoard?: boolean}} Screen
 */

/**
 * The groups of the menu. The menu leaves out a screen whose feature the board has turned off, or the token may not use.
 * URLs do not name the group.
 * @type {{title: string, icon: string, screens: Screen[]}[]}
 */
const GROUPS = [
  { title: "Now", icon: "M2 10h4l2-6 4 12 2-6h4", screens: [{ title: "Now", view: Now }] },
  {
    title: "Work",
    icon: "M7 5h10M7 10h10M7 15h10M3 5h.1M3 10h.1M3 15h.1",
    screens: [
      { title: "Items", view: Items },
      { title: "Runs", view: Runs, feature: "lease" },
      { title: "Queues", view: Queues, feature: "lease" },
      { title: "Failures", view: Failures, feature: "lease" },
      { title: "Workers", view: Workers, feature: "lease" },
    ],
  },
  {
    title: "Records",
    icon: "M2 3h16v11H2zM6 7h8M6 10h5M7 14l-2 4M13 14l2 4",
    screens: [
      { title: "Board", view: Board },
      { title: "Phases", view: Phases, feature: "phase" },
      { title: "Files", view: Files, feature: "file" },
      { title: "Events", view: Events },
    ],
  },
  {
    title: "Team",
    icon: "M7 4a2.5 2.5 0 1 0 .01 0M2 16a5 4.5 0 0 1 10 0M13 4a2.5 2.5 0 0 1 0 5M14 12a4 4 0 0 1 4 4",
    screens: [
      { title: "Questions", view: Questions, feature: "transcript" },
      { title: "Inbox", view: Inbox, feature: "transcript" },
      { title: "Agents", view: Agents, wholeBoard: true },
      { title: "Locks", view: Locks, feature: "lease", wholeBoard: true },
      { title: "Transcript", view: Transcript, feature: "transcript" },
    ],
  },
  {
    title: "System",
    icon: "M3 3h14v5H3zM3 12h14v5H3zM6 5.5h.1M6 14.5h.1",
    screens: [
      { title: "Cluster", view: ClusterScreen },
      { title: "Access", view: Access },
      { title: "Connect", view: Connect },
    ],
  },
];
const SCREENS = [...GROUPS.flatMap(({ screens }) => screens), { title: "Item", view: Item }, { title: "Asked", view: Asked }];

/** @param {Screen} screen */
const nameOf = ({ title }) => title.toLowerCase();

/** @param {string} theme */
function applyTheme(theme) {
  localStorage.setItem("theme", theme);
  document.documentElement.dataset.theme = theme;
}

const savedTheme = () => localStorage.getItem("theme") ?? "system";

/** @param {number} count @param {string} tone */
const menuCount = (count, tone) => count > 0 && html` <span class="count ${tone}">${countText(count)}</span>`;

/** Only the group of the current screen is unfolded. @param {{current: string}} props */
function Menu({ current }) {
  const { counts, scope, asked, unread } = useSession();
  /** @type {Record<string, unknown>} */
  const pending = {
    Questions: menuCount(asked, "bad"),
    Inbox: menuCount(unread, "busy"),
    Team: menuCount(asked + unread, asked ? "bad" : "busy"),
  };
  // A token with a scope is limited to some keys. Of the features, it can use only "lease", which is the queues.
  /** @param {string} feature */
  const lacks = (feature) => counts?.without.includes(feature) || (scope && feature !== "lease");
  /** @param {Screen} screen */
  const isOutOfReach = ({ feature, wholeBoard }) => (feature && lacks(feature)) || (wholeBoard && scope);
  /** @param {Screen} screen */
  const link = (screen) =>
    html`<a href=${href(nameOf(screen))} aria-current=${nameOf(screen) === current && "page"}>${screen.title}${pending[screen.title]}</a>`;
  return html`<nav aria-label="Screens">${GROUPS.map(({ title, icon, screens }) => {
    const offered = screens.filter((screen) => !isOutOfReach(screen));
    const first = offered.find((screen) => pending[screen.title]) ?? offered.at(0);
    const open = screens.map(nameOf).includes(current);
    return (
      first &&
      html`
      <a href=${href(nameOf(first))} aria-current=${open}><svg viewBox="0 0 20 20" aria-hidden="true"><path d=${icon} /></svg>${title}${!open && pending[title]}</a>
      ${open && offered.length > 1 && html`<div>${offered.map(link)}</div>`}`
    );
  })}</nav>`;
}

/** @param {{screen: string}} props */
function Sidebar({ screen }) {
  const { board, cluster, me, scope } = useSession();
  const current = screen === "item" || screen === "asked" ? "items" : screen;
  return html`<header class="sidebar">
    <button class="skip" onClick=${focusHeading}>Skip to the content</button>
    <a class="brand" href=${href("now")}><img src="logo.svg" alt="" />raftboard</a>
    ${select("Board", cluster?.boards.map((row) => row.board) ?? [], board, (name) => location.assign(`#/${name}/${current}`))}
    ${scope && select("Token scope", me?.keys ?? [], scope, (chosen) => location.assign(href(current, { scope: chosen })))}
    ${h(Menu, { current })}
    <div class="account">
      ${select("Theme", ["system", "light", "dark"], savedTheme(), applyTheme)}
      <p><b>${me?.principal}</b><small>${me?.roles.join(", ")}</small></p>
      ${token() && html`<button onClick=${() => switchToken()}>Sign out</button>`}
    </div>
  </header>`;
}

/** @param {import("./api.js").Problem} error @param {Counts} [last] */
function outage(error, last) {
  if (error.status !== 0 && error.status !== 503) return problem(error);
  const [what, advice] =
    error.status === 0
      ? [`The node at ${location.host} does not answer.`, "Any other node serves the same dashboard."]
      : ["This node cannot reach a leader with a majority.", html`<a href=${href("cluster")}>See which nodes are missing.</a>`];
  return html`<p class="notice bad outage" role="alert"><b>${what}</b>
    <span>${last && `You see the board as of ${new Date(last.time).toLocaleTimeString()}. `}The page keeps trying. ${advice}</span></p>`;
}

/** @param {{onRefused: (reason: string) => void}} props */
function Dashboard({ onRefused }) {
  const navigations = useWindowEvent("hashchange");
  const erasures = useWindowEvent("forget");
  const { board, screen, params } = currentRoute();
  const [dialog, showDialog] = useState(/** @type {DialogContent | undefined} */ (undefined));
  const [message, setMessage] = useState("");
  /** @type {Loaded<Me>} */
  const { data: me, error: meError } = useLive((get) => get("/whoami"), [], { on: "once" });
  /** @type {Loaded<Cluster>} */
  const cluster = useLive((get) => get("/cluster"), [], { everyMs: 2000 });
  /** @type {Loaded<Counts>} */
  const { data: counts, error } = useLive((get) => get("counts"), []);
  const { questions, asked, unread } = usePending(me, counts);
  const asks = useAsks({ me, counts });
  const unanswered = asked + (asks.data?.mine.length ?? 0);
  // A hidden tab loads only the questions, so only they can tell whether it has lost the node.
  const isTitleStale = Boolean(questions.error ?? asks.error ?? (!document.hidden && error));
  const titleNote = isTitleStale ? "Not live" : unanswered > 0 && countText(unanswered);
  const { view, title = "Not found" } = SCREENS.find((known) => nameOf(known) === screen) ?? {};
  const heading = (screen === "item" && visible(params.key)) || title;
  const shownHeading = useRef(heading);

  useLayoutEffect(() => {
    if (error?.status === 401) onRefused(error.message);
    if (!location.hash && me?.boards) location.replace(`#/${me.boards[0]}/now`);
  }, [error, me]);
  useLayoutEffect(() => {
    document.title = `${titleNote ? `(${titleNote}) ` : ""}${heading} · ${board} · raftboard`;
    if (shownHeading.current !== heading) focusHeading();
    shownHeading.current = heading;
  }, [heading, board, titleNote]);
  // After a navigation, close the dialog, which belongs to the old screen. The link that was followed, such as "Next page",
  // may have vanished and taken the focus with it. The heading then gets the focus.
  useLayoutEffect(() => {
    showDialog(undefined);
    if (navigations && document.activeElement === document.body) focusHeading();
  }, [navigations]);
  useEffect(() => {
    if (message && document.activeElement === document.body) focusHeading();
    const timer = setTimeout(() => setMessage(""), 10000);
    return () => clearTimeout(timer);
  }, [message]);

  const scope = me?.keys && (params.scope ?? me.keys[0]);
  /** @type {Session} */
  const session = {
    board,
    params,
    scope,
    me,
    cluster: cluster.data && (cluster.error || error?.status === 0 ? withoutPresent(cluster.data) : cluster.data),
    counts,
    offline: Boolean(error),
    questions,
    asked,
    unread,
    asks,
    showDialog,
    tell: setMessage,
  };
  // The key changes when the board is restored or created again, and after an erasure, which makes the screen start afresh. The screen
  // Connect is exempt, because it may be showing a new token that cannot be shown again.
  const key = screen === "connect" ? board : `${board} ${counts?.incarnation} ${erasures}`;
  const ready = screen === "cluster" ? cluster.data : counts && me;
  const trouble = error ?? meError ?? (screen === "cluster" ? cluster.error : undefined);
  /** @param {string} [outcome] */
  const closeDialog = (outcome) => {
    showDialog((open) => (open === dialog ? undefined : open));
    if (outcome) setMessage(outcome);
  };
  const screenBody = () => {
    if (!view) return empty("There is no such screen. Choose one from the menu.");
    return ready ? h(view, { key }) : !trouble && html`<p class="empty" aria-busy="true">Loading…</p>`;
  };
  return html`<${SessionContext.Provider} value=${session}>
    ${h(Sidebar, { screen })}
    <main class=${(screen === "cluster" ? cluster.error : error) ? "outdated" : ""}>
      <header>
        <h1 tabindex="-1">${heading}</h1>
        ${counts && html`<span class="badge ${trouble ? "bad" : "good"}">${trouble ? "Not live" : "Live"}</span>`}
      </header>
      ${trouble && outage(trouble, counts)}
      ${counts?.closed && html`<p class="notice warn">This board is closed. You can read it, but not change it.</p>`}
      ${screenBody()}
      <p class="toast" role="status">${visible(message)}</p>
    </main>
    ${dialog && h(Dialog, { key: dialog.title, content: dialog, onClose: closeDialog })}
  <//>`;
}

function App() {
  const [refusal, onRefused] = useState("");
  return refusal ? h(Login, { refusal }) : h(Dashboard, { onRefused });
}

applyTheme(savedTheme());
render(h(App, {}), document.body);
