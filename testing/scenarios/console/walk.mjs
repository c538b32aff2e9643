// Walks through the console as somebody who sees it for the first time: a channel, a monitor, an outage, its end.
// Then it looks at every page, wide and narrow, light and dark.
//
// Fails if a page logs an error, scrolls sideways or breaks a rule of accessibility.
import { writeFileSync } from "node:fs";
import { BASE, expectedErrorStatuses, WAIT_OPTIONS, browser, finishTest, auditPage, signInAsOwner } from "./browser.mjs";
import { clickAndConfirm } from "./steps.mjs";

const { EMAIL, PASSWORD, TARGET, WEBHOOK, SECRET_FILE } = process.env;

/** From the first sign-in to an incident that is over. Answers the addresses of its pages. */
async function firstRun(page) {
  await page.getByRole("heading", { name: "Welcome" }).waitFor(WAIT_OPTIONS);
  await page.getByRole("link", { name: "Notifications" }).click();
  await page.getByText("Add a channel").click();
  await page.getByRole("button", { name: "Webhook", exact: true }).click();
  await page.getByLabel("Name").fill("on-call");
  await page.getByLabel("URL").fill("nowhere");
  await page.getByRole("button", { name: "Add", exact: true }).click();
  // What was refused stays, with the rule beside it.
  await page.locator(".field.refused").waitFor(WAIT_OPTIONS);
  await page.getByLabel("URL").fill(WEBHOOK);
  await page.getByLabel("URL").press("Enter");
  // The receiver wants to know what the webhook signs with.
  writeFileSync(SECRET_FILE, await page.getByRole("status").locator("code").innerText(WAIT_OPTIONS));
  await page.getByText("on-call", { exact: true }).waitFor(WAIT_OPTIONS);

  await page.getByRole("link", { name: "Monitors" }).first().click();
  await page.getByRole("link", { name: "New monitor" }).click();
  await page.getByLabel("Target").fill(TARGET);
  await page.getByLabel("Name").fill("shop");
  await page.getByLabel("Interval").fill("1s");
  await page.getByLabel("Timeout").fill("1s");
  await page.getByLabel("Header 1: key").fill("X-Asked-By");
  await page.getByLabel("Header 1: value").fill("console");
  await page.getByRole("button", { name: "Check from every region" }).click();
  await page.getByText("Test passed.").waitFor(WAIT_OPTIONS);
  await page.getByRole("button", { name: "Create monitor" }).click();
  await page.locator(".head .badge.up").waitFor(WAIT_OPTIONS);
  const monitor = new URL(page.url()).pathname;
  await page.getByRole("button", { name: "Check from every region" }).click();
  await page.getByText("Check passed.").waitFor(WAIT_OPTIONS);
  await page.locator("td button.link").first().click();
  await page.locator(".told", { hasText: "Time to first byte" }).waitFor(WAIT_OPTIONS);

  await fetch(new URL("switch/all", TARGET), { method: "POST" });
  await page.getByRole("link", { name: "Monitors" }).first().click();
  await page.locator(".open-incidents a", { hasText: "shop is down" }).click(WAIT_OPTIONS);
  await page.locator("td", { hasText: "delivered" }).first().waitFor(WAIT_OPTIONS);
  await page.getByRole("button", { name: "Acknowledge" }).click();
  await page.getByRole("region", { name: "Acknowledgement" }).getByText(`Acknowledged by ${EMAIL}`).waitFor(WAIT_OPTIONS);
  await fetch(new URL("switch/good", TARGET), { method: "POST" });
  await page.locator(".head .badge", { hasText: "Resolved" }).waitFor(WAIT_OPTIONS);
  return { monitor, incident: new URL(page.url()).pathname };
}

/** Two people edit one monitor; a silence is taken back; another policy is tried. */
async function change(page, monitor) {
  await page.goto(`${BASE}${monitor}/edit`);
  const other = await page.context().newPage();
  await other.goto(`${BASE}${monitor}/edit`);
  await other.getByLabel("Labels").fill("team:payments");
  await other.getByRole("button", { name: "Save" }).click();
  await other.getByText("team:payments").first().waitFor(WAIT_OPTIONS);
  await page.getByLabel("Timeout").fill("900ms");
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByRole("link", { name: "Backtest" }).waitFor(WAIT_OPTIONS);
  // Both changes are there.
  await page.getByText("team:payments").first().waitFor(WAIT_OPTIONS);
  await page.getByRole("button", { name: "Silence for 1h" }).click();
  await page.getByText("shop silenced for 1h.").first().waitFor(WAIT_OPTIONS);
  await page.getByRole("button", { name: "Undo" }).click();
  await page.getByRole("button", { name: "Undo" }).waitFor({ state: "detached", ...WAIT_OPTIONS });
  await page.getByRole("link", { name: "Backtest" }).click();
  await page.getByLabel("Consecutive failures").fill("1");
  await page.getByRole("button", { name: "Compare" }).click();
  await page.getByText("Compared with the current policy").waitFor(WAIT_OPTIONS);
  await page.getByRole("link", { name: "Monitors" }).first().click();
  await page.getByLabel("Group by").selectOption("team");
  await page.getByRole("button", { name: "payments" }).click();
  await page.locator(".matrix .row .name a").waitFor({ state: "detached", ...WAIT_OPTIONS });
}

/** Somebody is invited, joins, and is removed while they look. */
async function invite(page) {
  await page.goto(`${BASE}/ui/settings?part=people`);
  await page.getByLabel("Email").fill("ann@example.com");
  await page.getByRole("button", { name: "Invite" }).click();
  const link = await page.locator(".commands").innerText(WAIT_OPTIONS);
  const theirs = await (await browser.newContext()).newPage();
  await theirs.goto(link);
  await theirs.getByLabel("Choose a password").fill(PASSWORD);
  await theirs.getByRole("button", { name: "Create my account" }).click();
  await theirs.getByRole("link", { name: "shop" }).waitFor(WAIT_OPTIONS);
  await page.reload();
  await page.locator("li", { hasText: "ann@example.com" }).getByRole("button", { name: "Manage access" }).click();
  await page.getByText("1 session").waitFor(WAIT_OPTIONS);
  await clickAndConfirm(page, "Remove ann@example.com");
  await theirs.getByRole("dialog").getByText("Your session has expired").waitFor(WAIT_OPTIONS);
  await theirs.context().close();
}

/** Customers see how things stand, without script too. */
async function publish(page) {
  await page.goto(`${BASE}/ui/status-pages`);
  await page.getByRole("button", { name: "New page" }).click();
  await page.getByRole("textbox", { name: /^Title/ }).fill("Acme");
  await page.getByLabel("URL slug").fill("acme");
  await page.getByRole("textbox", { name: /^Component/ }).fill("Checkout");
  await page.getByRole("combobox", { name: "Monitors", exact: true }).fill("shop,");
  await page.frameLocator("iframe").getByText("Checkout").first().waitFor(WAIT_OPTIONS);
  await page.getByRole("button", { name: "Save" }).click();
  await page.getByText("New post").click();
  await page.getByRole("textbox", { name: /^Title/ }).fill("Payments are slow");
  await page.getByLabel("Message").fill("We are looking into it.");
  await page.getByLabel("Checkout").check();
  await page.getByRole("button", { name: "Post", exact: true }).first().click();
  await page.locator("li", { hasText: "Payments are slow" }).waitFor(WAIT_OPTIONS);
  const plain = await (await browser.newContext({ javaScriptEnabled: false })).newPage();
  await plain.goto(`${BASE}/status/acme`);
  await plain.getByText("We are looking into it.").waitFor(WAIT_OPTIONS);
  await plain.context().close();
}

async function look(page, path, name) {
  await page.goto(BASE + path);
  await page.getByRole("heading", { level: 1 }).waitFor(WAIT_OPTIONS);
  await page.waitForLoadState("networkidle").catch(() => undefined);
  await auditPage(page, name);
}

async function changeFleet(page) {
  await page.goto(`${BASE}/ui/regions?view=agents`);
  await page.getByRole("button", { name: "Drain" }).first().click();
  await page.getByText("draining, last seen").waitFor(WAIT_OPTIONS);
  await page.getByRole("button", { name: "Resume" }).click();
  const form = page.locator("details", { hasText: "Edit us-east" });
  await form.locator("summary").click();
  await form.getByRole("textbox").fill("us-east-1");
  await form.getByRole("button", { name: "Save" }).click();
  await page.getByRole("heading", { name: "us-east-1" }).waitFor(WAIT_OPTIONS);
}

const first = await signInAsOwner({ viewport: { width: 1440, height: 900 } });
const { monitor, incident } = await firstRun(first);
await change(first, monitor);
await invite(first);
await publish(first);
await changeFleet(first);
const pages = {
  monitors: "/ui/", monitor, edit: `${monitor}/edit`, "what-if": `${monitor}/what-if`,
  moment: `${monitor}/at/${new Date().toISOString()}`, new: "/ui/monitors/new", incidents: "/ui/incidents", incident,
  compare: "/ui/compare", region: "/ui/regions/eu-west", regions: "/ui/regions?view=agents", notifications: "/ui/notifications", maintenance: "/ui/maintenance", "status-pages": "/ui/status-pages", status: "/status/acme", subscribe: "/status/acme/subscribe", settings: "/ui/settings",
  secrets: "/ui/secrets", people: "/ui/settings?part=people", tokens: "/ui/settings?part=tokens", audit: "/ui/settings?part=audit", join: "/ui/join#x",
  start: "/ui/start", import: "/ui/import", organisation: "/ui/settings?part=organisation",
};
// The invitation above does not exist.
expectedErrorStatuses.push("410");
for (const [size, width, height] of [["wide", 1440, 900], ["narrow", 390, 844]]) {
  for (const colorScheme of ["light", "dark"]) {
    const page = await signInAsOwner({ viewport: { width, height }, colorScheme });
    for (const [name, path] of Object.entries(pages)) await look(page, path, `${name}-${size}-${colorScheme}`);
    await page.context().close();
  }
}
await finishTest();
