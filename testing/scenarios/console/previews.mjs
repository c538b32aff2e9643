// Tests for response previews. A preview must redact secrets, and only authorised users may see it.
import assert from "node:assert/strict";
import { BASE, WAIT_OPTIONS, finishTest, signInAsOwner, inviteAndSignIn } from "./browser.mjs";
import {
  runCheckAndExpect,
  fillFields,
  fillNewMonitorForm,
  startJsonServer,
} from "./monitor-form.mjs";
import { callApi } from "./steps.mjs";

const REQUEST_SECRET = "value-that-is-sent";
const COOKIE_SECRET = "value-of-the-cookie";
const RESPONSE_SECRET = "value-that-is-issued";
const RESPONSE_BODIES = {
  "/": {
    balance: 12,
    echo: REQUEST_SECRET,
    visit: COOKIE_SECRET,
    password: RESPONSE_SECRET,
    credentials: { plain: RESPONSE_SECRET },
  },
  "/text": `balance: 12\npassword: ${RESPONSE_SECRET}\n${COOKIE_SECRET} ${REQUEST_SECRET}`,
  "/long": {
    credentials: { plain: [RESPONSE_SECRET, RESPONSE_SECRET] },
    items: Array(9000).fill({ text: 'ä,"]' }),
  },
  "/odd": '{"id": 9007199254740993, "in": [null, true, 1e-7, {}], "a.b": "<b>\\"ä\\"\\n\\u0001"}',
};
const origin = await startJsonServer(({ url }, response) => {
  response.setHeader("Set-Cookie", `visit=${COOKIE_SECRET}`).setHeader("X-Echo", REQUEST_SECRET);
  return RESPONSE_BODIES[url];
});

async function fetchPreview(path, extraFields) {
  const http = {
    method: "POST",
    body: JSON.stringify({ password: REQUEST_SECRET, query: "{ balance }" }),
  };
  const result = await callApi("POST", "/checks?preview=true", {
    name: "tried",
    target: origin + path,
    http,
    ...extraFields,
  });
  assert.doesNotMatch(JSON.stringify(result), /value-|set-cookie/);
  return result.preview.answers[0];
}

assert.deepEqual(JSON.parse((await fetchPreview("/")).body), {
  balance: 12,
  echo: "***",
  visit: "***",
  password: "***",
  credentials: "***",
});
for (const path of ["/", "/text", "/long"])
  await fetchPreview(path, { expect: { status: ["204"] } });

const longPreview = await fetchPreview("/long");
assert.ok(longPreview.truncated && JSON.parse(longPreview.body).items.length > 100);
const flowWithExtraction = {
  kind: "flow",
  http: { auth: { bearer: REQUEST_SECRET } },
  flow: { steps: [{ name: "a", path: "/odd", take: { id: "response.json().id" } }] },
};
assert.equal(JSON.parse((await fetchPreview("", flowWithExtraction)).body).id, "***");

const editorPage = await inviteAndSignIn(await signInAsOwner(), "editor");

// Clicking a value in the response generates an assertion. That assertion must pass when the check
// receives the same response again.
await fillNewMonitorForm(editorPage, {
  Target: `${origin}/odd`,
  "Auth type": "bearer",
  "Bearer token": REQUEST_SECRET,
});
await runCheckAndExpect(editorPage, "Test passed.");
for (const value of await editorPage.locator(".answer > .values button").all()) await value.click();
assert.equal(await editorPage.getByLabel(/^Assertion/).count(), 7);

await runCheckAndExpect(editorPage, "Test passed.");
await fillFields(editorPage, { Target: `${origin}/text` });
await runCheckAndExpect(editorPage, "Test failed. The monitor would be down.");
await editorPage.getByLabel("Response body").press("Control+a");
await editorPage.getByRole("button", { name: '"balance: 12"' }).click();
assert.equal(
  await editorPage.getByLabel("Assertion 7").inputValue(),
  'response.body.contains("balance: 12")',
);

await callApi("POST", "/secrets", { name: "SHOP", hosts: [origin], value: REQUEST_SECRET });
for (const [name, bearer] of [
  ["stored", REQUEST_SECRET],
  ["named", "{{secret.SHOP}}"],
]) {
  const monitor = await callApi("POST", "/monitors", {
    name,
    target: origin,
    enabled: false,
    http: { auth: { bearer } },
  });
  assert.match((await fetchPreview("/", monitor)).body, /"balance":12/);
  await editorPage.goto(`${BASE}/ui/monitors/${monitor.id}/edit`);
  await runCheckAndExpect(editorPage, "Test passed.");
  await editorPage.getByText("Only admins can view the response body").waitFor(WAIT_OPTIONS);
  assert.doesNotMatch(await editorPage.content(), /balance/);
}
await finishTest();
