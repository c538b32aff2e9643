// Tests for report periods and for the SLO list: its order, badges and error budget descriptions.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { budgetBadge, describeBudget, compareByBudget, formatExactPercent } = (
  await runnerImport("./src/slos/budget.ts")
).module;
const { toPeriodQuery, recentMonths } = (await runnerImport("./src/reports/period.ts")).module;

const makeObjective = (status, left, overrides) => ({
  name: status,
  target: 99.9,
  state: {
    budget: { status, left, achieved: 0.999 },
    monitors: 2,
    monitors_without_data: 0,
    ...overrides,
  },
});

test("an objective is green only if it is met with all data and no incident", () => {
  assert.equal(budgetBadge(makeObjective("met", 1))[0], "up");
  const uncertainStates = [
    { monitors: 0 },
    { monitors_without_data: 1 },
    { monitors_without_data: 2 },
    { incident: "id" },
    { budget: { status: "met", achieved: 0.998999, below_target: true } },
  ];
  for (const objective of [
    { state: null },
    makeObjective("unknown", null),
    makeObjective("missed", -1),
    ...uncertainStates.map((overrides) => makeObjective("met", 1, overrides)),
  ]) {
    assert.notEqual(budgetBadge(objective)[0], "up", JSON.stringify(objective));
  }
});

test("SLOs without a budget sort between missed and met SLOs", () => {
  const objectives = [
    makeObjective("met", 0.1),
    makeObjective("unknown", null),
    makeObjective("missed", -0.1),
  ];
  assert.deepEqual(
    objectives.sort(compareByBudget).map(({ name }) => name),
    ["missed", "unknown", "met"],
  );
});

test("the achieved percentage is never rounded up to the target", () => {
  assert.deepEqual([0.999999, 0.998999, 0.29, null].map(formatExactPercent), [
    "99.9999%",
    "99.8999%",
    "29%",
    "–",
  ]);
});

test("a period includes its last day", () => {
  assert.deepEqual(toPeriodQuery({ startDate: "2028-02-29", endDate: "2028-02-29" }), {
    from: "2028-02-29",
    to: "2028-03-01",
  });
  assert.throws(
    () => toPeriodQuery({ startDate: "2028-03-01", endDate: "2028-02-29" }),
    /before the start date/,
  );
  assert.throws(() => toPeriodQuery({ startDate: "2028-03-01", endDate: "" }), /Enter/);
});

test("recent months do not skip short months on the 31st", () => {
  assert.deepEqual(recentMonths("2027-03-31").slice(0, 4), [
    "2027-03",
    "2027-02",
    "2027-01",
    "2026-12",
  ]);
});

test("the budget description includes allowed downtime and data coverage", () => {
  const describe = (bad_seconds, days, status) =>
    describeBudget({
      target: 99.9,
      window: "30d",
      state: {
        budget: {
          status,
          left: 0,
          bad_seconds,
          good_seconds: days * 86_400 - bad_seconds,
          allowed_seconds: days * 86.4,
        },
      },
    });

  assert.equal(
    describe(2280, 7, "missed"),
    "The 99.9% target allows 10m 4s of downtime in the 7d with data. Used: 38m. The error budget is exhausted.",
  );
  assert.equal(
    describe(600, 30, "met"),
    "The 99.9% target allows 43m 12s of downtime in this window. Used: 10m.",
  );
});
