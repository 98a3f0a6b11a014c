// Running items come and go. If their card shrank each time, the buttons below it would jump away from the pointer.
import { useLayoutEffect, useRef } from "./third_party/hooks.js";
import { html } from "./widgets.js";

const SHRINKS_AFTER_MS = 15000;

/** Keeps the greatest height that its content has had lately. @param {{content: unknown}} props */
export function Steady({ content }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  const tallest = useRef({ height: 0, width: 0, at: 0 });
  useLayoutEffect(() => {
    if (!box.current) return;
    const { height = 0, width = 0 } = box.current.firstElementChild?.getBoundingClientRect() ?? {};
    const at = performance.now();
    const isObsolete = width !== tallest.current.width || at - tallest.current.at > SHRINKS_AFTER_MS;
    if (isObsolete || height >= tallest.current.height) tallest.current = { height, width, at };
    box.current.style.minHeight = `${tallest.current.height}px`;
  });
  return html`<div ref=${box}>${content}</div>`;
}
