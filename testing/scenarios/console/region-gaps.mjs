// Checks that the console explains why one region is consistently slower, such as slow DNS or TLS.
// testing/harness/fleet/test_region_gaps.py sends the expected regions and causes on stdin.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import {
  BASE,
  WAIT_OPTIONS,
  auditBothViewports,
  auditPage,
  finishTest,
  signInAsOwner,
} from "./browser.mjs";

const CAUSE_LABELS = { dns: "DNS", tls: "TLS", wait: "waiting" };

const { situations } = await json(process.stdin);
const page = await signInAsOwner();

async function expectCauseLabel(container, { name, causes }) {
  const hasText = causes.map((cause) => CAUSE_LABELS[cause] ?? cause).join(", ");
  await container.locator(".region-gap", { hasText }).waitFor(WAIT_OPTIONS);
  const isHighlighted = (await container.locator(".actionable").count()) > 0;
  assert.equal(isHighlighted, hasText !== "network", name);
}

await page.getByText(`All ${situations.length} monitors are up`).waitFor(WAIT_OPTIONS);
assert.equal(await page.locator(".differences").count(), 0);

await page.goto(`${BASE}/ui/regions`);
for (const situation of situations)
  await expectCauseLabel(page.locator(".compared tr", { hasText: situation.name }), situation);
await page.locator(".differences .outlier").first().waitFor(WAIT_OPTIONS);
await auditBothViewports(page, "gaps-grid");

for (const situation of situations) {
  const { name, region, causes, isOutlier } = situation;
  await page.goto(`${BASE}/ui/monitors/${name}`);
  const row = page.locator(".phase-comparison li").first();
  await expectCauseLabel(row, situation);
  assert.equal(await row.locator("b").innerText(), region);
  assert.deepEqual(
    await row.locator("small").allInnerTexts(),
    causes.includes("redirects") ? ["Latest: 3 redirects"] : [],
  );
  if (isOutlier) await page.locator(".difference", { hasText: region }).waitFor(WAIT_OPTIONS);
  await page.locator(".plot").first().waitFor(WAIT_OPTIONS);
  await auditPage(page, `gaps-${name}`);
}
await auditBothViewports(page, "gaps-monitor");

const outlier = situations.find(({ isOutlier }) => isOutlier);
await page.goto(`${BASE}/ui/regions/${outlier.region}`);
await page.locator(".differences .outlier", { hasText: outlier.name }).waitFor(WAIT_OPTIONS);
await expectCauseLabel(page.locator(".figures tr", { hasText: outlier.name }), outlier);
await auditBothViewports(page, "gaps-region");
await finishTest();
