// Tests that a manually added outage (an uptime correction) appears in an SLO and a report.
// Run by testing/harness/fleet/test_report_pages.py.
import assert from "node:assert/strict";
import { json, text } from "node:stream/consumers";
import {
  auditBothViewports,
  BASE,
  finishTest,
  inviteAndSignIn,
  signInAsOwner,
  WAIT_OPTIONS,
} from "./browser.mjs";
import { clickAndConfirm } from "./steps.mjs";

const CORRECTION_REASON = "Orders <i>failed</i>";
const isoDateInDays = (days) => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);
const OUTAGE_DATE = isoDateInDays(-1);

const page = await signInAsOwner({ timezoneId: "Asia/Kolkata" });
const viewerPage = await inviteAndSignIn(page, "viewer");
const { monitor, target } = await json(process.stdin);

const pressButton = (name, scope = page) =>
  scope.getByRole("button", { name, exact: true }).press("Enter");
const waitForText = (expectedText, scope = page) =>
  scope.getByText(expectedText).first().waitFor(WAIT_OPTIONS);
const findField = (label) => page.getByLabel(new RegExp(`^${label}`)).first();

async function fillFields(values) {
  for (const [label, value] of Object.entries(values)) await findField(label).fill(value);
}

async function downloadReport(format) {
  const [file] = await Promise.all([page.waitForEvent("download"), pressButton(format)]);
  return text(await file.createReadStream());
}

async function expectReadOnlyForViewer(expectedText) {
  await viewerPage.goto(page.url());
  await waitForText(expectedText, viewerPage);
  assert.deepEqual(await viewerPage.locator("main .button").allInnerTexts(), []);
}

await page.goto(`${BASE}/ui/monitors/${monitor}`);
await pressButton("Add a correction");
await pressButton("Add an outage");
await fillFields({
  From: `${OUTAGE_DATE}T23:00`,
  Until: `${OUTAGE_DATE}T23:30`,
  Reason: CORRECTION_REASON,
});
await auditBothViewports(page, "correction-form");

await pressButton("Create correction");
await waitForText(CORRECTION_REASON);
await waitForText("measured 100%");

await page.getByRole("link", { name: "SLOs" }).click();
await pressButton("New SLO");
await fillFields({ Name: "checkout", Monitors: "shop-origin,", Target: "100" });
await pressButton("Create SLO");
await waitForText("must be a percentage below 100", page.locator(".field.refused"));

await fillFields({ Target: "99,5 %" });
await pressButton("Create SLO");
const worstSlo = page.locator(".objective").first();
for (const expectedText of [
  "Missed",
  "99.5% uptime over 30d",
  "Used: 30m. The error budget is exhausted.",
  "measured 100%",
])
  await waitForText(expectedText, worstSlo);
assert.deepEqual(
  (await page.locator(".objective .badge").allInnerTexts()).map((badge) => badge.trim()),
  ["Missed", "No data"],
);

await pressButton("Edit", worstSlo);
await fillFields({ Title: "Ordering" });
await auditBothViewports(page, "objectives");
await pressButton("Save");
await waitForText("Ordering");
await expectReadOnlyForViewer("Ordering");

await page.getByRole("link", { name: "Reports" }).click();
await findField("Period").selectOption("");
await fillFields({ "Start date": OUTAGE_DATE, "End date": OUTAGE_DATE });
await pressButton("Show report");
const report = page.frameLocator("iframe");
assert.equal(JSON.parse(await downloadReport("JSON")).total.time.down, 30 * 60);

await fillFields({ "End date": isoDateInDays(2) });
await pressButton("Show report");
await waitForText(target, report);
await page.getByLabel("Customer-facing").check();
await page.locator("iframe").waitFor({ state: "detached" });

await pressButton("Show report");
await waitForText("Customer report");
await waitForText("Service 1", page.getByRole("alert"));
await page.reload();
await waitForText(CORRECTION_REASON, report);

await page.getByLabel("Table to export as CSV").selectOption("corrections");
for (const format of ["HTML", "CSV", "JSON"]) {
  const file = await downloadReport(format);
  assert.deepEqual(
    ["Orders", "shop-origin", target].map((expectedText) => file.includes(expectedText)),
    [true, false, false],
    format,
  );
}
assert.equal(await report.locator("dl").evaluate((list) => getComputedStyle(list).display), "grid");
await auditBothViewports(page, "report");

await pressButton("Schedules");
await pressButton("Add a schedule");
await fillFields({ Name: "monthly", Recipients: "sla@example.com; billing@example.com" });
// The monitors are new, so only the day with the correction has a report to send.
await findField("Every").selectOption("day");
await fillFields({ "Time zone": "UTC" });
await pressButton("Create schedule");
await clickAndConfirm(page, "Send now");
await pressButton("Edit");
await findField("Every").selectOption("week");
await auditBothViewports(page, "report-schedules");

await pressButton("Save");
await waitForText("Every week");
await expectReadOnlyForViewer("not sent, next attempt");
await clickAndConfirm(page, "Delete");
await waitForText("No scheduled reports yet.");

await pressButton("Corrections");
await expectReadOnlyForViewer(CORRECTION_REASON);
await auditBothViewports(page, "corrections");
await clickAndConfirm(page, "Delete");
await waitForText("No uptime corrections.");

await page.getByRole("link", { name: "SLOs" }).click();
const checkoutSlo = page.locator(".objective", { hasText: "checkout" });
await clickAndConfirm(checkoutSlo, "Delete");
await checkoutSlo.waitFor({ state: "detached" });
await finishTest();
