// Monitors an API from the console: a pasted curl command, OAuth 2, and the chart of measurements.
import assert from "node:assert/strict";
import { WITHIN, finish, inspectBothSizes, open } from "./browser.mjs";
import { createMonitor, fillMonitor, refusalOf, serve } from "./monitor-form.mjs";

const CLIENT_SECRET = "secret-of-the-test-client";
const TOKEN = "token-of-the-test-client";
const SEARCH = '{"text":"café!"}';

async function pasteCurl(page) {
  const origin = await serve(({ method, headers, body }) => (method === "POST" && headers["x-shop"] === "<b>north</b>" && body === SEARCH ? {} : null));
  await fillMonitor(page, { Labels: "team:shop" });
  await page.getByText("Start from a curl command").click();
  const fill = async (command) => {
    await page.getByLabel("curl command").fill(command);
    await page.getByRole("button", { name: "Fill the form" }).click();
  };
  await fill("curl 'unclosed");
  await page.locator(".action").getByRole("alert").waitFor(WITHIN);
  await fill([
    `curl '${origin}/search'`, "-H 'content-type: application/json'", "-H 'x-shop: <b>north</b>'", `-H 'if-none-match: W/"5"'`,
    `--data-raw $'{"text":"café\\u0021"}'`,
  ].join(" \\\n  "));
  await page.getByText(/Not imported: .*if-none-match/i).waitFor(WITHIN);
  assert.equal(await page.getByLabel("Target").inputValue(), `${origin}/search`);
  assert.equal(await page.getByLabel("Method").inputValue(), "POST");
  assert.equal(await page.getByLabel("Labels").inputValue(), "team:shop");
  await inspectBothSizes(page, "curl");
  await createMonitor(page);
}

async function useOAuth(page) {
  const basic = `Basic ${btoa(`monitor:${CLIENT_SECRET}`)}`;
  const login = await serve(({ headers, body }) => {
    const form = new URLSearchParams(body);
    const isClient = headers.authorization === basic && form.get("scope") === "orders.read stock.read" && form.get("audience") === "orders";
    return isClient ? { access_token: TOKEN, token_type: "Bearer", expires_in: 600 } : null;
  });
  const api = await serve(({ headers }) => (headers.authorization === `Bearer ${TOKEN}` ? {} : null));
  await fillMonitor(page, {
    Target: api, Name: "orders", "token URL": "nowhere", "client id": "monitor", "client secret": CLIENT_SECRET,
    scopes: "orders.read, stock.read", audience: "orders",
  });
  await page.getByRole("button", { name: "Create monitor" }).click();
  assert.match(await refusalOf(page, "token URL"), /URL/);
  await inspectBothSizes(page, "oauth");
  await page.getByLabel("token URL").fill(`${login}/token`);
  await createMonitor(page);

  // The form does not show the stored secret, and a change of another field keeps it.
  await page.getByRole("link", { name: "Edit" }).click();
  assert.equal(await page.getByLabel("client secret").inputValue(), "__redacted__");
  await page.getByLabel("Labels").fill("team:orders");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("team:orders").waitFor(WITHIN);
  await page.getByRole("button", { name: "Check from every region" }).click();
  await page.getByText("Up just now.").waitFor(WITHIN);
}

async function measure(page) {
  const api = await serve(() => ({ waiting: 42 }));
  const numbers = "waiting: response.json().waiting\nabsent: response.json().absent";
  await fillMonitor(page, { Target: api, Name: "queue", "Numbers to keep": numbers });
  await createMonitor(page);
  const card = page.locator(".card", { hasText: "Measurements" });
  for (const range of ["7d", "24h", "1h"]) {
    await card.getByRole("button", { name: range }).click();
    await card.getByRole("img", { name: "waiting: always 42" }).locator("path[d^=M]").first().waitFor({ state: "attached", ...WITHIN });
  }
  await card.getByRole("img", { name: "absent: no data" }).waitFor(WITHIN);
  await inspectBothSizes(page, "measurements");
}

const page = await open();
await pasteCurl(page);
await useOAuth(page);
await measure(page);
await finish();
