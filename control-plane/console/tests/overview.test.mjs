// What the start page says about the present, and the order of its list.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

globalThis.localStorage = { getItem: () => null };
const { summarise } = (await runnerImport("./src/overview/regions.ts")).module;
const { offlineRegions, presentBoard, presentFigures } = (await runnerImport("./src/overview/offline.ts")).module;
const { sorted, sortingOf } = (await runnerImport("./src/overview/sorting.ts")).module;
const { countsByState } = (await runnerImport("./src/overview/counts.ts")).module;
const { calm, troubles } = (await runnerImport("./src/overview/troubles.ts")).module;

const COUNTS = { down: 0, degraded: 0, unknown: 0, up: 1, disabled: 0 };
const item = (name, ...seats) => ({ id: name, name, enabled: true, seats: seats.map((seat) => (typeof seat === "number" ? { state: "up", duration: seat } : seat && { state: seat })) });
const regions = (more) => summarise({ regions: ["eu", "us"], items: [item("a", 10, 20)], agents: [], differences: [], isComplete: true, ...more });
const incident = (id, verdict, kind = "monitor") => ({ id, verdict, summary: id, regions: [], subject: { kind, id, name: id } });
const listed = (more) => troubles({ counts: COUNTS, incidents: [], agents: [], channels: [], ...more }).map(({ what }) => what);

test("only complete evidence is green", () => {
  assert.equal(calm(COUNTS, regions(), true).state, "up");
  const doubts = [
    calm(COUNTS, regions(), false),
    calm({ ...COUNTS, unknown: 1 }, regions(), true),
    calm({ ...COUNTS, up: 0, disabled: 1 }, [], true),
    calm(COUNTS, regions({ items: [item("a", 10, "unknown")] }), true),
    calm(COUNTS, regions({ items: [item("a", 10, "down")] }), true),
  ];
  assert.deepEqual(doubts.map(({ state }) => state), ["unknown", "unknown", "unknown", "unknown", "degraded"]);
});

test("a region is not up without checks or without complete data, and an idle one spoils nothing", () => {
  const idle = regions({ items: [item("a", 10, null)] });
  assert.deepEqual([idle, regions({ isComplete: false })].map((all) => all.map(({ state }) => state)), [["up", "unknown"], ["unknown", "unknown"]]);
  assert.equal(calm(COUNTS, idle, true).state, "up");
});

test("an outage comes before newer warnings, also if its incident is not loaded", () => {
  const warning = incident("warning", "degraded", "secret");
  assert.deepEqual(listed({ counts: { ...COUNTS, down: 1 }, incidents: [warning, incident("outage", "down")] }), ["outage", "warning"]);
  assert.deepEqual(listed({ counts: { ...COUNTS, down: 2 }, incidents: [warning] }), ["2 monitors are down", "warning"]);
});

test("an agent or a channel is listed once, and not if it was meant to stop", () => {
  const [agent, channel] = [{ id: "x", region: "eu", lost_at: "t", monitors: 1 }, { id: "c", name: "chat", enabled: true, failing_since: "t" }];
  const both = { agents: [agent], channels: [channel] };
  assert.deepEqual(listed(both), ["Notifications to the channel chat fail", "An agent in eu is offline"]);
  assert.deepEqual(listed({ ...both, incidents: [incident("eu", "degraded", "region"), incident("c", "degraded", "channel")] }), ["Eu", "Notifications to the channel c fail"]);
  assert.deepEqual(listed({ agents: [{ ...agent, draining: true }, { ...agent, ephemeral: true, monitors: 0 }], channels: [{ ...channel, enabled: false }] }), []);
});

test("monitors without a value come last in both directions", () => {
  const items = [item("none", null), item("down", "down"), item("slow", 900), item("quick", 5)];
  const order = (text) => sorted(items, sortingOf(text), ["eu"]).map(({ name }) => name).join();
  assert.deepEqual(["region:eu", "-region:eu", "region:gone"].map(order), ["quick,slow,down,none", "down,slow,quick,none", "none,down,slow,quick"]);
});

test("a banner names the silence and the group of its incident", () => {
  const incidents = [{ ...incident("a", "down"), notified: true, group: { summary: "one host" } }, incident("b", "down")];
  const all = troubles({ counts: COUNTS, incidents, agents: [], channels: [], monitors: new Map([["a", { held_until: "t" }]]) });
  assert.deepEqual(all.map(({ notes }) => notes), [["Not acknowledged", "Notifications suppressed", "In a group: one host"], ["Nobody was notified"]]);
});

test("nothing is up on the word of offline regions alone", () => {
  const lost = (region) => ({ region, lost_at: "t2", last_heartbeat_at: "t1", monitors: 1 });
  const offline = offlineRegions([lost("eu"), lost("us"), { region: "us" }]);
  const items = [item("alone", 5, null), item("both", 5, 5), item("job", null, null)].map((one) => [one.id, { ...one, verdict: "up" }]);
  const board = presentBoard({ regions: ["eu", "us"], counts: { ...COUNTS, up: 3 }, items: new Map(items) }, offline);
  assert.deepEqual([...board.items.values()].map(({ verdict, seats }) => [verdict, seats[0]?.state]), [["unknown", "unknown"], ["up", "unknown"], ["up", undefined]]);
  assert.deepEqual([board.counts.up, board.counts.unknown], [2, 1]);
  const figures = [["eu", "up"], ["eu", "down"], ["us", "up"]].map(([region, state]) => ({ region, state }));
  assert.deepEqual(presentFigures(figures, offline).map(({ state }) => state), ["unknown", "down", "up"]);
});

test("an unconfirmed failure is not counted as up", () => {
  const counts = { ...COUNTS, up: 5, failing_unconfirmed: 2 };
  assert.deepEqual(countsByState(counts), { down: 0, degraded: 0, unknown: 0, failing: 2, up: 3, paused: 0 });
  assert.deepEqual(calm(counts, regions(), true), { state: "degraded", text: "2 monitors are failing, not yet confirmed" });
  const seats = [{ state: "up", failing_unconfirmed: true }, { state: "up", awaiting_check: true }];
  assert.deepEqual(regions({ items: [{ enabled: true, seats }] }).map(({ headline }) => headline), ["1 failing", "Not checked"]);
});
