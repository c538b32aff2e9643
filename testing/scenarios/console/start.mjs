// Tests the setup guide, from an empty installation to the first delivered alert. The user must
// need only a few clicks and no page reload. The monitor's target and the webhook have a private IP
// address, because that case requires the most steps.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import {
  BASE,
  expectedErrorStatuses,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  newPage,
} from "./browser.mjs";
import { startJsonServer } from "./monitor-form.mjs";
import {
  runOnAgentHost,
  setEgressAllowlist,
  startAgent,
  stopAgent,
  readSetupFile,
} from "./one-host.mjs";
import { callApi, listItems, clickButton } from "./steps.mjs";

const { EMAIL, PASSWORD } = process.env;
const MAX_ONBOARDING_CLICKS = 12;
const webhookEvents = new EventEmitter();
const webhookOrigin = await startJsonServer(({ body }) => ({
  heard: webhookEvents.emit("message", JSON.parse(body)),
}));
const waitForWebhook = async () =>
  (await once(webhookEvents, "message", { signal: AbortSignal.timeout(WAIT_OPTIONS.timeout) }))[0];
let isTargetDown = false;
const target = await startJsonServer(() => (isTargetDown ? undefined : {}));
const findSetupStep = (page, name) =>
  page.locator(".step", { has: page.getByRole("heading", { name }) });
const waitForCompletedStep = (page, name) =>
  page.locator(".step.ticked > h2", { hasText: name }).waitFor(WAIT_OPTIONS);

/** Clicks the field and then types. The test counts clicks, and a real user would need this one. */
async function clickAndType(page, label, text) {
  await page.getByLabel(label).click();
  await page.keyboard.insertText(text);
}

/** Clicks the first Copy button, and returns the clipboard's contents. */
async function copyToClipboard(scope) {
  await scope.getByRole("button", { name: "Copy", exact: true }).first().click();
  await scope.getByRole("button", { name: "Copied" }).waitFor();
  return scope.page().evaluate(() => globalThis.clipboard.readText());
}

async function wrongSetupCodeIsRejected() {
  expectedErrorStatuses.push("403");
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
  await clickButton(page, "Create account");
  await page.locator(".field.refused", { hasText: "Setup code" }).waitFor();
  await auditBothViewports(page, "start-0-code");
  await page.context().close();
}

async function registerFirstAccount(page) {
  await page.goto(await readSetupFile("address"));
  await page.getByText("Create the first account").waitFor();
  assert.equal(new URL(page.url()).hash, "");
  await clickAndType(page, "Email", EMAIL);
  await clickAndType(page, "Password", PASSWORD);
  await clickButton(page, "Create account");
  await page.getByText("Waiting for the local agent").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "start-1-waiting");
  await startAgent();
  await waitForCompletedStep(page, "Install an agent");
  await page.locator("nav").getByText("1 region").waitFor();
}

/**
 * The test's agent isn't packaged, so the console must start with other instructions. A user with a
 * package needs no click here.
 */
async function selectPackageInstructions(step) {
  await step.getByRole("button", { name: /^(Plain binary|Container)$/, pressed: true }).waitFor();
  await step.getByText("HYPERVERGE_EGRESS__ALLOW=127.0.0.1").waitFor();
  await step.getByRole("button", { name: "Package", pressed: false }).press("Enter");
}

async function addFirstMonitor(page) {
  await clickAndType(page, "Website or API", target);
  await clickButton(page, "Start monitoring");
  await page.getByText("127.0.0.1 is a private address").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "start-2-private-target");
  await selectPackageInstructions(findSetupStep(page, "Add a monitor"));
  await runOnAgentHost(await copyToClipboard(findSetupStep(page, "Add a monitor")));
  await clickButton(page, "Check now");
  await waitForCompletedStep(page, "Add a monitor");
}

async function sendTestNotification(page) {
  await clickAndType(page, "URL", webhookOrigin);
  await clickButton(page, "Add and send a test");
  await page.getByText("Notifications to private addresses are blocked").waitFor(WAIT_OPTIONS);
  assert.equal(await page.getByText("Setup complete").count(), 0);
  await auditBothViewports(page, "start-3-private-receiver");
  await selectPackageInstructions(findSetupStep(page, "Set up notifications"));
  await setEgressAllowlist(await copyToClipboard(findSetupStep(page, "Set up notifications")));
  const [message] = await Promise.all([waitForWebhook(), clickButton(page, "Resend test")]);
  assert.match(message.type, /test/);
  await page.getByText("Setup complete").waitFor();
  await auditBothViewports(page, "start-4-ready");
}

async function triggerAlert(page) {
  isTargetDown = true;
  const [{ id }] = await listItems("/monitors");
  // Trigger two checks now: one to detect the failure and one to confirm it. Waiting for scheduled
  // checks would be slower.
  const runCheck = () => callApi("POST", `/monitors/${id}/check`);
  const [alert] = await Promise.all([waitForWebhook(), runCheck().then(runCheck)]);
  assert.equal(alert.type, "incident.opened");
  await findSetupStep(page, "Add a monitor").locator(".badge.down").waitFor(WAIT_OPTIONS);
}

/** An open monitor form must list a newly created region, even if no monitor has changed. */
async function formShowsNewRegion(page) {
  await callApi("DELETE", `/monitors/${(await listItems("/monitors"))[0].id}`);
  await page.goto(`${BASE}/ui/monitors/new`);
  await page.getByRole("checkbox", { name: "local" }).waitFor();
  await callApi("POST", "/regions", { name: "office", private: true });
  await page.getByRole("checkbox", { name: "office", checked: false }).waitFor();
}

/**
 * The test needs a hostname that resolves to a private address. No real hostname does so reliably,
 * so the check result is mocked.
 */
async function privateHostnamePromptsForNetwork(page) {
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
  await clickButton(page, "Check from every region");
  await clickButton(page, "Package");
  for (const [typedText, displayedText] of [
    ["10.0.0.0/8", "10.0.0.0/8"],
    ["10.0.0.7; id", "ADDRESS"],
  ]) {
    await page.getByLabel("IP address or CIDR range").fill(typedText);
    await page.getByText(`sudo hyperverge-agent allow ${displayedText} &&`).waitFor();
  }
  await clickButton(page, "All-in-one");
  await page.getByText("HYPERVERGE_AGENT_EGRESS__ALLOW=ADDRESS").waitFor();
  await auditBothViewports(page, "start-5-private-name");
}

async function newMonitorIsNeverUpWithoutChecks(page) {
  await page.evaluate(() => {
    globalThis.contradictions = [];
    const recordContradiction = () => {
      const noChecksMessage =
        /No checks yet|not been checked yet|No checks in this period|first check pending/.exec(
          document.querySelector("main").textContent,
        );
      if (noChecksMessage && document.querySelector(".head .badge.up"))
        globalThis.contradictions.push(noChecksMessage[0]);
    };
    new MutationObserver(recordContradiction).observe(document.body, {
      subtree: true,
      childList: true,
      characterData: true,
    });
  });
  isTargetDown = false;
  await page.getByLabel("Target").fill(target);
  await clickButton(page, "Create monitor");
  await page.locator(".head .badge.up").waitFor(WAIT_OPTIONS);
  await page.getByRole("region", { name: "Checks" }).waitFor();
  await page.getByRole("heading", { name: "Timing breakdown in local" }).waitFor();
  assert.deepEqual(await page.evaluate(() => globalThis.contradictions), []);
  await auditBothViewports(page, "start-6-monitor");
}

async function installCommandCanBeCopied(page) {
  await page.getByRole("link", { name: "Regions", exact: true }).click();
  await clickButton(page, "Agents");
  await page.locator("input[list=regions]").fill("eu-west");
  const [tokenResponse] = await Promise.all([
    page.waitForResponse((response) => response.request().method() === "POST"),
    clickButton(page, "Generate install command"),
  ]);
  const { install_line, install_note } = await tokenResponse.json();
  assert.equal(await copyToClipboard(page.locator(".install")), install_line);
  await page.getByText(install_note).waitFor();
  await auditBothViewports(page, "start-7-line");
}

await wrongSetupCodeIsRejected();
const page = await newPage({ permissions: ["clipboard-read"] });
const interactionCounts = { clicks: 0, loads: 0 };
page.on("load", () => {
  interactionCounts.loads += 1;
});
await page.exposeFunction("countClick", () => {
  interactionCounts.clicks += 1;
});
await page.addInitScript(() => {
  addEventListener("pointerdown", () => globalThis.countClick());
  // New installations use plain HTTP, where the Clipboard API is unavailable. Simulate that.
  globalThis.clipboard = navigator.clipboard;
  delete Navigator.prototype.clipboard;
});
for (const runStep of [registerFirstAccount, addFirstMonitor, sendTestNotification, triggerAlert])
  await runStep(page);
assert.ok(
  interactionCounts.clicks > 0 &&
    interactionCounts.clicks <= MAX_ONBOARDING_CLICKS &&
    interactionCounts.loads === 1,
  JSON.stringify(interactionCounts),
);
for (const runStep of [
  formShowsNewRegion,
  privateHostnamePromptsForNetwork,
  newMonitorIsNeverUpWithoutChecks,
  installCommandCanBeCopied,
])
  await runStep(page);
await stopAgent();
await finishTest();
