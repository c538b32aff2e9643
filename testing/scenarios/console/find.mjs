// Ctrl K leads to each kind of resource, and to pages by the words that people type.
import assert from "node:assert/strict";
import { BASE, REFUSALS, WITHIN, finish, inspectBothSizes, open, openAs } from "./browser.mjs";
import { call } from "./steps.mjs";

/** The API lists this many at once. */
const PAGE_SIZE = 200;
const ends_at = new Date(Date.now() + 3_600_000).toISOString();
const matchers = { monitors: ["orders"] };

const monitor = await call("POST", "/monitors", { name: "orders", target: BASE, enabled: false });
await call("POST", "/monitors", { name: "orders-api", target: BASE, enabled: false });
const hook = { kind: "webhook", config: { url: `${BASE}/health` }, enabled: false };
/** The name of each resource that is a row of a list, and its id. */
const rows = new Map();
for (const [path, body] of Object.entries({
  channels: { name: "pager", ...hook },
  routes: { name: "night-shift", channels: ["pager"] },
  silences: { comment: "Moving the racks", matchers, ends_at },
  "maintenance-windows": { name: "Kernel update", matchers, ends_at },
  "status-pages": { name: "storefront", title: "Our store" },
  objectives: { name: "three-nines", target: 99.9, ...matchers },
  "report-schedules": { name: "for-the-board", to: ["board@example.com"] },
  secrets: { name: "SHOP_KEY", hosts: ["example.com"], value: "a value of many letters" },
  "api-tokens": { name: "deploy-robot", role: "viewer" },
}))
  rows.set(body.name ?? body.comment, (await call("POST", `/${path}`, body)).id);
const [agent] = (await call("GET", "/agents")).items;
const me = await call("GET", "/me");
rows.set(`agent ${agent.host_name}`, agent.id).set(me.email, me.id);

async function ask(page, text) {
  await page.keyboard.press("Control+k");
  await page.getByRole("dialog").waitFor();
  await page.keyboard.type(text);
}

/** Enter follows the last letter at once, before any list has arrived. */
async function find(page, text, address) {
  await ask(page, text);
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => url.href.endsWith(address), WITHIN);
}

const page = await open();
for (const [name, id] of rows) {
  await find(page, name, `#${id}`);
  await page
    .waitForFunction(
      (wanted) => {
        const { top, bottom } = document.activeElement.getBoundingClientRect();
        return (
          document.activeElement.matches(`[id="${wanted}"][data-target]`) &&
          bottom > 0 &&
          top < innerHeight
        );
      },
      id,
      WITHIN,
    )
    .catch((cause) => assert.fail(`the row of ${name} is not shown: ${cause}`));
}
await inspectBothSizes(page, "found-row");
await find(page, "orders", `/ui/monitors/${monitor.id}`);

// A feature's usual name focuses its field, even in a collapsed section. The first three edit the current monitor.
for (const [text, form, field] of [
  ["retry", `/monitors/${monitor.id}/edit`, "policy.fail_after"],
  ["mTLS", `/monitors/${monitor.id}/edit`, "tls.certificate"],
  ["SSL", `/monitors/${monitor.id}/edit`, "warn.certificate_share"],
  ["grace", "/monitors/new?kind=heartbeat", "heartbeat.grace"],
  ["keyword", "/monitors/new", "expect.body"],
  ["custom domain", "/status-pages", "host"],
  ["escalation", "/notifications?add=route", "escalate"],
  ["send resolved", "/notifications?add=channel", "send_resolved"],
]) {
  await find(page, text, `/ui${form}#field-${field}`);
  await page.locator(`[data-field="${field}"][data-target] :focus`).waitFor(WITHIN);
}
// Any key stops the page from scrolling to the field, which would move it during the inspection.
await page.keyboard.press("Shift");
await inspectBothSizes(page, "found-setting");

await find(page, agent.region, `/ui/regions/${agent.region}`);
await find(page, "Slack", "/ui/notifications");
await find(page, "invite", "/ui/settings?part=people");
await find(page, "SSO", "/ui/manual/guides/single-sign-on");

// A dialog's close event comes in a later task, and a busy browser handles the next key first.
await ask(page, "orders");
await page.getByRole("option", { name: /orders-api/ }).evaluate(async (option) => {
  const closed = new Promise((resolve) =>
    option.closest("dialog").addEventListener("close", resolve),
  );
  option.click();
  await Promise.resolve();
  document.body.dispatchEvent(
    new KeyboardEvent("keydown", { key: "k", ctrlKey: true, bubbles: true }),
  );
  await closed;
});
assert.equal(
  await page.getByRole("dialog", { name: "Search" }).count(),
  1,
  "the earlier dialog's close event closed this one",
);
await page.keyboard.press("Escape");

await ask(page, "order");
await page.getByRole("option", { name: /Moving the racks/ }).waitFor();
await page.keyboard.press("ArrowDown");
await page.getByRole("option", { name: /orders-api/, selected: true }).waitFor();
await page.keyboard.press("Escape");

REFUSALS.push("503");
await page.route("**/api/v1/routes?*", (route) =>
  route.fulfill({ status: 503, json: { detail: "the database is busy" } }),
);
await ask(page, "pager");
await page
  .getByRole("alert")
  .getByText("Could not search: routes. The database is busy.")
  .waitFor();
await page.getByRole("option", { name: "pager Webhook Channel" }).waitFor();
await inspectBothSizes(page, "find-failed");

// A request for a list that the role may not read would be an error of the page.
const viewer = await openAs(page, "viewer");
await ask(viewer, "deploy-robot");
await viewer.getByText("No results.").waitFor(WITHIN);
assert.equal(await viewer.getByRole("dialog").getByRole("alert").count(), 0);
await viewer.keyboard.press("Escape");
await viewer.keyboard.press("?");
await viewer.getByText("Go to Incidents").waitFor();
await inspectBothSizes(viewer, "shortcuts");
await viewer.keyboard.press("Escape");

// In either order of the list, the first or the last of these is on its second page.
for (let number = 0; number <= PAGE_SIZE; number += 1)
  await call("POST", "/silences", { comment: `rack ${number} moves`, matchers, ends_at });
await ask(viewer, "rack 0 moves");
await viewer.getByRole("option", { name: "rack 0 moves", selected: true }).waitFor(WITHIN);
await viewer.getByRole("combobox", { name: "Search" }).fill(`rack ${PAGE_SIZE} moves`);
await viewer
  .getByRole("option", { name: `rack ${PAGE_SIZE} moves`, selected: true })
  .waitFor(WITHIN);
await finish();
