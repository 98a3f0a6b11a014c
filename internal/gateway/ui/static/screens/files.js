// The screen Files: the text files that agents share.
import { plural, visible } from "../format.js";
import { useChanges, useLive, useSession } from "../live.js";
import { href } from "../route.js";
import { h } from "../third_party/preact.js";
import { card, empty, html, show, valueBlock } from "../widgets.js";

/** @param {SharedFile} file */
const nameOf = (file) => visible(file.path.replace("/shared_memory/", ""));

/** @param {{file: SharedFile}} props */
function Content({ file }) {
  /** @type {Loaded<Answer<"viewFile">>} */
  const viewed = useLive((get) => get(`files/${file.id}`), [file.id], { on: file.version });
  return card(
    nameOf(file),
    show(viewed, (answer) => html`<article>${valueBlock(answer.file?.text ?? "")}</article>`),
    html`<small>Version ${file.version} by ${file.author}</small>`,
  );
}

export function Files() {
  const chosen = useSession().params.file;
  /** @type {Loaded<Answer<"listFiles">>} */
  const listing = useLive((get) => get("files"), [], { on: useChanges({ kind: "delivered" }) });
  return show(listing, (answer) => {
    const files = answer.file?.files ?? [];
    if (!files.length) return card("Shared files", empty("No agent has created a shared file yet."));
    const file = files.find(({ id }) => !chosen || id === chosen);
    return html`<div class="columns files">
      ${card(
        plural(files.length, "file"),
        html`<nav aria-label="Files">
        ${files.map((row) => html`<a key=${row.id} href=${href("files", { file: row.id })} aria-current=${row === file}>${nameOf(row)}</a>`)}
      </nav>`,
      )}
      ${file ? h(Content, { file }) : empty("This file does not exist any more.")}
    </div>`;
  });
}
