// Tests for duration formatting, local times and the incident list's date filter.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

process.env.TZ = "Europe/Berlin";
globalThis.localStorage = { getItem: () => null };
const { duration, full, span, stamp } = (await runnerImport("./src/time.ts")).module;
const { incidentQuery, isRangeReversed } = (await runnerImport("./src/incidents/query.ts")).module;

const parseQuery = (search, isUtc = false) => incidentQuery(new URLSearchParams(search), isUtc);

test("elapsed times have at most two units, and settings are exact", () => {
  assert.deepEqual(
    [-1, 45.9, 725, 3605, 12_030, 187_260].map((seconds) => span(seconds * 1000)),
    ["0s", "45s", "12m 5s", "1h", "3h 20m", "2d 4h"],
  );
  assert.deepEqual(["3605s", "500ms"].map(duration), ["1h 5s", "500ms"]);
});

test("times are local and name their zone", () => {
  assert.equal(full("2027-01-01T13:05:09Z"), "1 Jan 2027, 14:05 CET");
  assert.equal(full("2027-09-01T04:05:09Z", "America/New_York"), "1 Sep 2027, 00:05 EDT");
});

test("a time on another day includes its date", () => {
  const times = [
    "2027-01-02T08:59:30Z",
    "2027-01-02T06:00:30Z",
    "2027-01-01T20:00:00Z",
    "2026-12-31T20:00:00Z",
  ];
  assert.deepEqual(
    times.map((timestamp) => stamp(timestamp, Date.parse("2027-01-02T09:00:00Z"))),
    ["09:59:30", "07:00", "1 Jan, 21:00", "31 Dec 2026, 21:00"],
  );
});

test("a date range covers whole days, even across a daylight saving change", () => {
  const { since, until } = parseQuery("from=2027-03-28&to=2027-03-28");
  assert.deepEqual([since, until], ["2027-03-27T23:00:00.000Z", "2027-03-28T22:00:00.000Z"]);
  assert.equal(parseQuery("to=2027-03-28", true).until, "2027-03-29T00:00:00.000Z");
});

test("invalid dates are ignored, and a reversed range is detected", () => {
  for (const date of ["soon", "2027-13-45", "0002-01-01"]) {
    assert.equal(parseQuery(`from=${date}`).since, undefined);
  }

  assert.deepEqual(
    ["from=2027-01-02&to=2027-01-01", "from=2027-01-01&to=2027-01-01"].map((search) =>
      isRangeReversed(parseQuery(search)),
    ),
    [true, false],
  );
});
