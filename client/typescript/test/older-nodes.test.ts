// A server that refuses as an older node does, since the real nodes of these tests know every feature.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { type Board, connect } from "raftboard";

const UNKNOWN_PATH = { code: "bad_request", field: "path", message: "no such route" };
const UNKNOWN_METHOD = { code: "bad_request", field: "method", message: "no such method" };
const UNKNOWN_FIELD = { code: "bad_request", field: "to", message: 'the field "to" is unknown' };
const LOW_LEVEL = { code: "not_active", message: "the level is 5" };
const MISTAKE = { code: "bad_request", field: "cron", message: "cron needs five fields" };

/** `refuse` returns the refusal of a request, or nothing for an empty list of results. */
async function olderNode(t: TestContext, refuse: (url: string) => object | undefined): Promise<Board> {
  const empty = { results: [], counts: { ready: 0, delayed: 0, blocked: 0, held: 0, parked: 0, done: 1 }, stuck: 0 };
  const server = createServer((request, response) => {
    const refusal = refuse(request.url ?? "");
    response.writeHead(refusal ? 400 : 200, { "content-type": refusal ? "application/problem+json" : "application/json" });
    response.end(JSON.stringify(refusal ?? empty));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return connect({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, profile: "none" });
}

const schedule = (board: Board) => board.addTrigger("nightly", { cron: "@daily", post: "claims/" });

const refusals: [name: string, call: (board: Board) => Promise<unknown>, refusal: object, message: RegExp][] = [
  ["postTo", (board) => board.postTo("emails", 1), UNKNOWN_FIELD, /not_active: generated keys need nodes of 0.6.0/],
  ["postTo at a low level", (board) => board.postTo("emails", 1), LOW_LEVEL, /not_active: the level is 5/],
  ["post", (board) => board.post("emails/1", 1), UNKNOWN_FIELD, /bad_request: .*leave out that option/],
  ["result", (board) => board.result("emails/1"), UNKNOWN_PATH, /not_active: result needs nodes of 0.6.0/],
  ["answer", (board) => board.answer("emails/1", true), UNKNOWN_METHOD, /not_active: answers need feature level 6/],
  ["a schedule", schedule, LOW_LEVEL, /not_active: schedules need feature level 6/],
  ["a schedule with a mistake", schedule, MISTAKE, /bad_request: cron needs five fields/],
  ["addNamespace", (board) => board.addNamespace("notes/**", "shared"), UNKNOWN_PATH, /not_active: addNamespace needs nodes of 0.6.0/],
];

for (const [name, call, refusal, message] of refusals) {
  test(`an older node: ${name} says what is wrong`, async (t) => {
    await assert.rejects(call(await olderNode(t, () => refusal)), message);
  });
}

test("an older node: a wait for results goes on without the feeders", async (t) => {
  const asked: string[] = [];
  const board = await olderNode(t, (url) => {
    asked.push(url.replace(/.*\/|pattern=[^&]*&?/g, ""));
    return url.includes("feeders") ? UNKNOWN_FIELD : undefined;
  });
  for await (const row of board.results("emails/*", { waitMs: 60_000 })) assert.fail(row.key);
  assert.deepEqual(asked, ["queue?feeders=0", "queue?", "results?limit=1000"]);
});
