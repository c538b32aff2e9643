// Named secrets in the console: create, use, rotate, change and delete them, in each role.
//
// The control plane must allow `file:` sources in SECRETS_DIR, and refresh them every second.
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { BASE, WITHIN, finish, inspectBothSizes, open, openAs } from "./browser.mjs";
import { pressAndAgree } from "./steps.mjs";
import { createMonitor, fillMonitor, refusalOf, serve } from "./monitor-form.mjs";

const FILE = join(process.env.SECRETS_DIR, "<b>hook");
const KEY = "first line of a key\nsecond line of a key";
const [TOKEN, NEXT_TOKEN] = ["first-token-of-the-shop", "second-token-of-the-shop"];
/** Emits the `Authorization` header of each request. */
const received = new EventEmitter();
const shop = await serve(({ url, headers: { authorization } }) => {
  received.emit(String(authorization));
  return url === "/hook" || [TOKEN, NEXT_TOKEN].some((token) => authorization === `Bearer ${token}`)
    ? {}
    : null;
});

const list = (page) => page.goto(`${BASE}/ui/secrets`);
const line = (page, name) =>
  page.locator("li.secret", { has: page.getByText(name, { exact: true }) });
const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click();

async function add(page, fields) {
  const form = page.locator("details", { hasText: "Add a secret" });
  if (fields.Source) await press(form, "Use a secret manager");
  for (const [label, value] of Object.entries(fields))
    await form.getByRole("textbox", { name: new RegExp(`^${label}`) }).fill(value);
  await press(form, "Add");
}

async function create(page) {
  await page.getByRole("link", { name: "Secrets" }).click();
  await page.getByText("No secrets yet.").waitFor(WITHIN);
  await page.getByText("Add a secret").click();
  await add(page, { Name: "no spaces", "Allowed hosts": shop, Value: KEY });
  assert.match(await refusalOf(page, "Name"), /letters, digits/);
  const value = page.locator("textarea");
  const mask = () => value.evaluate((element) => getComputedStyle(element).webkitTextSecurity);
  assert.deepEqual([await value.inputValue(), await mask()], [KEY, "disc"]);
  await inspectBothSizes(page, "secrets-refused");
  await page.getByLabel("Show what I type").check();
  assert.equal(await mask(), "none");
  await add(page, { Name: "UNUSED" });
  await line(page, "UNUSED").waitFor(WITHIN);
  assert.deepEqual([await value.inputValue(), await mask()], ["", "disc"]);
  await add(page, { Name: "SHOP", "Allowed hosts": shop, Value: TOKEN });
  await line(page, "SHOP").waitFor(WITHIN);
  await add(page, { Name: "HOOK", "Allowed hosts": shop, Source: `file:${FILE}` });
  assert.match(await refusalOf(page, "Source"), /cannot be read/);
  writeFileSync(FILE, `${shop}/hook\n`);
  await press(page, "Add");
  await line(page, "HOOK").getByText(`file:${FILE}`).waitFor(WITHIN);
}

async function useInMonitor(page) {
  await press(line(page, "SHOP"), "Copy reference");
  await page.getByText("Copied").waitFor(WITHIN);
  const reference = await page.evaluate(() => navigator.clipboard.readText());
  assert.equal(reference, "{{secret.SHOP}}");
  await fillMonitor(page, {
    Target: await serve(() => ({})),
    Name: "shop",
    "Auth type": "bearer",
    "Bearer token": reference,
  });
  await page
    .locator(`datalist option[value="${reference}"]`)
    .waitFor({ state: "attached", ...WITHIN });
  await press(page, "Create monitor");
  assert.match(await refusalOf(page, "Bearer token"), /outside its allowed hosts/);
  await page.getByLabel("Target").fill(shop);
  await createMonitor(page);
  await list(page);
  await line(page, "SHOP").getByRole("link", { name: "shop" }).click();
  await page.getByRole("link", { name: "Edit" }).click();
  assert.equal(await page.getByLabel("Bearer token").inputValue(), reference);
  await page.getByLabel("Bearer token").clear();
  assert.ok(
    await page.getByLabel("Bearer token").isVisible(),
    "the section stays open without its last value",
  );
}

async function useInChannel(page) {
  await page.getByRole("link", { name: "Notifications" }).click();
  await page.getByText("Add a channel").click();
  await press(page, "Slack webhook");
  await page.getByLabel("Name").fill("on-call");
  await page.getByLabel("URL").fill("{{secret.HOOK}}");
  await inspectBothSizes(page, "secrets-channel");
  await press(page, "Add");
  await page.locator("li.channel").getByText("{{secret.HOOK}}").waitFor(WITHIN);
  await list(page);
  await line(page, "HOOK").getByRole("link", { name: "on-call" }).click();
  await press(page.locator("li[data-target]"), "Send a test");
  await page.getByText("on-call: test delivered").waitFor(WITHIN);
}

async function expectButtons(page, name, buttons) {
  await line(page, name)
    .getByRole("button", { name: buttons.at(-1) })
    .waitFor(WITHIN);
  assert.deepEqual(await line(page, name).getByRole("button").allInnerTexts(), buttons);
}

async function rotateAsEditor(owner) {
  const page = await openAs(owner, "editor");
  await list(page);
  await expectButtons(page, "SHOP", ["Copy reference", "Rotate"]);
  await expectButtons(page, "HOOK", ["Copy reference"]);
  assert.equal(await page.getByText("Add a secret").count(), 0);
  await press(line(page, "SHOP"), "Rotate");
  await page.getByLabel("Value").fill(NEXT_TOKEN);
  await press(page, "Save");
  await page.getByText("Secret rotated.").waitFor(WITHIN);
  await once(received, `Bearer ${NEXT_TOKEN}`, { signal: AbortSignal.timeout(WITHIN.timeout) });
}

async function readAsViewer(owner) {
  const page = await openAs(owner, "viewer");
  await page.goto(`${BASE}/ui/secrets`, { waitUntil: "networkidle" });
  await expectButtons(page, "SHOP", ["Copy reference"]);
  assert.equal(await page.getByText("Add a secret").count(), 0);
}

async function changeAndDelete(page) {
  const other = await page.context().newPage();
  for (const tab of [page, other]) {
    await list(tab);
    await press(line(tab, "SHOP"), "Edit");
  }
  const save = async (tab, hosts) => {
    await line(tab, "SHOP").getByLabel("Allowed hosts").fill(hosts);
    await press(tab, "Save");
  };
  await save(page, "other.example.com");
  assert.match(await refusalOf(page, "Allowed hosts"), /shop/);
  await inspectBothSizes(page, "secrets-change");
  await save(page, `${shop}, *.example.com`);
  await line(page, "SHOP").locator("dd", { hasText: "*.example.com" }).waitFor(WITHIN);
  await save(other, shop);
  await other.getByText("Someone else changed this while you were editing.").waitFor(WITHIN);
  await other.close();
  await pressAndAgree(line(page, "SHOP"), "Delete");
  await page.getByText("cannot be deleted: monitor shop").waitFor(WITHIN);
  await pressAndAgree(line(page, "UNUSED"), "Delete");
  await line(page, "UNUSED").waitFor({ state: "detached", ...WITHIN });
}

async function loseSource(page) {
  rmSync(FILE);
  await page.getByRole("link", { name: "Incidents" }).click();
  await page.getByLabel("Incident type").selectOption("secret");
  await page.getByRole("link", { name: "cannot refresh these secrets" }).waitFor(WITHIN);
  assert.equal(await page.locator(".lines > li").count(), 1);
  await inspectBothSizes(page, "secrets-incidents");
  await page.getByRole("link", { name: "cannot refresh these secrets" }).click();
  await page.getByRole("heading", { name: "Secrets from files" }).waitFor(WITHIN);
  await inspectBothSizes(page, "secrets-incident");
  await page.getByRole("link", { name: "View secrets" }).click();
  await line(page, "HOOK")
    .getByText(/Refresh failing for .+: .+/)
    .waitFor(WITHIN);
  assert.equal(await page.locator("li.secret").count(), 1);
  await page.getByLabel("Filter secrets").clear();
  await inspectBothSizes(page, "secrets-failing");
  await press(line(page, "HOOK"), "Edit");
  await press(line(page, "HOOK"), "Enter a value");
  await press(page, "Save");
  await line(page, "HOOK").getByRole("button", { name: "Rotate" }).waitFor(WITHIN);
  assert.equal(await page.getByText("Refresh failing").count(), 0);
}

const owner = await open({ permissions: ["clipboard-read", "clipboard-write"] });
for (const step of [
  create,
  useInMonitor,
  useInChannel,
  rotateAsEditor,
  readAsViewer,
  changeAndDelete,
  loseSource,
])
  await step(owner);
await finish();
