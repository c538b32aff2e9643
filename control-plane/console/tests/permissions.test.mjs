// Tests for the permission checks.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  showsPasswordFields,
  mayManageUser,
  mayRotateSecret,
  mayTakeOverToken,
} from "../src/auth/permissions.ts";

test("only an owner can manage another owner", () => {
  const owner = { id: "2", role: "owner" };
  assert.equal(mayManageUser({ id: "1", role: "owner" }, owner), true);
  assert.equal(mayManageUser({ id: "1", role: "admin" }, owner), false);
});

test("an admin can manage viewers, editors and admins", () => {
  for (const role of ["viewer", "editor", "admin"]) {
    assert.equal(mayManageUser({ id: "1", role: "admin" }, { id: "2", role }), true, role);
  }
});

test("users cannot change their own role", () => {
  for (const role of ["admin", "owner"]) {
    assert.equal(mayManageUser({ id: "1", role }, { id: "1", role }), false, role);
  }
});

test("tokens of other or removed users can be taken over", () => {
  const me = { email: "admin@example.com" };
  assert.equal(mayTakeOverToken(me, "editor@example.com"), true);
  assert.equal(mayTakeOverToken(me, null), true);
  assert.equal(mayTakeOverToken(me, "admin@example.com"), false);
});

test("tokens cannot be taken over until the current user has loaded", () => {
  assert.equal(mayTakeOverToken(undefined, "editor@example.com"), false);
});

test("password fields are hidden by default when password sign-in is disabled", () => {
  assert.equal(showsPasswordFields({ passwords: false }, false), false);
  assert.equal(showsPasswordFields({ passwords: false }, true), true);
});

test("password fields are shown if passwords are enabled or methods are loading", () => {
  assert.equal(showsPasswordFields({ passwords: true }, false), true);
  assert.equal(showsPasswordFields(undefined, false), true);
});

test("editors can rotate a secret unless it comes from a secret manager", () => {
  for (const [role, isAllowed] of [
    ["viewer", false],
    ["editor", true],
    ["admin", true],
    ["owner", true],
  ]) {
    assert.equal(mayRotateSecret({ role }, { source: null }), isAllowed, role);
    assert.equal(mayRotateSecret({ role }, { source: "aws:shop" }), false, role);
  }

  assert.equal(mayRotateSecret(undefined, { source: null }), false);
});
