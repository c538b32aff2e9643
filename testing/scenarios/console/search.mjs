// Tests the manual's search, selectors in Ctrl K, import format detection and the 2FA prompt.
//
// testing/harness/fleet/test_console_search.py creates the monitors. It sends the failing monitor's
// ID as JSON on stdin.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { json } from "node:stream/consumers";
import {
  auditPage,
  BASE,
  finishTest,
  MOBILE_VIEWPORT,
  newPage,
  signInAsOwner,
  WAIT_OPTIONS,
} from "./browser.mjs";
import { callApi, clickButton, listItems } from "./steps.mjs";

const { EMAIL, PASSWORD, HYPERVERGE_TEST_PYTHON } = process.env;

async function checkManualSearch(page) {
  await page.goto(`${BASE}/ui/manual`);
  const searchBox = page.getByRole("searchbox", { name: "Search the manual" });
  await searchBox.pressSequentially("forgot password", WAIT_OPTIONS);
  const result = page.getByRole("link", { name: /Recover a locked account/ });
  await result.waitFor(WAIT_OPTIONS);
  await auditPage(page, "manual-search");

  await result.click();
  await page.locator("h2#recover-a-locked-account[data-target]").waitFor();
  await page.goBack();
  await result.waitFor();

  await searchBox.fill("how to upgrade");
  await searchBox.press("Enter");
  await page.waitForURL(`${BASE}/ui/manual/operations/upgrade`);
}

async function checkFind(page) {
  const options = page.getByRole("dialog").getByRole("option");
  await page.keyboard.press("Control+k");
  const input = page.getByRole("dialog").getByRole("combobox");
  await input.fill("emails not arriving");
  await options.filter({ hasText: "Set up email" }).waitFor(WAIT_OPTIONS);

  for (const [selector, names] of [
    ["env in (staging,prod)", ["2 monitors", "checkout", "shop"]],
    ["env:staging", ["1 monitor", "checkout"]],
  ]) {
    await input.fill(selector);
    await options.filter({ hasText: selector }).waitFor();
    assert.deepEqual(await options.locator("b").allInnerTexts(), names);
  }
  await input.press("Enter");
  await page.getByText("1 of 3 monitors").waitFor();
}

async function checkImport(page) {
  const choose = (content) =>
    page
      .getByLabel("Files")
      .setInputFiles({ name: "upload", mimeType: "text/plain", buffer: Buffer.from(content) });
  const importButton = page.getByRole("button", { name: "Import 1 resource" });
  await page.goto(`${BASE}/ui/import`);

  await choose("kind: Monitor\nname: own\n");
  await clickButton(page, "Preview");
  await page.getByText("use `hyperverge apply`").waitFor(WAIT_OPTIONS);

  for (const [format, content] of [
    ["urls", `${BASE}/health\n`],
    ["gatus", `endpoints:\n- name: blog\n  url: ${BASE}/health\n  conditions: ["[STATUS] == 200"]`],
  ]) {
    await choose(content);
    await importButton.waitFor({ state: "hidden" });
    await clickButton(page, "Preview");
    await importButton.waitFor(WAIT_OPTIONS);
    assert.equal(await page.getByLabel("Format").inputValue(), format);
  }
  await importButton.click();
  await page.waitForURL(`${BASE}/ui/`);
  const imported = (await listItems("/monitors")).find(({ name }) => name === "blog");
  assert.equal(imported.target, `${BASE}/health`);
}

async function checkNumberErrors() {
  const monitor = { name: "numbers", target: BASE };
  for (const [path, body, message] of [
    ["/objectives", { name: "slo", monitors: ["shop"], target: -1 }, /such as 99\.9, not -1/],
    ["/monitors", { ...monitor, expect: { status: [200.5] } }, /status code[^}]*, not 200\.5/],
    ["/monitors", { ...monitor, policy: { fail_after: 1e30 } }, /at most 18 digits/],
  ]) {
    await assert.rejects(callApi("POST", path, body), message);
  }
}

/** Adds a long gap and slowdown to the real comparison, because a real one takes hours. */
async function checkRegionTableFits(page) {
  const slowdown = {
    summary: "Time to first byte was 1,686 ms (normally 204 ms)",
    started_at: new Date(Date.now() - 9_000_000).toISOString(),
    observed: 1686,
    usual: 204,
  };
  const gap = { label: "+1,480 ms time to first byte", extra: 1480, causes: [], summary: "Slow" };
  await page.route("**/api/v1/region-comparison?*", async (route) => {
    const body = await (await route.fetch()).json();
    for (const item of body.items) {
      item.monitor_id = "";
      item.monitor = "checkout-service-production";
      for (const region of item.regions) Object.assign(region, { gap, slowdowns: [slowdown] });
    }
    await route.fulfill({ json: body });
  });

  await page.setViewportSize({ width: 1280, height: 800 });
  await page.goto(`${BASE}/ui/regions/eu-west`);
  const table = page.getByRole("region", { name: "Monitors in eu-west" });
  await table.getByText("for 2h 30m").first().waitFor(WAIT_OPTIONS);
  await auditPage(page, "region-laptop");
  assert.equal(await table.evaluate((element) => element.scrollWidth - element.clientWidth), 0);
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

async function checkRowOpens(page, monitor) {
  await page.goto(`${BASE}/ui/monitors/${monitor}`);
  const checks = page.getByRole("region", { name: "Checks", exact: true });
  await checks.locator(".answered").first().click(WAIT_OPTIONS);
  await checks.locator(".told").waitFor();
  await checks.getByRole("button", { expanded: true }).press("Enter");
  await checks.locator(".told").waitFor({ state: "hidden" });
}

async function checkTwoFactorPrompt(page) {
  const { secret } = await callApi("POST", "/me/second-factor", { password: PASSWORD });
  const script = "import pyotp, sys; print(pyotp.TOTP(sys.argv[1]).now(), end='')";
  const code = String(execFileSync(HYPERVERGE_TEST_PYTHON, ["-c", script, secret]));
  const { recovery_codes } = await callApi("POST", "/me/second-factor/confirm", { code });

  await page.goto(`${BASE}/`);
  await page.getByLabel("Email").fill(EMAIL);
  await page.getByLabel("Password").fill(PASSWORD);
  await page.keyboard.press("Enter");
  await page.getByLabel("2FA code").waitFor(WAIT_OPTIONS);
  assert.equal(await page.getByRole("alert").count(), 0);

  await page.keyboard.type(recovery_codes[0]);
  await page.keyboard.press("Enter");
  await page.getByLabel("Filter monitors").waitFor(WAIT_OPTIONS);
}

const visitorPage = await newPage({ viewport: MOBILE_VIEWPORT });
await checkManualSearch(visitorPage);
const ownerPage = await signInAsOwner();
console.log("ready");

const { monitor } = await json(process.stdin);
await checkFind(ownerPage);
await checkRowOpens(ownerPage, monitor);
await checkRegionTableFits(ownerPage);
await checkImport(ownerPage);
await checkNumberErrors();
await checkTwoFactorPrompt(visitorPage);
await finishTest();
