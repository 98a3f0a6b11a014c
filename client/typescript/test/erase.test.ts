// erase, scrub and awaitScrub.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, test } from "node:test";
import { connect, type Job } from "raftboard";
import { everySecondIsLost, freshBoard, raftboard, startNode, startRelay, until } from "./nodes.js";

const node = await startNode();

async function withSecret() {
  const fresh = await freshBoard(node);
  await fresh.board.append("facts/a", "a secret");
  await fresh.board.append("facts/b", "derived", { cites: ["facts/a@1"] });
  return fresh;
}

describe("erasure", { concurrency: 4, timeout: 180_000 }, () => {
  test("an erased result is called erased, and an erased input needs an edit", async () => {
    const { board } = await freshBoard(node);
    await board.post("claims/a", "a secret");
    await board.post("claims/b", 1);
    await board.work("claims/*", () => "another secret", { untilEmpty: true, handleSignals: false });
    await board.erase("claims/b@2");
    await assert.rejects(Array.fromAsync(board.results("claims/*")), { message: /are done: 1 erased/ });
    await board.erase("claims/a@1");
    await assert.rejects(board.result("claims/a"), { message: /edit/ });
  });

  test("a dry run shows what goes, and a wait outlives the node that it asked", async (t) => {
    const { board, options } = await withSecret();
    const preview = await board.erase("facts/a", { dryRun: true, waitMs: 60_000 });
    assert.deepEqual([preview.dry_run, preview.records, preview.citing, preview.scrub], [true, 1, ["facts/b@1"], undefined]);
    for (const idempotencyKey of [undefined, "typo"]) {
      await assert.rejects(board.erase(["facts/a", "facts/typo"], { idempotencyKey }), { code: "not_found" });
    }
    assert.ok(await board.get("facts/a"));

    const dying = await startRelay(t, node, (route) => route === "scrub" && "lose");
    const erased = await (await connect({ ...options, url: [dying.url, node.url] })).erase(["facts/a"], { waitMs: 120_000 });
    assert.deepEqual([erased.records, erased.scrub?.pending, dying.seen.scrub, await board.get("facts/a")], [1, [], 1, undefined]);
    assert.deepEqual((await board.awaitScrub(erased.scrub_point ?? 0, { waitMs: 0 })).pending, []);
  });

  test("a lost answer changes nothing in the report", async (t) => {
    const { options } = await withSecret();
    const relay = await startRelay(t, node, everySecondIsLost("erase"));
    const { records, matches, citing, replayed } = await (await connect({ ...options, url: relay.url })).erase("facts/a");
    assert.deepEqual([records, matches, citing, replayed], [1, ["facts/a"], ["facts/b@1"], undefined]);
  });

  test("a repeat under the same key gets the first counts", async () => {
    const { board } = await withSecret();
    await board.erase("facts/a", { idempotencyKey: "once" });
    const { records, replayed } = await board.erase("facts/a", { idempotencyKey: "once" });
    assert.deepEqual([records, replayed], [1, true]);
  });

  test("a mistake erases nothing", async () => {
    const { board } = await withSecret();
    const erase = board.erase.bind(board) as (...mistaken: unknown[]) => Promise<unknown>;
    await assert.rejects(erase([]), /a list of strings/);
    await assert.rejects(erase({ key: "facts/a" }), /a list of strings/);
    await assert.rejects(erase("facts/a", "facts/b"), /in the place of its options/);
    await assert.rejects(erase("facts/a", { dry_run: true }), /write dryRun/);
    await assert.rejects(erase("facts/a", { wait: true }), /write waitMs/);
    await assert.rejects(erase("facts/a", { waitMs: "2m" }), /number of milliseconds/);
    assert.ok(await board.get("facts/a"));
  });

  for (const [late, file, copies] of [
    ["result", "notes", 1],
    ["large result", "notes", 1 << 20],
    ["hidden file", ".env", 1],
  ] as const) {
    test(`the late output of an erased item is not kept on this machine: ${late}`, async () => {
      const { board, options } = await freshBoard(node);
      const marker = `${options.board} has a secret`;
      await board.post("claims/a", 1);
      const job = async (job: Job) => {
        await board.erase(job.key);
        writeFileSync(`${job.outputDir}/${file}`, marker);
        return "secret".repeat(copies);
      };
      await board.work("claims/*", job, { untilEmpty: true, handleSignals: false });
      const kept = readdirSync(tmpdir()).filter((name) => name.startsWith("raftboard-kept-"));
      const entries = kept.flatMap((name) => readdirSync(`${tmpdir()}/${name}`, { recursive: true, withFileTypes: true }));
      assert.ok(!entries.some((entry) => entry.name === file && readFileSync(`${entry.parentPath}/${file}`, "utf8") === marker));
    });
  }

  test("a failed wait names the node that is down, and says what was erased", async (t) => {
    const first = await startNode("n0", ["--init"]);
    const at = (...args: string[]) => raftboard(...args, `--data-dir=${first.dir}`, "--timeout=60s");
    const join = async (name: string) => startNode(name, [`--join=${/rbjoin_\S+/.exec(await at("invite", "--node"))}`]);
    const others = [await join("n1"), await join("n2")];
    t.after(() => [first, ...others].map((each) => each.process.kill("SIGKILL")));
    const [cacert, cert, keyFile] = ["ca.crt", "node.crt", "node.key"].map((name) => `${first.dir}/tls/${name}`);
    const board = await connect({ url: first.url, cacert, cert, keyFile, timeoutMs: 60_000 });
    await until(async () => (await board.request("GET", "/v1/cluster")).can_lose === 1);
    others[1]?.process.kill("SIGKILL");
    await board.append("facts/a", "a secret");

    const { details, message } = await board.erase("facts/a", { waitMs: 0 }).catch((error) => error);
    assert.deepEqual(
      [details.code, details.field, details.proposed, details.erased.matches],
      ["unavailable", "unscrubbed", undefined, ["facts/a"]],
    );
    assert.match(message, /node n2 may still hold the text.*awaitScrub/);
    assert.ok((await board.scrub()).pending.some((row) => row.node === "n2"));
  });
});
