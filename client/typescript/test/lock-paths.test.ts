// The names under which a file is locked. These tests change the working directory, so they have a process of their own.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freshBoard, startNode } from "./nodes.js";

const node = await startNode();
const { board } = await freshBoard(node);
// TEST_WORK_TREES can name a directory on a disk that ignores case.
const top = mkdtempSync(join(process.env.TEST_WORK_TREES ?? tmpdir(), "tree-"));
for (const directory of [".git", "Docs/Module"]) mkdirSync(join(top, directory), { recursive: true });
writeFileSync(join(top, "Docs/README.md"), "");
writeFileSync(join(top, "Docs/Module/.git"), "gitdir: ../../.git/modules/Module\n");

async function lockedFor(path: string, from: string): Promise<string[]> {
  const before = process.cwd();
  process.chdir(join(top, from));
  try {
    const { locks } = await board.lock(path, () => board.request("GET", "locks"));
    return locks.map((lock: { path: string }) => lock.path);
  } finally {
    process.chdir(before);
  }
}

test("a path is also locked as the disk spells it", async () => {
  const onDisk = existsSync(join(top, "docs")) ? ["Docs/README.md"] : [];
  assert.deepEqual(await lockedFor("docs/readme.md", "Docs"), [...onDisk, "docs/readme.md"]);
  assert.deepEqual(await lockedFor("./Docs/README.md", "."), ["Docs/README.md"]);
});

test("a link is locked together with its target in the work tree", { skip: process.platform === "win32" }, async () => {
  symlinkSync("Docs", join(top, "link"));
  symlinkSync("..", join(top, "out"));
  assert.deepEqual(await lockedFor("link/new.md", "Docs/Module"), ["Docs/new.md", "link/new.md"]);
  assert.deepEqual(await lockedFor("out/a", "."), ["out/a"]);
});
