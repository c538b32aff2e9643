import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

const { SECTIONS } = (await runnerImport("./src/monitor-form/fields/index.ts")).module;
const { schemas } = JSON.parse(readFileSync("../../docs/openapi.json", "utf8")).components;

/** Fields of requests that need no control, each with its reason. */
const WITHOUT_CONTROL = Object.fromEntries(
  ["id", "revision"].map((field) => [field, "The server sets it. A request may only repeat it."]),
);

/** Each writable field without fields of its own, and its words if it is an enumeration. */
function leaves(schema, at) {
  if (schema.readOnly || schema.type === "null") return [];
  if (schema.$ref) return leaves(schemas[schema.$ref.split("/").at(-1)], at);
  if (schema.items) return leaves(schema.items, at);
  const parts = schema.oneOf ?? schema.allOf ?? schema.anyOf;
  if (parts) return parts.flatMap((part) => leaves(part, at));
  if (!schema.properties) return [{ at, words: schema.enum ?? [] }];
  return Object.entries(schema.properties).flatMap(([name, inner]) =>
    leaves(inner, at ? `${at}.${name}` : name),
  );
}

const controls = (sections, list) =>
  sections
    .flatMap(({ options }) => options)
    .flatMap(({ at, also = [], choices = [], steps }) =>
      steps
        ? controls(steps.sections, at)
        : [at, ...also].map((field) => ({
            at: field.replace(/^step/, list),
            words: choices.map(([word]) => word),
          })),
    );

const FIELDS = leaves(schemas.MonitorSpec, "");
const CONTROLS = controls(SECTIONS);

test("each writable field of a monitor has a control or a reason", () => {
  const lacking = FIELDS.map(({ at }) => at).filter(
    (at) => !CONTROLS.some((control) => control.at === at),
  );
  assert.deepEqual(lacking, Object.keys(WITHOUT_CONTROL));
});

test("each control has a field", () => {
  assert.deepEqual(
    CONTROLS.filter(({ at }) => !FIELDS.some((field) => `${field.at}.`.startsWith(`${at}.`))),
    [],
  );
});

test("each word of an enumeration can be chosen", () => {
  for (const { at, words } of FIELDS) {
    const offered = CONTROLS.filter((control) => control.at === at).flatMap(
      (control) => control.words,
    );
    assert.deepEqual(
      words.filter((word) => !offered.includes(word)),
      [],
      at,
    );
  }
});

test("another kind keeps shared fields and drops the others", () => {
  const { set } = SECTIONS[0].options.find(({ at }) => at === "kind");
  const shared = {
    target: "a.test",
    title: "A",
    interval: "5m",
    policy: { quorum: { count: 3 }, failure_rate: false },
  };
  const http = {
    ...shared,
    kind: "http",
    http: { method: "POST", verify: false, auth: { bearer: "t" } },
    expect: { body: "x" },
    agree: ["body"],
  };
  assert.deepEqual(set(http, "icmp"), { ...shared, kind: "icmp" });
  assert.deepEqual(set(http, "grpc"), {
    ...shared,
    kind: "grpc",
    http: { auth: { bearer: "t" } },
    tls: { verify: false },
  });
});

const optionAt = (sections, field) =>
  sections.flatMap(({ options }) => options).find(({ at }) => at === field);

test("a taken value alone is the url of a step, and anything around it makes a path", () => {
  const { set } = optionAt(optionAt(SECTIONS, "flow.steps").steps.sections, "step.path");
  const link = set({ step: {} }, "{{next}}");
  assert.deepEqual(link.step, { path: "", url: "{{next}}" });
  for (const path of ["/{{next}}", "{{next}}/items", "{{a}}{{b}}"])
    assert.deepEqual(set(link, path).step, { path });
});

test("graphql goes with its last value", () => {
  const [query, variables] = ["query", "variables"].map(
    (name) => optionAt(SECTIONS, `http.graphql.${name}`).set,
  );
  const both = variables(query({}, "{ a }"), { id: 1 });
  assert.deepEqual(both.http.graphql, { query: "{ a }", variables: { id: 1 } });
  assert.deepEqual(query(both, undefined).http.graphql, { query: "", variables: { id: 1 } });
  assert.deepEqual(variables(query(both, undefined), undefined).http, {});
});
