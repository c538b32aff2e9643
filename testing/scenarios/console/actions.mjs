// Checks that bulk actions, previews, concurrent edits and role changes store exactly what the
// console showed, and that unsaved input is never lost without a question.
import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { auditBothViewports, BASE, finishTest, signInAsOwner } from "./browser.mjs";
import { callApi, clickButton, listItems, pickOption } from "./steps.mjs";

const { target } = await json(process.stdin);
const monitor = (name, env, fields) => ({
  name,
  target,
  interval: "1h",
  labels: { env },
  ...fields,
});
const stored = (name) => callApi("GET", `/monitors/${name}`);
const namesWhere = async (test) =>
  (await listItems("/monitors"))
    .filter(test)
    .map(({ name }) => name)
    .sort();

await callApi("POST", "/apply", {
  source: "git",
  resources: [{ kind: "Monitor", ...monitor("api", "prod") }],
});
for (const body of [
  monitor("shop", "prod", { http: { method: "POST", body: "old", headers: { "X-A": "1" } } }),
  monitor("eu", "prod-eu", { target: `${target}?env=prod-eu`, depends_on: ["api"] }),
  monitor("old", "stage-eu", { enabled: false }),
]) {
  await callApi("POST", "/monitors", body);
}
for (const name of ["ann", "ben"]) {
  await callApi("POST", "/channels", { name, kind: "webhook", config: { url: target } });
}
const rotation = {
  channels: ["ann", "ben"],
  every: "3d",
  starts: "2026-01-05T09:00",
  time_zone: "UTC",
};
await callApi("POST", "/routes", { name: "duty", channels: ["ann"], rotation });

const page = await signInAsOwner();
const dialog = page.getByRole("alertdialog");
const toolbar = page.getByRole("group", { name: "Selected monitors" });
const row = (name) =>
  page.locator("li.resource", { has: page.locator(`b:text-is("${name}")`) }).first();
const openSection = (name) =>
  page.getByRole("navigation").getByRole("link", { name }).first().click();
const waitForHeading = (name) => page.getByRole("heading", { level: 1, name }).waitFor();

async function answerDialog(button, ...expectedTexts) {
  const text = await dialog.innerText();
  for (const expected of expectedTexts) assert.match(text, expected);
  await clickButton(dialog, button);
  await dialog.waitFor({ state: "detached" });
}

/** Runs `action`, and waits for the next successful write to `path`. */
async function write(path, action) {
  const isWrite = (response) =>
    response.request().method() !== "GET" && response.url().includes(path) && response.ok();
  await Promise.all([page.waitForResponse(isWrite), action()]);
}

async function bulkEditFollowsTheSelector() {
  await page.getByLabel("Filter monitors").fill("env in (prod");
  await page.getByText('"env in (prod" is not a valid condition').waitFor();
  await page.getByLabel("Filter monitors").fill("env: prod");
  await page.getByText("2 of 4 monitors").waitFor();
  await page.getByLabel("Select all").check();
  await clickButton(toolbar, "Edit…");
  await clickButton(toolbar, "Interval");
  await toolbar.getByLabel("Check every").fill("2h");
  await clickButton(toolbar, "Update 2 monitors");
  await answerDialog("Cancel", /Update 2 monitors\?/, /api, shop/, /\(git\): 1 monitor/);
  assert.deepEqual(await namesWhere(({ interval }) => interval !== "1h"), []);

  await clickButton(toolbar, "Update 2 monitors");
  await answerDialog("Update");
  await toolbar.locator("form").waitFor({ state: "detached" });
  assert.deepEqual(await namesWhere(({ interval }) => interval !== "1h"), ["api", "shop"]);
}

async function hiddenRowsAreNamed() {
  await openSection("Incidents");
  await waitForHeading("Incidents");
  await openSection("Monitors");
  await page.getByRole("button", { name: /Paused/ }).click();
  await page.getByRole("checkbox", { name: "old" }).check();
  await toolbar.getByText("3 monitors selected, 2 hidden by the filter").waitFor();
  await clickButton(toolbar, "Pause");
  await dialog.waitFor();
  await auditBothViewports(page, "bulk-dry-run");
  await answerDialog("Cancel", /Pause 2 monitors\?/, /hides 2 .*: api, shop/, /next apply/);

  await clickButton(toolbar, "Deselect hidden");
  await clickButton(toolbar, "Resume");
  await dialog.waitFor();
  await write("/monitors", () => answerDialog("Resume", /Resume 1 monitor\?/));
  assert.deepEqual(await namesWhere(({ enabled }) => enabled === false), []);
}

async function clickSurvivesAWrappingChip() {
  const note = "w".repeat(60);
  await clickButton(toolbar, "Edit…");
  await toolbar.getByRole("combobox", { name: "Add labels" }).fill(`note:${note}`);
  await page.keyboard.press("Escape");
  // The press turns the text into a chip, which wraps and moves the button before the release.
  await toolbar.getByRole("button", { name: "Update 1 monitor" }).click({ delay: 100 });
  await answerDialog("Update");
  await toolbar.locator("form").waitFor({ state: "detached" });
  assert.equal((await stored("old")).labels.note, note);
  await clickButton(toolbar, "Clear selection");
}

async function unsavedMonitorIsGuarded() {
  await openSection("Monitors");
  await page.getByRole("link", { name: "shop", exact: true }).click();
  await page.getByRole("link", { name: "Edit", exact: true }).click();
  const title = page.getByRole("textbox", { name: /^Title/ });
  await title.click();
  await page.goBack();
  await waitForHeading(/^Monitors\s+shop$/);

  await page.getByRole("link", { name: "Edit", exact: true }).click();
  await title.fill("Draft");
  const editorUrl = page.url();
  const search = async () => {
    await page.keyboard.press("Control+k");
    await page.keyboard.type("Maintenance");
    await page.getByRole("dialog").getByRole("option").first().click();
  };
  for (const leave of [() => openSection("Incidents"), () => page.goBack(), search]) {
    await leave();
    await answerDialog("Keep editing", /Discard your changes/);
    assert.deepEqual([page.url(), await title.inputValue()], [editorUrl, "Draft"]);
  }

  const unloadPrompt = page.waitForEvent("dialog");
  await page.evaluate(() => void setTimeout(() => location.reload()));
  await (await unloadPrompt).dismiss();

  await page.getByLabel("Check type").selectOption("tcp");
  await page.getByLabel("Check type").selectOption("http");
  assert.equal(await page.getByLabel("Header 1: key").inputValue(), "X-A");

  await page.goBack();
  await answerDialog("Discard changes");
  await waitForHeading(/^Monitors\s+shop$/);
  assert.equal((await stored("shop")).title, undefined);
}

async function monitorEditsMergeByField() {
  const editBody = async (text, theirChange) => {
    await page.getByRole("link", { name: "Edit", exact: true }).click();
    await page.getByRole("textbox", { name: /body/i }).first().fill(text);
    await callApi("PATCH", "/monitors/shop", theirChange);
    await clickButton(page, "Save");
  };
  await editBody("mine", { http: { headers: { "X-B": "2" } }, labels: { tier: "1" } });
  await waitForHeading(/^Monitors\s+shop$/);
  const { http, labels } = await stored("shop");
  assert.deepEqual([http.body, Object.keys(http.headers)], ["mine", ["X-A", "X-B"]]);
  assert.deepEqual(labels, { env: "prod", tier: "1" });

  await editBody("second", { http: { body: "theirs" }, timeout: "7s" });
  await dialog.getByLabel(/Your version\s*second/).check();
  await dialog.getByLabel(/Their version\s*theirs/).waitFor();
  assert.equal(await dialog.getByRole("radio").count(), 2);
  await auditBothViewports(page, "conflict");
  await answerDialog("Save");
  await waitForHeading(/^Monitors\s+shop$/);
  const merged = await stored("shop");
  assert.deepEqual([merged.http.body, merged.timeout], ["second", "7s"]);
}

async function previewsClearWithTheirInputs() {
  await page.getByRole("link", { name: "Edit", exact: true }).click();
  await clickButton(page, "Check from every region");
  await page.getByRole("group", { name: "Response", exact: true }).waitFor();
  await page.getByLabel(/^Target/).fill(`${target}other`);
  await page.getByText("Settings have changed").waitFor();
  assert.equal(await page.locator(".tried, .answer").count(), 0);
  await page.getByRole("link", { name: "Cancel" }).click();

  await page.getByRole("link", { name: "Backtest" }).click();
  const apply = page.getByRole("button", { name: "Apply this policy" });
  for (const failures of ["10", "4"]) {
    await page.getByLabel("Consecutive failures").fill(failures);
    await apply.waitFor({ state: "detached" });
    await clickButton(page, "Compare");
    await apply.waitFor();
  }
  await write("/monitors/", () => apply.click());
  assert.match(JSON.stringify((await stored("shop")).policy), /:4\b/);
}

async function routeKeepsRotationAndMerges() {
  await openSection("Notifications");
  const route = row("duty");
  await clickButton(route, "Edit");
  await route.getByLabel("Shift length").fill("5d");
  await route.getByLabel("take turns").uncheck();
  await route.getByLabel("take turns").check();
  await clickButton(route, "Edit");
  await answerDialog("Keep editing");

  await pickOption(route, "Labels", "env:stage");
  await callApi("PATCH", "/routes/duty", { channels: ["ben"] });
  await clickButton(route, "Save");
  await route.locator("form").waitFor({ state: "detached" });

  const saved = await callApi("GET", "/routes/duty");
  assert.deepEqual(
    [saved.channels, saved.rotation.channels, saved.rotation.every, saved.match.labels],
    [["ben"], ["ann", "ben"], "5d", { env: "stage" }],
  );
}

async function channelEditsMerge() {
  await callApi("PATCH", "/channels/ann", { templates: { title: "Old", text: "Text" } });
  await page.reload();
  const channel = row("ann");
  await clickButton(channel, "Edit");
  await channel.getByText("Message template").click();
  await channel.getByRole("textbox", { name: /^Title/ }).clear();
  await write("/channels/", () => clickButton(channel.locator("details"), "Save"));

  await channel.getByLabel("Remind every").fill("15m");
  await callApi("PATCH", "/channels/ann", { send_resolved: false });
  await clickButton(channel.locator("form"), "Save");
  await channel.locator("form").waitFor({ state: "detached" });
  const { remind_every, send_resolved, templates } = await callApi("GET", "/channels/ann");
  assert.deepEqual([remind_every, send_resolved, templates], ["15m", false, { text: "Text" }]);
}

async function tabsAskOnlyForUnsavedInput() {
  await page.goto(`${BASE}/ui/settings?part=organisation`);
  await page.getByLabel("Name", { exact: true }).fill("Acme");
  await clickButton(page, "Users");
  await answerDialog("Keep editing");
  await clickButton(page, "Save");
  await page.getByText("Organisation name saved.").waitFor();
}

async function roleChangeIsConfirmed() {
  const email = "viewer@example.com";
  const { invitation } = await callApi("POST", "/people", { email, role: "viewer" });
  const token = new URL(invitation).hash.slice(1);
  await callApi("POST", "/auth/join", { token, password: process.env.PASSWORD });
  const storedRole = async () =>
    (await listItems("/people")).find((user) => user.email === email).role;

  await clickButton(page, "Users");
  const list = page.getByLabel(`Role of ${email}`);
  await list.selectOption("owner");
  await answerDialog("Cancel", /from viewer to owner/, /including you/);
  assert.deepEqual([await storedRole(), await list.inputValue()], ["viewer", "viewer"]);

  await list.selectOption("editor");
  await write("/people/", () => answerDialog("Change role"));
  assert.equal(await storedRole(), "editor");
}

async function bulkDeleteHandlesDependencies() {
  await callApi("PATCH", "/monitors/old", { depends_on: ["shop"] });
  await openSection("Monitors");
  for (const name of ["api", "eu", "shop"]) await page.getByRole("checkbox", { name }).check();
  await clickButton(toolbar, "Delete");
  await answerDialog(
    "Delete",
    /Delete 2 monitors\?/,
    /shop can't be deleted .*: old\./,
    /create them again/,
  );
  await toolbar.getByText("2 monitors deleted. Not deleted: shop.").waitFor();
  assert.deepEqual(await namesWhere(Boolean), ["old", "shop"]);
}

async function secretsConflictAndStayWhole() {
  const setAuth = (auth) => callApi("PATCH", "/monitors/vault", { http: { auth } });
  const http = { auth: { bearer: "first" } };
  const { id } = await callApi(
    "POST",
    "/monitors",
    monitor("vault", "dev", { http, regions: ["eu-west"] }),
  );
  const token = page.getByLabel(/^Bearer token/);
  const saveVersion = async (version) => {
    await clickButton(page, "Save");
    await dialog.getByLabel(version).check();
    assert.equal(await dialog.getByRole("radio").count(), 2);
    await answerDialog("Save");
    await waitForHeading(/^Monitors\s+vault$/);
  };

  await page.goto(`${BASE}/ui/monitors/${id}/edit`);
  await token.focus();
  for (const key of ["End", "Backspace", "X"]) await page.keyboard.press(key);
  assert.equal(await token.inputValue(), "X");
  await page.getByRole("checkbox", { name: "eu-west" }).uncheck();
  await page.getByRole("checkbox", { name: "eu-west" }).check();
  await setAuth({ bearer: "second" });
  await saveVersion(/Their version\s*\(hidden\)$/);
  const kept = await stored("vault");
  assert.deepEqual([kept.revision, kept.regions], [2, ["eu-west"]]);

  await page.getByRole("link", { name: "Edit", exact: true }).click();
  await token.fill("third");
  await setAuth({ bearer: null, basic: { username: "bob", password: "fourth" } });
  await saveVersion(/Your version\s*bearer: third/);
  assert.deepEqual(Object.keys((await stored("vault")).http.auth), ["bearer"]);
}

async function restoreKeepsAMonitorPaused() {
  const { id } = await callApi("POST", "/monitors", monitor("idle", "dev"));
  await callApi("PATCH", "/monitors/idle", { interval: "2h", enabled: false });
  await page.goto(`${BASE}/ui/monitors/${id}/edit?revision=1`);
  await write("/monitors/", () => clickButton(page, "Save"));
  const { interval, enabled } = await stored("idle");
  assert.deepEqual([interval, enabled], ["1h", false]);
}

async function undoKeepsNewerLabels() {
  await openSection("Monitors");
  for (const name of ["idle", "vault"]) await page.getByRole("checkbox", { name }).check();
  await clickButton(toolbar, "Edit…");
  await pickOption(toolbar, "Add labels", "tier:1");
  await pickOption(toolbar, "Remove labels", "env:dev");
  await clickButton(toolbar, "Update 2 monitors");
  await answerDialog("Update", /Removes env\./);
  await page.getByText("2 monitors updated.").waitFor();

  await callApi("PATCH", "/monitors/vault", { labels: { tier: "2" } });
  await clickButton(page, "Undo");
  await page.getByText("keep their newer values: vault.").waitFor();
  assert.deepEqual((await stored("idle")).labels, { env: "dev" });
  assert.deepEqual((await stored("vault")).labels, { env: "dev", tier: "2" });
}

async function newMonitorAndImportAreGuarded() {
  await page.goto(`${BASE}/ui/monitors/new`);
  await page.getByLabel(/^Target/).fill(target);
  await openSection("Monitors");
  await answerDialog("Discard changes");

  await page.getByRole("link", { name: "Import" }).click();
  await page.getByLabel("Format").selectOption("urls");
  await page.getByLabel("Or paste URLs").fill(`${target}a taken\n${target}b free`);
  await openSection("Monitors");
  await answerDialog("Keep editing");
}

async function importChangesOnlyWhatItShowed() {
  await clickButton(page, "Preview");
  await page.getByRole("button", { name: "Import 2 resources" }).waitFor();
  const taken = await callApi("POST", "/monitors", monitor("taken", "dev"));
  await clickButton(page, "Import 2 resources");
  await page.getByText("Nothing was imported").waitFor();
  await clickButton(page, "Import 1 resource");
  await page.waitForURL(`${BASE}/ui/`);
  assert.equal((await stored("taken")).revision, taken.revision);
  assert.equal((await stored("free")).target, `${target}b`);
}

await bulkEditFollowsTheSelector();
await hiddenRowsAreNamed();
await clickSurvivesAWrappingChip();
await unsavedMonitorIsGuarded();
await monitorEditsMergeByField();
await previewsClearWithTheirInputs();
await routeKeepsRotationAndMerges();
await channelEditsMerge();
await tabsAskOnlyForUnsavedInput();
await roleChangeIsConfirmed();
await bulkDeleteHandlesDependencies();
await secretsConflictAndStayWhole();
await restoreKeepsAMonitorPaused();
await undoKeepsNewerLabels();
await newMonitorAndImportAreGuarded();
await importChangesOnlyWhatItShowed();
await finishTest();
