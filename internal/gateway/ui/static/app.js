// The frame around the screens: signing in, navigation, and the state of the connection.
import { switchToken, token } from "./api.js";
import { Dialog } from "./dialog.js";
import { visible } from "./format.js";
import { SessionContext, useLive, useSession, useWindowEvent } from "./live.js";
import { currentRoute, href } from "./route.js";
import { Access } from "./screens/access.js";
import { Agents } from "./screens/agents.js";
import { Board } from "./screens/board.js";
import { ClusterScreen } from "./screens/cluster.js";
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
import { Transcript } from "./screens/transcript.js";
import { Workers } from "./screens/workers.js";
import { countText, usePending } from "./team.js";
import { useEffect, useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { h, render } from "./third_party/preact.js";
import { empty, focusHeading, html, problem, select } from "./widgets.js";

// A screen with an icon is in the menu, unless it needs a feature that the board or the token lacks.
const SCREENS = [
  { title: "Now", view: Now, icon: "M2 10h4l2-6 4 12 2-6h4" },
  { title: "Board", view: Board, icon: "M2 3h16v11H2zM6 7h8M6 10h5M7 14l-2 4M13 14l2 4" },
  { title: "Questions", view: Questions, feature: "transcript", icon: "M6.5 7a3.5 3.5 0 1 1 5.2 3c-1.2.7-1.7 1.3-1.7 2.7M10 16.5h.1" },
  { title: "Inbox", view: Inbox, feature: "transcript", icon: "M3 5h14v10H3zM3 5l7 6 7-6" },
  { title: "Items", view: Items, icon: "M7 5h10M7 10h10M7 15h10M3 5h.1M3 10h.1M3 15h.1" },
  { title: "Item", view: Item },
  { title: "Queues", view: Queues, feature: "lease", icon: "M3 6h8M15 6h2M3 14h2M9 14h8M13 4a2 2 0 1 0 .01 0M7 12a2 2 0 1 0 .01 0" },
  { title: "Failures", view: Failures, feature: "lease", icon: "M10 3l8 14H2zM10 8v4M10 14.5h.1" },
  { title: "Workers", view: Workers, feature: "lease", icon: "M10 3a3 3 0 1 0 .01 0M4 17a6 5 0 0 1 12 0" },
  {
    title: "Agents",
    view: Agents,
    wholeBoard: true,
    icon: "M7 4a2.5 2.5 0 1 0 .01 0M2 16a5 4.5 0 0 1 10 0M13 4a2.5 2.5 0 0 1 0 5M14 12a4 4 0 0 1 4 4",
  },
  { title: "Locks", view: Locks, feature: "lease", wholeBoard: true, icon: "M4 9h12v8H4zM7 9V6a3 3 0 0 1 6 0v3" },
  { title: "Events", view: Events, icon: "M10 3a7 7 0 1 0 .01 0M10 6v4l3 2" },
  { title: "Phases", view: Phases, feature: "phase", icon: "M2 8h5v4H2zM13 3h5v4h-5zM13 13h5v4h-5zM7 10h3M13 5h-3v10h3" },
  { title: "Transcript", view: Transcript, feature: "transcript", icon: "M3 4h14v10H9l-4 3v-3H3z" },
  { title: "Files", view: Files, feature: "file", icon: "M5 2h6l5 5v11H5zM11 2v5h5" },
  { title: "Cluster", view: ClusterScreen, icon: "M3 3h14v5H3zM3 12h14v5H3zM6 5.5h.1M6 14.5h.1" },
  { title: "Access", view: Access, icon: "M6.5 10a3.5 3.5 0 1 0 .01 0M9 11l8-8M14 6l2.5 2.5" },
  { title: "Connect", view: Connect, icon: "M7 2v4M13 2v4M5 6h10v3a5 5 0 0 1-10 0zM10 14v4" },
].map((screen) => ({ ...screen, name: screen.title.toLowerCase() }));

/** @param {string} theme */
function applyTheme(theme) {
  localStorage.setItem("theme", theme);
  document.documentElement.dataset.theme = theme;
}

const savedTheme = () => localStorage.getItem("theme") ?? "system";

/** @param {number} count @param {string} tone */
const menuCount = (count, tone) => count > 0 && html` <span class="count ${tone}">${countText(count)}</span>`;

/** @param {{screen: string}} props */
function Sidebar({ screen }) {
  const { board, cluster, counts, me, scope, asked, unread } = useSession();
  /** @type {Record<string, unknown>} */
  const pending = { questions: menuCount(asked, "bad"), inbox: menuCount(unread, "busy") };
  /** @param {string} feature */
  const lacks = (feature) => counts?.without.includes(feature) || (scope && feature !== "lease");
  const menu = SCREENS.filter(({ icon, feature, wholeBoard }) => icon && !(feature && lacks(feature)) && !(wholeBoard && scope));
  const current = screen === "item" ? "items" : screen;
  return html`<header class="sidebar">
    <button class="skip" onClick=${focusHeading}>Skip to the content</button>
    <a class="brand" href=${href("now")}><img src="logo.svg" alt="" />raftboard</a>
    ${select("Board", cluster?.boards.map((row) => row.board) ?? [], board, (name) => location.assign(`#/${name}/${current}`))}
    ${scope && select("Token scope", me?.keys ?? [], scope, (chosen) => location.assign(href(current, { scope: chosen })))}
    <nav aria-label="Screens">${menu.map(
      ({ name, title, icon }) => html`
      <a href=${href(name)} aria-current=${name === current && "page"}><svg viewBox="0 0 20 20" aria-hidden="true"><path d=${icon} /></svg>${title}${pending[name]}</a>`,
    )}
    </nav>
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
  const { board, screen, params } = currentRoute();
  const [question, ask] = useState(/** @type {Question | undefined} */ (undefined));
  const [message, setMessage] = useState("");
  /** @type {Loaded<Me>} */
  const { data: me, error: meError } = useLive((get) => get("/whoami"), [], { on: "once" });
  /** @type {Loaded<Cluster>} */
  const cluster = useLive((get) => get("/cluster"), [], { everyMs: 2000 });
  /** @type {Loaded<Counts>} */
  const { data: counts, error } = useLive((get) => get("counts"), []);
  const { questions, asked, unread } = usePending(me, counts);
  const { view, title = "Not found" } = SCREENS.find(({ name }) => name === screen) ?? {};
  const heading = (screen === "item" && visible(params.key)) || title;
  const shownHeading = useRef(heading);

  useLayoutEffect(() => {
    if (error?.status === 401) onRefused(error.message);
    if (!location.hash && me?.boards) location.replace(`#/${me.boards[0]}/now`);
  }, [error, me]);
  useLayoutEffect(() => {
    document.title = `${asked ? `(${countText(asked)}) ` : ""}${heading} · ${board} · raftboard`;
    if (shownHeading.current !== heading) focusHeading();
    shownHeading.current = heading;
  }, [heading, board, asked]);
  // A dialog belongs to its screen, and a link such as "Next page" vanishes when it is followed.
  useLayoutEffect(() => {
    ask(undefined);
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
    cluster: cluster.data,
    counts,
    offline: Boolean(error),
    questions,
    asked,
    unread,
    ask,
    tell: setMessage,
  };
  // A screen starts afresh on a replaced board, except the one that may be showing a new token.
  const key = screen === "connect" ? board : `${board} ${counts?.incarnation}`;
  const ready = screen === "cluster" ? cluster.data : counts && me;
  const trouble = error ?? meError ?? (screen === "cluster" ? cluster.error : undefined);
  /** @param {string} [outcome] */
  const closeDialog = (outcome) => {
    ask((open) => (open === question ? undefined : open));
    if (outcome) setMessage(outcome);
  };
  return html`<${SessionContext.Provider} value=${session}>
    ${h(Sidebar, { screen })}
    <main class=${error && (screen !== "cluster" || cluster.error) ? "outdated" : ""}>
      <header>
        <h1 tabindex="-1">${heading}</h1>
        ${counts && html`<span class="badge ${error ? "bad" : "good"}">${error ? "Not live" : "Live"}</span>`}
      </header>
      ${trouble && outage(trouble, counts)}
      ${counts?.closed && html`<p class="notice warn">This board is closed. You can read it, but not change it.</p>`}
      ${!view && empty("There is no such screen. Choose one from the menu.")}
      ${view && ready ? h(view, { key }) : !trouble && view && html`<p class="empty" aria-busy="true">Loading…</p>`}
      <p class="toast" role="status">${visible(message)}</p>
    </main>
    ${question && h(Dialog, { key: question.title, question, onClose: closeDialog })}
  <//>`;
}

function App() {
  const [refusal, onRefused] = useState("");
  return refusal ? h(Login, { refusal }) : h(Dashboard, { onRefused });
}

applyTheme(savedTheme());
render(h(App, {}), document.body);
