// Durations, uptime, and the question before a deletion.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { lasted, percent } = (await runnerImport("./src/time.ts")).module;
const { fits, isDue } = (await runnerImport("./src/dashboard/uptime-cache.ts")).module;
const { deletionQuestion } = (await runnerImport("./src/words.ts")).module;

const at = (seconds) => new Date(seconds * 1000).toISOString();

test("an incident lasts until it recovered, else until it was resolved, else until now", () => {
  const started_at = at(0);
  assert.equal(lasted({ started_at, recovered_at: at(30), resolved_at: at(45) }, 50_000), "30s");
  assert.equal(lasted({ started_at, recovered_at: null, resolved_at: at(45) }, 50_000), "45s");
  assert.equal(lasted({ started_at, recovered_at: null, resolved_at: null }, 50_000), "50s");
});

test("only an uptime of 1 is 100%", () => {
  assert.deepEqual([1, 0.999999, 1 - Number.EPSILON, 0.57].map(percent), [
    "100%",
    "99.99%",
    "99.99%",
    "57.00%",
  ]);
});

test("uptime is hidden and loaded again after a verdict changes", () => {
  const up = { verdict: "up", since: at(0) };
  const asked = { ...up, at: 1000 };
  assert.deepEqual([fits(asked, up), isDue(asked, up, 2000)], [true, false]);
  for (const changed of [
    { ...up, verdict: "down" },
    { ...up, since: at(1) },
  ]) {
    assert.deepEqual([fits(asked, changed), isDue(asked, changed, 2000)], [false, true]);
  }
});

test("old or missing uptime is loaded", () => {
  const up = { verdict: "up", since: at(0) };
  assert.equal(isDue({ ...up, at: 0 }, up, 3_600_000), true);
  assert.equal(isDue(undefined, up, 0), true);
});

test("uptime is loaded sooner while a region fails", () => {
  const up = { verdict: "up", since: at(0) };
  assert.deepEqual(
    [false, true].map((isFailing) => isDue({ ...up, at: 0 }, up, 30_000, isFailing)),
    [false, true],
  );
});

test("the question before a deletion lists the references", () => {
  assert.doesNotMatch(deletionQuestion("shop", []), /still used by/);
  const question = deletionQuestion("shop", [
    { kind: "status-page", name: "store" },
    { kind: "monitor", name: "cart" },
  ]);
  assert.match(question, /status page "store"\nmonitor "cart" \(remove this dependency first/);
});
