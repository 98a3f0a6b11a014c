// The tests of invitations, tokens and signing in with a string. They share the cluster of dashboard.test.ts.
import assert from "node:assert/strict";
import { exec, spawn } from "node:child_process";
import { openSync, rmSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import type { Page } from "playwright-core";
import { numbered } from "./boards.ts";
import { api, binary, createToken, eventually, freeAddress, operator } from "./harness.ts";
import { audit, button, confirm, follow, go, loseAnswer, open, PHONE, see, tabTo } from "./user.ts";

const CLIPBOARD = { permissions: ["clipboard-read", "clipboard-write"] };
const TERMINAL = `set -e; raftboard() { "$UI_BINARY" "$@"; }; unset RAFTBOARD_PROFILE; export RAFTBOARD_CONFIG_DIR=$PWD/profiles`;
const shell = async (script: string) => (await promisify(exec)(`${TERMINAL}\n${script}`)).stdout.trim();
const clipboard = (page: Page) => page.evaluate(() => navigator.clipboard.readText());
const row = (page: Page, text: string) => page.getByRole("row").filter({ hasText: text });

/** All that outlives a dialog. */
const traces = (page: Page) =>
  page.evaluate(
    `JSON.stringify([navigation.entries().map((e) => e.url), localStorage, sessionStorage, document.cookie])`,
  ) as Promise<string>;

async function signIn(page: Page, text: string) {
  await page.getByLabel("Login string or token").fill(text);
  await page.keyboard.press("Enter");
}

async function find(page: Page, text: string) {
  await page.getByRole("textbox", { name: "Find" }).fill(text); // a random ID in a button's label may hold "find"
  await page.keyboard.press("Enter");
}

/** Starts a node that manages its own certificates, and returns its URL. */
async function serve(t: TestContext, name: string, flags: string) {
  const http = await freeAddress();
  const line = `demo-node --node-name ${name} --data-dir ${name} ${flags} --grpc-addr ${await freeAddress()}
    --raft-addr ${await freeAddress()} --http-addr ${http} --admin-addr 127.0.0.1:0`;
  const node = spawn(binary, line.split(/\s+/), { stdio: ["pipe", "ignore", openSync(`${name}.log`, "a")] });
  t.after(() => node.kill("SIGKILL"));
  return `https://${http}`;
}

export function accessTests() {
  test("an invitation made by keyboard works in a terminal and in the sign-in form, until it is revoked", async (t) => {
    const admin = await open(t, "research/access", operator, CLIPBOARD);
    await see(admin, "founded with raftboard serve --init");
    await tabTo(admin, "Invite a person or worker");
    await admin.waitForSelector("dialog input:focus");
    await admin.keyboard.type("ella\n");
    await see(admin, "No role is chosen");
    for (const key of ["Tab", "Space"]) await admin.keyboard.press(key); // ticks the first role, observer
    await admin.getByLabel("Boards", { exact: true }).fill(",");
    await confirm(admin, "boards is empty");
    await admin.getByLabel("Boards", { exact: true }).fill("research, later");
    await admin.getByLabel("Expires after").selectOption("12 hours");
    await audit(admin, "invite");
    await confirm(admin, "These boards do not exist yet: later");
    await admin.waitForSelector("dialog .primary:focus");
    await admin.keyboard.press("Enter");
    await see(admin, "Copied");
    await audit(admin, "invited");
    const command = await clipboard(admin);
    await button(admin, "Copy only the string").click();
    await see(admin, "Copy the command");
    const string = await eventually(async () => /^rblogin_\S+$/.exec(await clipboard(admin))?.[0] ?? assert.fail());
    assert.match(await eventually(() => shell(`${command}\nraftboard token whoami`)), /ella \(observer\).*research/);
    await admin.keyboard.press("Escape");
    await admin.waitForSelector("dialog", { state: "detached" });
    assert.ok(!(await admin.content()).includes(string));

    const guest = await open(t, "research/access", "");
    const altered = `${string.slice(0, 20)}${string[20] === "A" ? "B" : "A"}${string.slice(21)}`;
    for (const [text, message] of [
      [string.slice(0, -4), "cut off or altered"],
      [string.slice(12), "neither a login string nor a token"],
      [altered, "cut off or altered"],
      [string.replace("rblogin", "rbjoin"), "only admits a node"],
    ]) {
      await signIn(guest, text);
      await see(guest, message);
    }
    await signIn(guest, `\ufeff"<${string.slice(0, 70)} \u200b${string.slice(70)}>".`);
    await see(guest, "Only an operator may invite and revoke");
    assert.equal(await guest.getByRole("button", { name: /^(Invite|Revoke)/ }).count(), 0);
    const token = await guest.evaluate(() => sessionStorage.token);
    const [, id, secret] = /^rbt_([^_]+)_(.+)/.exec(token) ?? assert.fail(token);

    for (const pasted of [command, token]) {
      await find(admin, pasted.slice(-42));
      await see(admin, "Nothing matches");
      await find(admin, pasted);
      await see(row(admin, "ella"), /in (11h 5\dm|12h 0m)/);
      assert.ok(admin.url().endsWith(`text=${id}`));
    }
    for (const part of [string.slice(50, 90), secret]) assert.ok(!(await traces(admin)).includes(part));
    await button(admin, `Revoke ${id} of ella`).click();
    assert.doesNotMatch(await admin.innerText("dialog"), /signed in with/);
    await confirm(admin, `Revoked the token ${id} of ella`);
    await see(guest, "The node refused your token");
    await follow(admin, "Also show 1 that ended");
    await see(row(admin, "ella"), "revoked by alice");
  });

  test("a long list of tokens has pages, shows names as text, and warns before you revoke your own", async (t) => {
    const count = Number(process.env.UI_TOKENS ?? 52);
    const markup = `<img src=x onerror=alert(1)>\u202e${"W".repeat(80)}`;
    const names = numbered("fleet", count);
    while (names.length) await Promise.all(names.splice(0, 26).map((principal) => api("tokens", { principal })));
    await api("tokens", { principal: "brief", ttl_ms: 1 });
    await api("tokens", { principal: "marked", certificate: markup });
    const own = await createToken("fern", "--role operator");
    const page = await open(t, "research/access", "", PHONE);
    await signIn(page, own);
    await see(row(page, "marked"), markup.replace("\u202e", "\\u{202e}"));
    assert.equal(await page.locator("main img").count(), 0);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 360);
    await find(page, "FLEET worker");
    await see(page.locator(".card .count"), new RegExp(`^${count.toLocaleString("en")}$`));
    const shown = () => page.locator("td.name b").allInnerTexts();
    const first = await shown();
    await follow(page, "Next page");
    await see(page, "First page");
    assert.deepEqual([first.length, new Set([...first, ...(await shown())]).size], [50, Math.min(count, 100)]);
    await go(page, "research/access?state=expired");
    await see(page, "brief");
    await go(page, "research/access?text=fern");
    await page.getByRole("button", { name: /^Revoke \w+ of fern/ }).click();
    await see(page, "You are signed in with this token");
    await audit(page, "revoke-own");
    await confirm(page, "Sign in to raftboard");
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);

    await signIn(page, await createToken("gwen", "--role operator --boards research"));
    await see(page, "so it cannot invite or revoke");
    await find(page, "gwen");
    await see(row(page, "gwen"), "you");
    assert.equal(await page.getByRole("button", { name: /^(Invite|Revoke)/ }).count(), 0);
  });

  test("a node joins with the string from the page, and Cluster shows its backups", async (t) => {
    const url = await serve(t, "first", "--init");
    const string = await eventually(() => shell("raftboard invite heidi --role operator --data-dir first"));
    const page = await open(t, `${url}/ui/#/default/access`, "", { ...CLIPBOARD, ignoreHTTPSErrors: true });
    await signIn(page, string);
    await button(page, "Invite a node").click();
    await loseAnswer(page, () => shell("raftboard invite --node --data-dir first"));
    await confirm(page, "the answer with its secret was lost");
    await confirm(page, "The join string");
    await button(page, "Copy the command").click();
    await see(page, "Copied");
    await serve(t, "second", `${(await clipboard(page)).replace("raftboard serve ", "")} --backup-every 1s`);
    await page.keyboard.press("Escape");
    await follow(page, "Cluster");
    const backup = (node: string) => row(page, node).locator("td[data-label='Newest backup']");
    for (const node of ["first", "second"]) await see(backup(node), /\ds ago/);
    await eventually(() => {
      rmSync("second/backups", { recursive: true }); // the node may make the directory again in between
      writeFileSync("second/backups", "");
    });
    await see(backup("second"), "failed");
    await see(page.locator(".notice"), /second.*backup|backup.*second/);
    await page.setViewportSize({ width: 1040, height: 860 }); // the table has least room here
    await audit(page, "backups");
    await follow(page, "Access");
    await row(page, "join string").getByRole("button").first().click();
    await confirm(page, "Revoked the join string");
  });
}
