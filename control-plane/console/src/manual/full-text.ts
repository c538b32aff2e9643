// A full-text index, which scores texts with BM25 and tolerates typos and unfinished words.
import MiniSearch, { type Query, type SearchOptions } from "minisearch";
import { conceptOf, isConcept, splitQuery, toIndexTerms, tokenize, toTerm } from "./terms";

const MAX_QUERY_WORDS = 16;
/** The browser handles input between batches. */
const INDEX_BATCHES = 10;
const MIN_PREFIX_LENGTH = 3;
const MIN_GUESS_LENGTH = 5;
/** The share of a word's score that its synonyms earn too. */
const SYNONYM_WEIGHT = 0.7;

/** Indexes each text under its position. */
export async function createIndex(texts: string[]): Promise<MiniSearch> {
  const index = new MiniSearch({
    fields: ["text"],
    tokenize,
    processTerm: toIndexTerms,
    // `parseQuery` produces single terms, which are already stemmed.
    searchOptions: { tokenize: (term) => [term], processTerm: (term) => term },
  });
  const documents = texts.map((text, id) => ({ id, text }));
  await index.addAllAsync(documents, { chunkSize: Math.ceil(texts.length / INDEX_BATCHES) });
  return index;
}

interface Guesses {
  /** The user may still be typing the last word. */
  mayBeUnfinished: boolean;
  mayHaveTypo: boolean;
}

/** Matches a word and its synonyms. Only a word that isn't in `index` is completed or corrected. */
function wordQuery(index: MiniSearch, word: string, guesses: Guesses): Query {
  const term = toTerm(word);
  const concept = conceptOf(term);
  if (concept) {
    const boostTerm = (matched: string): number =>
      isConcept(matched) ? SYNONYM_WEIGHT : 1 - SYNONYM_WEIGHT;
    return { combineWith: "OR", queries: [term, concept], boostTerm };
  }

  const withOptions = (options: SearchOptions): Query => ({ ...options, queries: [term] });
  const candidates: Query[] = [term];
  if (guesses.mayBeUnfinished && term.length >= MIN_PREFIX_LENGTH) {
    candidates.push(withOptions({ prefix: true }));
    // An unfinished word, such as "notificat", can be longer than the finished word's stem.
    for (let end = term.length - 1; end >= MIN_GUESS_LENGTH; end -= 1) {
      candidates.push(term.slice(0, end));
    }
  }
  if (guesses.mayHaveTypo && term.length >= MIN_GUESS_LENGTH) {
    candidates.push(withOptions({ fuzzy: 1 }));
  }
  return candidates.find((candidate) => index.search(candidate).length > 0) ?? term;
}

/** Returns a query for each word, and for each name such as `policy.quorum`, which is one unit. */
export function parseQuery(index: MiniSearch, text: string): Query[] {
  const names = splitQuery(text).slice(0, MAX_QUERY_WORDS);
  return names.map((words) => ({
    combineWith: "AND",
    queries: words.map((word, position) =>
      wordQuery(index, word, {
        mayBeUnfinished: words === names.at(-1) && position === words.length - 1,
        mayHaveTypo: words.length === 1,
      }),
    ),
  }));
}

/** Maps the position of each text that matches any of the queries to its total score. */
export function scoreTexts(index: MiniSearch, queries: Query[]): Map<number, number> {
  const totals = new Map<number, number>();
  for (const { id, score, queryTerms } of queries.flatMap((query) => index.search(query))) {
    // MiniSearch multiplies by the number of matching terms, which would count synonyms twice.
    totals.set(id, (totals.get(id) ?? 0) + score / queryTerms.length);
  }
  return totals;
}
