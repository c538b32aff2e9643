// Checks that a team editor can set up alerting and acknowledge an alert. The console must not
// offer that editor any actions on another team's resources.
//
// The test also fails if any request returns HTTP 403, because the browser logs it as an error.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import {
  BASE,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";
import { createMonitor, fillNewMonitorForm, startJsonServer } from "./monitor-form.mjs";
import { callApi, listItems, pickOption, clickButton } from "./steps.mjs";

const WRITE_ACTION_LABELS =
  /^(Edit|Delete|Clone|Pause|Silence|Acknowledge|Send|Rotate|Disable|End|Remove|Check from|Run traceroute|New post|Add$|Add an update)/;
const webhookEvents = new EventEmitter();
let isTargetUp = true;
const target = await startJsonServer(({ url }) => (isTargetUp && url !== "/index" ? {} : null));
const webhookOrigin = await startJsonServer(({ url }) => {
  webhookEvents.emit(url);
  return {};
});

async function createOtherTeamResources() {
  const team = "search";
  const labels = { team };
  const ends_at = new Date(Date.now() + 3_600_000).toISOString();
  await callApi("POST", "/monitors", {
    name: "index",
    target: `${target}/index`,
    interval: "3s",
    timeout: "3s",
    labels,
  });
  await callApi("POST", "/channels", {
    name: "search-hook",
    team,
    kind: "webhook",
    config: { url: `${webhookOrigin}/search` },
  });
  await callApi("POST", "/routes", {
    name: "search-route",
    match: { labels },
    channels: ["search-hook"],
  });
  await callApi("POST", "/silences", {
    comment: "search-silence",
    matchers: { labels: { ...labels, tier: "2" } },
    ends_at,
  });
  await callApi("POST", "/secrets", {
    name: "search-secret",
    team,
    hosts: [target],
    value: "a made-up value",
  });
  await callApi("POST", "/status-pages", { name: team, title: "Search", team });
  await callApi("POST", "/status-posts", { page: team, kind: "incident", title: "search-post" });
  await callApi("POST", "/objectives", { name: "search-slo", labels, target: 99 });
  await callApi("POST", "/report-schedules", {
    name: "search-report",
    labels,
    to: ["a@example.com"],
  });
}

/**
 * Checks that the page offers no write actions. Actions appear only after the user's role and the
 * page's content have loaded, so this waits for the role and for `text` first.
 */
async function expectNoWriteActions(page, path, text) {
  const accountResponse = page.waitForResponse("**/api/v1/me");
  await page.goto(`${BASE}/ui${path}`);
  await (await accountResponse).finished();
  const main = page.locator("main");
  await main.getByText(text).first().waitFor(WAIT_OPTIONS);
  const offeredActions = main
    .getByRole("button", { name: WRITE_ACTION_LABELS })
    .or(main.getByRole("link", { name: WRITE_ACTION_LABELS }));
  assert.deepEqual(await offeredActions.allInnerTexts(), [], path);
}

async function otherTeamIsReadOnly(page) {
  await expectNoWriteActions(page, "/monitors/index", "Backtest");
  await expectNoWriteActions(page, "/notifications", "search-route");
  await expectNoWriteActions(page, "/secrets", "search-secret");
  await expectNoWriteActions(page, "/status-pages", "search-post");
  await expectNoWriteActions(page, "/objectives", "search-slo");
  await expectNoWriteActions(page, "/reports?part=schedules", "search-report");

  await page.goto(`${BASE}/ui/maintenance`);
  await page.getByText("Suppress notifications").waitFor(WAIT_OPTIONS);
  const silence = page.locator("li", { hasText: "search-silence" });
  await silence.waitFor(WAIT_OPTIONS);
  assert.equal(await silence.getByRole("button").count(), 0);

  await page.goto(`${BASE}/ui/incidents`);
  await page.locator(".incident-list").getByText("index").first().waitFor(WAIT_OPTIONS);
  const [incident] = await listItems("/incidents?team=search");
  await expectNoWriteActions(
    page,
    `/incidents/${incident.id}`,
    "This incident does not belong to your teams.",
  );
}

async function setUpAlerting(page) {
  await page.goto(`${BASE}/ui/notifications`);
  await clickButton(page, "Add a channel");
  await clickButton(page, "Webhook");
  await page.getByLabel("Name").fill("pay-hook");
  await page.getByLabel("URL").fill(`${webhookOrigin}/payments`);
  assert.equal(await page.getByLabel("Default channel").count(), 0);
  await auditBothViewports(page, "teams-channel");
  await clickButton(page, "Add");
  await page.getByText("Team payments").waitFor(WAIT_OPTIONS);

  await clickButton(page, "Add a route");
  const form = page.locator("form", { hasText: "Create route" });
  await form.getByLabel("Name").fill("pay-route");
  await pickOption(form, "Notify", "pay-hook");
  await clickButton(form, "Create route");
  await page
    .locator("li", { hasText: "pay-route" })
    .getByRole("button", { name: "Edit" })
    .waitFor(WAIT_OPTIONS);

  await fillNewMonitorForm(page, { Target: target, Name: "checkout" });
  await createMonitor(page);
}

async function filterDashboard(page) {
  await page.goto(`${BASE}/ui/?sort=name`);
  await page.getByLabel("Select checkout").waitFor(WAIT_OPTIONS);
  assert.equal(await page.getByLabel("Select index").count(), 0);
  await clickButton(page, "My teams");
  await page.getByRole("row", { name: "index" }).waitFor({ state: "detached", ...WAIT_OPTIONS });
  await page.getByText("1 monitor is up").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "teams-dashboard");
}

async function acknowledgeAlert(page) {
  isTargetUp = false;
  await once(webhookEvents, "/payments", { signal: AbortSignal.timeout(3 * WAIT_OPTIONS.timeout) });
  const [incident] = await listItems("/incidents?team=payments");
  await page.goto(`${BASE}/ui/incidents`);
  await clickButton(page, "My teams");
  await auditBothViewports(page, "teams-incidents");

  await page
    .locator(
      `.incident-list a[href*="${incident.id}"], .incident-list a[href*="${incident.group?.lead}"]`,
    )
    .first()
    .click();
  await clickButton(page, "Acknowledge");
  await page.getByRole("button", { name: "Unacknowledge" }).waitFor(WAIT_OPTIONS);

  await clickButton(page, "Silence for 1h");
  await clickButton(page, "End silence");
  await page.getByText("Not silenced").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "teams-incident");

  const states = (await listItems("/incidents?subject=monitor")).map(
    ({ team, state }) => `${team} ${state}`,
  );
  assert.deepEqual(states.sort(), ["payments acknowledged", "search open"]);
}

await createOtherTeamResources();
const ownerPage = await signInAsOwner();
const page = await inviteAndSignIn(ownerPage, "team editor", "payments");
await auditBothViewports(ownerPage, "teams-users");
for (const step of [otherTeamIsReadOnly, setUpAlerting, filterDashboard, acknowledgeAlert])
  await step(page);
await finishTest();
