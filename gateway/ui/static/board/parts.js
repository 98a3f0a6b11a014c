// What the cards of the screen Board share.
import { visible } from "../format.js";
import { previewOf } from "../previews.js";
import { currentRoute, href } from "../route.js";
import { useLayoutEffect, useRef } from "../third_party/hooks.js";
import { html } from "../widgets.js";

const EXCERPT_CHARACTERS = 600;

/** Links to this screen, and stays on the pages that its lists show. @param {Params} changes */
export const hrefHere = (changes) => href("board", { ...currentRoute().params, ...changes });

/**
 * Returns a link that opens a record beside the list. `keep` has further parameters for the link's URL.
 * @param {string} ref @param {Params} [keep]
 */
export const recordLink = (ref, label = ref, keep = {}) =>
  html`<a class="key" href=${hrefHere({ ...keep, ref, links: "" })} aria-current=${currentRoute().params.ref === ref}>${visible(label)}</a>`;

/** The start of a value. @param {Entry} entry */
export function excerpt({ value, bytes }) {
  const text = JSON.stringify(value);
  return previewOf({ text: text.slice(0, EXCERPT_CHARACTERS), bytes, truncated: text.length > EXCERPT_CHARACTERS });
}

/**
 * Focuses a card's heading when `choice` changes, which also scrolls a narrow screen to it. Returns the ref for the card.
 * @param {unknown} choice
 */
export function useFocusOn(choice, wanted = true) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  useLayoutEffect(() => {
    const heading = box.current?.querySelector("h2");
    if (!choice || !wanted || !heading) return;
    heading.tabIndex = -1;
    heading.focus();
  }, [choice]);
  return box;
}
