// Real nodes, a fresh board for each test, and a relay that loses answers.
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomInt, randomUUID } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { existsSync, mkdtempSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { resolve } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { type Board, type ConnectOptions, connect } from "raftboard";

const binary = process.env.TEST_BINARY as string;
export const execute = promisify(execFile);
export const raftboard = async (...args: string[]) => (await execute(binary, ["--quiet", ...args])).stdout.trim();

export async function until<T>(condition: () => T | Promise<T>): Promise<NonNullable<T>> {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await setTimeout(50)) {
    const value = await condition();
    if (value) return value;
  }
  throw new Error(`this never became true: ${condition}`);
}

/**
 * Stays below the ports that the system gives to outgoing connections.
 * Like client/localcluster, it holds the UDP port of each number, which keeps other clusters off the TCP port.
 */
export async function freeAddress(): Promise<string> {
  const port = randomInt(20_000, 32_000);
  const mark = createSocket("udp4").unref();
  const reserved = once(mark, "listening").catch(() => false);
  mark.bind(port, "127.0.0.1");
  if (!(await reserved)) {
    mark.close();
    return freeAddress();
  }
  const probe = createServer().listen(port, "127.0.0.1");
  const free = await once(probe, "listening").catch(() => false);
  await new Promise((closed) => probe.close(closed));
  return free ? `127.0.0.1:${port}` : freeAddress();
}

export type Node = { url: string; grpc: string; dir: string; process: ChildProcess };

/** The node ends with this process, when its standard input closes. */
export async function startNode(name = "n0", secure: string[] = [], ...more: string[]): Promise<Node> {
  const [http, grpc, raft, dir] = [await freeAddress(), await freeAddress(), await freeAddress(), resolve(mkdtempSync("node-"))];
  const addresses = [`--http-addr=${http}`, `--grpc-addr=${grpc}`, `--raft-addr=${raft}`, "--admin-addr="];
  const flags = secure.length ? secure : ["--auth=off", "--bootstrap-expect=1", `--join=${grpc}`];
  const child = spawn(binary, ["demo-node", `--node-name=${name}`, `--data-dir=${dir}`, ...addresses, ...flags, ...more], {
    stdio: ["pipe", "ignore", "ignore"],
  });
  child.unref();
  (child.stdin as Socket).unref();
  if (secure.length) await until(() => existsSync(`${dir}/access.json`));
  return { url: `${secure.length ? "https" : "http"}://${http}`, grpc, dir, process: child };
}

/** Starts the node of the README, and returns its URL. */
export async function startAnyKeyNode(t: TestContext): Promise<string> {
  const [http, grpc] = [await freeAddress(), await freeAddress()];
  const child = spawn(binary, ["dev", "--any-key", `--http-addr=${http}`, `--grpc-addr=${grpc}`], { stdio: "ignore" });
  t.after(() => child.kill());
  const url = `http://${http}`;
  const board = await connect({ url, timeoutMs: 60_000 });
  await until(async () => (await board.request("GET", "/v1/boards")).boards.length);
  return url;
}

export async function freshBoard(node: Node, ...settings: string[]) {
  const warnings: string[] = [];
  const name = `test-${randomUUID().slice(0, 8)}`;
  const options: ConnectOptions = { url: node.url, board: name, timeoutMs: 60_000, warn: (text) => warnings.push(text) };
  const board = await connect(options);
  await board.request("POST", "/v1/boards", { body: { board: name } });
  const command = (...args: string[]) => raftboard(...args, `--endpoints=${node.grpc}`, `--board=${name}`);
  if (settings.length) await command("board", "settings", ...settings);
  return { board, options, warnings, command, env: { RAFTBOARD_URL: node.url, RAFTBOARD_BOARD: name } };
}

export async function resultsOf(board: Board, waitMs?: number) {
  const rows = [];
  for await (const row of board.results("claims/*", { waitMs, partial: true })) rows.push(row);
  return rows;
}

export const stateOf = async (board: Board, key: string) => (await board.request("GET", `keys/${key}`)).lease;

/** The last part of a request's path. A request of sync has the routes that would send its parts alone. */
function routesOf(url: string, body: Buffer): string[] {
  const route = url.split("?")[0]?.split("/").at(-1) ?? "";
  const parts: object[] = (route === "sync" && JSON.parse(body.toString()).parts) || [];
  const routes = parts.map((part) => ["complete", "fail", "release", "steps", "report", "emit"].find((name) => name in part) ?? "claims");
  return parts.length ? [...new Set(routes)] : [route];
}

type Fault = "refuse" | "too large" | "no key left" | "lose" | "hang" | "damage" | "slow";

/** It gets the route of each request, how often that has come, the body and the idempotency key. */
type Fate = (route: string, nth: number, body: Buffer, key: string) => Fault | false;

const NO_KEY_LEFT = JSON.stringify({ code: "limit_idempotency_keys", status: 429, retry_after_ms: 1 });

/** A slow answer takes three seconds. */
export async function startRelay(t: TestContext, node: Node, fate: Fate) {
  const seen: Record<string, number> = {};
  const open = new Set<object>(); // The streams of events that are open.
  const server = createServer(async (from, to) => {
    if (from.headers.accept === "text/event-stream") open.add(to.on("close", () => open.delete(to)));
    const body = await buffer(from).catch(() => undefined);
    if (!body) return;
    const routes = routesOf(from.url ?? "", body);
    for (const route of routes) seen[route] = (seen[route] ?? 0) + 1;
    const fault = routes.map((route) => fate(route, seen[route] ?? 0, body, `${from.headers["idempotency-key"] ?? ""}`)).find(Boolean);
    if (fault === "no key left") return void to.writeHead(429, { "content-type": "application/problem+json" }).end(NO_KEY_LEFT);
    if (fault === "refuse" || fault === "too large") return void to.writeHead(fault === "refuse" ? 502 : 413).end();
    const onward = request(node.url + from.url, { method: from.method, headers: from.headers }, (answer) => {
      if (fault === "damage") answer.on("data", (chunk: Buffer) => chunk.reverse());
      if (fault === "lose") to.destroy();
      else if (fault === "slow") void trickle(answer, to.writeHead(answer.statusCode ?? 502, answer.headers));
      else if (fault !== "hang") answer.pipe(to.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    onward.on("error", () => to.destroy()).end(body);
    to.on("close", () => onward.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, seen, open };
}

/** The fate of a relay that loses the first answer to each request of these routes, or of any, and passes that of its repeat. */
export function everySecondIsLost(...routes: string[]) {
  const lost = new Set<string>();
  return (route: string, _: number, body: Buffer) => {
    if (routes.length && !routes.includes(route)) return false;
    const request = route + body;
    const isRepeat = lost.delete(request);
    if (!isRepeat) lost.add(request);
    return !isRepeat && "lose";
  };
}

async function trickle(from: Readable, to: Writable): Promise<void> {
  const all = await buffer(from);
  const step = Math.ceil(all.length / 30);
  for (let at = 0; at < all.length; at += step) await setTimeout(100, to.write(all.subarray(at, at + step)));
  to.end();
}

/** Runs a program that has `board`. `said` and `warned` return its next line. `wrapper` is a command that starts it. */
export function startProgram(t: TestContext, env: NodeJS.ProcessEnv, code: string, wrapper: string[] = []) {
  const source = `import { connect } from "raftboard"; import { once } from "node:events"; const board = await connect(); ${code}`;
  const [program = "", ...words] = [...wrapper, process.execPath, "--input-type=module", "-e", source];
  const child = spawn(program, words, { env: { ...process.env, ...env } });
  t.after(() => child.kill("SIGKILL"));
  const reader = (stream: NodeJS.ReadableStream) => {
    const lines = createInterface(stream)[Symbol.asyncIterator]();
    return async (): Promise<string> => (await lines.next()).value as string;
  };
  return { child, exit: once(child, "exit"), said: reader(child.stdout), warned: reader(child.stderr) };
}
