// Three secured nodes on loopback, and a Chromium that trusts their authority in the documented way.
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, openSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { setTimeout } from "node:timers/promises";
import { setDefaultCACertificates } from "node:tls";
import { type BrowserContextOptions, chromium } from "playwright-core";

export const binary = process.env.UI_BINARY ?? assert.fail("run this with tools/ui.sh");
const DEADLINE_MS = Number(process.env.UI_DEADLINE_MS ?? 90_000);
const raftboard = (line: string) => execFileSync(binary, line.split(" "), { encoding: "utf8", stdio: "pipe" }).trim();

export async function eventually<T>(attempt: () => T | Promise<T>): Promise<T> {
  for (const end = Date.now() + DEADLINE_MS; ; await setTimeout(100)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

// These ports lie below the kernel's own range, so no connection takes one while its node is down.
let port = 10_000 + (process.pid % 400) * 20;
export const freeAddress = () =>
  eventually(async () => {
    const server = createServer().listen(++port, "127.0.0.1");
    await once(server, "listening");
    await once(server.close(), "close");
    return `127.0.0.1:${port}`;
  });

type Node = { name: string; grpc: string; raft: string; http: string; process?: ChildProcess };
export const nodes: Node[] = [];

/** The command demo-node is serve, but ends with this process. */
export function start(node: Node) {
  const { name } = node;
  const line = `demo-node --node-name ${name} --data-dir ${name} --bootstrap-expect 3 --join ${nodes.map((n) => n.grpc)}
    --grpc-addr ${node.grpc} --raft-addr ${node.raft} --http-addr ${node.http} --admin-addr 127.0.0.1:0
    --tls-cert ${name}.crt --tls-key ${name}.key --tls-ca ca.crt --attachments store`;
  node.process = spawn(binary, line.split(/\s+/), { stdio: ["pipe", "ignore", openSync(`${name}.log`, "a")] });
}

export async function kill({ process }: Node) {
  if (process?.kill("SIGKILL")) await once(process, "exit");
}

raftboard("cert ca --out .");
for (const name of ["n1", "n2", "n3"]) {
  raftboard(`cert issue --ca . --out . --name ${name} --host 127.0.0.1`);
  nodes.push({ name, grpc: await freeAddress(), raft: await freeAddress(), http: await freeAddress() });
}
nodes.forEach(start);
setDefaultCACertificates([readFileSync("ca.crt", "utf8")]);
mkdirSync(".pki/nssdb", { recursive: true });
execFileSync("certutil", "-d sql:.pki/nssdb -A -t C,, -n raftboard -i ca.crt".split(" "));

/** Chromium trusts the authorities that were imported in this home directory. */
export const launchChromium = (home: string) =>
  chromium.launch({
    executablePath: "/usr/bin/chromium",
    env: { ...process.env, HOME: home },
    args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-gpu", "--font-render-hinting=none"],
  });
const sharedBrowser = await launchChromium(process.cwd());

export const origin = `https://${nodes[0].http}`;
export const createToken = (name: string, flags: string) =>
  eventually(() => raftboard(`token create ${name} ${flags} --endpoints ${nodes[0].grpc} --cacert ca.crt --cert n1.crt --key n1.key`));
export const operator = await createToken("alice", "--role operator,supervisor");
const agentToken = await createToken("agents", "--role operator,orchestrator");

/** Calls a route under /v1/ as an agent, by default with POST if there is a body. It sits out elections. */
export async function api(path: string, body?: unknown, agent = "planner", method = body ? "POST" : "GET") {
  const headers = {
    Authorization: `Bearer ${agentToken}`,
    "Raftboard-As": agent,
    "Raftboard-Agent": agent,
    "User-Agent": "raftboard-typescript", // only the packages of 0.6.0 may set a ride-out, which a worker otherwise earns over time
    "Idempotency-Key": crypto.randomUUID(),
  };
  const init = { headers, method, body: typeof body === "string" ? body : JSON.stringify(body) };
  const response = await eventually(async () => {
    const response = await fetch(`${origin}/v1/${path}`, init);
    assert.notEqual(response.status, 503);
    return response;
  });
  const answer = await response.json();
  assert.ok(response.ok, `${path}: ${JSON.stringify(answer)}`);
  return answer;
}

export const untilHealthy = () =>
  eventually(async () => {
    const { can_lose, level } = await api("cluster");
    assert.ok(can_lose === 1 && level >= 7);
  });
await untilHealthy();

/** Opens a tab, and collects its exceptions, policy violations and requests to other origins. */
export async function openTab(url: string, token: string, options: BrowserContextOptions = {}, browser = sharedBrowser) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 860 }, ...options });
  const faults: string[] = [];
  page.setDefaultTimeout(DEADLINE_MS);
  page.on("pageerror", (error) => faults.push(String(error.stack)));
  page.on("console", (line) => line.type() === "error" && !line.text().startsWith("Failed to load resource") && faults.push(line.text()));
  page.on("request", (request) => new URL(request.url()).origin !== new URL(url).origin && faults.push(request.url()));
  if (token) await page.addInitScript((value) => sessionStorage.setItem("token", value), token);
  await page.goto(url);
  return { page, faults };
}

export const shutDown = () => Promise.all([sharedBrowser.close(), ...nodes.map(kill)]);
