// Tests for region comparisons, incident descriptions, chart scales and zooming.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const {
  gradeRegion,
  describeSlowdown,
  differsFromMajority,
  mostAnomalousRegion,
  getCurrentProblem,
} = (await runnerImport("./src/regions/grading.ts")).module;
const { differingResponseProperties, isGapHighlighted } = (
  await runnerImport("./src/regions/gaps.ts")
).module;
const { differenceSeverity, isMismatchObscured, markMismatches } = (
  await runnerImport("./src/regions/difference-states.ts")
).module;
const { incidentBadge, incidentState, formatDecisionReasons, pingsDuringIncident } = (
  await runnerImport("./src/incidents/summary.ts")
).module;
const { periodAround, periodBetween, parseTimeRange } = (
  await runnerImport("./src/charts/time-range.ts")
).module;
const { VIEWBOX_SIZE, createScale } = (await runnerImport("./src/charts/scale.ts")).module;
const { describeRegionStates } = (await runnerImport("./src/monitors/status-text.ts")).module;
const { exactMillis } = (await runnerImport("./src/time.ts")).module;

const NOW = 452_000;

const makeRegionState = (region, state, seconds, reason) => ({
  region,
  state: state,
  since: new Date(NOW - seconds * 1000).toISOString(),
  reason,
});

const makeStats = (region, overrides) => ({
  region,
  checks: 100,
  failed: 0,
  availability: 1,
  p50: 80,
  change: 1,
  band: { usual: 80, limit: 120 },
  slowdowns: [],
  ...overrides,
});

const makeGap = (...causes) => ({ extra: 720, causes: causes.map((cause) => ({ cause })) });

const UP = { state: "up" };
const DOWN = { state: "down", reason: "status" };
const WARNING = { state: "degraded", reason: "assertion" };
const MISMATCH = { state: "degraded", reason: "body_differs" };

const makeBoard = (...seats) => ({
  regions: ["paris", "sydney", "virginia"],
  items: new Map([["shop", { seats }]]),
});

const makeDifference = (kind, cause, overrides) => ({
  kind,
  cause,
  region: "sydney",
  monitors: [{ id: "shop" }],
  monitor_count: 1,
  ...overrides,
});

test("a warning in one region is not shown as an outage", () => {
  const severity = (board, overrides) =>
    differenceSeverity(makeDifference("failing", "assertion", overrides), board);

  assert.equal(severity(makeBoard(UP, WARNING, UP)), "degraded");
  assert.equal(severity(makeBoard(UP, { state: "down" }, UP)), "down");
  assert.equal(severity(makeBoard(UP, WARNING, UP), { monitor_count: 51 }), "down");
  assert.equal(severity(null), "down");
});

test("a mismatch is listed beside its incident if a region is also down", () => {
  const mismatch = makeDifference("mismatch", "body_differs");
  assert.equal(isMismatchObscured(mismatch, makeBoard(MISMATCH, DOWN, MISMATCH)), true);
  assert.equal(isMismatchObscured(mismatch, makeBoard(MISMATCH, MISMATCH, null)), false);
});

test("the grid singles out the region that differs from the majority", () => {
  const board = makeBoard(MISMATCH, MISMATCH, MISMATCH);
  const warning = makeDifference("failing", "assertion", { region: "virginia" });
  const regions = board.regions.map((region) => makeStats(region, { state: "degraded" }));
  const labels = (overrides) =>
    markMismatches(
      { monitor_id: "shop", regions },
      [warning, makeDifference("mismatch", "body_differs", overrides)],
      board,
    ).map((stats) => getCurrentProblem(stats)?.text);

  assert.deepEqual(labels(), [undefined, "Mismatch now", "Degraded now"]);
  assert.deepEqual(labels({ region: null }), Array(3).fill("Degraded now"));
});

test("distance alone is not highlighted", () => {
  const gradeAndHighlight = (gap) => {
    const stats = makeStats("sydney", { p50: 800, gap });
    return [gradeRegion(stats, [stats, makeStats("paris")], "p50").grade, isGapHighlighted(gap)];
  };
  assert.deepEqual(gradeAndHighlight(makeGap("network")), ["usual", false]);
  assert.deepEqual(gradeAndHighlight(makeGap("network", "wait")), ["severe", true]);
  assert.deepEqual(gradeAndHighlight(makeGap()), ["severe", true]);
});

test("a gap without a known cause is highlighted only if it exceeds a round trip", () => {
  const highlights = [250, 800].map((extra) => isGapHighlighted({ extra, causes: [] }));
  assert.deepEqual(highlights, [false, true]);
});

test("the charts focus on a slow backend rather than a distant region", () => {
  const regions = [
    makeStats("paris"),
    makeStats("sydney", { gap: makeGap("network") }),
    makeStats("virginia", { gap: makeGap("wait") }),
  ];
  assert.equal(mostAnomalousRegion(regions).region, "virginia");
});

test("only response properties that differ are shown", () => {
  const regions = [
    makeStats("paris", { latest: { status: 200, redirects: 0, tls_version: "1.3" } }),
    makeStats("sydney", { latest: { status: 200, redirects: 1, tls_version: null } }),
    makeStats("virginia"),
  ];
  assert.deepEqual(
    regions.map((stats) => differingResponseProperties(stats, regions)),
    [["0 redirects"], ["1 redirect"], []],
  );
});

test("a slow region shows its own duration", () => {
  const regions = [
    makeRegionState("ap-south", "degraded", 50, "latency"),
    makeRegionState("eu-west", "up", 452),
  ];
  assert.deepEqual(describeRegionStates(regions, "30s", NOW), [
    "Degraded in ap-south: slow response, for 50s.",
    "Up in 1 of 2 regions.",
  ]);
});

test("a region without data is reported with its reason and duration", () => {
  const regions = [
    makeRegionState("ap-south", "unknown", 420, "silent"),
    makeRegionState("eu-west", "up", 452),
  ];
  assert.equal(
    describeRegionStates(regions, "30s", NOW)[0],
    "No data from ap-south: no agent online, for 7m.",
  );
});

test("regions are grouped by state and show a range of durations", () => {
  const regions = [
    makeRegionState("a", "degraded", 400, "latency"),
    makeRegionState("b", "down", 10, "status"),
    makeRegionState("c", "down", 60, "status"),
  ];
  assert.deepEqual(describeRegionStates(regions, "30s", NOW), [
    "Down in b, c: unexpected HTTP status, for 10s to 1m.",
    "Degraded in a: slow response, for 6m 40s.",
  ]);
});

test("an incident's badge names the failing regions, and is not green below the quorum", () => {
  const incident = (...states) => ({
    verdict: "up",
    subject: { kind: "monitor" },
    regions: states.map((state, index) => makeRegionState("abcd"[index], state, 1)),
  });

  const incidents = [
    incident("degraded", "down", "up"),
    incident("down", "down", "down", "unknown"),
    incident("down", "down"),
  ];

  assert.deepEqual(incidents.map(incidentBadge), [
    "Down in b",
    "Down in 3 of 4 regions",
    "Down in all regions",
  ]);
  assert.equal(incidentState(incidents[0]), "degraded");
});

test("a shown quantile is within 0.5 % of its value", () => {
  for (let ms = 0.05; ms < 100_000; ms *= 1.003) {
    const [, number, unit] = /^([\d.]+) (m?s)$/.exec(exactMillis(ms));
    assert.ok(Math.abs((number * (unit === "s" ? 1000 : 1)) / ms - 1) <= 0.005, `${ms} ms`);
  }
});

test("a region without checks or successes is never graded as usual", () => {
  const emptyStats = makeStats("a", { checks: 0 });
  const failingStats = makeStats("b", { failed: 100, availability: 0, p50: null, change: null });
  for (const metric of ["change", "availability", "p50"]) {
    assert.deepEqual(
      [emptyStats, failingStats].map(
        (stats) => gradeRegion(stats, [emptyStats, failingStats], metric).grade,
      ),
      ["none", "severe"],
    );
  }
});

test("a quantile is graded against the other region when there are only two", () => {
  const grade = (regionMs, otherRegionMs) =>
    gradeRegion(
      makeStats("a", { p50: regionMs }),
      [makeStats("a", { p50: regionMs }), makeStats("b", { p50: otherRegionMs })],
      "p50",
    ).grade;

  assert.deepEqual(
    [grade(2600, 80), grade(200, 80), grade(80, 2600), grade(9, 1)],
    ["severe", "notable", "usual", "usual"],
  );
});

test("latency within the baseline is normal, and a slow region is most anomalous", () => {
  const healthyStats = makeStats("a", { p50: 3, change: 3, band: { usual: 1, limit: 26 } });
  const slowStats = makeStats("b", { change: 2, slowdowns: [{}] });

  assert.deepEqual(
    [healthyStats, slowStats].map(
      (stats) => gradeRegion(stats, [healthyStats, slowStats], "change").grade,
    ),
    ["usual", "notable"],
  );
  assert.equal(mostAnomalousRegion([healthyStats, slowStats]), slowStats);
});

test("an ongoing slowdown takes precedence over a worse past slowdown", () => {
  const endedSlowdown = {
    started_at: new Date(0).toISOString(),
    ended_at: new Date(300_000).toISOString(),
    usual: 80,
    observed: 800,
  };

  const [recoveredStats, slowAgainStats] = [
    [endedSlowdown],
    [{ started_at: new Date(400_000).toISOString(), usual: 80, observed: 160 }, endedSlowdown],
  ].map((slowdowns) => makeStats("a", { state: "up", change: 10, slowdowns }));

  assert.deepEqual(
    [recoveredStats, slowAgainStats].map((stats) => gradeRegion(stats, [stats], "change")),
    [
      { grade: "past", text: "10×" },
      { grade: "notable", text: "2.0×" },
    ],
  );
  assert.deepEqual(
    [recoveredStats, slowAgainStats, { ...recoveredStats, state: "down" }].map(
      (stats) => getCurrentProblem(stats)?.text,
    ),
    [undefined, "Slow now", "Down now"],
  );
  assert.match(describeSlowdown(recoveredStats, NOW), /^for 5m, ended \d/);
});

test("a value is an outlier only if at least half of the regions share another", () => {
  const outliers = (...values) => values.filter((value) => differsFromMajority(value, values));
  assert.deepEqual(
    [
      outliers("a", "a", "b", null),
      outliers("a", "b"),
      outliers("a", "b", "c"),
      outliers("a", null),
    ],
    [["b"], ["a", "b"], [], []],
  );
});

test("time ranges are parsed from the URL, with a fallback for invalid input", () => {
  const parse = (text) => parseTimeRange(new URLSearchParams(text), "24h");
  assert.deepEqual(["range=7D", "from=1000&to=1970-01-01T00:00:09Z"].map(parse), [
    "7d",
    { from: 1000, to: 9000 },
  ]);
  for (const text of [
    "",
    "range=x",
    "from=9&to=1",
    "from=x&to=9",
    "from=1&to=99999999999999999999",
  ]) {
    assert.equal(parse(text), "24h");
  }
});

test("chart scales fit all values and become logarithmic for wide ranges", () => {
  const makeScale = (durations, kind) =>
    createScale({ from: 0, stepMs: 5000, steps: 10 }, durations, kind);

  assert.deepEqual(makeScale([80, null, 2600], "lines").yTicks, [30, 100, 300, 1000, 3000]);
  assert.equal(makeScale([80, 2600], "areas").yTicks[0], 0);
  for (let ms = 0.02; ms < 60_000; ms *= 1.07) {
    for (const { yTicks, y } of [makeScale([ms], "areas"), makeScale([0.01, ms], "lines")]) {
      assert.ok(yTicks.at(-1) >= ms && y(ms) < VIEWBOX_SIZE, `${ms} ms in ${yTicks}`);
    }
  }
});

test("a zoomed range lasts at least five seconds and never ends in the future", () => {
  assert.deepEqual(periodAround(NOW, 60_000, NOW), { from: NOW - 60_000, to: NOW });
  assert.deepEqual(periodBetween(10_100, 9900, NOW), { from: 7500, to: 12_500 });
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

test("an incident that isn't about a monitor says what is wrong instead of No data", () => {
  for (const [kind, cause, state, badge] of [
    ["channel", "delivery", "degraded", "Delivery failing"],
    ["database", "disk", "degraded", "Needs attention"],
    ["secret", "refresh", "degraded", "Refresh failed"],
    ["region", "silent", "unknown", "Offline"],
    ["agent", "quarantined", "unknown", "Quarantined"],
    ["monitor", "silent", "unknown", "No data"],
  ]) {
    const incident = { verdict: "unknown", subject: { kind }, cause, regions: [] };
    assert.deepEqual([incidentState(incident), incidentBadge(incident)], [state, badge]);
  }
});

test("decision reasons omit the vote count", () => {
  const voteSummary = "0 of 3 regions down; the quorum is 2";
  const reasons = [voteSummary, `the verdict is up: ${voteSummary}`, "it did not get worse"];

  assert.deepEqual(formatDecisionReasons({ reasons, vote: { arithmetic: voteSummary } }), [
    "The verdict is up.",
    "It did not get worse.",
  ]);
  assert.deepEqual(
    formatDecisionReasons({
      reasons: [`up (${voteSummary}) again`],
      vote: { arithmetic: voteSummary },
    }),
    [`Up (${voteSummary}) again.`],
  );
});

test("heartbeat incidents omit the region and list pings since the last success", () => {
  assert.equal(
    incidentBadge({
      subject: { kind: "monitor" },
      verdict: "down",
      regions: [{ region: "the job", state: "down" }],
    }),
    "Down",
  );

  const timestamp = (minute) => `2026-01-01T00:0${minute}:00Z`;
  const pings = ["failure", "success", "log", "failure", "success", "failure"]
    .map((kind, minute) => ({ kind, at: timestamp(minute) }))
    .reverse();

  const pingKinds = (resolved_at) =>
    pingsDuringIncident({ started_at: timestamp(3), resolved_at }, pings)
      .map(({ kind }) => kind)
      .join();

  assert.deepEqual(
    [pingKinds(timestamp(4)), pingKinds(null)],
    ["success,failure,log,success", "failure,success,failure,log,success"],
  );
});

test("only regions that passed a check since the failure started are called up", () => {
  const regions = [
    makeRegionState("a", "down", 10, "status"),
    { ...makeRegionState("b", "up", 400), failing_unconfirmed: true },
    { ...makeRegionState("c", "up", 400), awaiting_check: true },
  ];
  assert.deepEqual(describeRegionStates(regions, "1m", NOW).slice(1), [
    "Failing in b, not yet confirmed.",
    "Not checked from c since the failure started.",
  ]);
});
