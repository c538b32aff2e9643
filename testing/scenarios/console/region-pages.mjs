// Checks the pages that compare regions.
// testing/harness/fleet/test_region_pages.py sends the expected values on stdin.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import {
  BASE,
  MOBILE_VIEWPORT,
  WAIT_OPTIONS,
  finishTest,
  auditPage,
  signInAsOwner,
} from "./browser.mjs";

const MAX_QUANTILE_ERROR = 0.02;
/**
 * A slowdown's displayed duration can be inaccurate by two check intervals plus the time to load
 * the page.
 */
const DURATION_TOLERANCE_SECONDS = 12;

const {
  monitor,
  monitors,
  slow: slowRegion,
  dead: offlineRegion,
  slowSince,
  period,
  quantiles,
} = await json(process.stdin);
const monitorUrl = `${BASE}/ui/monitors/${monitor}?${new URLSearchParams(period)}`;
const parseDurationMs = (text) => Number.parseFloat(text) * (text.endsWith(" ms") ? 1 : 1000);

async function checkMonitorPage(page) {
  await page.goto(monitorUrl);
  const statusText = await page
    .locator(".standing p", { hasText: `Degraded in ${slowRegion}` })
    .innerText(WAIT_OPTIONS);
  const [, minutes = 0, seconds = 0] = /slow response, for (?:(\d+)m)? ?(?:(\d+)s)?\./.exec(
    statusText,
  );
  assert.ok(
    Math.abs(minutes * 60 + Number(seconds) - (Date.now() - slowSince) / 1000) <
      DURATION_TOLERANCE_SECONDS,
    statusText,
  );
  assert.match(statusText, new RegExp(`No data from ${offlineRegion}`));

  const regionRow = (region) => page.locator(".figures tr", { hasText: region });
  assert.match(
    await regionRow(offlineRegion).locator(".now").innerText(WAIT_OPTIONS),
    /No data for/,
  );
  let maxError = 0;
  for (const [region, expected] of Object.entries(quantiles)) {
    for (const [quantile, ms] of Object.entries(expected)) {
      const displayedText = await regionRow(region).locator(`[data-label=${quantile}]`).innerText();
      maxError = Math.max(maxError, Math.abs(parseDurationMs(displayedText) / ms - 1));
      assert.ok(
        maxError <= MAX_QUANTILE_ERROR,
        `${quantile} of ${region} is ${ms} ms, and the page shows ${displayedText}`,
      );
    }
  }

  console.log(
    `quantiles on the page differ from the raw results by at most ${(maxError * 100).toFixed(2)} %`,
  );
}

async function checkComparisonPage(page) {
  const monitorLinks = page.locator(".compared tbody th a");
  await page.goto(`${BASE}/ui/regions?by=p99`);
  await page.locator(".compared .figure.severe").first().waitFor(WAIT_OPTIONS);
  await page
    .getByRole("link", { name: new RegExp(`${offlineRegion}: .*no data now`) })
    .first()
    .waitFor(WAIT_OPTIONS);

  const firstPageNames = await monitorLinks.allInnerTexts();
  await page.getByRole("link", { name: "Next page" }).click();
  await monitorLinks.getByText(firstPageNames[0]).waitFor({ state: "detached", ...WAIT_OPTIONS });
  assert.deepEqual([...firstPageNames, ...(await monitorLinks.allInnerTexts())].sort(), monitors);
  for (const [applyFilter, expectedName] of [
    [() => page.getByLabel("Label").selectOption("team:shop"), monitors[0]],
    [() => page.getByLabel("Filter monitors").fill(" SERVICE-07"), monitors[7]],
  ]) {
    await page.goto(`${BASE}/ui/regions`);
    await monitorLinks.nth(1).waitFor(WAIT_OPTIONS);
    await applyFilter();
    await monitorLinks.nth(1).waitFor({ state: "detached", ...WAIT_OPTIONS });
    assert.deepEqual(await monitorLinks.allInnerTexts(), [expectedName]);
  }
}

const pagesToAudit = [
  ["start", `${BASE}/ui/`, ".differences"],
  ["compare", `${BASE}/ui/regions`, ".tile"],
  ["quantile", `${BASE}/ui/regions?by=p95`, ".tile"],
  ["region", `${BASE}/ui/regions/${slowRegion}`, ".figures"],
  ["monitor", monitorUrl, ".plot"],
];
for (const [size, options] of [
  ["wide", {}],
  ["narrow", { viewport: MOBILE_VIEWPORT }],
]) {
  for (const colorScheme of ["light", "dark"]) {
    const page = await signInAsOwner({ ...options, colorScheme });
    for (const [name, url, readySelector] of pagesToAudit) {
      await page.goto(url);
      await page.locator(readySelector).first().waitFor(WAIT_OPTIONS);
      await auditPage(page, `thirty-${name}-${size}-${colorScheme}`);
    }
    await page.context().close();
  }
}

const desktopPage = await signInAsOwner();
await checkComparisonPage(desktopPage);
await desktopPage.goto(`${BASE}/ui/regions/${offlineRegion}`);
await desktopPage.getByText("No data from this region").waitFor(WAIT_OPTIONS);
await checkMonitorPage(desktopPage);
await finishTest();
