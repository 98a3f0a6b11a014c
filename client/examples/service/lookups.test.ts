// Run it with: node --test
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { privateBoard } from "raftboard/testing";
import { LOOKUPS, lookUp, modelAt, options } from "./lookups.ts";

test("a lookup finds its own customer's findings, and no other's", async () => {
  using provider = spawn("python", ["scripted_model.py"], { stdio: ["ignore", "pipe", "inherit"] });
  const model = modelAt(String(await once(provider.stdout, "data")).trim());
  await using board = await privateBoard();
  board.addWorker(LOOKUPS, (job) => lookUp(model, job), options);
  await board.append("findings/acme/sea", "Tides flood the north pier.");
  await board.append("findings/zenith/sea", "Tides hide the secret cove.");

  const notes = String(await board.postAndWait("jobs/acme/lookups", { topic: "tides" }));
  assert.match(notes, /north pier/);
  assert.doesNotMatch(notes, /zenith|cove/);
});
