import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { describe, test } from "node:test";
import { connect } from "raftboard";
import { freshBoard, startNode, startRelay, until } from "./nodes.js";

const node = await startNode("n0", [], `--attachments=${resolve(mkdtempSync("store-"))}`);
const names = Array.from({ length: 20 }, (_, n) => `file-${n + 10}`);
const source = mkdtempSync("source-");
for (const name of names) writeFileSync(join(source, name), name);
const paths = names.map((name) => join(source, name));

const { board, options } = await freshBoard(node);
await board.post("claims/files", 1, { attachments: await board.upload(paths) });

// The limit on files under way is that of the process, so these tests run one at a time.
describe("many small files", { timeout: 120_000 }, () => {
  test("they keep their order and their contents", async () => {
    const uploaded = await board.upload(paths);
    const saved = await board.download("claims/files", mkdtempSync("saved-"));
    assert.deepEqual([uploaded.map((file) => file.name), saved.map((path) => basename(path))], [names, names]);
    for (const path of saved) assert.equal(readFileSync(path, "utf8"), basename(path));
  });

  for (const route of ["uploads", "download"]) {
    test(`eight requests to ${route} are under way, and an abort ends them all`, async (t) => {
      const relay = await startRelay(t, node, (asked) => asked === route && "hang");
      const far = await connect({ ...options, url: relay.url });
      const stop = new AbortController();
      const directory = mkdtempSync("saved-");
      const { signal } = stop;
      const transfer = route === "uploads" ? far.upload(paths, { signal }) : far.download("claims/files", directory, { signal });
      await until(() => (relay.seen[route] ?? 0) >= 8);
      stop.abort();
      await assert.rejects(transfer, { name: "AbortError" });
      assert.deepEqual([relay.seen[route], readdirSync(directory)], [8, []]);
    });
  }

  test("a damaged one fails the download, which leaves only whole files", async (t) => {
    const relay = await startRelay(t, node, (route, nth) => route === "download" && nth === 3 && "damage");
    const far = await connect({ ...options, url: relay.url });
    const directory = mkdtempSync("saved-");
    await assert.rejects(far.download("claims/files", directory), { code: "attachment_lost" });
    const saved = readdirSync(directory);
    assert.ok(saved.length >= 7);
    for (const name of saved) assert.equal(readFileSync(join(directory, name), "utf8"), name);
  });
});
