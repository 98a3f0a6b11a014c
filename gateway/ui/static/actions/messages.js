// Writing to agents. Every message that the dashboard sends is marked as written by a person.
import { Action, hasRole } from "../dialog.js";
import { visible } from "../format.js";
import { useSession } from "../live.js";
import { h } from "../third_party/preact.js";
import { html, valueBlock } from "../widgets.js";
import { mistake, textField } from "./fields.js";
import { WRITERS } from "./roles.js";

const DISMISSAL = "I will not answer this. Go on without an answer.";

/** Says why the user cannot write to agents, or returns nothing if they can. @param {Session} session */
export function whyNoMessages(session) {
  if (session.counts?.closed) return "You cannot reply, because this board is closed.";
  if (!hasRole(session, WRITERS))
    return "You cannot reply, because your token only reads. Sign in with one that may write, such as a worker's.";
}

/** @param {Write} write @param {{to?: string[], reply_to?: number, text: string, if_open?: boolean}} letter @returns {Promise<Answer<"sendMessage">>} */
export async function send(write, letter) {
  if (!letter.text.trim()) throw mistake("the message is empty", "write some text first");
  return write("inbox", { ...letter, person: true });
}

/** @param {string} label @param {boolean} focused */
const messageField = (label, focused, text = "") =>
  html`<label>${label}<textarea class="prose" name="text" rows="4" required autofocus=${focused} defaultValue=${text} /></label>`;

/** @param {string} name @returns {DialogContent} */
const messageDialog = (name) => ({
  title: name ? `Send a message to ${name}` : "Send a message",
  verb: "Send",
  body: html`${textField("To, with commas between names", "to", "scout, analyst", name)}
    ${messageField("Message", Boolean(name))}
    <small>An item's key reaches its present and later attempts, and “all” reaches everybody.</small>
    <small>Messages are not private: they are part of the transcript.</small>`,
  run: async (form, write) => {
    const to = String(form.get("to")).match(/[^\s,]+/g) ?? [];
    const { absent = [] } = await send(write, { to, text: String(form.get("text")) });
    // A recipient with a slash is the key of an item. Any other is the name of an agent.
    const names = absent.filter((name) => !name.includes("/"));
    const ended = absent.filter((name) => name.includes("/")).map((key) => ` ${key} has ended, so only a retry gets it.`);
    const warning = names.length ? ` Nobody called ${names.join(" or ")} is here, so it waits in that inbox.` : "";
    return `Sent the message to ${to.join(", ")}.${warning}${ended.join("")}`;
  },
});

/** @param {Letter} letter @returns {DialogContent} */
const replyDialog = (letter) => ({
  title: `Reply to ${letter.from}`,
  verb: "Reply",
  body: [valueBlock(letter.text), messageField("Your reply", true)],
  run: async (form, write) => {
    await send(write, { reply_to: letter.message, text: String(form.get("text")) });
    return `Replied to ${letter.from}.`;
  },
});

/** @param {Letter} letter @param {() => void} done @returns {DialogContent} */
export const dismissDialog = (letter, done) => ({
  title: `Dismiss question #${letter.message} of ${letter.from}?`,
  verb: "Dismiss",
  body: html`<p>${visible(letter.from)} gets this reply, so that it stops waiting.</p>${messageField("Reply", false, DISMISSAL)}`,
  run: async (form, write) => {
    await send(write, { reply_to: letter.message, text: String(form.get("text")), if_open: true });
    done();
    return `Dismissed question #${letter.message}.`;
  },
});

/** @param {Omit<Parameters<typeof Action>[0], "roles">} props */
function MessageAction(props) {
  const session = useSession();
  return !session.counts?.without.includes("transcript") && h(Action, { ...props, roles: WRITERS });
}

/** Without a name, the user types the recipients. */
export const messageAction = (name = "") =>
  h(MessageAction, { label: name ? "Message" : "Send a message", subject: name, dialog: () => messageDialog(name) });

/** @param {{claim: Claim}} props */
function ItemMessageAction({ claim }) {
  const session = useSession();
  const canWriteToItems = !session.scope;
  const hasEnded = ["done", "cancelled"].includes(claim.status);
  return canWriteToItems && !hasEnded && messageAction(claim.key);
}

/** @param {Claim} claim */
export const itemMessageAction = (claim) => h(ItemMessageAction, { claim });

/** @param {Letter} letter */
export const replyAction = (letter) =>
  h(MessageAction, { label: "Reply", subject: `to #${letter.message}`, dialog: () => replyDialog(letter) });
