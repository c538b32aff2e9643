// The period of a report: a month, or whole days. Dates are calendar dates, so no time zone applies.

const DAY_MS = 86_400_000;
/** The present month, and the year before it. */
const MONTHS = 13;

export interface ReportPeriod {
  /** Such as `2026-03`. Empty if the days apply. */
  month: string;
  first: string;
  /** It is part of the period. */
  last: string;
}

/** The months up to that of `today`, the newest first. */
export function recentMonths(today: string): string[] {
  const day = new Date(today);
  return Array.from({ length: MONTHS }, (_, back) =>
    new Date(Date.UTC(day.getUTCFullYear(), day.getUTCMonth() - back)).toISOString().slice(0, 7),
  );
}

export const monthName = (month: string): string =>
  new Date(`${month}-01`).toLocaleDateString("en-GB", {
    month: "long",
    year: "numeric",
    timeZone: "UTC",
  });

/** The API's `to` is the first day that is left out. */
export function periodQuery({ month, first, last }: ReportPeriod): {
  month?: string;
  from?: string;
  to?: string;
} {
  if (month) return { month };
  if (Number.isNaN(Date.parse(first) + Date.parse(last)))
    throw new Error("Enter a start date and an end date.");
  if (last < first) throw new Error("The end date must not be before the start date.");
  return { from: first, to: new Date(Date.parse(last) + DAY_MS).toISOString().slice(0, 10) };
}
