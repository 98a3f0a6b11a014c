// An error about a full board names commands, and those commands work.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { freshBoard, type Node, raftboard, startNode } from "./nodes.js";

const node = await startNode();

/** Runs each command that the error of the call names, and returns them. */
async function runCommands(at: Node, call: Promise<unknown>): Promise<string> {
  const message: string = await call.then(
    () => assert.fail("the board took it"),
    (error) => error.message,
  );
  assert.doesNotMatch(message, /GET|POST|PUT/);
  const commands = message.match(/(?<=`raftboard )[^`]+/g) ?? [];
  for (const line of commands) await raftboard(...line.replace("SIZE", "64MiB").replaceAll('"', "").split(" "), `--endpoints=${at.grpc}`);
  return commands.join("; ");
}

describe("the error about a full board", { concurrency: true }, () => {
  test("names the board's own limit", async () => {
    const { board } = await freshBoard(node, "max_board_bytes=1024");
    const post = () => board.post("claims/a", "x".repeat(5000));
    assert.match(await runCommands(node, post()), /^stats --room.*; board settings/);
    await post();
  });

  test("names the limit on files", async () => {
    const { board } = await freshBoard(node, "max_board_attachment_bytes=1024");
    writeFileSync("too-large.txt", "x".repeat(5000));
    assert.match(await runCommands(node, board.upload(["too-large.txt"])), /^purge.*; board settings/);
    await board.upload(["too-large.txt"]);
  });

  test("names the other board that has filled the cluster", async () => {
    const own = await startNode();
    const [busy, { board }] = [await freshBoard(own), await freshBoard(own)];
    await busy.board.postAll(Array.from({ length: 1000 }, (_, n) => ({ key: `claims/${n}`, value: "x".repeat(900) })));
    await raftboard("node", "settings", "memory_budget=1MiB", `--endpoints=${own.grpc}`);
    const commands = await runCommands(own, board.post("claims/a", 1));
    assert.equal(commands, `status; stats --room -b ${busy.options.board}; node settings memory_budget=SIZE`);
    await board.post("claims/a", 1);
  });
});
