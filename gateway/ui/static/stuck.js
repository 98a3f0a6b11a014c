// The rows of "Needs you" for items that are outdated or parked for a missing input, with the items that are stuck behind them.
import { itemActions } from "./actions/buttons.js";
import { itemDetails, keyAndInput, statusBadge } from "./claims.js";
import { useLive, useSession } from "./live.js";
import { h } from "./third_party/preact.js";
import { waitStatus } from "./waits.js";
import { html, itemsLink, show, table } from "./widgets.js";

const NAMES_SHOWN = 3;

/**
 * Finds the blocked items that the graph's arrows lead to from its first node. An item that only comes after a parked one runs
 * without it, so that arrow does not count.
 * @param {Graph} graph
 */
function blockedBehind({ nodes, edges }) {
  const [own] = nodes;
  const blocked = new Set(nodes.filter((node) => node.status === "blocked").map((node) => node.key));
  const holding = edges.filter(({ from, kind }) => !(from === own.key && kind === "after" && own.status === "parked"));
  const reached = new Set([own.key]);
  for (const key of reached) for (const { from, to } of holding) if (from === key && blocked.has(to)) reached.add(to);
  return [...reached].slice(1);
}

/** The graph has no arrows for waits. A wait ends if its item is parked, but goes on if that is outdated. @param {Get} get @param {Claim} claim */
async function waitingParents(get, { key, status }) {
  if (status === "parked") return [];
  /** @type {Waits} */
  const { parents } = await get(`waits/${key}`, { values: "false", limit: 1 });
  /** @param {string} parent */
  const waitsForIt = async (parent) => {
    /** @type {Matches} */
    const { matches } = await get("search", { pattern: parent });
    const claim = matches[0]?.claim;
    if (waitStatus(claim) !== "waiting") return [];
    // The key without its last character sorts just before it, so the page begins at the item or one of its near neighbours.
    /** @type {Waits} */
    const { items } = await get(`waits/${parent}`, { values: "false", name: claim?.wait, done: "false", after: key.slice(0, -1) });
    return items.some((row) => row.key === key) ? [parent] : [];
  };
  return (await Promise.all(parents.map(waitsForIt))).flat();
}

/** @param {{claim: Claim}} props */
function StuckBehind({ claim }) {
  const loaded = useLive(
    async (get) => {
      /** @type {Promise<Graph>} */
      const graph = get("graph", { key: claim.key, depth: 8 });
      const found = await Promise.all([graph.then(blockedBehind), waitingParents(get, claim)]);
      return [...new Set(found.flat())];
    },
    [claim.key, claim.status],
    { on: useSession().counts?.rev, everyMs: 3000 },
  );
  if (!loaded.data && !loaded.error) return null;
  return show(
    loaded,
    (keys) =>
      keys.length > 0 &&
      html`<small class="below">Stuck behind it: ${keys.slice(0, NAMES_SHOWN).map((key, i) => [i > 0 && ", ", itemsLink(key)])}
        ${keys.length > NAMES_SHOWN && " and more"}</small>`,
  );
}

/** @param {Matches} found */
export const stuckTable = ({ matches }) =>
  table(matches, (m) => m.key, [
    ["Status", statusBadge, "status"],
    ["Key and input", keyAndInput, "item"],
    ["Details", (m) => [itemDetails(m), m.claim && h(StuckBehind, { claim: m.claim })], "text"],
    ["Action", itemActions, "action"],
  ]);
