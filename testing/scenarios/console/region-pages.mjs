// Reads the pages that compare regions. testing/harness/fleet/test_region_pages.py writes the truth to standard input.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { BASE, NARROW, WITHIN, finish, inspect, open } from "./browser.mjs";

const TOLERANCE = 0.02;
/** Two checks, and the time to load the page. */
const LATE_SECONDS = 12;

const { monitor, monitors, slow, dead, slowSince, period, quantiles } = await json(process.stdin);
const monitorPage = `${BASE}/ui/monitors/${monitor}?${new URLSearchParams(period)}`;
const toMillis = (text) => Number.parseFloat(text) * (text.endsWith(" ms") ? 1 : 1000);

async function readMonitor(page) {
  await page.goto(monitorPage);
  const standing = await page
    .locator(".standing p", { hasText: `Degraded in ${slow}` })
    .innerText(WITHIN);
  const [, minutes = 0, seconds = 0] = /slow response, for (?:(\d+)m)? ?(?:(\d+)s)?\./.exec(
    standing,
  );
  assert.ok(
    Math.abs(minutes * 60 + Number(seconds) - (Date.now() - slowSince) / 1000) < LATE_SECONDS,
    standing,
  );
  assert.match(standing, new RegExp(`No data from ${dead}`));
  const row = (region) => page.locator(".figures tr", { hasText: region });
  assert.match(await row(dead).locator(".now").innerText(WITHIN), /No data for/);
  let worst = 0;
  for (const [region, raw] of Object.entries(quantiles)) {
    for (const [quantile, ms] of Object.entries(raw)) {
      const shown = await row(region).locator(`[data-label=${quantile}]`).innerText();
      worst = Math.max(worst, Math.abs(toMillis(shown) / ms - 1));
      assert.ok(
        worst <= TOLERANCE,
        `${quantile} of ${region} is ${ms} ms, and the page shows ${shown}`,
      );
    }
  }
  console.log(
    `quantiles on the page differ from the raw results by at most ${(worst * 100).toFixed(2)} %`,
  );
}

async function readComparison(page) {
  const names = page.locator(".compared tbody th a");
  await page.goto(`${BASE}/ui/regions?by=p99`);
  await page.locator(".compared .figure.severe").first().waitFor(WITHIN);
  await page
    .getByRole("link", { name: new RegExp(`${dead}: .*no data now`) })
    .first()
    .waitFor(WITHIN);
  const first = await names.allInnerTexts();
  await page.getByRole("link", { name: "Next page" }).click();
  await names.getByText(first[0]).waitFor({ state: "detached", ...WITHIN });
  assert.deepEqual([...first, ...(await names.allInnerTexts())].sort(), monitors);
  for (const [filter, only] of [
    [() => page.getByLabel("Label").selectOption("team:shop"), monitors[0]],
    [() => page.getByLabel("Filter monitors").fill(" SERVICE-07"), monitors[7]],
  ]) {
    await page.goto(`${BASE}/ui/regions`);
    await names.nth(1).waitFor(WITHIN);
    await filter();
    await names.nth(1).waitFor({ state: "detached", ...WITHIN });
    assert.deepEqual(await names.allInnerTexts(), [only]);
  }
}

const views = [
  ["start", `${BASE}/ui/`, ".differences"],
  ["compare", `${BASE}/ui/regions`, ".tile"],
  ["quantile", `${BASE}/ui/regions?by=p95`, ".tile"],
  ["region", `${BASE}/ui/regions/${slow}`, ".figures"],
  ["monitor", monitorPage, ".plot"],
];
for (const [size, options] of [
  ["wide", {}],
  ["narrow", { viewport: NARROW }],
]) {
  for (const colorScheme of ["light", "dark"]) {
    const page = await open({ ...options, colorScheme });
    for (const [name, address, ready] of views) {
      await page.goto(address);
      await page.locator(ready).first().waitFor(WITHIN);
      await inspect(page, `thirty-${name}-${size}-${colorScheme}`);
    }
    await page.context().close();
  }
}
const desktop = await open();
await readComparison(desktop);
await desktop.goto(`${BASE}/ui/regions/${dead}`);
await desktop.getByText("No data from this region").waitFor(WITHIN);
await readMonitor(desktop);
await finish();
