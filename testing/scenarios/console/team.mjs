// Browser tests for notification channels, routes, regions and bulk monitor edits.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { gzipSync } from "node:zlib";
import {
  BASE,
  finishTest,
  auditBothViewports,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";
import {
  callApi,
  listItems,
  pickOption,
  clickButton,
  clickAndConfirm,
  typeInto,
  typeExamples,
} from "./steps.mjs";

const receivedPaths = [];
const receiver = createServer((request, response) => {
  receivedPaths.push(request.url);
  response.end("ok");
});
await new Promise((resolve) => receiver.listen(0, "127.0.0.1", resolve));
const RECEIVER_URL = `http://127.0.0.1:${receiver.address().port}`;
const listRow = (page, name) =>
  page.locator("li.channel", { has: page.getByText(name, { exact: true }) });

async function submitAndWaitForClose(form, button, click = clickButton) {
  await click(form, button);
  await form.waitFor({ state: "detached" });
}

async function initialBundleIsSmall(page) {
  await page.getByRole("link", { name: "shop" }).first().waitFor();
  const scripts = await page.evaluate(() =>
    performance
      .getEntriesByType("resource")
      .map(({ name }) => name)
      .filter((name) => name.endsWith(".js")),
  );
  let gzippedBytes = 0;
  for (const url of new Set(scripts))
    gzippedBytes += gzipSync(await (await fetch(url)).arrayBuffer()).length;
  assert.ok(
    gzippedBytes > 0 && gzippedBytes <= 100_000,
    `the first page loads ${gzippedBytes} bytes of compressed script`,
  );
}

/**
 * Validates the example settings of each channel type with the preview endpoint. That endpoint
 * doesn't store the channel or contact the example address.
 */
async function channelExamplesAreAccepted(page) {
  await clickButton(page, "Add a channel");
  const form = page.locator("main form");
  for (const kind of await form.getByRole("group", { name: "Type" }).getByRole("button").all()) {
    await kind.click();
    await typeExamples(form);
    await form.getByLabel(/^Name/).fill("");
    const pendingResponse = page.waitForResponse(
      (response) => response.request().method() === "POST",
    );
    await clickButton(form, "Add");
    const response = await pendingResponse;
    assert.deepEqual(
      (await response.json()).errors.map(({ field }) => field),
      ["name"],
      await response.text(),
    );
    const requestBody = response.request().postDataJSON();
    await callApi("POST", "/channels/preview", {
      kind: requestBody.kind,
      config: requestBody.config,
    });
  }
  await clickButton(form, "Cancel");
}

async function editChannelDestination(page) {
  const channel = listRow(page, "on-call");
  const form = channel.locator("form").first();
  for (const [label, text, path] of [
    ["Remind every", "15m", "/on-call"],
    ["URL", `${RECEIVER_URL}/moved`, "/moved"],
  ]) {
    await page.reload();
    await clickButton(channel, "Edit");
    await typeInto(form, label, text);
    assert.equal(await form.getByLabel("URL").getAttribute("type"), "password");
    if (label === "URL") await auditBothViewports(page, "channel-form");
    await submitAndWaitForClose(form, "Save");
    await clickButton(channel, "Send a test");
    await channel.getByText("test delivered").waitFor();
    assert.equal(receivedPaths.at(-1), path);
  }
}

async function channelOptionsAreSaved(page) {
  const channel = listRow(page, "on-call");
  await clickButton(channel, "Edit");
  await channel.getByLabel("Send recovery notifications").uncheck();
  await channel.getByLabel("Include a response excerpt").check();
  await submitAndWaitForClose(channel.locator("form").first(), "Save");
  const { send_resolved, include_response } = (await listItems("/channels")).find(
    ({ name }) => name === "on-call",
  );
  assert.deepEqual([send_resolved, include_response], [false, true]);
}

async function savingUnchangedChannelKeepsFields(page) {
  const configs = {
    custom: {
      url: `${RECEIVER_URL}/own`,
      method: "PUT",
      headers: { "X-Key": "a:b" },
      body: { text: "{{headline}}", tags: [1] },
      resolved_body: { over: true },
    },
    twilio: {
      url: RECEIVER_URL,
      account_sid: "AC1",
      api_key: "SK1",
      token: "abc",
      from: "+15550100000",
      to: ["+15550100001", "+15550100002"],
      call: true,
    },
  };
  for (const [kind, config] of Object.entries(configs)) {
    const { id } = await callApi("POST", "/channels", {
      name: kind,
      kind,
      config,
      enabled: false,
      default: false,
      send_resolved: false,
      include_response: true,
      time_zone: "Asia/Tokyo",
    });
    const fetchChannel = async () => ({
      ...(await callApi("GET", `/channels/${id}`)),
      revision: 0,
    });
    const originalChannel = await fetchChannel();
    await page.reload();
    await clickButton(listRow(page, kind), "Edit");
    await submitAndWaitForClose(listRow(page, kind).locator("form").first(), "Save");
    assert.deepEqual(await fetchChannel(), originalChannel);
  }
}

async function createRoute(page) {
  await clickButton(page, "Add a route");
  const form = page.locator("main form");
  await pickOption(form, "Notify", "On Call");
  await pickOption(form, "Labels", "team = web, team:core");
  await form.getByText("Remove team:web first.").waitFor();
  await form.getByText("Matches 2 monitors: blog, shop.").waitFor();

  await form.getByLabel("critical").check();
  await clickButton(form, "Add a step");
  await pickOption(form, "Also notify", "mana");
  await clickButton(form, "Add a period");
  await form.getByLabel("Time zone").clear();
  await typeExamples(form);
  await clickButton(form, "Create route");
  await form.locator(".picker.refused input:focus").clear();
  assert.deepEqual(await listItems("/routes"), [], "a label that was not taken stops the form");

  await form.getByRole("combobox", { name: "Labels" }).click();
  await auditBothViewports(page, "route-form");
  await submitAndWaitForClose(form, "Create route");
  const [route] = await listItems("/routes");
  assert.deepEqual(
    [route.channels, route.match.labels, route.match.severity],
    [["on-call"], { team: "web" }, ["critical"]],
  );
  assert.deepEqual(route.escalate, [{ after: "15m", channels: ["managers"] }]);
  assert.equal(route.hours[0].time_zone, "Europe/Berlin");
}

async function editRoute(page) {
  const form = listRow(page, "payments").locator("form");
  await clickButton(listRow(page, "payments"), "Edit");
  await clickButton(form, "Remove period 1");
  await typeInto(form, "After", "1 hour");
  await typeInto(form, /^Name/, "?");
  await page.setViewportSize({ width: 390, height: 500 });
  for (const attempt of ["first", "second"]) {
    await clickButton(form, "Save");
    const { y } = await form.locator(".refused:focus-within .rule").boundingBox();
    assert.ok(y > 0 && y < 440, `the error is in sight the ${attempt} time`);
  }

  await typeInto(form, /^Name/, "payments");
  await submitAndWaitForClose(form, "Save");
  await listRow(page, "payments").getByText("after 1h: managers").waitFor();
  await page.getByText("Who would be notified?").click();
  await pickOption(page, "Monitor", "shop");
  await clickButton(page, "Test routing");
  await page.getByText("payments matches: on-call; after 1h: managers").waitFor();
  await auditBothViewports(page, "route-test");
}

async function addAndDeleteRegion(page) {
  await page.goto(`${BASE}/ui/regions?view=agents`);
  await page.locator("input[list=regions]").pressSequentially("office");
  await clickButton(page, "Add region without an agent");
  await page.getByText("Edit office").click();
  await clickButton(page, "Generate install command");
  await page.getByText("1 active enrolment token").click();
  await clickAndConfirm(page.locator("details", { hasText: "active enrolment token" }), "Revoke");
  await page.getByText("1 active enrolment token").waitFor({ state: "detached" });
  await auditBothViewports(page, "region-form");
  await submitAndWaitForClose(
    page.locator("details", { hasText: "Edit office" }),
    "Delete region",
    clickAndConfirm,
  );
}

async function bulkEditMonitors(page) {
  await page.goto(`${BASE}/ui/`);
  for (const name of ["shop", "blog"]) await page.getByRole("checkbox", { name }).check();
  const toolbar = page.getByRole("group", { name: "Selected monitors" });
  const submit = async () => {
    await clickButton(toolbar, "Update 2 monitors");
    await clickButton(page.getByRole("alertdialog"), "Update");
    await toolbar.locator("form").waitFor({ state: "detached" });
  };
  for (const [tab, label, text] of [
    ["Regions", "Check from", "eu-west"],
    ["Channels", "Notify", "managers, on-call"],
    ["Labels", "Remove labels", "team"],
  ]) {
    await clickButton(toolbar, "Edit…");
    await clickButton(toolbar, tab);
    await pickOption(toolbar, label, text);
    if (tab === "Channels") await auditBothViewports(page, "bulk");
    await submit();
  }

  await clickButton(toolbar, "Edit…");
  await clickButton(toolbar, "Interval");
  await typeExamples(toolbar);
  await submit();
  const { regions, notify, interval, labels = {} } = await callApi("GET", "/monitors/blog");
  assert.notEqual(interval, "5m");
  assert.deepEqual([regions, notify, labels], [["eu-west"], ["managers", "on-call"], {}]);

  await submitAndWaitForClose(toolbar, "Delete", clickAndConfirm);
  assert.deepEqual(
    (await listItems("/monitors")).map(({ name }) => name),
    ["db"],
  );
}

async function viewerSeesNoWriteActions(ownerPage) {
  const page = await inviteAndSignIn(ownerPage, "viewer");
  const writeActionLabels =
    /^(Add|New|Edit|Change|Delete|Import|Clone|Pause|Resume|Silence|Send|Disable|Drain|Revoke|Check from|Run traceroute|Generate install command|Write|Plan)\b/;
  const { id } = await callApi("GET", "/monitors/shop");
  for (const path of [
    "/notifications",
    "/",
    `/monitors/${id}`,
    "/regions?view=agents",
    "/maintenance",
    "/status-pages",
  ]) {
    await page.goto(`${BASE}/ui${path}`, { waitUntil: "networkidle" });
    await page.getByRole("heading", { level: 1 }).waitFor();
    const controls = await page.locator("main :is(button, a.button, summary)").allInnerTexts();
    assert.deepEqual(
      controls.filter((text) => writeActionLabels.test(text)),
      [],
      `controls of a viewer at ${path}`,
    );
  }
  await page.context().close();
}

for (const name of ["on-call", "managers"])
  await callApi("POST", "/channels", {
    name,
    kind: "slack_webhook",
    config: { url: `${RECEIVER_URL}/${name}` },
  });
for (const [name, team] of [
  ["shop", "web"],
  ["blog", "web"],
  ["db", "core"],
]) {
  await callApi("POST", "/monitors", {
    name,
    kind: "http",
    target: process.env.TARGET,
    interval: "5m",
    labels: { team },
  });
}

const page = await signInAsOwner();
await initialBundleIsSmall(page);
await page.getByRole("link", { name: "Notifications" }).click();
await channelExamplesAreAccepted(page);
await editChannelDestination(page);
await channelOptionsAreSaved(page);
await savingUnchangedChannelKeepsFields(page);
await createRoute(page);
await editRoute(page);
await viewerSeesNoWriteActions(page);
await page.goto(`${BASE}/ui/notifications`);
await submitAndWaitForClose(listRow(page, "payments"), "Delete", clickAndConfirm);
assert.deepEqual(await listItems("/routes"), []);

await addAndDeleteRegion(page);
await bulkEditMonitors(page);
await finishTest();
