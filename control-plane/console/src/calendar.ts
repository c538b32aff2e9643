// Formats dates and times the same way as alerts and the CLI, regardless of the browser's locale.

export type Instant = string | number | Date;

export interface CalendarFields {
  year: string;
  /** For example, `1 Jan`. */
  day: string;
  /** For example, `1 Jan 2027`. */
  date: string;
  /** For example, `14:05`. */
  time: string;
  timeWithSeconds: string;
}

const FORMAT_OPTIONS: Intl.DateTimeFormatOptions = {
  year: "numeric",
  month: "short",
  day: "numeric",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
  timeZoneName: "short",
};

/** A locale knows only the abbreviations of its local time zones, so several locales are tried. */
const ZONE_ABBREVIATION_LOCALES = ["en-US", "en-GB", "en-IN", "en-AU"];

/** Caches formatters, because creating one is slow. The key is the locale and time zone. */
const formatters = new Map<string, Intl.DateTimeFormat>();

function formatParts(
  timestamp: Instant,
  locale: string,
  timeZone: string | undefined,
): Partial<Record<Intl.DateTimeFormatPartTypes, string>> {
  const key = `${locale} ${timeZone}`;
  const formatter =
    formatters.get(key) ?? new Intl.DateTimeFormat(locale, { ...FORMAT_OPTIONS, timeZone });
  formatters.set(key, formatter);

  const instant = new Date(timestamp);
  if (Number.isNaN(instant.getTime())) return {};

  return Object.fromEntries(
    formatter.formatToParts(instant).map(({ type, value }) => [type, value]),
  );
}

/** Uses the browser's time zone if `timeZone` is undefined. */
export function calendarFields(timestamp: Instant, timeZone: string | undefined): CalendarFields {
  const {
    year = "",
    month = "",
    day = "",
    hour = "",
    minute = "",
    second = "",
  } = formatParts(timestamp, "en-US", timeZone);
  return {
    year,
    day: `${day} ${month}`,
    date: `${day} ${month} ${year}`,
    time: `${hour}:${minute}`,
    timeWithSeconds: `${hour}:${minute}:${second}`,
  };
}

/**
 * Returns a name such as `CET`, or an offset such as `GMT+9` if the browser knows no abbreviation.
 */
export function zoneAbbreviation(timestamp: Instant, timeZone: string | undefined): string {
  let name = "";
  for (const locale of ZONE_ABBREVIATION_LOCALES) {
    name = formatParts(timestamp, locale, timeZone).timeZoneName ?? "";
    if (!/\d/.test(name)) break;
  }

  return name;
}
