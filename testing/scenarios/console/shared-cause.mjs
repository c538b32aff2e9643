// Tests an outage of several monitors on the same host. The dashboard must show one banner and one
// expandable row. The incident page must show the target, the runbook and the response.
import assert from "node:assert/strict";
import {
  BASE,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  newPage,
  signInAsOwner,
} from "./browser.mjs";
import { startJsonServer } from "./monitor-form.mjs";
import { callApi, listItems, clickButton } from "./steps.mjs";

const { EMAIL, PASSWORD } = process.env;
const MONITOR_COUNT = 6;
const RUNBOOK_URL = `${BASE}/ui/manual`;
const GROUPING_WAIT_OPTIONS = { timeout: 90_000 };

// Sign in before creating the monitors.
// On a busy machine, loading the console can make their checks time out.
const page = await signInAsOwner({ timezoneId: "UTC" });
let isTargetDown = false;
const shopOrigin = await startJsonServer(({ method }) =>
  isTargetDown && method === "GET" ? null : {},
);
await callApi("POST", "/channels", { name: "pager", kind: "webhook", config: { url: shopOrigin } });
for (let number = 0; number < MONITOR_COUNT; number += 1) {
  await callApi("POST", "/monitors", {
    name: `shop-${number}`,
    target: `${shopOrigin}/${number}`,
    interval: "2s",
    timeout: "2s",
    runbook: RUNBOOK_URL,
  });
}
const expectElementCount = (selector, count) =>
  page.waitForFunction(
    ([query, length]) => document.querySelectorAll(query).length === length,
    [selector, count],
    WAIT_OPTIONS,
  );

async function dashboardShowsOneBanner() {
  await page.getByText(`All ${MONITOR_COUNT} monitors are up`).waitFor(WAIT_OPTIONS);
  isTargetDown = true;
  await page
    .locator(".banner.down", { hasText: "shop-2 and 3 more · Alert sent · Not acknowledged" })
    .waitFor(GROUPING_WAIT_OPTIONS);
  await expectElementCount(".banner, .differences > li", 1);
  await expectElementCount(".matrix .row:not(.top)", 1);
  await auditBothViewports(page, "cause-dashboard");

  await page.getByLabel("Select all").check();
  await page.getByText(`${MONITOR_COUNT} monitors selected`).waitFor();
  await clickButton(page, "Clear selection");
  await page.getByRole("button", { name: `Show ${MONITOR_COUNT} monitors` }).click();
  await expectElementCount(".matrix .name a", MONITOR_COUNT);
}

async function monitorPageLinksToIncidentDetails() {
  await page.getByRole("link", { name: "shop-4", exact: true }).click();
  await page
    .locator(".head + .open-incidents a", { hasText: /shop-4 is down.*Alert sent/ })
    .click(WAIT_OPTIONS);
  await page
    .locator(".headline")
    .getByRole("link", { name: `${shopOrigin}/4` })
    .waitFor(WAIT_OPTIONS);
  assert.equal(
    await page.getByRole("link", { name: "Open runbook" }).getAttribute("href"),
    RUNBOOK_URL,
  );
  await page.locator(".evidence").getByText("Response body (excerpt)").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "cause-incident");
  return page.url().split("/").at(-1);
}

async function unsilencingEndsEverySilence(incidentId) {
  const scopes = [
    { incident_id: incidentId },
    { matchers: { monitors: ["*"] } },
    { incident_id: incidentId },
    { matchers: { monitors: ["shop-4"] } },
    { matchers: { monitors: ["other"] } },
  ];
  for (const [index, scope] of scopes.entries()) {
    await callApi("POST", "/silences", {
      comment: `silence ${index}`,
      ends_at: new Date(Date.now() + (index + 1) * 3_600_000).toISOString(),
      ...scope,
    });
  }

  await clickButton(page, "End silence");
  await clickButton(page.getByRole("alertdialog", { name: "silence 1" }), "End silence");
  await page.getByText("Not silenced").waitFor(WAIT_OPTIONS);
  assert.deepEqual(
    (await listItems("/silences?active=true")).map(({ comment }) => comment),
    ["silence 4"],
  );
}

async function signInReturnsToIncident(incidentId) {
  const visitorPage = await newPage();
  await visitorPage.goto(`${BASE}/#incident-${incidentId}`);
  await visitorPage.getByText("Sign in to view this incident").waitFor(WAIT_OPTIONS);
  await visitorPage.getByLabel("Email").fill(EMAIL);
  await visitorPage.getByLabel("Password").fill(PASSWORD);
  await clickButton(visitorPage, "Sign in");
  await visitorPage.getByRole("heading", { name: "shop-4" }).waitFor(WAIT_OPTIONS);
  await visitorPage.context().close();
}

async function incidentListCollapsesAndFilters() {
  const noMatchesMessage = page.getByText("No incidents match these filters.");
  await page.goto(`${BASE}/ui/incidents`);
  await expectElementCount(".incident-list li", 1);
  await page.getByText(`Show ${MONITOR_COUNT} incidents`).click();
  await expectElementCount(".members li", MONITOR_COUNT);
  assert.equal(await page.getByText("No alert sent").count(), 0);
  await auditBothViewports(page, "cause-list");

  await page.getByLabel("Search incidents").fill("warehouse");
  await noMatchesMessage.waitFor(WAIT_OPTIONS);
  await page.getByLabel("Search incidents").fill("shop-3");
  await expectElementCount(".incident-list li", 1);

  await page.getByLabel("To", { exact: true }).fill("2020-01-01");
  await page.reload();
  await noMatchesMessage.waitFor(WAIT_OPTIONS);
  assert.equal(await page.getByLabel("Search incidents").inputValue(), "shop-3");
  await page.getByLabel("To", { exact: true }).fill(new Date().toISOString().slice(0, 10));
  await expectElementCount(".incident-list li", 1);
}

async function groupIsAcknowledgedFromItsRow() {
  await page.locator(".incident-list li > a").click();
  await clickButton(page, "Acknowledge");
  await clickButton(page, "Acknowledge all");
  await page.getByRole("link", { name: "Monitors", exact: true }).click();
  await page
    .locator(".banner.down", { hasText: "Alert sent · Acknowledged" })
    .waitFor(WAIT_OPTIONS);
}

await dashboardShowsOneBanner();
const incidentId = await monitorPageLinksToIncidentDetails();
await unsilencingEndsEverySilence(incidentId);
await signInReturnsToIncident(incidentId);
await incidentListCollapsesAndFilters();
await groupIsAcknowledgedFromItsRow();
await finishTest();
