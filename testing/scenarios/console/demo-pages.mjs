// Opens every console page in the demo. Each page must show sample data and have no empty cards.
import assert from "node:assert/strict";
import { BASE, WAIT_OPTIONS, finishTest, signInAsOwner } from "./browser.mjs";

const { REPORT: REPORT_URL, STATUS: STATUS_PAGE_URL } = process.env;
/** Maps the path of each page or tab to the text that it must show. */
const EXPECTED_TEXT_BY_PATH = {
  "/": ["checkout", "orders-api", "purchase", "backup"],
  "/incidents": ["payments-api", "invoices", "backup"],
  "/objectives": ["Customers can check out", "Search response time"],
  "/reports": ["Show report"],
  "/reports?part=schedules": ["management@example.com"],
  "/reports?part=corrections": ["Cards were declined"],
  "/reports?part=expiring": ["shop-domain", "days left"],
  "/reports?part=alerts": ["Backtest", "in total"],
  "/regions": ["checkout", "ap-south", "ended", /ms network$/, /s waiting$/, "longer than in"],
  "/regions?view=agents": ["eu-west", "us-east", "ap-south", "last seen"],
  "/regions/ap-south": ["checkout"],
  "/notifications": ["shop-outages", "team-lead-mail", "backup incident opened"],
  "/maintenance": ["Weekly database upgrade", "Migrating recommendations"],
  "/status-pages": ["/status/shop", "Elevated error rates", "customer@example.com"],
  "/secrets": ["SHOP_TOKEN"],
  "/manual": ["HyperVerge"],
  "/settings": ["owner@demo.example"],
  "/settings?part=organisation": ["resources"],
  "/settings?part=people": ["developer@example.com", "support@example.com"],
  "/settings?part=tokens": ["dashboard"],
  "/settings?part=email": ["SMTP server"],
  "/settings?part=readiness": ["Production readiness"],
  "/settings?part=audit": ["developer@example.com"],
  "/settings?part=disk": ["Size"],
};
/** Each entry is [monitor name, path suffix, expected text, allowed empty-state messages]. */
const MONITOR_PAGES = [
  ["checkout", "", ["Response time by region", "(generated)"]],
  ["checkout", "/edit", ["Save"]],
  ["checkout", "/what-if", ["Test a different alert policy"]],
  ["checkout", `/at/${new Date(Date.now() - 2 * 86_400_000).toISOString()}`, ["eu-west"]],
  [
    "recommendations",
    "",
    ["Regions side by side", /s waiting$/, "longer than in"],
    ["No incidents yet."],
  ],
  ["orders-api", "", ["Measurements", "waiting"], ["No incidents yet."]],
  ["purchase", "", ["Response time by region"], ["No incidents yet."]],
  ["backup", "", ["Failed with exit code 1"]],
];

const page = await signInAsOwner();
const main = page.locator("main");

async function expectPageContent(path, texts, allowedEmptyStates = []) {
  try {
    for (const text of [...texts, "is generated sample data"])
      await main.getByText(text).filter({ visible: true }).first().waitFor(WAIT_OPTIONS);
    const hasNoUnexpectedEmptyCards = (allowedTexts) =>
      [...document.querySelectorAll("main .nothing")].every((card) =>
        allowedTexts.includes(card.textContent),
      );
    await page.waitForFunction(hasNoUnexpectedEmptyCards, allowedEmptyStates, WAIT_OPTIONS);
  } catch (error) {
    const emptyStateTexts = JSON.stringify(await main.locator(".nothing").allTextContents());
    throw new Error(
      `${path} lacks one of ${texts}, or has the empty cards ${emptyStateTexts}:\n${await main.innerText()}`,
      { cause: error },
    );
  }
}

const navigationPaths = await page
  .locator("nav > a")
  .evaluateAll((links) => links.map((link) => link.pathname.slice("/ui".length)));
assert.deepEqual(
  navigationPaths.filter((path) => !EXPECTED_TEXT_BY_PATH[path]),
  [],
  "the demo must fill each new page",
);
for (const [path, texts] of Object.entries(EXPECTED_TEXT_BY_PATH)) {
  await page.goto(`${BASE}/ui${path}`);
  await expectPageContent(path, texts);
  const tabCount = await main
    .getByRole("group", { name: "Section", exact: true })
    .getByRole("button")
    .count();
  const coveredTabs = Object.keys(EXPECTED_TEXT_BY_PATH).filter(
    (other) => other.split("?")[0] === path.split("?")[0],
  );
  assert.ok(tabCount <= coveredTabs.length, `the demo must fill each part of ${path}`);
}

// One demo region is always slow. That is normal for the demo, so these pages must not list the
// region as a new problem.
for (const path of ["/incidents", "/"]) {
  const differencesRequest = page.waitForEvent("requestfinished", (request) =>
    request.url().includes("/region-differences"),
  );
  await page.goto(`${BASE}/ui${path}`);
  await differencesRequest;
  await expectPageContent(path, EXPECTED_TEXT_BY_PATH[path]);
  assert.equal(await main.locator(".differences .outlier").count(), 0, `${path} lists an outlier`);
}

const links = new Map();
for (const [name] of MONITOR_PAGES)
  links.set(
    name,
    await main
      .locator('a[href*="/ui/monitors/"]', { hasText: name })
      .first()
      .getAttribute("href", WAIT_OPTIONS),
  );
for (const [name, suffix, texts, allowedEmptyStates] of MONITOR_PAGES) {
  await page.goto(`${BASE}${links.get(name).split("?")[0]}${suffix}`);
  await expectPageContent(`${name}${suffix}`, texts, allowedEmptyStates);
}

await page.goto(`${BASE}/ui/incidents`);
await main.getByRole("link", { name: /invoices.*\(generated\)/ }).click(WAIT_OPTIONS);
await expectPageContent("a generated incident", [
  "Status by region",
  "Elevated error rates",
  "Sample comment",
  "on-call-mail",
]);

await page.goto(REPORT_URL);
const report = page.frameLocator("main iframe");
for (const text of ["Example Shop (demo)", "Customers can check out", /^Time to recover$/])
  await report.getByText(text).first().waitFor(WAIT_OPTIONS);

await page.goto(STATUS_PAGE_URL);
for (const text of ["Example Shop (demo)", "Card payments", "Elevated error rates"])
  await page.getByText(text).filter({ visible: true }).first().waitFor(WAIT_OPTIONS);
await finishTest();
