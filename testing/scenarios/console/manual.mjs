// Tests for the console's built-in manual. It must work without signing in, and Help links must
// open it.
import assert from "node:assert/strict";
import {
  BASE,
  MOBILE_VIEWPORT,
  WAIT_OPTIONS,
  finishTest,
  auditBothViewports,
  newPage,
  signInAsOwner,
} from "./browser.mjs";

const MANUAL_URL = `${BASE}/ui/manual`;

const page = await newPage({ viewport: MOBILE_VIEWPORT });
const article = page.locator("article");
await page.goto(MANUAL_URL);
await article.waitFor(WAIT_OPTIONS);

/** Navigates by clicking a link to `url`, and returns the URLs of the links on the new page. */
async function visitAndCollectLinks(url) {
  const previousArticle = await article.elementHandle();
  await page.evaluate(
    (href) =>
      document.body
        .appendChild(Object.assign(document.createElement("a"), { href, hidden: true }))
        .click(),
    url,
  );
  if (url !== MANUAL_URL) await previousArticle.waitForElementState("hidden");
  await article.waitFor(WAIT_OPTIONS);

  await page.evaluate(() => Promise.all([...document.images].map((image) => image.decode())));
  assert.equal(
    await page.evaluate(() => document.documentElement.scrollWidth),
    MOBILE_VIEWPORT.width,
    `${url} scrolls sideways`,
  );
  return article.locator("a").evaluateAll((linkUrls) => linkUrls.map(({ href }) => href));
}

const pageUrls = new Set([MANUAL_URL]);
const linkUrls = new Set();
let imageCount = 0;
for (const url of pageUrls) {
  for (const link of await visitAndCollectLinks(url)) {
    linkUrls.add(link);
    if (link.startsWith(MANUAL_URL)) pageUrls.add(link.split("#")[0]);
  }
  imageCount += await article.locator("img").count();
}
assert.ok(imageCount > 0);

const linksOutsideManual = [...linkUrls].filter(
  (link) => link.startsWith(new URL(BASE).origin) && !link.startsWith(MANUAL_URL),
);
assert.deepEqual(linksOutsideManual, [`${BASE}/api/v1/openapi.json`]);

// Audit this page because it has both code blocks and wide tables.
await page.goto(`${MANUAL_URL}/reference/monitors`);
await article.waitFor(WAIT_OPTIONS);
await auditBothViewports(page, "manual");

// A heading must scroll into view in two cases: after a click on its link, and after loading its
// URL.
const lastHeadingLink = page.getByRole("complementary").getByRole("link").last();
const headingHref = await lastHeadingLink.getAttribute("href");
const waitForHeadingInView = () =>
  page.waitForFunction(
    (id) =>
      scrollY > 0 && document.getElementById(id)?.getBoundingClientRect().bottom < innerHeight,
    headingHref.split("#")[1],
    WAIT_OPTIONS,
  );
await lastHeadingLink.click();
await waitForHeadingInView();

await page.goto("about:blank");
await page.goto(new URL(headingHref, BASE).href);
await waitForHeadingInView();

const ownerPage = await signInAsOwner();
await ownerPage.getByRole("link", { name: "Maintenance" }).first().click();
const [helpPage] = await Promise.all([
  ownerPage.context().waitForEvent("page"),
  ownerPage.getByRole("link", { name: "Help" }).click(),
]);
await helpPage.locator("article").waitFor(WAIT_OPTIONS);
assert.equal(helpPage.url(), `${MANUAL_URL}/guides/maintenance`);
await auditBothViewports(helpPage, "manual-signed-in");
await finishTest();
