// The dialogs that make a credential: a login string for a person or worker, a join string for a node, or a bare token.
// Such a string is a secret. The page keeps it only in the dialog or screen that shows it, so it is gone when that closes.
import { asProblem } from "../api.js";
import { Action } from "../dialog.js";
import { UNITS_MS, visible } from "../format.js";
import { h } from "../third_party/preact.js";
import { copyButton, facts, html } from "../widgets.js";
import { list, mistake, textField, typed } from "./fields.js";

/** What the form holds when it opens. @typedef {{role?: string, board?: string}} Proposal */

const ROLES = {
  observer: "Only reads.",
  worker: "Posts and works on items, and writes keys and messages.",
  orchestrator: "A worker who steers all items, queues and phases.",
  supervisor: "A worker who settles conflicts and retries parked items.",
  digester: "A worker who posts digests of the transcript.",
  operator: "A worker who manages nodes, boards, queues and access.",
  backup: "Reads, saves snapshots and lists tokens.",
};

const { m: minute, h: hour, d: day } = UNITS_MS;
/** The choices for the expiry, in milliseconds. @typedef {Record<string, number>} Lifetimes */
/** @type {Lifetimes} */
const LOGIN_LIFETIMES = { "1 hour": hour, "12 hours": 12 * hour, "7 days": 7 * day, "30 days": 30 * day, "1 year": 365 * day, Never: 0 };
/** @type {Lifetimes} */
const JOIN_LIFETIMES = { "10 minutes": 10 * minute, "1 hour": hour, "1 day": day, "7 days": 7 * day };

/** @param {Lifetimes} lifetimes @param {string} usual */
const expiryField = (lifetimes, usual) =>
  html`<label>Expires after<select name="life">${Object.keys(lifetimes).map(
    (life) => html`<option defaultSelected=${life === usual}>${life}</option>`,
  )}</select></label>`;

const addressField = () => html`<details><summary>If the nodes are behind NAT or mapped ports</summary>
  ${textField("Their gRPC addresses, as the other machine reaches them", "addresses", "host:8970, host:8970")}</details>`;

/**
 * Reads a list from a field. An empty field gives undefined, which stands for the default, such as all boards. A field that holds
 * only commas must not mean that, so it gives an empty list, which the node refuses.
 * @param {FormData} form @param {string} name
 */
const listIn = (form, name) => (typed(form, name) ? list(typed(form, name)) : undefined);

/**
 * Makes a credential. The cluster keeps only a hash of its secret, so the repeat of a request whose answer was lost cannot show that.
 * @template T @param {Write} write @param {string} path @param {object} request @returns {Promise<T>}
 */
async function issue(write, path, request) {
  try {
    return await write(path, request);
  } catch (error) {
    if (asProblem(error).body.code !== "request_id_reused") throw error;
    throw mistake(
      "It was created, but the answer with its secret was lost, so nobody can use it.",
      "Confirm again to create another. You can revoke the lost one under Access.",
    );
  }
}

/**
 * What the dialog shows once the invitation is made. If the user has closed the dialog by then, the page shows `brief` instead.
 * @param {Invitation} invitation
 * @param {{title: string, command: string, use: string, life: string, more?: unknown}} words
 * @returns {DialogContent}
 */
const shownOnce = ({ id, string, endpoints }, { title, command, use, life, more }) => ({
  title,
  verb: "",
  brief: `You closed the dialog before it could show the string. Revoke ${id} under Access, and invite again.`,
  body: html`<p>${use}</p>
    <pre class="secret">${command} ${string}</pre>
    <div class="copies">${copyButton("Copy the command", `${command} ${string}`, "primary")}${copyButton("Copy only the string", string)}</div>
    <p class="notice warn"><b>You see this string only once.</b><span>It is a secret, so send it as you would a password.</span></p>
    ${facts({ ID: id, "Expires after": life, Addresses: visible(endpoints.join(", ")) })}
    ${more}`,
});

/** @param {Session} session @param {string[]} boards */
function boardNotes({ cluster }, boards) {
  const missing = cluster ? boards.filter((name) => !cluster.boards.some((row) => row.board === name)) : [];
  return [
    missing.length > 0 && html`<p class="notice warn">These boards do not exist yet: ${missing.join(", ")}</p>`,
    boards.length > 0 && !boards.includes("default") && html`<p>Commands then need <code>--board ${boards[0]}</code>.</p>`,
  ];
}

/** @param {Session} session @param {Proposal} proposed @returns {DialogContent} */
const loginDialog = (session, proposed) => ({
  title: "Invite a person or worker",
  verb: "Invite",
  body: html`
    <label>Name, which signs their work<input name="name" placeholder="ann" required autocapitalize="off" autocomplete="off" /></label>
    <fieldset class="roles"><legend>Roles</legend>${Object.entries(ROLES).map(
      ([role, rights]) =>
        html`<label class="choice"><input type="checkbox" name="role" value=${role} defaultChecked=${role === proposed.role} /><b>${role}</b> <small>${rights}</small></label>`,
    )}</fieldset>
    <div class="fields">
      ${textField("Boards", "boards", "all", proposed.board)}
      ${textField("Key patterns", "keys", "all, or facts/*")}
      ${expiryField(LOGIN_LIFETIMES, "30 days")}
    </div>
    ${addressField()}`,
  run: async (form, write) => {
    const [principal, life] = [typed(form, "name"), typed(form, "life")];
    const [boards, keys, addresses] = ["boards", "keys", "addresses"].map((name) => listIn(form, name));
    const roles = form.getAll("role");
    if (!roles.length) throw mistake("No role is chosen.", "Choose at least one.");
    const ttl_ms = LOGIN_LIFETIMES[life];
    return shownOnce(await issue(write, "/invitations", { principal, roles, boards, keys, ttl_ms, addresses }), {
      title: `The login string for ${principal}`,
      command: "raftboard login",
      use: "Run this on each machine that needs access. The sign-in form of this dashboard takes the string too.",
      life,
      more: boardNotes(session, boards ?? []),
    });
  },
});

/** @returns {DialogContent} */
const joinDialog = () => ({
  title: "Invite a node",
  verb: "Invite",
  body: html`<p>A join string admits any number of nodes until it expires or you revoke it. A node gets all data and the key of the
    cluster's authority, so whoever holds the string can take over the cluster.</p>
    ${expiryField(JOIN_LIFETIMES, "1 hour")}
    ${addressField()}`,
  run: async (form, write) => {
    const life = typed(form, "life");
    const ttl_ms = JOIN_LIFETIMES[life];
    return shownOnce(await issue(write, "/invitations", { node: true, ttl_ms, addresses: listIn(form, "addresses") }), {
      title: "The join string",
      command: "raftboard serve --join",
      use: "Run this on each new machine. The node then appears under Cluster.",
      life,
    });
  },
});

/** @param {Session} session @param {(secret: string) => void} created @returns {DialogContent} */
const tokenDialog = (session, created) => ({
  title: `Create a token for the board ${session.board}`,
  verb: "Create",
  body: html`
    <label>Name<input name="name" placeholder="scout" required /></label>
    <label>Role<select name="role">${["worker", "observer", "orchestrator", "supervisor"].map((role) => html`<option>${role}</option>`)}</select></label>
    <label>Days until it expires<input name="days" type="number" min="1" defaultValue="30" required /></label>`,
  run: async (form, write) => {
    const request = {
      principal: form.get("name"),
      roles: [form.get("role")],
      boards: [session.board],
      ttl_ms: Number(form.get("days")) * day,
    };
    /** @type {Answer<"createToken">} */
    const { token } = await issue(write, "/tokens", request);
    created(token);
    return `Created a token for ${request.principal}.`;
  },
});

/** @param {(secret: string) => void} created */
export const createTokenAction = (created) =>
  h(Action, { label: "Create a token", roles: ["operator"], dialog: (session) => tokenDialog(session, created) });

/** @param {Proposal} proposed */
export const inviteAction = (proposed = {}) =>
  h(Action, { label: "Invite a person or worker", roles: ["operator"], dialog: (session) => loginDialog(session, proposed) });

export const inviteNodeAction = () => h(Action, { label: "Invite a node", roles: ["operator"], dialog: joinDialog });
