// `npm test` runs each file of this folder. Vite loads the TypeScript, which Node 20 cannot.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { asksForPassword, mayChange, mayRotate, mayTakeOver } = (
  await runnerImport("./src/auth/permissions.ts")
).module;

test("only an owner changes an owner", () => {
  const owner = { id: "2", role: "owner" };
  assert.equal(mayChange({ id: "1", role: "owner" }, owner), true);
  assert.equal(mayChange({ id: "1", role: "admin" }, owner), false);
});

test("an admin changes every other role", () => {
  for (const role of ["viewer", "editor", "admin"]) {
    assert.equal(mayChange({ id: "1", role: "admin" }, { id: "2", role }), true, role);
  }
});

test("nobody changes their own role", () => {
  for (const role of ["admin", "owner"]) {
    assert.equal(mayChange({ id: "1", role }, { id: "1", role }), false, role);
  }
});

test("a token of another person or of one who left can be taken over", () => {
  const me = { email: "admin@example.com" };
  assert.equal(mayTakeOver(me, "editor@example.com"), true);
  assert.equal(mayTakeOver(me, null), true);
  assert.equal(mayTakeOver(me, "admin@example.com"), false);
});

test("no token can be taken over before the own account is known", () => {
  assert.equal(mayTakeOver(undefined, "editor@example.com"), false);
});

test("sign-in without passwords shows their fields only on request", () => {
  assert.equal(asksForPassword({ passwords: false }, false), false);
  assert.equal(asksForPassword({ passwords: false }, true), true);
});

test("sign-in asks for a password where passwords are allowed or the methods are unknown", () => {
  assert.equal(asksForPassword({ passwords: true }, false), true);
  assert.equal(asksForPassword(undefined, false), true);
});

test("editors and admins rotate an entered value, and nobody one from a source", () => {
  for (const [role, may] of [
    ["viewer", false],
    ["editor", true],
    ["admin", true],
    ["owner", true],
  ]) {
    assert.equal(mayRotate({ role }, { source: null }), may, role);
    assert.equal(mayRotate({ role }, { source: "aws:shop" }), false, role);
  }
  assert.equal(mayRotate(undefined, { source: null }), false);
});
