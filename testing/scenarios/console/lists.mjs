// Reads the lists as the owner and as a viewer. testing/harness/fleet/test_lists.py writes the truth to standard input.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { BASE, WITHIN, finish, inspectBothSizes, open, openAs } from "./browser.mjs";
import { zoom } from "./zoom.mjs";

const WRITING =
  /^(New monitor|Silence|Pause$|Edit|Clone|Delete|Check from|Try|Run traceroute|Acknowledge|Add|Drain|Revoke)/;
const TITLE = "Shop (EU) <b>Home</b>";
/** Enough steps of a chart to zoom into some of them. */
const CHART_MS = 25_000;

const page = await open({ hasTouch: true });
const viewer = await openAs(page, "viewer");
const { failing, record, begin } = await json(process.stdin);
const row = (name) => page.locator(".matrix .row", { has: page.getByRole("link", { name }) });

async function openMonitor(name) {
  await page.goto(`${BASE}/ui/`);
  // The cards above the list arrive later and move it, so a click could miss.
  await row(name).getByRole("link").press("Enter");
  await page.getByRole("heading", { name }).waitFor(WITHIN);
}

await openMonitor(TITLE);
await page.getByRole("button", { name: "Silence for 1h" }).click();
await page.locator(".head").getByText("Silenced until").waitFor(WITHIN);

await page.goto(`${BASE}/ui/`);
for (const [name, text] of [
  [TITLE, "silenced"],
  ["partly", "HTTP 503"],
  ["expiring", "certificate expires soon"],
]) {
  await row(name).getByText(text).first().waitFor(WITHIN);
}
const cut = await page
  .locator(".matrix, .matrix .row > *")
  .evaluateAll((cells) =>
    cells.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent),
  );
assert.deepEqual(cut, []);
await inspectBothSizes(page, "lists");

await page.locator(".open-incidents a", { hasText: "partly" }).press("Enter");
await page.locator(".head .badge", { hasText: `Down in ${failing}` }).waitFor(WITHIN);
await page
  .locator(".told", { hasText: `Failed in ${failing}` })
  .getByText("HTTP 503, expected 200-299", { exact: true })
  .waitFor(WITHIN);
await inspectBothSizes(page, "lists-incident");
const incident = page.url();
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
    .waitFor(WITHIN);
}
assert.deepEqual(await page.locator(".incident-list .what b").allInnerTexts(), ["partly"]);

await openMonitor("records");
await page.getByRole("region", { name: "Checks" }).getByRole("button").first().press("Enter");
await page.locator("dd").getByText(record, { exact: true }).waitFor(WITHIN);

await openMonitor("partly");
await page.locator(".head .badge", { hasText: `Down in ${failing}` }).waitFor(WITHIN);
const monitor = page.url();
for (const [address, ready] of [
  [`${BASE}/ui/`, ".matrix"],
  [incident, ".decisions"],
  [`${BASE}/ui/regions/${failing}`, "text=last seen"],
  [monitor, ".plot"],
]) {
  await viewer.goto(address);
  await viewer.locator(ready).first().waitFor(WITHIN);
  assert.deepEqual(
    await viewer
      .locator("main .button", { hasText: WRITING })
      .or(viewer.getByRole("checkbox"))
      .allInnerTexts(),
    [],
  );
}

await page.waitForFunction(
  (end) => Date.parse(document.querySelector("[aria-label=Checks] time")?.dateTime) > end,
  begin + CHART_MS,
  { timeout: 60_000 },
);
await zoom(page, `${monitor}?from=${begin}&to=${begin + CHART_MS}`);
await finish();
