// The screen Files: the text files that agents share, each with its versions.
import { eraseAction } from "../actions/erase.js";
import { plural, sharedPath } from "../format.js";
import { useChanges, useLive, useSession } from "../live.js";
import { href } from "../route.js";
import { h } from "../third_party/preact.js";
import { OneVersion, VersionList } from "../versions.js";
import { card, empty, html, show } from "../widgets.js";

/** A deleted file is not listed, but its versions may still be kept. @param {string} id @param {Session} session @param {SharedFile} [file] */
function content(id, session, file) {
  const [name, newest] = [`file:${id}`, file?.version];
  const version = session.params.version ?? newest;
  return html`<div>
    ${card(
      file ? sharedPath(file.path) : id,
      [!file && empty("This file does not exist any more."), version && h(OneVersion, { name, version, newest })],
      eraseAction(name, session),
    )}
    ${h(VersionList, { name, newest, keep: { file: id } })}
  </div>`;
}

export function Files() {
  const session = useSession();
  const { file: chosen } = session.params;
  /** @type {Loaded<Answer<"listFiles">>} */
  const listing = useLive((get) => get("files"), [], { on: useChanges({ kind: ["delivered", "erase"] }) });
  return show(listing, (answer) => {
    const files = answer.file?.files ?? [];
    const id = chosen ?? files[0]?.id;
    if (!id) return card("Shared files", empty("No agent has created a shared file yet."));
    const file = files.find((row) => row.id === id);
    return html`<div class="columns files">
      ${card(
        plural(files.length, "file"),
        html`<nav aria-label="Files">
        ${files.map((row) => html`<a key=${row.id} href=${href("files", { file: row.id })} aria-current=${row === file}>${sharedPath(row.path)}</a>`)}
      </nav>`,
      )}
      ${content(id, session, file)}
    </div>`;
  });
}
