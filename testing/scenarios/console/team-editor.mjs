// A team editor sets up alerting, acknowledges an alert, and is offered no action on another team's resources.
//
// Any HTTP 403 is logged by the browser, which also fails the test.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { BASE, WITHIN, finish, inspectBothSizes, open, openAs } from "./browser.mjs";
import { createMonitor, fillMonitor, serve } from "./monitor-form.mjs";
import { call, list, pick, press } from "./steps.mjs";

const ACTIONS =
  /^(Edit|Delete|Clone|Pause|Silence|Acknowledge|Send|Rotate|Disable|End|Remove|Check from|Run traceroute|New post|Add$|Add an update)/;
const alerts = new EventEmitter();
let isUp = true;
const target = await serve(({ url }) => (isUp && url !== "/index" ? {} : null));
const webhook = await serve(({ url }) => {
  alerts.emit(url);
  return {};
});

async function createOtherTeam() {
  const team = "search";
  const labels = { team };
  const ends_at = new Date(Date.now() + 3_600_000).toISOString();
  await call("POST", "/monitors", {
    name: "index",
    target: `${target}/index`,
    interval: "3s",
    timeout: "3s",
    labels,
  });
  await call("POST", "/channels", {
    name: "search-hook",
    team,
    kind: "webhook",
    config: { url: `${webhook}/search` },
  });
  await call("POST", "/routes", {
    name: "search-route",
    match: { labels },
    channels: ["search-hook"],
  });
  await call("POST", "/silences", {
    comment: "search-silence",
    matchers: { labels: { ...labels, tier: "2" } },
    ends_at,
  });
  await call("POST", "/secrets", {
    name: "search-secret",
    team,
    hosts: [target],
    value: "a made-up value",
  });
  await call("POST", "/status-pages", { name: team, title: "Search", team });
  await call("POST", "/status-posts", { page: team, kind: "incident", title: "search-post" });
  await call("POST", "/objectives", { name: "search-slo", labels, target: 99 });
  await call("POST", "/report-schedules", { name: "search-report", labels, to: ["a@example.com"] });
}

/** Waits until the user's role and `text` have loaded, because actions appear only then. */
async function expectNoActions(page, path, text) {
  const account = page.waitForResponse("**/api/v1/me");
  await page.goto(`${BASE}/ui${path}`);
  await (await account).finished();
  const main = page.locator("main");
  await main.getByText(text).first().waitFor(WITHIN);
  const offered = main
    .getByRole("button", { name: ACTIONS })
    .or(main.getByRole("link", { name: ACTIONS }));
  assert.deepEqual(await offered.allInnerTexts(), [], path);
}

async function readOtherTeam(page) {
  await expectNoActions(page, "/monitors/index", "Backtest");
  await expectNoActions(page, "/notifications", "search-route");
  await expectNoActions(page, "/secrets", "search-secret");
  await expectNoActions(page, "/status-pages", "search-post");
  await expectNoActions(page, "/objectives", "search-slo");
  await expectNoActions(page, "/reports?part=schedules", "search-report");

  await page.goto(`${BASE}/ui/maintenance`);
  await page.getByText("Suppress notifications").waitFor(WITHIN);
  const silence = page.locator("li", { hasText: "search-silence" });
  await silence.waitFor(WITHIN);
  assert.equal(await silence.getByRole("button").count(), 0);

  await page.goto(`${BASE}/ui/incidents`);
  await page.locator(".incident-list").getByText("index").first().waitFor(WITHIN);
  const [incident] = await list("/incidents?team=search");
  await expectNoActions(
    page,
    `/incidents/${incident.id}`,
    "This incident does not belong to your teams.",
  );
}

async function setUpAlerting(page) {
  await page.goto(`${BASE}/ui/notifications`);
  await press(page, "Add a channel");
  await press(page, "Webhook");
  await page.getByLabel("Name").fill("pay-hook");
  await page.getByLabel("URL").fill(`${webhook}/payments`);
  assert.equal(await page.getByLabel("Default channel").count(), 0);
  await inspectBothSizes(page, "teams-channel");
  await press(page, "Add");
  await page.getByText("Team payments").waitFor(WITHIN);

  await press(page, "Add a route");
  const form = page.locator("form", { hasText: "Create route" });
  await form.getByLabel("Name").fill("pay-route");
  await pick(form, "Notify", "pay-hook");
  await press(form, "Create route");
  await page
    .locator("li", { hasText: "pay-route" })
    .getByRole("button", { name: "Edit" })
    .waitFor(WITHIN);

  await fillMonitor(page, { Target: target, Name: "checkout" });
  await createMonitor(page);
}

async function filterDashboard(page) {
  await page.goto(`${BASE}/ui/?sort=name`);
  await page.getByLabel("Select checkout").waitFor(WITHIN);
  assert.equal(await page.getByLabel("Select index").count(), 0);
  await press(page, "My teams");
  await page.getByRole("row", { name: "index" }).waitFor({ state: "detached", ...WITHIN });
  await page.getByText("1 monitor is up").waitFor(WITHIN);
  await inspectBothSizes(page, "teams-dashboard");
}

async function acknowledgeAlert(page) {
  isUp = false;
  await once(alerts, "/payments", { signal: AbortSignal.timeout(3 * WITHIN.timeout) });
  const [incident] = await list("/incidents?team=payments");
  await page.goto(`${BASE}/ui/incidents`);
  await press(page, "My teams");
  await inspectBothSizes(page, "teams-incidents");
  await page
    .locator(
      `.incident-list a[href*="${incident.id}"], .incident-list a[href*="${incident.group?.lead}"]`,
    )
    .first()
    .click();
  await press(page, "Acknowledge");
  await page.getByRole("button", { name: "Unacknowledge" }).waitFor(WITHIN);
  await press(page, "Silence for 1h");
  await press(page, "End silence");
  await page.getByText("Not silenced").waitFor(WITHIN);
  await inspectBothSizes(page, "teams-incident");
  const states = (await list("/incidents?subject=monitor")).map(
    ({ team, state }) => `${team} ${state}`,
  );
  assert.deepEqual(states.sort(), ["payments acknowledged", "search open"]);
}

await createOtherTeam();
const owner = await open();
const page = await openAs(owner, "team editor", "payments");
await inspectBothSizes(owner, "teams-users");
for (const step of [readOtherTeam, setUpAlerting, filterDashboard, acknowledgeAlert])
  await step(page);
await finish();
