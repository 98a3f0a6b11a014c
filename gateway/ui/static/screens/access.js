// The screen Access: it invites people, workers and nodes, and lists and revokes their credentials.
import { inviteAction, inviteNodeAction } from "../actions/invite.js";
import { switchToken } from "../api.js";
import { Action, hasRole } from "../dialog.js";
import { duration, number, visible } from "../format.js";
import { isAuthenticated, useLive, useSession } from "../live.js";
import { hrefWith } from "../route.js";
import { withoutSecret } from "../secrets.js";
import { h } from "../third_party/preact.js";
import { age, badge, card, facts, filters, html, pager, show, table, tabs } from "../widgets.js";

const PAGE = 50;

/** @param {{boards?: string[], keys?: string[]}} scope */
const reachText = ({ boards, keys }) => visible(`${keys ? `${keys.join(", ")} on ` : ""}${boards?.join(", ") ?? "all boards"}`);

/** @param {AccessRecord} record */
const kindOf = (record) => (record.admits_nodes ? "join string" : record.certificate ? "certificate" : "token");

/**
 * The node calls a credential that is still valid "holds".
 * @param {AccessRecord} record
 */
const stateOf = ({ state }) => (state === "holds" ? "valid" : state);

/** @param {{expires_in_ms?: number}} record */
const expiryText = ({ expires_in_ms: left }) => (left === undefined ? "never" : `in ${duration(left)}`);

/** @param {Session} session @param {AccessRecord} record @returns {DialogContent} */
function revokeDialog(session, record) {
  const { id, principal, admits_nodes: join } = record;
  const own = id === session.me?.credential;
  const what = join ? `the join string ${id}` : `the ${kindOf(record)} ${id} of ${principal}`;
  const effect = join
    ? "No further node can join with it. The nodes that have joined stay members."
    : "It stops working at once, on every machine that has it. Its items become free when their leases end.";
  return {
    title: `Revoke ${what}?`,
    verb: own ? "Revoke and sign out" : "Revoke",
    danger: true,
    body: html`${
      own &&
      html`<p class="notice warn"><b>You are signed in with this ${kindOf(record)}.</b>
        <span>To get back in, you need a new invitation from another operator or from a node's machine.</span></p>`
    }
    <p>${effect} You cannot undo this.</p>
    ${facts({ Roles: record.roles.join(", "), Reaches: !join && reachText(record), "Made by": record.author, Expires: expiryText(record) })}`,
    run: async (_, write) => {
      await write(`/tokens/${id}`, undefined, { method: "DELETE" });
      if (own) switchToken();
      return `Revoked ${what}.`;
    },
  };
}

/** @param {AccessRecord} record */
const revokeAction = (record) =>
  record.state === "holds" &&
  h(Action, {
    label: "Revoke",
    subject: `${record.id} of ${record.principal}`,
    roles: ["operator"],
    dialog: (session) => revokeDialog(session, record),
  });

/** @param {string} [who] @param {string} [time] */
const byWhom = (who, time) => html`${who} <small class="below">${age(time)}</small>`;

/** @param {Me} me @param {boolean} mayRevoke @returns {Column<AccessRecord>[]} */
const columns = (me, mayRevoke) => [
  ["State", (r) => badge(stateOf(r)), "status"],
  [
    "Name",
    (r) => html`<b>${r.admits_nodes ? "New nodes" : r.principal}</b> ${r.id === me.credential && html`<span class="count busy">you</span>`}
      <small class="below">${kindOf(r)} <code>${r.id}</code></small>${r.certificate && html`<small class="clamp">${visible(r.certificate)}</small>`}`,
    "name",
  ],
  [
    "Roles and reach",
    (r) =>
      r.admits_nodes ? "admits nodes" : html`${r.roles.join(", ")} <small class="clamp" title=${reachText(r)}>${reachText(r)}</small>`,
    "text reach",
  ],
  ["Made by", (r) => byWhom(r.author, r.time)],
  [
    "Expires",
    (r) => (r.revoked_by ? byWhom(`revoked by ${r.revoked_by}`, r.revoked_time) : r.state === "holds" ? expiryText(r) : "expired"),
  ],
  ...(mayRevoke ? [/** @type {Column<AccessRecord>} */ (["Action", revokeAction, "action"])] : []),
];

/**
 * The key for sorting by age and for paging. Unlike an index, it keeps a page in place while others are invited and revoked.
 * @param {AccessRecord} record
 */
const position = ({ time, id }) => `${String(time ? Date.parse(time) : 0).padStart(14, "0")}-${id}`;

/** @template {AccessRecord} T @param {T[]} all @param {string} text */
function matching(all, text) {
  const words = text.toLowerCase().split(/\s+/);
  return all.filter((r) => {
    const known = [r.id, r.principal, kindOf(r), r.roles, r.boards, r.keys, r.certificate, r.author, r.revoked_by].join(" ").toLowerCase();
    return words.every((word) => known.includes(word));
  });
}

/** @param {{me: Me, mayRevoke: boolean}} props */
function Records({ me, mayRevoke }) {
  const { text = "", state = "", after } = useSession().params;
  /** @type {Loaded<(AccessRecord & {position: string})[]>} */
  const loaded = useLive(
    async (get) => {
      /** @type {Answer<"listTokens">} */
      const { credentials } = await get("/tokens");
      return credentials.map((r) => ({ ...r, position: position(r) })).sort((a, b) => (a.position < b.position ? 1 : -1));
    },
    [],
    { everyMs: 5000 },
  );
  return html`
    ${filters([["text", "Find", "name, ID, role, board or token", withoutSecret]])}
    ${tabs("state", ["", "expired", "revoked", "all"], state, "valid")}
    ${show(loaded, (all) => {
      const found = matching(all, text);
      const rows = found.filter((r) => state === "all" || stateOf(r) === (state || "valid"));
      const rest = rows.filter((r) => !after || r.position < after);
      const hidden = found.length - rows.length;
      return card(
        "Tokens and join strings",
        [
          table(rest.slice(0, PAGE), (r) => r.id, columns(me, mayRevoke), "Nothing matches."),
          pager("after", after, rest.length > PAGE && rest[PAGE - 1].position),
        ],
        html`<span class="count plain">${number(rows.length)}</span>
        ${!state && hidden > 0 && html`<small><a href=${hrefWith({ state: "all" })}>Also show ${number(hidden)} that ended</a></small>`}`,
      );
    })}`;
}

/** @param {Session} session */
function nodeInvitation(session) {
  const { cluster } = session;
  if (!cluster) return html`<p class="empty" aria-busy="true">Loading…</p>`;
  if (!cluster.admits_nodes)
    return html`<article><p>This node has no key of the cluster's authority, so it cannot admit others. Join strings need a cluster
      founded with <code>raftboard serve --init</code>.</p>
      <p>Give the new node a certificate from <code>raftboard cert issue</code>, and start it with <code>--join HOST:PORT</code>.</p></article>`;
  return html`<article><p>A join string lets a new machine become a node with one command.</p><div>${inviteNodeAction()}</div></article>`;
}

/** @param {Session} session */
const invitations = (session) => html`<div class="halves">
  ${card(
    "People and workers",
    html`<article><p>A login string lets its holder use the command line, MCP, Python and this dashboard.</p><div>${inviteAction()}</div></article>`,
  )}
  ${card("Nodes", nodeInvitation(session))}
</div>`;

/** @param {Me} me @param {string} reason */
const ownAccess = (me, reason) =>
  card("Your access", [
    facts({ Name: me.principal, Roles: me.roles.join(", "), Reaches: reachText(me), ID: me.credential }),
    html`<article><p>${reason} Ask an operator, or run this on a node's machine and sign in with the string that it prints:</p>
      <pre>raftboard invite ${me.principal} --role operator --data-dir /var/lib/raftboard</pre></article>`,
  ]);

const noAuthentication = () =>
  card(
    "This cluster has no authentication",
    html`<article><p>Whoever reaches this node chooses their own name and needs no token, so there is nothing to invite to or revoke.
      That is how <code>raftboard dev</code> and <code>--auth off</code> work. These commands found a secured cluster and invite you to it:</p>
      <pre>raftboard serve --init --data-dir data</pre>
      <p>Then, in a second terminal:</p>
      <pre>raftboard invite YOUR-NAME --role operator --data-dir data</pre></article>`,
  );

export function Access() {
  const session = useSession();
  const { me } = session;
  if (!me) return null;
  if (!isAuthenticated(session)) return noAuthentication();
  const operator = hasRole(session, ["operator"]);
  const manages = operator && !me.boards && !me.keys;
  const reason = operator
    ? "Your token is limited to some boards or keys, so it cannot invite or revoke, and lists only the tokens within its reach."
    : "Only an operator may invite and revoke.";
  return html`
    ${manages ? invitations(session) : ownAccess(me, reason)}
    ${hasRole(session, ["operator", "backup"]) && h(Records, { me, mayRevoke: manages })}`;
}
