// Browser tests for creating, using, rotating, editing and deleting secrets. They cover each role.
//
// These tests need a control plane that permits `file:` sources in SECRETS_DIR. The control plane
// must reload those files every second.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  BASE,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";
import { clickAndConfirm } from "./steps.mjs";
import { createMonitor, fillNewMonitorForm, fieldError, startJsonServer } from "./monitor-form.mjs";

const SECRET_FILE = join(process.env.SECRETS_DIR, "<b>hook");
const MULTILINE_SECRET = "first line of a key\nsecond line of a key";
const TOKEN = "first-token-of-the-shop";
const ROTATED_TOKEN = "second-token-of-the-shop";
/** Emits the `Authorization` header of each request. */
const authHeaderEvents = new EventEmitter();
const shopOrigin = await startJsonServer(({ url, headers: { authorization } }) => {
  authHeaderEvents.emit(String(authorization));
  return url === "/hook" ||
    [TOKEN, ROTATED_TOKEN].some((token) => authorization === `Bearer ${token}`)
    ? {}
    : null;
});

const openSecretsPage = (page) => page.goto(`${BASE}/ui/secrets`);
const secretRow = (page, name) =>
  page.locator("li.secret", { has: page.getByText(name, { exact: true }) });
const clickButton = (scope, name) => scope.getByRole("button", { name, exact: true }).click();

async function addSecret(page, fields) {
  const form = page.locator("details", { hasText: "Add a secret" });
  if (fields.Source) await clickButton(form, "Use a secret manager");
  for (const [label, value] of Object.entries(fields))
    await form.getByRole("textbox", { name: new RegExp(`^${label}`) }).fill(value);
  await clickButton(form, "Add");
}

async function createSecrets(page) {
  await page.getByRole("link", { name: "Secrets" }).click();
  await page.getByText("No secrets yet.").waitFor(WAIT_OPTIONS);
  await page.getByText("Add a secret").click();
  await addSecret(page, {
    Name: "no spaces",
    "Allowed hosts": shopOrigin,
    Value: MULTILINE_SECRET,
  });
  assert.match(await fieldError(page, "Name"), /letters, digits/);

  const value = page.locator("textarea");
  const readMaskStyle = () =>
    value.evaluate((element) => getComputedStyle(element).webkitTextSecurity);
  assert.deepEqual([await value.inputValue(), await readMaskStyle()], [MULTILINE_SECRET, "disc"]);
  await auditBothViewports(page, "secrets-refused");

  await page.getByLabel("Show what I type").check();
  assert.equal(await readMaskStyle(), "none");
  await addSecret(page, { Name: "UNUSED" });
  await secretRow(page, "UNUSED").waitFor(WAIT_OPTIONS);
  assert.deepEqual([await value.inputValue(), await readMaskStyle()], ["", "disc"]);

  await addSecret(page, { Name: "SHOP", "Allowed hosts": shopOrigin, Value: TOKEN });
  await secretRow(page, "SHOP").waitFor(WAIT_OPTIONS);
  await addSecret(page, {
    Name: "HOOK",
    "Allowed hosts": shopOrigin,
    Source: `file:${SECRET_FILE}`,
  });
  assert.match(await fieldError(page, "Source"), /cannot be read/);

  writeFileSync(SECRET_FILE, `${shopOrigin}/hook\n`);
  await clickButton(page, "Add");
  await secretRow(page, "HOOK").getByText(`file:${SECRET_FILE}`).waitFor(WAIT_OPTIONS);
}

async function useSecretInMonitor(page) {
  await clickButton(secretRow(page, "SHOP"), "Copy reference");
  await page.getByText("Copied").waitFor(WAIT_OPTIONS);
  const reference = await page.evaluate(() => navigator.clipboard.readText());
  assert.equal(reference, "{{secret.SHOP}}");

  await fillNewMonitorForm(page, {
    Target: await startJsonServer(() => ({})),
    Name: "shop",
    "Auth type": "bearer",
    "Bearer token": reference,
  });
  await page
    .locator(`datalist option[value="${reference}"]`)
    .waitFor({ state: "attached", ...WAIT_OPTIONS });

  await clickButton(page, "Create monitor");
  assert.match(await fieldError(page, "Bearer token"), /outside its allowed hosts/);
  await page.getByLabel("Target").fill(shopOrigin);
  await createMonitor(page);
  await openSecretsPage(page);
  await secretRow(page, "SHOP").getByRole("link", { name: "shop" }).click();
  await page.getByRole("link", { name: "Edit" }).click();
  assert.equal(await page.getByLabel("Bearer token").inputValue(), reference);

  await page.getByLabel("Bearer token").clear();
  assert.ok(
    await page.getByLabel("Bearer token").isVisible(),
    "the section stays open without its last value",
  );
}

async function useSecretInChannel(page) {
  await page.getByRole("link", { name: "Notifications" }).click();
  await clickButton(page.getByRole("alertdialog"), "Discard changes");
  await page.getByText("Add a channel").click();
  await clickButton(page, "Slack webhook");
  await page.getByLabel("Name").fill("on-call");
  await page.getByLabel("URL").fill("{{secret.HOOK}}");
  await auditBothViewports(page, "secrets-channel");

  await clickButton(page, "Add");
  await page.locator("li.channel").getByText("{{secret.HOOK}}").waitFor(WAIT_OPTIONS);
  await openSecretsPage(page);
  await secretRow(page, "HOOK").getByRole("link", { name: "on-call" }).click();
  await clickButton(page.locator("li[data-target]"), "Send a test");
  await page.getByText("on-call: test delivered").waitFor(WAIT_OPTIONS);
}

async function expectSecretButtons(page, name, buttons) {
  await secretRow(page, name)
    .getByRole("button", { name: buttons.at(-1) })
    .waitFor(WAIT_OPTIONS);
  assert.deepEqual(await secretRow(page, name).getByRole("button").allInnerTexts(), buttons);
}

async function rotateAsEditor(ownerPage) {
  const page = await inviteAndSignIn(ownerPage, "editor");
  await openSecretsPage(page);
  await expectSecretButtons(page, "SHOP", ["Copy reference", "Rotate"]);
  await expectSecretButtons(page, "HOOK", ["Copy reference"]);
  assert.equal(await page.getByText("Add a secret").count(), 0);
  await clickButton(secretRow(page, "SHOP"), "Rotate");
  await page.getByLabel("Value").fill(ROTATED_TOKEN);
  await clickButton(page, "Save");
  await page.getByText("Secret rotated.").waitFor(WAIT_OPTIONS);
  await once(authHeaderEvents, `Bearer ${ROTATED_TOKEN}`, {
    signal: AbortSignal.timeout(WAIT_OPTIONS.timeout),
  });
}

async function viewSecretsAsViewer(ownerPage) {
  const page = await inviteAndSignIn(ownerPage, "viewer");
  await page.goto(`${BASE}/ui/secrets`, { waitUntil: "networkidle" });
  await expectSecretButtons(page, "SHOP", ["Copy reference"]);
  assert.equal(await page.getByText("Add a secret").count(), 0);
}

async function editAndDeleteSecrets(page) {
  const staleTab = await page.context().newPage();
  for (const tab of [page, staleTab]) {
    await openSecretsPage(tab);
    await clickButton(secretRow(tab, "SHOP"), "Edit");
  }

  const saveAllowedHosts = async (tab, hosts) => {
    await secretRow(tab, "SHOP").getByLabel("Allowed hosts").fill(hosts);
    await clickButton(tab, "Save");
  };
  await saveAllowedHosts(page, "other.example.com");
  assert.match(await fieldError(page, "Allowed hosts"), /shop/);
  await auditBothViewports(page, "secrets-change");

  await saveAllowedHosts(page, `${shopOrigin}, *.example.com`);
  await secretRow(page, "SHOP").locator("dd", { hasText: "*.example.com" }).waitFor(WAIT_OPTIONS);
  await saveAllowedHosts(staleTab, `${shopOrigin}, stale.example.com`);
  await staleTab
    .getByText("Someone else changed this while you were editing.")
    .waitFor(WAIT_OPTIONS);

  await staleTab.getByLabel("Their version").check();
  await clickButton(staleTab.getByRole("alertdialog"), "Save");
  await secretRow(staleTab, "SHOP").locator("form").waitFor({ state: "detached" });
  await secretRow(staleTab, "SHOP").locator("dd", { hasText: "*.example.com" }).waitFor();
  await staleTab.close();
  await clickAndConfirm(secretRow(page, "SHOP"), "Delete");
  await page.getByText("cannot be deleted: monitor shop").waitFor(WAIT_OPTIONS);
  await clickAndConfirm(secretRow(page, "UNUSED"), "Delete");
  await secretRow(page, "UNUSED").waitFor({ state: "detached", ...WAIT_OPTIONS });
}

async function missingSourceOpensIncident(page) {
  rmSync(SECRET_FILE);
  await page.getByRole("link", { name: "Incidents" }).click();
  await page.getByLabel("Incident type").selectOption("secret");
  await page.getByRole("link", { name: "cannot refresh these secrets" }).waitFor(WAIT_OPTIONS);
  assert.equal(await page.locator(".lines > li").count(), 1);
  await auditBothViewports(page, "secrets-incidents");

  await page.getByRole("link", { name: "cannot refresh these secrets" }).click();
  await page.getByRole("heading", { name: "Secrets from files" }).waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "secrets-incident");
  await page.getByRole("link", { name: "View secrets" }).click();
  await secretRow(page, "HOOK")
    .getByText(/Refresh failing for .+: .+/)
    .waitFor(WAIT_OPTIONS);
  assert.equal(await page.locator("li.secret").count(), 1);

  await page.getByLabel("Filter secrets").clear();
  await auditBothViewports(page, "secrets-failing");
  await clickButton(secretRow(page, "HOOK"), "Edit");
  await clickButton(secretRow(page, "HOOK"), "Enter a value");
  await clickButton(page, "Save");
  await secretRow(page, "HOOK").getByRole("button", { name: "Rotate" }).waitFor(WAIT_OPTIONS);
  assert.equal(await page.getByText("Refresh failing").count(), 0);
}

const ownerPage = await signInAsOwner({ permissions: ["clipboard-read", "clipboard-write"] });
for (const step of [
  createSecrets,
  useSecretInMonitor,
  useSecretInChannel,
  rotateAsEditor,
  viewSecretsAsViewer,
  editAndDeleteSecrets,
  missingSourceOpensIncident,
])
  await step(ownerPage);
await finishTest();
