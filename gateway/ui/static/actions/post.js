// Posting one item.
import { Action } from "../dialog.js";
import { mainQueue } from "../live.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { filePicker } from "./attach.js";
import { changesIn, itemFields, typed, valueIn } from "./fields.js";
import { WRITERS } from "./roles.js";

/** @param {Session} session @returns {DialogContent} */
function dialog(session) {
  const initial = { priority: "5" };
  const queue = session.params.pattern ?? mainQueue(session);
  const files = filePicker(session, "Files");
  return {
    title: `Post an item to the board ${session.board}`,
    verb: "Post",
    body: html`<label>Key (end it with / to have a name generated)<input name="key" defaultValue=${queue.split("*")[0]} required autocapitalize="off" autocomplete="off" /></label>
      ${itemFields(initial, {})}${files.field()}`,
    run: async (form, write) => {
      const key = typed(form, "key");
      // A key that ends in "/", "/*" or "/**" names a queue, in which the node generates the item's key.
      const place = /\/\*{0,2}$/.test(key) ? { to: key } : { key };
      const item = { ...changesIn(form, initial), ...place, value: valueIn(form) };
      /** @type {Answer<"postItems">} */
      const posted = await write("items", { ...item, attachments: await files.attachments(form) });
      return `Posted ${posted.key}.`;
    },
  };
}

export const postAction = () => h(Action, { label: "Post an item", roles: WRITERS, dialog });
