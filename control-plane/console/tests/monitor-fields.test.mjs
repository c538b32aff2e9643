import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

const { SECTIONS } = (await runnerImport("./src/monitor-form/fields/index.ts")).module;
const { schemas } = JSON.parse(readFileSync("../../docs/openapi.json", "utf8")).components;

/** These request fields need no form control. Each value explains why. */
const EXEMPT_FIELDS = Object.fromEntries(
  ["id", "revision"].map((field) => [field, "The server sets it. A request may only repeat it."]),
);

/** Flattens a schema into its writable leaf fields and their enum values. */
function leafFields(schema, path) {
  if (schema.readOnly || schema.type === "null") return [];
  if (schema.$ref) return leafFields(schemas[schema.$ref.split("/").at(-1)], path);
  if (schema.items) return leafFields(schema.items, path);

  const subschemas = schema.oneOf ?? schema.allOf ?? schema.anyOf;
  if (subschemas) return subschemas.flatMap((subschema) => leafFields(subschema, path));
  if (!schema.properties) return [{ path, enumValues: schema.enum ?? [] }];

  return Object.entries(schema.properties).flatMap(([name, property]) =>
    leafFields(property, path ? `${path}.${name}` : name),
  );
}

const listControls = (sections, stepsPath) =>
  sections
    .flatMap(({ fields }) => fields)
    .flatMap(({ path, otherPaths = [], choices = [], steps }) =>
      steps
        ? listControls(steps.sections, path)
        : [path, ...otherPaths].map((field) => ({
            path: field.replace(/^step/, stepsPath),
            enumValues: choices.map(([value]) => value),
          })),
    );

const API_FIELDS = leafFields(schemas.MonitorSpec, "");
const CONTROLS = listControls(SECTIONS);

test("each writable field of a monitor has a control or a reason", () => {
  const missingPaths = API_FIELDS.map(({ path }) => path).filter(
    (path) => !CONTROLS.some((control) => control.path === path),
  );
  assert.deepEqual(missingPaths, Object.keys(EXEMPT_FIELDS));
});

test("each control has a field", () => {
  assert.deepEqual(
    CONTROLS.filter(
      ({ path }) => !API_FIELDS.some((field) => `${field.path}.`.startsWith(`${path}.`)),
    ),
    [],
  );
});

test("every enum value is selectable", () => {
  for (const { path, enumValues } of API_FIELDS) {
    const offeredChoices = CONTROLS.filter((control) => control.path === path).flatMap(
      (control) => control.enumValues,
    );
    assert.deepEqual(
      enumValues.filter((value) => !offeredChoices.includes(value)),
      [],
      path,
    );
  }
});

test("changing the check type keeps only supported fields", () => {
  const { set } = SECTIONS[0].fields.find(({ path }) => path === "kind");
  const commonFields = {
    target: "a.test",
    title: "A",
    interval: "5m",
    policy: { quorum: { count: 3 }, failure_rate: false },
  };

  const http = {
    ...commonFields,
    kind: "http",
    http: { method: "POST", verify: false, auth: { bearer: "t" } },
    expect: { body: "x" },
    agree: ["body"],
  };

  assert.deepEqual(set(http, "icmp"), { ...commonFields, kind: "icmp" });
  assert.deepEqual(set(http, "grpc"), {
    ...commonFields,
    kind: "grpc",
    http: { auth: { bearer: "t" } },
    tls: { verify: false },
  });
});

const findField = (sections, field) =>
  sections.flatMap(({ fields }) => fields).find(({ path }) => path === field);

test("a lone variable sets a step's URL, and other text sets its path", () => {
  const { set } = findField(findField(SECTIONS, "flow.steps").steps.sections, "step.path");
  const link = set({ step: {} }, "{{next}}");

  assert.deepEqual(link.step, { path: "", url: "{{next}}" });
  for (const path of ["/{{next}}", "{{next}}/items", "{{a}}{{b}}"]) {
    assert.deepEqual(set(link, path).step, { path });
  }
});

test("clearing every GraphQL field removes the graphql object", () => {
  const [setQuery, setVariables] = ["query", "variables"].map(
    (name) => findField(SECTIONS, `http.graphql.${name}`).set,
  );
  const spec = setVariables(setQuery({}, "{ a }"), { id: 1 });

  assert.deepEqual(spec.http.graphql, { query: "{ a }", variables: { id: 1 } });
  assert.deepEqual(setQuery(spec, undefined).http.graphql, { query: "", variables: { id: 1 } });
  assert.deepEqual(setVariables(setQuery(spec, undefined), undefined).http, {});
});
