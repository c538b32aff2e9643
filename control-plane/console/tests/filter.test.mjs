import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { filterFor, filterError } = (await runnerImport("./src/parts/arrange.ts")).module;

const MONITORS = [
  ["shop", { env: "prod", owner: "Ann Lee" }],
  ["api", { env: "prod", "cost centre": "7" }],
  ["owner-eu", { env: "prod-eu" }],
  ["db", {}],
].map(([name, labels]) => ({ name, labels, kind: "tcp", target: `${name}:5432` }));

test("a selector matches as it does in the API, and other words are searched for", () => {
  for (const [text, expected] of [
    ["env: prod", "shop api"],
    [" env : prod ", "shop api"],
    ['"env" == "prod"', "shop api"],
    ["env != prod", "owner-eu db"],
    ["! env", "db"],
    ["env in ( prod-eu , dev )", "owner-eu"],
    ["owner, env=*", "shop"],
    ["owner: Ann Lee", "shop"],
    ["owner!=Ann Lee,env", "api owner-eu"],
    ["cost centre=7", "api"],
    ["api env: prod", "api"],
    ["env:prod owner:*", "shop"],
    ["db:5432", "db"],
    ["owner", "shop owner-eu"],
    ["", "shop api owner-eu db"],
  ]) {
    const names = MONITORS.filter(filterFor(text, MONITORS)).map(({ name }) => name);
    assert.equal(names.join(" "), expected, text);
    assert.equal(filterError(text, MONITORS), undefined, text);
  }
});

test("an invalid selector matches nothing, and has an explanation", () => {
  for (const [text, expected] of [
    ["env:prod*", /Patterns aren't supported/],
    ["env in (prod", /not a valid condition/],
    ["env=~prod", /not a valid condition/],
  ]) {
    assert.deepEqual(MONITORS.filter(filterFor(text, MONITORS)), []);
    assert.match(filterError(text, MONITORS), expected);
  }
});
