// A report's period is a month or a range of calendar dates. It has no time zone.

const DAY_MS = 86_400_000;
/** The current month and the previous twelve. */
const RECENT_MONTH_COUNT = 13;

export interface ReportPeriod {
  /** For example, `2026-03`. Empty for a custom date range. */
  month: string;
  startDate: string;
  /** The end date, inclusive. */
  endDate: string;
}

/** Returns the selectable months, starting with the current month. */
export function recentMonths(today: string): string[] {
  const day = new Date(today);
  return Array.from({ length: RECENT_MONTH_COUNT }, (_, monthsAgo) =>
    new Date(Date.UTC(day.getUTCFullYear(), day.getUTCMonth() - monthsAgo))
      .toISOString()
      .slice(0, 7),
  );
}

export const monthName = (month: string): string =>
  new Date(`${month}-01`).toLocaleDateString("en-GB", {
    month: "long",
    year: "numeric",
    timeZone: "UTC",
  });

/** Adds a day to the end date, because the API's `to` is exclusive. */
export function toPeriodQuery({ month, startDate, endDate }: ReportPeriod): {
  month?: string;
  from?: string;
  to?: string;
} {
  if (month) return { month };
  if (Number.isNaN(Date.parse(startDate) + Date.parse(endDate))) {
    throw new Error("Enter a start date and an end date.");
  }
  if (endDate < startDate) throw new Error("The end date must not be before the start date.");
  return { from: startDate, to: new Date(Date.parse(endDate) + DAY_MS).toISOString().slice(0, 10) };
}
