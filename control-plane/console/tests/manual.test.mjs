// Tests for rendering the manual and for the console's help links.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

const importModule = async (file) => (await runnerImport(`./src/${file}.ts`)).module;

const [{ renderPage }, { manualPath }, { HELP_LINKS, helpPath }] = await Promise.all(
  ["manual/render", "manual/path", "manual/help"].map(importModule),
);

const DOCS_DIR = "../../docs";
const files = readdirSync(DOCS_DIR, { recursive: true }).filter((file) => file.endsWith(".md"));

const pages = new Map(
  files.map((file) => [
    manualPath(file),
    renderPage(file, readFileSync(`${DOCS_DIR}/${file}`, "utf8")),
  ]),
);

function linkExists(link) {
  const [path, anchor] = link.split("#");
  const page = pages.get(path);

  return (
    page !== undefined && (!anchor || page.headings.some((heading) => heading.anchor === anchor))
  );
}

const renderHtml = (text) => renderPage("guides/a.md", `# Title\n\n${text}`).html;

test("each help link leads to a page and a heading of the manual", () => {
  assert.deepEqual(
    HELP_LINKS.filter(([, link]) => !linkExists(`/manual/${link}`)),
    [],
  );
});

test("each page of the console has a help link", () => {
  const routes = [...readFileSync("src/main.tsx", "utf8").matchAll(/case "([a-z-]*)":/g)].map(
    ([, route]) => route,
  );
  assert.ok(routes.includes("incidents"), "main.tsx no longer chooses the page");
  assert.deepEqual(
    routes.filter((route) => !helpPath(`/${route}`, new URLSearchParams())),
    ["manual"],
  );
});

test("no help link is hidden by an earlier one", () => {
  for (const [page, link] of HELP_LINKS) {
    const [path, query] = page.replaceAll("*", "7").split("?");
    assert.equal(helpPath(path, new URLSearchParams(`${query}&text=a`)), `/manual/${link}`, page);
  }
});

test("each link within the manual leads to a page and a heading", () => {
  const links = [...pages].flatMap(([from, page]) =>
    [...page.html.matchAll(/href="\/ui([^"]*)"/g)].map(([, link]) => [from, link]),
  );
  assert.ok(links.length > pages.size);
  assert.deepEqual(
    links.filter(([, link]) => !linkExists(link)),
    [],
  );
});

test("docs links point to the console, and source links become file paths", () => {
  assert.match(
    renderHtml("[a](../reference/b.md#c) [d](../README.md) [e](#f)"),
    /"\/ui\/manual\/reference\/b#c".*"\/ui\/manual".*"\/ui\/manual\/guides\/a#f"/,
  );
  assert.match(renderHtml("[a](../openapi.json)"), /href="\/api\/v1\/openapi.json"/);
  assert.equal(
    renderHtml("[the chart](../../deploy/README.md#a)"),
    "<p>the chart (in the source: <code>deploy/README.md</code>)</p>\n",
  );
});

test("headings have the anchors that GitHub gives them", () => {
  const { headings } = renderPage(
    "a.md",
    "# Limits\n## What's `public_url`, then?\n## Limits\n```sh\n# comment\n```",
  );
  assert.deepEqual(
    headings.map(({ anchor }) => anchor),
    ["whats-public_url-then", "limits-1"],
  );
});

test("rendered pages contain no inline styles, scripts or comments", () => {
  const page = renderHtml(
    '| a |\n|--:|\n| 1 |\n\n<!-- hidden -->\n\n<script src="/a.js"></script>\n\nText <b style="color:red">b</b>',
  );
  assert.doesNotMatch(page, /style="|<script|hidden/);
  assert.match(page, /<td class="aligned-right">/);
});
