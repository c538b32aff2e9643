import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { NO_OPTIONS, filesOf, optionsOf } = (await runnerImport("./src/import/request.ts")).module;
const draft = (format, fields) => ({ ...NO_OPTIONS, format, files: [], variables: {}, ...fields });
const [collection, environment] = ["shop.json", "production.json"].map(
  (name) => new File(["{}"], name),
);

test("a list has an entry in each line, and a format sends only its own options", () => {
  const typed = {
    exclude: " Orders, old \r\n\nAdmin",
    tags: "a",
    checksFormats: false,
    values: [
      { name: " id ", value: "7" },
      { name: "", value: "" },
    ],
  };
  const shared = { prefix: null, values: { id: "7" }, exclude: ["Orders, old", "Admin"] };
  assert.deepEqual(optionsOf(draft("postman", typed)), {
    ...shared,
    all_methods: false,
    allow_writes: [],
  });
  assert.deepEqual(optionsOf(draft("openapi", typed)), {
    ...shared,
    base_url: null,
    tags: ["a"],
    paths: [],
    operations: [],
    credentials: null,
    no_formats: true,
    no_content_type: false,
  });
  assert.deepEqual(optionsOf(draft("gatus", typed)), {});
});

test("pasted URLs replace the file, and keep their tabs", async () => {
  const urls = "\tb.example\nKäse\thttps://a.example";
  assert.deepEqual(
    await Promise.all(
      filesOf(draft("urls", { files: [collection], urls })).map((file) => file.text()),
    ),
    [urls],
  );
  assert.throws(() => filesOf(draft("urls", { urls: " \n" })), /paste URLs/);
});

test("environments need a collection", () => {
  assert.deepEqual(
    filesOf(draft("postman", { files: [collection], environments: [environment] })),
    [collection, environment],
  );
  assert.throws(() => filesOf(draft("postman", { environments: [environment] })), /Choose a file/);
});
