// Tests for the Ctrl+K search. It must find every kind of resource, and must find pages by keyword.
import assert from "node:assert/strict";
import {
  BASE,
  expectedErrorStatuses,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";
import { callApi } from "./steps.mjs";

/** The API's maximum page size. */
const PAGE_SIZE = 200;
const ends_at = new Date(Date.now() + 3_600_000).toISOString();
const matchers = { monitors: ["orders"] };

const monitor = await callApi("POST", "/monitors", {
  name: "orders",
  target: BASE,
  enabled: false,
});
await callApi("POST", "/monitors", { name: "orders-api", target: BASE, enabled: false });
const webhookFields = { kind: "webhook", config: { url: `${BASE}/health` }, enabled: false };
/** Maps a search query to the ID of the list row that it must find. */
const rowIdsByQuery = new Map();
for (const [path, body] of Object.entries({
  channels: { name: "pager", ...webhookFields },
  routes: { name: "night-shift", channels: ["pager"] },
  silences: { comment: "Moving the racks", matchers, ends_at },
  "maintenance-windows": { name: "Kernel update", matchers, ends_at },
  "status-pages": { name: "storefront", title: "Our store" },
  objectives: { name: "three-nines", target: 99.9, ...matchers },
  "report-schedules": { name: "for-the-board", to: ["board@example.com"] },
  secrets: { name: "SHOP_KEY", hosts: ["example.com"], value: "a value of many letters" },
  "api-tokens": { name: "deploy-robot", role: "viewer" },
}))
  rowIdsByQuery.set(body.name ?? body.comment, (await callApi("POST", `/${path}`, body)).id);

const [agent] = (await callApi("GET", "/agents")).items;
const currentUser = await callApi("GET", "/me");
rowIdsByQuery.set(`agent ${agent.host_name}`, agent.id).set(currentUser.email, currentUser.id);

async function openSearch(page, text) {
  await page.keyboard.press("Control+k");
  await page.getByRole("dialog").waitFor();
  await page.keyboard.type(text);
}

/** Presses Enter before the results have loaded, and waits for the expected navigation. */
async function searchAndOpen(page, text, expectedPath) {
  await openSearch(page, text);
  await page.keyboard.press("Enter");
  await page.waitForURL((url) => url.href.endsWith(expectedPath), WAIT_OPTIONS);
}

const page = await signInAsOwner();
for (const [name, id] of rowIdsByQuery) {
  await searchAndOpen(page, name, `#${id}`);
  await page
    .waitForFunction(
      (rowId) => {
        const { top, bottom } = document.activeElement.getBoundingClientRect();
        return (
          document.activeElement.matches(`[id="${rowId}"][data-target]`) &&
          bottom > 0 &&
          top < innerHeight
        );
      },
      id,
      WAIT_OPTIONS,
    )
    .catch((cause) => assert.fail(`the row of ${name} is not shown: ${cause}`));
}
await auditBothViewports(page, "found-row");
await searchAndOpen(page, "orders", `/ui/monitors/${monitor.id}`);

// Opening the search result for a setting must focus its field, even in a collapsed section. The
// first three queries open the current monitor's form.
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
  await searchAndOpen(page, text, `/ui${form}#field-${field}`);
  await page.locator(`[data-field="${field}"][data-target] :focus`).waitFor(WAIT_OPTIONS);
}

// Press a key to stop automatic scrolling, which would move the page during the audit.
await page.keyboard.press("Shift");
await auditBothViewports(page, "found-setting");

await searchAndOpen(page, agent.region, `/ui/regions/${agent.region}`);
await searchAndOpen(page, "Slack", "/ui/notifications");
await searchAndOpen(page, "invite", "/ui/settings?part=people");
await searchAndOpen(page, "SSO", "/ui/manual/guides/single-sign-on");

// Reopen the search before the previous dialog's `close` event fires. This order of events can
// occur when the browser is busy.
await openSearch(page, "orders");
await page.getByRole("option", { name: /orders-api/ }).evaluate(async (option) => {
  const dialogClosed = new Promise((resolve) =>
    option.closest("dialog").addEventListener("close", resolve),
  );
  option.click();
  await Promise.resolve();
  document.body.dispatchEvent(
    new KeyboardEvent("keydown", { key: "k", ctrlKey: true, bubbles: true }),
  );
  await dialogClosed;
});
assert.equal(
  await page.getByRole("dialog", { name: "Search" }).count(),
  1,
  "the earlier dialog's close event closed this one",
);
await page.keyboard.press("Escape");

await openSearch(page, "order");
await page.getByRole("option", { name: /Moving the racks/ }).waitFor();
await page.keyboard.press("ArrowDown");
await page.getByRole("option", { name: /orders-api/, selected: true }).waitFor();
await page.keyboard.press("Escape");

expectedErrorStatuses.push("503");
await page.route("**/api/v1/routes?*", (route) =>
  route.fulfill({ status: 503, json: { detail: "the database is busy" } }),
);
await openSearch(page, "pager");
await page
  .getByRole("alert")
  .getByText("Could not search: routes. The database is busy.")
  .waitFor();
await page.getByRole("option", { name: "pager Webhook Channel" }).waitFor();
await auditBothViewports(page, "find-failed");

// The search must not request lists that a viewer can't read. Such a request would return HTTP 403,
// which fails the test.
const viewerPage = await inviteAndSignIn(page, "viewer");
await openSearch(viewerPage, "deploy-robot");
await viewerPage.getByText("No results.").waitFor(WAIT_OPTIONS);
assert.equal(await viewerPage.getByRole("dialog").getByRole("alert").count(), 0);

await viewerPage.keyboard.press("Escape");
await viewerPage.keyboard.press("?");
await viewerPage.getByText("Go to Incidents").waitFor();
await auditBothViewports(viewerPage, "shortcuts");
await viewerPage.keyboard.press("Escape");

// Create more silences than fit on one page of API results. Then search for the first and the last
// silence, to check that the search loads every page.
for (let number = 0; number <= PAGE_SIZE; number += 1)
  await callApi("POST", "/silences", { comment: `rack ${number} moves`, matchers, ends_at });
await openSearch(viewerPage, "rack 0 moves");
await viewerPage
  .getByRole("option", { name: "rack 0 moves", selected: true })
  .waitFor(WAIT_OPTIONS);

await viewerPage.getByRole("combobox", { name: "Search" }).fill(`rack ${PAGE_SIZE} moves`);
await viewerPage
  .getByRole("option", { name: `rack ${PAGE_SIZE} moves`, selected: true })
  .waitFor(WAIT_OPTIONS);
await finishTest();
