// Tests a freshly installed package, from opening the setup URL to receiving the first alert.
// Run by `make campaign NAME=manual`.
//
// The monitor's target and the webhook have a private IP address, which is blocked by default. The
// test therefore also runs the allowlist commands that the console suggests.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { WAIT_OPTIONS, finishTest, newPage } from "./browser.mjs";

const { ADDRESS, CONTAINER, GATEWAY, EMAIL, PASSWORD } = process.env;
const ALERT_TIMEOUT_MS = 180_000;
const webhookEvents = new EventEmitter();
const waitForWebhook = (type) =>
  once(webhookEvents, type, { signal: AbortSignal.timeout(ALERT_TIMEOUT_MS) });
const runInContainer = (commands) =>
  execFileSync("podman", ["exec", CONTAINER, "sh", "-ec", commands]);
let targetStatus = 200;
const server = createServer(async (request, response) => {
  if (request.method === "POST") webhookEvents.emit((await json(request)).type);
  response.writeHead(request.method === "POST" ? 200 : targetStatus).end();
})
  .listen(0, GATEWAY)
  .unref();
await once(server, "listening");
const url = `http://${GATEWAY}:${server.address().port}/`;

const page = await newPage({ ignoreHTTPSErrors: true });
const clickButton = (name) => page.getByRole("button", { name, exact: true }).click();
const findSetupStep = (name) => page.locator(".step", { has: page.getByRole("heading", { name }) });
const waitForCompletedStep = (name) =>
  page.locator(".step.ticked > h2", { hasText: name }).waitFor(WAIT_OPTIONS);
const readSuggestedCommand = (name) =>
  findSetupStep(name).locator(".allow pre").first().innerText(WAIT_OPTIONS);

await page.goto(ADDRESS);
await page.getByLabel("Email").fill(EMAIL);
await page.getByLabel("Password").fill(PASSWORD);
await clickButton("Create account");
await waitForCompletedStep("Install an agent");

await page.getByLabel("Website or API").fill(url);
await clickButton("Start monitoring");
runInContainer(await readSuggestedCommand("Add a monitor"));
await clickButton("Check now");
await waitForCompletedStep("Add a monitor");

await page.getByLabel("URL").fill(`${url}hook`);
await clickButton("Add and send a test");
runInContainer(
  `sed -i '/^.egress/,/^$/ s|^#allow = .*|${await readSuggestedCommand("Set up notifications")}|' /etc/hyperverge/control-plane.toml; systemctl reload hyperverge-control-plane`,
);
await clickButton("Resend test");
await page.getByText("Setup complete").waitFor(WAIT_OPTIONS);

targetStatus = 500;
assert.ok(await waitForWebhook("incident.opened"));
await finishTest();
