// Monitors an API from the console: a pasted curl command, OAuth 2, GraphQL, and the chart of measurements.
import assert from "node:assert/strict";
import { BASE, WITHIN, finish, inspectBothSizes, open } from "./browser.mjs";
import {
  check,
  createMonitor,
  fillFields,
  fillMonitor,
  refusalOf,
  removeMonitor,
  saveMonitor,
  serve,
  unfold,
} from "./monitor-form.mjs";

const CLIENT_SECRET = "secret-of-the-test-client";
const TOKEN = "token-of-the-test-client";
const SEARCH = '{"text":"café!"}';

async function pasteCurl(page) {
  const origin = await serve(({ method, headers, body }) =>
    method === "POST" && headers["x-shop"] === "<b>north</b>" && body === SEARCH ? {} : null,
  );
  await fillMonitor(page, { Labels: "team:shop" });
  await page.getByText("Import from a curl command").click();
  const fill = async (command) => {
    await page.getByLabel("curl command").fill(command);
    await page.getByRole("button", { name: "Import command" }).click();
  };
  await fill("curl 'unclosed");
  await page.locator(".action").getByRole("alert").waitFor(WITHIN);
  await fill(
    [
      `curl '${origin}/search'`,
      "-H 'content-type: application/json'",
      "-H 'x-shop: <b>north</b>'",
      `-H 'if-none-match: W/"5"'`,
      `--data-raw $'{"text":"café\\u0021"}'`,
    ].join(" \\\n  "),
  );
  await page.getByText(/Not imported: .*if-none-match/i).waitFor(WITHIN);
  assert.equal(await page.getByLabel("Target").inputValue(), `${origin}/search`);
  assert.equal(await page.getByLabel("Method").inputValue(), "POST");
  await page.getByRole("button", { name: "Remove team:shop" }).waitFor(WITHIN);
  await inspectBothSizes(page, "curl");
  await createMonitor(page);
}

async function useOAuth(page) {
  const basic = `Basic ${btoa(`monitor:${CLIENT_SECRET}`)}`;
  const login = await serve(({ headers, body }) => {
    const form = new URLSearchParams(body);
    const isClient =
      headers.authorization === basic &&
      form.get("scope") === "orders.read stock.read" &&
      form.get("audience") === "orders";
    return isClient ? { access_token: TOKEN, token_type: "Bearer", expires_in: 600 } : null;
  });
  const isRight = ({ headers, body }) =>
    headers.authorization === `Bearer ${TOKEN}` &&
    headers["content-type"] === "application/json" &&
    body === SEARCH;
  const api = await serve((request) => (isRight(request) ? { state: "ready" } : null));
  await fillMonitor(page, {
    Target: api,
    Title: "Orders (EU) – Search",
    Method: "POST",
    Body: SEARCH,
    "Auth type": "oauth2",
    "Token URL": "no where",
    "Client ID": "monitor",
    "Client secret": CLIENT_SECRET,
    Scopes: "orders.read, stock.read",
    Audience: "orders",
  });
  assert.equal(await page.getByLabel("Client secret").getAttribute("type"), "password");
  await page.getByRole("button", { name: "Create monitor" }).click();
  assert.match(await refusalOf(page, "Token URL"), /whitespace/);
  await page.locator(".refused input:focus").waitFor(WITHIN);
  await inspectBothSizes(page, "oauth");
  await fillFields(page, { "Token URL": `${login}/token` });
  await createMonitor(page);

  // The form does not show the stored secret, and a change of another field keeps it.
  await page.getByRole("link", { name: "Edit" }).click();
  assert.equal(await page.getByLabel("Client secret").inputValue(), "__redacted__");
  await check(page, "Test passed.");
  await page.getByRole("button", { name: '"ready"' }).click();
  await fillFields(page, { Labels: "team:orders" });
  const orders = await saveMonitor(page);
  assert.deepEqual(
    [orders.name, orders.assert, orders.labels],
    ["orders-eu-search", ['response.json().state == "ready"'], { team: "orders" }],
  );
  await check(page, "Check passed.");

  await page.goto(`${BASE}/ui/monitors/new?clone=${orders.id}`);
  await fillFields(page, { Target: login });
  await page.getByRole("button", { name: "Create monitor" }).click();
  assert.match(await refusalOf(page, "Client secret"), /must be re-entered/);
  await fillFields(page, { Target: `${api}/stock` });
  await createMonitor(page);
  await removeMonitor(page, orders);
}

async function queryGraphql(page) {
  const api = await serve(({ body }) =>
    JSON.parse(body).variables.id === 7 ? { data: { order: 7 } } : null,
  );
  await fillMonitor(page, { Target: api, Name: "graph" });
  for (const section of ["GraphQL", "Advanced assertions"]) await unfold(page, section);
  await fillFields(page, {
    Query: "{ order }",
    Variables: '{"id": 7}',
    "Degraded if first": "3s",
    "JSON Schema \\(degraded": '{"requried": []}',
  });
  await createMonitor(page);
  await page.getByRole("alert").getByText("did you mean `required`").waitFor(WITHIN);
  await inspectBothSizes(page, "saved-with-warnings");
  await page.getByRole("region", { name: "Checks" }).getByRole("button").first().click(WITHIN);
  await page.getByText("First body byte").waitFor(WITHIN);
}

async function measure(page) {
  const api = await serve(() => ({ waiting: 42 }));
  const numbers = {
    "Measurement 1: key": "waiting",
    "Measurement 1: value": "response.json().waiting",
    "Measurement 2: key": "absent",
    "Measurement 2: value": "response.json().absent",
  };
  await fillMonitor(page, { Target: api, Name: "queue", ...numbers });
  await createMonitor(page);
  const card = page.locator(".card", { hasText: "Measurements" });
  for (const range of ["7d", "24h", "1h"]) {
    await card.getByRole("button", { name: range }).click();
    await card
      .getByRole("img", { name: "waiting: constant at 42" })
      .locator("path[d^=M]")
      .first()
      .waitFor({ state: "attached", ...WITHIN });
  }
  await card.getByRole("img", { name: "absent: no data" }).waitFor(WITHIN);
  await inspectBothSizes(page, "measurements");
}

const page = await open();
await pasteCurl(page);
await useOAuth(page);
await queryGraphql(page);
await measure(page);
await finish();
