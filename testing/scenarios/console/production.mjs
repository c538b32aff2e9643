// Browser tests for email settings, mandatory 2FA and the production readiness checklist's links.
// Run by testing/harness/fleet/test_production.py.
import { execFileSync } from "node:child_process";
import { json } from "node:stream/consumers";
import {
  BASE,
  expectedErrorStatuses,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";

const { PASSWORD, HYPERVERGE_TEST_PYTHON } = process.env;
const { port } = await json(process.stdin);
const clickButton = (scope, name) => scope.getByRole("button", { name, exact: true }).click();
const ownerPage = await signInAsOwner();

await ownerPage.goto(`${BASE}/ui/settings?part=email`);
await ownerPage.getByLabel(/^Host/).fill("127.0.0.1");
await ownerPage.getByLabel(/^Port/).fill(String(port));
await ownerPage.getByLabel("From address").fill("alerts@example.com");
await clickButton(ownerPage, "Send test");
await ownerPage.getByText("does not support STARTTLS").waitFor(WAIT_OPTIONS);
await auditBothViewports(ownerPage, "smtp");

await ownerPage.getByLabel("Security").selectOption("none");
await clickButton(ownerPage, "Send test");
await ownerPage.getByText("test delivered").waitFor(WAIT_OPTIONS);
await clickButton(ownerPage, "Save");
await ownerPage.getByRole("button", { name: "Remove" }).waitFor(WAIT_OPTIONS);

await clickButton(ownerPage, "Readiness");
await ownerPage.getByText("2 of 9 ready").waitFor(WAIT_OPTIONS);
await auditBothViewports(ownerPage, "readiness");
for (const [item, heading] of [
  ["HTTPS", /HTTPS/],
  ["Backup passphrase", /Store the passphrase/],
  ["Tested channel", /Notifications/],
  ["Fallback", /fallback/i],
  ["Regions", /Regions/],
]) {
  await ownerPage.getByRole("link", { name: `Fix: ${item}` }).click();
  await ownerPage.getByRole("heading", { name: heading }).first().waitFor(WAIT_OPTIONS);
  await ownerPage.goBack();
}

await clickButton(ownerPage, "Show backup passphrase");
await clickButton(ownerPage, "I have stored it outside this host");
await clickButton(ownerPage, "I copy the backups to another host");
await ownerPage.getByText("4 of 9 ready").waitFor(WAIT_OPTIONS);

async function setUpTwoFactor(page) {
  await page.getByLabel("Your password").fill(PASSWORD);
  await clickButton(page, "Set up 2FA");
  const secret = await page.locator(".qr + p code").innerText(WAIT_OPTIONS);
  await auditBothViewports(page, "two-factor-setup");

  const code = execFileSync(HYPERVERGE_TEST_PYTHON, [
    "-c",
    "import pyotp, sys; print(pyotp.TOTP(sys.argv[1]).now())",
    secret,
  ]);
  await page.getByLabel("2FA code").fill(String(code).trim());
  await clickButton(page, "Enable 2FA");
  await page.getByText("2FA is enabled").waitFor(WAIT_OPTIONS);
  await page.getByText("Save these recovery codes").waitFor(WAIT_OPTIONS);
}

const viewerPage = await inviteAndSignIn(ownerPage, "viewer");
await clickButton(ownerPage, "Account");
await setUpTwoFactor(ownerPage);
// Expect HTTP 403, because the API denies the viewer's requests until the viewer sets up 2FA.
expectedErrorStatuses.push("403");
await clickButton(ownerPage, "Organisation");
await clickButton(ownerPage, "Require 2FA");
await clickButton(ownerPage.locator("dialog[open]"), "Require 2FA");
await ownerPage.getByRole("button", { name: "Make 2FA optional" }).waitFor(WAIT_OPTIONS);
await auditBothViewports(ownerPage, "two-factor-policy");

await viewerPage.reload();
await setUpTwoFactor(viewerPage);
await clickButton(viewerPage, "Continue");
await viewerPage.getByRole("link", { name: "Incidents" }).first().waitFor(WAIT_OPTIONS);
await finishTest();
