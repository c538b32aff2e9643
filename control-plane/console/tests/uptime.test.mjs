// Tests for incident durations, the uptime cache and the prompt before deleting a monitor.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { lasted, percent } = (await runnerImport("./src/time.ts")).module;
const { hasSameVerdict, needsRefresh } = (await runnerImport("./src/dashboard/uptime-cache.ts"))
  .module;
const { deletionQuestion } = (await runnerImport("./src/words.ts")).module;

const timestamp = (seconds) => new Date(seconds * 1000).toISOString();

test("incident duration ends at recovery, resolution or the current time", () => {
  const started_at = timestamp(0);
  assert.equal(
    lasted({ started_at, recovered_at: timestamp(30), resolved_at: timestamp(45) }, 50_000),
    "30s",
  );
  assert.equal(
    lasted({ started_at, recovered_at: null, resolved_at: timestamp(45) }, 50_000),
    "45s",
  );
  assert.equal(lasted({ started_at, recovered_at: null, resolved_at: null }, 50_000), "50s");
});

test("uptime is never rounded up to 100%", () => {
  assert.deepEqual([1, 0.999999, 1 - Number.EPSILON, 0.57].map(percent), [
    "100%",
    "99.99%",
    "99.99%",
    "57.00%",
  ]);
});

test("uptime is hidden and loaded again after a verdict changes", () => {
  const upMonitor = { verdict: "up", since: timestamp(0) };
  const lastRequest = { ...upMonitor, at: 1000 };

  assert.deepEqual(
    [hasSameVerdict(lastRequest, upMonitor), needsRefresh(lastRequest, upMonitor, 2000)],
    [true, false],
  );
  for (const changedMonitor of [
    { ...upMonitor, verdict: "down" },
    { ...upMonitor, since: timestamp(1) },
  ]) {
    assert.deepEqual(
      [
        hasSameVerdict(lastRequest, changedMonitor),
        needsRefresh(lastRequest, changedMonitor, 2000),
      ],
      [false, true],
    );
  }
});

test("old or missing uptime is loaded", () => {
  const upMonitor = { verdict: "up", since: timestamp(0) };
  assert.equal(needsRefresh({ ...upMonitor, at: 0 }, upMonitor, 3_600_000), true);
  assert.equal(needsRefresh(undefined, upMonitor, 0), true);
});

test("uptime is loaded sooner while a region fails", () => {
  const upMonitor = { verdict: "up", since: timestamp(0) };
  assert.deepEqual(
    [false, true].map((isFailing) =>
      needsRefresh({ ...upMonitor, at: 0 }, upMonitor, 30_000, isFailing),
    ),
    [false, true],
  );
});

test("the deletion prompt lists resources that use the monitor", () => {
  assert.doesNotMatch(deletionQuestion("shop", []), /still used by/);
  const question = deletionQuestion("shop", [
    { kind: "status-page", name: "store" },
    { kind: "monitor", name: "cart" },
  ]);
  assert.match(question, /status page "store"\nmonitor "cart" \(remove this dependency first/);
});
