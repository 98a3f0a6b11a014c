// Erasing one record for good: a key or item, one version, a message, a shared file or a phase.
import { dryRun } from "../api.js";
import { Action, hasRole } from "../dialog.js";
import { bytes, number, shortRef, visible } from "../format.js";
import { forgetAll } from "../live.js";
import { h } from "../third_party/preact.js";
import { facts, html } from "../widgets.js";
import { mistake, textField, typed } from "./fields.js";
import { keyList, notice } from "./plan.js";

const ROLES = ["operator"];
const WORD = "erase";

/** @param {string} target */
function extent(target) {
  if (target.startsWith("msg:")) return "The text of this message goes.";
  if (/^(file|phase):/.test(target)) return "It goes with all its versions.";
  if (target.includes("@")) return "This version goes with its files. The key's other versions stay.";
  return "The key goes with all its versions and files. An item also loses its results, steps and logs.";
}

/** @param {Erased} preview */
const whatStays = ({ citing, more_citing, boards, below, limited }) => [
  citing.length > 0 && [
    html`<p class="notice warn">These records stay, although they cite it or are about it, so they may repeat its text:</p>`,
    keyList(citing.map((ref) => ({ key: shortRef(ref) }))),
    more_citing > 0 && html`<p>There are ${number(more_citing)} more.</p>`,
  ],
  notice("The keys below it stay:", below.map(visible)),
  notice("These other boards have a record of the same name, which stays:", boards.map(visible)),
  limited && html`<p class="notice warn">Your token is limited, so copies under other keys or on other boards are not listed.</p>`,
];

/** The log of a running job keeps growing, which is no reason to ask again. @param {Erased} preview */
const gist = (preview) => JSON.stringify({ ...preview, bytes: preview.running ? 0 : preview.bytes });

/** @param {string} target @param {Session} session @returns {Promise<DialogContent>} */
async function dialog(target, session) {
  const targets = [target];
  /** @returns {Promise<Erased>} */
  const look = () => dryRun(session, "erase", { targets });
  /** @param {Erased} shown @returns {DialogContent} */
  const content = (shown) => ({
    title: `Erase ${target}?`,
    verb: "Erase",
    danger: true,
    body: html`${facts({
      Board: session.board,
      Size: bytes(shown.bytes),
      "Results and partial work": shown.results || undefined,
      "Copies made by triggers": shown.copies || undefined,
      "Running jobs that stop": shown.running || undefined,
    })}
      <p>${extent(target)} The nodes then scrub their disks, but backups keep it. <b>You cannot undo this.</b></p>
      ${whatStays(shown)}
      ${textField(`Type "${WORD}" to confirm`, "word")}`,
    run: async (form, write) => {
      if (typed(form, "word").toLowerCase() !== WORD) throw mistake("nothing was erased", `type "${WORD}" to confirm`);
      const present = await look();
      if (gist(present) !== gist(shown)) {
        const note = notice("Nothing was erased, because it has changed.", [
          "This dialog shows the present state. Check it, and confirm again.",
        ]);
        return { ...content(present), note, brief: `${target} was not erased, because it has changed.` };
      }
      await write("erase", { targets });
      forgetAll();
      return `Erased ${target}.`;
    },
  });
  return content(await look());
}

/** Only an operator sees the button. @param {string} target @param {Session} session */
export const eraseAction = (target, session) =>
  hasRole(session, ROLES) &&
  h(Action, { label: "Erase", subject: target, roles: ROLES, quiet: true, dialog: (now) => dialog(target, now) });
