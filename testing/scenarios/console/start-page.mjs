// Reads what is wrong, where and since when from the start page, and sorts its list.
//
// testing/harness/fleet/test_start_page.py causes each situation, and then writes a line about it to standard input.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { BASE, REFUSALS, finish, inspectBothSizes, open } from "./browser.mjs";

const PATIENT = { timeout: 90_000 };
/** A start may lie this far from the fault: a heartbeat before it, or the wait for a notification after it. */
const TOLERANCE_MS = 20_000;

const page = await open();
const situation = page.getByRole("region", { name: "Current status" });
const tile = (region, state, text) =>
  page.locator(`.region-tiles .${state}`, { hasText: region }).getByText(text).waitFor(PATIENT);

/** Waits for a line that says this, and holds its time against the truth. */
async function read(selector, text, began) {
  const line = situation.locator(selector, { hasText: text }).first();
  await line.waitFor(PATIENT).catch(async (error) => {
    throw new Error(`No ${selector} says ${text}:\n${await page.locator("main").innerText()}`, {
      cause: error,
    });
  });
  const since = await line.locator("time").first().getAttribute("datetime");
  assert.ok(
    Math.abs(Date.parse(since) - began) < TOLERANCE_MS,
    `${text} did not begin at ${since}`,
  );
  assert.equal(await situation.locator(".banner.up").count(), 0);
}

async function calm({ place }) {
  await page.goto(`${BASE}/ui/`);
  const green = situation.locator(".banner.up", { hasText: "All 2 monitors are up" });
  await green.waitFor(PATIENT);
  await tile(place, "up", "2 up");
  await page.locator(".matrix .bars .up").nth(1).waitFor(PATIENT);
  REFUSALS.push("503");
  await page.route("**/api/v1/agents?*", (route) => route.fulfill({ status: 503 }));
  await situation.getByRole("alert").waitFor(PATIENT);
  assert.equal(
    await page.locator(".banner.up, .region-tiles .up").count(),
    0,
    "a failed load looks well",
  );
  await page.unrouteAll();
  await green.waitFor(PATIENT);
}

async function slow({ place, began }) {
  await read(".differences .degraded", new RegExp(`${place}: .*normally`), began);
  await tile(place, "degraded", "Slow");
}

async function outage({ place, began }) {
  await read(".banner.down", new RegExp(`login is down.*${place}`), began);
  await tile(place, "down", "1 down");
  await page
    .locator(".matrix .row.down", { hasText: "Down for" })
    .locator(".bars .down")
    .waitFor(PATIENT);
}

const channel = ({ place, began }) =>
  read(".banner.degraded", `Notifications to ${place} are failing`, began);

async function offline({ place, began }) {
  await read(".banner.degraded", new RegExp(`${place}.* offline|offline.* ${place}`), began);
  await tile(place, "degraded", "Offline");
  await page
    .locator(".matrix .row", { hasText: "cart" })
    .getByText("no agent online")
    .waitFor(PATIENT);
  await inspectBothSizes(page, "start-page");
}

async function sorting({ place }) {
  const expectOrder = (names) =>
    page.waitForFunction(
      (wanted) =>
        [...document.querySelectorAll(".matrix .name a")].map((link) => link.textContent).join() ===
        wanted,
      names,
      PATIENT,
    );
  await expectOrder("login,cart");
  const clicks = [
    ["Monitor", "name", "cart,login"],
    ["Uptime", "uptime", "login,cart"],
    ["Uptime", "-uptime", "cart,login"],
    [place, `-region:${place}`, "login,cart"],
    [place, `region:${place}`, "cart,login"],
  ];
  for (const [column, sort, names] of clicks) {
    await page.getByRole("columnheader").getByRole("button", { name: column }).press("Enter");
    await expectOrder(names);
    assert.equal(new URL(page.url()).searchParams.get("sort"), sort);
  }
  await page.reload();
  await expectOrder("cart,login");
  await page
    .getByRole("group", { name: "Status" })
    .getByRole("button", { name: "Down" })
    .press("Enter");
  await expectOrder("login");

  await page.goto(`${BASE}/ui/compare?range=1h`);
  await page.locator(".tile.down", { hasText: "Down now" }).first().waitFor(PATIENT);
  assert.equal(page.url(), `${BASE}/ui/regions?range=1h`);
  await page.goto(`${BASE}/ui/monitors/login`);
  await page.locator(".uptimes").waitFor(PATIENT);
}

const STEPS = { calm, slow, outage, channel, offline, sorting };
console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const truth = JSON.parse(line);
  await STEPS[truth.situation](truth);
  console.log("ready");
}
await finish();
