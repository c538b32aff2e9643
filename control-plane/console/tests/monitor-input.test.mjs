import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const importFormModule = async (name) =>
  (await runnerImport(`./src/monitor-form/${name}.ts`)).module;
const { uniqueName, suggestedName, normaliseTarget, withBody } =
  await importFormModule("normalise");
const { applyConnectionString } = await importFormModule("connection-string");
const { withDefaultLabelValue } = await importFormModule("../parts/picker-input");
const { timeoutExceedsInterval, excludeHeartbeats } = await importFormModule(
  "../dashboard/bulk-interval",
);
const { parseInput, formatInput } = await importFormModule("text");
const { extractBodyValues, extractDetailValues } = await importFormModule("response-values");

test("target normalisation adds a missing scheme or port and is idempotent", () => {
  for (const [kind, input, expected] of [
    ["http", "a.test/x?next=http://b.test", "https://a.test/x?next=http://b.test"],
    ["http", "a.test:8080", "http://a.test:8080"],
    ["websocket", "a.test", "wss://a.test"],
    ["tls", "a.test", "a.test:443"],
    ["tls", "[2001:db8::1]", "[2001:db8::1]:443"],
    ["tls", "HTTPS://a.test:8443/x", "a.test:8443"],
    ["dns", "https://a.test/", "a.test"],
    ["heartbeat", "https://a.test/", "https://a.test/"],
  ]) {
    assert.deepEqual(
      [normaliseTarget(kind, input), normaliseTarget(kind, expected)],
      [expected, expected],
    );
  }
});

test("suggested names use the title, falling back to the target", () => {
  assert.equal(suggestedName({ title: "Käse (EU) – Home" }), "kase-eu-home");
  assert.equal(
    suggestedName({ title: "магазин", target: "https://me:secret@a.test/hook/secret" }),
    "a-test-hook",
  );
  assert.equal(suggestedName({ target: "https://me:se/cr#et@a.test/hook" }), "a-test-hook");
});

test("a JSON body sets Content-Type unless a custom type is present", () => {
  assert.deepEqual(withBody({}, "{").http.headers, { "Content-Type": "application/json" });
  assert.deepEqual(withBody(withBody({}, "{"), "{{uuid}}").http.headers, {});
  const headers = { "content-type": "application/ld+json" };
  assert.deepEqual(withBody({ http: { headers } }, "{").http.headers, headers);
});

test("escaped line endings and backslashes round-trip", () => {
  const payload = " GET C:\\new\t\r\n";
  assert.equal(parseInput(formatInput(payload, "escaped"), "escaped"), payload);
});

test("redacted values do not generate assertions", () => {
  const assertions = extractBodyValues('{"token": "***", "***": 1, "in": [{"a-b": null}]}').map(
    ({ assertion }) => assertion,
  );
  assert.deepEqual(assertions, [undefined, undefined, 'response.json()["in"][0]["a-b"] == null']);
  assert.equal(
    extractDetailValues({ dns: { answers: ['"a, b"'] } })[0].assertion,
    '"\\"a, b\\"" in dns.answers',
  );
});

test("duplicate names get a numeric suffix within the length limit", () => {
  const longName = "a".repeat(63);
  const existingNames = new Set(["a", "a-2", longName]);

  assert.deepEqual(
    ["b", "a", longName].map((name) => uniqueName(name, existingNames)),
    ["b", "a-3", `${longName.slice(2)}-2`],
  );
});

test("a connection string fills in kind, host and login", () => {
  assert.deepEqual(
    applyConnectionString({ kind: "http", target: "postgres://u:p%40w@a.test:5433/db" }).spec,
    {
      kind: "postgres",
      target: "a.test:5433",
      login: { username: "u", password: "p@w", database: "db", security: "starttls" },
    },
  );
});

test("a connection string never weakens TLS", () => {
  for (const [target, initial, expected] of [
    ["mysql://a.test", undefined, "starttls"],
    ["mysql://a.test?ssl-mode=DISABLED", undefined, undefined],
    ["redis://a.test/0", undefined, undefined],
    ["rediss://a.test", undefined, "tls"],
    ["redis://a.test", "starttls", "tls"],
  ]) {
    assert.equal(
      applyConnectionString({ target, login: { security: initial } }).spec.login?.security,
      expected,
      target,
    );
  }

  assert.equal(
    applyConnectionString({
      target: "postgres://a.test?sslmode=verify-full",
      tls: { verify: false },
    }).spec.tls.verify,
    undefined,
  );
  assert.match(
    applyConnectionString({ target: "postgres://a.test?sslrootcert=ca.pem" }).problem,
    /sslrootcert/,
  );
});

test("a connection string with an unescaped password is rejected", () => {
  for (const password of ["1#x", "1/x", "1?x", "%"]) {
    assert.match(
      applyConnectionString({ target: `redis://u:${password}@a.test` }).problem,
      /percent-encode/,
    );
  }
});

test("a bare label gets the value yes", () => {
  assert.deepEqual(["production", "team:web", "team:"].map(withDefaultLabelValue), [
    "production:yes",
    "team:web",
    "team:",
  ]);
});

test("bulk interval changes skip heartbeats and detect excessive timeouts", () => {
  assert.deepEqual(
    excludeHeartbeats(
      ["a", "b", "c"],
      new Map([
        ["a", { kind: "http" }],
        ["b", { kind: "heartbeat" }],
      ]),
    ),
    ["a"],
  );

  const rules = ["must not exceed the interval (30s)", "must be at least 1s"];
  assert.deepEqual(
    rules.map((rule) => timeoutExceedsInterval({ errors: [{ field: "timeout", rule }] })),
    [true, false],
  );
});

test("suggested names describe what is monitored and leave out tokens", () => {
  const cases = [
    ["http", "https://www.shop.test/", "shop-test"],
    ["http", "https://shop.test/api/v2/orders/17?key=abc", "shop-test-orders"],
    ["http", "https://shop.test/x7Kq92mZ", "shop-test"],
    ["http", "http://10.0.0.5:8080/checkout", "checkout"],
    ["http", "http://localhost:3000/health", "localhost-3000-health"],
    ["tls", "shop.test:443", "shop-test-tls"],
    ["tcp", "db.test:5432", "db-test-tcp-5432"],
    ["heartbeat", "Nightly backup", "nightly-backup"],
    ["dns", "", ""],
  ];
  for (const [kind, target, name] of cases) assert.equal(suggestedName({ kind, target }), name);
});
