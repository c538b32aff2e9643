// The shared parts do not mislead: a picker, a window's row, a question, a renamed channel and an invitation.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { BASE, WITHIN, finish, inspectBothSizes, newPage, open } from "./browser.mjs";
import { call, list, pick, press, type } from "./steps.mjs";

// One server is the monitor's target and the channel's receiver.
let status = 503;
const server = createServer(async (request, response) => {
  if (request.method === "POST") server.emit((await json(request)).type);
  response.writeHead(request.method === "POST" ? 200 : status).end();
});
await once(server.listen(0, "127.0.0.1"), "listening");
const url = `http://127.0.0.1:${server.address().port}/`;
const notified = (kind) =>
  once(server, `incident.${kind}`, { signal: AbortSignal.timeout(WITHIN.timeout) });

const channel = await call("POST", "/channels", {
  name: "desk",
  kind: "webhook",
  config: { url },
  default: false,
});
const route = await call("POST", "/routes", {
  name: "tickets",
  match: { labels: { team: "tickets" } },
  channels: ["desk"],
});
const opened = notified("opened");
await call("POST", "/monitors", {
  name: "tickets-api",
  target: url,
  interval: "1s",
  timeout: "1s",
  labels: { team: "tickets" },
});
const page = await open();
const line = (text) =>
  page.locator("li.channel", { has: page.getByText(text, { exact: true }) }).first();

async function pickerPrefersWhatExists() {
  await page.getByRole("link", { name: "tickets-api" }).first().waitFor(WITHIN);
  await page.getByRole("link", { name: "Maintenance" }).click();
  await pick(page, "Monitors", "tickets");
  await page.getByText("Matches 1 monitor: tickets-api.").waitFor();
}

async function monthlyWindowShowsItsLengthAndThatItCoversNothing() {
  const times = {
    starts_at: "2099-07-15T02:00:00Z",
    ends_at: "2099-07-15T03:30:00Z",
    repeats: { monthly: ["15"], time_zone: "UTC" },
  };
  await call("POST", "/maintenance-windows", {
    name: "Patching",
    matchers: { monitors: ["tickets"] },
    ...times,
  });
  await page.reload();
  for (const text of ["of each month, for 1h 30m", "currently has no effect"])
    await line("Patching").getByText(text).waitFor();
}

async function cancelledQuestionDeletesNothing() {
  await page.getByRole("link", { name: "Notifications" }).click();
  const question = page.getByRole("alertdialog", { name: "Delete the route tickets?" });
  await press(line("tickets"), "Delete");
  await inspectBothSizes(page, "question");
  // Outside a dialog, this key opens the form of a new monitor. Enter presses Cancel.
  for (const key of ["c", "Enter"]) await page.keyboard.press(key);
  await question.waitFor({ state: "detached" });
  await press(line("tickets"), "Delete");
  await question.press("Escape");
  await question.waitFor({ state: "detached" });
  assert.equal(await page.locator(":focus").innerText(), "Delete");
  assert.ok((await list("/routes")).some(({ id }) => id === route.id));
}

async function incompleteChannelNamesItsFields() {
  await press(page, "Add a channel");
  await press(page, "Slack");
  await press(page, "Add");
  await page.getByText("“Bot token” is required.").waitFor();
  await press(page, "Cancel");
}

async function renamedChannelGetsItsAllClear() {
  await opened;
  await press(line("desk"), "Edit");
  await type(line("desk"), /^Name/, "help-desk");
  await press(line("desk").locator("form").first(), "Save");
  await line("help-desk").waitFor();
  assert.deepEqual((await call("GET", `/routes/${route.id}`)).channels, ["help-desk"]);
  const resolved = notified("resolved");
  status = 200;
  await resolved;
  assert.deepEqual(
    (await list(`/deliveries?channel=${channel.id}`)).map(({ kind }) => kind),
    ["resolved", "opened"],
  );
}

async function invitationNamesTheInviter() {
  const { invitation } = await call("POST", "/people", {
    email: "guest@example.com",
    role: "viewer",
  });
  const guest = await newPage();
  await guest.goto(`${BASE}/ui/join${new URL(invitation).hash}`);
  await guest.getByText(`${process.env.EMAIL} has invited you`).waitFor();
  await inspectBothSizes(guest, "invitation");
}

await pickerPrefersWhatExists();
await monthlyWindowShowsItsLengthAndThatItCoversNothing();
await cancelledQuestionDeletesNothing();
await incompleteChannelNamesItsFields();
await renamedChannelGetsItsAllClear();
await invitationNamesTheInviter();
await finish();
