// The cards for the keys "objective" and "plan", in which an orchestrator tells the agents what the board is for.
import { fileList } from "../attachments.js";
import { useLive, useSession } from "../live.js";
import { href } from "../route.js";
import { h } from "../third_party/preact.js";
import { age, card, empty, html, markBadge, show } from "../widgets.js";
import { anyMatches, listKeys, narrowed, useVersions } from "./keys.js";
import { excerpt, recordLink } from "./parts.js";

const PARTS_SHOWN = 6;

/** @param {{title: string, name: string, invalidations: number, footer?: unknown}} props */
function Aim({ title, name, invalidations, footer }) {
  const { board } = useSession();
  const loaded = useVersions(name, { limit: 1 }, invalidations);
  const entry = loaded.data?.versions.find((version) => !version.deleted);
  const body = () =>
    entry
      ? html`<article><p class="clamp tall lines">${excerpt(entry)}</p>${fileList(`${name}@${entry.version}`, entry.attachments)}</article>`
      : !footer && empty(html`None yet. An orchestrator writes it: <code>raftboard set ${name} --text '…' -b ${board}</code>`);
  return card(
    title,
    [show(loaded, body), footer],
    entry && html`${markBadge(entry)}<small>${entry.author} · ${age(entry.time)}</small>${recordLink(`${name}@${entry.version}`)}`,
  );
}

/** @param {KeyPage} page */
const partLinks = ({ keys, next }) =>
  keys.length > 0 &&
  html`<footer>${keys.map(({ key, version }) => recordLink(`${key}@${version}`, key))}
    ${next && html`<a href=${href("items", { pattern: "plan/**" })}>Show all parts</a>`}</footer>`;

/**
 * Shows a card only if the board declares its key, and the token may read it.
 * @param {{namespaces: Namespace[], invalidations: number}} props
 */
export function Aims({ namespaces, invalidations }) {
  const { me, counts } = useSession();
  const declared = namespaces.map((space) => space.pattern);
  const reached = me?.keys ?? ["**"];
  // `below` has the patterns of the plan's parts: the keys under plan/ that the board declares and the token may read.
  const below = declared.flatMap((space) => narrowed(space, "plan/**")).flatMap((part) => reached.flatMap((keys) => narrowed(part, keys)));
  const parts = useLive((get) => listKeys(get, below, PARTS_SHOWN), below, { on: counts?.rev, everyMs: 3000 });
  const aims = [
    { title: "Objective", name: "objective" },
    { title: "Plan", name: "plan", footer: parts.error ? show(parts, partLinks) : parts.data && partLinks(parts.data) },
  ].filter(({ name }) => anyMatches(declared, name) && anyMatches(reached, name));
  return aims.length > 0 && html`<div class="halves aims">${aims.map((aim) => h(Aim, { ...aim, invalidations }))}</div>`;
}
