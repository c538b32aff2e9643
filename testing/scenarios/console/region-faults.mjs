// Reads region, start and cause of a fault within two clicks from the start page, on a desktop and on a phone.
//
// testing/harness/fleet/test_region_faults.py makes the fault, and then writes the truth to standard input.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { NARROW, finish, inspect, open } from "./browser.mjs";

const MOST_CLICKS = 2;
const PATIENT = { timeout: 90_000 };
/** Half an hour off UTC, so a time in the wrong zone shows. */
const ZONE = "Asia/Kolkata";
const IS_CAMPAIGN = "HYPERVERGE_TEST_CAMPAIGN" in process.env;

const pages = {
  desktop: await open({ timezoneId: ZONE }),
  phone: await open({ timezoneId: ZONE, viewport: NARROW, hasTouch: true, colorScheme: "dark" }),
};
console.log("ready");
const { name, region, start, sentence, clicks, then } = await json(process.stdin);
assert.ok(clicks.length <= MOST_CLICKS);

/** Waits for a text, and says what the page shows if it does not come. */
async function read(page, locator) {
  await locator
    .first()
    .waitFor(PATIENT)
    .catch(async (error) => {
      throw new Error(
        `${error.message}\nThe page shows:\n${await page.locator("main").innerText()}`,
      );
    });
  const { x, width } = await locator.first().boundingBox();
  assert.ok(x >= 0 && x + width <= page.viewportSize().width, `${locator} is out of sight`);
  return locator.first();
}

for (const [device, page] of Object.entries(pages)) {
  await page.bringToFront();
  const difference = await read(
    page,
    page.locator(".differences p", { hasText: new RegExp(`^${region}: .*${sentence}`) }),
  );
  const [words, shownAfter] = [
    await difference.innerText(),
    (Date.now() - (start.earliest + start.latest) / 2) / 1000,
  ];
  const since = new Date(await difference.locator("time").getAttribute("datetime"));
  assert.ok(
    since >= start.earliest && since <= start.latest,
    `the fault did not begin at ${since.toISOString()}`,
  );
  assert.equal(
    await difference.locator("time").innerText(),
    since.toLocaleTimeString("en-GB", { timeZone: ZONE }),
  );
  if (IS_CAMPAIGN) await inspect(page, `${name}-${device}-start`);
  for (const link of clicks)
    await page.locator("main").getByRole("link", { name: link }).first().click(PATIENT);
  for (const text of then) await read(page, page.getByText(new RegExp(text, "i")));
  if (IS_CAMPAIGN && clicks.length > 0) await inspect(page, `${name}-${device}-cause`);
  console.log(
    `${name}, ${device}, ${clicks.length} clicks${device === "desktop" ? `, after ${shownAfter.toFixed(0)} s` : ""}: ${words}`,
  );
}
await finish();
