// Which entries match a typed text, best first.
import { ORDER, type State } from "../words";

/** Among equal matches, an earlier kind comes first. */
export const KINDS = [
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
export type Kind = (typeof KINDS)[number];

export interface Entry {
  kind: Kind;
  name: string;
  /** Its address in the console. */
  to: string;
  /** Shown beside the name, and searched too. */
  note?: string;
  /** Other names of the same thing. */
  aliases?: readonly string[];
  /** Words that people type for it. */
  keywords?: readonly string[];
  state?: State;
  /** Words of a page of the manual, most frequent first. */
  topics?: string;
  /** A heading of the manual. Its note is the title of its page. */
  isSection?: boolean;
}

/** An entry with its texts in the form in which they are compared. */
export interface Indexed {
  entry: Entry;
  names: string[];
  keywords: string[];
  all: string;
}

export interface Matches {
  shown: Entry[];
  /** How many more match. */
  more: number;
  /** Whether the first one has exactly this name. */
  isExact: boolean;
}

/** So that many monitors do not hide the one channel. */
const MAX_OF_A_KIND = 6;
const MAX_INCIDENTS = 3;

/** `Orders API` and `orders-api` are the same name. */
const plain = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[\s._/:,()-]+/g, " ")
    .trim();

export function index(entry: Entry): Indexed {
  const names = [entry.name, ...(entry.aliases ?? [])].map(plain);
  const keywords = (entry.keywords ?? []).map(plain);
  return {
    entry,
    names,
    keywords,
    all: ` ${[...names, ...keywords, plain(entry.note ?? entry.topics ?? "")].join(" ")}`,
  };
}

/** The entry that has exactly this name. */
export function named(entries: readonly Indexed[], typed: string): Entry | undefined {
  const text = plain(typed);
  return entries.find(({ names }) => names.includes(text))?.entry;
}

const EXACT = 0;
/** Up to here, the name or a keyword matches. */
const BY_NAME = 3;
/** The manual explains things, so it follows them: its titles, then its headings, then its text. */
const MANUAL = { title: 10, heading: 20, text: 30 };

/** The lower, the better. Undefined if a word of `text` is missing. */
function distance(
  { entry, names, keywords, all }: Indexed,
  text: string,
  words: string[],
): number | undefined {
  const isInText = words.every((word) => all.includes(word));
  // "channel ops" finds the channel, but "channel" alone does not list them all.
  const isWithKind = (): boolean =>
    words.some((word) => all.includes(word)) &&
    words.every((word) => all.includes(word) || entry.kind.toLowerCase().includes(word));
  if (!isInText && !(words.length > 1 && isWithKind())) return undefined;
  const far = [
    names.includes(text),
    keywords.includes(text),
    names.some((name) => name.startsWith(text)),
    names.some((name) => words.every((word) => ` ${name}`.includes(` ${word}`))),
    words.every((word) => all.includes(` ${word}`)),
    true,
  ].indexOf(true);
  if (entry.kind !== "Manual") return far;
  const inName = words.filter((word) => names.some((name) => name.includes(word)));
  if (entry.isSection) return inName.length > 0 ? MANUAL.heading + far : undefined;
  if (far <= BY_NAME) return MANUAL.title + far;
  const places = words.map((word) => all.indexOf(` ${word}`));
  return places.includes(-1) && inName.length === 0 ? undefined : MANUAL.text + Math.max(...places);
}

const urgency = ({ state }: Entry): number => ORDER.indexOf(state ?? "up");

/** Entries that are equal in all else keep their order. An address is listed once. */
export function rank(entries: readonly Indexed[], typed: string): Matches {
  const text = plain(typed);
  const words = text.split(" ");
  const found: { entry: Entry; far: number; kind: number }[] = [];
  for (const one of text ? entries : []) {
    const far = distance(one, text, words);
    if (far !== undefined)
      found.push({ entry: one.entry, far, kind: KINDS.indexOf(one.entry.kind) });
  }
  found.sort(
    (a, b) =>
      a.far - b.far ||
      a.kind - b.kind ||
      urgency(a.entry) - urgency(b.entry) ||
      a.entry.name.length - b.entry.name.length,
  );
  const shown: Entry[] = [];
  const seen = new Set<string>();
  const counts = new Map<Kind, number>();
  for (const { entry } of found) {
    if (seen.has(entry.to)) continue;
    seen.add(entry.to);
    const count = (counts.get(entry.kind) ?? 0) + 1;
    counts.set(entry.kind, count);
    if (count <= (entry.kind === "Incident" ? MAX_INCIDENTS : MAX_OF_A_KIND)) shown.push(entry);
  }
  return {
    shown,
    more: seen.size - shown.length,
    isExact: found[0]?.far === EXACT && found[0].entry.kind !== "Incident",
  };
}
