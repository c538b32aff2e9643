// Browser tests for creating, editing and deleting a multi-step (flow) monitor. They also cover the
// send and expect steps of TCP monitors.
import assert from "node:assert/strict";
import { BASE, WAIT_OPTIONS, finishTest, auditBothViewports, signInAsOwner } from "./browser.mjs";
import {
  runCheckAndExpect,
  createMonitor,
  fillFields,
  fillNewMonitorForm,
  removeMonitor,
  saveMonitor,
  startJsonServer,
  expandSection,
} from "./monitor-form.mjs";
import { clickButton } from "./steps.mjs";

const LOGIN_BODY = '{"password": "open, sesame"}';
const SESSION_TOKEN = "ticket-of-the-test";
const ORDER_ID = "order-4711";
let cancellationCount = 0;

const shopOrigin = await startJsonServer(({ method, url, headers, body }) => {
  if (url === "/login")
    return body === LOGIN_BODY && headers["content-type"] === "application/json"
      ? { token: SESSION_TOKEN }
      : null;
  if (headers.authorization !== `Bearer ${SESSION_TOKEN}`) return null;
  if (url === "/orders") return { id: ORDER_ID, state: "open", items: [{ "unit-price": 9.5 }] };
  return method === "DELETE" && url === `/orders/${ORDER_ID}`
    ? { cancelled: ++cancellationCount }
    : null;
});

const page = await signInAsOwner();
const stepGroup = (number) => page.getByRole("group", { name: `Step ${number}` });
const requestedUrls = [];
page.on("request", (request) => requestedUrls.push(request.url()));
const isCodeEditorLoaded = () => requestedUrls.some((url) => url.includes("/code-editor-"));

async function addStep(number, fields) {
  await clickButton(page, "Add a step");
  await expandSection(stepGroup(number), "Headers, authentication and retries");
  await fillFields(stepGroup(number), fields);
}

async function createFlow() {
  await fillNewMonitorForm(page, { "Check type": "flow", Target: shopOrigin, Title: "Checkout" });
  assert.ok(!isCodeEditorLoaded());
  await fillFields(stepGroup(1), {
    "Step name": "sign in",
    Method: "POST",
    Path: "login",
    Body: LOGIN_BODY,
    "Extract variable 1: key": "token",
    "Extract variable 1: value": "response.json().token",
  });
  assert.ok(isCodeEditorLoaded());

  await addStep(2, {
    "Step name": "order",
    Path: "/orders",
    "Auth type": "bearer",
    "Bearer token": "{{token}}",
  });
  await runCheckAndExpect(page, "Test passed.");
  await clickButton(page, "Extract id");
  await clickButton(page, "9.5");
  await page.getByText("Settings have changed since this test.").waitFor(WAIT_OPTIONS);

  await addStep(3, {
    "Step name": "cancel",
    Method: "DELETE",
    Path: `${shopOrigin}/orders/{{id}}`,
    "Header 1: key": "Authorization",
    "Header 1: value": "Bearer {{token}}",
  });
  await stepGroup(3).getByLabel("Cleanup step").check();
  await runCheckAndExpect(page, "Test passed.");
  await page
    .getByRole("figure", { name: "Step durations" })
    .getByText("cancel")
    .waitFor(WAIT_OPTIONS);
  assert.equal(cancellationCount, 1);
  assert.doesNotMatch(
    await page.locator(".answers").innerText(),
    new RegExp(`${SESSION_TOKEN}|${ORDER_ID}`),
  );
  await auditBothViewports(page, "flow");
  await createMonitor(page);
}

async function editAndDeleteFlow() {
  await page.emulateMedia({ colorScheme: "dark" });
  await page.getByRole("link", { name: "Edit" }).click();
  await clickButton(stepGroup(3), "Move up");
  await clickButton(page, "Save");
  await stepGroup(2)
    .getByText("uses {{id}}, which is not extracted by an earlier step")
    .waitFor(WAIT_OPTIONS);

  await clickButton(stepGroup(2), "Remove step");
  await fillFields(stepGroup(2), { "Assertion 2": 'response.json().state == "paid"' });
  await runCheckAndExpect(page, "Test failed. The monitor would be down.");
  await auditBothViewports(page, "flow-dark");

  await clickButton(stepGroup(2), "Remove assertion 2");
  const flow = await saveMonitor(page);
  assert.deepEqual(
    flow.flow.steps.map((step) => step.assert),
    [undefined, ['response.json().items[0]["unit-price"] == 9.5']],
  );
  await runCheckAndExpect(page, "Check passed.");
  await removeMonitor(page, flow);
}

async function testTcpSteps() {
  await page.goto(`${BASE}/ui/monitors/new`);
  await fillFields(page, { "Check type": "tcp", Target: shopOrigin });
  for (const [index, text] of ["GET / HTTP/1.0\\r\\n\\r\\n", " 401 "].entries()) {
    await clickButton(page, "Add a step");
    await fillFields(stepGroup(index + 1), { Text: text });
  }
  await runCheckAndExpect(page, "Test passed.");
}

await createFlow();
await editAndDeleteFlow();
await testTcpSteps();
await finishTest();
