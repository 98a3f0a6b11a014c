// A board on which scripted agents look for the cause of an outage.
import { newBoard } from "./boards.ts";

const FINDINGS = [
  ["scout-1", "facts/deploys", "Release 4.12 went out on Tuesday at 14:05. It retries a failed payment inside the order's transaction."],
  ["scout-2", "facts/traffic", "Traffic on Tuesday was within 3% of the week before."],
  ["scout-2", "findings/checkout", { route: "POST /checkout", p99_ms: 9400, errors: "deadlock detected" }],
  ["scout-1", "findings/database", "Postgres logged 212 deadlocks between orders and stock, all after 14:05."],
  [
    "scout-2",
    "findings/database?source=pgbouncer.log&cite=facts/deploys@1",
    "The connection pool shrank from 200 to 20 with release 4.12, so requests queue for a connection.",
  ],
  ["analyst", "findings/database?cite=findings/database@2", "A pool of 20 explains the timeouts at any load above 150 requests a second."],
  ["analyst", "decisions?cite=findings/database@3", "Raise the pool to 200 before the evening peak."],
  ["scout-3", "findings/cache", "The hit rate stayed at 97%, so the cache is not the cause."],
  ["scout-3", "findings/api/payments", "The provider answers within 300 ms, and declines 2% of the cards as usual."],
  ["analyst", "questions", "Does the refund job take its locks in the same order?"],
  [
    "analyst",
    "findings/database?cite=findings/database@1&cite=facts/deploys@1",
    "The retry locks stock before orders, and checkout does the reverse. Two carts reproduce the deadlock.",
  ],
] as const;

export async function incidentBoard(name: string) {
  const board = await newBoard(name);
  const { call } = board;
  const set = (key: string, text: string) => call(`keys/${key}?text=true`, text, "planner", "PUT");
  await set(
    "objective",
    "Find out why checkout has timed out since Tuesday, and propose the smallest safe fix. Every claim needs a source.",
  );
  await set(
    "plan",
    "1. Scouts read the logs, the metrics and the last release.\n2. A verifier checks each finding.\n3. The analyst names the cause.",
  );
  await call("triggers", { name: "verify", on: "findings/**", post: "claims/verify/" });
  await call("triggers", { name: "repair", on: "findings/**", post: "claims/repair/", event: "invalidated" });
  for (const [agent, path, value] of FINDINGS) await call(`append/${path}`, JSON.stringify(value), agent);
  await board.post(["reproduce"], { value: "Reproduce the deadlock on a copy of the database." });
  await board.finish("reproduce", "scout-1", "complete", { result: "Nine of ten runs end in a deadlock." });
  await call("transcript", { content: "Has anybody seen this deadlock before?", desk: "ops" }, "scout-3");
  await call("memory", { command: "create", path: "/shared_memory/timeline.md", file_text: "14:05 release\n14:07 first deadlock\n" });
  return board;
}
