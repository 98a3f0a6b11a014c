// Running items come and go. If their card shrank each time, the buttons below it would jump away from the pointer.
import { useLayoutEffect, useRef } from "./third_party/hooks.js";
import { html } from "./widgets.js";

const SHRINKS_AFTER_MS = 15000;

/** Keeps the greatest height that its content has had lately. @param {{content: unknown}} props */
export function Steady({ content }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  const tallest = useRef({ height: 0, at: 0 });
  useLayoutEffect(() => {
    if (!box.current) return;
    const now = { height: box.current.firstElementChild?.getBoundingClientRect().height ?? 0, at: performance.now() };
    if (now.height >= tallest.current.height || now.at - tallest.current.at > SHRINKS_AFTER_MS) tallest.current = now;
    box.current.style.minHeight = `${tallest.current.height}px`;
  });
  return html`<div ref=${box}>${content}</div>`;
}
