// Users with an unusual name, without a name, without a home, or with Windows PowerShell.
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { connect } from "raftboard";
import { execute, freshBoard, raftboard, startNode, startProgram } from "./nodes.js";

const node = await startNode();

async function nameAfter(prelude: string, variables = {}): Promise<string> {
  const source = `import { connect } from "raftboard"; ${prelude};
    console.log((await (await connect()).request("GET", "/v1/whoami")).principal)`;
  const options = { env: { RAFTBOARD_URL: node.url, RAFTBOARD_TIMEOUT: "1m", ...variables } };
  return (await execute(process.execPath, ["--input-type=module", "-e", source], options)).stdout.trim();
}

test("every account gets the name of the shared table", async () => {
  const { nameFor } = await import(new URL("user-name.js", import.meta.resolve("raftboard")).href);
  const { cases } = JSON.parse(readFileSync(`${process.env.TEST_ROOT}/client/testdata/default_names.json`, "utf8"));
  assert.ok(cases.length);
  for (const row of cases) assert.equal(nameFor(row.account, row.uid), row.typescript ?? row.name);
});

test("an account without a name and a home connects", { skip: process.getuid?.() !== 0 && "only root can change its uid" }, async () => {
  assert.equal(await nameAfter("process.setuid(104522)"), "uid-104522");
  await assert.rejects(nameAfter("process.setuid(104522)", { RAFTBOARD_PROFILE: "prod" }), /set RAFTBOARD_CONFIG_DIR/);
});

test("an account with an empty HOME takes no profile from the working directory", async () => {
  const folder = mkdtempSync("project-");
  mkdirSync(`${folder}/.config/raftboard/profiles/prod`, { recursive: true });
  await assert.rejects(nameAfter(`process.chdir("${folder}")`, { HOME: "", RAFTBOARD_PROFILE: "prod" }), /set RAFTBOARD_CONFIG_DIR/);
});

test("an account may keep its token in UTF-16, as Windows PowerShell writes it", async () => {
  const secured = await startNode("secured", ["--init"]);
  const login = /rblogin_\S+/.exec(await raftboard("invite", "ann", `--data-dir=${secured.dir}`))?.[0];
  const token = await raftboard("token", "create", "bob", `--data-dir=${secured.dir}`);
  const tokenFile = `${mkdtempSync("token-")}/bob.token`;
  writeFileSync(tokenFile, `\ufeff${token}\r\n`, "utf16le");
  const board = await connect({ url: secured.url, login, tokenFile, timeoutMs: 60_000 });
  assert.equal((await board.request("GET", "/v1/whoami")).principal, "bob");
});

test("an account that is not root has its job's read-only directories removed", async (t) => {
  const { board, env } = await freshBoard(node);
  await board.post("claims/a", 1);
  const code = `const fs = await import("node:fs");
    let folder;
    await board.work("claims/*", (job) => {
      if (process.getuid() === 0) process.seteuid(104522);
      folder = job.outputDir;
      fs.mkdirSync(folder + "/module/empty", { recursive: true });
      fs.chmodSync(folder + "/module", 0o555);
    }, { untilEmpty: true });
    console.log(typeof folder, fs.existsSync(folder));`;
  assert.equal(await startProgram(t, { ...env, TMPDIR: "/tmp" }, code).said(), "string false");
});
