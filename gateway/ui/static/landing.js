// What became of the files that an attempt changed under `raftboard work --git`. To land is to put those changes on the shared branch.
import { number, plural, visible } from "./format.js";
import { age, badge, card, html } from "./widgets.js";

const FILES_IN_A_ROW = 3;

/** Whether an attempt's changes wait to land. Its job prints nothing meanwhile, which deserves no warning. @param {Claim} [claim] */
export const waitsToLand = (claim) => ["waiting", "held_up"].includes(claim?.landing?.stage ?? "");

/** @param {Landing} landing */
function sentence({ stage, branch, commit, problem }) {
  const name = html`<bdi>${visible(branch)}</bdi>`;
  return {
    working: html`Works on changes for ${name}`,
    waiting: html`Waits to land on ${name}`,
    checking: html`Is being checked to land on ${name}`,
    held_up: html`Cannot land on ${name} yet: <bdi>${visible(problem)}</bdi>`,
    landed: html`Landed on ${name} as <span class="key" title=${commit}>${commit?.slice(0, 12)}</span>`,
    dropped: html`Had landed, but its commit was dropped from ${name}`,
    unchanged: "Changed no file",
    saved: "Did not land, but its work is saved",
    abandoned: "Did not land. The next worker in its clone saves any work",
  }[stage];
}

/** @param {Partial<Landing>} landing */
function fileNames({ files = [], files_changed = 0 }, most = Infinity) {
  const shown = files.slice(0, most);
  return [
    shown.map((name, i) => html`${i > 0 && ", "}<bdi class="key">${visible(name).replaceAll("\n", "\\n")}</bdi>`),
    files_changed > shown.length && ` and ${number(files_changed - shown.length)} more`,
  ];
}

/** @param {string[]} files */
const leftOut = (files) => html`Left out, because Git ignores them: ${fileNames({ files })}`;

/** @param {Landing} [landing] */
export const landingNote = (landing) =>
  landing &&
  html`<span class="clamp">${sentence(landing)}</span>
    ${landing.files && html`<small class="clamp line">${fileNames(landing, FILES_IN_A_ROW)}</small>`}
    ${landing.ignored && html`<small class="clamp line">${leftOut(landing.ignored)}</small>`}`;

/** @param {Landing} landing */
const attempt = (landing) => html`<article key=${landing.generation}>
  <header>${badge(landing.sent_back ? "sent back" : landing.stage)}<span>${sentence(landing)}</span>
    <small>generation ${landing.generation} · ${age(landing.since)}</small></header>
  ${landing.files_changed && html`<p>${plural(landing.files_changed, "file")}: ${fileNames(landing)}</p>`}
  ${landing.ignored && html`<p>${leftOut(landing.ignored)}</p>`}
  ${landing.only_on && html`<p>The work is only in the clone on <bdi>${visible(landing.only_on)}</bdi>.</p>`}
  ${landing.command && html`<code>${landing.command}</code>`}
</article>`;

/** @param {Landing[]} [landings] */
export const changesCard = (landings) => landings && card("Changes", landings.map(attempt));
