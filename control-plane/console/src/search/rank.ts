// Matches search entries against a query and ranks the results.
import { ORDER, type State } from "../words";

/** Listed in priority order, which breaks ties between equally good matches. */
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
  /** Alternative names, which rank as highly as `name`. */
  aliases?: readonly string[];
  /** Related search terms, which are never displayed. */
  keywords?: readonly string[];
  state?: State;
  /** For a manual page, its most common words in descending order of frequency. */
  topics?: string;
  /** Whether this is a section of a manual page. If so, `note` is the page's title. */
  isSection?: boolean;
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
const MAX_RESULTS_PER_KIND = 6;
const MAX_INCIDENTS = 3;

/** Ignores case and punctuation, so that `Orders API` matches `orders-api`. */
const normalise = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[\s._/:,()-]+/g, " ")
    .trim();

export function indexEntry(entry: SearchEntry): IndexedEntry {
  const names = [entry.name, ...(entry.aliases ?? [])].map(normalise);
  const keywords = (entry.keywords ?? []).map(normalise);

  return {
    entry,
    names,
    keywords,
    searchText: ` ${[...names, ...keywords, normalise(entry.note ?? entry.topics ?? "")].join(" ")}`,
  };
}

export function findByName(
  entries: readonly IndexedEntry[],
  query: string,
): SearchEntry | undefined {
  const text = normalise(query);
  return entries.find(({ names }) => names.includes(text))?.entry;
}

const EXACT_MATCH_DISTANCE = 0;
/** A match on the name or a keyword has at most this distance. */
const MAX_NAME_MATCH_DISTANCE = 3;
/** Added to the distance of manual entries, so that documentation ranks below resources. */
const MANUAL_PENALTIES = { title: 10, heading: 20, text: 30 };

/** Scores a match, where lower is better. Returns undefined if the entry doesn't match. */
function matchDistance(
  { entry, names, keywords, searchText }: IndexedEntry,
  text: string,
  words: string[],
): number | undefined {
  const matchesAllWords = words.every((word) => searchText.includes(word));

  // The kind can narrow a query, as in "channel ops", but doesn't count as a match on its own.
  const matchesWithKind = (): boolean =>
    words.some((word) => searchText.includes(word)) &&
    words.every((word) => searchText.includes(word) || entry.kind.toLowerCase().includes(word));

  if (!matchesAllWords && !(words.length > 1 && matchesWithKind())) return undefined;

  // The conditions run from strongest to weakest, so the index of the first match is the score.
  const distance = [
    names.includes(text),
    keywords.includes(text),
    names.some((name) => name.startsWith(text)),
    names.some((name) => words.every((word) => ` ${name}`.includes(` ${word}`))),
    words.every((word) => searchText.includes(` ${word}`)),
    true,
  ].indexOf(true);
  if (entry.kind !== "Manual") return distance;

  const wordsInName = words.filter((word) => names.some((name) => name.includes(word)));
  if (entry.isSection) {
    return wordsInName.length > 0 ? MANUAL_PENALTIES.heading + distance : undefined;
  }
  if (distance <= MAX_NAME_MATCH_DISTANCE) return MANUAL_PENALTIES.title + distance;

  const wordPositions = words.map((word) => searchText.indexOf(` ${word}`));

  return wordPositions.includes(-1) && wordsInName.length === 0
    ? undefined
    : MANUAL_PENALTIES.text + Math.max(...wordPositions);
}

const stateRank = ({ state }: SearchEntry): number => ORDER.indexOf(state ?? "up");

/** Returns the best matches first, without duplicate links. The sort is stable. */
export function rankEntries(entries: readonly IndexedEntry[], query: string): RankedResults {
  const text = normalise(query);
  if (!text) return { results: [], hiddenCount: 0, isExact: false };

  const words = text.split(" ");
  const matches: { entry: SearchEntry; distance: number; kind: number }[] = [];
  for (const candidate of entries) {
    const distance = matchDistance(candidate, text, words);
    if (distance !== undefined) {
      matches.push({
        entry: candidate.entry,
        distance,
        kind: ENTRY_KINDS.indexOf(candidate.entry.kind),
      });
    }
  }

  matches.sort(
    (a, b) =>
      a.distance - b.distance ||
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
    if (count <= (entry.kind === "Incident" ? MAX_INCIDENTS : MAX_RESULTS_PER_KIND)) {
      results.push(entry);
    }
  }

  return {
    results,
    hiddenCount: seenPaths.size - results.length,
    isExact: matches[0]?.distance === EXACT_MATCH_DISTANCE && matches[0].entry.kind !== "Incident",
  };
}
