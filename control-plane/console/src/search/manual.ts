// Builds the search entries for the pages and sections of the built-in manual.
import { MANUAL_PAGES, type ManualPage } from "../manual/pages";
import { type SearchEntry, toIndexedEntry } from "./rank";

/** Only the titles of these pages are indexed, because their text would match most queries. */
const TITLE_ONLY_PAGE_PATTERN = /^\/manual($|\/(development|benchmarks))/;

const KEYWORDS_BY_PAGE: Record<string, string[]> = {
  "single-sign-on": ["SSO", "OIDC", "OpenID Connect"],
  kubernetes: ["k8s"],
  commands: ["CLI"],
};

function manualPageEntries(path: string, { title, headings, topics }: ManualPage): SearchEntry[] {
  const file = path.slice(path.lastIndexOf("/") + 1);
  const page: SearchEntry = {
    kind: "Manual",
    name: title,
    aliases: [file],
    keywords: KEYWORDS_BY_PAGE[file],
    to: path,
  };
  if (TITLE_ONLY_PAGE_PATTERN.test(path)) return [page];

  return [
    { ...page, topics },
    ...headings.map(
      ({ text, anchor }): SearchEntry => ({
        kind: "Manual",
        name: text,
        note: title,
        isSection: true,
        to: `${path}#${anchor}`,
      }),
    ),
  ];
}

export const MANUAL_ENTRIES = [...MANUAL_PAGES]
  .flatMap(([path, page]) => manualPageEntries(path, page))
  .map(toIndexedEntry);
