// Text that is written from right to left. The page runs from left to right, so a browser would lay out the parts of a Hebrew or
// Arabic sentence in that order, if a Latin word stands between them. Each such sentence gets an element with its own direction.
// Control characters would do the same, but they would be copied with the text.
import { h } from "./third_party/preact.js";

const SCRIPTS = ["Hebrew", "Arabic", "Syriac", "Thaana", "Nko", "Adlam"].map((name) => `\\p{Script=${name}}`).join("");
const RTL = new RegExp(`[${SCRIPTS}]`, "u");
const BEGINS_RTL = new RegExp(`^\\P{L}*[${SCRIPTS}]`, "u");
// From the first letter of these scripts to the last, with the punctuation that ends the sentence.
const RTL_STRETCH = new RegExp(`[${SCRIPTS}](?:.*[${SCRIPTS}])?[\\p{M}.!?]*`, "su");

const BEGINS_AS_JSON = /^\s*["{[]/;
const JSON_STRING = /("(?:[^"\\]|\\.)*")/;

/** @param {string} text */
function isMostlyRTL(text) {
  const words = text.split(/\s+/).filter((word) => /\p{L}/u.test(word));
  return 2 * words.filter((word) => RTL.test(word)).length > words.length;
}

/** @param {string} text */
const readsRTL = (text) => BEGINS_RTL.test(text) || isMostlyRTL(text);

/** For a sentence that is split into parts, which must not get a direction each. @param {string} whole @param {any[]} parts */
export const inDirectionOf = (whole, parts) => h("bdi", { dir: readsRTL(whole) ? "rtl" : "ltr" }, parts);

/** @param {string} text */
const rightToLeft = (text) => h("bdi", { dir: "rtl" }, text);

/** A line may also be English, and quote a sentence or single words. @param {string} line */
function sentence(line) {
  const found = RTL_STRETCH.exec(line);
  if (!found) return line;
  if (readsRTL(line)) return rightToLeft(line);
  const { 0: stretch, index } = found;
  return isMostlyRTL(stretch) ? [line.slice(0, index), rightToLeft(stretch), line.slice(index + stretch.length)] : line;
}

/** In JSON only the inside of a string is turned, so that names and values keep their places. @param {string} line */
function orderedLine(line) {
  if (!BEGINS_AS_JSON.test(line)) return sentence(line);
  return line.split(JSON_STRING).map((part, i) => (i % 2 ? ['"', sentence(part.slice(1, -1)), '"'] : sentence(part)));
}

/** @param {unknown} child @returns {unknown} */
function ordered(child) {
  if (Array.isArray(child)) return child.map(ordered);
  return typeof child === "string" && RTL.test(child) ? child.split(/(\n)/).map(orderedLine) : child;
}

/** These cannot hold an element, so the browser chooses their direction by their first letter. */
const PLAIN_TEXT = ["input", "textarea", "option", "text", "title"];

/**
 * Preact's `h`, which also gives every text its direction. All templates use it, so no screen has to think of that.
 * @param {any} type @param {Record<string, unknown> | null} props @param {any[]} children
 */
export function element(type, props, ...children) {
  if (typeof type !== "string") return h(type, props, ...children);
  if (PLAIN_TEXT.includes(type)) return h(type, { dir: "auto", ...props }, ...children);
  return h(type, props, .../** @type {any[]} */ (children.map(ordered)));
}
