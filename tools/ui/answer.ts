// Answers an agent's question in the dashboard, as a person would. The tests with real agent hosts run it.
// Usage: RAFTBOARD_TOKEN=… node answer.ts URL CA_FILE QUESTION ANSWER, with an empty HOME.
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { chromium } from "playwright-core";

const [url, authority, question, answer] = process.argv.slice(2);
const store = `${process.env.HOME}/.pki/nssdb`;
mkdirSync(store, { recursive: true });
execFileSync("certutil", ["-d", `sql:${store}`, "-A", "-t", "C,,", "-n", "raftboard", "-i", authority]);

const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-gpu"],
});
try {
  const page = await browser.newPage();
  page.setDefaultTimeout(240_000);
  await page.addInitScript((token) => sessionStorage.setItem("token", token), process.env.RAFTBOARD_TOKEN ?? "");
  await page.goto(url);
  const card = page.locator("article[data-question]", { hasText: question });
  await card.locator("textarea[name=reply]").fill(answer);
  await card.locator("button.primary").click();
  await page.getByText(/^Replied to /).waitFor();
} finally {
  await browser.close();
}
