// Tests for the manual's full-text search, on the real pages of docs/.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { runnerImport } from "vite";

const [{ renderPage }, { manualPath }, { createManualSearch }] = await Promise.all(
  ["render", "path", "search"].map(
    async (file) => (await runnerImport(`./src/manual/${file}.ts`)).module,
  ),
);

const DOCS_DIR = "../../docs";
const MIN_ANSWERED_QUESTIONS = 27;

const indexFiles = (files) =>
  createManualSearch(
    new Map(files.map(([file, text]) => [manualPath(file), renderPage(file, text)])),
  );

const search = await indexFiles(
  readdirSync(DOCS_DIR, { recursive: true })
    .filter((file) => file.endsWith(".md"))
    .map((file) => [file, readFileSync(`${DOCS_DIR}/${file}`, "utf8")]),
);

const firstPages = (text) =>
  search(text)
    .slice(0, 3)
    .map(({ to }) => to.replace(/^\/manual\/|#.*/g, ""));

/** Counts the questions that have a right page among their first three results. */
function evaluate(fixture) {
  const { questions } = JSON.parse(readFileSync(`tests/fixtures/${fixture}.json`, "utf8"));
  const missed = questions
    .filter(({ question, pages }) => !firstPages(question).some((page) => pages.includes(page)))
    .map(({ question }) => question);
  const answered = questions.length - missed.length;
  return { answered, summary: `${answered} of ${questions.length}. Missed: ${missed.join("; ")}` };
}

test("everyday questions have a right page among the first three results", (context) => {
  const { answered, summary } = evaluate("manual-questions");
  context.diagnostic(summary);
  // This score is only reported, because a threshold would invite tuning for it.
  context.diagnostic(`held out: ${evaluate("manual-questions-held-out").summary}`);
  assert.ok(answered >= MIN_ANSWERED_QUESTIONS, summary);
});

test("synonyms, typos and unfinished words find their page", () => {
  for (const [text, page] of Object.entries({
    "forgot password": "guides/people",
    "how to upgrade": "operations/upgrade",
    "emails not arriving": "guides/email",
    k8s: "operations/kubernetes",
    kuberntes: "operations/kubernetes",
    kuber: "operations/kubernetes",
    notificat: "guides/notifications",
  })) {
    assert.ok(firstPages(text).includes(page), `${text}: ${firstPages(text)}`);
  }
});

test("a heading, identifier or page topic is the first result", () => {
  const expected = {
    cronjob: "guides/monitor-a-job",
    uninstall: "operations/install#uninstall",
    "add user": "guides/people#invite-a-user",
    "api key": "guides/people#api-tokens",
    "exit codes": "reference/commands#exit-codes",
    "pause monitor": "reference/monitors#pause-a-monitor",
    "rename monitor": "reference/monitors#rename-a-monitor",
    acknowledge_url: "reference/webhook-fields#body",
    "status page": "guides/status-pages",
    "maintenance window": "guides/maintenance",
  };
  const firstHit = (text) => search(text)[0]?.to.replace("/manual/", "");
  const actual = Object.fromEntries(Object.keys(expected).map((text) => [text, firstHit(text)]));
  assert.deepEqual(actual, expected);
});

test("a result links to the matching section, and quotes it as plain text", async () => {
  const searchPage = await indexFiles([
    ["a.md", "# Ferries\n\nIntro.\n\n## Tickets\n\nBuy one. Set `<b> & max_seats` to **two**."],
  ]);

  assert.deepEqual(searchPage("max_seats"), [
    {
      title: "Ferries",
      heading: "Tickets",
      excerpt: "Set <b> & max_seats to two.",
      to: "/manual/a#tickets",
    },
  ]);
  assert.equal(searchPage("ferry")[0].to, "/manual/a");
  for (const text of ["", "how to", "(*", "constructor", "max_cabins"]) {
    assert.deepEqual(searchPage(text), [], text);
  }
});
