// The order of what Ctrl K finds.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { index, rank } = (await runnerImport("./src/search/rank.ts")).module;
const { pageEntries } = (await runnerImport("./src/search/pages.ts")).module;
const { MONITOR_SETTINGS, settingEntries } = (await runnerImport("./src/search/settings.ts"))
  .module;

const entry = (kind, name, more) => ({ kind, name, to: `${kind} ${name}`, ...more });
const find = (entries, text) => rank(entries.map(index), text).shown.map(({ to }) => to);

test("an exact name comes before a beginning, a word and a part of one", () => {
  const entries = [
    entry("Monitor", "shops"),
    entry("Monitor", "eu-ops"),
    entry("Monitor", "ops-api", { state: "down" }),
    entry("API token", "Ops"),
    entry("Monitor", "web"),
  ];
  assert.deepEqual(find(entries, "ops"), [
    "API token Ops",
    "Monitor ops-api",
    "Monitor eu-ops",
    "Monitor shops",
  ]);
});

test("a monitor is found by its title and by its name, in any spelling", () => {
  const entries = [
    entry("Monitor", "Orders (new)"),
    entry("Monitor", "Order service", { aliases: ["orders-api"] }),
  ];
  for (const text of ["Orders API", "order service", "api orders"])
    assert.deepEqual(find(entries, text), ["Monitor Order service"], text);
});

test("the kind narrows equal names, but lists nothing by itself", () => {
  const entries = [entry("Channel", "ops"), entry("Route", "ops"), entry("Route", "web")];
  assert.deepEqual(find(entries, "route ops"), ["Route ops"]);
  assert.deepEqual(find(entries, "route"), []);
});

test("ten thousand monitors hide neither a channel nor the manual, and the rest is counted", () => {
  const monitors = Array.from({ length: 10_000 }, (_, number) =>
    entry("Monitor", `shop-${number}`),
  );
  const { shown, more } = rank(
    [entry("Manual", "Shop"), ...monitors, entry("Channel", "the shop")].map(index),
    "shop",
  );
  assert.deepEqual(
    shown.slice(-2).map(({ kind }) => kind),
    ["Channel", "Manual"],
  );
  assert.equal(shown.length + more, 10_002);
});

test("the manual lists titles, then headings, then pages by how often they use the word", () => {
  const entries = [
    entry("Manual", "Install", { topics: "package agent" }),
    entry("Manual", "Regions", { topics: "agent package" }),
    entry("Manual", "Agent", { isSection: true, note: "Metrics" }),
    entry("Manual", "Run agents"),
    entry("Manual", "Drain", { isSection: true, note: "Run agents" }),
  ];
  assert.deepEqual(find(entries, "agent"), [
    "Manual Run agents",
    "Manual Agent",
    "Manual Regions",
    "Manual Install",
  ]);
});

test("the words that people type lead to their pages", () => {
  const pages = {
    alert: "/notifications",
    Slack: "/notifications",
    invite: "/settings?part=people",
    agent: "/regions?view=agents",
    token: "/settings?part=tokens",
    SLO: "/objectives",
    mute: "/maintenance",
  };
  for (const [word, to] of Object.entries(pages))
    assert.equal(
      find(
        pageEntries(() => true),
        word,
      )[0],
      to,
      word,
    );
});

test("a viewer finds no page of an admin", () => {
  assert.deepEqual(
    find(
      pageEntries((role) => role === "viewer"),
      "invite",
    ),
    [],
  );
});

test("features are found by their usual names", () => {
  const entries = [...pageEntries(() => true), ...settingEntries(() => true)];
  const destinations = {
    retries: "policy.fail_after",
    ssl: "warn.certificate_share",
    mTLS: "tls.certificate",
    keyword: "expect.body",
    "custom domain": "#field-host",
    "basic auth": "http.auth",
    "self signed": "tls.verify",
    cron: "?kind=heartbeat",
    ping: "?kind=icmp",
    "2fa": "#two-factor",
    "dark mode": "#display",
  };
  for (const [text, ending] of Object.entries(destinations))
    assert.ok(find(entries, text)[0]?.endsWith(ending), `${text}: ${find(entries, text)}`);
});

test("every monitor setting links to a field that the form shows", () => {
  const linked = new Set(settingEntries(() => true).map(({ name }) => name));
  assert.deepEqual(
    MONITOR_SETTINGS.filter(([name]) => !linked.has(name)),
    [],
  );
});

test("a setting opens the current monitor only if its check type supports the setting", () => {
  const entries = settingEntries(() => true, {
    kind: "icmp",
    label: "Edit router",
    path: "/monitors/7/edit",
  });
  assert.deepEqual(
    ["retry", "keyword"].map((text) => find(entries, text)[0].split("#")[0]),
    ["/monitors/7/edit", "/monitors/new"],
  );
  assert.deepEqual(
    find(
      settingEntries((role) => role === "viewer"),
      "retry",
    ),
    [],
  );
});
