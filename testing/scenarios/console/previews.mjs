// What "Try now" shows of an answer, and to whom.
import assert from "node:assert/strict";
import { BASE, WITHIN, finish, open, openAs } from "./browser.mjs";
import { check, fillFields, fillMonitor, serve } from "./monitor-form.mjs";
import { call } from "./steps.mjs";

const [SENT, COOKIE, ISSUED] = [
  "value-that-is-sent",
  "value-of-the-cookie",
  "value-that-is-issued",
];
const BODIES = {
  "/": { balance: 12, echo: SENT, visit: COOKIE, password: ISSUED, credentials: { plain: ISSUED } },
  "/text": `balance: 12\npassword: ${ISSUED}\n${COOKIE} ${SENT}`,
  "/long": { credentials: { plain: [ISSUED, ISSUED] }, items: Array(9000).fill({ text: 'ä,"]' }) },
  "/odd": '{"id": 9007199254740993, "in": [null, true, 1e-7, {}], "a.b": "<b>\\"ä\\"\\n\\u0001"}',
};
const origin = await serve(({ url }, response) => {
  response.setHeader("Set-Cookie", `visit=${COOKIE}`).setHeader("X-Echo", SENT);
  return BODIES[url];
});

async function preview(path, more) {
  const http = { method: "POST", body: JSON.stringify({ password: SENT, query: "{ balance }" }) };
  const seen = await call("POST", "/checks?preview=true", {
    name: "tried",
    target: origin + path,
    http,
    ...more,
  });
  assert.doesNotMatch(JSON.stringify(seen), /value-|set-cookie/);
  return seen.preview.answers[0];
}

assert.deepEqual(JSON.parse((await preview("/")).body), {
  balance: 12,
  echo: "***",
  visit: "***",
  password: "***",
  credentials: "***",
});
for (const path of ["/", "/text", "/long"]) await preview(path, { expect: { status: ["204"] } });
const long = await preview("/long");
assert.ok(long.truncated && JSON.parse(long.body).items.length > 100);
const taking = {
  kind: "flow",
  http: { auth: { bearer: SENT } },
  flow: { steps: [{ name: "a", path: "/odd", take: { id: "response.json().id" } }] },
};
assert.equal(JSON.parse((await preview("", taking)).body).id, "***");

const editor = await openAs(await open(), "editor");

// The assertion of each value holds for the answer that it came from.
await fillMonitor(editor, { Target: `${origin}/odd`, "Auth type": "bearer", "Bearer token": SENT });
await check(editor, "Test passed.");
for (const value of await editor.locator(".answer > .values button").all()) await value.click();
assert.equal(await editor.getByLabel(/^Assertion/).count(), 7);
await check(editor, "Test passed.");
await fillFields(editor, { Target: `${origin}/text` });
await check(editor, "Test failed. The monitor would be down.");
await editor.getByLabel("Response body").press("Control+a");
await editor.getByRole("button", { name: '"balance: 12"' }).click();
assert.equal(
  await editor.getByLabel("Assertion 7").inputValue(),
  'response.body.contains("balance: 12")',
);

await call("POST", "/secrets", { name: "SHOP", hosts: [origin], value: SENT });
for (const [name, bearer] of [
  ["stored", SENT],
  ["named", "{{secret.SHOP}}"],
]) {
  const monitor = await call("POST", "/monitors", {
    name,
    target: origin,
    enabled: false,
    http: { auth: { bearer } },
  });
  assert.match((await preview("/", monitor)).body, /"balance":12/);
  await editor.goto(`${BASE}/ui/monitors/${monitor.id}/edit`);
  await check(editor, "Test passed.");
  await editor.getByText("Only admins can view the response body").waitFor(WITHIN);
  assert.doesNotMatch(await editor.content(), /balance/);
}
await finish();
