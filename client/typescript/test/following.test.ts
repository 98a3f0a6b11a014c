import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { connect } from "raftboard";
import { freeAddress, freshBoard, type Node, raftboard, startNode, startProgram, startRelay, until } from "./nodes.js";

const configDir = resolve(mkdtempSync("config-"));
process.env.RAFTBOARD_CONFIG_DIR = configDir;
const at = (node: Node, ...args: string[]) => raftboard(...args, `--data-dir=${node.dir}`, "--timeout=60s");

function hasLearned(url: string): boolean {
  const file = readdirSync(configDir, { recursive: true, encoding: "utf8" }).find((name) => name.endsWith("learned-urls.json"));
  return file !== undefined && readFileSync(resolve(configDir, file), "utf8").includes(url);
}

async function replace(old: Node, oldName: string, name: string): Promise<Node> {
  const node = await startNode(name, [`--join=${/rbjoin_\S+/.exec(await at(old, "invite", "--node"))}`]);
  await until(async () => /"voters": ?2/.test(await at(old, "status", "-o=json").catch((error) => error.stdout)));
  await until(() => hasLearned(node.url)); // A fast machine replaces a node in less time than a busy client needs to connect.
  await at(node, "node", "remove", oldName, "--yes", "--force");
  old.process.kill("SIGKILL");
  return node;
}

/** Returns what `raftboard work` gives a job whose inherited URL has died. */
async function environmentOfJob(clusterId: string, url: string) {
  const [dead, file] = [`http://${await freeAddress()}`, resolve(mkdtempSync("job-"), "nodes.json")];
  writeFileSync(file, JSON.stringify({ cluster_id: clusterId, urls: [url], inherited_urls: [dead] }));
  return { RAFTBOARD_URL: dead, RAFTBOARD_NODES_FILE: file };
}

const lone = await startNode();
const { board, env } = await freshBoard(lone);
const reading = `console.log(await board.get("draft").then(() => "read", (error) => error.code))`;

describe("following the cluster", { timeout: 180_000, concurrency: true }, () => {
  test("an idle client and a restarted one find the cluster after its nodes were replaced twice", async () => {
    const first = await startNode("n0", ["--init"]);
    await raftboard("login", `${/rblogin_\S+/.exec(await at(first, "invite", "ann"))}`);
    const idle = await connect({ timeoutMs: 20_000 });
    await idle.set("draft", 1);
    await replace(await replace(first, "n0", "n1"), "n1", "n2");
    await idle.set("draft", 2, { ifVersion: 1 });
    const restarted = await connect({ timeoutMs: 20_000 });
    assert.equal((await restarted.get("draft"))?.value, 2);
  });

  test("a job uses the nodes of its worker", async (t) => {
    const { cluster_id } = await board.request("GET", "/v1/cluster/id");
    assert.equal(await startProgram(t, await environmentOfJob(cluster_id, lone.url), reading).said(), "read");
  });

  test("another cluster at a learned URL is asked only for its ID", async (t) => {
    const relay = await startRelay(t, lone, () => false);
    const inherited = { ...(await environmentOfJob("another cluster", relay.url)), RAFTBOARD_TOKEN: "secret", RAFTBOARD_TIMEOUT: "1s" };
    const job = startProgram(t, inherited, reading);
    assert.equal(await job.said(), "unavailable");
    await job.exit;
    assert.deepEqual(Object.keys(relay.seen), ["id"]);
  });

  test("while a job blocks the event loop, a learned URL gets renewals only after it has shown the ID", async (t) => {
    const fresh = await freshBoard(lone);
    await fresh.board.post("claims/a", 1);
    const asked: string[] = [];
    let loop: string | undefined;
    const relay = await startRelay(t, lone, (route) => {
      const isFirstCheckOrLater = loop && (route === "id" || (route === loop && asked.length));
      if (isFirstCheckOrLater) asked.push(route);
      return route === "id" && asked.length > 0 && asked.length <= 4 && "refuse";
    });
    const { cluster_id } = await board.request("GET", "/v1/cluster/id");
    const code = `import { readFileSync } from "node:fs";
      await board.work("claims/*", (job) => console.log(job.grant.loop) ?? readFileSync(0, "utf8"), { untilEmpty: true });`;
    const { child, said, exit } = startProgram(t, { ...fresh.env, ...(await environmentOfJob(cluster_id, relay.url)) }, code);
    loop = await said();
    await until(() => asked.includes(`${loop}`));
    child.stdin.end();
    assert.deepEqual([asked.slice(0, 5).join(), await exit], ["id,id,id,id,id", [0, null]]);
  });

  test("the watch for new nodes keeps no process alive", async (t) => {
    const waiting = `board.request("POST", "claims", { body: { next: "claims/*", wait_ms: 1000 } }).catch((error) => error.code)`;
    const program = startProgram(t, env, `await board.get("draft"); console.log(await ${waiting})`);
    assert.notEqual(await program.said(), "bad_request");
    assert.deepEqual(await program.exit, [0, null]);
  });
});
