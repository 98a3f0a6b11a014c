// A node without authentication, as a newcomer starts it.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import type { TestContext } from "node:test";
import { binary, eventually } from "./harness.ts";

/** The node ends with the test. `call` uses POST if there is a body. */
export async function devNode(t: TestContext, ...flags: string[]) {
  const node = spawn(binary, ["dev", "--grpc-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0", ...flags]);
  t.after(() => node.kill());
  let log = "";
  for (const output of [node.stdout, node.stderr])
    output.on("data", (chunk) => {
      log += chunk;
    });
  const url = await eventually(() => /http:\/\/[\d.:]+/.exec(log)?.[0] ?? assert.fail(log));
  const call = async (path: string, body?: unknown) => {
    const init = { method: body ? "POST" : "GET", headers: { "Raftboard-As": "scout" }, body: JSON.stringify(body) };
    return (await fetch(`${url}/v1/boards/default/${path}`, init)).json();
  };
  return { url, call, node };
}
