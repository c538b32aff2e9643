// Steps in the form of a monitor, and a server for that monitor to check.
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { BASE, WITHIN } from "./browser.mjs";

/** Starts a server and returns its origin. `answer` returns the JSON for a request, or nothing for a 401. */
export async function serve(answer) {
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request;
    const json = answer({ method, url, headers, body: await text(request) });
    response.writeHead(json ? 200 : 401, { "Content-Type": "application/json" }).end(JSON.stringify(json ?? {}));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

/** Opens the form of a new monitor with all its fields, and fills them by their labels. */
export async function fillMonitor(page, fields) {
  await page.goto(`${BASE}/ui/monitors/new`);
  for (const section of ["Authentication", "Request and more"]) await page.getByText(section, { exact: true }).click();
  for (const [label, value] of Object.entries({ Every: "3s", "Times out after": "3s", ...fields })) {
    await page.getByLabel(label).fill(value);
  }
}

/** Saves the form, and waits until the monitor is up. */
export async function createMonitor(page) {
  await page.getByRole("button", { name: "Create monitor" }).click();
  await page.locator(".head .badge.up").waitFor(WITHIN);
}

/** The error that a field shows. */
export const refusalOf = (scope, label) => scope.locator(".field.refused", { hasText: label }).getByRole("alert").innerText(WITHIN);
