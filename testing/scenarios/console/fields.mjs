// The API accepts each example of the form, an unchanged form changes nothing, and ordinary input is understood.
import assert from "node:assert/strict";
import { BASE, finish, inspectBothSizes, open } from "./browser.mjs";
import { SECTIONS, fullMonitors, withoutDefaults } from "./full-monitors.mjs";
import { fillFields, saveMonitor } from "./monitor-form.mjs";
import { call } from "./steps.mjs";

for (const name of ["eu", "us"]) await call("POST", "/regions", { name });
await call("POST", "/channels", {
  name: "hook",
  kind: "webhook",
  config: { url: `${BASE}/health` },
  enabled: false,
});
await call("POST", "/monitors", { name: "parent", target: BASE, enabled: false });
const page = await open();

async function saveUnchanged({ id, name }) {
  const before = await call("GET", `/monitors/${id}`);
  // Within the page, because loading it for each monitor takes most of the time.
  await page.evaluate((path) => {
    history.pushState(null, "", path);
    dispatchEvent(new PopStateEvent("popstate"));
  }, `/ui/monitors/${id}/edit`);
  await page.getByLabel("Target").waitFor();
  // Leaving a field completes its text, which must not change a stored value.
  await page.locator("form :is(input, textarea)").evaluateAll((controls) => {
    for (const control of controls) control.focus({ preventScroll: true });
  });
  if (name.endsWith("http-0")) await inspectBothSizes(page, "all-fields");
  assert.deepEqual(await saveMonitor(page), before);
}

for (const [kind] of SECTIONS[0].options[0].choices) {
  for (const [variant, spec] of fullMonitors(kind).entries()) {
    const monitor = await call("POST", "/monitors", spec);
    await call("PUT", `/monitors/${monitor.id}`, withoutDefaults(spec));
    // Further variants differ only in their credentials, which these kinds share with http.
    if (kind === "http" || variant < 2) await saveUnchanged(monitor);
  }
}

async function create(fields) {
  await page.goto(`${BASE}/ui/monitors/new`);
  await fillFields(page, fields);
  return saveMonitor(page, "Create monitor");
}

assert.equal((await create({ Target: " a.test/up " })).target, "https://a.test/up");
assert.equal((await create({ "Check type": "tls", Target: "b.test" })).target, "b.test:443");
assert.deepEqual(
  (
    await create({
      "Check type": "dns",
      Target: "c.test",
      Record: "TXT",
      "Expected answer 1": "a, b",
    })
  ).expect.answers,
  ["a, b"],
);
await finish();
