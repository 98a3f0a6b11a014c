// The form field for an item's files, and their upload. A file goes in pieces, which are small enough for a proxy and can be sent again.
import { asProblem, sendPiece } from "../api.js";
import { bytes, number, visiblePath } from "../format.js";
import { sleep } from "../live.js";
import { useLayoutEffect, useState } from "../third_party/hooks.js";
import { h } from "../third_party/preact.js";
import { html } from "../widgets.js";
import { checkbox, mistake } from "./fields.js";

const MAX_FILES = 1000;
const LEAST_PIECE = 64 << 10;
const LARGEST_PIECE = 4 << 20;
const PIECE_MS = 2000; // the size of the pieces adapts, so that each takes about this long
const PIECE_TIMEOUT_MS = 60000;
const TRIES = 20; // how often one piece is tried
const STARTS = 3; // how often one file is started, since the node may forget its earlier pieces

/** @param {Session} session @param {File} file @param {AbortSignal} closed @param {(stored: number) => void} onProgress */
async function upload(session, file, closed, onProgress) {
  let stored = 0; // the bytes that the node has
  let resume = ""; // the node's token for continuing this upload
  let failures = 0; // of the present piece
  let starts = 1;
  let length = file.size > LEAST_PIECE ? 0 : LEAST_PIECE; // a large file begins with an empty piece, which only checks the limits
  for (;;) {
    if (closed.aborted) throw mistake("the dialog was closed during the upload", "leave it open until the upload ends");
    onProgress(stored);
    const piece = await file
      .slice(stored, stored + length)
      .arrayBuffer()
      .catch(() => {
        throw mistake(`${file.name} has changed or cannot be read`, "choose it again");
      });
    const began = performance.now();
    try {
      const signal = AbortSignal.any([closed, AbortSignal.timeout(PIECE_TIMEOUT_MS)]);
      const answer = await sendPiece(session, { name: file.name, size: file.size, resume }, piece, signal);
      if (answer.attachment) return answer.attachment;
      stored = answer.stored;
      resume = answer.resume;
      failures = 0;
      // The next piece should take about PIECE_MS, but it grows at most fourfold.
      const fitting = Math.floor(length * Math.min(4, PIECE_MS / (performance.now() - began)));
      length = Math.max(LEAST_PIECE, Math.min(LARGEST_PIECE, fitting));
    } catch (error) {
      const { status, body } = asProblem(error);
      const isTemporary = status === 0 || status === 429 || body.code === "unavailable";
      if (body.field === "resume" && starts++ < STARTS) [stored, resume] = [0, ""];
      else if (isTemporary && ++failures < TRIES) await sleep(100 * failures);
      else throw error;
      length = Math.min(length, LEAST_PIECE);
    }
  }
}

/**
 * Returns the functions `field`, which draws the form field for files, and `attachments`. That uploads the chosen files and returns
 * the item's whole new list of files, or nothing if the list is unchanged. Both take the files that the item has now.
 * @param {Session} session @param {string} label
 */
export function filePicker(session, label) {
  const closed = new AbortController();
  /** The files uploaded so far, so that a refused form can be sent again without another upload. @type {Map<File, Attachment>} */
  const uploaded = new Map();
  /** @type {(progress: unknown) => void} */
  let show = () => {};

  /** @param {{current: Attachment[]}} props */
  function Field({ current }) {
    const [progress, setProgress] = useState(/** @type {unknown} */ (null));
    show = setProgress;
    useLayoutEffect(() => () => closed.abort(), []); // aborts the uploads when the field leaves the page
    return html`
      ${current.length > 0 && html`<fieldset class="kept"><legend>Keep these files</legend>${current.map(({ name }) => checkbox(visiblePath(name), `keep-${name}`, true))}</fieldset>`}
      <label>${label}<input type="file" name="files" multiple /></label>${progress}`;
  }

  /** @param {FormData} form @param {Attachment[]} current */
  async function attachments(form, current = []) {
    const chosen = /** @type {File[]} */ (form.getAll("files")).filter((file) => file.name);
    const kept = current.filter(({ name }) => form.has(`keep-${name}`) && !chosen.some((file) => file.name === name));
    if (!chosen.length && kept.length === current.length) return undefined;
    if (chosen.length + kept.length > MAX_FILES)
      throw mistake(`there are more than ${number(MAX_FILES)} files`, "put them into an archive");
    // The largest file goes first, so that a limit on size refuses it before the others are uploaded in vain.
    const missing = chosen.filter((file) => !uploaded.has(file)).sort((a, b) => b.size - a.size);
    const total = missing.reduce((sum, file) => sum + file.size, 0);
    let done = 0;
    try {
      for (const file of missing) {
        /** @param {number} stored */
        const onProgress = (stored) =>
          show(
            html`<label>Uploading ${visiblePath(file.name)}: ${bytes(done + stored)} of ${bytes(total)}<progress max=${total} value=${done + stored} /></label>`,
          );
        uploaded.set(file, await upload(session, file, closed.signal, onProgress));
        done += file.size;
      }
    } finally {
      show(null);
    }
    return [...kept, ...chosen.map((file) => uploaded.get(file))];
  }

  return { field: (/** @type {Attachment[]} */ current = []) => h(Field, { current }), attachments };
}
