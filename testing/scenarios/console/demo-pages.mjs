// Opens every page of the demo's console. Each shows something of the shop, and no card says that it has nothing.
import assert from "node:assert/strict";
import { BASE, WITHIN, finish, open } from "./browser.mjs";

const { REPORT, STATUS } = process.env;
/** What each page of the navigation shows, and each of its parts. */
const PAGES = {
  "/": ["checkout", "orders-api", "purchase", "backup"],
  "/incidents": ["payments-api", "invoices", "backup"],
  "/objectives": ["Customers can check out", "Search response time"],
  "/reports": ["Show report"],
  "/reports?part=schedules": ["management@example.com"],
  "/reports?part=corrections": ["Cards were declined"],
  "/regions": ["checkout", "ap-south", "ended"],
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
/** A monitor, the end of a page's address, what it shows, and what is true of a new monitor although a card is empty. */
const MONITOR_PAGES = [
  ["checkout", "", ["Response time by region", "(generated)"]],
  ["checkout", "/edit", ["Save"]],
  ["checkout", "/what-if", ["Test a different alert policy"]],
  ["checkout", `/at/${new Date(Date.now() - 2 * 86_400_000).toISOString()}`, ["eu-west"]],
  ["orders-api", "", ["Measurements", "waiting"], ["No incidents yet."]],
  ["purchase", "", ["Response time by region"], ["No incidents yet."]],
  ["backup", "", ["Failed with exit code 1"]],
];

const page = await open();
const main = page.locator("main");

async function requireContent(address, texts, accepted = []) {
  try {
    for (const text of [...texts, "is generated sample data"])
      await main.getByText(text).filter({ visible: true }).first().waitFor(WITHIN);
    const isFull = (allowed) =>
      [...document.querySelectorAll("main .nothing")].every((card) =>
        allowed.includes(card.textContent),
      );
    await page.waitForFunction(isFull, accepted, WITHIN);
  } catch (error) {
    const empty = JSON.stringify(await main.locator(".nothing").allTextContents());
    throw new Error(
      `${address} lacks one of ${texts}, or has the empty cards ${empty}:\n${await main.innerText()}`,
      { cause: error },
    );
  }
}

const navigation = await page
  .locator("nav > a")
  .evaluateAll((links) => links.map((link) => link.pathname.slice("/ui".length)));
assert.deepEqual(
  navigation.filter((address) => !PAGES[address]),
  [],
  "the demo must fill each new page",
);
for (const [address, texts] of Object.entries(PAGES)) {
  await page.goto(`${BASE}/ui${address}`);
  await requireContent(address, texts);
  const tabs = await main
    .getByRole("group", { name: "Section", exact: true })
    .getByRole("button")
    .count();
  const known = Object.keys(PAGES).filter((other) => other.split("?")[0] === address.split("?")[0]);
  assert.ok(tabs <= known.length, `the demo must fill each part of ${address}`);
}
await page.goto(`${BASE}/ui/`);
const links = new Map();
for (const [name] of MONITOR_PAGES)
  links.set(
    name,
    await main
      .locator('a[href*="/ui/monitors/"]', { hasText: name })
      .first()
      .getAttribute("href", WITHIN),
  );
for (const [name, end, texts, accepted] of MONITOR_PAGES) {
  await page.goto(`${BASE}${links.get(name).split("?")[0]}${end}`);
  await requireContent(`${name}${end}`, texts, accepted);
}

await page.goto(`${BASE}/ui/incidents`);
await main.getByRole("link", { name: /invoices.*\(generated\)/ }).click(WITHIN);
await requireContent("a generated incident", [
  "Status by region",
  "Elevated error rates",
  "Sample comment",
  "on-call-mail",
]);

await page.goto(REPORT);
const report = page.frameLocator("main iframe");
for (const text of ["Example Shop (demo)", "Customers can check out", /^Time to recover$/])
  await report.getByText(text).first().waitFor(WITHIN);
await page.goto(STATUS);
for (const text of ["Example Shop (demo)", "Card payments", "Elevated error rates"])
  await page.getByText(text).filter({ visible: true }).first().waitFor(WITHIN);
await finish();
