// Browser tests for maintenance windows, status pages and posts. The tests use real keystrokes.
// They enter every example value that a form shows, which proves that the examples are valid.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import {
  BASE,
  WAIT_OPTIONS,
  browser,
  finishTest,
  auditPage,
  auditBothViewports,
  newPage,
  signInAsOwner,
  inviteAndSignIn,
} from "./browser.mjs";
import { clickAndConfirm, typeExamples } from "./steps.mjs";

const { EMAIL, PASSWORD } = process.env;
const STATUS_PAGE_URL = `${BASE}/status/store`;
const XSS_SCRIPT = "top.ran=true";
const XSS_LOGO = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 9 9" onload="${XSS_SCRIPT}"><script>${XSS_SCRIPT}</script><path d="M0 9l4.5-9L9 9z" fill="teal"/></svg>`;
const XSS_MARKDOWN = `<img src=x onerror="${XSS_SCRIPT}"> [click](javascript:${XSS_SCRIPT})\n\n<script>${XSS_SCRIPT}</script>`;

let token = "";
async function callApi(method, path, body) {
  const response = await fetch(`${BASE}/api/v1/${path}`, {
    method,
    body: JSON.stringify(body),
    headers: { "Content-Type": "application/json", Authorization: `Bearer ${token}` },
  });
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}
const fetchLatestItem = async (path) => (await callApi("GET", path)).items[0];
const findField = (scope, label) => scope.locator(`.field:has(> .label:text-is("${label}"))`);
const findControl = (scope, label) => findField(scope, label).locator("input, select, textarea");
const clickButton = (scope, name) => scope.getByRole("button", { name, exact: true }).click();

async function typeInto(scope, label, text) {
  await findControl(scope, label).clear();
  await findControl(scope, label).pressSequentially(text);
}

async function typeHintExample(scope, label) {
  const [, example] = /(?:such as|for example,) (.*?)\.( |$)/i.exec(
    await findField(scope, label).locator(".hint").innerText(),
  );
  await typeInto(scope, label, `${example}\n`);
}

async function typeFormExamples(scope) {
  await scope.locator("main form").waitFor(WAIT_OPTIONS);
  await typeExamples(scope.locator("main form"));
}

async function submitAndWaitForClose(scope, name) {
  await clickButton(scope, name);
  await scope
    .getByRole("button", { name, exact: true })
    .waitFor({ ...WAIT_OPTIONS, state: "detached" });
}

async function auditBothThemes(page, name, audit = auditBothViewports) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await audit(page, `${name}-${colorScheme}`);
  }
}

async function createMaintenanceWindow(page) {
  await page.goto(`${BASE}/ui/maintenance`);
  await typeFormExamples(page);
  await typeInto(page, "Monitors", "db, team:payments\n");
  await findField(page, "Monitors").getByRole("alert").waitFor(WAIT_OPTIONS);

  await findControl(page, "Monitors").clear();
  await typeHintExample(page, "Labels");
  await page.getByText("Matches no monitor").waitFor(WAIT_OPTIONS);
  await typeInto(page, "Labels", "team:core,");
  await findField(page, "Labels").getByRole("alert").waitFor(WAIT_OPTIONS);

  await findControl(page, "Labels").clear();
  await clickButton(page, "Remove db");
  await page.getByText("Matches 1 monitor: cards").waitFor(WAIT_OPTIONS);
  for (const [label, hour] of [
    ["From", "02"],
    ["Until", "04"],
  ]) {
    await findControl(page, label).pressSequentially("07012099");
    await page.keyboard.press("ArrowRight");
    await page.keyboard.type(`${hour}00A`);
  }

  await typeInto(page, "Time zone", "Europe/Berlin");
  await findControl(page, "Repeats").selectOption("every month");
  await clickButton(page, "Create");
  await page.getByText("Select at least one day to repeat on").waitFor(WAIT_OPTIONS);

  await typeHintExample(page, "Days of the month");
  await clickButton(page, "Create");
  await page.getByText("first Sunday, last Friday, day 15 of each month").waitFor(WAIT_OPTIONS);
  const { starts_at, ends_at } = await fetchLatestItem("maintenance-windows");
  assert.deepEqual(
    [starts_at, ends_at].map(Date.parse),
    ["2099-07-05T00:00Z", "2099-07-05T02:00Z"].map(Date.parse),
  );
}

async function saveUnchangedAndReopen(page, text, path) {
  const originalItem = await fetchLatestItem(path);
  await clickButton(page.locator("li", { hasText: text }), "Edit");
  await submitAndWaitForClose(page, "Save");
  assert.deepEqual(await fetchLatestItem(path), originalItem);
  await clickButton(page.locator("li", { hasText: text }), "Edit");
}

async function editMaintenanceWindow(page) {
  await saveUnchangedAndReopen(page, "Database upgrade", "maintenance-windows");
  await clickButton(page, "Remove first sunday");
  await typeInto(page, "Days of the month", "2nd Tuesday\n");
  await auditBothThemes(page, "window-form");
  await submitAndWaitForClose(page, "Save");
  await page.getByText("last Friday, day 15, second Tuesday of each month").waitFor(WAIT_OPTIONS);
  assert.equal(await page.locator("li", { hasText: "Database upgrade" }).count(), 1);
}

async function createEditAndEndSilence(page) {
  await clickButton(page, "Silence");
  await typeInto(page, "Reason", "Known");
  await typeInto(page, "Monitors", "*");
  await clickButton(page, "Create");
  const row = page.locator("li", { hasText: "Silence for all monitors" });
  await clickButton(row, "Edit");
  await typeInto(row, "Reason", "Known fault");
  await submitAndWaitForClose(row, "Save");
  await submitAndWaitForClose(row, "End");
  const { comment, state } = await fetchLatestItem("silences");
  assert.deepEqual([comment, state], ["Known fault", "expired"]);
}

async function createStatusPage(page, embeddingOrigin) {
  await page.goto(`${BASE}/ui/status-pages`);
  await clickButton(page, "New page");
  for (const name of ["Add a link", "Add a region"]) await clickButton(page, name);
  await findControl(page, "Region").selectOption("eu-west");
  await typeFormExamples(page);
  await typeInto(page, "Monitors", "cards, db\n");
  await findControl(page, "Status").selectOption({ label: "Degraded performance" });
  await page.frameLocator("iframe").getByText("Degraded performance").first().waitFor(WAIT_OPTIONS);

  await findControl(page, "Status").selectOption("automatic");
  await page.getByLabel("Show warnings").check();
  for (const label of ["IP allowlist", "Allow embedding on"]) await typeHintExample(page, label);
  await findControl(page, "Logo").setInputFiles({
    name: "logo.svg",
    mimeType: "image/svg+xml",
    buffer: Buffer.from(XSS_LOGO),
  });
  await page.frameLocator("iframe").locator("header img").waitFor(WAIT_OPTIONS);
  await auditBothThemes(page, "page-form");

  await submitAndWaitForClose(page, "Save");
  const { parts, groups, response_times } = await fetchLatestItem("status-pages");
  assert.deepEqual(
    [parts[0].monitors, parts[0].show_warnings, groups, response_times],
    [["cards", "db"], true, [], [{ region: "eu-west", label: "Europe" }]],
  );

  await saveUnchangedAndReopen(page, "/status/store", "status-pages");
  await findControl(page, "Custom domain").clear();
  await typeInto(page, "IP allowlist", "127.0.0.1\n");
  await typeInto(page, "Allow embedding on", `${embeddingOrigin}\n`);
  await submitAndWaitForClose(page, "Save");
}

async function writePosts(page) {
  await clickButton(page, "New post");
  await clickButton(page, "Scheduled maintenance");
  await typeFormExamples(page);
  await typeInto(page, "Message", "Expect:\n- a short pause\n- no lost orders");
  await submitAndWaitForClose(page, "Post");
  await page.goto(`${BASE}/ui/incidents`);
  await page
    .locator("main a[href*='/incidents/']", { hasText: "cards" })
    .first()
    .click(WAIT_OPTIONS);
  await clickButton(page, "New post");
  assert.ok(await page.getByRole("checkbox", { name: "Payments API" }).isChecked());

  await findControl(page, "Status").selectOption("found");
  await findControl(page, "Impact").selectOption("degraded");
  await typeHintExample(page, "Message");
  await auditBothThemes(page, "incident-post");

  await submitAndWaitForClose(page, "Post");
  await page.reload();
  await clickButton(page, "Add an update");
  assert.equal(await findControl(page, "Impact").inputValue(), "degraded");

  await typeInto(page, "Message", XSS_MARKDOWN);
  await submitAndWaitForClose(page, "Post");
  assert.deepEqual(
    (await fetchLatestItem("status-posts")).updates.map(({ state }) => state),
    ["found", "found"],
  );
  assert.equal(await page.evaluate(() => globalThis.ran), undefined);

  await page.goto(`${BASE}/ui/status-pages`);
  await clickButton(page, "New post");
  await typeFormExamples(page);
  const title = await findControl(page, "Title").inputValue();
  await clickButton(page, "Cancel");
  await saveUnchangedAndReopen(page, "Issues with Payments API", "status-posts");
  await typeInto(page, "Title", title);
  await auditBothThemes(page, "post-form");
  await submitAndWaitForClose(page, "Save");
}

/**
 * Polls the public status page until `isReady` returns true. The server returns a cached version of
 * the page while it renders the new version.
 */
async function waitForPublicPage(description, isReady) {
  const deadline = Date.now() + WAIT_OPTIONS.timeout;
  while (!(await isReady(await fetch(STATUS_PAGE_URL))))
    assert.ok(Date.now() < deadline, `the public page lacks ${description}`);
}
const waitForPublicText = (text) =>
  waitForPublicPage(text, async (response) => (await response.text()).includes(text));

async function checkPublicPage(page) {
  const tenDaysAgo = new Date(Date.now() - 10 * 86_400_000).toISOString();
  await callApi("POST", "status-posts", {
    page: "store",
    kind: "incident",
    title: "Slow refunds",
    parts: ["Payments API"],
    starts_at: tenDaysAgo,
    updates: [{ at: tenDaysAgo, state: "over", text: "Refunds are fast again." }],
  });
  await waitForPublicText("Slow refunds");

  await page.goto(STATUS_PAGE_URL);
  assert.equal(
    await page.getByRole("link", { name: "a link" }).getAttribute("href"),
    "https://example.com/",
  );
  assert.deepEqual(await page.locator(".posts title").allTextContents(), [
    "Slow refunds",
    "Card payments failing",
  ]);

  await page.locator(".posts a").first().click();
  await page.getByText("Refunds are fast again.").waitFor(WAIT_OPTIONS);
  await page.getByText("Database upgrade").click();
  await auditBothThemes(page, "public");
  for (const rgb of [
    [255, 255, 0],
    [0, 0, 128],
  ]) {
    const colour = Buffer.from(rgb).toString("hex");
    await callApi("PATCH", "status-pages/store", { colour });
    await waitForPublicText(colour);
    await page.reload();
    assert.equal(
      await page.evaluate(() => getComputedStyle(document.documentElement).borderTopColor),
      `rgb(${rgb.join(", ")})`,
    );
    await auditBothThemes(page, `public-${colour}`, auditPage);
  }
}

/**
 * Scripts must not run even when the Content Security Policy is off, because an exported status
 * page has no such policy.
 */
async function injectedScriptsDoNotRun() {
  const page = await browser.newPage({ bypassCSP: true });
  await page.goto(STATUS_PAGE_URL);
  await page.locator("header img").evaluate((image) => image.decode());
  await page.getByText(`<script>${XSS_SCRIPT}</script>`).waitFor(WAIT_OPTIONS);
  assert.equal(await page.locator("main :is(img, script, [href^=javascript])").count(), 0);
  assert.equal(await page.evaluate(() => globalThis.ran), undefined);
  await page.close();
}

async function startEmbeddingSite() {
  const server = createServer((_, response) =>
    response
      .writeHead(200, { "Content-Type": "text/html" })
      .end(`<iframe src="${STATUS_PAGE_URL}"></iframe>`),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

async function canBeEmbeddedBy(embeddingOrigin) {
  const page = await browser.newPage();
  await page.goto(embeddingOrigin);
  const count = await page.frameLocator("iframe").getByText("Subscribe to updates").count();
  await page.close();
  return count > 0;
}

async function viewerSeesNoButtons(ownerPage) {
  const page = await inviteAndSignIn(ownerPage, "viewer");
  for (const section of ["Maintenance", "Status pages"]) {
    await page.getByRole("link", { name: section }).click();
    await page.getByRole("heading", { name: section, exact: true }).waitFor(WAIT_OPTIONS);
    await page.getByText("Database upgrade").waitFor(WAIT_OPTIONS);
    assert.deepEqual(await page.locator("main button").allInnerTexts(), []);
  }
  await page.context().close();
}

async function cancelMaintenance(page) {
  await page.goto(`${BASE}/ui/status-pages`);
  await clickButton(page, "Cancel maintenance");
  await submitAndWaitForClose(page, "Post");
  await page.locator(".badge", { hasText: "Cancelled" }).waitFor(WAIT_OPTIONS);
  await waitForPublicText("Cancelled");
}

async function checkPasswordProtection(page) {
  const openEditForm = () => clickButton(page.locator("li", { hasText: "/status/store" }), "Edit");
  await openEditForm();
  await typeInto(page, "Password", "open sesame");
  await submitAndWaitForClose(page, "Save");
  await saveUnchangedAndReopen(page, "/status/store", "status-pages");
  await waitForPublicPage("the status 401", (response) => response.status === 401);

  const visitorPage = await newPage({ javaScriptEnabled: false });
  await visitorPage.goto(STATUS_PAGE_URL);
  for (const [password, expectedText] of [
    ["a guess", "Incorrect password. Try again."],
    ["open sesame", "Subscribe to updates"],
  ]) {
    await visitorPage.getByLabel("Password").fill(password);
    await clickButton(visitorPage, "View status page");
    await visitorPage.getByText(expectedText).waitFor(WAIT_OPTIONS);
  }

  await visitorPage.getByRole("link", { name: "Subscribe to updates" }).click();
  await visitorPage.getByLabel("Email address or webhook URL").waitFor(WAIT_OPTIONS);
  await visitorPage.context().close();
  await page.getByLabel("Remove the password").check();
  await submitAndWaitForClose(page, "Save");
  await waitForPublicText("Subscribe to updates");
}

async function replaceLogo(page) {
  await page.goto(`${BASE}/ui/status-pages`);
  const openEditForm = () => clickButton(page.locator("li", { hasText: "/status/store" }), "Edit");
  await openEditForm();
  await clickButton(page, "Remove logo");
  await submitAndWaitForClose(page, "Save");
  assert.equal((await fetchLatestItem("status-pages")).logo, null);

  await openEditForm();
  await findControl(page, "Logo").setInputFiles({
    name: "large.svg",
    mimeType: "image/svg+xml",
    buffer: Buffer.from(XSS_LOGO.padEnd(200_000)),
  });
  await page.getByAltText("Logo preview").evaluate((image) => image.decode());
  await submitAndWaitForClose(page, "Save");
  assert.match((await fetchLatestItem("status-pages")).logo, /^data:image\/png/);
  assert.equal(await page.evaluate(() => globalThis.ran), undefined);
}

/**
 * Sets the browser's clock one hour ahead. An exported copy of the status page must then warn that
 * it is out of date. The live page must not show that warning.
 */
async function exportedCopyExpires() {
  const context = await browser.newContext();
  await context.clock.setFixedTime(Date.now() + 3_600_000);
  const visitorPage = await context.newPage();
  const html = await (await visitorPage.goto(STATUS_PAGE_URL)).text();
  assert.equal(await visitorPage.locator(".outdated").count(), 0);

  const body = html.replace('href="store/subscribe" data-href=', "href=");
  await visitorPage.route(STATUS_PAGE_URL, (route) =>
    route.fulfill({ contentType: "text/html", body }),
  );
  await visitorPage.reload();
  await visitorPage.getByRole("heading", { name: "Current status unknown" }).waitFor(WAIT_OPTIONS);
  assert.match(await visitorPage.getByRole("alert").textContent(), /out of date/);
  await context.close();
}

async function deletePostPageAndWindow(page) {
  for (const text of ["Card payments failing", "/status/store"]) {
    await clickAndConfirm(page.locator("li", { hasText: text }), "Delete");
    await page.locator("li", { hasText: text }).waitFor({ ...WAIT_OPTIONS, state: "detached" });
  }
  await waitForPublicPage("the status 404", (response) => response.status === 404);
  await page.goto(`${BASE}/ui/maintenance`);
  await clickAndConfirm(page, "Remove");
  await page
    .getByRole("button", { name: "Remove", exact: true })
    .waitFor({ ...WAIT_OPTIONS, state: "detached" });
  assert.equal((await fetchLatestItem("maintenance-windows")).state, "expired");
}

token = (await callApi("POST", "auth/login", { email: EMAIL, password: PASSWORD })).access_token;
const embeddingOrigin = await startEmbeddingSite();
await callApi("POST", "monitors", { name: "db", target: embeddingOrigin, interval: "2s" });
await callApi("POST", "monitors", {
  name: "cards",
  target: embeddingOrigin,
  interval: "2s",
  expect: { status: 204 },
  labels: { team: "payments" },
});
const page = await signInAsOwner({
  timezoneId: "America/New_York",
  locale: "en-US",
  reducedMotion: "reduce",
});
await createMaintenanceWindow(page);
await editMaintenanceWindow(page);
await createEditAndEndSilence(page);
await createStatusPage(page, embeddingOrigin);
await writePosts(page);
await checkPublicPage(page);
await injectedScriptsDoNotRun();
await exportedCopyExpires();
assert.deepEqual(
  [await canBeEmbeddedBy(embeddingOrigin), await canBeEmbeddedBy(await startEmbeddingSite())],
  [true, false],
);

await viewerSeesNoButtons(page);
await cancelMaintenance(page);
await checkPasswordProtection(page);
await replaceLogo(page);
await deletePostPageAndWindow(page);
await finishTest();
