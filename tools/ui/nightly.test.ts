// A scheduled job fans out, asks a person, sleeps and reports. Its worker and all nodes are killed during each of its three waits.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { openSync, readFileSync } from "node:fs";
import { after, type TestContext, test } from "node:test";
import { newBoard, numbered } from "./boards.ts";
import { createToken, eventually, kill, nodes, shutDown, start, untilHealthy } from "./harness.ts";
import { button, card, confirm, go, open, see } from "./user.ts";

const PROGRAMS = { Python: ["python", "-u", "jobs/nightly.py"], TypeScript: ["node", "jobs/nightly.mjs"] };
const BAD_PART = 13;
const GOOD_PARTS = [...Array(50).keys()].filter((n) => n !== BAD_PART);

after(shutDown);
const workerToken = await createToken("night-worker", "--role worker");
const annToken = await createToken("ann", "--role worker");

/** Starts a worker, and returns a function that kills it. All workers of a board print to one file. */
function startWorker(t: TestContext, [program, ...args]: string[], board: string, settings = {}) {
  const env = {
    ...process.env,
    ...settings,
    RAFTBOARD_URL: nodes.map((node) => `https://${node.http}`).join(),
    RAFTBOARD_CACERT: "ca.crt",
    RAFTBOARD_TOKEN: workerToken,
    RAFTBOARD_BOARD: board,
  };
  const worker = spawn(program, args, { env, stdio: ["ignore", openSync(`${board}.out`, "a"), "inherit"] });
  t.after(() => worker.kill("SIGKILL"));
  return async () => {
    assert.ok(worker.kill("SIGKILL"), "the worker has ended by itself");
    await once(worker, "exit");
  };
}

/** A daily schedule whose time is about to come, in a zone whose clocks never change. */
function dueSoon() {
  const due = new Date(Math.ceil((Date.now() + 10_000) / 60_000) * 60_000);
  const tz = "Asia/Kolkata";
  const [hour, minute] = due.toLocaleTimeString("en-GB", { timeZone: tz }).split(":").map(Number);
  return { schedule: { cron: `${minute} ${hour} * * *`, tz }, suffix: `${due.toISOString().slice(0, 19).replaceAll(":", "-")}Z` };
}

for (const [language, program] of Object.entries(PROGRAMS)) {
  test(`a nightly job in ${language} survives a restart of everything during each wait`, async (t) => {
    const board = language.toLowerCase();
    const { call } = await newBoard(board);
    const settings = await call("settings");
    for (const namespace of settings.namespaces) if (namespace.mode === "leased") namespace.keep_done = 3;
    await call("settings", settings, "planner", "PUT");
    const { schedule, suffix } = dueSoon();
    await call("triggers", { name: "nightly", post: "claims/night/run/", ...schedule });
    const key = `claims/night/run/${suffix}`;
    const item = () => call(`keys/${key}`);
    const printed = () => readFileSync(`${board}.out`, "utf8").split("\n");

    // A step that is killed halfway may run again. So the first worker hangs in a child whose step is stored, and dies there.
    let killWorker = startWorker(t, program, board, { HANG_AT: "25" });
    async function restartDuring(wait: string, nextStep: string) {
      await eventually(async () => assert.equal((await item()).lease.wait, wait));
      await Promise.all([killWorker(), ...nodes.map(kill)]);
      assert.ok(!printed().includes(`step ${nextStep}`), `the job went past the wait ${wait} before the restart`);
      nodes.forEach(start);
      await untilHealthy();
      killWorker = startWorker(t, program, board);
    }

    const page = await open(t, `${board}/now`, annToken);
    await see(card(page, "Schedules"), key);
    await eventually(() => assert.ok(printed().includes("hanging"), "the worker has not reached the child that hangs"));
    await restartDuring("parts", "draft");
    await restartDuring("approval", "publish");

    await see(card(page, "Needs you"), "Publish 49 parts? 1 failed.");
    await button(page, `Yes to ${(await call("asked")).items[0].key}`).click();
    await confirm(page, /Answered .* as ann/);
    await restartDuring("cool-off", "report");

    await eventually(async () => assert.equal((await item()).lease.status, "done"));
    const { value, lease } = await item();
    assert.deepEqual(value, { squares: GOOD_PARTS.map((n) => n * n), failed: [BAD_PART], approved: true, by: "ann" });
    // Neither a wait nor a grant to the waiting claim of a killed worker uses an attempt.
    assert.equal(lease.attempts, 1, JSON.stringify(lease));
    const steps = ["plan", "draft", "publish", "report", ...numbered("square", 50).toSpliced(BAD_PART, 1)];
    const ran = printed().flatMap((line) => /^step (.*)/.exec(line)?.[1] ?? []);
    assert.deepEqual(ran.sort(), steps.sort());
    assert.equal((await call("triggers")).triggers[0].posted, 1);

    // Retention was on all along, and spared the children only for their parent.
    await eventually(async () => assert.equal((await call("search?status=done&count=true")).total, 3));
    await go(page, `${board}/item?key=${key}`);
    await see(card(page, "Input and result"), '"approved": true');
  });
}
