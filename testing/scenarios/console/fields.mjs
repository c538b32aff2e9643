// Tests for the monitor form. The API must accept the form's example values. Saving an unedited
// form must not change the monitor. The form must normalise commonly typed input.
import assert from "node:assert/strict";
import { BASE, finishTest, auditBothViewports, signInAsOwner } from "./browser.mjs";
import { SECTIONS, monitorsWithAllFields, withNonDefaultValues } from "./full-monitors.mjs";
import { fillFields, saveMonitor } from "./monitor-form.mjs";
import { callApi } from "./steps.mjs";

for (const name of ["eu", "us"]) await callApi("POST", "/regions", { name });
await callApi("POST", "/channels", {
  name: "hook",
  kind: "webhook",
  config: { url: `${BASE}/health` },
  enabled: false,
});
await callApi("POST", "/monitors", { name: "parent", target: BASE, enabled: false });
const page = await signInAsOwner();

async function expectUnchangedAfterSave({ id, name }) {
  const originalMonitor = await callApi("GET", `/monitors/${id}`);
  // Navigate on the client, because a full page load for each monitor would be slow.
  await page.evaluate((path) => {
    history.pushState(null, "", path);
    dispatchEvent(new PopStateEvent("popstate"));
  }, `/ui/monitors/${id}/edit`);
  await page.getByLabel("Target").waitFor();

  // Each field normalises its text when it loses focus. That must not change any stored value.
  await page.locator("form :is(input, textarea)").evaluateAll((controls) => {
    for (const control of controls) control.focus({ preventScroll: true });
  });
  if (name.endsWith("http-0")) await auditBothViewports(page, "all-fields");
  assert.deepEqual(await saveMonitor(page), originalMonitor);
}

for (const [kind] of SECTIONS[0].fields[0].choices) {
  for (const [variant, spec] of monitorsWithAllFields(kind).entries()) {
    const monitor = await callApi("POST", "/monitors", spec);
    await callApi("PUT", `/monitors/${monitor.id}`, withNonDefaultValues(spec));
    // For other check types, test only the first two variants. Later variants differ only in
    // authentication, and the HTTP monitors already cover that.
    if (kind === "http" || variant < 2) await expectUnchangedAfterSave(monitor);
  }
}

async function createMonitorFromForm(fields) {
  await page.goto(`${BASE}/ui/monitors/new`);
  await fillFields(page, fields);
  return saveMonitor(page, "Create monitor");
}

assert.equal((await createMonitorFromForm({ Target: " a.test/up " })).target, "https://a.test/up");
assert.equal(
  (await createMonitorFromForm({ "Check type": "tls", Target: "b.test" })).target,
  "b.test:443",
);
assert.deepEqual(
  (
    await createMonitorFromForm({
      "Check type": "dns",
      Target: "c.test",
      Record: "TXT",
      "Expected answer 1": "a, b",
    })
  ).expect.answers,
  ["a, b"],
);
await finishTest();
