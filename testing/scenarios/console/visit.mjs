// Opens each URL in Chromium, and prints whether its page loaded.
// Run by testing/harness/agreement.
import { createRequire } from "node:module";

const { chromium } = createRequire(`${process.env.MODULES}/`)("playwright-core");
// The headless shell ignores the policy that adds the test's CA.
const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--no-sandbox", "--no-proxy-server"],
});
const context = await browser.newContext();
const verdicts = [];
for (const url of process.argv.slice(2)) {
  await context.clearCookies();
  const page = await context.newPage();
  let hasFailed = false;
  page.on("requestfailed", (request) => (hasFailed ||= request.isNavigationRequest()));
  try {
    const response = await page.goto(url, { timeout: 15_000 });
    verdicts.push(response.ok() && !hasFailed ? "up" : "down");
  } catch {
    verdicts.push("down");
  }
  await page.close();
}
await browser.close();
console.log(JSON.stringify(verdicts));
