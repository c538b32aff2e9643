// Test helpers for filling in the monitor form. One helper starts a server for monitors to check.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { BASE, WAIT_OPTIONS } from "./browser.mjs";
import { listItems, clickButton, clickAndConfirm, typeInto } from "./steps.mjs";

/**
 * Starts a server and returns its origin. `handler` returns the JSON response body. If it returns
 * nothing, the server responds with HTTP 401.
 */
export async function startJsonServer(handler) {
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const json = handler({ method, url, headers, body: await text(request) }, response);
    response
      .writeHead(json ? 200 : 401, { "Content-Type": "application/json" })
      .end(typeof json === "string" ? json : JSON.stringify(json ?? {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

export const expandSection = (scope, section) =>
  scope.locator("summary").getByText(section, { exact: true }).click();

/** Fills in text fields and dropdowns. Each key of `fields` matches the start of a label. */
export async function fillFields(scope, fields) {
  for (const [label, value] of Object.entries(fields)) {
    const labelPattern = new RegExp(`^${label}`);
    const isSelect = await scope
      .getByLabel(labelPattern)
      .evaluate((control) => control.matches("select"));
    await (isSelect
      ? scope.getByLabel(labelPattern).selectOption(value)
      : typeInto(scope, labelPattern, value));
  }
}

export async function fillNewMonitorForm(page, fields) {
  await page.goto(`${BASE}/ui/monitors/new`);
  for (const section of ["Authentication", "Custom measurements"])
    await expandSection(page, section);
  await fillFields(page, { Interval: "3s", Timeout: "3s", ...fields });
}

/** Runs an on-demand check from the monitor's form or page, and waits for `expectedText`. */
export async function runCheckAndExpect(page, expectedText) {
  await clickButton(page, "Check from every region");
  await page.getByText(expectedText).waitFor(WAIT_OPTIONS);
}

/** Saves the form, and returns the stored monitor. */
export async function saveMonitor(page, button = "Save") {
  const saveResponse = page.waitForResponse(
    (response) => response.request().method() !== "GET" && response.url().includes("/monitors"),
  );
  await clickButton(page, button);
  const monitor = await (await saveResponse).json();
  assert.ok(monitor.id, JSON.stringify(monitor));
  await page.getByRole("link", { name: "Edit", exact: true }).waitFor(WAIT_OPTIONS);
  return monitor;
}

export async function removeMonitor(page, { id }) {
  await page.goto(`${BASE}/ui/monitors/${id}`);
  await clickAndConfirm(page, "Delete");
  await page.waitForURL(`${BASE}/ui/`);
  assert.ok((await listItems("/monitors")).every((monitor) => monitor.id !== id));
}

/** Saves the form, and waits until the monitor is up. */
export async function createMonitor(page) {
  await page.getByRole("button", { name: "Create monitor" }).click();
  await page.locator(".head .badge.up").waitFor(WAIT_OPTIONS);
}

/** Returns the validation error shown for the field with this label. */
export const fieldError = (scope, label) =>
  scope.locator(".field.refused", { hasText: label }).getByRole("alert").innerText(WAIT_OPTIONS);
