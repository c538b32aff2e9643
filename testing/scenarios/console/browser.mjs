// What the browser tests share: a signed-in page, and the checks that every page must pass.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { launch } from "./launch.mjs";

const { EMAIL, PASSWORD, MODULES, SHOTS } = process.env;
const require = createRequire(join(MODULES, "x.js"));
const AXE = readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");
const RULES = ["wcag2a", "wcag2aa", "wcag21aa", "wcag22aa"];
/** A browser logs each refused request. The tests cause these on purpose. */
export const REFUSALS = ["401", "409", "412", "422"];
/** It also logs this for plain HTTP on any address but loopback, as in a network namespace. */
const PLAIN_HTTP = "The Cross-Origin-Opener-Policy header has been ignored";
const WIDE = { width: 1440, height: 900 };
export const NARROW = { width: 390, height: 844 };
const problems = [];

export const { BASE } = process.env;
export const WITHIN = { timeout: 30_000 };
export const browser = await launch(require("playwright-core").chromium);

export async function newPage(options) {
  const page = await (await browser.newContext({ viewport: WIDE, ...options })).newPage();
  page.on("pageerror", (error) => problems.push(`${page.url()}: ${error}`));
  page.on("console", (message) => {
    const isRefusal = REFUSALS.some((status) => message.text().includes(status));
    if (message.type() === "error" && !isRefusal && !message.text().startsWith(PLAIN_HTTP))
      problems.push(`${page.url()}: ${message.text()}`);
  });
  return page;
}

async function enter(page, button) {
  await page.getByRole("button", { name: button }).click();
  await page.getByRole("link", { name: "Incidents" }).first().waitFor(WITHIN);
  return page;
}

/** A page of the owner. */
export async function open(options) {
  const page = await newPage(options);
  await page.goto(`${BASE}/`);
  await page.getByLabel("Email").fill(EMAIL);
  await page.getByLabel("Password").fill(PASSWORD);
  return enter(page, "Sign in");
}

/** A page of a new person with this role, whom `owner` invites. */
export async function openAs(owner, role, team) {
  await owner.goto(`${BASE}/ui/settings?part=people`);
  await owner.getByLabel("Email").fill(`${team ?? role}@example.com`);
  await owner.locator(".sunken select").selectOption(role);
  if (team) {
    await owner.getByRole("combobox", { name: "Teams", exact: true }).fill(team);
    await owner.keyboard.press("Enter");
  }
  await owner.getByRole("button", { name: "Invite" }).click();
  const page = await newPage();
  await page.goto(await owner.locator(".commands").innerText(WITHIN));
  await page.getByLabel("Choose a password").fill(PASSWORD);
  return enter(page, "Create my account");
}

/** Runs in the page. The elements that end at its right edge, which are those that make it wide. */
function elementsAtEdge() {
  const isAtEdge = (element) =>
    Math.abs(element.getBoundingClientRect().right - document.documentElement.scrollWidth) < 1;
  return [...document.querySelectorAll("body *")]
    .filter(isAtEdge)
    .map((element) => element.outerHTML.slice(0, 120))
    .slice(0, 3)
    .join(" ");
}

/** Notes a problem if the page scrolls sideways or breaks a rule of accessibility. */
export async function inspect(page, name) {
  const beyond = await page.evaluate(
    () => document.documentElement.scrollWidth - document.documentElement.clientWidth,
  );
  if (beyond > 0)
    problems.push(
      `${name} scrolls sideways by ${beyond} px: ${await page.evaluate(elementsAtEdge)}`,
    );
  await page.evaluate(AXE);
  const { violations } = await page.evaluate((runOnly) => globalThis.axe.run({ runOnly }), RULES);
  for (const { id, nodes } of violations) problems.push(`${name} ${id}: ${nodes[0].html}`);
  if (SHOTS) await page.screenshot({ path: join(SHOTS, `${name}.png`), fullPage: true });
}

/** Inspects the page in its present state, on a phone and on a desktop. */
export async function inspectBothSizes(page, name) {
  await page.setViewportSize(NARROW);
  await inspect(page, `${name}-narrow`);
  await page.setViewportSize(WIDE);
  await inspect(page, `${name}-wide`);
}

/** Ends the test, which fails if a page had a problem. */
export async function finish() {
  await browser.close();
  for (const problem of new Set(problems)) console.error(problem);
  process.exit(problems.length > 0 ? 1 : 0);
}
