// Compares the console's figures with the outages and certificates that
// testing/harness/fleet/test_console_figures.py set up.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { auditPage, BASE, finishTest, signInAsOwner, WAIT_OPTIONS } from "./browser.mjs";
import { listItems } from "./steps.mjs";

const page = await signInAsOwner({ timezoneId: "UTC" });
await page.goto("about:blank");
const { hosts, sharedHost, slowRegion, oldIncident } = await json(process.stdin);
const waitForText = (text) => page.getByText(text).first().waitFor(WAIT_OPTIONS);
const readRows = () => page.locator(".lines > li").allInnerTexts();

await page.goto(`${BASE}/ui/`);
await waitForText(`2 of 6 monitors on the host ${sharedHost} are down`);

// The banner and the incident list both date a group from its first incident.
const incidents = await listItems("/incidents");
const members = incidents.filter(({ group }) => group?.summary.includes(sharedHost));
const firstStart = members.map(({ started_at }) => started_at).sort()[0];
const sinceText = `since ${firstStart.slice(11, 19)}`;
await page.locator(".banner", { hasText: sharedHost }).getByText(sinceText).waitFor(WAIT_OPTIONS);
await page.goto(`${BASE}/ui/incidents`);
const groupRow = page.locator(".lines > li", { hasText: `on the host ${sharedHost}` });
await groupRow.getByText(sinceText).waitFor(WAIT_OPTIONS);

await page.goto(`${BASE}/ui/incidents/${oldIncident}`);
await page.getByRole("list", { name: "Open incidents" }).waitFor(WAIT_OPTIONS);

await page.goto(`${BASE}/ui/reports?part=expiring&within=365d`);
await waitForText("days left");
assert.deepEqual(
  (await readRows()).map((row) => /^(\S+) .*\b(\d+) days left/s.exec(row).slice(1)),
  Object.entries(hosts).map(([days, host]) => [host, String(days - 1)]),
);

await page.goto(`${BASE}/ui/monitors/redirected`);
for (const days of [12, 200]) await waitForText(`Certificate of ${hosts[days]} valid until`);

await page.goto(`${BASE}/ui/reports?part=alerts`);
await waitForText("gone (deleted)");
const [first, second] = await readRows();
assert.match(first, /^flapping\s+3 outages\. 2 incidents/);
assert.match(second, /^twice\s+2 outages\. 2 incidents/);

// The status depends on how much of the month is left, so compare the two screens.
await page.goto(`${BASE}/ui/objectives`);
const badge = page.locator(".objective .badge", { hasText: /Below target so far|Missed/ });
const status = (await badge.innerText(WAIT_OPTIONS)).trim().toLowerCase();
await page.goto(`${BASE}/ui/reports?month=${new Date().toISOString().slice(0, 7)}`);
const result = page.frameLocator("iframe.report").locator(".result");
assert.equal(await result.textContent(WAIT_OPTIONS), status);

await page.goto(`${BASE}/ui/regions/${slowRegion}`);
await waitForText(/distant: \d+ ms slower than eu-west/);
assert.equal(await page.getByText("No problems").count(), 0);
await auditPage(page, "region-gaps");
await finishTest();
