// Checks the monitor and incident lists as an owner and as a viewer.
// testing/harness/fleet/test_lists.py sends the expected values on stdin.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import {
  BASE,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";
import { checkChartZoom } from "./zoom.mjs";

const WRITE_ACTION_LABELS =
  /^(New monitor|Silence|Pause$|Edit|Clone|Delete|Check from|Try|Run traceroute|Acknowledge|Add|Drain|Revoke)/;
const MONITOR_TITLE = "Shop (EU) <b>Home</b>";
/** Long enough for the chart to have several points to zoom into. */
const CHART_RANGE_MS = 25_000;

const page = await signInAsOwner({ hasTouch: true });
const viewerPage = await inviteAndSignIn(page, "viewer");
const { failing: failingRegion, record: dnsRecord, begin: startedAt } = await json(process.stdin);
const monitorRow = (name) =>
  page.locator(".matrix .row", { has: page.getByRole("link", { name }) });

async function openMonitor(name) {
  await page.goto(`${BASE}/ui/`);
  // Use the keyboard instead of the mouse. Cards that load late can shift the list, so a click
  // could miss the link.
  await monitorRow(name).getByRole("link").press("Enter");
  await page.getByRole("heading", { name }).waitFor(WAIT_OPTIONS);
}

await openMonitor(MONITOR_TITLE);
await page.getByRole("button", { name: "Silence for 1h" }).click();
await page.locator(".head").getByText("Silenced until").waitFor(WAIT_OPTIONS);

await page.goto(`${BASE}/ui/`);
for (const [name, text] of [
  [MONITOR_TITLE, "silenced"],
  ["partly", "HTTP 503"],
  ["expiring", "certificate expires soon"],
]) {
  await monitorRow(name).getByText(text).first().waitFor(WAIT_OPTIONS);
}

const truncatedCells = await page
  .locator(".matrix, .matrix .row > *")
  .evaluateAll((cells) =>
    cells.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent),
  );
assert.deepEqual(truncatedCells, []);
await auditBothViewports(page, "lists");

await page.locator(".open-incidents a", { hasText: "partly" }).press("Enter");
await page.locator(".head .badge", { hasText: `Down in ${failingRegion}` }).waitFor(WAIT_OPTIONS);
await page
  .locator(".told", { hasText: `Failed in ${failingRegion}` })
  .getByText("HTTP 503, expected 200-299", { exact: true })
  .waitFor(WAIT_OPTIONS);
await auditBothViewports(page, "lists-incident");

const incidentUrl = page.url();
await page.goto(`${BASE}/ui/incidents`);
assert.equal(
  await page.locator(".lines a", { hasText: "partly" }).getByRole("img").getAttribute("aria-label"),
  "Degraded",
);
for (const [label, text] of [
  ["team:search", "No incidents match these filters."],
  ["team:shop", "partly"],
]) {
  await page.getByLabel("Filter by label").fill(label);
  await page.keyboard.press("Enter");
  await page
    .locator(".nothing, .incident-list")
    .getByText(text, { exact: true })
    .first()
    .waitFor(WAIT_OPTIONS);
}
assert.deepEqual(await page.locator(".incident-list .what b").allInnerTexts(), ["partly"]);

await openMonitor("records");
await page.getByRole("region", { name: "Checks" }).getByRole("button").first().press("Enter");
await page.locator("dd").getByText(dnsRecord, { exact: true }).waitFor(WAIT_OPTIONS);

await openMonitor("partly");
await page.locator(".head .badge", { hasText: `Down in ${failingRegion}` }).waitFor(WAIT_OPTIONS);
const monitorUrl = page.url();
for (const [url, readySelector] of [
  [`${BASE}/ui/`, ".matrix"],
  [incidentUrl, ".decisions"],
  [`${BASE}/ui/regions/${failingRegion}`, "text=last seen"],
  [monitorUrl, ".plot"],
]) {
  await viewerPage.goto(url);
  await viewerPage.locator(readySelector).first().waitFor(WAIT_OPTIONS);
  assert.deepEqual(
    await viewerPage
      .locator("main .button", { hasText: WRITE_ACTION_LABELS })
      .or(viewerPage.getByRole("checkbox"))
      .allInnerTexts(),
    [],
  );
}

await page.waitForFunction(
  (end) => Date.parse(document.querySelector("[aria-label=Checks] time")?.dateTime) > end,
  startedAt + CHART_RANGE_MS,
  { timeout: 60_000 },
);
await checkChartZoom(page, `${monitorUrl}?from=${startedAt}&to=${startedAt + CHART_RANGE_MS}`);
await finishTest();
