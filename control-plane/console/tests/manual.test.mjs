// The manual in the console: its HTML, and the links that lead into it.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

const load = async (file) => (await runnerImport(`./src/${file}.ts`)).module;
const [{ render }, { manualAddress }, { HELP, helpAddress }] = await Promise.all(
  ["manual/render", "manual/path", "manual/help"].map(load),
);

const DOCS = "../../docs";
const files = readdirSync(DOCS, { recursive: true }).filter((file) => file.endsWith(".md"));
const pages = new Map(
  files.map((file) => [manualAddress(file), render(file, readFileSync(`${DOCS}/${file}`, "utf8"))]),
);

function exists(link) {
  const [address, anchor] = link.split("#");
  const outline = pages.get(address)?.outline;
  return (
    outline !== undefined &&
    (!anchor || outline.headings.some((heading) => heading.anchor === anchor))
  );
}

const html = (text) => render("guides/a.md", `# Title\n\n${text}`).html;

test("each help link leads to a page and a heading of the manual", () => {
  assert.deepEqual(
    HELP.filter(([, link]) => !exists(`/manual/${link}`)),
    [],
  );
});

test("each page of the console has a help link", () => {
  const places = [...readFileSync("src/main.tsx", "utf8").matchAll(/case "([a-z-]*)":/g)].map(
    ([, place]) => place,
  );
  assert.ok(places.includes("incidents"), "main.tsx no longer chooses the page");
  assert.deepEqual(
    places.filter((place) => !helpAddress(`/${place}`, new URLSearchParams())),
    ["manual"],
  );
});

test("no help link is hidden by an earlier one", () => {
  for (const [page, link] of HELP) {
    const [path, query] = page.replaceAll("*", "7").split("?");
    assert.equal(
      helpAddress(path, new URLSearchParams(`${query}&text=a`)),
      `/manual/${link}`,
      page,
    );
  }
});

test("each link within the manual leads to a page and a heading", () => {
  const links = [...pages].flatMap(([from, page]) =>
    [...page.html.matchAll(/href="\/ui([^"]*)"/g)].map(([, link]) => [from, link]),
  );
  assert.ok(links.length > pages.size);
  assert.deepEqual(
    links.filter(([, link]) => !exists(link)),
    [],
  );
});

test("links lead into the console, and other files of the source are named", () => {
  assert.match(
    html("[a](../reference/b.md#c) [d](../README.md) [e](#f)"),
    /"\/ui\/manual\/reference\/b#c".*"\/ui\/manual".*"\/ui\/manual\/guides\/a#f"/,
  );
  assert.match(html("[a](../openapi.json)"), /href="\/api\/v1\/openapi.json"/);
  assert.equal(
    html("[the chart](../../deploy/README.md#a)"),
    "<p>the chart (in the source: <code>deploy/README.md</code>)</p>\n",
  );
});

test("headings have the anchors that GitHub gives them", () => {
  const { headings } = render(
    "a.md",
    "# Limits\n## What's `public_url`, then?\n## Limits\n```sh\n# comment\n```",
  ).outline;
  assert.deepEqual(
    headings.map(({ anchor }) => anchor),
    ["whats-public_url-then", "limits-1"],
  );
});

test("a page has nothing that the content policy forbids, and no comment", () => {
  const page = html(
    '| a |\n|--:|\n| 1 |\n\n<!-- hidden -->\n\n<script src="/a.js"></script>\n\nText <b style="color:red">b</b>',
  );
  assert.doesNotMatch(page, /style="|<script|hidden/);
  assert.match(page, /<td class="aligned-right">/);
});
