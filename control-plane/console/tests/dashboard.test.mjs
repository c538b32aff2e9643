// What the start page says about the present, and the order of its list.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { summarise } = (await runnerImport("./src/dashboard/region-summary.ts")).module;
const { offlineRegions, presentBoard, presentFigures } = (
  await runnerImport("./src/dashboard/offline.ts")
).module;
const { sorted, sortingOf } = (await runnerImport("./src/dashboard/sorting.ts")).module;
const { countsByState } = (await runnerImport("./src/dashboard/counts.ts")).module;
const { collapseByCause } = (await runnerImport("./src/dashboard/causes.ts")).module;
const { groupTitle } = (await runnerImport("./src/incidents/summary.ts")).module;
const { calm, troubles } = (await runnerImport("./src/dashboard/problems.ts")).module;

const COUNTS = { down: 0, degraded: 0, unknown: 0, up: 1, disabled: 0 };
const item = (name, ...seats) => ({
  id: name,
  name,
  enabled: true,
  seats: seats.map((seat) =>
    typeof seat === "number" ? { state: "up", duration: seat } : seat && { state: seat },
  ),
});
const regions = (more) =>
  summarise({
    regions: ["eu", "us"],
    items: [item("a", 10, 20)],
    agents: [],
    differences: [],
    isComplete: true,
    ...more,
  });
const incident = (id, verdict, kind = "monitor") => ({
  id,
  verdict,
  summary: id,
  regions: [],
  subject: { kind, id, name: id },
});
const listed = (more) =>
  troubles({ counts: COUNTS, incidents: [], agents: [], channels: [], ...more }).map(
    ({ what }) => what,
  );

test("only complete evidence is green", () => {
  assert.equal(calm(COUNTS, regions(), true).state, "up");
  const doubts = [
    calm(COUNTS, regions(), false),
    calm({ ...COUNTS, unknown: 1 }, regions(), true),
    calm({ ...COUNTS, up: 0, disabled: 1 }, [], true),
    calm(COUNTS, regions({ items: [item("a", 10, "unknown")] }), true),
    calm(COUNTS, regions({ items: [item("a", 10, "down")] }), true),
  ];
  assert.deepEqual(
    doubts.map(({ state }) => state),
    ["unknown", "unknown", "unknown", "unknown", "degraded"],
  );
});

test("a region is not up without checks or without complete data, and an idle one spoils nothing", () => {
  const idle = regions({ items: [item("a", 10, null)] });
  assert.deepEqual(
    [idle, regions({ isComplete: false })].map((all) => all.map(({ state }) => state)),
    [
      ["up", "unknown"],
      ["unknown", "unknown"],
    ],
  );
  assert.equal(calm(COUNTS, idle, true).state, "up");
});

test("an outage comes before newer warnings, also if its incident is not loaded", () => {
  const warning = incident("warning", "degraded", "secret");
  assert.deepEqual(
    listed({ counts: { ...COUNTS, down: 1 }, incidents: [warning, incident("outage", "down")] }),
    ["outage", "warning"],
  );
  assert.deepEqual(listed({ counts: { ...COUNTS, down: 2 }, incidents: [warning] }), [
    "2 monitors are down",
    "warning",
  ]);
});

test("an agent or a channel is listed once, and not if it was meant to stop", () => {
  const [agent, channel] = [
    { id: "x", region: "eu", lost_at: "t", monitors: 1 },
    { id: "c", name: "chat", enabled: true, failing_since: "t" },
  ];
  const both = { agents: [agent], channels: [channel] };
  assert.deepEqual(listed(both), [
    "Notifications to chat are failing",
    "An agent in eu is offline",
  ]);
  assert.deepEqual(
    listed({
      ...both,
      incidents: [incident("eu", "degraded", "region"), incident("c", "degraded", "channel")],
    }),
    ["Eu", "Notifications to c are failing"],
  );
  assert.deepEqual(
    listed({
      agents: [
        { ...agent, draining: true },
        { ...agent, ephemeral: true, monitors: 0 },
      ],
      channels: [{ ...channel, enabled: false }],
    }),
    [],
  );
});

test("monitors without a value come last in both directions", () => {
  const items = [item("none", null), item("down", "down"), item("slow", 900), item("quick", 5)];
  const order = (text) =>
    sorted(items, sortingOf(text), ["eu"])
      .map(({ name }) => name)
      .join();
  assert.deepEqual(["region:eu", "-region:eu", "region:gone"].map(order), [
    "quick,slow,down,none",
    "down,slow,quick,none",
    "none,down,slow,quick",
  ]);
});

test("a banner shows the notification state of its incident", () => {
  const belowQuorum = {
    scope: "local",
    regions: ["down", "up", "up"].map((state, index) => ({ region: `r${index}`, state })),
  };
  const incidents = [
    { ...incident("a", "down"), notified: true },
    incident("b", "down"),
    { ...incident("c", "up"), ...belowQuorum },
  ];
  const all = troubles({
    counts: COUNTS,
    incidents,
    agents: [],
    channels: [],
    monitors: new Map([["a", { held_until: "t" }]]),
  });
  assert.deepEqual(
    all.map(({ notes }) => notes),
    [
      ["Alert sent", "Not acknowledged", "Notifications suppressed"],
      ["No alert sent yet"],
      ["No alert sent: only 1 of 3 regions is failing"],
    ],
  );
});

const GROUP = {
  id: "g",
  lead: "primary",
  summary: "40 monitors on one host",
  incident_count: 41,
  unresolved_count: 40,
  acknowledged_count: 2,
  notified: true,
};
const member = (id, verdict = "down") => ({ ...incident(id, verdict), group: GROUP });

test("a group has one banner, which accounts for all of its monitors", () => {
  const facts = {
    incidents: [member("a", "degraded")],
    members: [member("b")],
    agents: [],
    channels: [],
    monitors: new Map([["a", { held_until: "t" }]]),
  };
  const banners = troubles({ ...facts, counts: { ...COUNTS, down: 40 } }).map(
    ({ isOutage, notes, to }) => [isOutage, notes, to],
  );
  assert.deepEqual(banners, [
    [true, ["a, b and 38 more", "Alert sent", "2 of 40 acknowledged"], "/incidents/primary"],
  ]);
  assert.deepEqual(listed({ ...facts, counts: { ...COUNTS, down: 41 } }), [
    "41 monitors are down",
    GROUP.summary,
  ]);
});

test("a resolved group is not described as down", () => {
  assert.equal(
    groupTitle({ ...GROUP, state: "resolved", cause: { kind: "host", value: "shop.test" } }),
    "41 related incidents (host shop.test)",
  );
});

test("failures on one host share a banner while they wait to be grouped", () => {
  const targets = {
    a: "https://shop.test/a",
    b: "https://shop.test/b",
    c: "shop.test:443",
    alerted: "https://shop.test/",
    other: "https://blog.test/",
  };
  const monitors = new Map(Object.entries(targets).map(([id, target]) => [id, { target }]));
  const incidents = Object.keys(targets).map((id) => ({
    ...incident(id, "down"),
    notified: id === "alerted",
  }));
  assert.deepEqual(listed({ incidents, monitors }), [
    "Multiple monitors on shop.test are failing",
    "alerted",
    "other",
  ]);
});

test("monitors with the same cause share one row until it is expanded", () => {
  const items = ["a", "other", "b"].map((name) => item(name));
  const rows = (members, expanded) =>
    collapseByCause(
      items,
      members.map((id) => member(id)),
      new Set(expanded),
    )
      .map((line) => line.id ?? line.cause.id)
      .join();
  assert.deepEqual(
    [rows(["a", "b"], []), rows(["a", "b"], ["g"]), rows(["b"], [])],
    ["g,other", "g,a,b,other", "a,other,b"],
  );
});

test("nothing is up on the word of offline regions alone", () => {
  const lost = (region) => ({ region, lost_at: "t2", last_heartbeat_at: "t1", monitors: 1 });
  const offline = offlineRegions([lost("eu"), lost("us"), { region: "us" }]);
  const items = [item("alone", 5, null), item("both", 5, 5), item("job", null, null)].map((one) => [
    one.id,
    { ...one, verdict: "up" },
  ]);
  const board = presentBoard(
    { regions: ["eu", "us"], counts: { ...COUNTS, up: 3 }, items: new Map(items) },
    offline,
  );
  assert.deepEqual(
    [...board.items.values()].map(({ verdict, seats }) => [verdict, seats[0]?.state]),
    [
      ["unknown", "unknown"],
      ["up", "unknown"],
      ["up", undefined],
    ],
  );
  assert.deepEqual([board.counts.up, board.counts.unknown], [2, 1]);
  const figures = [
    ["eu", "up"],
    ["eu", "down"],
    ["us", "up"],
  ].map(([region, state]) => ({ region, state }));
  assert.deepEqual(
    presentFigures(figures, offline).map(({ state }) => state),
    ["unknown", "down", "up"],
  );
});

test("an unconfirmed failure is not counted as up", () => {
  const counts = { ...COUNTS, up: 5, failing_unconfirmed: 2 };
  assert.deepEqual(countsByState(counts), {
    down: 0,
    degraded: 0,
    unknown: 0,
    failing: 2,
    up: 3,
    paused: 0,
  });
  assert.deepEqual(calm(counts, regions(), true), {
    state: "degraded",
    text: "2 monitors are failing, not yet confirmed",
  });
  const seats = [
    { state: "up", failing_unconfirmed: true },
    { state: "up", awaiting_check: true },
  ];
  assert.deepEqual(
    regions({ items: [{ enabled: true, seats }] }).map(({ headline }) => headline),
    ["1 failing", "Not checked"],
  );
});
