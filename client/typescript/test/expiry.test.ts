// Namespaces whose records expire by age.
import assert from "node:assert/strict";
import { test } from "node:test";
import { freshBoard, startNode, until } from "./nodes.js";

const node = await startNode();

test("addNamespace lets the records of a namespace expire", async () => {
  const { board } = await freshBoard(node);
  await board.addNamespace("notes/**", "shared");
  await board.set("notes/a", 1);
  await assert.rejects(board.addNamespace("notes/**", "shared", { keepMs: Number.NaN }), /whole milliseconds/);
  await board.addNamespace("notes/**", "shared", { keepMs: 1000 });
  await until(async () => !(await board.get("notes/a")));
});
