// An operator erases one record.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Page } from "playwright-core";
import { newBoard } from "./boards.ts";
import { api, createToken, eventually } from "./harness.ts";
import { audit, button, confirm, fill, go, loseAnswer, open, PHONE, see } from "./user.ts";

const lacks = (page: Page, text: string) => eventually(async () => assert.ok(!(await page.innerText("main")).includes(text), text));

export function erasureTests() {
  test("erasure: the dialog shows what stays, and erases only what it showed", async (t) => {
    const { call } = await newBoard("erasing");
    await call("append/findings/a", '"a harmless finding"', "ann");
    await call("append/findings/a", '"the password is hunter2"', "ann");
    await call("append/findings/b?cite=findings/a@2", '"it works"', "bob");
    await api("boards/erasing/fork", { to: "erasing-fork" });
    const route = "erasing/board?topic=findings/a&ref=findings/a@2";
    const onlooker = await open(t, route, await createToken("olga", "--role orchestrator,supervisor"));
    await button(onlooker, "Invalidate findings/a@2").waitFor();
    assert.equal(await button(onlooker, "Erase findings/a@2").count(), 0);

    const page = await open(t, route, undefined, PHONE);
    await fill(page, "Erase findings/a@2");
    const dialog = page.getByRole("dialog");
    for (const text of ["other versions stay", "findings/b@1", "erasing-fork"]) await see(dialog, text);
    await audit(page, "erase");
    await page.click("dialog .primary");
    await see(dialog, "nothing was erased");
    await call("append/findings/c?cite=findings/a@2", '"so does this"', "bob");
    await page.fill("dialog [name=word]", "erase");
    await page.click("dialog .primary");
    await see(dialog, "because it has changed");
    await see(dialog, "findings/c@1");
    assert.equal((await call("keys/findings/a@2")).value, "the password is hunter2");

    await loseAnswer(page);
    await confirm(page, "Erased findings/a@2.");
    await see(page, "a harmless finding");
    await see(page, "@2 was erased");
    await Promise.all([lacks(page, "hunter2"), lacks(onlooker, "hunter2")]);
    await go(page, "erasing/events?kind=writes");
    await see(page.locator("main tr", { hasText: "erase" }), "findings/a");
  });

  test("erasure: an item, a deleted key, a message, a file and a phase go from their screens", async (t) => {
    const { call, post, claim } = await newBoard("erasing-all");
    await post(["job"], { value: "a secret input" });
    await claim("job", "worker");
    await call("keys/draft", '"a secret draft"', "ann", "PUT");
    await call("keys/draft?if_version=1", undefined, "ann", "DELETE");
    await call("transcript", { content: "a secret message" }, "ann");
    await call("memory", { command: "create", path: "/shared_memory/a.md", file_text: "a secret file" }, "ann");
    await call("phases", { phases: [{ id: "plan" }] });
    await call("phases/plan/write", { patch: { text: "a secret phase" }, version_read: 0 }, "ann");
    const screens = {
      "claims/job": "item?key=claims/job",
      draft: "item?key=draft",
      "msg:1": "transcript",
      "file:f-1": "files",
      "phase:plan": "phases?phase=plan",
    };
    const page = await open(t, "erasing-all/now");
    for (const [target, screen] of Object.entries(screens)) {
      await go(page, `erasing-all/${screen}`);
      await see(page, "a secret");
      await fill(page, `Erase ${target}`, { word: "erase" });
      assert.equal(await page.getByText("Running jobs that stop").count(), target === "claims/job" ? 1 : 0);
      await confirm(page, `Erased ${target}.`);
      await page.waitForSelector("main:has(.card):not(:has([aria-busy]))");
      await lacks(page, "a secret");
    }
  });
}
