// Ranks the manual's pages for a question. The browser builds the indexes from the pages, so that
// the binary doesn't contain the text twice.
import type MiniSearch from "minisearch";
import { createIndex, parseQuery, scoreTexts } from "./full-text";
import type { ManualPage } from "./render";
import { findLinks, type Section, splitSections } from "./sections";
import { tokenize, toTerm } from "./terms";

/** A matching page, represented by its best section. */
export interface ManualHit {
  title: string;
  /** Empty if the hit links to the top of the page. */
  heading: string;
  excerpt: string;
  to: string;
}

/** Returns the best pages first. */
export type ManualSearch = (text: string) => ManualHit[];

interface IndexedSection extends Section {
  /** The section's position in the section index. */
  id: number;
  path: string;
  title: string;
  to: string;
}

/** A page's score is the sum of its scores in these indexes, using its best section. */
type Indexes = Record<"sections" | "pages" | "titles", MiniSearch>;

const MAX_HITS = 10;
const MAX_EXCERPT_LENGTH = 200;

/** A word in a heading counts as this many words of text. */
const HEADING_WEIGHT = 3;
const PAGE_TEXT_WEIGHT = 2;
const TITLE_WEIGHT = 0.5;
/** The first matching pattern applies. Pages about a task answer more questions than lists do. */
const PAGE_WEIGHTS: [RegExp, number][] = [
  [/^\/manual($|\/(development|benchmarks|reference\/(commands|notifications\/)))/, 0.5],
  [/^\/manual\/reference\//, 0.8],
];

const pageWeight = (path: string): number =>
  PAGE_WEIGHTS.find(([pattern]) => pattern.test(path))?.[1] ?? 1;

const toTerms = (text: string): Set<string> => new Set(tokenize(text).map(toTerm));

function countShared(terms: Set<string>, text: string): number {
  return [...toTerms(text)].filter((term) => terms.has(term)).length;
}

/** Returns the sentence that contains the most terms, with the text that follows it. */
function findExcerpt(text: string, terms: Set<string>): string {
  const sentences = text.split(/(?<=[.?] )/);
  const counts = sentences.map((sentence) => countShared(terms, sentence));
  const excerpt = sentences.slice(counts.indexOf(Math.max(...counts))).join("");
  if (excerpt.length <= MAX_EXCERPT_LENGTH) return excerpt;
  return `${excerpt.slice(0, MAX_EXCERPT_LENGTH).replace(/ \S*$/, "")}…`;
}

function search(indexes: Indexes, pages: IndexedSection[][], query: string): ManualHit[] {
  const queries = parseQuery(indexes.pages, query);
  const sectionScores = scoreTexts(indexes.sections, queries);
  const pageScores = scoreTexts(indexes.pages, queries);
  const titleScores = scoreTexts(indexes.titles, queries);
  const terms = toTerms(query);

  const matches = pages.flatMap((sections, id) => {
    const scores = sections.map((section) => sectionScores.get(section.id) ?? 0);
    const bestScore = Math.max(...scores);
    const [top] = sections;
    const best = sections[scores.indexOf(bestScore)];
    if (!top || !best || bestScore === 0) return [];

    // A query that only names the page's topic opens the page at its top.
    const isTopic = countShared(terms, `${top.title} ${top.path}`) === terms.size;
    const score =
      bestScore +
      (pageScores.get(id) ?? 0) * PAGE_TEXT_WEIGHT +
      (titleScores.get(id) ?? 0) * TITLE_WEIGHT;
    return { section: isTopic ? top : best, score: score * pageWeight(top.path) };
  });

  return matches
    .sort((a, b) => b.score - a.score)
    .slice(0, MAX_HITS)
    .map(({ section: { title, heading, text, to } }) => ({
      title,
      heading,
      excerpt: findExcerpt(text, terms),
      to,
    }));
}

export async function createManualSearch(manual: Map<string, ManualPage>): Promise<ManualSearch> {
  const sections = [...manual]
    .flatMap(([path, page]) =>
      splitSections(page).map((section) => ({
        ...section,
        path,
        title: page.title,
        to: section.anchor ? `${path}#${section.anchor}` : path,
      })),
    )
    .map((section, id) => ({ ...section, id }));
  const pages = [...Map.groupBy(sections, ({ path }) => path).values()];

  // Links describe a section in other words than its own.
  const links = Map.groupBy([...manual.values()].flatMap(findLinks), ({ to }) => to);
  const linkText = (to: string): string =>
    [...new Set(links.get(to)?.map(({ text }) => text))].join(" ");

  // BM25 measures a word's rarity per field, so a separate field for headings would overrate common
  // words that are seldom in a heading.
  const fullText = ({ title, heading, text, to }: IndexedSection): string =>
    `${title} ${`${heading} `.repeat(HEADING_WEIGHT)} ${linkText(to)} ${text}`;

  const indexes = {
    sections: await createIndex(sections.map(fullText)),
    pages: await createIndex(pages.map((page) => page.map(fullText).join(" "))),
    titles: await createIndex([...manual].map(([path, { title }]) => `${title} ${linkText(path)}`)),
  };
  return (query) => search(indexes, pages, query);
}
