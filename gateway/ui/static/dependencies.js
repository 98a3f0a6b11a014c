// An item's prerequisites and dependents as a graph. Work flows from left to right.
import { number, plural } from "./format.js";
import { useLive } from "./live.js";
import { doneText } from "./queues.js";
import { useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { card, hrefOfItems, html, problem, toneOf } from "./widgets.js";

/** How many items the graph shows each way, and how many arrows away from the item. "Show more" asks for the most that a node gives. */
const SMALL_GRAPH = { limit: 6, depth: 2 };
const LARGE_GRAPH = { limit: 200, depth: 8 };
const BOX_HEIGHT = 44;
const GAP = { x: 52, y: 10 };
const ARROWHEAD = { length: 6, halfWidth: 4 };
const CHARACTER_WIDTH = 7.3;
const LONGEST_LABEL = 32;
/** A drawing that is too wide shrinks this far before it scrolls. */
const SMALLEST_SCALE = 0.85;
/** A short column is centred within the first rows, at most this many, so that it stays in view beside a very long column. */
const ROWS_IN_VIEW = 7;

/** @typedef {{id: string, level: number, label: string, word: string, tone: string, href?: string}} Box */
/** @typedef {Box & {x: number, y: number, width: number}} Placed */

/** Keeps the end of a long key, because that part says most. @param {string} key */
const shortened = (key) => (key.length > LONGEST_LABEL ? `…${key.slice(1 - LONGEST_LABEL)}` : key);

/** Says how many direct neighbours are left out on the far side of a prerequisite or a dependent. @param {GraphNode} node */
function leftOutText({ level, more_prerequisites, more_dependents }) {
  // The level is 0 for the item itself, negative for its prerequisites, and positive for its dependents.
  if (level < 0 && more_prerequisites) return ` · ${number(more_prerequisites)} more before`;
  if (level > 0 && more_dependents) return ` · ${number(more_dependents)} more behind`;
  return "";
}

/** A node is an item, which has a status, or a pattern of keys, which has counts instead. @param {GraphNode} node @returns {Box} */
function boxOf(node) {
  const { key, level, status, standing, incomplete, counts } = node;
  const itemWord = standing ?? (incomplete ? "incomplete" : status);
  const state = counts ? `${doneText(counts)}${standing ? `, some ${standing}` : ""}` : (itemWord ?? "pattern");
  const word = state + leftOutText(node);
  return { id: key, level, label: shortened(key), word, tone: toneOf(itemWord ?? ""), href: hrefOfItems(key) };
}

/** Adds a box for the direct neighbours that are left out on each side. @param {Graph} graph */
function boxesAndEdges({ nodes, edges }) {
  const [{ key, more_prerequisites, more_dependents }] = nodes;
  const boxes = nodes.map(boxOf);
  /** @type {{from: string, to: string, kind: string}[]} */
  const all = [...edges];
  if (more_prerequisites) {
    boxes.push({ id: "<", level: -1, label: `${number(more_prerequisites)} more`, word: "not shown", tone: "plain more" });
    all.push({ from: "<", to: key, kind: "either" });
  }
  if (more_dependents) {
    boxes.push({ id: ">", level: 1, label: `${number(more_dependents)} more`, word: "not shown", tone: "plain more" });
    all.push({ from: key, to: ">", kind: "either" });
  }
  return { boxes, edges: all };
}

/** @param {Box[]} boxes */
function layOut(boxes) {
  const columns = [...Map.groupBy(boxes, (box) => box.level)].sort(([a], [b]) => a - b).map(([, column]) => column);
  const rows = Math.max(...columns.map((column) => column.length));
  /** @type {Map<string, Placed>} */
  const places = new Map();
  let x = 2;
  for (const column of columns) {
    const width = 24 + CHARACTER_WIDTH * Math.max(12, ...column.map((box) => Math.max(box.label.length, box.word.length)));
    const above = Math.max(0, Math.min(rows, ROWS_IN_VIEW) - column.length) / 2;
    for (const [i, box] of column.entries()) places.set(box.id, { ...box, x, y: 2 + (above + i) * (BOX_HEIGHT + GAP.y), width });
    x += width + GAP.x;
  }
  return { places, width: x - GAP.x / 2, height: rows * (BOX_HEIGHT + GAP.y) - GAP.y + 4 };
}

/**
 * An arrow leaves the right side of a box, and points at the left side of the other.
 * Within a column, or back to an earlier one, it points at the right side.
 * @param {Placed} from @param {Placed} to @param {string} kind
 */
function arrow(from, to, kind) {
  const forwards = to.x > from.x;
  const start = { x: from.x + from.width, y: from.y + BOX_HEIGHT / 2 };
  const tip = { x: forwards ? to.x : to.x + to.width, y: to.y + BOX_HEIGHT / 2 };
  /** The x at a distance from the tip, on the side from which the arrow comes. @param {number} distance */
  const beforeTip = (distance) => (forwards ? tip.x - distance : tip.x + distance);
  const headX = beforeTip(ARROWHEAD.length);
  const curve = `M${start.x} ${start.y}C${start.x + GAP.x / 2} ${start.y} ${beforeTip(GAP.x / 2)} ${tip.y} ${headX} ${tip.y}H${tip.x}`;
  const head = `M${headX} ${tip.y - ARROWHEAD.halfWidth}L${tip.x} ${tip.y}L${headX} ${tip.y + ARROWHEAD.halfWidth}`;
  return html`<path class=${kind} d=${curve} /><path d=${head} />`;
}

/** @param {Placed} box */
function draw({ id, level, label, word, tone, href, x, y, width }) {
  const shape = html`<rect x=${x} y=${y} width=${width} height=${BOX_HEIGHT} rx="8" />
    <text class="key" x=${x + 12} y=${y + 18}>${label}</text><text x=${x + 12} y=${y + 35}>${word}</text>`;
  return href
    ? html`<a key=${id} class=${tone} href=${href} aria-current=${level === 0}>${label !== id && html`<title>${id}</title>`}${shape}</a>`
    : html`<g key=${id} class=${tone}>${shape}</g>`;
}

/** @param {{graph: Graph}} props */
function Drawing({ graph }) {
  const { boxes, edges } = boxesAndEdges(graph);
  const { places, width, height } = layOut(boxes);
  const frame = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => {
    const own = places.get(graph.nodes[0].key);
    const box = frame.current;
    if (own && box) box.scrollLeft = ((own.x + own.width / 2) / width) * box.scrollWidth - box.clientWidth / 2;
  }, []);
  return html`<div class="graph dependencies" ref=${frame}><svg width=${width} height=${height} viewBox="0 0 ${width} ${height}"
    style=${{ minWidth: `${SMALLEST_SCALE * width}px` }} role="group" aria-label="Prerequisites and dependents">
    ${edges.map(({ from, to, kind }) => {
      const [start, end] = [places.get(from), places.get(to)];
      return start && end && arrow(start, end, kind);
    })}
    ${[...places.values()].map(draw)}
  </svg></div>`;
}

/** @param {Graph} graph */
function neighbours({ nodes: [own], edges }) {
  const before = edges.filter((edge) => edge.to === own.key).length + (own.more_prerequisites ?? 0);
  const behind = edges.filter((edge) => edge.from === own.key).length + (own.more_dependents ?? 0);
  return { before, behind };
}

/** Shows nothing for an item that stands alone. @param {{name: string}} props */
export function Dependencies({ name }) {
  const [expanded, setExpanded] = useState(false);
  const size = expanded ? LARGE_GRAPH : SMALL_GRAPH;
  /** @type {Loaded<Graph | undefined>} */
  const { data, error } = useLive(
    (get) => get("graph", { key: name, ...size }).catch((error) => (error.status === 404 ? undefined : Promise.reject(error))),
    [name, expanded],
    { everyMs: 2000 },
  );
  // The last drawing stays while a larger one loads, so that the button keeps the focus.
  const last = useRef(data);
  last.current = data ?? last.current;
  const graph = last.current;
  if (!graph) return error && card("Dependencies", html`<article>${problem(error)}</article>`);
  const { before, behind } = neighbours(graph);
  if (before + behind === 0) return null;
  const cut = graph.nodes.some((node) => node.more_dependents || node.more_prerequisites);
  return card(
    "Dependencies",
    html`<${Drawing} graph=${graph} />
    <footer><small>A solid arrow leads to an item that needs the other to be done. A dashed one leads to an item that runs after the other has ended in any way.${cut && " A dotted one stands for items that are not shown, which may be of either kind."}</small></footer>`,
    html`<small>${plural(before, "prerequisite")} · ${plural(behind, "unfinished dependent")}</small>
    ${(cut || expanded) && html`<button type="button" onClick=${() => setExpanded(!expanded)}>${expanded ? "Show fewer" : "Show more"}</button>`}`,
  );
}
