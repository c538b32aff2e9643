// Each operation and writable field of the API has a control in the console, or a stated reason.
//
// A field must be written by a file that calls its operation. The tables in `controls/` can give a schema other files (`in`),
// reasons for single fields (`without`), or one `reason` for all. An operation that is not called needs a `reason` there too.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";
import { callsIn, fieldsIn, nodesOf, operationsOf, uncoveredFields } from "./coverage.mjs";

const document = JSON.parse(readFileSync("../../docs/openapi.json", "utf8"));
const { schemas } = document.components;
const operations = operationsOf(document);
const controls = {};
for (const file of readdirSync("tests/controls"))
  Object.assign(controls, (await import(`./controls/${file}`)).default);

const called = new Map();
const fields = new Map();
for (const file of readdirSync("src", { recursive: true }).filter(
  (name) => /\.tsx?$/.test(name) && name !== "api/types.ts",
)) {
  const nodes = nodesOf(file, readFileSync(`src/${file}`, "utf8"));
  fields.set(file, fieldsIn(nodes));
  for (const name of callsIn(nodes)) called.set(name, [...(called.get(name) ?? []), file]);
}
const uncovered = (described) =>
  uncoveredFields(
    described,
    called,
    controls,
    (file) => fields.get(file) ?? assert.fail(`${file} is gone`),
  );

test("each operation has a control or a reason", () => {
  assert.deepEqual(
    [...operations.keys()].filter((name) => !called.has(name) && !controls[name]?.reason),
    [],
  );
});

test("each writable field has a control or a reason", () => {
  assert.deepEqual(uncovered(document), []);
});

test("a new nested field is reported", () => {
  const grown = structuredClone(document);
  grown.components.schemas.EscalationStep.properties.repeat = { type: "boolean" };
  assert.ok(uncovered(grown).includes("EscalationStep.repeat"));
});

test("no reason outlives its operation or field", () => {
  const isCurrent = ([name, { without = {} }]) =>
    operations.has(name)
      ? !called.has(name)
      : name in schemas && Object.keys(without).every((field) => field in schemas[name].properties);
  assert.deepEqual(
    Object.entries(controls).filter((entry) => !isCurrent(entry)),
    [],
  );
});

test("each kind of channel has a control for each setting", async () => {
  const { ENTRIES } = (await runnerImport("./src/parts/channel-kinds.ts")).module;
  for (const { title, properties } of schemas.ChannelConfig.anyOf) {
    assert.deepEqual(
      ENTRIES[title].map(({ name }) => name).sort(),
      Object.keys(properties).sort(),
      title,
    );
  }
});
