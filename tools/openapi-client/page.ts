// Runs the worker of docs/typescript.md behind a relay that loses answers, and checks what the page says of it.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

const url = process.argv[2];
const longerThanTheLease = 17_000;

async function call(path: string, body?: object) {
  const response = await fetch(`${url}/v1/${path}`, body && { method: "POST", body: JSON.stringify(body) });
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

// start runs a worker on a new board with the item claims/a. The worker gets no answer if loses says so.
async function start(t: TestContext, board: string, value: unknown, loses = (_route: string, _nth: number) => false) {
  await call("boards", { board });
  await call(`boards/${board}/items`, { key: "claims/a", value });
  const seen: Record<string, number> = {};
  const relay = createServer((from, to) => {
    const route = from.url?.split("/").at(-1) ?? "";
    const onward = request(url + from.url, { method: from.method, headers: from.headers }, (answer) => {
      seen[route] = (seen[route] ?? 0) + 1;
      relay.emit(route);
      if (loses(route, seen[route])) answer.resume().on("end", () => to.destroy());
      else answer.pipe(to.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    from.pipe(onward).on("error", () => to.destroy());
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const env = { RAFTBOARD_URL: `http://127.0.0.1:${(relay.address() as AddressInfo).port}`, RAFTBOARD_BOARD: board };
  const worker = spawn(process.execPath, ["worker.ts"], { env, stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => {
    worker.kill("SIGKILL");
    relay.close();
  });
  const lines = createInterface(worker.stdout)[Symbol.asyncIterator]();
  return { worker, relay, said: async () => (await lines.next()).value ?? "the worker has ended" };
}

test("the page's worker", { concurrency: true }, async (t) => {
  await Promise.all([
    t.test("completes an item once although answers are lost", async (t) => {
      const { said } = await start(t, "lossy", 0, (_, nth) => nth === 1);
      assert.equal(await said(), "claims/a done");
      assert.deepEqual((await call("boards/lossy/results?pattern=claims/*")).results[0].result, { slept: 0 });
      assert.deepEqual((await call("boards/lossy/claims?state=done&min_attempts=2")).claims, []);
    }),
    t.test("fails an item until it is parked", async (t) => {
      const { said } = await start(t, "bad", "soon");
      for (let i = 0; i < 3; i++) assert.equal(await said(), "claims/a failed: Error: the input is not a number");
      assert.equal((await call("boards/bad/claims?state=parked")).claims.length, 1);
    }),
    t.test("keeps its lease until the item is cancelled", async (t) => {
      const { said, relay } = await start(t, "long", 600);
      await once(relay, "heartbeat");
      await sleep(longerThanTheLease);
      assert.equal((await call("boards/long/items/cancel", { key: "claims/a" })).held, 1);
      assert.match(await said(), /^claims\/a stopped: .*cancelled/);
    }),
    t.test("stops its job when no heartbeat is answered", async (t) => {
      const { said } = await start(t, "silent", 600, (route, nth) => route === "heartbeat" && nth > 1);
      assert.equal(await said(), "claims/a stopped: no node renewed the lease in time");
    }),
    t.test("finishes its item after Ctrl-C", async (t) => {
      const { said, relay, worker } = await start(t, "drain", 1);
      await once(relay, "heartbeat");
      worker.kill("SIGINT");
      assert.deepEqual(await Promise.all([said(), once(worker, "exit")]), ["claims/a done", [0, null]]);
    }),
  ]);
});
