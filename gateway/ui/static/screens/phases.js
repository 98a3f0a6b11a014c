// The screen Phases: a workflow's phases as a graph of their dependencies, with their conflicts and data.
import { eraseAction } from "../actions/erase.js";
import { conflictTable } from "../conflicts.js";
import { KINDS } from "../feed.js";
import { plural, visible } from "../format.js";
import { allPages, useChanges, useLive, useSession } from "../live.js";
import { href } from "../route.js";
import { useMemo } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { OneVersion, VersionList } from "../versions.js";
import { badge, card, empty, facts, html, refLinks, show, toneOf, valueBlock } from "../widgets.js";
import { whyList } from "./item.js";

const BOX = { width: 184, height: 60 };
const SPACING = { x: 240, y: 80 };

/** Puts each phase one column to the right of its deepest dependency. @param {Phase[]} phases */
function layOut(phases) {
  const byID = new Map(phases.map((phase) => [phase.id, phase]));
  /** @type {Map<string, {column: number, x: number, y: number}>} */
  const places = new Map();
  // `heights` has, for each column, the y at which its next box goes.
  /** @type {number[]} */
  const heights = [];
  /** @param {string} id @returns {{column: number, x: number, y: number}} */
  const placeOf = (id) => {
    let place = places.get(id);
    if (!place) {
      const column = Math.max(0, ...(byID.get(id)?.dependencies ?? []).map((other) => placeOf(other).column + 1));
      place = { column, x: column * SPACING.x, y: heights[column] ?? 0 };
      heights[column] = place.y + SPACING.y;
      places.set(id, place);
    }
    return place;
  };
  for (const { id } of phases) placeOf(id);
  return { placeOf, width: (heights.length - 1) * SPACING.x + BOX.width, height: Math.max(...heights) };
}

/**
 * Draws an arrow between two boxes. If it skips columns, it makes a detour between two rows, so that it crosses no box.
 * @param {{x: number, y: number}} from @param {{x: number, y: number}} to
 */
function arrow(from, to) {
  const gap = SPACING.x - BOX.width;
  /** An SVG curve that crosses the gap between two columns and moves down by `dy`. @param {number} dy */
  const bend = (dy) => `c${gap / 2} 0 ${gap / 3} ${dy} ${gap} ${dy}`;
  const detour = to.y < from.y ? -SPACING.y / 2 : SPACING.y / 2;
  const way = to.x - from.x > SPACING.x ? `${bend(detour)}H${to.x - gap}${bend(to.y - from.y - detour)}` : bend(to.y - from.y);
  return html`<path d="M${from.x + BOX.width} ${from.y + BOX.height / 2}${way}m-6 -4l6 4l-6 4" />`;
}

/** @param {Phase[]} phases @param {Conflict[]} conflicts @param {string} chosen */
function graph(phases, conflicts, chosen) {
  if (!phases.length) return empty(html`This board has no phases. <code>raftboard phase define</code> makes some.`);
  const { placeOf, width, height } = layOut(phases);
  const contested = new Set(conflicts.map((conflict) => conflict.phase));
  /** @param {Phase} phase */
  const box = ({ id, name, status, owner, stale_inputs }) => {
    const word = contested.has(id) ? "conflict" : status;
    const style = { left: `${placeOf(id).x}px`, top: `${placeOf(id).y}px`, width: `${BOX.width}px`, height: `${BOX.height}px` };
    return html`<a key=${id} class=${toneOf(word)} style=${style} href=${href("phases", { phase: id })} aria-current=${id === chosen}>
      <b>${visible(name) || id}</b><small>${[word.replace("_", " "), stale_inputs && "stale inputs", owner].filter(Boolean).join(" · ")}</small>
    </a>`;
  };
  return html`<div class="graph"><div>
    <svg width=${width} height=${height} aria-hidden="true">
      ${phases.flatMap(({ id, dependencies = [] }) => dependencies.map((other) => arrow(placeOf(other), placeOf(id))))}
    </svg>
    ${phases.toSorted((a, b) => placeOf(a.id).x - placeOf(b.id).x).map(box)}
  </div></div>`;
}

/** @param {{phase: Phase}} props */
function Details({ phase }) {
  const { id, version: newest } = phase;
  const session = useSession();
  const { version } = session.params;
  const name = `phase:${id}`;
  /** @type {Loaded<{data?: unknown, isHidden?: boolean}>} */
  const content = useLive(
    (get) =>
      get(`phases/${id}`).catch((error) =>
        error.status === 409 ? { data: "Your role may read this once the phase is completed.", isHidden: true } : Promise.reject(error),
      ),
    [id],
    { on: `${phase.version} ${phase.status}` },
  );
  /** @type {Loaded<Answer<"explainKey">>} */
  const why = useLive((get) => get(`why/${name}`), [id]);
  return html`<div class="columns">
    ${card(
      id,
      [
        facts({
          Status: badge(phase.status),
          "Newest version": newest,
          Owner: phase.owner,
          "Locked by": phase.locked_by,
          Needs: refLinks(phase.dependencies?.map((other) => `phase:${other}`)),
        }),
        show(content, ({ data, isHidden }) =>
          version && !isHidden ? h(OneVersion, { name, version, newest }) : html`<article>${valueBlock(data ?? {})}</article>`,
        ),
      ],
      eraseAction(name, session),
    )}
    <div>
      ${card(
        "Why",
        show(why, ({ rows }) => whyList(rows)),
      )}
      ${newest > 0 && content.data && !content.data.isHidden && h(VersionList, { name, newest, keep: { phase: id } })}
    </div>
  </div>`;
}

export function Phases() {
  const chosen = useSession().params.phase;
  const on = useChanges({ kind: [...KINDS.phases, "lease_expired", "erase"] });
  /** @type {Loaded<[Phase[], Conflict[]]>} */
  const loaded = useLive((get) => Promise.all([allPages(get, "phases", "phases"), allPages(get, "phase-conflicts", "conflicts")]), [], {
    on,
  });
  const drawing = useMemo(() => loaded.data && graph(...loaded.data, chosen), [loaded.data, chosen]);
  return show(loaded, ([phases, conflicts]) => {
    const phase = phases.find(({ id }) => id === chosen);
    return html`
      ${card(plural(phases.length, "phase"), drawing, html`<small>${phases.filter((p) => p.status === "completed").length} completed</small>`)}
      ${conflicts.length > 0 && card("Conflicts", conflictTable(conflicts))}
      ${phase ? h(Details, { phase }) : chosen && empty(`There is no phase ${visible(chosen)}.`)}`;
  });
}
