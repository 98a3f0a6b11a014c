import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type Board, connect, type Job } from "raftboard";
import { raftboard, resultsOf, startNode, startProgram, until } from "./nodes.js";

const first = await startNode("n0", ["--init"]);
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
    const other = await startNode("other", ["--init"]);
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

  test("a worker outlives the leader, and each write applies once", async () => {
    const login = (await invite("dee")).string;
    const urls = [url];
    for (const name of ["n1", "n2"]) {
      const join = /rbjoin_\S+/.exec(await raftboard("invite", "--node", `--data-dir=${first.dir}`));
      urls.push((await startNode(name, [`--join=${join}`])).url);
    }
    await until(
      async () =>
        (await operator.request("GET", "/v1/cluster")).nodes.filter((node: { suffrage: string }) => node.suffrage === "voter").length === 3,
    );
    const board = await connect({ login, url: urls.join(), timeoutMs: 60_000 });
    await board.postAll(Array.from({ length: 60 }, (_, value) => ({ key: `claims/n${value}`, value })));
    const job = (job: Job) => {
      if (job.input === 20) first.process.kill("SIGKILL");
      return board.append("facts/runs", job.key);
    };
    assert.equal((await board.work("claims/*", job, { concurrency: 8, untilEmpty: true })).done, 60);
    assert.deepEqual([(await resultsOf(board)).length, (await board.get("facts/runs"))?.version], [60, 60]);
  });
});
