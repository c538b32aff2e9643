// Takes the pictures of the README and the docs: the demo's shop, whose checkout breaks.
import { execFileSync } from "node:child_process";
import { createRequire } from "node:module";
import { mkdirSync } from "node:fs";
import { join } from "node:path";

const { BASE, EMAIL, PASSWORD, TARGET, MODULES, SHOTS, DEMO_DIR } = process.env;
const { chromium } = createRequire(join(MODULES, "x.js"))("playwright-core");
const WITHIN = { timeout: 60_000 };

const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox"] });
async function open(options) {
  const page = await (await browser.newContext(options)).newPage();
  await page.goto(`${BASE}/`);
  await page.getByLabel("Email").fill(EMAIL);
  await page.getByLabel("Password").fill(PASSWORD);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("link", { name: "Monitors" }).first().waitFor(WITHIN);
  return page;
}
const picture = async (page, name) => {
  await page.waitForLoadState("networkidle").catch(() => undefined);
  await page.screenshot({ path: join(SHOTS, `${name}.png`) });
};

mkdirSync(SHOTS, { recursive: true });
const page = await open({ viewport: { width: 1440, height: 900 } });
await page.getByRole("note").waitFor(WITHIN);
await page.getByText(/All \d+ monitors are up/).waitFor(WITHIN);
await page.goto(`${BASE}/ui/regions?range=24h`);
await page.locator(".tile.past").first().click();
await page.locator(".slowdowns").waitFor(WITHIN);
await picture(page, "monitor");
await page.goto(`${BASE}/ui/`);
await fetch(`${TARGET}switch/all`, { method: "POST" });
await page.locator(".open-incidents a", { hasText: "checkout is down" }).waitFor(WITHIN);
await page.locator(".matrix .seat.down").first().waitFor(WITHIN);
await page.locator(".matrix .row.down .uptime", { hasText: "%" }).first().waitFor(WITHIN);
await page.getByText("Not acknowledged").waitFor(WITHIN);
await page.locator(".matrix .row.down .bars .down").waitFor(WITHIN);
await picture(page, "monitors");
await page.goto(`${BASE}/ui/regions?range=24h`);
await page.locator(".tile.down").first().waitFor(WITHIN);
await picture(page, "compare");
await page.goto(`${BASE}/ui/`);
await page.locator(".open-incidents a", { hasText: "checkout is down" }).click();
await page.locator("td", { hasText: "delivered" }).first().waitFor(WITHIN);
await page.locator(".evidence").waitFor(WITHIN);
await picture(page, "incident");
await page.setViewportSize({ width: 1000, height: 800 });
await page.goto(`${BASE}/status/shop`);
await picture(page, "status-page");
await page.setViewportSize({ width: 760, height: 560 });
await page.goto("about:blank");
await page.setContent(execFileSync("python3", [join(import.meta.dirname, "../python/alert_html.py"), DEMO_DIR], { encoding: "utf8" }));
await picture(page, "alert");
await browser.close();
