// Browser tests for shared components: pickers, list rows, confirmation dialogs and form
// validation. They also cover renaming a channel and opening an invitation.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import {
  BASE,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  newPage,
  signInAsOwner,
} from "./browser.mjs";
import { callApi, listItems, pickOption, clickButton, typeInto } from "./steps.mjs";

// This server is both the monitor's target (GET) and the webhook receiver (POST).
let targetStatus = 503;
const server = createServer(async (request, response) => {
  if (request.method === "POST") server.emit((await json(request)).type);
  response.writeHead(request.method === "POST" ? 200 : targetStatus).end();
});
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${server.address().port}/`;
const waitForWebhook = (kind) =>
  once(server, `incident.${kind}`, { signal: AbortSignal.timeout(WAIT_OPTIONS.timeout) });

const channel = await callApi("POST", "/channels", {
  name: "desk",
  kind: "webhook",
  config: { url },
  default: false,
});
const route = await callApi("POST", "/routes", {
  name: "tickets",
  match: { labels: { team: "tickets" } },
  channels: ["desk"],
});
const openedWebhook = waitForWebhook("opened");
await callApi("POST", "/monitors", {
  name: "tickets-api",
  target: url,
  interval: "1s",
  timeout: "1s",
  labels: { team: "tickets" },
});
const page = await signInAsOwner();
const listRow = (text) =>
  page.locator("li.channel", { has: page.getByText(text, { exact: true }) }).first();

async function pickerPrefersExistingMonitor() {
  await page.getByRole("link", { name: "tickets-api" }).first().waitFor(WAIT_OPTIONS);
  await page.getByRole("link", { name: "Maintenance" }).click();
  await pickOption(page, "Monitors", "tickets");
  await page.getByText("Matches 1 monitor: tickets-api.").waitFor();
}

async function unmatchedWindowShowsDurationAndWarning() {
  const windowSchedule = {
    starts_at: "2099-07-15T02:00:00Z",
    ends_at: "2099-07-15T03:30:00Z",
    repeats: { monthly: ["15"], time_zone: "UTC" },
  };
  await callApi("POST", "/maintenance-windows", {
    name: "Patching",
    matchers: { monitors: ["tickets"] },
    ...windowSchedule,
  });
  await page.reload();
  for (const text of ["of each month at 02:00, for 1h 30m", "currently has no effect"])
    await listRow("Patching").getByText(text).waitFor();
}

async function cancelledConfirmationDeletesNothing() {
  await page.getByRole("link", { name: "Notifications" }).click();
  const dialog = page.getByRole("alertdialog", { name: "Delete the route tickets?" });
  await clickButton(listRow("tickets"), "Delete");
  await auditBothViewports(page, "question");
  // While the dialog is open, the `c` shortcut (new monitor) must do nothing. Pressing Enter must
  // activate the Cancel button.
  for (const key of ["c", "Enter"]) await page.keyboard.press(key);
  await dialog.waitFor({ state: "detached" });

  await clickButton(listRow("tickets"), "Delete");
  await dialog.press("Escape");
  await dialog.waitFor({ state: "detached" });
  assert.equal(await page.locator(":focus").innerText(), "Delete");
  assert.ok((await listItems("/routes")).some(({ id }) => id === route.id));
}

async function incompleteChannelShowsRequiredFields() {
  await clickButton(page, "Add a channel");
  await clickButton(page, "Slack");
  await clickButton(page, "Add");
  await page.getByText("“Bot token” is required.").waitFor();
  await clickButton(page, "Cancel");
}

async function renamedChannelReceivesRecovery() {
  await openedWebhook;
  await clickButton(listRow("desk"), "Edit");
  await typeInto(listRow("desk"), /^Name/, "help-desk");
  await clickButton(listRow("desk").locator("form").first(), "Save");
  await listRow("help-desk").waitFor();
  assert.deepEqual((await callApi("GET", `/routes/${route.id}`)).channels, ["help-desk"]);

  const resolvedWebhook = waitForWebhook("resolved");
  targetStatus = 200;
  await resolvedWebhook;
  assert.deepEqual(
    (await listItems(`/deliveries?channel=${channel.id}`)).map(({ kind }) => kind),
    ["resolved", "opened"],
  );
}

async function invitationShowsInviter() {
  const { invitation } = await callApi("POST", "/people", {
    email: "guest@example.com",
    role: "viewer",
  });
  const guestPage = await newPage();
  await guestPage.goto(`${BASE}/ui/join${new URL(invitation).hash}`);
  await guestPage.getByText(`${process.env.EMAIL} has invited you`).waitFor();
  await auditBothViewports(guestPage, "invitation");
}

await pickerPrefersExistingMonitor();
await unmatchedWindowShowsDurationAndWarning();
await cancelledConfirmationDeletesNothing();
await incompleteChannelShowsRequiredFields();
await renamedChannelReceivesRecovery();
await invitationShowsInviter();
await finishTest();
