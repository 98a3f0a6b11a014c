// The screen Cluster: its health, nodes, memory and disk budgets, and elections.
import { stepDownAction } from "../actions/stepdown.js";
import { bytes, duration, exactDuration, number, plural, visible } from "../format.js";
import { useSession } from "../live.js";
import { age, badge, card, html, table, tile } from "../widgets.js";

/**
 * What is left of the node's last answer once it gives no more: the members and the history, but nothing about the present.
 * @param {Cluster} last @returns {Cluster}
 */
export const withoutPresent = (last) => ({
  ...last,
  health: "unknown",
  leader: undefined,
  warnings: [],
  notes: [],
  nodes: last.nodes.map((node) => ({ ...node, role: "unknown", note: undefined, round_trips: undefined, attachments: undefined })),
});

/** @param {ClusterNode} node */
function newestBackup({ backups }) {
  if (!backups) return "off";
  const { newest, failure, every_ms, keep, directory } = backups;
  const schedule = `Every ${exactDuration(every_ms)}, keeping ${number(keep)} in ${visible(directory)}`;
  return html`<span class="below" title=${schedule}>${newest ? `${duration(newest.age_ms)} ago` : "none yet"}</span>
    ${failure && html`<span class="badge bad">last try failed</span>`}`;
}

/** @param {ClusterNode} from @param {ClusterNode[]} nodes */
const roundTrips = (from, nodes) =>
  nodes.map((to) => {
    const trip = from.round_trips?.find((trip) => trip.node_id === to.id);
    if (!trip) return null;
    const { ms = 0, reachable } = trip;
    const time = ms < 1 ? "<1 ms" : `${number(Math.round(ms))} ms`;
    return html`<span class="below"><small>to ${to.name}</small> ${reachable ? time : html`<span class="badge bad">no answer</span>`}</span>`;
  });

/**
 * If no node was given an attachment store and none has files, the stores count as unused, whatever problem they report.
 * @param {ClusterNode[]} nodes
 */
function storeCard(nodes) {
  const stores = nodes.flatMap(({ id, name, attachments }) => (attachments ? [{ id, name, ...attachments }] : []));
  if (!stores.length) return undefined;
  const unused = stores.every((store) => !store.configured && !store.files);
  return card(
    "Attachment store",
    table(stores, (store) => store.id, [
      ["State", (store) => badge(unused ? "unused" : (store.problem ?? "usable")), "status"],
      ["Store", (store) => html`<b>${store.name}</b> <span class="key">${visible(store.location)}</span><p>${visible(store.detail)}</p>`],
    ]),
    html`<small>${plural(stores[0].files, "file")} · ${bytes(stores[0].bytes)}</small>`,
  );
}

/** @param {string} title @param {ClusterBudget} budget */
const budgetTile = (title, { used_bytes: used, budget_bytes: budget }) =>
  tile(title, `${Math.floor((100 * used) / budget)} %`, html`<small>${bytes(used)} of ${bytes(budget)} used</small>`);

/** @param {ClusterBudget} disk */
function diskTile(disk) {
  if (disk.budget_bytes) return budgetTile("Disk budget", disk);
  const why = disk.smallest_node ? `The data of ${disk.smallest_node} is in memory` : "No node has told its volume";
  return tile("Disk budget", "None", html`<small>${why}</small>`);
}

/**
 * Ranks each board by its share of the memory budget or of the disk budget, whichever share is larger.
 * @param {Cluster} cluster
 */
function largestBoards({ boards, memory, disk }) {
  if (!memory) return undefined;
  const diskBudget = disk?.budget_bytes;
  /** @param {Cluster["boards"][number]} row */
  const share = (row) => Math.max((row.memory_bytes ?? 0) / memory.budget_bytes, diskBudget ? row.bytes / diskBudget : 0);
  return card(
    "Largest boards",
    table(boards.toSorted((a, b) => share(b) - share(a)).slice(0, 5), (row) => row.board, [
      ["Board", (row) => row.board, "name"],
      ["Share of the memory budget", (row) => bytes(row.memory_bytes ?? 0), "number"],
      [diskBudget ? "Share of the disk budget" : "Size", (row) => bytes(row.bytes), "number"],
    ]),
  );
}

/**
 * The card of the store is hidden while the node replays its log (`unapplied_entries`). A leadership that is `resumed` only ended
 * a stall of the same leader, so it is not listed as an election.
 */
export function ClusterScreen() {
  const { cluster } = useSession();
  if (!cluster) return null;
  const { nodes } = cluster;
  const committed = Math.max(...nodes.map((node) => node.commit));
  const successors = nodes.filter((node) => node.role === "follower" && node.suffrage === "voter" && node.ready);
  const isKnown = cluster.health !== "unknown";
  /** @param {(node: ClusterNode) => unknown} cell @returns {typeof cell} */
  const ifReachable = (cell) => (node) => (node.role === "unreachable" || !isKnown ? "–" : cell(node));
  return html`
    <div class="tiles">
      ${tile("Health", html`<span class="word">${cluster.health}</span>`, html`<small>${cluster.cluster_name && `${cluster.cluster_name} · `}Feature level ${cluster.level}</small>`)}
      ${tile("Leader", cluster.leader?.name ?? (isKnown ? "None" : "Unknown"), cluster.leader && html`<small>Term ${cluster.term} · ${plural(cluster.recent_elections, "election")} in the last hour</small>`)}
      ${tile("Can lose", isKnown ? plural(cluster.can_lose, "node") : "Unknown", html`<small>of ${plural(cluster.voters, "voter")}</small>`)}
      ${cluster.memory && budgetTile("Memory budget", cluster.memory)}
      ${cluster.disk && diskTile(cluster.disk)}
    </div>
    ${
      isKnown &&
      !cluster.leader &&
      html`<p class="notice warn">Start the nodes that are missing. If most are gone for good, follow "Lost majority" in the manual, or read raftboard recover --help.</p>`
    }
    ${cluster.warnings.map((warning) => html`<p class="notice warn">${visible(warning)}</p>`)}
    ${(cluster.notes ?? []).map((note) => html`<p class="notice">${visible(note)}</p>`)}
    ${card(
      "Nodes",
      table(nodes, (node) => node.id, [
        ["Role", (node) => [badge(node.role), node.suffrage === "nonvoter" && badge(node.suffrage)], "status"],
        [
          "Node",
          (node) =>
            html`<b>${node.name}</b> <small>${node.version}</small><small class="below">${node.grpc_addr}</small><p>${node.note}</p>`,
          "name",
        ],
        ["Lag in entries", ifReachable((node) => number(Math.max(0, committed - node.applied))), "number tight"],
        ["Free disk", ifReachable((node) => bytes(node.disk_free_bytes)), "number tight"],
        ["Newest backup", ifReachable(newestBackup), "number tight"],
        ["Uptime", ifReachable((node) => duration(node.uptime_ms)), "number tight"],
        ["Action", (node) => node.role === "leader" && successors.length > 0 && stepDownAction(node, successors), "action"],
      ]),
    )}
    ${!cluster.unapplied_entries && storeCard(nodes)}
    ${
      nodes.length > 1 &&
      card(
        "Links",
        table(nodes, (node) => node.id, [
          ["From", (node) => node.name, "name"],
          ["Round trips", (node) => (node.round_trips ? roundTrips(node, nodes) : "–"), "number"],
        ]),
      )
    }
    ${largestBoards(cluster)}
    ${card(
      "Latest elections",
      table(
        cluster.leaderships
          .filter((l) => !l.resumed)
          .slice(-10)
          .reverse(),
        (l) => l.term,
        [
          ["Term", (l) => l.term],
          ["Leader", (l) => nodes.find((node) => node.id === l.node_id)?.name ?? html`A former member <small>${l.node_id}</small>`],
          ["Elected", (l) => age(l.time) || "–", "number"],
        ],
        "No node has led yet.",
      ),
    )}`;
}
