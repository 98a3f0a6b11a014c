// A person approves a job's step with a login of her own, by the steps of docs/dashboard.md, on a cluster that manages its certificates.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { mkdirSync, openSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { binary, eventually, freeAddress, launchChromium, openTab } from "./harness.ts";
import { audit, button, card, confirm, follow, see } from "./user.ts";

const JOB = `set -e
raftboard post claims/approve/v2 'Release v2?' --text --ask ann >&2
raftboard step approval --wait-for claims/approve/v2 --timeout 2d`;

/** A user's account, with nothing in its home but the program. */
function account(name: string) {
  const home = resolve(`approval/${name}`);
  mkdirSync(`${home}/bin`, { recursive: true });
  symlinkSync(binary, `${home}/bin/raftboard`);
  const options = { cwd: home, env: { HOME: home, PATH: `${home}/bin:${process.env.PATH}` } };
  const sh = async (script: string) => (await promisify(execFile)("sh", ["-ec", script], options)).stdout.trim();
  function start(t: TestContext, command: string) {
    const child = spawn("sh", ["-c", `exec ${command}`], { ...options, stdio: ["ignore", "ignore", openSync(`${home}/log`, "a")] });
    t.after(() => child.kill("SIGKILL"));
  }
  return { home, sh, start };
}

export function approvalTests() {
  test("approval: ann imports the authority, signs in with her login string, and lets a real job go on", async (t) => {
    const [server, worker, ann, bob] = ["server", "worker", "ann", "bob"].map(account);
    const http = await freeAddress();
    const addresses = `--grpc-addr ${await freeAddress()} --raft-addr ${await freeAddress()} --http-addr ${http} --admin-addr 127.0.0.1:0`;
    server.start(t, `raftboard serve --init --data-dir data ${addresses}`);
    const invite = async (name: string) => {
      const printed = await eventually(() => server.sh(`raftboard invite ${name} --role worker --data-dir data`));
      return printed.split(/\s+/).at(-1) ?? assert.fail(printed);
    };
    const strings = { worker: await invite("worker-1"), ann: await invite("ann"), bob: await invite("bob") };
    await Promise.all([
      worker.sh(`raftboard login ${strings.worker}`),
      ann.sh(`raftboard login ${strings.ann}`),
      bob.sh(`raftboard login ${strings.bob}`),
    ]);
    writeFileSync(`${worker.home}/job.sh`, JOB);
    await worker.sh("raftboard post claims/release null");
    worker.start(t, "raftboard work 'claims/**' -- sh job.sh");

    const url = `https://${http}/ui/`;
    const wary = await launchChromium(ann.home);
    await assert.rejects(openTab(url, "", {}, wary), /ERR_CERT_AUTHORITY_INVALID/).finally(() => wary.close());

    const manual = readFileSync(`${process.env.UI_MANUAL}/dashboard.md`, "utf8");
    const importLine = /Chromium on Linux \| `(.*?)`/.exec(manual)?.[1] ?? assert.fail("the manual lacks the command for Chromium");
    await ann.sh(`cd ~/.config/raftboard/profiles/*/; ${importLine}`);
    const browser = await launchChromium(ann.home);
    t.after(() => browser.close());
    async function signIn(loginString: string) {
      const tab = await openTab(url, "", {}, browser);
      await tab.page.getByLabel("Login string or token").fill(loginString);
      await button(tab.page, "Sign in").click();
      return tab;
    }

    const other = await signIn(strings.bob);
    await follow(other.page, "Show 1 question for other people");
    await see(other.page, "Only ann can answer.");
    assert.equal(await button(other.page, "Yes to claims/approve/v2").count(), 0);
    const answerWithoutTheButton = (as: Record<string, string>) =>
      other.page.evaluate(async (more) => {
        const headers = { Authorization: `Bearer ${sessionStorage.getItem("token")}`, "Content-Type": "application/json", ...more };
        const body = JSON.stringify({ key: "claims/approve/v2", value: false });
        return (await fetch("/v1/boards/default/items/answer", { method: "POST", headers, body })).status;
      }, as);
    assert.deepEqual([await answerWithoutTheButton({}), await answerWithoutTheButton({ "Raftboard-As": "ann" })], [403, 403]);
    await assert.rejects(bob.sh("raftboard answer claims/approve/v2@1 no"), /is for ann/);

    const { page, faults } = await signIn(strings.ann);
    await see(card(page, "Needs you"), "Release v2?");
    await audit(page, "approval");
    await button(page, "Yes to claims/approve/v2").click();
    await confirm(page, "Answered claims/approve/v2 as ann.");
    const { result: answer } = await eventually(async () => JSON.parse(await worker.sh("raftboard results claims/release -o jsonl")));
    assert.deepEqual([answer.result, answer.by], [true, "ann"]);
    await page.goto(`${url}#/default/item?key=claims/release`);
    await see(card(page, "Run"), "2 of 2 done");
    await follow(page, "claims/approve/v2");
    await see(card(page, "Timeline"), /complete by ann/i);
    assert.deepEqual([...faults, ...other.faults], []);
  });
}
