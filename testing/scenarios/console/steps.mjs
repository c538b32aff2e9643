// Test helpers that enter input as a user would. Other helpers read the results through the API.
import assert from "node:assert/strict";

const { BASE, EMAIL, PASSWORD } = process.env;
const headers = { "Content-Type": "application/json" };

async function sendApiRequest(method, path, body) {
  const response = await fetch(`${BASE}/api/v1${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${text}`);
  return text && JSON.parse(text);
}

/** Sends an API request as the owner, and fails the test on an error response. */
export async function callApi(method, path, body) {
  if (!headers.Authorization) {
    const session = await sendApiRequest("POST", "/auth/login", {
      email: EMAIL,
      password: PASSWORD,
    });
    headers.Authorization = `Bearer ${session.access_token}`;
  }
  return sendApiRequest(method, path, body);
}

export const listItems = async (path) => (await callApi("GET", path)).items;

export const clickButton = (scope, name) =>
  scope.getByRole("button", { name, exact: true }).click();

/**
 * Clicks a button that opens a confirmation dialog. Then clicks the dialog's button of the same
 * name.
 */
export async function clickAndConfirm(scope, name) {
  await clickButton(scope, name);
  await clickButton((scope.page?.() ?? scope).getByRole("alertdialog"), name);
}

export async function typeInto(scope, label, text) {
  await scope.getByLabel(label).clear();
  await scope.getByLabel(label).pressSequentially(text);
}

/** Fills each form field with the example value in its `data-example` attribute. */
export async function typeExamples(scope) {
  // Find all fields before filling any, because a field may lose `data-example` once it has a
  // value.
  for (const field of await scope.locator(".field[data-example]").elementHandles()) {
    const control = await field.$("input, textarea");
    const example = await field.getAttribute("data-example");
    await control.fill(example);
  }
}

/** Waits for a combobox's options to load, then types `text` and presses Enter. */
export async function pickOption(scope, name, text) {
  const input = scope.getByRole("combobox", { name, exact: true });
  await input.click();
  await scope.getByRole("listbox").waitFor();
  await input.pressSequentially(text);
  await input.press("Enter");
}
