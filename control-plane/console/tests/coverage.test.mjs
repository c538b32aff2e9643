// Checks that the console supports every API operation and every writable field. A field counts as
// supported if it is set in a file that calls the field's operation.
//
// The files in `controls/` list exceptions. `in` names other files to search for the field.
// `without` exempts individual fields. `reason` exempts a whole schema or operation.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";
import {
  findApiCalls,
  findWrittenFields,
  parseNodes,
  listOperations,
  uncoveredFields,
} from "./coverage.mjs";

const document = JSON.parse(readFileSync("../../docs/openapi.json", "utf8"));
const { schemas } = document.components;
const operations = listOperations(document);
const controls = {};

for (const file of readdirSync("tests/controls")) {
  Object.assign(controls, (await import(`./controls/${file}`)).default);
}

const callersByOperation = new Map();
const fieldsByFile = new Map();

for (const file of readdirSync("src", { recursive: true }).filter(
  (name) => /\.tsx?$/.test(name) && name !== "api/types.ts",
)) {
  const nodes = parseNodes(file, readFileSync(`src/${file}`, "utf8"));
  fieldsByFile.set(file, findWrittenFields(nodes));
  for (const name of findApiCalls(nodes)) {
    callersByOperation.set(name, [...(callersByOperation.get(name) ?? []), file]);
  }
}

const findUncoveredFields = (apiDocument) =>
  uncoveredFields(
    apiDocument,
    callersByOperation,
    controls,
    (file) => fieldsByFile.get(file) ?? assert.fail(`${file} is gone`),
  );

test("each operation has a control or a reason", () => {
  assert.deepEqual(
    [...operations.keys()].filter(
      (name) => !callersByOperation.has(name) && !controls[name]?.reason,
    ),
    [],
  );
});

test("each writable field has a control or a reason", () => {
  assert.deepEqual(findUncoveredFields(document), []);
});

test("a new nested field is reported", () => {
  const extendedDocument = structuredClone(document);
  extendedDocument.components.schemas.EscalationStep.properties.repeat = { type: "boolean" };
  assert.ok(findUncoveredFields(extendedDocument).includes("EscalationStep.repeat"));
});

test("coverage exceptions are not stale", () => {
  const isCurrent = ([name, { without = {} }]) =>
    operations.has(name)
      ? !callersByOperation.has(name)
      : name in schemas && Object.keys(without).every((field) => field in schemas[name].properties);

  assert.deepEqual(
    Object.entries(controls).filter((entry) => !isCurrent(entry)),
    [],
  );
});

test("every channel setting has a form control", async () => {
  const { ENTRIES } = (await runnerImport("./src/parts/channel-kinds.ts")).module;
  for (const { title, properties } of schemas.ChannelConfig.anyOf) {
    assert.deepEqual(
      ENTRIES[title].map(({ name }) => name).sort(),
      Object.keys(properties).sort(),
      title,
    );
  }
});
