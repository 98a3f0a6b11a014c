// The command line's worker, for the tests.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { binary, createToken, nodes } from "./harness.ts";

export const GIT_ENV = { ...process.env, HOME: process.cwd(), GIT_CONFIG_NOSYSTEM: "1", RAFTBOARD_TREES: `${process.cwd()}/trees` };

/** Runs a script for each item, and returns a function that kills the worker, since SIGTERM would wait for a hung job. */
export async function work(board: string, name: string, script: string, ...flags: string[]) {
  const line = `work claims/** -b ${board} --endpoints ${nodes.map((node) => node.grpc)} --cacert ${process.cwd()}/ca.crt`;
  const env = { ...GIT_ENV, RAFTBOARD_TOKEN: await createToken(name, "--role worker") };
  const worker = spawn(binary, [...line.split(" "), ...flags, "--", "sh", "-c", script], {
    env,
    stdio: "ignore",
    cwd: flags.includes("--git") ? "repo" : ".",
  });
  process.on("exit", () => worker.kill("SIGKILL"));
  worker.unref();
  return async () => worker.kill("SIGKILL") && (await once(worker, "exit"));
}
