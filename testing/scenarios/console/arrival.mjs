// Tests a migration from another tool. The user registers, names the organisation and imports
// monitors.
import assert from "node:assert/strict";
import { BASE, finishTest, auditBothViewports, newPage } from "./browser.mjs";
import { callApi, listItems, clickButton, typeInto } from "./steps.mjs";

const { EMAIL, PASSWORD, TARGET } = process.env;
const formatGatusEndpoint = (name) =>
  `  - {name: ${name}, url: "${TARGET}\${PAGE}", conditions: ["[STATUS] == 200"]}\n`;

async function registerFirstAccount(page) {
  await page.goto(`${BASE}/`);
  await page.getByText("Create the first account").waitFor();
  await auditBothViewports(page, "register");
  await typeInto(page, "Email", EMAIL);
  await typeInto(page, "Password", PASSWORD);
  await typeInto(page, "Organisation name", "Acme Ltd");
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Welcome" }).waitFor();
  assert.equal((await callApi("GET", "/me")).organisation.name, "Acme Ltd");
}

/**
 * This installation has no local agent and no agent packages. The setup guide must therefore show
 * the commands for manual enrolment.
 */
async function onboardingShowsEnrolCommands(page) {
  await page.locator("input[list=regions]").fill("office");
  await clickButton(page, "Generate install command");
  await page.getByText("Waiting for an agent in office").waitFor();
  await page.getByText("hyperverge-agent enroll").waitFor();
  await auditBothViewports(page, "start-commands");
}

async function previewImport(page, text) {
  await page
    .getByLabel(/^Files/)
    .setInputFiles({ name: "config.yaml", mimeType: "text/yaml", buffer: Buffer.from(text) });
  await clickButton(page, "Preview");
}

async function importKeepsExistingMonitors(page) {
  await callApi("POST", "/monitors", { name: "blog", kind: "http", target: `${TARGET}mine` });
  await page.goto(`${BASE}/ui/import`);
  await page.getByLabel("Format").selectOption("gatus");
  await previewImport(page, "endpoints: [");
  await page.locator(".field.refused").waitFor();

  await previewImport(
    page,
    `endpoints:\n${formatGatusEndpoint("shop")}${formatGatusEndpoint("blog")}`,
  );
  await typeInto(page.getByRole("main"), "PAGE", "health");
  await page.keyboard.press("Enter");
  await page.getByText("Already exists").waitFor();
  assert.equal((await listItems("/monitors")).length, 1, "a preview stores nothing");
  await auditBothViewports(page, "import");

  await clickButton(page, "Import 1 resource");
  await page.getByText("1 resource imported.").waitFor();
  assert.deepEqual((await listItems("/monitors")).map(({ target }) => target).sort(), [
    `${TARGET}health`,
    `${TARGET}mine`,
  ]);
}

async function importPastedUrls(page) {
  await page.goto(`${BASE}/ui/import`);
  await page.getByLabel("Format").selectOption("urls");
  await page.getByLabel("Or paste URLs").fill(`${TARGET}logout Farewell\nno address`);
  await clickButton(page, "Preview");
  await page.getByText("may have side effects (logout)").first().waitFor();
  await page.locator(".card", { hasText: "Not imported" }).getByText("line 2").waitFor();
  await clickButton(page, "Import 1 resource");
  await page.getByText("1 resource imported.").waitFor();
}

async function importPostmanCollection(page) {
  const buildJsonUpload = (name, json) => ({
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
    .setInputFiles(buildJsonUpload("store.json", { info: { name: "Store" }, item }));
  await page
    .getByLabel(/^Environments/)
    .setInputFiles(buildJsonUpload("test.json", { values: [{ key: "base", value: TARGET }] }));
  await typeInto(page, /^Exclude/, "Old");
  await clickButton(page, "Preview");
  await typeInto(page, /^page/, "cart");
  await page.getByLabel("Buy (POST /buy)").check();
  await clickButton(page, "Preview");
  await page
    .locator(".card", { hasText: "Writes sent on every check" })
    .getByText("Buy (POST /buy)")
    .waitFor();

  await page.getByLabel("Buy (POST /buy)").uncheck();
  await clickButton(page, "Preview");
  await page.locator(".imported li", { hasText: "store-buy" }).getByText("paused").waitFor();
  await auditBothViewports(page, "import-postman");

  await clickButton(page, "Import 2 resources");
  await page.getByText("2 resources imported.").waitFor();
  const importedMonitors = (await listItems("/monitors")).filter(
    ({ labels }) => labels?.api === "store",
  );
  assert.deepEqual(importedMonitors.map(({ target, enabled }) => [target, enabled]).sort(), [
    [`${TARGET}buy`, false],
    [`${TARGET}cart`, true],
  ]);
}

async function renameOrganisation(page) {
  assert.deepEqual(await listItems("/sources"), [], "an import isn't managed as code");
  const resources = [{ kind: "Monitor", name: "from-git", target: TARGET, enabled: false }];
  await callApi("POST", "/apply", { source: "git", resources });
  await page.goto(`${BASE}/ui/settings?part=organisation`);
  await typeInto(page, "Name", "Shop & Co, Köln");
  await page.keyboard.press("Enter");
  await page.getByText("Organisation name saved.").waitFor();
  assert.equal((await callApi("GET", "/me")).organisation.name, "Shop & Co, Köln");
  await clickButton(page, "Rename");
  await typeInto(page, "New name", "monitoring");
  await auditBothViewports(page, "organisation");
  await clickButton(page, "Rename");
  await page.getByText("monitoring", { exact: true }).waitFor();
}

const page = await newPage({ colorScheme: "dark" });
await registerFirstAccount(page);
await onboardingShowsEnrolCommands(page);
await importKeepsExistingMonitors(page);
await renameOrganisation(page);
await importPastedUrls(page);
await importPostmanCollection(page);
await finishTest();
