// From an empty one-host installation to a delivered alert, with few clicks and no reload.
// Target and receiver are on a private address, which is the longest way.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { BASE, REFUSALS, WITHIN, finish, inspectBothSizes, newPage } from "./browser.mjs";
import { serve } from "./monitor-form.mjs";
import { runOnAgentHost, setOnControlPlane, startAgent, stopAgent, written } from "./one-host.mjs";
import { call, list, press } from "./steps.mjs";

const { EMAIL, PASSWORD } = process.env;
const MOST_CLICKS = 12;
const receiver = new EventEmitter();
const webhook = await serve(({ body }) => ({ heard: receiver.emit("message", JSON.parse(body)) }));
const nextMessage = async () =>
  (await once(receiver, "message", { signal: AbortSignal.timeout(WITHIN.timeout) }))[0];
let isBroken = false;
const target = await serve(() => (isBroken ? undefined : {}));
const step = (page, name) => page.locator(".step", { has: page.getByRole("heading", { name }) });
const ticked = (page, name) => page.locator(".step.ticked > h2", { hasText: name }).waitFor(WITHIN);

/** Clicks into the field, as a person must. */
async function enter(page, label, text) {
  await page.getByLabel(label).click();
  await page.keyboard.insertText(text);
}

/** Presses the first Copy button, and returns what a paste would give. */
async function copied(within) {
  await within.getByRole("button", { name: "Copy", exact: true }).first().click();
  await within.getByRole("button", { name: "Copied" }).waitFor();
  return within.page().evaluate(() => globalThis.clipboard.readText());
}

async function wrongCodeIsAskedFor() {
  REFUSALS.push("403");
  const page = await newPage({ colorScheme: "dark" });
  await page.goto(`${BASE}/`);
  await page.getByLabel("Setup code").waitFor();
  await page.goto(`${BASE}/ui/#setup=wrong`);
  await page.waitForURL(`${BASE}/ui/`);
  await page.reload();
  await page.getByText("Create the first account").waitFor();
  assert.equal(await page.getByLabel("Setup code").count(), 0, "the code survives a reload");
  await page.getByLabel("Email").fill(EMAIL);
  await page.getByLabel("Password").fill(PASSWORD);
  await press(page, "Create account");
  await page.locator(".field.refused", { hasText: "Setup code" }).waitFor();
  await inspectBothSizes(page, "start-0-code");
  await page.context().close();
}

async function register(page) {
  await page.goto(await written("address"));
  await page.getByText("Create the first account").waitFor();
  assert.equal(new URL(page.url()).hash, "");
  await enter(page, "Email", EMAIL);
  await enter(page, "Password", PASSWORD);
  await press(page, "Create account");
  await page.getByText("Waiting for the local agent").waitFor(WITHIN);
  await inspectBothSizes(page, "start-1-waiting");
  await startAgent();
  await ticked(page, "Install an agent");
  await page.locator("nav").getByText("1 region").waitFor();
}

async function nameTarget(page) {
  await enter(page, "Website or API", target);
  await press(page, "Start monitoring");
  await page.getByText("127.0.0.1 is a private address").waitFor(WITHIN);
  await inspectBothSizes(page, "start-2-private-target");
  await runOnAgentHost(await copied(step(page, "Add a monitor")));
  await press(page, "Check now");
  await ticked(page, "Add a monitor");
}

async function getTestMessage(page) {
  await enter(page, "URL", webhook);
  await press(page, "Add and send a test");
  await page.getByText("Notifications to private addresses are blocked").waitFor(WITHIN);
  assert.equal(await page.getByText("Setup complete").count(), 0);
  await inspectBothSizes(page, "start-3-private-receiver");
  await setOnControlPlane(await copied(step(page, "Set up notifications")));
  const [message] = await Promise.all([nextMessage(), press(page, "Resend test")]);
  assert.match(message.type, /test/);
  await page.getByText("Setup complete").waitFor();
  await inspectBothSizes(page, "start-4-ready");
}

async function getAlert(page) {
  isBroken = true;
  const [{ id }] = await list("/monitors");
  // In place of the wait for a regular check and its confirmation.
  const check = () => call("POST", `/monitors/${id}/check`);
  const [alert] = await Promise.all([nextMessage(), check().then(check)]);
  assert.equal(alert.type, "incident.opened");
  await step(page, "Add a monitor").locator(".badge.down").waitFor(WITHIN);
}

/** No monitor changes here, so only the list of regions tells the form. */
async function formShowsNewRegion(page) {
  await call("DELETE", `/monitors/${(await list("/monitors"))[0].id}`);
  await page.goto(`${BASE}/ui/monitors/new`);
  await page.getByRole("checkbox", { name: "local" }).waitFor();
  await call("POST", "/regions", { name: "office", private: true });
  await page.getByRole("checkbox", { name: "office", checked: false }).waitFor();
}

/** No test can count on a private name, so the answer is made up here. */
async function privateNameAsksForItsNetwork(page) {
  const message =
    "db.internal resolves to an address that this agent's host does not allow ([egress])";
  const items = [
    {
      region: "local",
      outcome: "policy",
      reason: "policy_address",
      message,
      blocked_destination: "db.internal",
      phases: {},
    },
  ];
  await page.route(
    /\/checks\?/,
    (route) =>
      route.fulfill({ body: `${JSON.stringify({ verdict: "unknown", items, missing: [] })}\n` }),
    { times: 1 },
  );
  await press(page, "Check from every region");
  for (const [typed, shown] of [
    ["10.0.0.0/8", "10.0.0.0/8"],
    ["10.0.0.7; id", "ADDRESS"],
  ]) {
    await page.getByLabel("IP address or CIDR range").fill(typed);
    await page.getByText(`sudo hyperverge-agent allow ${shown} &&`).waitFor();
  }
  await page.getByText("In a container").click();
  await inspectBothSizes(page, "start-5-private-name");
}

async function newMonitorIsNeverUpWithoutChecks(page) {
  await page.evaluate(() => {
    globalThis.contradictions = [];
    const look = () => {
      const denial =
        /No checks yet|not been checked yet|No checks in this period|first check pending/.exec(
          document.querySelector("main").textContent,
        );
      if (denial && document.querySelector(".head .badge.up"))
        globalThis.contradictions.push(denial[0]);
    };
    new MutationObserver(look).observe(document.body, {
      subtree: true,
      childList: true,
      characterData: true,
    });
  });
  isBroken = false;
  await page.getByLabel("Target").fill(target);
  await press(page, "Create monitor");
  await page.locator(".head .badge.up").waitFor(WITHIN);
  await page.getByRole("region", { name: "Checks" }).waitFor();
  await page.getByRole("heading", { name: "Timing breakdown in local" }).waitFor();
  assert.deepEqual(await page.evaluate(() => globalThis.contradictions), []);
  await inspectBothSizes(page, "start-6-monitor");
}

async function lineAddsRegion(page) {
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await press(page, "Agents");
  await page.locator("input[list=regions]").fill("eu-west");
  const [answer] = await Promise.all([
    page.waitForResponse((response) => response.request().method() === "POST"),
    press(page, "Generate install command"),
  ]);
  const { install_line, install_note } = await answer.json();
  assert.equal(await copied(page.locator(".install")), install_line);
  await page.getByText(install_note).waitFor();
  await inspectBothSizes(page, "start-7-line");
}

await wrongCodeIsAskedFor();
const page = await newPage({ permissions: ["clipboard-read"] });
const count = { clicks: 0, loads: 0 };
page.on("load", () => {
  count.loads += 1;
});
await page.exposeFunction("countClick", () => {
  count.clicks += 1;
});
await page.addInitScript(() => {
  addEventListener("pointerdown", () => globalThis.countClick());
  // A new installation has plain HTTP, where pages get no clipboard.
  globalThis.clipboard = navigator.clipboard;
  delete Navigator.prototype.clipboard;
});
for (const act of [register, nameTarget, getTestMessage, getAlert]) await act(page);
assert.ok(
  count.clicks > 0 && count.clicks <= MOST_CLICKS && count.loads === 1,
  JSON.stringify(count),
);
for (const act of [
  formShowsNewRegion,
  privateNameAsksForItsNetwork,
  newMonitorIsNeverUpWithoutChecks,
  lineAddsRegion,
])
  await act(page);
await stopAgent();
await finish();
