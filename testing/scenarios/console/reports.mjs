// Adds an outage, and finds it in an objective and a report. testing/harness/fleet/test_report_pages.py starts this.
import assert from "node:assert/strict";
import { json, text } from "node:stream/consumers";
import { BASE, WITHIN, finish, inspectBothSizes, open, openAs } from "./browser.mjs";
import { pressAndAgree } from "./steps.mjs";

const REASON = "Orders <i>failed</i>";
const day = (ahead) => new Date(Date.now() + ahead * 86_400_000).toISOString().slice(0, 10);
const DAY = day(-2);

const page = await open({ timezoneId: "Asia/Kolkata" });
const viewer = await openAs(page, "viewer");
const { monitor, target } = await json(process.stdin);

const press = (name, within = page) =>
  within.getByRole("button", { name, exact: true }).press("Enter");
const see = (words, within = page) => within.getByText(words).first().waitFor(WITHIN);
const field = (label) => page.getByLabel(new RegExp(`^${label}`)).first();

async function fill(values) {
  for (const [label, value] of Object.entries(values)) await field(label).fill(value);
}

async function download(format) {
  const [file] = await Promise.all([page.waitForEvent("download"), press(format)]);
  return text(await file.createReadStream());
}

async function viewerOnlyReads(words) {
  await viewer.goto(page.url());
  await see(words, viewer);
  assert.deepEqual(await viewer.locator("main .button").allInnerTexts(), []);
}

await page.goto(`${BASE}/ui/monitors/${monitor}`);
await press("Add a correction");
await press("Add an outage");
await fill({ From: `${DAY}T23:00`, Until: `${DAY}T23:30`, Reason: REASON });
await inspectBothSizes(page, "correction-form");
await press("Create correction");
await see(REASON);
await see("measured 100%");

await page.getByRole("link", { name: "SLOs" }).click();
await press("New SLO");
await fill({ Name: "checkout", Monitors: "shop-origin,", Target: "100" });
await press("Create SLO");
await see("must be a percentage below 100", page.locator(".field.refused"));
await fill({ Target: "99,5 %" });
await press("Create SLO");
const worst = page.locator(".objective").first();
for (const words of [
  "Missed",
  "99.5% uptime over 30d",
  "Used: 30m. The error budget is exhausted.",
  "measured 100%",
])
  await see(words, worst);
assert.deepEqual(
  (await page.locator(".objective .badge").allInnerTexts()).map((word) => word.trim()),
  ["Missed", "No data"],
);
await press("Edit", worst);
await fill({ Title: "Ordering" });
await inspectBothSizes(page, "objectives");
await press("Save");
await see("Ordering");
await viewerOnlyReads("Ordering");

await page.getByRole("link", { name: "Reports" }).click();
await field("Period").selectOption("");
await fill({ "Start date": DAY, "End date": DAY });
await press("Show report");
const report = page.frameLocator("iframe");
assert.equal(JSON.parse(await download("JSON")).total.time.down, 30 * 60);
await fill({ "End date": day(2) });
await press("Show report");
await see(target, report);
await page.getByLabel("Customer-facing").check();
await page.locator("iframe").waitFor({ state: "detached" });
await press("Show report");
await see("Customer report");
await see("Service 1", page.getByRole("alert"));
await page.reload();
await see(REASON, report);
await page.getByLabel("Table to export as CSV").selectOption("corrections");
for (const format of ["HTML", "CSV", "JSON"]) {
  const file = await download(format);
  assert.deepEqual(
    ["Orders", "shop-origin", target].map((words) => file.includes(words)),
    [true, false, false],
    format,
  );
}
assert.equal(await report.locator("dl").evaluate((list) => getComputedStyle(list).display), "grid");
await inspectBothSizes(page, "report");

await press("Schedules");
await press("Add a schedule");
await fill({ Name: "monthly", Recipients: "sla@example.com; billing@example.com" });
await press("Create schedule");
await pressAndAgree(page, "Send now");
await press("Edit");
await field("Every").selectOption("week");
await inspectBothSizes(page, "report-schedules");
await press("Save");
await see("Every week");
await viewerOnlyReads("not sent, next attempt");
await pressAndAgree(page, "Delete");
await see("No scheduled reports yet.");

await press("Corrections");
await viewerOnlyReads(REASON);
await inspectBothSizes(page, "corrections");
await pressAndAgree(page, "Delete");
await see("No uptime corrections.");

await page.getByRole("link", { name: "SLOs" }).click();
const checkout = page.locator(".objective", { hasText: "checkout" });
await pressAndAgree(checkout, "Delete");
await checkout.waitFor({ state: "detached" });
await finish();
