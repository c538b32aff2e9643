// Steps in the form of a monitor, and a server for that monitor to check.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { BASE, WITHIN } from "./browser.mjs";
import { list, press, pressAndAgree, type } from "./steps.mjs";

/** Starts a server and returns its origin. `answer` returns the body for a request, or nothing for a 401. */
export async function serve(answer) {
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const json = answer({ method, url, headers, body: await text(request) }, response);
    response
      .writeHead(json ? 200 : 401, { "Content-Type": "application/json" })
      .end(typeof json === "string" ? json : JSON.stringify(json ?? {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

export const unfold = (within, section) =>
  within.locator("summary").getByText(section, { exact: true }).click();

/** Types into fields key by key, and chooses in lists. It finds each by the beginning of its label. */
export async function fillFields(within, fields) {
  for (const [label, value] of Object.entries(fields)) {
    const start = new RegExp(`^${label}`);
    const isList = await within.getByLabel(start).evaluate((control) => control.matches("select"));
    await (isList ? within.getByLabel(start).selectOption(value) : type(within, start, value));
  }
}

/** Opens the form of a new monitor, and fills it. */
export async function fillMonitor(page, fields) {
  await page.goto(`${BASE}/ui/monitors/new`);
  for (const section of ["Authentication", "Custom measurements"]) await unfold(page, section);
  await fillFields(page, { Interval: "3s", Timeout: "3s", ...fields });
}

/** Checks the monitor from its form or its page, and waits for this sentence. */
export async function check(page, sentence) {
  await press(page, "Check from every region");
  await page.getByText(sentence).waitFor(WITHIN);
}

/** Saves the form, and returns the stored monitor. */
export async function saveMonitor(page, button = "Save") {
  const sent = page.waitForResponse(
    (response) => response.request().method() !== "GET" && response.url().includes("/monitors"),
  );
  await press(page, button);
  const monitor = await (await sent).json();
  assert.ok(monitor.id, JSON.stringify(monitor));
  await page.getByRole("link", { name: "Edit", exact: true }).waitFor(WITHIN);
  return monitor;
}

export async function removeMonitor(page, { id }) {
  await page.goto(`${BASE}/ui/monitors/${id}`);
  await pressAndAgree(page, "Delete");
  await page.waitForURL(`${BASE}/ui/`);
  assert.ok((await list("/monitors")).every((monitor) => monitor.id !== id));
}

/** Saves the form, and waits until the monitor is up. */
export async function createMonitor(page) {
  await page.getByRole("button", { name: "Create monitor" }).click();
  await page.locator(".head .badge.up").waitFor(WITHIN);
}

/** The error that a field shows. */
export const refusalOf = (scope, label) =>
  scope.locator(".field.refused", { hasText: label }).getByRole("alert").innerText(WITHIN);
