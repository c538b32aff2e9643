// Sets up email and required 2FA, and follows the readiness checklist. testing/harness/fleet/test_production.py starts this.
import { execFileSync } from "node:child_process";
import { json } from "node:stream/consumers";
import { BASE, REFUSALS, WITHIN, finish, inspectBothSizes, open, openAs } from "./browser.mjs";

const { PASSWORD, HYPERVERGE_TEST_PYTHON } = process.env;
const { port } = await json(process.stdin);
const click = (scope, name) => scope.getByRole("button", { name, exact: true }).click();
const owner = await open();

await owner.goto(`${BASE}/ui/settings?part=email`);
await owner.getByLabel(/^Host/).fill("127.0.0.1");
await owner.getByLabel(/^Port/).fill(String(port));
await owner.getByLabel("From address").fill("alerts@example.com");
await click(owner, "Send test");
await owner.getByText("does not support STARTTLS").waitFor(WITHIN);
await inspectBothSizes(owner, "smtp");
await owner.getByLabel("Security").selectOption("none");
await click(owner, "Send test");
await owner.getByText("test delivered").waitFor(WITHIN);
await click(owner, "Save");
await owner.getByRole("button", { name: "Remove" }).waitFor(WITHIN);

await click(owner, "Readiness");
await owner.getByText("0 of 5 ready").waitFor(WITHIN);
await inspectBothSizes(owner, "readiness");
for (const [item, heading] of [
  ["HTTPS", /HTTPS/],
  ["Recent backup", /Schedule backups/],
  ["Tested channel", /Notifications/],
  ["Fallback", /fallback/i],
  ["Regions", /Regions/],
]) {
  await owner.getByRole("link", { name: `Fix: ${item}` }).click();
  await owner.getByRole("heading", { name: heading }).first().waitFor(WITHIN);
  await owner.goBack();
}

async function setUpTwoFactor(page) {
  await page.getByLabel("Your password").fill(PASSWORD);
  await click(page, "Set up 2FA");
  const secret = await page.locator(".qr + p code").innerText(WITHIN);
  await inspectBothSizes(page, "two-factor-setup");
  const code = execFileSync(HYPERVERGE_TEST_PYTHON, [
    "-c",
    "import pyotp, sys; print(pyotp.TOTP(sys.argv[1]).now())",
    secret,
  ]);
  await page.getByLabel("2FA code").fill(String(code).trim());
  await click(page, "Enable 2FA");
  await page.getByText("2FA is enabled").waitFor(WITHIN);
  await page.getByText("Save these recovery codes").waitFor(WITHIN);
}

const viewer = await openAs(owner, "viewer");
await click(owner, "Account");
await setUpTwoFactor(owner);
// The viewer's requests are denied until they have set up 2FA.
REFUSALS.push("403");
await click(owner, "Organisation");
await click(owner, "Require 2FA");
await click(owner.locator("dialog[open]"), "Require 2FA");
await owner.getByRole("button", { name: "Make 2FA optional" }).waitFor(WITHIN);
await inspectBothSizes(owner, "two-factor-policy");

await viewer.reload();
await setUpTwoFactor(viewer);
await click(viewer, "Continue");
await viewer.getByRole("link", { name: "Incidents" }).first().waitFor(WITHIN);
await finish();
