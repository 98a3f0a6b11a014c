// A refusal's hint is worded for a program that calls the HTTP API. This file rewords it for a person in a browser: a route becomes a
// link to the screen that shows the same, or the command for what no screen does. Advice that only a program can follow is left out.
import { visible } from "./format.js";
import { useLive } from "./live.js";
import { currentRoute, href, hrefOfRef, hrefWith } from "./route.js";
import { h } from "./third_party/preact.js";

/** A route, with the body that may follow it. The groups are the method and the path. */
const ROUTE = /\b(GET|POST|PUT|DELETE) (\/[^\s;,]*)(?: with (?:\{[^}]*\}|"\w+":"\w+"))?/g;
const FOR_PROGRAMS = /\b(?:send (?:it|its key|a new)|header|Idempotency-Key|wait_ms|add_namespace)\b|\?\w+=|"\w+":/;

/** The screen for a route, by the first segment of its path. @type {Record<string, string>} */
const SCREENS = {
  ...Object.fromEntries(["queues", "failures", "phases", "transcript", "files", "inbox", "locks", "cluster"].map((name) => [name, name])),
  ...Object.fromEntries(["items", "claims", "results"].map((name) => [name, "items"])),
  ...Object.fromEntries(["keys", "find", "trace", "triggers"].map((name) => [name, "board"])),
  "phase-conflicts": "phases",
  who: "agents",
  tokens: "access",
};

/** The command for a route that no screen has, by the last segment of its path. @type {Record<string, string>} */
const COMMANDS = {
  settings: "board settings",
  schema: "schema",
  boards: "board list",
  room: "stats --room",
  purge: "purge",
  compact: "board compact",
  "memory-budget": "node settings",
  "disk-budget": "node settings",
};

const OF_ONE_KEY = /^\/(?:keys|history|why|waits|steps|results)\/([^?]+)|^\/logs\?key=([^&]+)/;

/** Returns what stands for a route in a browser, or nothing. @param {RegExpExecArray} route */
function inBrowser([whole, , path]) {
  const [, inPath, inQuery] = OF_ONE_KEY.exec(path) ?? [];
  const key = new URLSearchParams(`key=${inPath ?? inQuery ?? ""}`).get("key") || /"key":"([^"]+)"/.exec(whole)?.[1];
  const segments = path.replace(/^\/v1/, "").split("?")[0].split("/").slice(1);
  const action = segments[0] === "items" && segments[1];
  const place = key && !key.includes("*") && h("a", { href: hrefOfRef(key) }, `the screen of ${visible(key)}`);
  if (place) return action ? [place, `, where you can ${action} it`] : place;
  const [command, screen] = [COMMANDS[segments.at(-1) ?? ""], SCREENS[segments[0]]];
  if (command) return h("code", null, `raftboard ${command}`);
  return screen && h("a", { href: href(screen) }, `the ${screen[0].toUpperCase()}${screen.slice(1)} screen`);
}

/** Rewords one clause of a hint, or returns nothing if a person cannot follow it. @param {string} clause */
function reworded(clause) {
  if (FOR_PROGRAMS.test(clause.replace(ROUTE, ""))) return undefined;
  const parts = [];
  let at = 0;
  for (const route of clause.matchAll(ROUTE)) {
    const replacement = inBrowser(route);
    if (!replacement) return undefined;
    parts.push(route[0] === clause ? "see " : visible(clause.slice(at, route.index)), replacement);
    at = route.index + route[0].length;
  }
  return [...parts, visible(clause.slice(at))];
}

/** What a person can do for each next step, if nothing is left of the hint. @type {Record<string, string>} */
const BY_NEXT_STEP = {
  retry: "try again in a moment",
  wait: "try again later",
  ask_operator: "ask an operator of the cluster",
  correct_input: "correct what you have entered",
  choose_key: "choose another key",
};

/**
 * Lists the patterns that the board has, first those that the user has probably meant. They are links if the key came from a filter.
 * @param {{typed?: string}} props
 */
function Namespaces({ typed = "" }) {
  /** @type {Loaded<Answer<"getSchema">>} */
  const { data } = useLive((get) => get("schema"), [], { on: "once" });
  if (!data) return null;
  const patterns = data.namespaces.map((space) => space.pattern);
  const meant = patterns.filter((pattern) => pattern.split("/")[0] === typed.split("/")[0]);
  const isFilter = currentRoute().params.pattern === typed;
  const listed = (meant.length ? meant : patterns).map((pattern, i) => [
    i > 0 && ", ",
    isFilter ? h("a", { href: hrefWith({ pattern }) }, pattern) : pattern,
  ]);
  const lead = meant.length ? "You may mean " : "The keys of this board are ";
  return [lead, listed, ". In a pattern, * stands for one level of a key, and ** for all."];
}

/** @param {Partial<ProblemBody>} refusal */
export function advice({ code, key, hint, next_step }) {
  if (code === "undeclared_namespace") return h(Namespaces, { typed: key });
  if (!hint) return undefined;
  const clauses = hint.split("; ").map(reworded).filter(Boolean);
  if (!clauses.length) return BY_NEXT_STEP[next_step ?? ""] ?? "reload the page to see how things stand now";
  return clauses.map((clause, i) => [i > 0 && "; ", clause]);
}
