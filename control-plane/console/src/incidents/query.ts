// Converts the incident list's URL parameters into an API query.

export const FILTER_NAMES = [
  "text",
  "state",
  "subject",
  "monitor",
  "group",
  "label",
  "team",
  "from",
  "to",
] as const;

export type IncidentQuery = Partial<
  Record<
    "text" | "state" | "subject" | "monitor" | "group" | "label" | "team" | "since" | "until",
    string
  >
>;

/**
 * Adds `daysLater` days to `date`, and returns the start of that day. Returns undefined if `date`
 * is invalid.
 */
function midnightTimestamp(
  date: string | undefined,
  daysLater: number,
  isUtc: boolean,
): string | undefined {
  if (!date || !/^[12]\d{3}-\d\d-\d\d$/.test(date)) return undefined;

  const start = new Date(`${date}T00:00${isUtc ? "Z" : ""}`);
  if (Number.isNaN(start.getTime())) return undefined;

  if (isUtc) {
    start.setUTCDate(start.getUTCDate() + daysLater);
  } else {
    start.setDate(start.getDate() + daysLater);
  }
  return start.toISOString();
}

/** `from` and `to` are inclusive dates in the displayed time zone. */
export function incidentQuery(parameters: URLSearchParams, isUtc: boolean): IncidentQuery {
  const { from, to, ...filters } = Object.fromEntries(
    FILTER_NAMES.map((name) => [name, parameters.get(name)?.trim() || undefined]),
  );
  return {
    ...filters,
    since: midnightTimestamp(from, 0, isUtc),
    until: midnightTimestamp(to, 1, isUtc),
  };
}

export const isRangeReversed = ({ since, until }: IncidentQuery): boolean =>
  Boolean(since && until && since >= until);
