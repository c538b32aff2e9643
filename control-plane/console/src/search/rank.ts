// Matches and ranks resources, pages and settings by name. The manual has a full-text search instead.
import { ORDER, type State } from "../words";

/** The kinds of search result, in priority order. The order breaks ties between equal matches. */
export const ENTRY_KINDS = [
  "Monitor",
  "Page",
  "Setting",
  "Region",
  "Channel",
  "Route",
  "SLO",
  "Status page",
  "Maintenance window",
  "Silence",
  "Report schedule",
  "Secret",
  "Agent",
  "User",
  "API token",
  "Incident",
  "Manual",
] as const;

export type EntryKind = (typeof ENTRY_KINDS)[number];

export interface SearchEntry {
  kind: EntryKind;
  name: string;
  /** The console path that the result links to. */
  to: string;
  /** Secondary text, which is shown next to the name and is also searched. */
  note?: string;
  /** Alternative names. A match on an alias ranks as highly as a match on `name`. */
  aliases?: readonly string[];
  /** Related search terms, which are never displayed. */
  keywords?: readonly string[];
  state?: State;
}

/** A search entry with its text normalised for matching. */
export interface IndexedEntry {
  entry: SearchEntry;
  names: string[];
  keywords: string[];
  searchText: string;
}

export interface RankedResults {
  results: SearchEntry[];
  /** The number of matches omitted from `results`. */
  hiddenCount: number;
  /** Whether the top result's name equals the query. */
  isExact: boolean;
}

/** Stops results of one kind, such as monitors, from crowding out the rest. */
export const MAX_RESULTS_PER_KIND = 6;
const MAX_INCIDENT_RESULTS = 3;

/** Ignores case and punctuation, so that `Orders API` matches `orders-api`. */
const normalise = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[\s._/:,()-]+/g, " ")
    .trim();

export function toIndexedEntry(entry: SearchEntry): IndexedEntry {
  const names = [entry.name, ...(entry.aliases ?? [])].map(normalise);
  const keywords = (entry.keywords ?? []).map(normalise);

  return {
    entry,
    names,
    keywords,
    searchText: ` ${[...names, ...keywords, normalise(entry.note ?? "")].join(" ")}`,
  };
}

export function findByName(
  entries: readonly IndexedEntry[],
  query: string,
): SearchEntry | undefined {
  const text = normalise(query);
  return entries.find(({ names }) => names.includes(text))?.entry;
}

const EXACT_MATCH_RANK = 0;

/** Ranks how well the entry matches, where 0 is best. Returns undefined if it doesn't match. */
function rankMatch(
  { entry, names, keywords, searchText }: IndexedEntry,
  text: string,
  words: string[],
): number | undefined {
  const matchesAllWords = words.every((word) => searchText.includes(word));

  // A query may include the entry's kind, as in "channel ops". At least one word must still match
  // the entry's own text.
  const matchesWithKind = (): boolean =>
    words.some((word) => searchText.includes(word)) &&
    words.every((word) => searchText.includes(word) || entry.kind.toLowerCase().includes(word));

  if (!matchesAllWords && !(words.length > 1 && matchesWithKind())) return undefined;

  // The conditions are ordered from best match to worst. The rank is the index of the first
  // condition that is true.
  return [
    names.includes(text),
    keywords.includes(text),
    names.some((name) => name.startsWith(text)),
    names.some((name) => words.every((word) => ` ${name}`.includes(` ${word}`))),
    words.every((word) => searchText.includes(` ${word}`)),
    true,
  ].indexOf(true);
}

const stateRank = ({ state }: SearchEntry): number => ORDER.indexOf(state ?? "up");

/** Returns the best matches first, without duplicate links. The sort is stable. */
export function rankEntries(entries: readonly IndexedEntry[], query: string): RankedResults {
  const text = normalise(query);
  if (!text) return { results: [], hiddenCount: 0, isExact: false };

  const words = text.split(" ");
  const matches: { entry: SearchEntry; rank: number; kind: number }[] = [];
  for (const candidate of entries) {
    const rank = rankMatch(candidate, text, words);
    if (rank !== undefined) {
      matches.push({
        entry: candidate.entry,
        rank,
        kind: ENTRY_KINDS.indexOf(candidate.entry.kind),
      });
    }
  }

  matches.sort(
    (a, b) =>
      a.rank - b.rank ||
      a.kind - b.kind ||
      stateRank(a.entry) - stateRank(b.entry) ||
      a.entry.name.length - b.entry.name.length,
  );

  const results: SearchEntry[] = [];
  const seenPaths = new Set<string>();
  const countByKind = new Map<EntryKind, number>();
  for (const { entry } of matches) {
    if (seenPaths.has(entry.to)) continue;
    seenPaths.add(entry.to);

    const count = (countByKind.get(entry.kind) ?? 0) + 1;
    countByKind.set(entry.kind, count);
    if (count <= (entry.kind === "Incident" ? MAX_INCIDENT_RESULTS : MAX_RESULTS_PER_KIND)) {
      results.push(entry);
    }
  }

  return {
    results,
    hiddenCount: seenPaths.size - results.length,
    isExact: matches[0]?.rank === EXACT_MATCH_RANK && matches[0].entry.kind !== "Incident",
  };
}
