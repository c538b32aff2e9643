// On a phone: from the link in a notification to an acknowledged and silenced incident in three taps, and back.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { NARROW, WITHIN, finish, inspect, inspectBothSizes, open } from "./browser.mjs";
import { call, list, pressAndAgree } from "./steps.mjs";

const messages = new EventEmitter();
const next = async (type) =>
  (await once(messages, type, { signal: AbortSignal.timeout(WITHIN.timeout) }))[0];
let status = 200;
// The target, and the receiver of the webhooks.
const server = createServer(async (request, response) => {
  if (request.method === "POST") {
    const message = await json(request);
    messages.emit(message.type, message);
  }
  response.writeHead(request.method === "POST" ? 200 : status).end();
}).listen(0, "127.0.0.1");
await once(server, "listening");
const url = `http://127.0.0.1:${server.address().port}/`;

for (const name of ["pager", "manager"])
  await call("POST", "/channels", { name, kind: "webhook", config: { url }, default: false });
await call("POST", "/routes", {
  name: "tills",
  match: { labels: { team: "tills" } },
  channels: ["pager"],
  escalate: [{ after: "30m", channels: ["manager"] }],
});
const policy = { flap: { changes: 2, within: "30m", settle: "10m" } };
await call("POST", "/monitors", {
  name: "till",
  target: url,
  interval: "1s",
  timeout: "1s",
  labels: { team: "tills" },
  policy,
});
const opened = next("incident.opened");
status = 503;
const signedIn = await open({ viewport: NARROW, hasTouch: true, isMobile: true });
const { incident_url: link } = (await opened).data;
const incident = `/incidents/${link.split("#incident-")[1]}`;

// Another tab stands for the app that shows the notification.
const page = await signedIn.context().newPage();
await signedIn.close();
await page.setContent(`<a href="${link}">till is down</a>`);

/** Taps without scrolling, so the button must be on the first screen, and nothing may cover it. */
async function tap(name) {
  const button = page.getByRole("button", { name, exact: true });
  await button.waitFor(WITHIN);
  const { x, y, width, height } = await button.boundingBox();
  assert.ok(height >= 44 && y + height < NARROW.height, `${name} is ${height} px high at ${y}`);
  await page.touchscreen.tap(x + width / 2, y + height / 2);
}
const shows = (text) => page.locator("main").getByText(text).first().waitFor(WITHIN);

await page.getByRole("link").tap();
await shows(/manager in (29|30)m/);
await tap("Acknowledge");
await shows(`Acknowledged by ${process.env.EMAIL}`);
await tap("Silence for 1h");
await shows("Silenced until");
assert.equal((await call("GET", incident)).state, "acknowledged");
const [silence] = (await list("/silences?active=true")).filter((one) =>
  incident.endsWith(one.incident_id),
);
assert.equal(
  Math.round((Date.parse(silence.ends_at) - Date.parse(silence.starts_at)) / 60_000),
  60,
);
await inspect(page, "on-call-silenced");

await pressAndAgree(page, "Unacknowledge");
await shows(/manager in 1h (29|30)m/);
await tap("End silence");
await shows(/manager in (29|30)m/);
await shows(`Unacknowledged by ${process.env.EMAIL}`);

status = 200;
await shows("Recovered. Resolves automatically");
await inspectBothSizes(page, "on-call-flapping");
const resolved = next("incident.resolved");
await pressAndAgree(page, "Resolve now");
assert.equal((await resolved).data.incident_url, link);
await page.locator(".head .badge", { hasText: "Resolved" }).waitFor(WITHIN);
const actions = (await list("/audit-log?kind=incident")).map((entry) => entry.action);
assert.deepEqual(actions, ["resolved", "unacknowledged", "acknowledged"]);
await finish();
