// A team sets up channels, a route and regions, key by key, and changes many monitors. The API says what was stored.
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { gzipSync } from "node:zlib";
import { BASE, finish, inspectBothSizes, open, openAs } from "./browser.mjs";
import { call, list, pick, press, pressAndAgree, type, typeExamples } from "./steps.mjs";

const received = [];
const receiver = createServer((request, response) => {
  received.push(request.url);
  response.end("ok");
});
await new Promise((listening) => receiver.listen(0, "127.0.0.1", listening));
const RECEIVER = `http://127.0.0.1:${receiver.address().port}`;
const line = (page, name) =>
  page.locator("li.channel", { has: page.getByText(name, { exact: true }) });

async function submit(form, button, act = press) {
  await act(form, button);
  await form.waitFor({ state: "detached" });
}

async function firstPageIsSmall(page) {
  await page.getByRole("link", { name: "shop" }).first().waitFor();
  const scripts = await page.evaluate(() =>
    performance
      .getEntriesByType("resource")
      .map(({ name }) => name)
      .filter((name) => name.endsWith(".js")),
  );
  let bytes = 0;
  for (const url of new Set(scripts))
    bytes += gzipSync(await (await fetch(url)).arrayBuffer()).length;
  assert.ok(
    bytes > 0 && bytes <= 100_000,
    `the first page loads ${bytes} bytes of compressed script`,
  );
}

/** A preview judges the settings and sends nothing, so no example is ever stored or called. */
async function channelExamplesAreAccepted(page) {
  await press(page, "Add a channel");
  const form = page.locator("main form");
  for (const kind of await form.getByRole("group", { name: "Type" }).getByRole("button").all()) {
    await kind.click();
    await typeExamples(form);
    await form.getByLabel(/^Name/).fill("");
    const answered = page.waitForResponse((response) => response.request().method() === "POST");
    await press(form, "Add");
    const response = await answered;
    assert.deepEqual(
      (await response.json()).errors.map(({ field }) => field),
      ["name"],
      await response.text(),
    );
    const sent = response.request().postDataJSON();
    await call("POST", "/channels/preview", { kind: sent.kind, config: sent.config });
  }
  await press(form, "Cancel");
}

async function changeDestination(page) {
  const channel = line(page, "on-call");
  const form = channel.locator("form").first();
  for (const [label, text, path] of [
    ["Remind every", "15m", "/on-call"],
    ["URL", `${RECEIVER}/moved`, "/moved"],
  ]) {
    await page.reload();
    await press(channel, "Edit");
    await type(form, label, text);
    assert.equal(await form.getByLabel("URL").getAttribute("type"), "password");
    if (label === "URL") await inspectBothSizes(page, "channel-form");
    await submit(form, "Save");
    await press(channel, "Send a test");
    await channel.getByText("test delivered").waitFor();
    assert.equal(received.at(-1), path);
  }
}

async function channelOptionsAreSaved(page) {
  const channel = line(page, "on-call");
  await press(channel, "Edit");
  await channel.getByLabel("Send recovery notifications").uncheck();
  await channel.getByLabel("Include a response excerpt").check();
  await submit(channel.locator("form").first(), "Save");
  const { send_resolved, include_response } = (await list("/channels")).find(
    ({ name }) => name === "on-call",
  );
  assert.deepEqual([send_resolved, include_response], [false, true]);
}

async function unchangedChannelsStay(page) {
  const configs = {
    custom: {
      url: `${RECEIVER}/own`,
      method: "PUT",
      headers: { "X-Key": "a:b" },
      body: { text: "{{headline}}", tags: [1] },
      resolved_body: { over: true },
    },
    twilio: {
      url: RECEIVER,
      account_sid: "AC1",
      api_key: "SK1",
      token: "abc",
      from: "+15550100000",
      to: ["+15550100001", "+15550100002"],
      call: true,
    },
  };
  for (const [kind, config] of Object.entries(configs)) {
    const { id } = await call("POST", "/channels", {
      name: kind,
      kind,
      config,
      enabled: false,
      default: false,
      send_resolved: false,
      include_response: true,
      time_zone: "Asia/Tokyo",
    });
    const stored = async () => ({ ...(await call("GET", `/channels/${id}`)), revision: 0 });
    const before = await stored();
    await page.reload();
    await press(line(page, kind), "Edit");
    await submit(line(page, kind).locator("form").first(), "Save");
    assert.deepEqual(await stored(), before);
  }
}

async function createRoute(page) {
  await press(page, "Add a route");
  const form = page.locator("main form");
  await pick(form, "Notify", "On Call");
  await pick(form, "Labels", "team = web, team:core");
  await form.getByText("Remove team:web first.").waitFor();
  await form.getByText("Matches 2 monitors: blog, shop.").waitFor();
  await form.getByLabel("critical").check();
  await press(form, "Add a step");
  await pick(form, "Also notify", "mana");
  await press(form, "Add a period");
  await form.getByLabel("Time zone").clear();
  await typeExamples(form);
  await press(form, "Create route");
  await form.locator(".picker.refused input:focus").clear();
  assert.deepEqual(await list("/routes"), [], "a label that was not taken stops the form");
  await form.getByRole("combobox", { name: "Labels" }).click();
  await inspectBothSizes(page, "route-form");
  await submit(form, "Create route");
  const [route] = await list("/routes");
  assert.deepEqual(
    [route.channels, route.match.labels, route.match.severity],
    [["on-call"], { team: "web" }, ["critical"]],
  );
  assert.deepEqual(route.escalate, [{ after: "15m", channels: ["managers"] }]);
  assert.equal(route.hours[0].time_zone, "Europe/Berlin");
}

async function changeRoute(page) {
  const form = line(page, "payments").locator("form");
  await press(line(page, "payments"), "Edit");
  await press(form, "Remove period 1");
  await type(form, "After", "1 hour");
  await type(form, /^Name/, "?");
  await page.setViewportSize({ width: 390, height: 500 });
  for (const attempt of ["first", "second"]) {
    await press(form, "Save");
    const { y } = await form.locator(".refused:focus-within .rule").boundingBox();
    assert.ok(y > 0 && y < 440, `the error is in sight the ${attempt} time`);
  }
  await type(form, /^Name/, "payments");
  await submit(form, "Save");
  await line(page, "payments").getByText("after 1h: managers").waitFor();
  await page.getByText("Who would be notified?").click();
  await pick(page, "Monitor", "shop");
  await press(page, "Test routing");
  await page.getByText("payments matches: on-call; after 1h: managers").waitFor();
  await inspectBothSizes(page, "route-test");
}

async function addAndRetireRegion(page) {
  await page.goto(`${BASE}/ui/regions?view=agents`);
  await page.locator("input[list=regions]").pressSequentially("office");
  await press(page, "Add region without an agent");
  await page.getByText("Edit office").click();
  await press(page, "Generate install command");
  await page.getByText("1 active enrolment token").click();
  await pressAndAgree(page.locator("details", { hasText: "active enrolment token" }), "Revoke");
  await page.getByText("1 active enrolment token").waitFor({ state: "detached" });
  await inspectBothSizes(page, "region-form");
  await submit(page.locator("details", { hasText: "Edit office" }), "Delete region", pressAndAgree);
}

async function changeMany(page) {
  await page.goto(`${BASE}/ui/`);
  for (const name of ["shop", "blog"]) await page.getByRole("checkbox", { name }).check();
  const bar = page.getByRole("group", { name: "Selected monitors" });
  for (const [part, label, text] of [
    ["Regions", "Check from", "eu-west"],
    ["Channels", "Notify", "managers, on-call"],
    ["Labels", "Remove labels", "team"],
  ]) {
    await press(bar, "Edit…");
    await press(bar, part);
    await pick(bar, label, text);
    if (part === "Channels") await inspectBothSizes(page, "bulk");
    await submit(bar.locator("form"), "Update 2 monitors");
  }
  await press(bar, "Edit…");
  await press(bar, "Interval");
  await typeExamples(bar);
  await submit(bar.locator("form"), "Update 2 monitors");
  const { regions, notify, labels = {} } = await call("GET", "/monitors/blog");
  assert.deepEqual([regions, notify, labels], [["eu-west"], ["managers", "on-call"], {}]);
  await submit(bar, "Delete", pressAndAgree);
  assert.deepEqual(
    (await list("/monitors")).map(({ name }) => name),
    ["db"],
  );
}

async function viewerSeesNoChange(owner) {
  const page = await openAs(owner, "viewer");
  const changes =
    /^(Add|New|Edit|Change|Delete|Import|Clone|Pause|Resume|Silence|Send|Disable|Drain|Revoke|Check from|Run traceroute|Generate install command|Write|Plan)\b/;
  const { id } = await call("GET", "/monitors/shop");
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
      controls.filter((text) => changes.test(text)),
      [],
      `controls of a viewer at ${path}`,
    );
  }
  await page.context().close();
}

for (const name of ["on-call", "managers"])
  await call("POST", "/channels", {
    name,
    kind: "slack_webhook",
    config: { url: `${RECEIVER}/${name}` },
  });
for (const [name, team] of [
  ["shop", "web"],
  ["blog", "web"],
  ["db", "core"],
]) {
  await call("POST", "/monitors", {
    name,
    kind: "http",
    target: process.env.TARGET,
    labels: { team },
  });
}
const page = await open();
await firstPageIsSmall(page);
await page.getByRole("link", { name: "Notifications" }).click();
await channelExamplesAreAccepted(page);
await changeDestination(page);
await channelOptionsAreSaved(page);
await unchangedChannelsStay(page);
await createRoute(page);
await changeRoute(page);
await viewerSeesNoChange(page);
await page.goto(`${BASE}/ui/notifications`);
await submit(line(page, "payments"), "Delete", pressAndAgree);
assert.deepEqual(await list("/routes"), []);
await addAndRetireRegion(page);
await changeMany(page);
await finish();
