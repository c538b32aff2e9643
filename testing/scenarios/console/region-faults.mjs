// Checks that a user can find where, when and why a monitor failed. This must take at most two
// clicks from the dashboard, on both desktop and mobile.
//
// testing/harness/fleet/test_region_faults.py injects the failure, and then sends the expected
// values on stdin.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { MOBILE_VIEWPORT, finishTest, auditPage, signInAsOwner } from "./browser.mjs";

const MAX_CLICKS = 2;
const LONG_WAIT_OPTIONS = { timeout: 90_000 };
/** This time zone has a half-hour offset, so the test notices a time shown in the wrong zone. */
const TIME_ZONE = "Asia/Kolkata";
const IS_CAMPAIGN_RUN = "HYPERVERGE_TEST_CAMPAIGN" in process.env;

const pagesByDevice = {
  desktop: await signInAsOwner({ timezoneId: TIME_ZONE }),
  phone: await signInAsOwner({
    timezoneId: TIME_ZONE,
    viewport: MOBILE_VIEWPORT,
    hasTouch: true,
    colorScheme: "dark",
  }),
};
console.log("ready");
const {
  name,
  region,
  start,
  sentence: expectedSummary,
  clicks,
  then: expectedDetails,
} = await json(process.stdin);
assert.ok(clicks.length <= MAX_CLICKS);

/**
 * Waits for an element, and checks that it is visible without horizontal scrolling. If the wait
 * times out, the error includes the page's text.
 */
async function waitForVisible(page, locator) {
  await locator
    .first()
    .waitFor(LONG_WAIT_OPTIONS)
    .catch(async (error) => {
      throw new Error(
        `${error.message}\nThe page shows:\n${await page.locator("main").innerText()}`,
      );
    });
  const { x, width } = await locator.first().boundingBox();
  assert.ok(x >= 0 && x + width <= page.viewportSize().width, `${locator} is out of sight`);
  return locator.first();
}

for (const [device, page] of Object.entries(pagesByDevice)) {
  await page.bringToFront();
  const differenceLine = await waitForVisible(
    page,
    page.locator(".differences p", { hasText: new RegExp(`^${region}: .*${expectedSummary}`) }),
  );
  const summary = await differenceLine.innerText();
  const detectionSeconds = (Date.now() - (start.earliest + start.latest) / 2) / 1000;
  const displayedStart = new Date(await differenceLine.locator("time").getAttribute("datetime"));
  assert.ok(
    displayedStart >= start.earliest && displayedStart <= start.latest,
    `the fault did not begin at ${displayedStart.toISOString()}`,
  );
  assert.equal(
    await differenceLine.locator("time").innerText(),
    displayedStart.toLocaleTimeString("en-GB", { timeZone: TIME_ZONE }),
  );
  if (IS_CAMPAIGN_RUN) await auditPage(page, `${name}-${device}-start`);
  for (const link of clicks)
    await page.locator("main").getByRole("link", { name: link }).first().click(LONG_WAIT_OPTIONS);
  for (const text of expectedDetails)
    await waitForVisible(page, page.getByText(new RegExp(text, "i")));
  if (IS_CAMPAIGN_RUN && clicks.length > 0) await auditPage(page, `${name}-${device}-cause`);
  console.log(
    `${name}, ${device}, ${clicks.length} clicks${device === "desktop" ? `, after ${detectionSeconds.toFixed(0)} s` : ""}: ${summary}`,
  );
}
await finishTest();
