// A job with its children and theirs: each item's state, and what it and its descendants have counted.
import { sumsList } from "./attempts.js";
import { number, plural, visible } from "./format.js";
import { hasWorkQueue, useLive, useSession } from "./live.js";
import { doneText, itemCount, NOTABLE, progress } from "./queues.js";
import { useRef, useState } from "./third_party/hooks.js";
import { h } from "./third_party/preact.js";
import { waitStatus } from "./waits.js";
import { badge, card, empty, facts, flagBadges, html, itemsLink, show } from "./widgets.js";

const CHILDREN_SHOWN = 20;
// Deeper rows would not fit on a phone. Their links lead to screens on which the tree goes on.
const DEEPEST = 6;
// The unfolded keys travel in the request's URL, whose length a proxy may limit.
const MOST_UNFOLDED = 16;

/**
 * The unfolded items. Each has the cursors of the pages of children that the user has gone through, so the last is that of the present page.
 * @typedef {Map<string, string[]>} Unfolded
 */

/** @param {TreeItem} item */
export const treeStatus = (item) =>
  html`<span class="badges">${badge(item.forgotten ? "forgotten" : (item.standing ?? waitStatus(item) ?? item.status))}
    ${flagBadges({ incomplete: item.incomplete && !item.standing, shared: item.shared })}</span>`;

/** @param {TreeItem} item */
export const treeProgress = ({ counts }) =>
  html`${progress(counts)}<small>${doneText(counts)}${NOTABLE.map((s) => Boolean(counts[s]) && ` · ${number(counts[s] ?? 0)}\u00a0${s}`)}</small>`;

/** The sums of an item and its descendants. @param {TreeItem} item */
export const treeSums = ({ sums, partial }) => [
  sumsList(sums),
  partial === "incomplete" && html`<small class="below" title=${INCOMPLETE}>or more</small>`,
];

const INCOMPLETE =
  "The run may have cost more. Another job has taken over one of its items, an older version of the board has removed one, or it has too many names of counts.";

/** @type {Record<string, string>} */
const REMOVED = {
  some: "The board has removed items that these jobs posted or waited for. They are not listed, nor counted as items.",
  perhaps: "The board has removed items since this run began, and cannot tell whether any belonged to it. Those are not listed.",
};

export const LIMITED = "Your token is limited to some keys. The totals leave out any other items, and all that descends from those.";

/** @param {Tree} tree */
const caveats = ({ items: [{ removed, partial }], limited }) => [
  partial === "incomplete" && html`<p class="notice warn">${INCOMPLETE}</p>`,
  removed && empty(REMOVED[removed]),
  limited && empty(LIMITED),
];

/** @param {Tree} tree */
const totals = ({ items: [root], top }) =>
  facts({
    [top ? "This part in all" : "In all"]: sumsList(root.sums) || "Its jobs have counted nothing",
    "This item alone": sumsList(root.own),
    [plural(itemCount(root.counts), "item")]: treeProgress(root),
  });

/** Returns the keys above the item at an index of the rows. @param {TreeItem[]} items @param {number} index */
const ancestorsAt = (items, index) =>
  Array.from({ length: items[index].depth }, (_, depth) => items.findLast((item, i) => i < index && item.depth === depth)?.key);

/** Its children may all be removed, and have left only their sums. @param {TreeItem} item */
const isParent = ({ children, removed, partial, own, sums }) =>
  children > 0 || removed === "some" || partial === "incomplete" || JSON.stringify(own) !== JSON.stringify(sums);

/** @param {number} depth */
const indent = (depth) => ({ "--depth": depth - 1 });

/**
 * The buttons stay when they have no page to lead to, so that they keep the keyboard's focus.
 * @param {TreeItem} item @param {string[]} pages @param {(pages: string[]) => void} turn
 */
function pagerRow({ key, depth, next }, pages, turn) {
  /** @param {string} label @param {string[] | false} to */
  const turner = (label, to) =>
    html`<button type="button" aria-label="${label} children of ${key}" aria-disabled=${!to} onClick=${() => to && turn(to)}>${label}</button>`;
  return (
    (next || pages.length > 0) &&
    html`<tr key="pages of ${key}"><td class="text" colspan="5"><span class="branch" style=${indent(depth + 1)}>
      ${turner("Previous", pages.length > 0 && pages.slice(0, -1))}${turner("Next", next ? [...pages, next] : false)}
      <small>Page ${number(pages.length + 1)}</small>
    </span></td></tr>`
  );
}

/** @param {TreeItem} item @param {boolean} isUnfolded @param {() => void} toggle */
function itemRow(item, isUnfolded, toggle) {
  const { key, depth, children } = item;
  const folds = children > 0 && depth < DEEPEST;
  return html`<tr key=${key}>
    <td class="item"><span class="branch" style=${indent(depth)}>
      ${folds ? html`<button type="button" class="fold" aria-expanded=${isUnfolded} aria-label="Children of ${key}" onClick=${toggle} />` : html`<i class="fold" />`}
      <span>${itemsLink(key)}${children > 0 && !folds && html`<small class="below">Open it to go deeper</small>`}</span>
    </span></td>
    <td class="status">${treeStatus(item)}</td>
    <td class="cost" data-label="Own cost">${sumsList(item.own)}</td>
    <td class="cost" data-label="With descendants">${isParent(item) ? treeSums(item) : undefined}</td>
    <td class="text">${children > 0 && treeProgress(item)}</td>
  </tr>`;
}

/** @param {TreeItem[]} items @param {Unfolded} unfolded @param {(unfolded: Unfolded) => void} change */
function branches(items, unfolded, change) {
  /** @param {number} index */
  const toggle = (index) => {
    const { key } = items[index];
    const above = ancestorsAt(items, index);
    // When too many are unfolded, all fold again but those that lead to this item.
    const kept = new Map([...unfolded].filter(([other]) => unfolded.size < MOST_UNFOLDED || above.includes(other)));
    change(unfolded.has(key) ? new Map([...unfolded].filter(([other]) => other !== key)) : kept.set(key, []));
  };
  const rows = items.flatMap((item, index) => {
    // A list's pager follows the last row below it, so each row may close the lists of several of its ancestors.
    const nextDepth = items[index + 1]?.depth ?? 0;
    const closed = [...ancestorsAt(items, index), item.key].slice(nextDepth).toReversed();
    const pagers = closed.map((key) => {
      const [owner, pages] = [items.find((other) => other.key === key), unfolded.get(key ?? "")];
      return owner && pages && pagerRow(owner, pages, (to) => change(new Map(unfolded).set(owner.key, to)));
    });
    return [index > 0 && itemRow(item, unfolded.has(item.key), () => toggle(index)), ...pagers].filter(Boolean);
  });
  if (!rows.length) return empty("No child matches.");
  return html`<table class="tree">
    <thead><tr>${["Item", "Status", "Own cost", "With descendants", "Progress"].map((heading) => html`<th scope="col">${heading}</th>`)}</tr></thead>
    <tbody>${rows}</tbody>
  </table>`;
}

/** @param {Tree} tree */
const wayUp = ({ top, top_removed }) => [
  top && html`<p class="empty">This item is part of the run of ${itemsLink(top)}.</p>`,
  top_removed && empty(`The job that posted ${visible(top) || "this item"} has been removed, so the rest of its run cannot be found.`),
];

/** @param {{name: string, actions: unknown}} props */
function RunTree({ name, actions }) {
  const [unfolded, setUnfolded] = useState(/** @type {Unfolded} */ (new Map([[name, []]])));
  const [hidesDone, setHidesDone] = useState(false);
  const open = [...unfolded].map(([key, pages]) => [key, ...pages.slice(-1)].join(" "));
  const query = { key: name, open, done: hidesDone && "false", limit: CHILDREN_SHOWN };
  /** @type {Loaded<Tree>} */
  const { data, error } = useLive((get) => get("tree", query), [query], { everyMs: 2000 });
  // The old rows stay while others load, because one of them has the keyboard's focus.
  const shown = useRef(data);
  shown.current = data ?? shown.current;
  const tree = shown.current;
  // Most items are part of no run, so a visible "Loading" would only flash.
  if (!tree) return error ? show({ error }, String) : html`<div aria-busy="true" hidden />`;
  const [{ children, counts }] = tree.items;
  const mayHaveUnfinished = tree.limited || counts.done + (counts.cancelled ?? 0) < counts.entries;
  const hasRun = isParent(tree.items[0]);
  if (!hasRun && !tree.top && !tree.top_removed) return undefined;
  const filter = () => {
    setHidesDone(!hidesDone);
    setUnfolded(new Map([...unfolded.keys()].map((key) => [key, []])));
  };
  return card(
    "Run",
    show({ data: tree, error }, () => [
      wayUp(tree),
      hasRun && [totals(tree), caveats(tree)],
      children > 0 && branches(tree.items, unfolded, setUnfolded),
    ]),
    children > 0 && [
      html`<label class="choice"><input type="checkbox" checked=${hidesDone} onChange=${filter} />Hide what is done</label>`,
      mayHaveUnfinished && actions,
    ],
  );
}

/** @param {{claim: Claim, actions: unknown}} props */
export const RunCard = ({ claim, actions }) => hasWorkQueue(useSession()) && h(RunTree, { key: claim.key, name: claim.key, actions });
