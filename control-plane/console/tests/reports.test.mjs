// The order and badges of objectives, and the periods of reports.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { budgetBadge, budgetText, byBudget, exactPercent } = (
  await runnerImport("./src/slos/budget.ts")
).module;
const { periodQuery, recentMonths } = (await runnerImport("./src/reports/period.ts")).module;

const objective = (status, left, more) => ({
  name: status,
  target: 99.9,
  state: {
    budget: { status, left, achieved: 0.999 },
    monitors: 2,
    monitors_without_data: 0,
    ...more,
  },
});

test("an objective is green only if it is met with all data and no incident", () => {
  assert.equal(budgetBadge(objective("met", 1))[0], "up");
  const doubts = [
    { monitors: 0 },
    { monitors_without_data: 1 },
    { monitors_without_data: 2 },
    { incident: "id" },
    { budget: { status: "met", achieved: 0.998999 } },
  ];
  for (const one of [
    { state: null },
    objective("unknown", null),
    objective("missed", -1),
    ...doubts.map((more) => objective("met", 1, more)),
  ]) {
    assert.notEqual(budgetBadge(one)[0], "up", JSON.stringify(one));
  }
});

test("objectives without a budget stand between missed and met ones", () => {
  const all = [objective("met", 0.1), objective("unknown", null), objective("missed", -0.1)];
  assert.deepEqual(
    all.sort(byBudget).map(({ name }) => name),
    ["missed", "unknown", "met"],
  );
});

test("an achieved share is never rounded up to its target", () => {
  assert.deepEqual([0.999999, 0.998999, 0.29, null].map(exactPercent), [
    "99.9999%",
    "99.8999%",
    "29%",
    "–",
  ]);
});

test("a period includes its last day", () => {
  assert.deepEqual(periodQuery({ first: "2028-02-29", last: "2028-02-29" }), {
    from: "2028-02-29",
    to: "2028-03-01",
  });
  assert.throws(
    () => periodQuery({ first: "2028-03-01", last: "2028-02-29" }),
    /before the start date/,
  );
  assert.throws(() => periodQuery({ first: "2028-03-01", last: "" }), /Enter/);
});

test("the months before the 31st include the short ones", () => {
  assert.deepEqual(recentMonths("2027-03-31").slice(0, 4), [
    "2027-03",
    "2027-02",
    "2027-01",
    "2026-12",
  ]);
});

test("a budget says what the target allows, and why it is small while the window lacks data", () => {
  const text = (bad_seconds, days, status) =>
    budgetText({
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
    text(2280, 7, "missed"),
    "The 99.9% target allows 10m 4s of downtime in the 7d with data. Used: 38m. The error budget is exhausted.",
  );
  assert.equal(
    text(600, 30, "met"),
    "The 99.9% target allows 43m 12s of downtime in this window. Used: 10m.",
  );
});
