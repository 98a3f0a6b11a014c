// Finds the names under which others lock the same files. The rules are those of Python's _locks.py.
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { dirname, isAbsolute, join, posix, relative, sep } from "node:path";
import { spelling } from "./disk-names.js";

const MOST_PATHS = 256;

export const normalize = (path: string) => posix.normalize(path.normalize("NFC")).replace(/\/$/, "");

/** Adds the real path in the current Git work tree for each path that a link or its letter case makes differ from it. */
export function withRealPaths(paths: string[]): string[] {
  const top = workTree();
  if (!top) return paths;
  const named = paths.map(normalize);
  const real = named.map((path) => realPath(top, path));
  const all = [...paths, ...new Set(real.filter((path) => !named.includes(path)))];
  // If one request has no room for both names, only the real ones are locked.
  return all.length > MOST_PATHS ? real : all;
}

/** A lock's path may be any text, and a link may lead out of the tree. Such a path stays as it is. */
function realPath(top: string, path: string): string {
  const isOutside = (name: string) => isAbsolute(name) || name.split("/")[0] === "..";
  if (!path || isOutside(path)) return path;
  const existing = path.split("/");
  const missing: string[] = [];
  while (existing.length && !existsSync(join(top, ...existing))) missing.unshift(...existing.splice(-1));
  const target = attempt(() => relative(top, realpathSync(join(top, ...existing))).replaceAll(sep, "/"));
  if (target === undefined || isOutside(target)) return path;
  const spelled: string[] = [];
  for (const segment of target.split("/")) spelled.push(spelling(join(top, ...spelled), segment));
  return normalize(posix.join(...spelled, ...missing));
}

/** The paths in a submodule count from the top of the outer tree. */
function workTree(): string | undefined {
  let top: string | undefined;
  let folder = attempt(() => realpathSync(process.cwd())); // The directory may have been removed.
  while (folder) {
    if (existsSync(join(folder, ".git"))) {
      if (top && !isSubmodule(top, folder)) break;
      top = folder;
    }
    folder = dirname(folder) === folder ? undefined : dirname(folder);
  }
  return top;
}

function isSubmodule(tree: string, outer: string): boolean {
  const gitDir = textOf(join(tree, ".git")).trim().replaceAll(sep, "/");
  if (gitDir.includes(".git/modules/") && posix.basename(posix.dirname(gitDir)) !== "worktrees") return true;
  // A clone that was added in place keeps its .git directory.
  const settings = textOf(join(outer, ".gitmodules")).matchAll(/^\s*path\s*=\s*"?(.*?)"?\s*$/gm);
  return [...settings].some(([, path = ""]) => join(outer, path) === tree);
}

const textOf = (file: string) => attempt(() => readFileSync(file, "utf8")) ?? "";

function attempt(read: () => string): string | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
