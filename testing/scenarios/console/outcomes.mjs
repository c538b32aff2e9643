// Checks that the console shows what an action really did.
//
// testing/harness/fleet/test_console_outcomes.py sends each step as a line of JSON on stdin, and then
// checks the stored result or the receiver's log.
import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import {
  auditBothViewports,
  BASE,
  expectedErrorStatuses,
  finishTest,
  signInAsOwner,
  WAIT_OPTIONS,
} from "./browser.mjs";

const page = await signInAsOwner();
const warnings = page.getByRole("region", { name: "Warnings" });
const click = (name, scope = page) => scope.getByRole("button", { name, exact: true }).click();
const waitForText = (text, scope = page) => scope.getByText(text).first().waitFor(WAIT_OPTIONS);
const findRow = (name) => page.locator("li", { has: page.locator(`b:text-is("${name}")`) });

const STEPS = {
  async restore({ id }) {
    await page.goto(`${BASE}/ui/monitors/${id}`);
    await page.getByRole("link", { name: "Restore revision 1" }).click();
    await waitForText("This revision's value isn't stored");
    await click("Save");
    await waitForText("must be re-entered");
    await page.getByLabel("Bearer token").fill("right");
    await click("Save");
    await page.waitForURL(`${BASE}/ui/monitors/${id}`);
  },

  async resendAllFails() {
    await page.goto(`${BASE}/ui/notifications`);
    await click("Resend all");
    await waitForText("0 of 1 notification delivered, 1 failed again.");
    await waitForText(/Delivery to pager failed.*HTTP 404/, warnings);
  },

  async resendSucceeds() {
    await page.reload();
    await click("Resend");
    await waitForText("Notification delivered to pager.");
    assert.equal(await warnings.count(), 0);
  },

  async warnings({ channel }) {
    await page.reload();
    await waitForText(`On call: ${channel}`);
    // A hidden page doesn't poll, so only the write can reload the routes.
    await page.evaluate(() =>
      Object.defineProperty(document, "hidden", { value: true, configurable: true }),
    );
    await click("Disable", findRow(channel));
    await waitForText(`on call for ops, instead of ${channel}`, warnings);
    await waitForText(`On call: ${channel === "hook" ? "pager" : "hook"}`);
    await page.evaluate(() => Reflect.deleteProperty(document, "hidden"));

    // The warning stays on other pages, next to later warnings.
    await page.getByRole("navigation").getByRole("link", { name: "Regions" }).first().click();
    await click("Agents");
    await click("Drain");
    await waitForText("Region eu has no other agent online", warnings);
    await waitForText("on call for ops", warnings);
    await auditBothViewports(page, "warnings");
    await click("Dismiss");
    await warnings.waitFor({ state: "detached" });
  },

  async emptyReport() {
    await page.goto(`${BASE}/ui/reports`);
    await click("Schedules");
    await click("Send now");
    await click("Send now", page.getByRole("alertdialog").or(page.getByRole("dialog")));
    await waitForText("the schedule selects no monitors");
  },

  async readiness() {
    await page.goto(`${BASE}/ui/settings?part=readiness`);
    await waitForText("Email cannot be sent: cannot connect", findRow("Email"));
    await Promise.all([page.waitForResponse(/\/v1\/readiness$/), click("Check again")]);
  },

  async signOut() {
    expectedErrorStatuses.push("503");
    await page.route("**/auth/logout", (route) => route.fulfill({ status: 503 }), { times: 1 });
    await click("Sign out");
    await waitForText("HTTP 503");

    // An expired access token must not leave the session's cookie valid.
    await page.route("**/auth/logout", (route) => route.fulfill({ status: 401 }), { times: 1 });
    await click("Sign out");
    await page.getByRole("button", { name: "Sign in" }).waitFor(WAIT_OPTIONS);
    await page.reload();
    await page.getByRole("button", { name: "Sign in" }).waitFor(WAIT_OPTIONS);
  },
};

console.log("ready");
for await (const line of createInterface({ input: process.stdin })) {
  const { step, ...values } = JSON.parse(line);
  await STEPS[step](values).catch(async (error) => {
    throw new Error(`${step} failed on:\n${await page.locator("main").innerText()}`, {
      cause: error,
    });
  });
  console.log("ready");
}
await finishTest();
