import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const load = async (name) => (await runnerImport(`./src/monitor-form/${name}.ts`)).module;
const { suggestedName, wholeTarget, withBody } = await load("ordinary");
const { read, write } = await load("text");
const { bodyValues, factValues } = await load("values");

test("a target gets its scheme or port, and a whole one stays", () => {
  for (const [kind, typed, whole] of [
    ["http", "a.test/x?next=http://b.test", "https://a.test/x?next=http://b.test"],
    ["http", "a.test:8080", "http://a.test:8080"],
    ["websocket", "a.test", "wss://a.test"],
    ["tls", "a.test", "a.test:443"],
    ["tls", "[2001:db8::1]", "[2001:db8::1]:443"],
    ["tls", "HTTPS://a.test:8443/x", "a.test:8443"],
    ["dns", "https://a.test/", "a.test"],
    ["heartbeat", "https://a.test/", "https://a.test/"],
  ]) assert.deepEqual([wholeTarget(kind, typed), wholeTarget(kind, whole)], [whole, whole]);
});

test("a name follows the title, or the host alone", () => {
  assert.equal(suggestedName({ title: "Käse (EU) – Home" }), "kase-eu-home");
  assert.equal(suggestedName({ title: "магазин", target: "https://me:secret@a.test/hook/secret" }), "a-test");
});

test("a JSON body gets its content type, unless it has another", () => {
  assert.deepEqual(withBody({}, "{").http.headers, { "Content-Type": "application/json" });
  assert.deepEqual(withBody(withBody({}, "{"), "{{uuid}}").http.headers, {});
  const headers = { "content-type": "application/ld+json" };
  assert.deepEqual(withBody({ http: { headers } }, "{").http.headers, headers);
});

test("line ends and backslashes of a dialogue survive an edit", () => {
  const sent = " GET C:\\new\t\r\n";
  assert.equal(read(write(sent, "escaped"), "escaped"), sent);
});

test("hidden values make no assertion", () => {
  const assertions = bodyValues('{"token": "***", "***": 1, "in": [{"a-b": null}]}').map(({ assertion }) => assertion);
  assert.deepEqual(assertions, [undefined, undefined, 'response.json()["in"][0]["a-b"] == null']);
  assert.equal(factValues({ dns: { answers: ['"a, b"'] } })[0].assertion, '"\\"a, b\\"" in dns.answers');
});
