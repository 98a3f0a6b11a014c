// The files that are attached to a version of a key.
// A preview is pixels on a canvas or plain text, so it has no URL and nothing in it can run.
import { asProblem, readStart, saveFile } from "./api.js";
import { bytes, number, plural, visiblePath } from "./format.js";
import { useLive, useSession } from "./live.js";
import { useLayoutEffect, useRef, useState } from "./third_party/hooks.js";
import { h } from "./third_party/preact.js";
import { html, problem, valueBlock } from "./widgets.js";

const FILES_AT_FIRST = 8;
const MORE_FILES = 100;
const TEXT_BYTES = 16 << 10;
const PICTURE_BYTES = 32 << 20;
const PICTURE_SIDE = 1200;
const PICTURE = /\.(png|jpe?g|gif|webp|avif|bmp|ico)$/i;

/** @param {{picture: ImageBitmap, name: string}} props */
function Picture({ picture, name }) {
  const canvas = useRef(/** @type {HTMLCanvasElement | null} */ (null));
  const [[width, height]] = useState(() => {
    const scale = Math.min(1, PICTURE_SIDE / Math.max(picture.width, picture.height));
    return [picture.width, picture.height].map((side) => Math.ceil(side * scale));
  });
  useLayoutEffect(() => {
    canvas.current?.getContext("2d")?.drawImage(picture, 0, 0, width, height);
    picture.close();
  }, []);
  return html`<canvas ref=${canvas} width=${width} height=${height} role="img" aria-label=${visiblePath(name)} />`;
}

/**
 * Decodes the start of a text file in UTF-8, or in UTF-16 with a byte order mark. It returns null for any other file.
 * `cut` says that the file goes on, so the bytes may end within a character.
 * @param {Uint8Array} start @param {boolean} cut
 */
function decode(start, cut) {
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[start.slice(0, 2).join()];
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(start, { stream: cut });
  } catch {
    return null;
  }
}

/** @param {Session} session @param {string} version @param {Attachment} file */
async function loadPreview(session, version, { name, size }) {
  /** @param {string} why */
  const none = (why) => html`<small>${why} Download it instead.</small>`;
  if (PICTURE.test(name)) {
    if (size > PICTURE_BYTES) return none(`A picture of more than ${bytes(PICTURE_BYTES)} has no preview.`);
    return createImageBitmap(await readStart(session, version, name, size)).then(
      (picture) => h(Picture, { picture, name }),
      () => none("The browser cannot read this picture."),
    );
  }
  const start = await readStart(session, version, name, Math.min(size, TEXT_BYTES));
  const text = decode(new Uint8Array(await start.arrayBuffer()), size > TEXT_BYTES);
  if (text === null || text.includes("\0")) return none("This is neither a picture nor text in UTF-8.");
  return [valueBlock(text), size > TEXT_BYTES && html`<small>The preview ends after ${bytes(TEXT_BYTES)}.</small>`];
}

/** @param {{version: string, file: Attachment}} props */
function FileRow({ version, file }) {
  const session = useSession();
  const [{ data, error, busy }, setState] = useState(/** @type {Loaded<unknown> & {busy?: boolean}} */ ({}));
  const name = visiblePath(file.name);
  /** @param {unknown} caught */
  const fail = (caught) => setState({ error: asProblem(caught) });
  const togglePreview = () => {
    if (busy) return;
    const opens = !data;
    setState({ busy: opens }); // this also closes an open preview
    if (opens) loadPreview(session, version, file).then((data) => setState({ data }), fail);
  };
  const download = () => {
    setState({ data, busy }); // this clears an earlier error
    saveFile(session, version, file).catch(fail);
  };
  return html`<li>
    <div><bdi class="key">${name}</bdi><small>${bytes(file.size)}</small>
      <button type="button" aria-label="Preview ${name}" aria-expanded=${Boolean(data)}
        disabled=${!file.size} onClick=${togglePreview}>Preview</button>
      <button type="button" aria-label="Download ${name}" onClick=${download}>Download</button></div>
    ${busy && html`<small aria-busy="true">Loading…</small>`}${error && problem(error)}${data}
  </li>`;
}

/** @param {{version: string, files: Attachment[]}} props */
function Files({ version, files }) {
  const [limit, setLimit] = useState(FILES_AT_FIRST);
  const [sought, setSought] = useState("");
  const found = files.filter(({ name }) => name.toLowerCase().includes(sought));
  /** @param {{target: HTMLInputElement}} event */
  const onInput = ({ target }) => setSought(target.value.trim().toLowerCase());
  return html`<div class="attachments">
    <div class="toolbar">
      <small>${sought && `${number(found.length)} of `}${plural(files.length, "file")} · ${bytes(found.reduce((sum, file) => sum + file.size, 0))}</small>
      ${files.length > FILES_AT_FIRST && html`<input type="search" aria-label="Find a file" placeholder="Find a file" onInput=${onInput} />`}
    </div>
    <ul>${found.slice(0, limit).map((file) => h(FileRow, { key: file.name + file.sha256, version, file }))}</ul>
    ${found.length > limit && html`<button type="button" onClick=${() => setLimit(limit + MORE_FILES)}>Show more files</button>`}
  </div>`;
}

/** @param {string} version KEY@VERSION @param {Attachment[]} [files] */
export const fileList = (version, files) => (files?.length ? h(Files, { key: version, version, files }) : undefined);

/** Loads and lists the files of a version, for a screen that has only a preview of its value. @param {{version: string}} props */
export function FilesOf({ version }) {
  /** @type {Loaded<Answer<"listAttachments", "rows">>} */
  const { data, error } = useLive((get) => get("attachments", { ref: version }), [version], { on: "once" });
  return error ? problem(error) : fileList(version, data?.rows[0]?.attachments);
}
