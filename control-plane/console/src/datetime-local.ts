// Converts between timestamps and the values of `datetime-local` inputs in a given time zone.
import { LOCAL_ZONE } from "./parts/inputs";

const DAY_MS = 86_400_000;

/** Uses the Swedish locale because it formats dates as ISO 8601. */
export const toDateTimeWithSeconds = (timestamp: string | number, timeZone = LOCAL_ZONE): string =>
  new Date(timestamp)
    .toLocaleString("sv-SE", { timeZone, dateStyle: "short", timeStyle: "medium" })
    .replace(" ", "T");

export const toDateTimeLocal = (timestamp: string | number, timeZone = LOCAL_ZONE): string =>
  toDateTimeWithSeconds(timestamp, timeZone).slice(0, -":00".length);

/**
 * Converts the input's text, with or without seconds, into an ISO 8601 timestamp. If the user didn't
 * change a time that is shown in minutes, `stored` is returned so that its seconds aren't lost.
 */
export function fromDateTimeLocal(text: string, stored?: string | null, zone = LOCAL_ZONE): string {
  if (stored && toDateTimeLocal(stored, zone) === text) return stored;

  const asUtc = Date.parse(`${text}Z`);
  if (Number.isNaN(asUtc)) throw new Error("Enter both the date and the time.");

  const offsets = [asUtc - DAY_MS, asUtc + DAY_MS].map(
    (timestamp) => Date.parse(`${toDateTimeWithSeconds(timestamp, zone)}Z`) - timestamp,
  );
  const match = offsets
    .map((offset) => asUtc - offset)
    .find((timestamp) => toDateTimeWithSeconds(timestamp, zone).startsWith(text));
  if (match === undefined) {
    throw new Error(
      `${text.replace("T", " ")} does not exist in ${zone} because of a daylight saving change. Choose another time.`,
    );
  }
  return new Date(match).toISOString();
}
