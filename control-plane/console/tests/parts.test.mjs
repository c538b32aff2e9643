// The shared parts: errors, durations, and questions.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { duration, milliseconds, span } = (await runnerImport("./src/time.ts")).module;
const { mailAddresses } = (await runnerImport("./src/parts/picker-input.ts")).module;
const { ruleSentence, sentence } = (await runnerImport("./src/errors.ts")).module;

const sources = readdirSync("src", { recursive: true }).filter(
  (name) => /\.tsx?$/.test(name) && name !== "api/types.ts",
);
const filesWith = (pattern) =>
  sources.filter((name) => pattern.test(readFileSync(`src/${name}`, "utf8")));

test("no source opens a dialog of the browser", () => {
  assert.deepEqual(filesWith(/(?<![\w.])(window\.|globalThis\.)?(confirm|alert|prompt)\(/), []);
});

test("a duration of the API is written like a measured one, and is not rounded", () => {
  for (const text of ["30s", "90s", "5m", "1h30m", "24h", "36h", "48h", "30d"])
    assert.equal(duration(text), span(milliseconds(text)), text);
  assert.deepEqual(["1s500ms", "12m30s", "2d3h", "0s", null].map(duration), [
    "1s 500ms",
    "12m 30s",
    "2d 3h",
    "0s",
    "",
  ]);
});

test("a broken rule is a sentence about the label of its field", () => {
  assert.equal(
    ruleSentence("Remind every", "must be at least 1m"),
    "“Remind every” must be at least 1m.",
  );
  assert.equal(ruleSentence("Monitor", "there is no such monitor"), "There is no such monitor.");
  const fields = [
    { field: "escalate[0].after", rule: "must be positive" },
    { field: "time_zone", rule: "no such zone" },
  ];
  assert.equal(
    sentence(Object.assign(new Error("refused"), { fields })),
    "“Escalate 1, after” must be positive. Time zone: no such zone.",
  );
});

test("a message becomes a sentence once, and a name keeps its case", () => {
  assert.equal(
    sentence(sentence(new Error("too many attempts; try again"))),
    "Too many attempts; try again.",
  );
  assert.equal(sentence("orders-api is paused"), "orders-api is paused.");
  assert.match(sentence(new TypeError("Failed to fetch")), /^Could not reach the control plane/);
});

test("addresses lose their display names, and a wrong one stays for the API to refuse", () => {
  assert.deepEqual(
    mailAddresses('Ann Lee <a@x.org>, "Lee, Bo" <b@x.org>; c@x.org d@x.org Eve<e@x.org>'),
    ["a@x.org", "b@x.org", "c@x.org", "d@x.org", "e@x.org"],
  );
  assert.deepEqual(mailAddresses("ann, Bo <bo>"), ["ann", "Bo", "bo"]);
});
