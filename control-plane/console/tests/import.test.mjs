import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { DEFAULT_IMPORT_OPTIONS, filesToUpload, toRequestOptions } = (
  await runnerImport("./src/import/request.ts")
).module;

const makeDraft = (format, fields) => ({
  ...DEFAULT_IMPORT_OPTIONS,
  format,
  files: [],
  variables: {},
  ...fields,
});

const [collection, environment] = ["shop.json", "production.json"].map(
  (name) => new File(["{}"], name),
);

test("import requests split lists by line and include only the format's options", () => {
  const inputs = {
    exclude: " Orders, old \r\n\nAdmin",
    tags: "a",
    checksFormats: false,
    values: [
      { name: " id ", value: "7" },
      { name: "", value: "" },
    ],
  };

  const commonOptions = { prefix: null, values: { id: "7" }, exclude: ["Orders, old", "Admin"] };

  assert.deepEqual(toRequestOptions(makeDraft("postman", inputs)), {
    ...commonOptions,
    all_methods: false,
    allow_writes: [],
  });
  assert.deepEqual(toRequestOptions(makeDraft("openapi", inputs)), {
    ...commonOptions,
    base_url: null,
    tags: ["a"],
    paths: [],
    operations: [],
    credentials: null,
    no_formats: true,
    no_content_type: false,
  });
  assert.deepEqual(toRequestOptions(makeDraft("gatus", inputs)), {});
});

test("pasted URLs replace the file, and keep their tabs", async () => {
  const urls = "\tb.example\nKäse\thttps://a.example";
  assert.deepEqual(
    await Promise.all(
      filesToUpload(makeDraft("urls", { files: [collection], urls })).map((file) => file.text()),
    ),
    [urls],
  );
  assert.throws(() => filesToUpload(makeDraft("urls", { urls: " \n" })), /paste URLs/);
});

test("environments need a collection", () => {
  assert.deepEqual(
    filesToUpload(makeDraft("postman", { files: [collection], environments: [environment] })),
    [collection, environment],
  );
  assert.throws(
    () => filesToUpload(makeDraft("postman", { environments: [environment] })),
    /Choose a file/,
  );
});
