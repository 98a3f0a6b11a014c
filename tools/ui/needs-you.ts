// Waits until the dashboard shows something under "Needs you". The tests with several machines run it.
// Usage: node needs-you.ts URL REGEXP
import { chromium } from "playwright-core";

const [url, wanted] = process.argv.slice(2);
const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--disable-gpu"],
});
const page = await browser.newPage();
try {
  page.setDefaultTimeout(240_000);
  await page.goto(url);
  await page.locator("section", { hasText: new RegExp(`Needs you.*${wanted}`, "s") }).waitFor();
} finally {
  console.log(await page.locator("body").innerText());
  await browser.close();
}
