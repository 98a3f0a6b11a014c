// Starts the node of a test, and points the process's variables at it.
import { type ChildProcessByStdio, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";

export const CALLER = "test";
/** For the node to start, to answer and to stop. A busy machine may need many seconds. */
export const PATIENCE_MS = 60_000;
const BINARY_VARIABLE = "RAFTBOARD_BIN";
const KEPT_LINES = 20;

type Addresses = { url: string; endpoint: string };
type NodeProcess = ChildProcessByStdio<Writable, null, Readable>;

/** The nodes that run, of which the newest gets the variables. Tests may end in any order. */
const running: Addresses[] = [];
let developersVariables: NodeJS.ProcessEnv = {};

const isOurs = (variable: string) => variable.startsWith("RAFTBOARD_") && variable !== BINARY_VARIABLE;
const variablesWhere = (test: (name: string) => boolean) => Object.fromEntries(Object.entries(process.env).filter(([name]) => test(name)));

export class TestNode {
  #stopping: Promise<void> | undefined;

  private constructor(
    private readonly child: NodeProcess,
    private readonly ended: Promise<unknown>,
    readonly addresses: Addresses,
  ) {
    if (!running.length) developersVariables = variablesWhere(isOurs);
    running.push(addresses);
    applyVariables();
    // A test that forgets its board must still end. The node then stops, and deletes its data, because its standard input closes.
    for (const handle of [child, child.stdin as Socket, child.stderr as Socket]) handle.unref();
  }

  static async start(anyKey: boolean): Promise<TestNode> {
    const binary = process.env[BINARY_VARIABLE] || "raftboard";
    const flags = ["--until-eof", "--grpc-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0", `--any-key=${anyKey}`];
    const env = { ...variablesWhere((name) => !isOurs(name)), RAFTBOARD_PROFILE: "none" };
    const child = spawn(binary, ["dev", ...flags], { env, stdio: ["pipe", "ignore", "pipe"], windowsHide: true });
    const ended = new Promise((resolve) => child.on("exit", resolve));
    try {
      return new TestNode(child, ended, await addressesOf(child, binary));
    } catch (error) {
      if (child.pid) child.kill();
      throw error;
    }
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    running.splice(running.indexOf(this.addresses), 1);
    applyVariables();
    this.child.ref();
    this.child.stdin.destroy();
    const timer = setTimeout(() => this.child.kill("SIGKILL"), PATIENCE_MS);
    await this.ended;
    clearTimeout(timer);
  }
}

/** It reads the output on to its end, because a full pipe would block the node. */
function addressesOf(child: NodeProcess, binary: string): Promise<Addresses> {
  const { promise, resolve, reject } = Promise.withResolvers<Addresses>();
  const late = () => reject(new Error(`${binary} was not ready after ${PATIENCE_MS / 1000} s: see what \`raftboard dev\` says`));
  const timer = setTimeout(late, PATIENCE_MS);
  let url = "";
  let lastLines: string[] = [];
  createInterface(child.stderr).on("line", (line) => {
    lastLines = [...lastLines, line].slice(-KEPT_LINES);
    url ||= /^HTTP is at (\S+),/.exec(line)?.[1] ?? "";
    const endpoint = /^gRPC (\S+) is ready/.exec(line)?.[1];
    if (endpoint) resolve({ url, endpoint });
  });
  child.on("error", (cause) => {
    const fix = `install it, or build it in its repository with \`go build ./cmd/raftboard\`, and set ${BINARY_VARIABLE} to its path`;
    reject(new Error(`a test's board needs the program raftboard, but ${binary} cannot be run: ${fix}`, { cause }));
  });
  child.on("close", () => {
    const advice = `it must be of 0.7.0 or later, or else set ${BINARY_VARIABLE} to one that is`;
    reject(new Error(`${binary} did not start (${advice}):\n${lastLines.join("\n")}`));
  });
  return promise.finally(() => clearTimeout(timer));
}

function applyVariables(): void {
  const newest = running.at(-1);
  const ofTest = newest && {
    RAFTBOARD_URL: newest.url,
    RAFTBOARD_ENDPOINTS: newest.endpoint,
    RAFTBOARD_PROFILE: "none",
    RAFTBOARD_AS: CALLER,
    RAFTBOARD_TIMEOUT: `${PATIENCE_MS}ms`,
  };
  for (const name of Object.keys(process.env).filter(isOurs)) delete process.env[name];
  Object.assign(process.env, ofTest ?? developersVariables);
}
