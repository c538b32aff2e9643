// Reads the manual in the console, without signing in, and follows the help link of a page.
import assert from "node:assert/strict";
import { BASE, NARROW, WITHIN, finish, inspectBothSizes, newPage, open } from "./browser.mjs";

const INDEX = `${BASE}/ui/manual`;

const page = await newPage({ viewport: NARROW });
const article = page.locator("article");
await page.goto(INDEX);
await article.waitFor(WITHIN);

/** Opens a link as a click does, and answers the addresses of the new page's links. */
async function read(address) {
  const before = await article.elementHandle();
  await page.evaluate(
    (href) =>
      document.body
        .appendChild(Object.assign(document.createElement("a"), { href, hidden: true }))
        .click(),
    address,
  );
  if (address !== INDEX) await before.waitForElementState("hidden");
  await article.waitFor(WITHIN);
  await page.evaluate(() => Promise.all([...document.images].map((picture) => picture.decode())));
  assert.equal(
    await page.evaluate(() => document.documentElement.scrollWidth),
    NARROW.width,
    `${address} scrolls sideways`,
  );
  return article.locator("a").evaluateAll((links) => links.map(({ href }) => href));
}

const pages = new Set([INDEX]);
const links = new Set();
let pictures = 0;
for (const address of pages) {
  for (const link of await read(address)) {
    links.add(link);
    if (link.startsWith(INDEX)) pages.add(link.split("#")[0]);
  }
  pictures += await article.locator("img").count();
}
assert.ok(pictures > 0);
const others = [...links].filter(
  (link) => link.startsWith(new URL(BASE).origin) && !link.startsWith(INDEX),
);
assert.deepEqual(others, [`${BASE}/api/v1/openapi.json`]);

// It has code and wide tables.
await page.goto(`${INDEX}/reference/monitors`);
await article.waitFor(WITHIN);
await inspectBothSizes(page, "manual");

// A heading comes into view after a click, and after its address is opened.
const last = page.getByRole("complementary").getByRole("link").last();
const heading = await last.getAttribute("href");
const isShown = () =>
  page.waitForFunction(
    (id) =>
      scrollY > 0 && document.getElementById(id)?.getBoundingClientRect().bottom < innerHeight,
    heading.split("#")[1],
    WITHIN,
  );
await last.click();
await isShown();
await page.goto("about:blank");
await page.goto(new URL(heading, BASE).href);
await isShown();

const owner = await open();
await owner.getByRole("link", { name: "Maintenance" }).first().click();
const [help] = await Promise.all([
  owner.context().waitForEvent("page"),
  owner.getByRole("link", { name: "Help" }).click(),
]);
await help.locator("article").waitFor(WITHIN);
assert.equal(help.url(), `${INDEX}/guides/maintenance`);
await inspectBothSizes(help, "manual-signed-in");
await finish();
