// Tests for matching and ranking search results.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runnerImport } from "vite";

const { toIndexedEntry, rankEntries } = (await runnerImport("./src/search/rank.ts")).module;
const { pageEntries } = (await runnerImport("./src/search/pages.ts")).module;
const { MONITOR_SETTINGS, settingEntries } = (await runnerImport("./src/search/settings.ts"))
  .module;

const makeEntry = (kind, name, overrides) => ({ kind, name, to: `${kind} ${name}`, ...overrides });

const search = (entries, text) =>
  rankEntries(entries.map(toIndexedEntry), text).results.map(({ to }) => to);

test("exact matches rank above prefix, word and substring matches", () => {
  const entries = [
    makeEntry("Monitor", "shops"),
    makeEntry("Monitor", "eu-ops"),
    makeEntry("Monitor", "ops-api", { state: "down" }),
    makeEntry("API token", "Ops"),
    makeEntry("Monitor", "web"),
  ];
  assert.deepEqual(search(entries, "ops"), [
    "API token Ops",
    "Monitor ops-api",
    "Monitor eu-ops",
    "Monitor shops",
  ]);
});

test("a monitor is found by its title and by its name, in any spelling", () => {
  const entries = [
    makeEntry("Monitor", "Orders (new)"),
    makeEntry("Monitor", "Order service", { aliases: ["orders-api"] }),
  ];
  for (const text of ["Orders API", "order service", "api orders"]) {
    assert.deepEqual(search(entries, text), ["Monitor Order service"], text);
  }
});

test("a resource kind narrows a query but does not match on its own", () => {
  const entries = [
    makeEntry("Channel", "ops"),
    makeEntry("Route", "ops"),
    makeEntry("Route", "web"),
  ];
  assert.deepEqual(search(entries, "route ops"), ["Route ops"]);
  assert.deepEqual(search(entries, "route"), []);
});

test("many matching monitors do not crowd out other results", () => {
  const monitors = Array.from({ length: 10_000 }, (_, number) =>
    makeEntry("Monitor", `shop-${number}`),
  );
  const { results, hiddenCount } = rankEntries(
    [makeEntry("Silence", "Moving the shop"), ...monitors, makeEntry("Channel", "the shop")].map(
      toIndexedEntry,
    ),
    "shop",
  );

  assert.deepEqual(
    results.slice(-2).map(({ kind }) => kind),
    ["Channel", "Silence"],
  );
  assert.equal(results.length + hiddenCount, 10_002);
});

test("keywords find their pages", () => {
  const pathByKeyword = {
    alert: "/notifications",
    Slack: "/notifications",
    invite: "/settings?part=people",
    agent: "/regions?view=agents",
    token: "/settings?part=tokens",
    SLO: "/objectives",
    mute: "/maintenance",
  };
  for (const [word, to] of Object.entries(pathByKeyword)) {
    assert.equal(
      search(
        pageEntries(() => true),
        word,
      )[0],
      to,
      word,
    );
  }
});

test("admin pages are hidden from viewers", () => {
  assert.deepEqual(
    search(
      pageEntries((role) => role === "viewer"),
      "invite",
    ),
    [],
  );
});

test("features are found by their usual names", () => {
  const entries = [...pageEntries(() => true), ...settingEntries(() => true)];
  const pathSuffixByQuery = {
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
  for (const [text, suffix] of Object.entries(pathSuffixByQuery)) {
    assert.ok(search(entries, text)[0]?.endsWith(suffix), `${text}: ${search(entries, text)}`);
  }
});

test("every monitor setting links to a field that the form shows", () => {
  const linkedNames = new Set(settingEntries(() => true).map(({ name }) => name));
  assert.deepEqual(
    MONITOR_SETTINGS.filter(([name]) => !linkedNames.has(name)),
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
    ["retry", "keyword"].map((text) => search(entries, text)[0].split("#")[0]),
    ["/monitors/7/edit", "/monitors/new"],
  );
  assert.deepEqual(
    search(
      settingEntries((role) => role === "viewer"),
      "retry",
    ),
    [],
  );
});
