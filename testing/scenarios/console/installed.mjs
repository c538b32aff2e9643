// From the address that a package has printed to the first alert. `make campaign NAME=manual` runs it.
// Target and receiver have a private address, so it also runs the lines that the console shows on that host.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { WITHIN, finish, newPage } from "./browser.mjs";

const { ADDRESS, CONTAINER, GATEWAY, EMAIL, PASSWORD } = process.env;
const ALERT_WITHIN = 180_000;
const messages = new EventEmitter();
const next = (type) => once(messages, type, { signal: AbortSignal.timeout(ALERT_WITHIN) });
const onHost = (commands) => execFileSync("podman", ["exec", CONTAINER, "sh", "-ec", commands]);
let status = 200;
const server = createServer(async (request, response) => {
  if (request.method === "POST") messages.emit((await json(request)).type);
  response.writeHead(request.method === "POST" ? 200 : status).end();
})
  .listen(0, GATEWAY)
  .unref();
await once(server, "listening");
const url = `http://${GATEWAY}:${server.address().port}/`;

const page = await newPage();
const press = (name) => page.getByRole("button", { name, exact: true }).click();
const step = (name) => page.locator(".step", { has: page.getByRole("heading", { name }) });
const ticked = (name) => page.locator(".step.ticked > h2", { hasText: name }).waitFor(WITHIN);
const shownLine = (name) => step(name).locator(".allow pre").first().innerText(WITHIN);

await page.goto(ADDRESS);
await page.getByLabel("Email").fill(EMAIL);
await page.getByLabel("Password").fill(PASSWORD);
await press("Create account");
await ticked("Install an agent");
await page.getByLabel("Website or API").fill(url);
await press("Start monitoring");
onHost(await shownLine("Add a monitor"));
await press("Check now");
await ticked("Add a monitor");
await page.getByLabel("URL").fill(`${url}hook`);
await press("Add and send a test");
onHost(
  `sed -i '/^.egress/,/^$/ s|^#allow = .*|${await shownLine("Set up notifications")}|' /etc/hyperverge/control-plane.toml; systemctl reload hyperverge-control-plane`,
);
await press("Resend test");
await page.getByText("Setup complete").waitFor(WITHIN);
status = 500;
assert.ok(await next("incident.opened"));
await finish();
