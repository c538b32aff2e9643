// Ranks the manual's pages for a question. The browser builds the indexes from the pages, so that
// the binary doesn't contain the text twice.
import type MiniSearch from "minisearch";
import { createIndex, parseQuery, scoreTexts } from "./full-text";
import type { ManualPage } from "./render";
import { findLinks, type Section, splitSections } from "./sections";
import { tokenize, toPhraseKey, toTerm } from "./terms";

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
  headingKey: string;
  /** The page's title, and the text of the links to the page. */
  topic: string;
}

/** A page's score is the sum of its scores in these indexes, using its best section. */
type Indexes = Record<"sections" | "pages" | "titles", MiniSearch>;

const MAX_HITS = 10;
const MAX_EXCERPT_LENGTH = 200;
/** A field, setting or flag, such as `acknowledge_url`, `egress.allow` or `--adopt`. */
const IDENTIFIER_QUERY_PATTERN = /^(--|\w+[_.])[\w.-]+$/;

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

/**
 * Returns a test for whether a section has the query as its heading, or documents it as an
 * identifier. A single ordinary word matches nothing, because it names a topic, not a section.
 */
function exactMatcher(query: string): (section: IndexedSection) => boolean {
  const name = query.trim().toLowerCase();
  if (IDENTIFIER_QUERY_PATTERN.test(name)) return ({ identifiers }) => identifiers.includes(name);
  const key = toPhraseKey(query);
  return ({ headingKey }) => key.includes(" ") && headingKey === key;
}

function search(indexes: Indexes, pages: IndexedSection[][], query: string): ManualHit[] {
  const queries = parseQuery(indexes.pages, query);
  const sectionScores = scoreTexts(indexes.sections, queries);
  const pageScores = scoreTexts(indexes.pages, queries);
  const titleScores = scoreTexts(indexes.titles, queries);
  const terms = toTerms(query);
  const isExactMatch = exactMatcher(query);

  const matches = pages.flatMap((sections, id) => {
    const exactSections = sections.filter(isExactMatch);
    const hasExactSection = exactSections.length > 0;
    const candidates = hasExactSection ? exactSections : sections;
    const scores = candidates.map((section) => sectionScores.get(section.id) ?? 0);
    const bestScore = Math.max(...scores);
    const [top] = sections;
    const best = candidates[scores.indexOf(bestScore)];
    if (!top || !best || bestScore === 0) return [];

    // A query that only names the page's topic opens the page at its top.
    const isTopic = countShared(terms, `${top.title} ${top.path}`) === terms.size;
    const section = isTopic && !hasExactSection ? top : best;
    const score =
      bestScore +
      (pageScores.get(id) ?? 0) * PAGE_TEXT_WEIGHT +
      (titleScores.get(id) ?? 0) * TITLE_WEIGHT;
    // The page about a topic competes with the reference sections that are named after it.
    const isExact =
      hasExactSection || (terms.size > 1 && countShared(terms, top.topic) === terms.size);
    return { section, isExact, score: score * pageWeight(top.path) };
  });

  return matches
    .sort((a, b) => Number(b.isExact) - Number(a.isExact) || b.score - a.score)
    .slice(0, MAX_HITS)
    .map(({ section: { title, heading, text, to } }) => ({
      title,
      heading,
      excerpt: findExcerpt(text, terms),
      to,
    }));
}

export async function createManualSearch(manual: Map<string, ManualPage>): Promise<ManualSearch> {
  // Links describe a section in other words than its own.
  const links = Map.groupBy([...manual.values()].flatMap(findLinks), ({ to }) => to);
  const linkText = (to: string): string =>
    [...new Set(links.get(to)?.map(({ text }) => text))].join(" ");

  const sections = [...manual]
    .flatMap(([path, page]) =>
      splitSections(page).map((section) => ({
        ...section,
        path,
        title: page.title,
        to: section.anchor ? `${path}#${section.anchor}` : path,
        headingKey: toPhraseKey(section.heading),
        topic: `${page.title} ${linkText(path)}`,
      })),
    )
    .map((section, id) => ({ ...section, id }));
  const pages = [...Map.groupBy(sections, ({ path }) => path).values()];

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
