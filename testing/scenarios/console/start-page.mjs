// Checks that the dashboard shows where and when each problem started. Also tests the sort order.
//
// testing/harness/fleet/test_start_page.py injects each problem, such as an outage. It then sends
// the expected values as a line of JSON on stdin.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import {
  BASE,
  expectedErrorStatuses,
  finishTest,
  auditBothViewports,
  signInAsOwner,
} from "./browser.mjs";

const LONG_WAIT_OPTIONS = { timeout: 90_000 };
/**
 * A problem's displayed start time is approximate. It can be early by up to one agent heartbeat
 * interval, or late by up to the notification delay.
 */
const START_TIME_TOLERANCE_MS = 20_000;

const page = await signInAsOwner();
const statusSection = page.getByRole("region", { name: "Current status" });
const waitForRegionTile = (region, state, text) =>
  page
    .locator(`.region-tiles .${state}`, { hasText: region })
    .getByText(text)
    .waitFor(LONG_WAIT_OPTIONS);

/** Waits for a status line that contains `text`, and checks the start time that it shows. */
async function expectStatusLine(selector, text, startedAt) {
  const line = statusSection.locator(selector, { hasText: text }).first();
  await line.waitFor(LONG_WAIT_OPTIONS).catch(async (error) => {
    throw new Error(`No ${selector} says ${text}:\n${await page.locator("main").innerText()}`, {
      cause: error,
    });
  });

  const displayedStart = await line.locator("time").first().getAttribute("datetime");
  assert.ok(
    Math.abs(Date.parse(displayedStart) - startedAt) < START_TIME_TOLERANCE_MS,
    `${text} did not begin at ${displayedStart}`,
  );
  assert.equal(await statusSection.locator(".banner.up").count(), 0);
}

async function expectHealthy({ name: region }) {
  await page.goto(`${BASE}/ui/`);
  const healthyBanner = statusSection.locator(".banner.up", { hasText: "All 2 monitors are up" });
  await healthyBanner.waitFor(LONG_WAIT_OPTIONS);
  await waitForRegionTile(region, "up", "2 up");
  await page.locator(".matrix .bars .up").nth(1).waitFor(LONG_WAIT_OPTIONS);

  expectedErrorStatuses.push("503");
  await page.route("**/api/v1/agents?*", (route) => route.fulfill({ status: 503 }));
  await statusSection.getByRole("alert").waitFor(LONG_WAIT_OPTIONS);
  assert.equal(
    await page.locator(".banner.up, .region-tiles .up").count(),
    0,
    "a failed request must not be shown as healthy",
  );
  await page.unrouteAll();
  await healthyBanner.waitFor(LONG_WAIT_OPTIONS);
}

async function expectSlowRegion({ name: region, startedAt }) {
  await expectStatusLine(".differences .degraded", new RegExp(`${region}: .*normally`), startedAt);
  await waitForRegionTile(region, "degraded", "Slow");
}

async function expectOutage({ name: region, startedAt }) {
  await expectStatusLine(".banner.down", new RegExp(`login is down.*${region}`), startedAt);
  await waitForRegionTile(region, "down", "1 down");
  await page
    .locator(".matrix .row.down", { hasText: "Down for" })
    .locator(".bars .down")
    .waitFor(LONG_WAIT_OPTIONS);
}

const expectFailingChannel = ({ name: channel, startedAt }) =>
  expectStatusLine(".banner.degraded", `Notifications to ${channel} are failing`, startedAt);

async function expectOfflineRegion({ name: region, startedAt }) {
  await expectStatusLine(
    ".banner.degraded",
    new RegExp(`${region}.* offline|offline.* ${region}`),
    startedAt,
  );
  await waitForRegionTile(region, "degraded", "Offline");
  await page
    .locator(".matrix .row", { hasText: "cart" })
    .getByText("no agent online")
    .waitFor(LONG_WAIT_OPTIONS);
  await auditBothViewports(page, "start-page");
}

async function checkSorting({ name: region }) {
  const expectMonitorOrder = (names) =>
    page.waitForFunction(
      (expectedNames) =>
        [...document.querySelectorAll(".matrix .name a")].map((link) => link.textContent).join() ===
        expectedNames,
      names,
      LONG_WAIT_OPTIONS,
    );
  await expectMonitorOrder("login,cart");

  const sortCases = [
    ["Monitor", "name", "cart,login"],
    ["Uptime", "uptime", "login,cart"],
    ["Uptime", "-uptime", "cart,login"],
    [region, `-region:${region}`, "login,cart"],
    [region, `region:${region}`, "cart,login"],
  ];
  for (const [column, sort, names] of sortCases) {
    await page.getByRole("columnheader").getByRole("button", { name: column }).press("Enter");
    await expectMonitorOrder(names);
    assert.equal(new URL(page.url()).searchParams.get("sort"), sort);
  }

  await page.reload();
  await expectMonitorOrder("cart,login");
  await page
    .getByRole("group", { name: "Status" })
    .getByRole("button", { name: "Down" })
    .press("Enter");
  await expectMonitorOrder("login");

  await page.goto(`${BASE}/ui/compare?range=1h`);
  await page.locator(".tile.down", { hasText: "Down now" }).first().waitFor(LONG_WAIT_OPTIONS);
  assert.equal(page.url(), `${BASE}/ui/regions?range=1h`);
  await page.goto(`${BASE}/ui/monitors/login`);
  await page.locator(".uptimes").waitFor(LONG_WAIT_OPTIONS);
}

const CHECKS_BY_SITUATION = {
  calm: expectHealthy,
  slow: expectSlowRegion,
  outage: expectOutage,
  channel: expectFailingChannel,
  offline: expectOfflineRegion,
  sorting: checkSorting,
};
console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const expected = JSON.parse(line);
  await CHECKS_BY_SITUATION[expected.situation](expected);
  console.log("ready");
}
await finishTest();
