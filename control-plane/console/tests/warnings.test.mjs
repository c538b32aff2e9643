// Tests that no write in the console can discard the API's warnings.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

const { paths, components } = JSON.parse(readFileSync("../../docs/openapi.json", "utf8"));
const WARNING_NAME = /warnings?$/i;
const TEXT = "this has no effect";
/** A status page's setting, and the results of conversions, which save nothing. */
const NOT_WRITE_WARNINGS = /show_warnings$|^post \/imports\b/;

// Browsers resolve relative URLs against the page, but Node.js doesn't.
globalThis.Request = class extends Request {
  constructor(url, options) {
    super(new URL(url, "http://127.0.0.1"), options);
  }
};
const { api, warnings } = (await runnerImport("./tests/warnings-client.mjs")).module;

/** Yields `[path, value]` for each warning field, where the value has a warning only in that field. */
function* findWarningFields(schema, ancestors = []) {
  if (schema.$ref && !ancestors.includes(schema.$ref)) {
    const target = components.schemas[schema.$ref.split("/").pop()];
    yield* findWarningFields(target, [...ancestors, schema.$ref]);
  }
  for (const part of [schema.allOf, schema.oneOf, schema.anyOf].flatMap((parts) => parts ?? [])) {
    yield* findWarningFields(part, ancestors);
  }
  for (const [path, value] of schema.items ? findWarningFields(schema.items, ancestors) : []) {
    yield [`[]${path}`, [value]];
  }
  for (const [name, field] of Object.entries(schema.properties ?? {})) {
    if (WARNING_NAME.test(name)) yield [`.${name}`, { [name]: exampleWarning(field) }];
    for (const [path, value] of findWarningFields(field, ancestors)) {
      yield [`.${name}${path}`, { [name]: value }];
    }
  }
}

function exampleWarning({ type, items }) {
  if (items) return [exampleWarning(items)];
  return [type].flat().includes("string") ? TEXT : { unknownShape: TEXT };
}

/** Yields a successful response for each place in which an operation can return a warning. */
function* findWarningResponses({ responses }) {
  for (const [status, { content, headers = {} }] of Object.entries(responses)) {
    if (!status.startsWith("2")) continue;
    for (const name of Object.keys(headers).filter((header) => WARNING_NAME.test(header))) {
      yield [name, Response.json({}, { headers: { [name]: TEXT } })];
    }
    for (const [path, body] of findWarningFields(content?.["application/json"]?.schema ?? {})) {
      yield [path, Response.json(body)];
    }
  }
}

async function warningsAfter(method, path, response) {
  warnings.value = [];
  globalThis.fetch = async () => response;
  await api[method.toUpperCase()](path.replaceAll(/\{\w+\}/g, "1"));
  return warnings.value.map(({ text }) => text);
}

test("the client shows every warning that a write can return", async () => {
  let count = 0;
  for (const [fullPath, operations] of Object.entries(paths)) {
    const path = fullPath.replace("/api/v1", "");
    for (const method of ["post", "put", "patch", "delete"].filter((name) => operations[name])) {
      for (const [field, response] of findWarningResponses(operations[method])) {
        const place = `${method} ${path} ${field}`;
        if (NOT_WRITE_WARNINGS.test(place)) continue;
        assert.deepEqual(await warningsAfter(method, path, response), [TEXT], place);
        count += 1;
      }
    }
  }
  assert.ok(count > 30, `only ${count} warning fields were found in the OpenAPI document`);
});

test("the client shows the warning header of a response without a body", async () => {
  const response = new Response(null, { status: 204, headers: { "HyperVerge-Warning": TEXT } });
  assert.deepEqual(await warningsAfter("delete", "/channels/{id}", response), [TEXT]);
});

test("the next write to a resource replaces only that resource's warnings", async () => {
  const write = async (body) => {
    globalThis.fetch = async () => Response.json(body);
    await api.PATCH("/channels/1");
    return warnings.value.map(({ text }) => text);
  };
  warnings.value = [];
  await write({ id: "1", name: "cat", warnings: ["disabled"] });
  await write({ id: "2", name: "ben", warnings: ["other"] });
  assert.deepEqual(await write({ id: "1", name: "tom", warnings: ["enabled"] }), [
    "enabled",
    "other",
  ]);
  assert.deepEqual(await write({ id: "1", name: "tom" }), ["other"]);
});

function filesMatching(pattern) {
  return readdirSync("src", { recursive: true })
    .filter((name) => /\.tsx?$/.test(name) && name !== "api/types.ts")
    .filter((name) => pattern.test(readFileSync(`src/${name}`, "utf8")))
    .sort();
}

test("no request bypasses the client", () => {
  const requests =
    /\bfetch\s*[(:]|\bcreateClient\b|XMLHttpRequest|sendBeacon|<form[^>]* (action|method)=/;
  assert.deepEqual(filesMatching(requests), ["api/client.ts"]);
});

test("only dismissing, signing out or a later write removes warnings", () => {
  assert.deepEqual(filesMatching(/\bwarnings\.value =[^=]/), [
    "api/client.ts",
    "api/warnings.ts",
    "parts/warning-list.tsx",
  ]);
});
