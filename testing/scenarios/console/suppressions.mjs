// Tests ending an occurrence, excluding an outage, and what the status page list says about subscribers.
// Run by testing/harness/fleet/test_console_suppressions.py.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import {
  auditBothViewports,
  BASE,
  finishTest,
  inviteAndSignIn,
  signInAsOwner,
  WAIT_OPTIONS,
} from "./browser.mjs";
import { callApi, clickButton, listItems } from "./steps.mjs";

const TIME_ZONE = "Asia/Tokyo";

const page = await signInAsOwner({ timezoneId: TIME_ZONE });
const { incident: incidentId } = await json(process.stdin);
const waitForText = (text, scope = page) => scope.getByText(text).first().waitFor(WAIT_OPTIONS);

async function endOccurrence() {
  await page.goto(`${BASE}/ui/maintenance`);
  await waitForText("Silence for all monitors with tier:db, env!=staging");
  const [{ ends_at }] = await listItems("/maintenance-windows");
  const row = page.locator("li", { hasText: "backup" });
  await waitForText(
    new RegExp(`In progress until .*${ends_at.slice(11, 16)} UTC. Repeats indefinitely`),
    row,
  );
  await auditBothViewports(page, "recurring-window");
  await clickButton(row, "End this occurrence");
  await waitForText("Next on", row);

  await page.getByLabel("From").fill("2090-01-01T23:30");
  assert.equal(await page.getByLabel("Until").inputValue(), "2090-01-02T00:30");
}

/** Reads a time from the incident's headline, as the value of a `datetime-local` input. */
async function readIncidentTime(label) {
  const text = await page.locator(".facts li", { hasText: label }).innerText(WAIT_OPTIONS);
  const [, date, time] = /(\d+ \w+ \d{4}), ([\d:]{8})/.exec(text);
  // Chromium omits zero seconds from the value, and Playwright requires the same format.
  return `${new Date(`${date} GMT`).toISOString().slice(0, 10)}T${time.replace(/:00$/, "")}`;
}

async function excludeOutage() {
  await page.goto(`${BASE}/ui/incidents/${incidentId}`);
  await waitForText(/hook is on call for urgent until .* (JST|GMT\+9)/, page.locator(".decisions"));
  assert.doesNotMatch(await page.locator(".decisions").innerText(), /\d UTC/);
  const from = await readIncidentTime("Started");
  const until = await readIncidentTime("Ended");

  const { subject } = await callApi("GET", `/incidents/${incidentId}`);
  await page.goto(`${BASE}/ui/monitors/${subject.id}`);
  await clickButton(page, "Add a correction");
  const form = page.locator(".corrections form");
  await form.getByLabel("From").fill(from);
  await form.getByLabel("Until").fill(until);
  await form.getByLabel("Reason").fill("Our firewall");
  await auditBothViewports(page, "correction-seconds");
  await clickButton(form, "Create correction");
  await waitForText("1 correction");
}

async function showUndeliveredUpdates() {
  await page.goto(`${BASE}/ui/status-pages`);
  await waitForText("The latest update did not reach 1 subscriber");
  await waitForText("1 notification to subscribers not delivered yet");
  await waitForText(/Latest update not delivered: .*503/);
  await auditBothViewports(page, "undelivered-updates");

  const teamEditor = await inviteAndSignIn(page, "team editor", "payments");
  await teamEditor.goto(`${BASE}/ui/status-pages`);
  await waitForText(/^1 subscriber$/, teamEditor);
  assert.equal(await teamEditor.locator("#subscribers").count(), 0);
}

await endOccurrence();
await excludeOutage();
await showUndeliveredUpdates();
await finishTest();
