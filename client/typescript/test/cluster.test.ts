import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { resolve } from "node:path";
import { describe, test } from "node:test";
import { type Board, connect, type Job } from "raftboard";
import { raftboard, resultsOf, startNode, startProgram, until } from "./nodes.js";

const store = `--attachments=${resolve(mkdtempSync("store-"))}`;
const first = await startNode("n0", ["--init"], store);
const other = await startNode("other", ["--init"]);
const { url } = first;
const [cacert, cert, keyFile] = ["ca.crt", "node.crt", "node.key"].map((name) => `${first.dir}/tls/${name}`);
const operator = await connect({ url, cacert, cert, keyFile, timeoutMs: 60_000 });
const invite = (principal: string) => operator.request("POST", "/v1/invitations", { body: { principal } });
const who = async (board: Board | Promise<Board>) => (await (await board).request("GET", "/v1/whoami")).principal;

describe("a secured cluster", { timeout: 180_000 }, () => {
  test("a login string works, and only with its own cluster", async (t) => {
    const login = (await invite("ann")).string;
    const env = { RAFTBOARD_URL: url, RAFTBOARD_LOGIN: `"${login.slice(0, 40)}\n ${login.slice(40)}"` };
    assert.equal(await startProgram(t, env, `console.log((await board.request("GET", "/v1/whoami")).principal)`).said(), "ann");
    await assert.rejects(connect({ url, login: login.slice(0, -3) }), /cut short/);
    await assert.rejects(connect({ login }), /RAFTBOARD_URL/);
    await assert.rejects(connect({ login, url: url.replace("https", "http") }), /TLS/);
    await assert.rejects(who(connect({ login, url: other.url })), /lacks the authority/);
    await assert.rejects(connect({ login, url, cacert: `${other.dir}/tls/ca.crt` }), /another authority/);
    const token = await raftboard("token", "create", "cy", `--data-dir=${first.dir}`);
    assert.equal(await who(connect({ url, token, cacert })), "cy");
    await assert.rejects(who(connect({ url: other.url, token, cacert })), { code: "bad_request" });
  });

  test("a saved login works, and its token can be replaced", async () => {
    const old = await invite("bob");
    await raftboard("login", old.string);
    const board = await connect();
    assert.equal(await who(board), "bob");
    await operator.request("DELETE", `/v1/tokens/${old.id}`);
    await assert.rejects(who(board), { code: "unauthenticated", message: /profile/ });
    await raftboard("login", (await invite("bob")).string);
    assert.equal(await who(board), "bob");
  });

  test("a profile's token stays with its cluster, even if Node.js is told to trust every server", async (t) => {
    await raftboard("login", (await invite("eve")).string, "--profile=eve");
    const env = { NODE_TLS_REJECT_UNAUTHORIZED: "0", RAFTBOARD_PROFILE: "eve", RAFTBOARD_URL: other.url };
    assert.equal(await startProgram(t, env, `await board.get("draft").catch((error) => console.log(error.code))`).said(), "bad_request");
  });

  test("a profile's token that a variable names does not follow a login to another cluster", async (t) => {
    await raftboard("login", (await invite("fay")).string, "--profile=fay");
    const login = /rblogin_\S+/.exec(await raftboard("invite", "fay", `--data-dir=${other.dir}`))?.[0];
    const env = { RAFTBOARD_TOKEN_FILE: `${process.env.RAFTBOARD_CONFIG_DIR}/profiles/fay/token` };
    const code = `console.log(await connect(${JSON.stringify({ login, url: other.url })}).catch(String))`;
    assert.match(await startProgram(t, env, code).said(), /another cluster/);
  });

  test("a job does not run without the files that are withheld from its token", async () => {
    const clientOf = async (...args: string[]) =>
      connect({ url, cacert, warn: () => {}, token: await raftboard("token", "create", ...args, `--data-dir=${first.dir}`) });
    const [wide, narrow] = [await clientOf("wide"), await clientOf("narrow", "--keys=claims/**")];
    await wide.postAll([
      { key: "claims/files/a", value: 1 },
      { key: "claims/files/b", value: 1, needs: ["claims/files/a"] },
    ]);
    const { lease } = await wide.request("POST", "claims", { body: { key: "claims/files/a" } });
    const { attachment } = await wide.request("POST", "uploads", { query: { name: "a" }, body: Buffer.from("x") });
    await wide.request("POST", `claims/${lease}/complete`, {
      body: { result: 1, results_key: "results/wide/a", attachments: [attachment] },
    });
    const { details } = await narrow.work("claims/files/*", () => 1, { untilEmpty: true, maxAttempts: 1 }).catch((error) => error);
    assert.match(details.parked[0].reason, /the files of claims\/files\/a are withheld/);
  });

  test("a worker outlives the leader, each write applies once, and a watch sees each once", async () => {
    const login = (await invite("dee")).string;
    const urls = [url];
    for (const name of ["n1", "n2"]) {
      const join = /rbjoin_\S+/.exec(await raftboard("invite", "--node", `--data-dir=${first.dir}`));
      urls.push((await startNode(name, [`--join=${join}`], store)).url);
    }
    await until(
      async () =>
        (await operator.request("GET", "/v1/cluster")).nodes.filter((node: { suffrage: string }) => node.suffrage === "voter").length === 3,
    );
    const board = await connect({ login, url: urls.join(), timeoutMs: 60_000 });
    await board.postAll(Array.from({ length: 60 }, (_, value) => ({ key: `claims/n${value}`, value })));
    const watch = await board.watch("facts/runs");
    const versions: unknown[] = [];
    const watching = (async () => {
      for await (const { version } of watch) if (versions.push(version) === 60) break;
    })();
    const job = (job: Job) => {
      if (job.input === 20) first.process.kill("SIGKILL");
      return board.append("facts/runs", job.key);
    };
    assert.equal((await board.work("claims/*", job, { concurrency: 8, untilEmpty: true })).done, 60);
    assert.deepEqual([(await resultsOf(board)).length, (await board.get("facts/runs"))?.version], [60, 60]);
    await watching;
    assert.deepEqual(
      versions,
      Array.from({ length: 60 }, (_, i) => i + 1),
    );
  });
});
