// Tests the on-call flow on a phone. Three taps must be enough to open the alert's link,
// acknowledge the incident and silence it. The test then undoes the acknowledgement and the
// silence, and resolves the incident.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import {
  MOBILE_VIEWPORT,
  WAIT_OPTIONS,
  finishTest,
  auditPage,
  auditBothViewports,
  signInAsOwner,
} from "./browser.mjs";
import { callApi, listItems, clickAndConfirm } from "./steps.mjs";

const webhookEvents = new EventEmitter();
const waitForWebhook = async (type) =>
  (await once(webhookEvents, type, { signal: AbortSignal.timeout(WAIT_OPTIONS.timeout) }))[0];
let targetStatus = 200;
// This server is both the monitor's target (GET) and the webhook receiver (POST).
const server = createServer(async (request, response) => {
  if (request.method === "POST") {
    const message = await json(request);
    webhookEvents.emit(message.type, message);
  }
  response.writeHead(request.method === "POST" ? 200 : targetStatus).end();
}).listen(0, "127.0.0.1");
await once(server, "listening");
const url = `http://127.0.0.1:${server.address().port}/`;

for (const name of ["pager", "manager"])
  await callApi("POST", "/channels", { name, kind: "webhook", config: { url }, default: false });
await callApi("POST", "/routes", {
  name: "tills",
  match: { labels: { team: "tills" } },
  channels: ["pager"],
  escalate: [{ after: "30m", channels: ["manager"] }],
});
const flapPolicy = { flap: { changes: 2, within: "30m", settle: "10m" } };
await callApi("POST", "/monitors", {
  name: "till",
  target: url,
  interval: "1s",
  timeout: "1s",
  labels: { team: "tills" },
  policy: flapPolicy,
});
const openedWebhook = waitForWebhook("incident.opened");
targetStatus = 503;
const signInPage = await signInAsOwner({
  viewport: MOBILE_VIEWPORT,
  hasTouch: true,
  isMobile: true,
});
const { incident_url: incidentUrl } = (await openedWebhook).data;
const incidentPath = `/incidents/${incidentUrl.split("#incident-")[1]}`;

// A second tab simulates the app that displays the notification.
const page = await signInPage.context().newPage();
await signInPage.close();
await page.setContent(`<a href="${incidentUrl}">till is down</a>`);

/** Taps the button without scrolling. Fails if the button is off screen or covered. */
async function tapVisibleButton(name) {
  const button = page.getByRole("button", { name, exact: true });
  await button.waitFor(WAIT_OPTIONS);
  const { x, y, width, height } = await button.boundingBox();
  assert.ok(
    height >= 44 && y + height < MOBILE_VIEWPORT.height,
    `${name} is ${height} px high at ${y}`,
  );
  await page.touchscreen.tap(x + width / 2, y + height / 2);
}
const waitForText = (text) => page.locator("main").getByText(text).first().waitFor(WAIT_OPTIONS);

await page.getByRole("link").tap();
await waitForText(/manager in (29|30)m/);
await tapVisibleButton("Acknowledge");
await waitForText(`Acknowledged by ${process.env.EMAIL}`);

await tapVisibleButton("Silence for 1h");
await waitForText("Silenced until");
assert.equal((await callApi("GET", incidentPath)).state, "acknowledged");
const [silence] = (await listItems("/silences?active=true")).filter((candidate) =>
  incidentPath.endsWith(candidate.incident_id),
);
assert.equal(
  Math.round((Date.parse(silence.ends_at) - Date.parse(silence.starts_at)) / 60_000),
  60,
);
await auditPage(page, "on-call-silenced");

await clickAndConfirm(page, "Unacknowledge");
await waitForText(/manager in 1h (29|30)m/);
await tapVisibleButton("End silence");
await waitForText(/manager in (29|30)m/);
await waitForText(`Unacknowledged by ${process.env.EMAIL}`);

targetStatus = 200;
await waitForText("Recovered. Resolves automatically");
await auditBothViewports(page, "on-call-flapping");
const resolvedWebhook = waitForWebhook("incident.resolved");
await clickAndConfirm(page, "Resolve now");
assert.equal((await resolvedWebhook).data.incident_url, incidentUrl);
await page.locator(".head .badge", { hasText: "Resolved" }).waitFor(WAIT_OPTIONS);

const actions = (await listItems("/audit-log?kind=incident")).map((entry) => entry.action);
assert.deepEqual(actions, ["resolved", "unacknowledged", "acknowledged"]);
await finishTest();
