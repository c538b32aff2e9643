import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { toSecretDraft, matchesFilter, toCreateRequest, toUpdateRequest } = (
  await runnerImport("./src/secrets/draft.ts")
).module;

const MANAGED_SECRET = { name: "SHOP", hosts: ["a.test", "b.test"], source: "vault:shop#token" };

test("a new secret sends either its value or its source", () => {
  const draft = {
    name: "SHOP",
    hosts: " a.test,b.test  c.test,",
    value: " two\nlines ",
    source: "aws:shop",
  };

  const hosts = ["a.test", "b.test", "c.test"];

  assert.deepEqual(toCreateRequest({ ...draft, isManaged: false }), {
    name: "SHOP",
    hosts,
    value: " two\nlines ",
  });
  assert.deepEqual(toCreateRequest({ ...draft, isManaged: true }), {
    name: "SHOP",
    hosts,
    source: "aws:shop",
  });
});

test("an update includes the value only if it was entered manually", () => {
  const { hosts, source } = MANAGED_SECRET;
  const draft = toSecretDraft(MANAGED_SECRET);

  assert.deepEqual(toUpdateRequest({ ...draft, value: "next" }), { hosts, source });
  assert.deepEqual(toUpdateRequest({ ...draft, isManaged: false }), { hosts, source: null });
  assert.deepEqual(toUpdateRequest({ ...draft, isManaged: false, value: "next" }), {
    hosts,
    source: null,
    value: "next",
  });
});

test("the filter needs every word in the name, hosts or source", () => {
  for (const text of ["", "shop", "B.TEST vault:"]) {
    assert.equal(matchesFilter(MANAGED_SECRET, text), true, text);
  }
  assert.equal(matchesFilter(MANAGED_SECRET, "shop aws:"), false);
});
