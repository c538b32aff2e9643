// Browser tests for API monitoring: curl import, OAuth 2, GraphQL and custom measurements.
import assert from "node:assert/strict";
import { BASE, WAIT_OPTIONS, finishTest, auditBothViewports, signInAsOwner } from "./browser.mjs";
import {
  runCheckAndExpect,
  createMonitor,
  fillFields,
  fillNewMonitorForm,
  fieldError,
  removeMonitor,
  saveMonitor,
  startJsonServer,
  expandSection,
} from "./monitor-form.mjs";

const CLIENT_SECRET = "secret-of-the-test-client";
const TOKEN = "token-of-the-test-client";
const SEARCH_BODY = '{"text":"café!"}';

async function testCurlImport(page) {
  const origin = await startJsonServer(({ method, headers, body }) =>
    method === "POST" && headers["x-shop"] === "<b>north</b>" && body === SEARCH_BODY ? {} : null,
  );
  await fillNewMonitorForm(page, { Labels: "team:shop" });
  await page.getByText("Import from a curl command").click();
  const importCommand = async (command) => {
    await page.getByLabel("curl command").fill(command);
    await page.getByRole("button", { name: "Import command" }).click();
  };
  await importCommand("curl 'unclosed");
  await page.locator(".action").getByRole("alert").waitFor(WAIT_OPTIONS);

  await importCommand(
    [
      `curl '${origin}/search'`,
      "-H 'content-type: application/json'",
      "-H 'x-shop: <b>north</b>'",
      `-H 'if-none-match: W/"5"'`,
      `--data-raw $'{"text":"café\\u0021"}'`,
    ].join(" \\\n  "),
  );
  await page.getByText(/Not imported: .*if-none-match/i).waitFor(WAIT_OPTIONS);
  assert.equal(await page.getByLabel("Target").inputValue(), `${origin}/search`);
  assert.equal(await page.getByLabel("Method").inputValue(), "POST");
  await page.getByRole("button", { name: "Remove team:shop" }).waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "curl");
  await createMonitor(page);
}

async function testOAuthMonitor(page) {
  const basicAuth = `Basic ${btoa(`monitor:${CLIENT_SECRET}`)}`;
  const tokenServerOrigin = await startJsonServer(({ headers, body }) => {
    const form = new URLSearchParams(body);
    const isValidClient =
      headers.authorization === basicAuth &&
      form.get("scope") === "orders.read stock.read" &&
      form.get("audience") === "orders";
    return isValidClient ? { access_token: TOKEN, token_type: "Bearer", expires_in: 600 } : null;
  });
  const isValidRequest = ({ headers, body }) =>
    headers.authorization === `Bearer ${TOKEN}` &&
    headers["content-type"] === "application/json" &&
    body === SEARCH_BODY;
  const apiOrigin = await startJsonServer((request) =>
    isValidRequest(request) ? { state: "ready" } : null,
  );
  await fillNewMonitorForm(page, {
    Target: apiOrigin,
    Title: "Orders (EU) – Search",
    Method: "POST",
    Body: SEARCH_BODY,
    "Auth type": "oauth2",
    "Token URL": "no where",
    "Client ID": "monitor",
    "Client secret": CLIENT_SECRET,
    Scopes: "orders.read, stock.read",
    Audience: "orders",
  });
  assert.equal(await page.getByLabel("Client secret").getAttribute("type"), "password");

  await page.getByRole("button", { name: "Create monitor" }).click();
  assert.match(await fieldError(page, "Token URL"), /whitespace/);
  await page.locator(".refused input:focus").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "oauth");
  await fillFields(page, { "Token URL": `${tokenServerOrigin}/token` });
  await createMonitor(page);

  // The form redacts the stored secret. Editing another field must leave that secret unchanged.
  await page.getByRole("link", { name: "Edit" }).click();
  assert.equal(await page.getByLabel("Client secret").inputValue(), "__redacted__");
  await runCheckAndExpect(page, "Test passed.");
  await page.getByRole("button", { name: '"ready"' }).click();
  await fillFields(page, { Labels: "team:orders" });
  const ordersMonitor = await saveMonitor(page);
  assert.deepEqual(
    [ordersMonitor.name, ordersMonitor.assert, ordersMonitor.labels],
    ["orders-eu-search", ['response.json().state == "ready"'], { team: "orders" }],
  );
  await runCheckAndExpect(page, "Check passed.");

  await page.goto(`${BASE}/ui/monitors/new?clone=${ordersMonitor.id}`);
  await fillFields(page, { Target: tokenServerOrigin });
  await page.getByRole("button", { name: "Create monitor" }).click();
  assert.match(await fieldError(page, "Client secret"), /must be re-entered/);

  await fillFields(page, { Target: `${apiOrigin}/stock` });
  await createMonitor(page);
  await removeMonitor(page, ordersMonitor);
}

async function testGraphqlMonitor(page) {
  const apiOrigin = await startJsonServer(({ body }) =>
    JSON.parse(body).variables.id === 7 ? { data: { order: 7 } } : null,
  );
  await fillNewMonitorForm(page, { Target: apiOrigin, Name: "graph" });
  for (const section of ["GraphQL", "Advanced assertions"]) await expandSection(page, section);

  await fillFields(page, {
    Query: "{ order }",
    Variables: '{"id": 7}',
    "Degraded if first": "3s",
    "JSON Schema \\(degraded": '{"requried": []}',
  });
  await createMonitor(page);
  await page.getByRole("alert").getByText("did you mean `required`").waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "saved-with-warnings");
  await page
    .getByRole("region", { name: "Checks" })
    .getByRole("button")
    .first()
    .click(WAIT_OPTIONS);
  await page.getByText("First body byte").waitFor(WAIT_OPTIONS);
}

async function testMeasurementCharts(page) {
  const apiOrigin = await startJsonServer(() => ({ waiting: 42 }));
  const measurementFields = {
    "Measurement 1: key": "waiting",
    "Measurement 1: value": "response.json().waiting",
    "Measurement 2: key": "absent",
    "Measurement 2: value": "response.json().absent",
  };
  await fillNewMonitorForm(page, { Target: apiOrigin, Name: "queue", ...measurementFields });
  await createMonitor(page);
  const card = page.locator(".card", { hasText: "Measurements" });
  for (const range of ["7d", "24h", "1h"]) {
    await card.getByRole("button", { name: range }).click();
    await card
      .getByRole("img", { name: "waiting: constant at 42" })
      .locator("path[d^=M]")
      .first()
      .waitFor({ state: "attached", ...WAIT_OPTIONS });
  }
  await card.getByRole("img", { name: "absent: no data" }).waitFor(WAIT_OPTIONS);
  await auditBothViewports(page, "measurements");
}

const page = await signInAsOwner();
await testCurlImport(page);
await testOAuthMonitor(page);
await testGraphqlMonitor(page);
await testMeasurementCharts(page);
await finishTest();
