// Files of items, results and findings.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { globSync, readFileSync, rmSync } from "node:fs";
import { test } from "node:test";
import { newBoard, numbered } from "./boards.ts";
import { eventually, operator } from "./harness.ts";
import { audit, button, go, open, PHONE, see } from "./user.ts";

const file = (name: string, buffer: Buffer) => ({ name, mimeType: "application/octet-stream", buffer });

export function attachmentTests() {
  test("Attachments: a person posts, previews, downloads and edits files", async (t) => {
    const board = await newBoard("attached", { max_attachment_bytes: 1 << 20 });
    await eventually(() => board.call("uploads?name=first", "The nodes share their store."));
    const page = await open(t, "attached/items");
    await button(page, "Post an item").click();
    const dialog = page.locator("dialog");
    await dialog.getByLabel(/^Key /).fill("claims/scan");
    await dialog.getByLabel("Files").setInputFiles(file("huge.bin", Buffer.alloc(2 << 20)));
    await button(page, "Post").click();
    await see(dialog.getByRole("alert"), "limit");

    const data = file("data & more.bin", randomBytes(900_000));
    const svg = Buffer.from('<svg xmlns="http://www.w3.org/2000/svg" onload="console.error(1)"/>');
    const files = [
      data,
      file("shot.png", await page.screenshot()),
      file("logo.svg", svg),
      file("svg.png", svg),
      file("empty", Buffer.of()),
    ];
    files.push(file("wide.txt", Buffer.from("\ufeffGrüße aus Köln", "utf16le")), file("excel.csv", Buffer.from("café;thé", "latin1")));
    await dialog.getByLabel("Files").setInputFiles(files);
    const { promise: seen, resolve } = Promise.withResolvers<void>();
    await page.route(/resume=/, (route) => seen.then(() => route.abort()), { times: 1 });
    await button(page, "Post").click();
    await see(dialog, "Uploading data & more.bin: 64 KiB of");
    await audit(page, "attachments-upload");
    resolve();
    await see(page, "Posted claims/scan");

    await go(page, "attached/item?key=claims/scan");
    for (const { name, buffer } of files) if (buffer.length) await button(page, `Preview ${name}`).click();
    for (const text of ["<svg xmlns", "cannot read this picture", "Grüße aus Köln"]) await see(page, text);
    await page.getByText("neither a picture nor text in UTF-8").nth(1).waitFor(); // the binary file, and the one in Latin-1
    const opacity = (canvas: HTMLCanvasElement) => canvas.getContext("2d")?.getImageData(9, 9, 1, 1).data[3];
    assert.equal(await page.getByRole("img", { name: "shot.png" }).evaluate(opacity), 255);
    assert.equal(await page.locator(".attachments :is([src], [href])").count(), 0);
    await audit(page, "attachments-item");
    for (const { name, buffer } of [data, files[2], files[4]]) {
      const [saved] = await Promise.all([page.waitForEvent("download"), button(page, `Download ${name}`).click()]);
      assert.equal(saved.suggestedFilename(), name);
      assert.ok(buffer.equals(readFileSync(await saved.path())) && !saved.url().includes(operator));
    }

    await button(page, "Edit claims/scan").click();
    await dialog.getByLabel(data.name).uncheck();
    await dialog.getByLabel("Add files").setInputFiles(file("excel.csv", Buffer.from("new")));
    await button(page, "Change the item").click();
    await see(page, "Edited claims/scan");
    const sizes: { name: string; size: number }[] = (await board.call("keys/claims/scan")).attachments;
    assert.deepEqual([sizes.length, sizes.find(({ name }) => name === "excel.csv")?.size], [6, 3]);

    const [counts] = await Promise.all([page.waitForResponse(/\/counts/), go(page, "attached/cluster")]);
    assert.equal(await counts.request().headerValue("Raftboard-Attachments"), "true");
    await see(page.locator(".card", { hasText: "Attachment store" }), "usable");
    await audit(page, "attachments-cluster");
  });

  test("Attachments: a result of 1,000 files fits a phone, and a lost file shows its error", async (t) => {
    const board = await newBoard("many-files");
    const text = "This file gets lost.";
    const { attachment } = await eventually(() => board.call("uploads?name=page", text));
    const attachments = numbered(`${"long".repeat(20)}/page`, 1000).map((name) => ({ ...attachment, name }));
    await board.post(["book"]);
    await board.finish("book", "scout", "complete", { result: "pages", results_key: "results/scout/book", attachments });
    await board.call("append/findings/book?envelope=true", { value: "pages", attachments });
    for (const part of globSync("store/*/parts/*/*")) if (readFileSync(part, "utf8") === text) rmSync(part);
    const page = await open(t, "many-files/item?key=claims/book", operator, PHONE);
    await button(page, "Show more files").click();
    assert.equal(await page.locator(".attachments li").count(), 108);
    await page.getByLabel("Find a file").fill("PAGE-999");
    await button(page, `Download ${attachments[999].name}`).click();
    await see(page.locator(".attachments [role=alert]"), "page-999");
    await audit(page, "attachments-lost");
    await go(page, "many-files/board?ref=findings/book@1");
    for (const part of [".record", ".finding"]) await see(page.locator(part), "1,000 files");
  });
}
