// Tests setting up an on-call rotation and swapping a shift.
// Run by testing/harness/fleet/test_rotations.py.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { BASE, WAIT_OPTIONS, auditBothViewports, finishTest, signInAsOwner } from "./browser.mjs";
import { callApi, clickButton, pickOption } from "./steps.mjs";

const page = await signInAsOwner({ timezoneId: "Europe/Berlin" });
await json(process.stdin);
const routes = page.locator("#routes");
const waitForText = (text) => routes.getByText(text).first().waitFor(WAIT_OPTIONS);

await page.goto(`${BASE}/ui/notifications`);
await clickButton(routes, "Add a route");
await routes.getByLabel(/^Name/).fill("urgent");
await pickOption(routes, "Notify", "hook");
await routes.getByLabel("Also notify channels that take turns").check();
await pickOption(routes, "Channels, in order", "ben");
await pickOption(routes, "Channels, in order", "ann");
await auditBothViewports(page, "rotation-form");
await clickButton(routes, "Create route");
await waitForText(/On call: ben until .*, then ann/);
assert.equal((await callApi("GET", "/routes/urgent")).rotation.time_zone, "Europe/Berlin");

await clickButton(routes, "Override");
await pickOption(routes, "Put on call", "cy");
await auditBothViewports(page, "rotation-override-form");
await clickButton(routes, "Add override");
await waitForText(/On call: cy until .*, then ann/);
await auditBothViewports(page, "rotation-override");
await clickButton(routes, "Remove");
await waitForText(/On call: ben/);
await finishTest();
