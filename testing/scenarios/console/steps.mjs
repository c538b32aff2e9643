// Typing as a person does, and asking the API what came of it.
import assert from "node:assert/strict";

const { BASE, EMAIL, PASSWORD } = process.env;
const headers = { "Content-Type": "application/json" };

async function request(method, path, body) {
  const response = await fetch(`${BASE}/api/v1${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${text}`);
  return text && JSON.parse(text);
}

/** A request of the owner, which must succeed. */
export async function call(method, path, body) {
  headers.Authorization ??= `Bearer ${(await request("POST", "/auth/login", { email: EMAIL, password: PASSWORD })).access_token}`;
  return request(method, path, body);
}

export const list = async (path) => (await call("GET", path)).items;

export const press = (within, name) => within.getByRole("button", { name, exact: true }).click();

/** Presses a button that asks first, and agrees with the button of the same name. */
export async function pressAndAgree(within, name) {
  await press(within, name);
  await press((within.page?.() ?? within).getByRole("alertdialog"), name);
}

export async function type(within, label, text) {
  await within.getByLabel(label).clear();
  await within.getByLabel(label).pressSequentially(text);
}

/** Enters the example that each field shows. */
export async function typeExamples(within) {
  // A field may lose its example once it has a value.
  for (const field of await within.locator(".field[data-example]").elementHandles()) {
    const [control, example] = [
      await field.$("input, textarea"),
      await field.getAttribute("data-example"),
    ];
    await control.fill(example);
  }
}

/** Types into a picker, and presses Enter when it has its list. */
export async function pick(within, name, text) {
  const input = within.getByRole("combobox", { name, exact: true });
  await input.click();
  await within.getByRole("listbox").waitFor();
  await input.pressSequentially(text);
  await input.press("Enter");
}
