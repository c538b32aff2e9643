// Maintenance windows, status pages and posts, typed key by key. Wherever a form shows an example, the example is typed.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import {
  BASE,
  WITHIN,
  browser,
  finish,
  inspect,
  inspectBothSizes,
  newPage,
  open,
  openAs,
} from "./browser.mjs";
import { pressAndAgree, typeExamples } from "./steps.mjs";

const { EMAIL, PASSWORD } = process.env;
const PUBLIC = `${BASE}/status/store`;
const SCRIPT = "top.ran=true";
const LOGO = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 9 9" onload="${SCRIPT}"><script>${SCRIPT}</script><path d="M0 9l4.5-9L9 9z" fill="teal"/></svg>`;
const HOSTILE = `<img src=x onerror="${SCRIPT}"> [click](javascript:${SCRIPT})\n\n<script>${SCRIPT}</script>`;

let token = "";
async function call(method, path, body) {
  const answer = await fetch(`${BASE}/api/v1/${path}`, {
    method,
    body: JSON.stringify(body),
    headers: { "Content-Type": "application/json", Authorization: `Bearer ${token}` },
  });
  assert.ok(answer.ok, await answer.clone().text());
  return answer.json();
}
const newest = async (path) => (await call("GET", path)).items[0];
const field = (scope, label) => scope.locator(`.field:has(> .label:text-is("${label}"))`);
const control = (scope, label) => field(scope, label).locator("input, select, textarea");
const click = (scope, name) => scope.getByRole("button", { name, exact: true }).click();

async function type(scope, label, text) {
  await control(scope, label).clear();
  await control(scope, label).pressSequentially(text);
}

async function typeHint(scope, label) {
  const [, example] = /(?:such as|for example,) (.*?)\.( |$)/i.exec(
    await field(scope, label).locator(".hint").innerText(),
  );
  await type(scope, label, `${example}\n`);
}

async function typePlaceholders(scope) {
  await scope.locator("main form").waitFor(WITHIN);
  await typeExamples(scope.locator("main form"));
}

async function submit(scope, name) {
  await click(scope, name);
  await scope.getByRole("button", { name, exact: true }).waitFor({ ...WITHIN, state: "detached" });
}

async function look(page, name, inspection = inspectBothSizes) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await inspection(page, `${name}-${colorScheme}`);
  }
}

async function createWindow(page) {
  await page.goto(`${BASE}/ui/maintenance`);
  await typePlaceholders(page);
  await type(page, "Monitors", "db, team:payments\n");
  await field(page, "Monitors").getByRole("alert").waitFor(WITHIN);
  await control(page, "Monitors").clear();
  await typeHint(page, "Labels");
  await page.getByText("Matches no monitor").waitFor(WITHIN);
  await type(page, "Labels", "team:core,");
  await field(page, "Labels").getByRole("alert").waitFor(WITHIN);
  await control(page, "Labels").clear();
  await click(page, "Remove db");
  await page.getByText("Matches 1 monitor: cards").waitFor(WITHIN);
  for (const [label, hour] of [
    ["From", "02"],
    ["Until", "04"],
  ]) {
    await control(page, label).pressSequentially("07012099");
    await page.keyboard.press("ArrowRight");
    await page.keyboard.type(`${hour}00A`);
  }
  await type(page, "Time zone", "Europe/Berlin");
  await control(page, "Repeats").selectOption("every month");
  await click(page, "Create");
  await page.getByText("Select at least one day to repeat on").waitFor(WITHIN);
  await typeHint(page, "Days of the month");
  await click(page, "Create");
  await page.getByText("first Sunday, last Friday, day 15 of each month").waitFor(WITHIN);
  const { starts_at, ends_at } = await newest("maintenance-windows");
  assert.deepEqual(
    [starts_at, ends_at].map(Date.parse),
    ["2099-07-05T00:00Z", "2099-07-05T02:00Z"].map(Date.parse),
  );
}

async function saveUnchanged(page, text, path) {
  const before = await newest(path);
  await click(page.locator("li", { hasText: text }), "Edit");
  await submit(page, "Save");
  assert.deepEqual(await newest(path), before);
  await click(page.locator("li", { hasText: text }), "Edit");
}

async function changeWindow(page) {
  await saveUnchanged(page, "Database upgrade", "maintenance-windows");
  await click(page, "Remove first sunday");
  await type(page, "Days of the month", "2nd Tuesday\n");
  await look(page, "window-form");
  await submit(page, "Save");
  await page.getByText("last Friday, day 15, second Tuesday of each month").waitFor(WITHIN);
  assert.equal(await page.locator("li", { hasText: "Database upgrade" }).count(), 1);
}

async function silence(page) {
  await click(page, "Silence");
  await type(page, "Reason", "Known");
  await type(page, "Monitors", "*");
  await click(page, "Create");
  const line = page.locator("li", { hasText: "Silence for all monitors" });
  await click(line, "Edit");
  await type(line, "Reason", "Known fault");
  await submit(line, "Save");
  await submit(line, "End");
  const { comment, state } = await newest("silences");
  assert.deepEqual([comment, state], ["Known fault", "expired"]);
}

async function createPage(page, site) {
  await page.goto(`${BASE}/ui/status-pages`);
  await click(page, "New page");
  for (const name of ["Add a link", "Add a region"]) await click(page, name);
  await control(page, "Region").selectOption("eu-west");
  await typePlaceholders(page);
  await type(page, "Monitors", "cards, db\n");
  await control(page, "Status").selectOption({ label: "Degraded performance" });
  await page.frameLocator("iframe").getByText("Degraded performance").first().waitFor(WITHIN);
  await control(page, "Status").selectOption("automatic");
  for (const label of ["IP allowlist", "Allow embedding on"]) await typeHint(page, label);
  await control(page, "Logo").setInputFiles({
    name: "logo.svg",
    mimeType: "image/svg+xml",
    buffer: Buffer.from(LOGO),
  });
  await page.frameLocator("iframe").locator("header img").waitFor(WITHIN);
  await look(page, "page-form");
  await submit(page, "Save");
  const { parts, groups, response_times } = await newest("status-pages");
  assert.deepEqual(
    [parts[0].monitors, groups, response_times],
    [["cards", "db"], [], [{ region: "eu-west", label: "Europe" }]],
  );
  await saveUnchanged(page, "/status/store", "status-pages");
  await control(page, "Custom domain").clear();
  await type(page, "IP allowlist", "127.0.0.1\n");
  await type(page, "Allow embedding on", `${site}\n`);
  await submit(page, "Save");
}

async function writePosts(page) {
  await click(page, "New post");
  await click(page, "Scheduled maintenance");
  await typePlaceholders(page);
  await type(page, "Message", "Expect:\n- a short pause\n- no lost orders");
  await submit(page, "Post");
  await page.goto(`${BASE}/ui/incidents`);
  await page.locator("main a[href*='/incidents/']", { hasText: "cards" }).first().click(WITHIN);
  await click(page, "New post");
  assert.ok(await page.getByRole("checkbox", { name: "Payments API" }).isChecked());
  await control(page, "Status").selectOption("found");
  await control(page, "Impact").selectOption("degraded");
  await typeHint(page, "Message");
  await look(page, "incident-post");
  await submit(page, "Post");
  await page.reload();
  await click(page, "Add an update");
  assert.equal(await control(page, "Impact").inputValue(), "degraded");
  await type(page, "Message", HOSTILE);
  await submit(page, "Post");
  assert.deepEqual(
    (await newest("status-posts")).updates.map(({ state }) => state),
    ["found", "found"],
  );
  assert.equal(await page.evaluate(() => globalThis.ran), undefined);
  await page.goto(`${BASE}/ui/status-pages`);
  await click(page, "New post");
  await typePlaceholders(page);
  const title = await control(page, "Title").inputValue();
  await click(page, "Cancel");
  await saveUnchanged(page, "Issues with Payments API", "status-posts");
  await type(page, "Title", title);
  await look(page, "post-form");
  await submit(page, "Save");
}

/** The public page is cached, and a visitor gets the older version while the next one is rendered. */
async function published(what, isThere) {
  const deadline = Date.now() + WITHIN.timeout;
  while (!(await isThere(await fetch(PUBLIC))))
    assert.ok(Date.now() < deadline, `the public page lacks ${what}`);
}
const publishedText = (text) =>
  published(text, async (answer) => (await answer.text()).includes(text));

async function visit(page) {
  const at = new Date(Date.now() - 10 * 86_400_000).toISOString();
  await call("POST", "status-posts", {
    page: "store",
    kind: "incident",
    title: "Slow refunds",
    parts: ["Payments API"],
    starts_at: at,
    updates: [{ at, state: "over", text: "Refunds are fast again." }],
  });
  await publishedText("Slow refunds");
  await page.goto(PUBLIC);
  assert.equal(
    await page.getByRole("link", { name: "a link" }).getAttribute("href"),
    "https://example.com/",
  );
  assert.deepEqual(await page.locator(".posts title").allTextContents(), [
    "Slow refunds",
    "Card payments failing",
  ]);
  await page.locator(".posts a").first().click();
  await page.getByText("Refunds are fast again.").waitFor(WITHIN);
  await page.getByText("Database upgrade").click();
  await look(page, "public");
  for (const channels of [
    [255, 255, 0],
    [0, 0, 128],
  ]) {
    const colour = Buffer.from(channels).toString("hex");
    await call("PATCH", "status-pages/store", { colour });
    await publishedText(colour);
    await page.reload();
    assert.equal(
      await page.evaluate(() => getComputedStyle(document.documentElement).borderTopColor),
      `rgb(${channels.join(", ")})`,
    );
    await look(page, `public-${colour}`, inspect);
  }
}

/** An exported page has no Content Security Policy, so it must be safe without one. */
async function runsNoScript() {
  const page = await browser.newPage({ bypassCSP: true });
  await page.goto(PUBLIC);
  await page.locator("header img").evaluate((image) => image.decode());
  await page.getByText(`<script>${SCRIPT}</script>`).waitFor(WITHIN);
  assert.equal(await page.locator("main :is(img, script, [href^=javascript])").count(), 0);
  assert.equal(await page.evaluate(() => globalThis.ran), undefined);
  await page.close();
}

async function framingSite() {
  const server = createServer((_, response) =>
    response
      .writeHead(200, { "Content-Type": "text/html" })
      .end(`<iframe src="${PUBLIC}"></iframe>`),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

async function isFramedBy(site) {
  const page = await browser.newPage();
  await page.goto(site);
  const count = await page.frameLocator("iframe").getByText("Subscribe to updates").count();
  await page.close();
  return count > 0;
}

async function viewerSeesNoButtons(owner) {
  const page = await openAs(owner, "viewer");
  for (const place of ["Maintenance", "Status pages"]) {
    await page.getByRole("link", { name: place }).click();
    await page.getByRole("heading", { name: place, exact: true }).waitFor(WITHIN);
    await page.getByText("Database upgrade").waitFor(WITHIN);
    assert.deepEqual(await page.locator("main button").allInnerTexts(), []);
  }
  await page.context().close();
}

async function cancelWork(page) {
  await page.goto(`${BASE}/ui/status-pages`);
  await click(page, "Cancel maintenance");
  await submit(page, "Post");
  await page.locator(".badge", { hasText: "Cancelled" }).waitFor(WITHIN);
  await publishedText("Cancelled");
}

async function protect(page) {
  const edit = () => click(page.locator("li", { hasText: "/status/store" }), "Edit");
  await edit();
  await type(page, "Password", "open sesame");
  await submit(page, "Save");
  await saveUnchanged(page, "/status/store", "status-pages");
  await published("the status 401", (answer) => answer.status === 401);
  const visitor = await newPage({ javaScriptEnabled: false });
  await visitor.goto(PUBLIC);
  for (const [password, answer] of [
    ["a guess", "Incorrect password. Try again."],
    ["open sesame", "Subscribe to updates"],
  ]) {
    await visitor.getByLabel("Password").fill(password);
    await click(visitor, "View status page");
    await visitor.getByText(answer).waitFor(WITHIN);
  }
  await visitor.getByRole("link", { name: "Subscribe to updates" }).click();
  await visitor.getByLabel("Email address or webhook URL").waitFor(WITHIN);
  await visitor.context().close();
  await page.getByLabel("Remove the password").check();
  await submit(page, "Save");
  await publishedText("Subscribe to updates");
}

async function replaceLogo(page) {
  await page.goto(`${BASE}/ui/status-pages`);
  const edit = () => click(page.locator("li", { hasText: "/status/store" }), "Edit");
  await edit();
  await click(page, "Remove logo");
  await submit(page, "Save");
  assert.equal((await newest("status-pages")).logo, null);
  await edit();
  await control(page, "Logo").setInputFiles({
    name: "large.svg",
    mimeType: "image/svg+xml",
    buffer: Buffer.from(LOGO.padEnd(200_000)),
  });
  await page.getByAltText("Logo preview").evaluate((image) => image.decode());
  await submit(page, "Save");
  assert.match((await newest("status-pages")).logo, /^data:image\/png/);
  assert.equal(await page.evaluate(() => globalThis.ran), undefined);
}

/** An hour ahead, an exported copy is out of date, but the live page only has a visitor with a wrong clock. */
async function exportedCopyExpires() {
  const context = await browser.newContext();
  await context.clock.setFixedTime(Date.now() + 3_600_000);
  const visitor = await context.newPage();
  const html = await (await visitor.goto(PUBLIC)).text();
  assert.equal(await visitor.locator(".outdated").count(), 0);

  const body = html.replace('href="store/subscribe" data-href=', "href=");
  await visitor.route(PUBLIC, (route) => route.fulfill({ contentType: "text/html", body }));
  await visitor.reload();
  await visitor.getByRole("heading", { name: "Current status unknown" }).waitFor(WITHIN);
  assert.match(await visitor.getByRole("alert").textContent(), /out of date/);
  await context.close();
}

async function removeAll(page) {
  for (const text of ["Card payments failing", "/status/store"]) {
    await pressAndAgree(page.locator("li", { hasText: text }), "Delete");
    await page.locator("li", { hasText: text }).waitFor({ ...WITHIN, state: "detached" });
  }
  await published("the status 404", (answer) => answer.status === 404);
  await page.goto(`${BASE}/ui/maintenance`);
  await pressAndAgree(page, "Remove");
  await page
    .getByRole("button", { name: "Remove", exact: true })
    .waitFor({ ...WITHIN, state: "detached" });
  assert.equal((await newest("maintenance-windows")).state, "expired");
}

token = (await call("POST", "auth/login", { email: EMAIL, password: PASSWORD })).access_token;
const site = await framingSite();
await call("POST", "monitors", { name: "db", target: site, interval: "2s" });
await call("POST", "monitors", {
  name: "cards",
  target: site,
  interval: "2s",
  expect: { status: 204 },
  labels: { team: "payments" },
});
const page = await open({
  timezoneId: "America/New_York",
  locale: "en-US",
  reducedMotion: "reduce",
});
await createWindow(page);
await changeWindow(page);
await silence(page);
await createPage(page, site);
await writePosts(page);
await visit(page);
await runsNoScript();
await exportedCopyExpires();
assert.deepEqual([await isFramedBy(site), await isFramedBy(await framingSite())], [true, false]);
await viewerSeesNoButtons(page);
await cancelWork(page);
await protect(page);
await replaceLogo(page);
await removeAll(page);
await finish();
