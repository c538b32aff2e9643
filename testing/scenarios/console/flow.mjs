// Types a flow of three steps and a dialogue, tries them, and changes and removes the flow.
import assert from "node:assert/strict";
import { BASE, WITHIN, finish, inspectBothSizes, open } from "./browser.mjs";
import {
  check,
  createMonitor,
  fillFields,
  fillMonitor,
  removeMonitor,
  saveMonitor,
  serve,
  unfold,
} from "./monitor-form.mjs";
import { press } from "./steps.mjs";

const LOGIN = '{"password": "open, sesame"}';
const TICKET = "ticket-of-the-test";
const ORDER = "order-4711";
let cancelled = 0;

const shop = await serve(({ method, url, headers, body }) => {
  if (url === "/login")
    return body === LOGIN && headers["content-type"] === "application/json"
      ? { token: TICKET }
      : null;
  if (headers.authorization !== `Bearer ${TICKET}`) return null;
  if (url === "/orders") return { id: ORDER, state: "open", items: [{ "unit-price": 9.5 }] };
  return method === "DELETE" && url === `/orders/${ORDER}` ? { cancelled: ++cancelled } : null;
});

const page = await open();
const step = (number) => page.getByRole("group", { name: `Step ${number}` });
const scripts = [];
page.on("request", (request) => scripts.push(request.url()));
const hasEditor = () => scripts.some((url) => url.includes("/code-editor-"));

async function addStep(number, fields) {
  await press(page, "Add a step");
  await unfold(step(number), "Headers, authentication and retries");
  await fillFields(step(number), fields);
}

async function createFlow() {
  await fillMonitor(page, { "Check type": "flow", Target: shop, Title: "Checkout" });
  assert.ok(!hasEditor());
  await fillFields(step(1), {
    "Step name": "sign in",
    Method: "POST",
    Path: "login",
    Body: LOGIN,
    "Extract variable 1: key": "token",
    "Extract variable 1: value": "response.json().token",
  });
  assert.ok(hasEditor());
  await addStep(2, {
    "Step name": "order",
    Path: "/orders",
    "Auth type": "bearer",
    "Bearer token": "{{token}}",
  });
  await check(page, "Test passed.");
  await press(page, "Extract id");
  await press(page, "9.5");
  await page.getByText("Settings have changed since this test.").waitFor(WITHIN);
  await addStep(3, {
    "Step name": "cancel",
    Method: "DELETE",
    Path: `${shop}/orders/{{id}}`,
    "Header 1: key": "Authorization",
    "Header 1: value": "Bearer {{token}}",
  });
  await step(3).getByLabel("Cleanup step").check();
  await check(page, "Test passed.");
  await page.getByRole("figure", { name: "Step durations" }).getByText("cancel").waitFor(WITHIN);
  assert.equal(cancelled, 1);
  assert.doesNotMatch(await page.locator(".answers").innerText(), new RegExp(`${TICKET}|${ORDER}`));
  await inspectBothSizes(page, "flow");
  await createMonitor(page);
}

async function changeFlow() {
  await page.emulateMedia({ colorScheme: "dark" });
  await page.getByRole("link", { name: "Edit" }).click();
  await press(step(3), "Move up");
  await press(page, "Save");
  await step(2).getByText("uses {{id}}, which is not extracted by an earlier step").waitFor(WITHIN);
  await press(step(2), "Remove step");
  await fillFields(step(2), { "Assertion 2": 'response.json().state == "paid"' });
  await check(page, "Test failed. The monitor would be down.");
  await inspectBothSizes(page, "flow-dark");
  await press(step(2), "Remove assertion 2");
  const flow = await saveMonitor(page);
  assert.deepEqual(
    flow.flow.steps.map((one) => one.assert),
    [undefined, ['response.json().items[0]["unit-price"] == 9.5']],
  );
  await check(page, "Check passed.");
  await removeMonitor(page, flow);
}

async function tryDialogue() {
  await page.goto(`${BASE}/ui/monitors/new`);
  await fillFields(page, { "Check type": "tcp", Target: shop });
  for (const [place, text] of ["GET / HTTP/1.0\\r\\n\\r\\n", " 401 "].entries()) {
    await press(page, "Add a step");
    await fillFields(step(place + 1), { Text: text });
  }
  await check(page, "Test passed.");
}

await createFlow();
await changeFlow();
await tryDialogue();
await finish();
