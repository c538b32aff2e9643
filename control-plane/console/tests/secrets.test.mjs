import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { draftOf, matches, newSecret, secretChange } = (await runnerImport("./src/secrets/draft.ts"))
  .module;
const MANAGED = { name: "SHOP", hosts: ["a.test", "b.test"], source: "vault:shop#token" };

test("a new secret sends either its value or its source", () => {
  const draft = {
    name: "SHOP",
    hosts: " a.test,b.test  c.test,",
    value: " two\nlines ",
    source: "aws:shop",
  };
  const hosts = ["a.test", "b.test", "c.test"];
  assert.deepEqual(newSecret({ ...draft, isManaged: false }), {
    name: "SHOP",
    hosts,
    value: " two\nlines ",
  });
  assert.deepEqual(newSecret({ ...draft, isManaged: true }), {
    name: "SHOP",
    hosts,
    source: "aws:shop",
  });
});

test("a change sends a value only if one is typed and the secret has no source", () => {
  const { hosts, source } = MANAGED;
  const draft = draftOf(MANAGED);
  assert.deepEqual(secretChange({ ...draft, value: "next" }), { hosts, source });
  assert.deepEqual(secretChange({ ...draft, isManaged: false }), { hosts, source: null });
  assert.deepEqual(secretChange({ ...draft, isManaged: false, value: "next" }), {
    hosts,
    source: null,
    value: "next",
  });
});

test("the filter needs every word in the name, hosts or source", () => {
  for (const text of ["", "shop", "B.TEST vault:"])
    assert.equal(matches(MANAGED, text), true, text);
  assert.equal(matches(MANAGED, "shop aws:"), false);
});
