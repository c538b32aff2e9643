// Ranges, grades and sentences of the pages that compare regions.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { cellOf, changeNote, isOdd, mostUnusual, presentOf } = (
  await runnerImport("./src/regions/grading.ts")
).module;
const { incidentBadge, incidentState, otherReasons, reportsDuring } = (
  await runnerImport("./src/incidents/summary.ts")
).module;
const { around, between, rangeOf } = (await runnerImport("./src/charts/time-range.ts")).module;
const { SIZE, scaleOf } = (await runnerImport("./src/charts/scale.ts")).module;
const { standing } = (await runnerImport("./src/monitors/status-text.ts")).module;
const { exactMillis } = (await runnerImport("./src/time.ts")).module;

const NOW = 452_000;
const state = (region, word, seconds, reason) => ({
  region,
  state: word,
  since: new Date(NOW - seconds * 1000).toISOString(),
  reason,
});
const figures = (region, more) => ({
  region,
  checks: 100,
  failed: 0,
  availability: 1,
  p50: 80,
  change: 1,
  band: { usual: 80, limit: 120 },
  slowdowns: [],
  ...more,
});

test("a slow region shows its own duration", () => {
  const regions = [state("ap-south", "degraded", 50, "latency"), state("eu-west", "up", 452)];
  assert.deepEqual(standing(regions, "30s", NOW), [
    "Degraded in ap-south: slow response, for 50s.",
    "Up in 1 of 2 regions.",
  ]);
});

test("a region without data does not count as checking", () => {
  const regions = [state("ap-south", "unknown", 420, "silent"), state("eu-west", "up", 452)];
  assert.equal(standing(regions, "30s", NOW)[0], "No data from ap-south: no agent online, for 7m.");
});

test("regions with other states or starts are not merged", () => {
  const regions = [
    state("a", "degraded", 400, "latency"),
    state("b", "down", 10, "status"),
    state("c", "down", 60, "status"),
  ];
  assert.deepEqual(standing(regions, "30s", NOW), [
    "Down in b, c: unexpected HTTP status, for 10s to 1m.",
    "Degraded in a: slow response, for 6m 40s.",
  ]);
});

test("an incident's badge names the failing regions, and is not green below the quorum", () => {
  const incident = (...words) => ({
    verdict: "up",
    subject: { kind: "monitor" },
    regions: words.map((word, place) => state("abcd"[place], word, 1)),
  });
  const all = [
    incident("degraded", "down", "up"),
    incident("down", "down", "down", "unknown"),
    incident("down", "down"),
  ];
  assert.deepEqual(all.map(incidentBadge), [
    "Down in b",
    "Down in 3 of 4 regions",
    "Down in all regions",
  ]);
  assert.equal(incidentState(all[0]), "degraded");
});

test("a shown quantile is within 0.5 % of its value", () => {
  for (let ms = 0.05; ms < 100_000; ms *= 1.003) {
    const [, number, unit] = /^([\d.]+) (m?s)$/.exec(exactMillis(ms));
    assert.ok(Math.abs((number * (unit === "s" ? 1000 : 1)) / ms - 1) <= 0.005, `${ms} ms`);
  }
});

test("a region without checks or successes is never graded as usual", () => {
  const [empty, failing] = [
    figures("a", { checks: 0 }),
    figures("b", { failed: 100, availability: 0, p50: null, change: null }),
  ];
  for (const measure of ["change", "availability", "p50"]) {
    assert.deepEqual(
      [empty, failing].map((one) => cellOf(one, [empty, failing], measure).grade),
      ["none", "severe"],
    );
  }
});

test("a quantile is graded against the other regions, also with two", () => {
  const grade = (own, other) =>
    cellOf(
      figures("a", { p50: own }),
      [figures("a", { p50: own }), figures("b", { p50: other })],
      "p50",
    ).grade;
  assert.deepEqual(
    [grade(2600, 80), grade(200, 80), grade(80, 2600), grade(9, 1)],
    ["severe", "notable", "usual", "usual"],
  );
});

test("a change within the band is usual, and the region with a slowdown is shown first", () => {
  const [calm, slow] = [
    figures("a", { p50: 3, change: 3, band: { usual: 1, limit: 26 } }),
    figures("b", { change: 2, slowdowns: [{}] }),
  ];
  assert.deepEqual(
    [calm, slow].map((one) => cellOf(one, [calm, slow], "change").grade),
    ["usual", "notable"],
  );
  assert.equal(mostUnusual([calm, slow]), slow);
});

test("a slowdown that ended is past and shows its end, and a present one comes before a worse one", () => {
  const ended = {
    started_at: new Date(0).toISOString(),
    ended_at: new Date(300_000).toISOString(),
    usual: 80,
    observed: 800,
  };
  const [over, again] = [
    [ended],
    [{ started_at: new Date(400_000).toISOString(), usual: 80, observed: 160 }, ended],
  ].map((slowdowns) => figures("a", { state: "up", change: 10, slowdowns }));
  assert.deepEqual(
    [over, again].map((one) => cellOf(one, [one], "change")),
    [
      { grade: "past", text: "10×" },
      { grade: "notable", text: "2.0×" },
    ],
  );
  assert.deepEqual(
    [over, again, { ...over, state: "down" }].map((one) => presentOf(one)?.text),
    [undefined, "Slow now", "Down now"],
  );
  assert.match(changeNote(over, NOW), /^for 5m, ended \d/);
});

test("an address differs only from one that half of the regions have", () => {
  const odd = (...values) => values.filter((value) => isOdd(value, values));
  assert.deepEqual(
    [odd("a", "a", "b", null), odd("a", "b"), odd("a", "b", "c"), odd("a", null)],
    [["b"], ["a", "b"], [], []],
  );
});

test("an address holds a preset or two times, and nonsense gives the default", () => {
  const read = (text) => rangeOf(new URLSearchParams(text), "24h");
  assert.deepEqual(["range=7D", "from=1000&to=1970-01-01T00:00:09Z"].map(read), [
    "7d",
    { from: 1000, to: 9000 },
  ]);
  for (const text of [
    "",
    "range=x",
    "from=9&to=1",
    "from=x&to=9",
    "from=1&to=99999999999999999999",
  ])
    assert.equal(read(text), "24h");
});

test("a chart has room for every duration, and is logarithmic if they are far apart", () => {
  const scale = (durations, kind) => scaleOf({ from: 0, stepMs: 5000, steps: 10 }, durations, kind);
  assert.deepEqual(scale([80, null, 2600], "lines").values, [30, 100, 300, 1000, 3000]);
  assert.equal(scale([80, 2600], "areas").values[0], 0);
  for (let ms = 0.02; ms < 60_000; ms *= 1.07) {
    for (const { values, y } of [scale([ms], "areas"), scale([0.01, ms], "lines")]) {
      assert.ok(values.at(-1) >= ms && y(ms) < SIZE, `${ms} ms in ${values}`);
    }
  }
});

test("zooming stops at now and at five seconds", () => {
  assert.deepEqual(around(NOW, 60_000, NOW), { from: NOW - 60_000, to: NOW });
  assert.deepEqual(between(10_100, 9900, NOW), { from: 7500, to: 12_500 });
});

test("a flapping incident is neither red nor green while its monitor is up", () => {
  const incident = {
    verdict: "down",
    subject: { kind: "monitor" },
    regions: [],
    flapping: { resolves_at: "2026-01-01T00:00:00Z" },
  };
  assert.deepEqual([incidentState(incident), incidentBadge(incident)], ["degraded", "Flapping"]);
  assert.equal(incidentState({ ...incident, flapping: { resolves_at: null } }), "down");
});

test("the reasons of a decision leave out the count of the regions", () => {
  const arithmetic = "0 of 3 regions down; the quorum is 2";
  const reasons = [arithmetic, `the verdict is up: ${arithmetic}`, "it did not get worse"];
  assert.deepEqual(otherReasons({ reasons, vote: { arithmetic } }), [
    "The verdict is up.",
    "It did not get worse.",
  ]);
  assert.deepEqual(otherReasons({ reasons: [`up (${arithmetic}) again`], vote: { arithmetic } }), [
    `Up (${arithmetic}) again.`,
  ]);
});

test("a job's incident names no region, and has the reports since the last success", () => {
  assert.equal(
    incidentBadge({
      subject: { kind: "monitor" },
      verdict: "down",
      regions: [{ region: "the job", state: "down" }],
    }),
    "Down",
  );
  const at = (minute) => `2026-01-01T00:0${minute}:00Z`;
  const reports = ["failure", "success", "log", "failure", "success", "failure"]
    .map((kind, minute) => ({ kind, at: at(minute) }))
    .reverse();
  const kinds = (resolved_at) =>
    reportsDuring({ started_at: at(3), resolved_at }, reports)
      .map(({ kind }) => kind)
      .join();
  assert.deepEqual(
    [kinds(at(4)), kinds(null)],
    ["success,failure,log,success", "failure,success,failure,log,success"],
  );
});

test("only regions that passed a check since the failure started are called up", () => {
  const regions = [
    state("a", "down", 10, "status"),
    { ...state("b", "up", 400), failing_unconfirmed: true },
    { ...state("c", "up", 400), awaiting_check: true },
  ];
  assert.deepEqual(standing(regions, "1m", NOW).slice(1), [
    "Failing in b, not yet confirmed.",
    "Not checked from c since the failure started.",
  ]);
});
