// Decides which files below an attached directory travel. A hidden one, such as .env or .git/config, often holds a secret.
import { failure, type RaftboardError } from "./errors.js";
import type { HiddenOption } from "./types.js";

const NAMES_SHOWN = 5;

/** Finder and Explorer leave these files behind, and nobody means to attach them. */
export const isLitter = (name: string): boolean => /^(\.DS_Store|\._.*|\.localized|Thumbs\.db|desktop\.ini)$/is.test(name);

export const isHidden = (name: string): boolean => name.startsWith(".");

export function checkHidden({ hidden }: HiddenOption): void {
  if (![undefined, "include", "skip"].includes(hidden)) throw new TypeError('the option hidden is either "include" or "skip"');
}

export function refusalOfHidden(names: string[]): RaftboardError {
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
  const message = `nothing was sent, because hidden files may hold secrets: ${names.slice(0, NAMES_SHOWN).join(", ")}${more}`;
  return failure("bad_request", message, 'pass the option { hidden: "skip" } or { hidden: "include" }', { field: "hidden", hidden: names });
}
