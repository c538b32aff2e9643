// Checks that the API accepts the monitor form's examples, that saving an unchanged form changes
// nothing, and that common input is normalised.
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

  // Fields normalise their text on blur, which must not change a stored value.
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
    // The remaining variants differ only in authentication, which the HTTP monitors already cover.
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
