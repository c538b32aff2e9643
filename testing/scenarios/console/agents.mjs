// Browser tests for filtering, sorting and draining agents.
// Run by testing/harness/fleet/test_agent_fleet.py.
import { json } from "node:stream/consumers";
import { BASE, WAIT_OPTIONS, auditBothViewports, finishTest, signInAsOwner } from "./browser.mjs";

const page = await signInAsOwner();
await json(process.stdin);
const selectListOption = (parameter, value) =>
  page.locator(`[data-field="agents.${parameter}"] select`).selectOption(value);
const waitForListedHosts = (expected) =>
  page.waitForFunction(
    (hosts) =>
      [...document.querySelectorAll("tbody b")].map((cell) => cell.textContent).join() === hosts,
    expected,
    WAIT_OPTIONS,
  );

await page.goto(`${BASE}/ui/regions?view=agents`);
await waitForListedHosts("probe-9,probe-10,probe-1");
await selectListOption("sort", "host");
await waitForListedHosts("probe-1,probe-9,probe-10");
await page.getByLabel("Select all").check();
await auditBothViewports(page, "agents");

await selectListOption("region", "eu");
await waitForListedHosts("probe-9,probe-10");
await page.getByRole("button", { name: "Drain 2 selected" }).click();
await page.getByRole("alertdialog").getByRole("button", { name: "Drain 2 selected" }).click();
await page.getByText("draining, last seen").nth(1).waitFor(WAIT_OPTIONS);
await selectListOption("version", "outdated");
await waitForListedHosts("probe-10");
await selectListOption("status", "offline");
await page.getByText("No agents match").waitFor(WAIT_OPTIONS);

await page.locator("input[list=regions]").fill("eu");
await page.getByRole("button", { name: "Generate install command" }).click();
await page.getByRole("button", { name: "Docker" }).click();
await page.getByText(/docker run .* -e HYPERVERGE_ENROLLMENT__TOKEN=\w/s).waitFor(WAIT_OPTIONS);
await finishTest();
