// Somebody comes from another monitor to an empty installation: registers, names the organisation, and imports files.
import assert from "node:assert/strict";
import { BASE, finish, inspectBothSizes, newPage } from "./browser.mjs";
import { call, list, press, type } from "./steps.mjs";

const { EMAIL, PASSWORD, TARGET } = process.env;
const endpoint = (name) =>
  `  - {name: ${name}, url: "${TARGET}\${PAGE}", conditions: ["[STATUS] == 200"]}\n`;

async function register(page) {
  await page.goto(`${BASE}/`);
  await page.getByText("Create the first account").waitFor();
  await inspectBothSizes(page, "register");
  await type(page, "Email", EMAIL);
  await type(page, "Password", PASSWORD);
  await type(page, "Organisation name", "Acme Ltd");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Welcome" }).waitFor();
  assert.equal((await call("GET", "/me")).organisation.name, "Acme Ltd");
}

/** Without a host's own agent, and without packages to serve. */
async function startShowsCommands(page) {
  await page.locator("input[list=regions]").fill("office");
  await press(page, "Generate install command");
  await page.getByText("Waiting for an agent in office").waitFor();
  await page.getByText("hyperverge-agent enroll").waitFor();
  await inspectBothSizes(page, "start-commands");
}

async function preview(page, text) {
  await page
    .getByLabel(/^Files/)
    .setInputFiles({ name: "config.yaml", mimeType: "text/yaml", buffer: Buffer.from(text) });
  await press(page, "Preview");
}

async function importKeepsWhatExists(page) {
  await call("POST", "/monitors", { name: "blog", kind: "http", target: `${TARGET}mine` });
  await page.goto(`${BASE}/ui/import`);
  await page.getByLabel("Format").selectOption("gatus");
  await preview(page, "endpoints: [");
  await page.locator(".field.refused").waitFor();
  await preview(page, `endpoints:\n${endpoint("shop")}${endpoint("blog")}`);
  await type(page.getByRole("main"), "PAGE", "health");
  await page.keyboard.press("Enter");
  await page.getByText("Already exists").waitFor();
  assert.equal((await list("/monitors")).length, 1, "a preview stores nothing");
  await inspectBothSizes(page, "import");
  await press(page, "Import 1 resource");
  await page.getByText("1 resource imported.").waitFor();
  assert.deepEqual((await list("/monitors")).map(({ target }) => target).sort(), [
    `${TARGET}health`,
    `${TARGET}mine`,
  ]);
}

async function pasteUrls(page) {
  await page.goto(`${BASE}/ui/import`);
  await page.getByLabel("Format").selectOption("urls");
  await page.getByLabel("Or paste URLs").fill(`${TARGET}logout Farewell\nno address`);
  await press(page, "Preview");
  await page
    .locator(".card", { hasText: "Warnings" })
    .getByText("may have side effects (logout)")
    .waitFor();
  await page.locator(".card", { hasText: "Not imported" }).getByText("line 2").waitFor();
  await press(page, "Import 1 resource");
  await page.getByText("1 resource imported.").waitFor();
}

async function importCollection(page) {
  const file = (name, json) => ({
    name,
    mimeType: "application/json",
    buffer: Buffer.from(JSON.stringify(json)),
  });
  const item = [
    { name: "Cart", request: "{{base}}{{page}}" },
    { name: "Buy", request: { method: "POST", url: "{{base}}buy" } },
    { name: "Old", request: "{{base}}old" },
  ];
  await page.goto(`${BASE}/ui/import`);
  await page.getByLabel("Format").selectOption("postman");
  await page
    .getByLabel(/^Files/)
    .setInputFiles(file("store.json", { info: { name: "Store" }, item }));
  await page
    .getByLabel(/^Environments/)
    .setInputFiles(file("test.json", { values: [{ key: "base", value: TARGET }] }));
  await type(page, /^Exclude/, "Old");
  await press(page, "Preview");
  await type(page, /^page/, "cart");
  await page.getByLabel("Buy (POST /buy)").check();
  await press(page, "Preview");
  await page
    .locator(".card", { hasText: "Writes sent on every check" })
    .getByText("Buy (POST /buy)")
    .waitFor();
  await page.getByLabel("Buy (POST /buy)").uncheck();
  await press(page, "Preview");
  await page.locator(".imported li", { hasText: "store-buy" }).getByText("paused").waitFor();
  await inspectBothSizes(page, "import-postman");
  await press(page, "Import 2 resources");
  await page.getByText("2 resources imported.").waitFor();
  const imported = (await list("/monitors")).filter(({ labels }) => labels?.api === "store");
  assert.deepEqual(imported.map(({ target, enabled }) => [target, enabled]).sort(), [
    [`${TARGET}buy`, false],
    [`${TARGET}cart`, true],
  ]);
}

async function rename(page) {
  await page.goto(`${BASE}/ui/settings?part=organisation`);
  await type(page, "Name", "Shop & Co, Köln");
  await page.keyboard.press("Enter");
  await page.getByText("Organisation name saved.").waitFor();
  assert.equal((await call("GET", "/me")).organisation.name, "Shop & Co, Köln");
  await press(page, "Rename");
  await type(page, "New name", "monitoring");
  await inspectBothSizes(page, "organisation");
  await press(page, "Rename");
  await page.getByText("monitoring", { exact: true }).waitFor();
}

const page = await newPage({ colorScheme: "dark" });
await register(page);
await startShowsCommands(page);
await importKeepsWhatExists(page);
await rename(page);
await pasteUrls(page);
await importCollection(page);
await finish();
