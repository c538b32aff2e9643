// Converts text into search terms. To teach the search a user's word, add it to `SYNONYM_GROUPS`.
import { stem } from "porter2";

/** Words that are common in questions, but don't indicate their topic. */
const STOP_WORDS = new Set(
  `a about all am an and another any anything are aren as at be been but by can cannot could d did
  didn do does doesn doing don everything for from get gets getting give go goes going got had has
  have how i if in into is isn it its itself just know let lets ll m make many me much must my need
  no not of on or our please put re s see should so some something sure t tell tells than that the
  their them then there these they this to too us use using ve very want was way we were what when
  where which while who why will with without won would you your`.split(/\s+/),
);

/** Phrases that mean something else than their words or their stem. */
const PHRASES: [RegExp, string][] = [
  [/\b(?:log|sign)(?:s|ed|ged|ing|ging)?[ -](?:in|on)\b/g, "login"],
  [/\b(?:log|sign)(?:s|ed|ged|ing|ging)?[ -]out\b/g, "logout"],
  [/\bapi keys?\b/g, "api token"],
  [/\bcronjob/g, "cron job"],
  [/\bpag(?:ed|ing)\b/g, "notified"],
];

/** The words of a group can replace each other in a question. */
const SYNONYM_GROUPS = [
  "2fa mfa totp otp authenticator",
  "agent probe prober",
  "alert alarm notification notify",
  "arrive receive deliver",
  "availability uptime",
  "certificate cert",
  "cli terminal",
  "container docker",
  "region location country continent africa america asia australia europe",
  "cpu core processor",
  "create add invite",
  "customer client",
  "delete remove",
  "disk storage",
  "email mail smtp",
  "forgot forget lost lose",
  "host machine server",
  "internal private intranet",
  "keep kept retention",
  "kubernetes k8s",
  "latency slow slower",
  "memory ram mib gib",
  "migrate move switch import",
  "outage downtime",
  "postgresql postgres",
  "secret credential",
  "silence mute snooze suppress",
  "sso oidc openid",
  "tls ssl https",
  "upgrade update",
  "user colleague member teammate person",
  "website site",
];

const normalise = (text: string): string =>
  PHRASES.reduce((result, [phrase, words]) => result.replace(phrase, words), text.toLowerCase());

/** Splits text at everything but letters and digits, and drops the stop words. */
export const tokenize = (text: string): string[] =>
  normalise(text)
    .split(/[^\p{L}\p{N}]+/u)
    .filter((word) => word !== "" && !STOP_WORDS.has(word));

/** Like `tokenize`, but groups the words of a name such as `policy.quorum`. */
export const splitQuery = (query: string): string[][] =>
  normalise(query)
    .split(/\s+/)
    .map(tokenize)
    .filter((words) => words.length > 0);

/** Stems a lowercase word. The manual uses British spelling, so `-ize` becomes `-ise`. */
export function toTerm(word: string): string {
  return stem(word.replace(/(?<=\w{3})iz(?=e|ing|ation)/, "is"));
}

const CONCEPT_BY_TERM = new Map(
  SYNONYM_GROUPS.flatMap((group, index) =>
    group.split(" ").map((word) => [toTerm(word), `#${index}`] as const),
  ),
);

/** Returns a term that stands for the whole group of synonyms, if `term` is in one. */
export const conceptOf = (term: string): string | undefined => CONCEPT_BY_TERM.get(term);

/** Returns the same string for phrases that differ only in word order, word forms or synonyms. */
export function toPhraseKey(phrase: string): string {
  const terms = tokenize(phrase).map(toTerm);
  return [...new Set(terms.map((term) => conceptOf(term) ?? term))].sort().join(" ");
}

export function toIndexTerms(word: string): string[] {
  const term = toTerm(word);
  const concept = conceptOf(term);
  return concept ? [term, concept] : [term];
}

export const isConcept = (term: string): boolean => term.startsWith("#");
