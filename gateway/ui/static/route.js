// All that a screen shows follows from the URL: #/BOARD/SCREEN?FILTERS.
import { queryString } from "./api.js";

export function currentRoute() {
  const [path, ...query] = location.hash.split("?");
  const [, board, screen] = path.split("/");
  return { board: board || "default", screen: screen || "now", params: Object.fromEntries(new URLSearchParams(query.join("?"))) };
}

/** @param {string} screen @param {Params} params */
export function href(screen, params = {}) {
  const route = currentRoute();
  return `#/${route.board}/${screen}${queryString({ scope: route.params.scope, ...params })}`;
}

/** Links to this screen with other filters. The link leads to the first page, unless `changes` names a page. @param {Params} changes */
export function hrefWith(changes) {
  const { screen, params } = currentRoute();
  return href(screen, { ...params, after: "", before: "", ...changes });
}

/**
 * Links to what a reference such as facts/a@3 or phase:draft names, if it has a screen. With a version or a generation, the link
 * opens exactly that one.
 * @param {string} ref
 */
export function hrefOfRef(ref) {
  const [, kind = "kv", name, number] = /^(?:(\w+):)?([^@#]*)(?:[@#](\d+))?/.exec(ref) ?? [];
  if (kind === "phase") return href("phases", { phase: name, version: number });
  if (kind === "lock") return href("locks", { path: new URLSearchParams(`path=${name}`).get("path") ?? "" }); // name is an escaped path
  if (kind === "msg") return href("board", { ref });
  if (kind === "file") return href("files", { file: name, version: number });
  if (kind === "lease") return href("item", { key: name, generation: number });
  if (kind !== "kv") return undefined;
  return number ? href("board", { ref: `${name}@${number}` }) : href("item", { key: name });
}

/** Links to a message in its thread. @param {number} message */
export const hrefOfMessage = (message) => href("transcript", { message });
