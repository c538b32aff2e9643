// Tests for error messages, duration formatting and email address parsing. One test also checks
// that the console never uses native browser dialogs.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { duration, milliseconds, span } = (await runnerImport("./src/time.ts")).module;
const { parseEmailAddresses } = (await runnerImport("./src/parts/picker-input.ts")).module;
const { formatFieldError, formatError } = (await runnerImport("./src/errors.ts")).module;

const sources = readdirSync("src", { recursive: true }).filter(
  (name) => /\.tsx?$/.test(name) && name !== "api/types.ts",
);

const filesMatching = (pattern) =>
  sources.filter((name) => pattern.test(readFileSync(`src/${name}`, "utf8")));

test("the console never uses native browser dialogs", () => {
  assert.deepEqual(filesMatching(/(?<![\w.])(window\.|globalThis\.)?(confirm|alert|prompt)\(/), []);
});

test("configured durations are formatted like elapsed times, without rounding", () => {
  for (const text of ["30s", "90s", "5m", "1h30m", "24h", "36h", "48h", "30d"]) {
    assert.equal(duration(text), span(milliseconds(text)), text);
  }

  assert.deepEqual(["1s500ms", "12m30s", "2d3h", "0s", null].map(duration), [
    "1s 500ms",
    "12m 30s",
    "2d 3h",
    "0s",
    "",
  ]);
});

test("validation errors are formatted as sentences with the field's label", () => {
  assert.equal(
    formatFieldError("Remind every", "must be at least 1m"),
    "“Remind every” must be at least 1m.",
  );
  assert.equal(
    formatFieldError("Monitor", "there is no such monitor"),
    "There is no such monitor.",
  );

  const fields = [
    { field: "escalate[0].after", rule: "must be positive" },
    { field: "time_zone", rule: "no such zone" },
  ];
  assert.equal(
    formatError(Object.assign(new Error("refused"), { fields })),
    "“Escalate 1, after” must be positive. Time zone: no such zone.",
  );
});

test("error formatting is idempotent and preserves the case of identifiers", () => {
  assert.equal(
    formatError(formatError(new Error("too many attempts; try again"))),
    "Too many attempts; try again.",
  );
  assert.equal(formatError("orders-api is paused"), "orders-api is paused.");
  assert.match(formatError(new TypeError("Failed to fetch")), /^Could not reach the control plane/);
});

test("email parsing strips display names and keeps invalid addresses", () => {
  assert.deepEqual(
    parseEmailAddresses('Ann Lee <a@x.org>, "Lee, Bo" <b@x.org>; c@x.org d@x.org Eve<e@x.org>'),
    ["a@x.org", "b@x.org", "c@x.org", "d@x.org", "e@x.org"],
  );
  assert.deepEqual(parseEmailAddresses("ann, Bo <bo>"), ["ann", "Bo", "bo"]);
});
