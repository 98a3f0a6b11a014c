import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { type AddressInfo, connect as dial } from "node:net";
import { resolve } from "node:path";
import { pipeline } from "node:stream";
import { describe, type TestContext, test } from "node:test";
import { freeAddress, freshBoard, type Node, raftboard, startNode, startProgram } from "./nodes.js";

// No proxy applies to loopback, so the nodes get a name. The programs resolve it themselves, and ask no name server.
const HOST = "node.test";
const RESOLVER = `const dns = (await import("node:dns")).default, { lookup } = dns; dns.lookup = (_, ...rest) => lookup("127.0.0.1", ...rest);`;

const flags = () => [`--http-host=${HOST}`, `--attachments=${resolve(mkdtempSync("store-"))}`];
const [plain, secure] = await Promise.all([startNode("n0", [], ...flags()), startNode("n1", ["--init"], ...flags())]);
const login = /rblogin_\S+/.exec(await raftboard("invite", "ann", `--data-dir=${secure.dir}`))?.[0];
const closed = (await freeAddress()).replace("127.0.0.1", HOST);

/** It wants a password, and leads every tunnel to the node. In front of the secure node it speaks TLS. */
async function startProxy(t: TestContext, node: Node) {
  const [cert, key] = ["crt", "key"].map((ending) => readFileSync(`${secure.dir}/tls/node.${ending}`));
  const server: http.Server = node === secure ? https.createServer({ cert, key }) : http.createServer();
  const { port, protocol } = new URL(node.url);
  const targets = new Set<unknown>();
  server.on("connect", (request, client) => {
    targets.add(request.url);
    client.on("error", () => {});
    if (request.headers["proxy-authorization"] !== `Basic ${btoa("ann:se/same@")}`) return void client.end("HTTP/1.1 407 No\r\n\r\n");
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, dial(Number(port), "127.0.0.1"), client, () => {});
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const HTTPS_PROXY = `${protocol}//ann:se/same%40@127.0.0.1:${(server.address() as AddressInfo).port}`;
  const access = node === secure ? { RAFTBOARD_LOGIN: login, SSL_CERT_FILE: `${secure.dir}/tls/ca.crt` } : (await freshBoard(node)).env;
  return { targets, env: { ...access, HTTPS_PROXY, NO_PROXY: "other", RAFTBOARD_URL: `${protocol}//${closed}` } };
}

const outcomeOfRead = (t: TestContext, env: NodeJS.ProcessEnv) =>
  startProgram(t, env, `${RESOLVER} console.log(await board.get("draft").then(() => "ok", String));`).said();

describe("an outgoing proxy", { concurrency: true, timeout: 120_000 }, () => {
  for (const node of [plain, secure]) {
    test(`carries calls, files and the renewals of a job that blocks, ${node === secure ? "with" : "without"} TLS`, async (t) => {
      const { env, targets } = await startProxy(t, node);
      const code = `${RESOLVER} const fs = await import("node:fs");
        await board.post("claims/a", 1, { attachments: await board.upload("package.json") });
        await board.work("claims/*", (job) => {
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7000);
          fs.cpSync(job.inputDir, job.outputDir, { recursive: true });
        }, { untilEmpty: true, ttlMs: 5000, maxAttempts: 1 });
        console.log(...await board.download("claims/a", fs.mkdtempSync("out-")));`;
      const { said, warned, exit } = startProgram(t, { ...env, RAFTBOARD_TIMEOUT: "60s" }, code);
      assert.match((await said()) ?? (await warned()), /package.json$/);
      assert.deepEqual([await exit, [...targets]], [[0, null], [closed]]);
    });
  }

  test("that is broken does not matter if the node can be reached directly", async (t) => {
    const { env } = await freshBoard(plain);
    const RAFTBOARD_URL = plain.url.replace("127.0.0.1", HOST);
    assert.equal(await outcomeOfRead(t, { ...env, RAFTBOARD_URL, HTTPS_PROXY: await freeAddress() }), "ok");
  });

  test("that refuses is named with the next step, and without the password", async (t) => {
    const { env } = await startProxy(t, plain);
    const error = await outcomeOfRead(t, { ...env, HTTPS_PROXY: env.HTTPS_PROXY.replace("ann", "bob"), RAFTBOARD_TIMEOUT: "4s" });
    assert.match(error, /of HTTPS_PROXY failed \(it answered 407.*USER:PASSWORD.*nothing was done/);
    assert.doesNotMatch(error, /same/);
  });

  test("with an unknown certificate gets no password, and a tunnel does not vouch for the node", async (t) => {
    const { env, targets } = await startProxy(t, secure);
    assert.match(await outcomeOfRead(t, { ...env, SSL_CERT_FILE: "", RAFTBOARD_TIMEOUT: "4s" }), /SSL_CERT_FILE/);
    assert.equal(targets.size, 0);
    assert.match(await outcomeOfRead(t, { ...env, RAFTBOARD_SERVER_NAME: "other.test" }), /bad_request.*altnames/);
  });

  test("does not apply to loopback or to what NO_PROXY lists", async () => {
    const { proxyFor } = await import(resolve("node_modules/raftboard/dist/proxy.js"));
    const env = { https_proxy: "proxy:3128", no_proxy: "n1, .example.com,*.b.test,10.0.0.0/8,n2:8972,[fd00::1]:443,," };
    const direct = ["localhost", "127.0.0.2", "[::1]", "n1", "a.n1", "a.example.com", "a.b.test", "10.1.2.3", "n2:8972", "[fd00::1]"];
    const proxied = ["xn1", "example.com", "192.0.2.1", "n2:8970", "[fd00::2]"];
    assert.deepEqual(
      [...direct, ...proxied].filter((host) => proxyFor(new URL(`https://${host}`), env)),
      proxied,
    );
  });
});
