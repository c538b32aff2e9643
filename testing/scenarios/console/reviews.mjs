// Tests the lists of expiry dates and noisy monitors, and a monitor's changes and silences.
// Run by testing/harness/fleet/test_reviews.py.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { BASE, WAIT_OPTIONS, auditBothViewports, finishTest, signInAsOwner } from "./browser.mjs";
import { callApi, clickButton, listItems } from "./steps.mjs";

const HOUR_MS = 3_600_000;

const page = await signInAsOwner();
const { host } = await json(process.stdin);
const waitForText = (text) => page.getByText(text).first().waitFor(WAIT_OPTIONS);

await page.goto(`${BASE}/ui/reports`);
await clickButton(page, "Expiring");
await waitForText(new RegExp(`${host}:\\d+ certificate`));
await waitForText("19 days left");
assert.equal(await page.getByText("example.com domain").count(), 0);
await clickButton(page, "90 days");
await waitForText("example.com domain");
await auditBothViewports(page, "expiring");

await clickButton(page, "Most alerts");
await waitForText("1 alert");
await waitForText("Storefront <b>EU</b>");
await auditBothViewports(page, "most-alerts");
await page.getByRole("link", { name: "Backtest shop" }).click();
await page.waitForURL(/what-if/);

await page.goto(`${BASE}/ui/monitors/shop`);
await waitForText("interval: 4s → 5s");
await waitForText("Revision 2 by owner@example.com");
await auditBothViewports(page, "monitor-changes");
await page.getByRole("link", { name: "Restore revision 1" }).click();
await waitForText("This form shows revision 1");
await auditBothViewports(page, "monitor-restore");
await clickButton(page, "Save");
await waitForText("interval: 5s → 4s");
assert.equal((await callApi("GET", "/monitors/shop")).interval, "4s");

await page.locator(".head").getByRole("button", { name: "Silence for 12h" }).click();
await waitForText("shop silenced for 12h");
const [silence] = await listItems("/silences");
assert.equal(Math.round((Date.parse(silence.ends_at) - Date.now()) / HOUR_MS), 12);
await finishTest();
